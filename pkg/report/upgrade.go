package report

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// UpgradeReport is the kind of the report of plan --upgrade.
const UpgradeReport Kind = "UpgradeReport"

// UpgradeStrategy is what happens to a node around its drain.
type UpgradeStrategy string

// The strategies.
const (
	UpgradeInPlace UpgradeStrategy = "in-place" // the node is uncordoned again
	UpgradeSurge   UpgradeStrategy = "surge"    // a new node is added first, and the old one is deleted
)

// UpgradeOutcome is what an upgrade does to a workload.
type UpgradeOutcome string

// The outcomes, the worst first.
const (
	UpgradeLost        UpgradeOutcome = "lost"        // a bare pod, a Job that fails, or data that is deleted
	UpgradeBlocked     UpgradeOutcome = "blocked"     // its eviction is refused for good, or never ends
	UpgradeDown        UpgradeOutcome = "down"        // it has no Ready pod until a node returns, or lacks one at the end
	UpgradeUnknown     UpgradeOutcome = "unknown"     // the data do not decide it
	UpgradeInterrupted UpgradeOutcome = "interrupted" // it moves, with a short outage or a loss of work
	UpgradeWaits       UpgradeOutcome = "waits"       // a replica waits for its node, while others serve
	UpgradeMoves       UpgradeOutcome = "moves"
)

// Rank is 0 for the worst outcome.
func (o UpgradeOutcome) Rank() int {
	return rank(o, []UpgradeOutcome{UpgradeLost, UpgradeBlocked, UpgradeDown, UpgradeUnknown, UpgradeInterrupted, UpgradeWaits, UpgradeMoves})
}

// Severity is what --fail-on compares. It is empty for an outcome that does no known harm.
func (o UpgradeOutcome) Severity() Severity {
	switch o {
	case UpgradeLost, UpgradeBlocked, UpgradeDown:
		return Warning
	case UpgradeInterrupted:
		return Info
	default:
		return ""
	}
}

// Upgrade is the simulated upgrade of an [UpgradeReport].
type Upgrade struct {
	// Context is that of the kubeconfig with which the cluster was read, if the input has it.
	Context string        `json:"context,omitempty"`
	Nodes   []UpgradeNode `json:"nodes"`
	// NodePools are those whose nodes Karpenter replaces.
	NodePools []UpgradeNodePool `json:"nodePools,omitempty"`
	// Workloads have a pod or a local volume on those nodes, or are preempted. The worst come first.
	Workloads []UpgradeSubject `json:"workloads"`
	// Blockers are the NodePools and nodes that stand in the way themselves, or that were not read.
	Blockers []UpgradeSubject `json:"blockers,omitempty"`
	// Severity is that of the worst effect that is not accepted. Undecided is set if such an effect is unknown.
	Severity  Severity `json:"severity,omitempty"`
	Undecided bool     `json:"undecided,omitempty"`
	// NodesToAdd are those that the fixes ask for.
	NodesToAdd []NodesToAdd `json:"nodesToAdd,omitempty"`
	// FinishesAfterFixes is set if there are fixes, and nothing blocks a simulation with all of them.
	FinishesAfterFixes bool `json:"finishesAfterFixes,omitempty"`
}

// UpgradeNode is a node with the strategy that was assumed for it.
type UpgradeNode struct {
	Name     string          `json:"name"`
	Strategy UpgradeStrategy `json:"strategy"`
}

// UpgradeNodePool says when and how fast the budgets of a NodePool let Karpenter replace drifted nodes.
type UpgradeNodePool struct {
	Name string `json:"name"`
	// AtOnce nodes are allowed at Starts, and up to MostAtOnce in the week after it. Both are 0 if none ever is.
	AtOnce     int `json:"atOnce"`
	MostAtOnce int `json:"mostAtOnce"`
	// Starts and Ends bound the present or next window. Ends is zero if it lasts for over a week.
	Starts metav1.Time `json:"starts,omitzero"`
	Ends   metav1.Time `json:"ends,omitzero"`
	// TerminationGracePeriodSeconds is the longest of its NodeClaims.
	TerminationGracePeriodSeconds int64 `json:"terminationGracePeriodSeconds,omitempty"`
}

// UpgradeSubject is what an upgrade does to one workload, or what a NodePool or node does to the upgrade.
type UpgradeSubject struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
	// Owner is set with --owner-label. It is the value of that label, or the namespace.
	Owner string `json:"owner,omitempty"`
	// Outcome is that of the first effect, which is the worst.
	Outcome UpgradeOutcome  `json:"outcome"`
	Effects []UpgradeEffect `json:"effects,omitempty"`
	// MayLoseAllReplicas is set if it has several Ready pods that can be evicted together, and no PodDisruptionBudget keeps one. That
	// includes the nodes that Karpenter drains at the same time, which Outcome does not.
	MayLoseAllReplicas bool `json:"mayLoseAllReplicas,omitempty"`
}

// UpgradeEffect is one outcome with one cause.
type UpgradeEffect struct {
	Outcome UpgradeOutcome `json:"outcome"`
	// Reason tells the causes of one outcome apart, and Detail words it.
	Reason Reason `json:"reason"`
	Detail string `json:"detail"`
	// Nodes are those at whose turn it happens, in one of the simulated orders.
	Nodes []string `json:"nodes,omitempty"`
	// Confidence is possible if some order avoids the outcome, and otherwise likely.
	Confidence Confidence `json:"confidence"`
	Accepted   bool       `json:"accepted,omitempty"`
}

// NodesToAdd are equal nodes that an upgrade needs beforehand.
type NodesToAdd struct {
	Pool string `json:"pool,omitempty"`
	Zone string `json:"zone,omitempty"`
	// Like is a present node with their size, labels and taints.
	Like  string `json:"like"`
	Count int    `json:"count"`
}
