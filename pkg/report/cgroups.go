package report

// CgroupTree describes the rows of [Top.Cgroups] as a whole.
type CgroupTree struct {
	Node string `json:"node"`
	// Version is 1 or 2, and Driver is "systemd" or "cgroupfs". Both are set only if the node's files show them.
	Version int    `json:"version,omitempty"`
	Driver  string `json:"driver,omitempty"`
	// Read is false if the rows follow from the pods' specs and the kubelet's statistics, not from the node's cgroups.
	Read bool `json:"read"`
	// SomePods is set if the node may have pods that were not listed.
	SomePods bool `json:"somePods,omitempty"`
	// DefaultConfig is set if expected values assume the kubelet's defaults, because its configuration was not read.
	DefaultConfig bool     `json:"defaultConfig,omitempty"`
	SampleSeconds *float64 `json:"sampleSeconds,omitempty"`
	// Signal is the memory eviction signal that is closest to a threshold.
	Signal *EvictionSignal `json:"signal,omitempty"`
	// Pod is set if the tree has only the way to one pod.
	Pod *PodCgroups `json:"pod,omitempty"`
}

// EvictionSignal is a signal of the kubelet, such as memory.available, with its threshold. Both are in bytes.
type EvictionSignal struct {
	Name      string `json:"name"`
	Available uint64 `json:"available"`
	Threshold uint64 `json:"threshold"`
}

// TopCgroup is one cgroup of a node. Its children follow it, with a Depth that is larger by one. What is not known is nil.
type TopCgroup struct {
	Name  string `json:"name"`
	Depth int    `json:"depth"`
	// Level is "root", "other" (outside of kubepods), "kubepods", "qos", "pod" or "container". A row of level "rest" is no cgroup: it has
	// the usage of its parent that the other children do not account for.
	Level     string `json:"level"`
	Path      string `json:"path,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Pod       string `json:"pod,omitempty"`
	Container string `json:"container,omitempty"`

	CPU    TopCPU      `json:"cpu,omitzero"`
	Weight *uint64     `json:"weight,omitempty"`
	Memory MemoryFacts `json:"memory,omitzero"`
	// OOMScoreAdj is the highest of the processes in a pod or container, or that of a service's first process.
	OOMScoreAdj *int          `json:"oomScoreAdj,omitempty"`
	Eviction    *EvictionRank `json:"eviction,omitempty"`
	// Expected are the files whose values were computed instead of read. Without are those that do not apply to this row.
	Expected []string `json:"expected,omitempty"`
	Without  []string `json:"without,omitempty"`
	// Wide marks a row that adds too little for the default table, such as a pod's only container.
	Wide bool `json:"-"`
}

// MemoryUsed returns memory.current, or the working set if the source has only that.
func (c TopCgroup) MemoryUsed() *uint64 {
	if c.Memory.Current != nil {
		return c.Memory.Current
	}
	return c.Memory.WorkingSet
}

// EvictionRank is a pod's place in the order in which the kubelet evicts for memory.
type EvictionRank struct {
	// Rank starts at 1. It is absent for a critical pod, which is Never evicted.
	Rank  int  `json:"rank,omitempty"`
	Never bool `json:"never,omitempty"`
	// Tied is set if another pod has the same rank, and AtLeast if a pod of unknown usage may come before.
	Tied    bool `json:"tied,omitempty"`
	AtLeast bool `json:"atLeast,omitempty"`
}

// PodCgroups is what a pod's requests and limits become in the kernel.
type PodCgroups struct {
	QOSClass string       `json:"qosClass"`
	Files    []CgroupFile `json:"files"`
}

// CgroupFile is a file of a container's cgroup, or of the pod's if Container is empty. oom_score_adj counts as one.
type CgroupFile struct {
	Container string `json:"container,omitempty"`
	// Field is the request or limit that decides the file, if one does. Amount is empty if that is not set.
	Field    string `json:"field,omitempty"`
	Amount   string `json:"amount,omitempty"`
	PodLevel bool   `json:"podLevel,omitempty"`
	File     string `json:"file"`
	// Expected has several values if the runtime's version decides, and no file shows which applies.
	Expected []CgroupValue `json:"expected"`
	// Actual is the file's content, if it was read. Unread is set if the pod exists and it was not.
	Actual  string `json:"actual,omitempty"`
	Unread  bool   `json:"unread,omitempty"`
	Differs bool   `json:"differs,omitempty"`
	// Cause explains a difference, if the pod shows a reason for it.
	Cause string `json:"cause,omitempty"`
	// Wide marks a file of a feature that is not in use, or one that repeats that of the only container.
	Wide bool `json:"-"`
}

// CgroupValue is a content of a file, with the rule that gives it.
type CgroupValue struct {
	Text       string `json:"text"`
	Rule       string `json:"rule"`
	Arithmetic string `json:"arithmetic,omitempty"`
}

// NodeResource is where a node's capacity of one resource went, in millicores, bytes or pods. What is not known is nil.
type NodeResource struct {
	Name     string `json:"name"`
	Capacity *int64 `json:"capacity,omitempty"`
	// Reserved is all that is not allocatable, including the eviction threshold and huge pages.
	Reserved    *int64 `json:"reserved,omitempty"`
	Allocatable int64  `json:"allocatable"`
	Requested   *int64 `json:"requested,omitempty"`
	// Limits is the sum of the limits that are set, of CPU or memory.
	Limits *int64 `json:"limits,omitempty"`
	// Used is that of the whole node: CPU time, the working set, or running pods.
	Used       *int64 `json:"used,omitempty"`
	UsedSource string `json:"usedSource,omitempty"`
}
