package report

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Fate is what consolidation does with a node that it evaluates alone and now.
type Fate string

// Fates of a node.
const (
	FateDeleted  Fate = "Deleted"
	FateReplaced Fate = "Replaced"
	FateBlocked  Fate = "Blocked"
	FateNeeded   Fate = "Needed"
	FateLeaving  Fate = "Leaving" // it is being removed already
	FateUnknown  Fate = "Unknown"
)

// NodeVerdict is one node of a NodePool, and the simulated result of consolidating it.
type NodeVerdict struct {
	Name         string  `json:"name"`
	InstanceType string  `json:"instanceType,omitempty"`
	CapacityType string  `json:"capacityType,omitempty"`
	CPU          NodeUse `json:"cpu"`
	Memory       NodeUse `json:"memory"`
	// HourlyCost and HourlySaving are in dollars, and absent where a price is not known.
	HourlyCost *float64 `json:"hourlyCost,omitempty"`
	// PriceSource says where HourlyCost was read.
	PriceSource string `json:"priceSource,omitempty"`
	Verdict     Fate   `json:"verdict"`
	// Blockers are the codes of all that blocks the node, and Unblocked is its verdict without them.
	Blockers  []Code `json:"blockers,omitempty"`
	Unblocked Fate   `json:"unblocked,omitempty"`
	// BlockedBy lists the blockers with what ends each. Only the report of a node has it.
	BlockedBy []NodeBlocker `json:"blockedBy,omitempty"`
	// Replacement is the instance type that would replace the node.
	Replacement  string   `json:"replacement,omitempty"`
	HourlySaving *float64 `json:"hourlySaving,omitempty"`
	// StaysAfter is an empty node that the pods would move to. Karpenter removes that node first, so this one probably stays.
	StaysAfter string `json:"staysAfter,omitempty"`
	// Step is the step of the forecast that removes the node. Only the report of a node has it.
	Step *ForecastStep `json:"step,omitempty"`
	// StaysInForecast is set if the node could be removed alone, but the forecast removes others first and then keeps it.
	StaysInForecast bool `json:"staysInForecast,omitempty"`
	// NeededBy is the pod, as namespace/name, that fits on no other node, and Constraint says why.
	NeededBy   string `json:"neededBy,omitempty"`
	Constraint string `json:"constraint,omitempty"`
}

// NodeBlocker is one thing that blocks a node.
type NodeBlocker struct {
	Code    Code   `json:"code"`
	Summary string `json:"summary"`
	// Ends says what ends it, and Until is the time if it ends by itself.
	Ends  string       `json:"ends,omitempty"`
	Until *metav1.Time `json:"until,omitempty"`
}

// NodeUse is one resource of a node: CPU in millicores, memory in bytes. Used is absent without the Metrics API.
type NodeUse struct {
	Allocatable int64  `json:"allocatable"`
	Requested   int64  `json:"requested"`
	Used        *int64 `json:"used,omitempty"`
}

// PoolSummary is a NodePool as a whole.
type PoolSummary struct {
	Now PlanSize `json:"now"`
	// Settled is its size once consolidation has nothing left to do. It is absent where too little was read to simulate that, and
	// where the simulation stopped at its limit, which Bounded says.
	Settled *PlanSize `json:"settled,omitempty"`
	Bounded bool      `json:"bounded,omitempty"`
	// Forecast are the steps that remove nodes of the pool, now or once a budget window or a timer ends. They leave out other pools.
	Forecast []ForecastStep `json:"forecast,omitempty"`
	// Departures are the nodes that left as far back as events go, are leaving, or are marked to leave. A node group has none.
	Departures []Departure `json:"departures,omitempty"`
	// Causes are why nodes stay, blockers first and then by their number of nodes.
	Causes []PoolCause   `json:"causes,omitempty"`
	Nodes  []NodeVerdict `json:"nodes,omitempty"`
	// Drifted counts the nodes that wait to be replaced for drift.
	Drifted int `json:"drifted,omitempty"`
	// Removed counts the nodes that Karpenter disrupted recently, by reason, as far back as its events or the history go.
	Removed map[string]int `json:"removed,omitempty"`
	// Turnover is absent if it is not high, no node was disrupted, and no history was read.
	Turnover *Turnover `json:"turnover,omitempty"`
}

// PoolCause counts the distinct nodes that stay for one cause and owner. A node with several blockers counts for each.
type PoolCause struct {
	Code    Code   `json:"code"`
	Summary string `json:"summary"`
	Nodes   int    `json:"nodes"`
	// Needed is how many of them would stay without any blocker too.
	Needed int `json:"needed,omitempty"`
	// Object is what has to change for a blocker to end, such as "PDB shop/web".
	Object string `json:"object,omitempty"`
	// Key is that of the findings about a blocker.
	Key string `json:"-"`
	// Saves is what the step of the pool's plan saves that lifts the blocker, after the steps before it.
	Saves *PlanSize `json:"saves,omitempty"`
}
