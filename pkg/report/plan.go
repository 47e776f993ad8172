package report

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// HoursPerMonth turns an hourly cost into a monthly one.
const HoursPerMonth = 730

// Plan is where Karpenter's NodePools and Cluster Autoscaler's node groups settle, and which changes make them smaller. All of it is simulated.
type Plan struct {
	// Action is what the plan asks of its reader, and Screen is the part of it that is shown by default.
	Action Action         `json:"action,omitempty"`
	Screen *screen.Screen `json:"-"`
	// Now and Settled are the sums of Pools. Settled is absent where too little was read to simulate anything.
	Now     PlanSize   `json:"now"`
	Settled *PlanSize  `json:"settled,omitempty"`
	Pools   []PlanPool `json:"pools"`
	// Baseline is the size without a change from which the savings count: once the running consolidateAfter timers have elapsed.
	Baseline *PlanSize `json:"baseline,omitempty"`
	// Later is what budget windows and timers add to Settled.
	Later []PlanLater `json:"later,omitempty"`
	// Forecast are the removals that lead to Settled and Later. It is absent with -f.
	Forecast []ForecastStep `json:"forecast,omitempty"`
	// Prices are the sources of the nodes' prices.
	Prices []PriceSource `json:"prices,omitempty"`
	// Steps are cumulative. With -f there is one, for the files.
	Steps []PlanStep `json:"steps"`
	// Diff has the edits of all steps, with --repo.
	Diff *Diff `json:"diff,omitempty"`
	// Saves is what all steps save together, and SavesShare its part of Baseline: of the cost, or of the CPUs without prices. Both are
	// negative if the files add to it.
	Saves      *PlanSize `json:"saves,omitempty"`
	SavesShare *float64  `json:"savesShare,omitempty"`
	// SettingsSave is what the first steps save, which change only NodePool and autoscaler settings. It is absent without such steps.
	SettingsSave *PlanSize `json:"settingsSave,omitempty"`
	// OwnersSave is what the other steps add, which need the owners of workloads.
	OwnersSave *PlanSize `json:"ownersSave,omitempty"`
	// Requests is absent with -f.
	Requests *PlanRequests `json:"requests,omitempty"`
	// NoSaving names the blockers that were not worth lifting, and Kept says why the nodes that are left after all steps stay.
	NoSaving []string   `json:"noSaving,omitempty"`
	Kept     []PlanKept `json:"kept,omitempty"`
	// Applied is set with -f.
	Applied *PlanApplied `json:"applied,omitempty"`
	// Estimated: a replacement is of an instance type whose allocatable resources are an estimate.
	Estimated bool `json:"estimated,omitempty"`
	// Usage names the measurement that a step lowers requests by; empty if none does.
	Usage string `json:"usage,omitempty"`
	// Bounded: the search or a simulation stopped at its limit, so that more may be saved.
	Bounded bool `json:"bounded,omitempty"`
	// Severity is what --fail-on compares: info if a step saves something, warning if the files raise the cost, drift nodes,
	// leave pods pending or add a problem.
	Severity Severity `json:"severity,omitempty"`
	// Turnover lists the NodePools whose turnover is high. No step changes them.
	Turnover []Turnover `json:"turnover,omitempty"`
}

// PlanSize counts nodes. HourlyCost is in dollars, and absent unless the price of every node is known.
type PlanSize struct {
	Nodes      int      `json:"nodes"`
	CPUs       float64  `json:"cpus"`
	HourlyCost *float64 `json:"hourlyCost,omitempty"`
	// PricedCost stands in for HourlyCost if only some nodes have a price. It leaves out the Unpriced ones.
	PricedCost *float64 `json:"pricedCost,omitempty"`
	Unpriced   int      `json:"unpriced,omitempty"`
}

// PlanPool is one NodePool or node group. Settled is its size without changes at the current time, Baseline its part of
// [Plan.Baseline], and After its size after all steps.
type PlanPool struct {
	Name      string    `json:"name"`
	NodeGroup bool      `json:"nodeGroup,omitempty"`
	Now       PlanSize  `json:"now"`
	Settled   *PlanSize `json:"settled,omitempty"`
	Baseline  *PlanSize `json:"baseline,omitempty"`
	After     *PlanSize `json:"after,omitempty"`
}

// PlanLater is the size at which the cluster settles without changes, at a later time.
type PlanLater struct {
	At      metav1.Time `json:"at"`
	Summary string      `json:"summary"`
	Settled PlanSize    `json:"settled"`
}

// Risk is the trade-off of a step.
type Risk string

// Risks, the least first.
const (
	PodsMove       Risk = "PodsMove"       // pods are evicted within their PodDisruptionBudgets
	ClusterSetting Risk = "ClusterSetting" // the same, by a setting of the autoscaler that affects every pool
	LowerRequests  Risk = "LowerRequests"  // pods restart with less reserved for their peaks
	Scheduling     Risk = "Scheduling"     // a scheduling constraint of a workload is loosened
	NewPDB         Risk = "NewPDB"         // pods that were never evicted get a PodDisruptionBudget that allows it
	WeakerPDB      Risk = "WeakerPDB"      // one replica of several may be unavailable
	Downtime       Risk = "Downtime"       // the only replica is unavailable while it moves
	Protection     Risk = "Protection"     // a protection such as do-not-disrupt is removed
	Interruptions  Risk = "Interruptions"  // pods run on spot nodes, which are reclaimed whatever protects them
)

// Rank is 0 for the least risk.
func (r Risk) Rank() int {
	return rank(r, []Risk{PodsMove, ClusterSetting, LowerRequests, Scheduling, NewPDB, WeakerPDB, Downtime, Protection, Interruptions})
}

// PlanStep is one change, or several that free nodes only together.
type PlanStep struct {
	Summary string `json:"summary"`
	// Changes are the parts of Summary.
	Changes []string `json:"changes"`
	// Risk is the highest of the changes.
	Risk Risk `json:"risk"`
	// Harm is set if the step needs a decision of the owner. It then has no command and no edits.
	Harm FixHarm `json:"harm,omitempty"`
	// NeedsOwner is set if the step, or one before it, changes more than NodePool and autoscaler settings or can lose data.
	NeedsOwner bool `json:"needsOwner,omitempty"`
	// From is set if the step frees nodes only once a budget window, a timer or a timed annotation has ended.
	From *metav1.Time `json:"from,omitempty"`
	// Due is set if running timers delay the saving, or a part of it. It is when the last of them ends.
	Due *metav1.Time `json:"due,omitempty"`
	// Requests are those that the step lowers. Only one step has any.
	Requests []PlanRequest `json:"requests,omitempty"`
	// Warnings are the risks of the step, and Cautions their texts.
	Warnings Cautions `json:"warnings,omitempty"`
	Cautions []string `json:"cautions,omitempty"`
	Command  string   `json:"command,omitempty"`
	// YAML is the change to paste into the source of objects that Helm or GitOps manages.
	YAML  string        `json:"yaml,omitempty"`
	Edits []change.Edit `json:"edits,omitempty"`
	// Steps are the typed steps, each in the place where it lasts.
	Steps change.Steps `json:"-"`
	// Manual are the steps without a command, and Values the keys of each chart that they change.
	Manual []Step   `json:"manual,omitempty"`
	Values []Values `json:"values,omitempty"`
	// Budgets are those of each NodePool whose disruption budgets the step changes.
	Budgets []PlanBudgets `json:"budgets,omitempty"`
	// Verify is the command that checks the pool which the step shrinks most.
	Verify string `json:"verify,omitempty"`
	// Undo restores the state after the step before.
	Undo *Undo `json:"undo,omitempty"`
	// After is the size of all NodePools once this step and those before it have settled, and Saves the difference to the step before.
	After PlanSize `json:"after"`
	Saves PlanSize `json:"saves"`
}

// PlanBudgets are the disruption budgets of a NodePool after a step, and the rows of the week that change.
type PlanBudgets struct {
	NodePool string        `json:"nodePool"`
	Budgets  []BudgetEntry `json:"budgets"`
	Week     []WeekChange  `json:"week,omitempty"`
}

// PlanKept counts the nodes that stay for one cause. A node with several blockers counts for each.
type PlanKept struct {
	Reason Reason `json:"reason"`
	// Summary is Reason in words.
	Summary string `json:"summary,omitempty"`
	// Key names the PodDisruptionBudget, workload or NodePool.
	Key    string `json:"key,omitempty"`
	Detail string `json:"detail,omitempty"`
	Nodes  int    `json:"nodes"`
	// Constraint is the kind of scheduling constraint of the workload, such as TopologySpread. Placeholder pods have none.
	Constraint string `json:"constraint,omitempty"`
	// NodesOfReason counts the nodes that stay for Reason, whatever their key and detail.
	NodesOfReason int `json:"nodesOfReason,omitempty"`
}

// PlanApplied says what the -f files change, and what follows.
type PlanApplied struct {
	Verdict PlanVerdict `json:"verdict"`
	// Base is set if the files were compared with a base revision. Otherwise deletions were not seen.
	Base bool `json:"base,omitempty"`
	// Changed are the objects that differ, and Ignored those of kinds that concern neither nodes nor resources.
	Changed []PlanChange `json:"changed,omitempty"`
	Ignored []string     `json:"ignored,omitempty"`
	// Simulated is set if any change bears on the forecast or the rules.
	Simulated bool `json:"simulated,omitempty"`
	// Consequences are in the order of their importance. The fields from Drift on have the details of some.
	Consequences []PlanConsequence `json:"consequences,omitempty"`
	// Nodes says how and why the cluster's size changes, if it does.
	Nodes string `json:"nodes,omitempty"`
	// Notes name what was assumed or left out.
	Notes []string `json:"notes,omitempty"`
	// Lists are the lists in these texts that the default screen shortens.
	Lists screen.Lists `json:"-"`

	Drift []PlanDrift `json:"drift,omitempty"`
	// MayDrift are the other nodes that drift if the cloud resolves changed selector terms to something else.
	MayDrift []PlanDrift `json:"mayDrift,omitempty"`
	// Unchecked are the objects that concern nodes or resources and were not checked. They make the report incomplete, unless accepted.
	Unchecked []PlanUnchecked `json:"unchecked,omitempty"`
	// Pending are the pods, as namespace/name, for which there would be no node.
	Pending []string `json:"pending,omitempty"`
	// Replicas are those of the workloads that a HorizontalPodAutoscaler scales.
	Replicas []PlanReplicas `json:"replicas,omitempty"`
}

// PlanUnchecked is an object of the files, and why its effect is not known.
type PlanUnchecked struct {
	Object string `json:"object"`
	Why    string `json:"why"`
	// Kind is the name by which --accept lets it pass.
	Kind     ConsequenceKind `json:"kind,omitempty"`
	Accepted bool            `json:"accepted,omitempty"`
}

// PlanReplicas is where a HorizontalPodAutoscaler takes a workload at its current usage.
type PlanReplicas struct {
	Workload string `json:"workload"`
	HPA      string `json:"hpa"`
	Now      int    `json:"now"`
	// After is absent if the usage is not known.
	After *int `json:"after,omitempty"`
}

// PlanRequests compares what pods request with what they use.
type PlanRequests struct {
	// Source names the measurement, and Peaks says that it is a history. Without one, Used is absent and Requested is of all pods.
	Source string `json:"source,omitempty"`
	Peaks  bool   `json:"peaks,omitempty"`
	// Unmeasured pods are in neither sum.
	Unmeasured int         `json:"unmeasured,omitempty"`
	Requested  PlanAmount  `json:"requested"`
	Used       *PlanAmount `json:"used,omitempty"`
	// Workloads are those with the most idle requests, the most first.
	Workloads []PlanWorkload `json:"workloads,omitempty"`
	// Unsized names in a sentence those that look idle, but lack the history for a size.
	Unsized string `json:"unsized,omitempty"`
}

// PlanAmount is a sum of requests or of usage.
type PlanAmount struct {
	CPUs        float64 `json:"cpus"`
	MemoryBytes uint64  `json:"memoryBytes"`
}

// PlanWorkload sums up the measured pods of a workload.
type PlanWorkload struct {
	Kind      string     `json:"kind"`
	Namespace string     `json:"namespace"`
	Name      string     `json:"name"`
	Pods      int        `json:"pods"`
	Requested PlanAmount `json:"requested"`
	Used      PlanAmount `json:"used"`
	HPA       string     `json:"hpa,omitempty"`
	// Step is the number, from 1, of the step that lowers a request.
	Step int `json:"step,omitempty"`
	// LooksIdle is set if at least half of a request is unused, and that would fill half a node.
	LooksIdle bool `json:"looksIdle,omitempty"`
	// Fixed marks a kind of workload whose requests a plan never changes, such as a DaemonSet.
	Fixed bool `json:"-"`
	// Reason says why the most idle request stays, and Summary says it in words.
	Reason  Reason `json:"reason,omitempty"`
	Summary string `json:"summary,omitempty"`
}

// PlanRequest is one request that a step lowers. Its amounts are quantities, for one pod.
type PlanRequest struct {
	Workload  string `json:"workload"`
	Container string `json:"container"`
	Resource  string `json:"resource"`
	From      string `json:"from"`
	To        string `json:"to"`
	// Used is the highest usage of any replica, and Basis names the measurement.
	Used  string `json:"used"`
	Basis string `json:"basis"`
}

// PlanDrift is the nodes that a changed NodePool or NodeClass drifts.
type PlanDrift struct {
	NodePool string `json:"nodePool"`
	// Fields are those of spec.template that cause it.
	Fields []string `json:"fields"`
	// NodeClassFields are those in the spec of NodeClass, such as "EC2NodeClass default", that cause it.
	NodeClass       string   `json:"nodeClass,omitempty"`
	NodeClassFields []string `json:"nodeClassFields,omitempty"`
	Nodes           []string `json:"nodes"`
	// Moves are the workloads that have pods on the nodes.
	Moves []string `json:"moves,omitempty"`
	// Held is how many of the nodes Karpenter cannot replace, and HeldBy names what blocks them.
	Held   int      `json:"held,omitempty"`
	HeldBy []string `json:"heldBy,omitempty"`
	// AtOnce is how many the budgets let Karpenter replace at a time from Starts on, in Batches rounds; 0 if none within a week.
	AtOnce  int         `json:"atOnce"`
	Batches int         `json:"batches,omitempty"`
	Starts  metav1.Time `json:"starts,omitzero"`
	// Remaining is how many are still there once the cluster has settled over a full cycle of its budgets.
	Remaining int `json:"remaining"`
}
