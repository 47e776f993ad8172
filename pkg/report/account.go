package report

// PodTotals is what some pods request and use of one resource. CPU is in millicores, and other resources are in their base unit.
type PodTotals struct {
	// Requested is the sum of DaemonSets, Used, Idle and Unmeasured.
	Requested int64 `json:"requested"`
	// DaemonSets includes static pods. The next three fields divide the requests of the other pods.
	DaemonSets int64 `json:"daemonSets"`
	Used       int64 `json:"used"`
	Idle       int64 `json:"idle"`
	Unmeasured int64 `json:"unmeasured"`
	// Usage is all that the measured pods use, including AboveRequests. It is nil if no pod was measured.
	Usage         *int64 `json:"usage,omitempty"`
	AboveRequests int64  `json:"aboveRequests,omitempty"`
	// InitContainers is the part of Requested that only init containers need.
	InitContainers int64 `json:"initContainers,omitempty"`
	// Limits is that of the pods that have one. The counts are only set for CPU and memory.
	Limits             int64 `json:"limits,omitempty"`
	PodsWithoutLimit   int   `json:"podsWithoutLimit,omitempty"`
	PodsWithoutRequest int   `json:"podsWithoutRequest,omitempty"`
	// SumOfLimits has every limit that is set, as in kubectl describe node.
	SumOfLimits int64 `json:"sumOfLimits,omitempty"`
}

// PodCounts counts the bound, unfinished pods behind some totals.
type PodCounts struct {
	Pods         int `json:"pods"`
	MeasuredPods int `json:"measuredPods"`
	// UnscheduledPods have no node, and are not part of Pods.
	UnscheduledPods int `json:"unscheduledPods,omitempty"`
	// AtLeast is set if pods or their requests may be missing.
	AtLeast bool `json:"atLeast,omitempty"`
}

// Account says where the capacity of some nodes goes.
type Account struct {
	Nodes int `json:"nodes"`
	PodCounts
	// Resources has cpu, memory, pods, huge pages and extended resources.
	Resources map[string]ResourceAccount `json:"resources"`
}

// ResourceAccount divides one resource: Capacity = Reserved + Requested + Stranded + Free - Overbooked.
type ResourceAccount struct {
	Capacity    int64 `json:"capacity"`
	Reserved    int64 `json:"reserved"`
	Allocatable int64 `json:"allocatable"`
	PodTotals
	// Stranded and Free are nil if pods may be missing.
	Stranded   *int64 `json:"stranded,omitempty"`
	Free       *int64 `json:"free,omitempty"`
	Overbooked int64  `json:"overbooked,omitempty"`
	// StrandedNodes counts the nodes with a stranded remainder by reason. MostFree is the largest free amount on one node.
	StrandedNodes map[StrandedReason]int `json:"strandedNodes,omitempty"`
	MostFree      int64                  `json:"mostFree,omitempty"`
	// Room divides Free, and is nil if that is.
	Room *Room `json:"room,omitempty"`
	// Unscheduled is what the pods without a node request.
	Unscheduled int64 `json:"unscheduled,omitempty"`
	// MostRequested and MostIdle are only set in the account of a whole report.
	MostRequested *WorkloadAmount `json:"mostRequested,omitempty"`
	MostIdle      *WorkloadAmount `json:"mostIdle,omitempty"`
}

// Room says how much of what is not requested new pods can really have: Free = Closed + InUse + Available.
type Room struct {
	// Closed is on nodes that ordinary pods cannot use, which ClosedNodes counts by reason.
	Closed      int64                `json:"closed"`
	ClosedNodes map[ClosedReason]int `json:"closedNodes,omitempty"`
	// InUse is taken by usage above requests.
	InUse     int64 `json:"inUse"`
	Available int64 `json:"available"`
	// Tainted is the part of Available that needs a toleration.
	Tainted int64 `json:"tainted"`
	// LargestRequest is the most that the scheduler can give to a pod without tolerations. It counts only requests, of this resource.
	LargestRequest int64 `json:"largestRequest"`
}

// ClosedReason says why ordinary pods cannot use a node.
type ClosedReason string

// The reasons, in the order in which they are tried.
const (
	ClosedVirtual      ClosedReason = "Virtual"
	ClosedControlPlane ClosedReason = "ControlPlane"
	ClosedByPressure   ClosedReason = "Pressure"
	ClosedByLifecycle  ClosedReason = "Lifecycle"
)

// WorkloadAmount is a workload's part of a total.
type WorkloadAmount struct {
	Subject
	Amount int64 `json:"amount"`
}

// StrandedReason says why new pods can hardly use the unrequested part of a node.
type StrandedReason string

// The reasons, in the order in which they are tried.
const (
	StrandedNotReady StrandedReason = "NotReady"
	StrandedCordoned StrandedReason = "Cordoned"
	StrandedByPods   StrandedReason = "PodsFull"
	StrandedByCPU    StrandedReason = "CPUFull"
	StrandedByMemory StrandedReason = "MemoryFull"
)

// FullShare is the share of a resource from which a node or a limit counts as nearly full. It is a convention.
const FullShare = 0.9

// TopNodePool is a NodePool, a node group or a provider's pool. Name is empty for the nodes that are in none.
type TopNodePool struct {
	Name string `json:"name"`
	Account
	// HourlyCost is in USD, and leaves out the UnpricedNodes.
	HourlyCost    *float64 `json:"hourlyCost,omitempty"`
	UnpricedNodes int      `json:"unpricedNodes,omitempty"`
}

// TopOwner is the pods of a workload, of a namespace, or with one value of an owner label.
type TopOwner struct {
	Kind      string `json:"kind,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	PodCounts
	Resources map[string]PodTotals `json:"resources"`
	Blocks    *KeptNodes           `json:"blocks,omitempty"`
	OwnerCost
}

// OwnerCost is what the requests of some pods cost, and how they changed.
type OwnerCost struct {
	// HourlyCost is in USD, and leaves out the UnpricedPods.
	HourlyCost   *float64 `json:"hourlyCost,omitempty"`
	UnpricedPods int      `json:"unpricedPods,omitempty"`
	Growth       *Growth  `json:"growth,omitempty"`
}

// Growth is how much more was requested at the end of a period than at its start. It is negative if the requests shrank.
type Growth struct {
	// CPU is in millicores, and Memory in bytes.
	CPU    int64 `json:"cpu"`
	Memory int64 `json:"memory"`
	GPUs   int64 `json:"gpus,omitempty"`
	// HourlyCost is in USD, at today's prices.
	HourlyCost *float64 `json:"hourlyCost,omitempty"`
}

// NodesCost is the price of all nodes. Without the Unrequested part, it is the sum of the rows. Both are in USD an hour.
type NodesCost struct {
	HourlyCost    float64 `json:"hourlyCost"`
	Unrequested   float64 `json:"unrequested"`
	UnpricedNodes int     `json:"unpricedNodes,omitempty"`
}

// TopRequests has the requests of a pod or a container, in millicores and bytes.
type TopRequests struct {
	CPU    int64 `json:"cpu"`
	Memory int64 `json:"memory"`
}

// KeptNodes counts the nodes on which some pods are protected from eviction. It is a fact, and neither a finding nor a saving.
type KeptNodes struct {
	Nodes int `json:"nodes"`
	// AtLeast is set if pods may be missing.
	AtLeast bool `json:"atLeast,omitempty"`
	// Confirmed is set if each node's autoscaler is known, and its rules keep the node.
	Confirmed bool `json:"confirmed"`
	// By names the protections in a few words, and Codes has the findings that explain them.
	By    []string `json:"by"`
	Codes []Code   `json:"codes"`
	// Example is one of the nodes.
	Example string `json:"example"`
}

// ProtectedWorkload is a workload that keeps nodes.
type ProtectedWorkload struct {
	Subject Subject `json:"subject"`
	// Owner is the value of --owner-label, or the namespace.
	Owner string `json:"owner,omitempty"`
	KeptNodes
}
