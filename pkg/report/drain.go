package report

// DrainReport is the kind of the reports of plan --drain and plan --drain-each.
const DrainReport Kind = "DrainReport"

// DrainOutcome is what a drain does to a pod. The worst one of its pods is the outcome of a drain.
type DrainOutcome string

// The outcomes, the worst first.
const (
	DrainBlocked     DrainOutcome = "blocked"     // its eviction is refused for good, or never finishes
	DrainPending     DrainOutcome = "pending"     // its replacement fits nowhere, or is refused
	DrainLost        DrainOutcome = "lost"        // nothing recreates it, or its data is deleted
	DrainUnknown     DrainOutcome = "unknown"     // the data do not decide it
	DrainInterrupted DrainOutcome = "interrupted" // it moves, with an outage or a loss of work
	DrainMoves       DrainOutcome = "moves"
	DrainStays       DrainOutcome = "stays" // a DaemonSet's or a static pod
)

// Rank is 0 for the worst outcome.
func (o DrainOutcome) Rank() int {
	return rank(o, []DrainOutcome{DrainBlocked, DrainPending, DrainLost, DrainUnknown, DrainInterrupted, DrainMoves, DrainStays})
}

// Severity is what --fail-on compares. It is empty for an outcome that does no known harm.
func (o DrainOutcome) Severity() Severity {
	switch o {
	case DrainBlocked, DrainPending, DrainLost:
		return Warning
	case DrainInterrupted:
		return Info
	default:
		return ""
	}
}

// Drain has the simulated drains of a [DrainReport].
type Drain struct {
	// Each is set if every node was drained alone. Otherwise Runs has one drain.
	Each bool       `json:"each,omitempty"`
	Runs []DrainRun `json:"runs"`
	// Severity is that of the worst outcome that --accept does not name.
	Severity Severity       `json:"severity,omitempty"`
	Accepted []DrainOutcome `json:"accepted,omitempty"`
	// Undecided is set if the outcome of a pod is unknown, and --accept does not name that.
	Undecided bool `json:"undecided,omitempty"`
	// OperatorDecides is set if the only open question is whether an operator blocks the drain.
	OperatorDecides bool `json:"operatorDecides,omitempty"`
}

// DrainRun is one drain of nodes that are cordoned together.
type DrainRun struct {
	Nodes   []string     `json:"nodes"`
	Outcome DrainOutcome `json:"outcome"`
	// DependsOnOrder is set if the drain does no harm when the scheduler chooses otherwise.
	DependsOnOrder bool `json:"dependsOnOrder,omitempty"`
	// NewNodes names the NodePool or node group of each node that an autoscaler would add.
	NewNodes []string `json:"newNodes,omitempty"`
	// Pods also has the pods of other nodes that are preempted. With --drain-each, it omits those that move or stay.
	Pods []DrainPod `json:"pods,omitempty"`
}

// DrainPod is the outcome of one pod.
type DrainPod struct {
	Namespace string       `json:"namespace"`
	Name      string       `json:"name"`
	Node      string       `json:"node"`
	Workload  Subject      `json:"workload"`
	Outcome   DrainOutcome `json:"outcome"`
	// Reason tells the causes of one outcome apart, and Detail words it.
	Reason Reason `json:"reason,omitempty"`
	Detail string `json:"detail,omitempty"`
	// PDBs refuse its eviction.
	PDBs []string `json:"pdbs,omitempty"`
	// To is an existing node on which its replacement fits. The scheduler may choose another.
	To string `json:"to,omitempty"`
	// NotReplayed is set if it may get exclusive CPUs, and the files of its destination were not read.
	NotReplayed bool `json:"notReplayed,omitempty"`
}
