// Package report is the vocabulary between diagnose, which fills it, and
// render, which shows it: a report, its findings, the facts they refer to and
// the catalogue of finding codes. Types only; nothing here reads or computes.
package report

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// APIVersion of every report.
const APIVersion = "noderes.dev/v1alpha1"

// Kind says what was asked.
type Kind string

// Kinds of report; a list of one of them is the kind with "List" appended.
const (
	PodReport       Kind = "PodReport"
	NodeReport      Kind = "NodeReport"
	PlacementReport Kind = "PlacementReport"
	WhatIfReport    Kind = "WhatIfReport"
	NodePoolReport  Kind = "NodePoolReport"
	BudgetReport    Kind = "BudgetReport"
	PlanReport      Kind = "PlanReport"
)

// Report answers one question about one subject at one moment.
type Report struct {
	APIVersion string   `json:"apiVersion"`
	Kind       Kind     `json:"kind"`
	Metadata   Metadata `json:"metadata"`
	// ObservedAt is the moment the data speak of.
	ObservedAt metav1.Time `json:"observedAt,omitzero"`
	Versions   Versions    `json:"versions"`
	// Answer is the shortest answer to what was asked.
	Answer *Answer `json:"answer,omitempty"`
	// Findings stand in the order of severity, role, confidence, catalogue and subject, a cause before what it explains.
	Findings  []Finding         `json:"findings"`
	Placement *Placement        `json:"placement,omitempty"`
	Resources *Resources        `json:"resources,omitempty"`
	WhatIf    []WhatIf          `json:"whatif,omitempty"`
	Budgets   []NodePoolBudgets `json:"budgets,omitempty"`
	Timeline  []TimelineSegment `json:"timeline,omitempty"`
	// Decision is how a pod was placed or why it was rejected. Restart is what --set does to the pods of a node.
	Decision *Decision   `json:"decision,omitempty"`
	Restart  *Readmitted `json:"restart,omitempty"`
	// Admissions are the pods of placement -f, in their order.
	Admissions []PodAdmission `json:"admissions,omitempty"`
	// Assumptions is set if a simulation needed more than the input has.
	Assumptions *Assumptions `json:"assumptions,omitempty"`
	// Calendar replaces Timeline for a NodePool whose nodes are not known.
	Calendar []CalendarSegment `json:"calendar,omitempty"`
	// Zone is that of the reader, if one was asked for.
	Zone     *Zone              `json:"zone,omitempty"`
	Capacity []NodePoolCapacity `json:"capacity,omitempty"`
	// Consolidation is set for a node of Karpenter's, and Pool for a NodePool.
	Consolidation *NodeVerdict `json:"consolidation,omitempty"`
	Pool          *PoolSummary `json:"pool,omitempty"`
	Plan          *Plan        `json:"plan,omitempty"`
	Review        *Review      `json:"review,omitempty"`
	Drain         *Drain       `json:"drain,omitempty"`
	Upgrade       *Upgrade     `json:"upgrade,omitempty"`
	Scan          *Scan        `json:"scan,omitempty"`
	Gaps          []Gap        `json:"gaps,omitempty"`
	// Incomplete lists the reads that failed and could have changed the answer. A report that has any is no all-clear.
	Incomplete []FailedRead `json:"incomplete,omitempty"`
	// Denied lists the reads that could have changed the answer, but that few users may make. They leave the report complete.
	Denied []FailedRead `json:"denied,omitempty"`
	// NodeResources says where the CPU, memory and pods of a node went.
	NodeResources []NodeResource `json:"nodeResources,omitempty"`
	// Protected is set if the workload of a pod keeps nodes.
	Protected *ProtectedWorkload `json:"protected,omitempty"`
	// PriceFile is a file for --prices to fill in. It is set for a plan or a pool with a node that has no price.
	PriceFile string `json:"priceFile,omitempty"`
	// Run is the recorded run of the container that the answer is about.
	Run *Run `json:"run,omitempty"`
	// Verification is set in a [VerifyReport].
	Verification *Verification `json:"verification,omitempty"`
	// Workload is the top-level workload of the pod that a [PodReport] is about, or else that pod.
	Workload Subject `json:"-"`
	// IsTerminating is set in a [PodReport] about a pod that has been deleted, and still exists.
	IsTerminating bool `json:"-"`
	// Spec is set in a [PodReport] about a manifest. In a [ScanReport], it has one note that counts those of all manifests.
	Spec *screen.Spec `json:"-"`
	// Connection is for the commands that a renderer adds, see [Report.Connect].
	Connection change.Connection `json:"-"`
}

// LeadIndex is the index of the finding that the answer is made from.
func (r *Report) LeadIndex() int {
	return max(0, slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Lead }))
}

// List holds the reports of several subjects; its Kind is that of its items
// followed by "List".
type List struct {
	APIVersion string   `json:"apiVersion"`
	Kind       Kind     `json:"kind"`
	Items      []Report `json:"items"`
	// Selection is set where the pods of workloads or of a selector were asked
	// about.
	Selection *Selection `json:"selection,omitempty"`
}

// NewList wraps reports of one kind.
func NewList(kind Kind, items []Report) List {
	return List{APIVersion: APIVersion, Kind: kind + "List", Items: items}
}

// Metadata names the subject that was asked about.
type Metadata struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	UID       string `json:"uid,omitempty"`
	Node      string `json:"node,omitempty"`
	// File is set if the input has differing manifests of this name.
	File string `json:"file,omitempty"`
}

// Versions are those of the components whose rules decide the answer, as the
// API reports them; Replay names the rules that were applied.
type Versions struct {
	Kubelet          string `json:"kubelet,omitempty"`
	Kernel           string `json:"kernel,omitempty"`
	ContainerRuntime string `json:"containerRuntime,omitempty"`
	Karpenter        string `json:"karpenter,omitempty"`
	Replay           string `json:"replay,omitempty"`
}

// Severity of a finding.
type Severity string

// Severities, the gravest first.
const (
	Critical Severity = "critical"
	Warning  Severity = "warning"
	Info     Severity = "info"
)

// Severities in order of gravity.
func Severities() []Severity { return []Severity{Critical, Warning, Info} }

// Rank is 0 for the gravest severity; an unknown one ranks last.
func (s Severity) Rank() int { return rank(s, Severities()) }

// Confidence says how far the data carry a finding.
type Confidence string

// Proven: no other cause in the catalogue fits the data. Likely: the data fit
// this cause best, and the finding names what would settle it. Possible: the
// data allow it.
const (
	Proven   Confidence = "proven"
	Likely   Confidence = "likely"
	Possible Confidence = "possible"
)

// Rank is 0 for the surest confidence; an unknown one ranks last.
func (c Confidence) Rank() int { return rank(c, []Confidence{Proven, Likely, Possible}) }

func rank[T comparable](v T, order []T) int {
	for i, o := range order {
		if v == o {
			return i
		}
	}
	return len(order)
}

// Reason is a stable CamelCase name for one cause of a code, such as UntoleratedTaint.
type Reason string

// Finding is one verdict with its evidence.
type Finding struct {
	Code       Code       `json:"code"`
	Severity   Severity   `json:"severity"` // that of its code, or less where it does no harm
	Confidence Confidence `json:"confidence"`
	Subject    Subject    `json:"subject"`
	// CauseConfidence is how far the data support the stated cause, such as a leak, apart from the event, such as the kill.
	// It is empty if the finding states no cause beyond its code, and never higher than Confidence.
	CauseConfidence Confidence `json:"causeConfidence,omitempty"`
	// Harm orders findings of one code, the largest first: a number of kills, or seconds of waiting per second.
	Harm float64 `json:"-"`
	// Reason tells the causes of one code apart, and Key names the taint, image, PDB or resource concerned.
	// Findings with the same code, reason and key have the same cause.
	Reason Reason `json:"reason,omitempty"`
	Key    string `json:"key,omitempty"`
	// Role overrides that of the code, see [Finding.Plays].
	Role Role `json:"-"`
	// Explains lists the codes of findings about the same subject that are consequences of this one.
	Explains []Code `json:"explains,omitempty"`
	// Lead marks the finding that the answer is made from. It need not be the first.
	Lead bool `json:"lead,omitempty"`
	// Repeats marks a finding that adds nothing to an earlier one on a short screen, and Alike names the
	// other containers that have this finding too. Consequence marks one that another finding explains.
	Repeats     bool     `json:"-"`
	Alike       []string `json:"-"`
	Consequence bool     `json:"-"`
	// Folded names the objects that the finding only counts, because others already show their problem.
	Folded []string `json:"-"`
	// Culprit is the workload to change for a finding about a node, if Key does not name it.
	Culprit Subject `json:"-"`
	// Parts has one finding for each object to change, if these have nothing in common but their node.
	Parts []Finding `json:"-"`
	// ShortFix overrides the fix of the code in a table.
	ShortFix string `json:"-"`
	// RunShows is what a recorded run would add to its cause or fix, see [RunOffer].
	RunShows string `json:"-"`
	// RunDecides is set if that run would choose between two fixes.
	RunDecides bool `json:"-"`
	// Summary is one sentence with the decisive numbers.
	Summary string `json:"summary"`
	// State is what happened in a word or two, where the words of its code say too much.
	State string `json:"state,omitempty"`
	// Title overrides the title of the state, see [Finding.Heading].
	Title string `json:"title,omitempty"`
	// Headline is its shortest form, without what happened and to whom: "16 kills at
	// its own limit of 128Mi". Figures are the few that decide, four at most.
	Headline string   `json:"headline,omitempty"`
	Figures  []Figure `json:"figures,omitempty"`
	// Occurred is set for an OOM kill. Every summary takes the count and the times from here.
	Occurred *Occurrences `json:"-"`
	// Episode is set for a problem that a history shows. FromHistory marks a finding that nothing else shows.
	Episode     *Episode `json:"episode,omitempty"`
	FromHistory bool     `json:"-"`
	// Phase puts a problem that is coming or over behind the current ones, whatever their severity.
	Phase Phase `json:"-"`
	// Course is when it happened, where more than one moment is known.
	Course *Course `json:"course,omitempty"`
	// Removals are the records of the pods, node or Job that the finding is about, the oldest first.
	Removals []Removal `json:"removals,omitempty"`
	// SlowDown names the setting that makes these removals rarer, with its present value, unless the first fix changes that setting.
	SlowDown string `json:"slowDown,omitempty"`
	// OfWorkload marks removals that are the same for every pod of a workload, so that a screen shows them once.
	OfWorkload bool `json:"-"`
	// Passing marks a state that ends by itself and is within its usual time, such as a launch. It ranks behind every lasting cause.
	Passing bool `json:"passing,omitempty"`
	// Intended marks a blocker that works as its owner wrote it. It fails no gate, but still answers why nodes stay.
	Intended bool `json:"-"`
	// Past puts it behind others of its severity: it is long over.
	Past bool `json:"-"`

	Because    []Evidence `json:"because,omitempty"`
	Arithmetic string     `json:"arithmetic,omitempty"`
	Remedies   []Remedy   `json:"remedies,omitempty"`
}

// Subject is what a finding is about.
type Subject struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Container string `json:"container,omitempty"`
	// File is set if the input has differing manifests of this name.
	File string `json:"file,omitempty"`
}

// Evidence is one value as it was read. Source is "node:/abs/path",
// "node:/abs/path@1" (sample 1), "kubelet:/configz", "api:pods/NS/NAME" (other
// resources likewise), "karpenter:metrics", "kernel:log" or "run:NS/POD/CONTAINER" (a recorded run).
type Evidence struct {
	Source string      `json:"source"`
	Field  string      `json:"field,omitempty"`
	Value  string      `json:"value"`
	Means  string      `json:"means,omitempty"`
	At     metav1.Time `json:"at,omitzero"`
}

// Remedy is what to change, and what that would do. It is output only.
type Remedy struct {
	Summary string `json:"summary"`
	// Short is the fix in a few words, where it is not the one that its finding's code suggests.
	Short string `json:"-"`
	// Alternative marks a remedy that is offered instead of the fix. It leads only if no other remedy may, and never if it has a Harm.
	Alternative bool `json:"alternative,omitempty"`
	// Leads marks the remedy that is the action of its finding's own screen.
	Leads bool `json:"-"`
	// Instead is empty in a report, where each alternative is a remedy of its own.
	Instead []string `json:"-"`
	// Cut is the share of a request that the remedy takes from a container.
	Cut float64 `json:"-"`
	// Action is what the remedy asks of the reader.
	Action Action `json:"action,omitempty"`
	// NoChange marks the conclusion that nothing has to be changed.
	NoChange bool `json:"noChange,omitempty"`
	// Guessed marks a size that no measurement supports. Verify measures the need and replaces it.
	Guessed bool `json:"guessed,omitempty"`
	// Changes are the fields that Edits, Settings and the manual steps change.
	Changes []change.FieldChange `json:"changes,omitempty"`
	// Budgets is the whole list of a NodePool after a fix that changes it, and Week has the times at which it then allows something else.
	Budgets []BudgetEntry `json:"budgets,omitempty"`
	Week    []WeekChange  `json:"week,omitempty"`
	// OldBudgets is the list before that fix.
	OldBudgets []BudgetEntry `json:"-"`
	// Procedure is set if Command is not the whole fix. It has all steps in their order.
	Procedure []Step `json:"steps,omitempty"`
	// Values is set if the key of a managed object was found. Routed marks a remedy for which it was searched,
	// and Release names the chart's release in which that was done.
	Values    *Values   `json:"values,omitempty"`
	Release   string    `json:"-"`
	ReleaseID ReleaseID `json:"-"`
	Routed    bool      `json:"-"`
	// RolloutChecked is set once the steps allow for the obstacles to their rollouts.
	RolloutChecked bool `json:"-"`
	// Steps are the fix as data. Command, Patch and Edits are derived from them.
	Steps   change.Steps  `json:"-"`
	Command string        `json:"command,omitempty"`
	Patch   string        `json:"patch,omitempty"`
	Edits   []change.Edit `json:"edits,omitempty"`
	Effect  string        `json:"effect,omitempty"`
	// Risk is what a scale-down fix gives up, as in a plan.
	Risk Risk `json:"risk,omitempty"`
	// Harm is why the fix may not lead.
	Harm FixHarm `json:"harm,omitempty"`
	// Cautions are the risks of the change, however it is applied.
	Cautions Cautions `json:"cautions,omitempty"`
	// Caution is their text in JSON. Only MarshalJSON fills it, so code reads Cautions.
	Caution string `json:"caution,omitempty"`
	// Settings are changes of the program's own configuration. The user makes them, unless they are ByCommand.
	Settings []Setting `json:"settings,omitempty"`
	// Check is set on every remedy that has edits.
	Check *Check `json:"check,omitempty"`
	// Undo is set on every remedy whose steps change something.
	Undo *Undo `json:"undo,omitempty"`
	// Verify and VerifyWhen are those of [Fix].
	Verify     string `json:"verify,omitempty"`
	VerifyWhen string `json:"verifyWhen,omitempty"`
}

// Setting is a flag or a configuration key of the program in a container.
type Setting struct {
	Name  string `json:"name"`  // "--workers"
	Value string `json:"value"` // "2"
	// Argument is how the program's command line or configuration file takes it: "--workers=2".
	Argument string `json:"argument"`
	// Was is the present value, if it was seen.
	Was string `json:"was,omitempty"`
	// Where names the place to set it, if that is known.
	Where string `json:"where,omitempty"`
	// Source is where the present value was seen, if it was: "args", "env", "configMap" or "image". In is its variable, or
	// "CONFIGMAP/KEY", and Old is its text there.
	Source string `json:"source,omitempty"`
	In     string `json:"in,omitempty"`
	Old    string `json:"old,omitempty"`
	// ByCommand is set if the fix's command makes the change.
	ByCommand bool `json:"byCommand,omitempty"`
	// Instruction is the manual step that makes it, together with the other settings in its place.
	Instruction string `json:"-"`
	// InStep is set if one of the remedy's steps makes the setting.
	InStep bool `json:"-"`
}

// Outcome is the result of checking a fix before it is shown.
type Outcome string

// Outcomes of a check.
const (
	// Clears: the rules ran again with the edits applied, and the finding was gone.
	Clears Outcome = "clears"
	// Admissible: the resulting pod is accepted and fits. Whether that ends an observed problem is not known.
	Admissible Outcome = "admissible"
	// Fails: the edits would be rejected, or leave the finding in place. Such a remedy has no command.
	Fails Outcome = "fails"
	// NotChecked: the check could not run.
	NotChecked Outcome = "notChecked"
)

// NotSimulated is the reason of an unchecked fix whose kind of edit no check covers.
const NotSimulated Reason = "NotSimulated"

// Check is what is known about the effect of a fix.
type Check struct {
	Outcome Outcome `json:"outcome"`
	// Reason says why a fix failed, was not checked or was adjusted, such as LimitRangeUnreadable.
	Reason Reason `json:"reason,omitempty"`
	// Detail says in one sentence what was checked, or why it was not.
	Detail string `json:"detail,omitempty"`
	// Effect is the simulated effect as a sentence of the fix, such as "That frees 9 nodes, $3,749/month."
	Effect string `json:"-"`
	// Unrecorded marks a check that lacks only LimitRanges which the input does not include.
	Unrecorded bool `json:"-"`
	// NeedsAllNodes is set if nodes or pods that were not read could change the outcome, or the size of the fix.
	NeedsAllNodes bool `json:"-"`
	// NeedsAllPDBs is set if the fix deletes the pod of another workload, whose PodDisruptionBudgets were not read.
	NeedsAllPDBs bool `json:"-"`
	// NeedsAllVolumes is set if the fix deletes machines, whose local PersistentVolumes were not read.
	NeedsAllVolumes bool `json:"-"`
	// KubeletUnchecked is set if the kubelet's resource managers may reject the pod, and were not replayed.
	KubeletUnchecked bool `json:"-"`
	// OtherNodesUnread is set if the new pod may get a node whose kubelet was not replayed.
	OtherNodesUnread bool `json:"-"`
	// Passed are the checks that ran on data that was read, and that accept the resulting pod.
	Passed []CheckName `json:"passed,omitempty"`
	// Remaining are the codes that still stand in the way once the edits are applied.
	Remaining []Code `json:"remaining,omitempty"`
	// Frees are the nodes that the autoscaler removes in the simulation because of the edits; for a question about one node, only that
	// node. HourlySaving is the forecast's cost without the edits minus its cost with them, in dollars.
	Frees        []string `json:"frees,omitempty"`
	HourlySaving *float64 `json:"hourlySaving,omitempty"`
	// ShrinksAnyway is set if the cluster settles at the same size without the edits. RemovedAnyway are the nodes that are removed then.
	ShrinksAnyway bool     `json:"shrinksAnyway,omitempty"`
	RemovedAnyway []string `json:"removedAnyway,omitempty"`
	// MayStay is set if the edits make the node removable, but the forecast removes other nodes first and then keeps it.
	MayStay bool `json:"mayStay,omitempty"`
	// From is when the simulated effect begins, if it waits for a budget window or a timer.
	From *metav1.Time `json:"from,omitempty"`
	// HourlyCost is what a fix that lowers turnover adds, in dollars.
	HourlyCost *float64 `json:"hourlyCost,omitempty"`
	// OldPodsGoFirst is set if running pods are deleted before their replacements are admitted, so that a denial is an outage.
	OldPodsGoFirst bool `json:"oldPodsGoFirst,omitempty"`
	// OldPodAdmitted is set with OldPodsGoFirst if a dry run admitted the unchanged pod, so that the undo can end such an outage.
	OldPodAdmitted bool `json:"oldPodAdmitted,omitempty"`
	// Unchecked is set if a Ready pod goes first and no dry run returned its replacement. It says how to check that.
	Unchecked string `json:"unchecked,omitempty"`
	// DryRun is the state of the API server's check. It is opaque outside package diagnose.
	DryRun any `json:"-"`
	// Forbidden lists the RBAC permissions that the user lacks to make the edits, such as "patch pods/resize".
	Forbidden []string `json:"forbidden,omitempty"`
}
