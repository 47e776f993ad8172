package pullrequest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/pullrequest/diff"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Rules are those of the rule packages, which only the driver may import.
type Rules struct {
	// Spec judges a pod by its spec alone.
	Spec func(*corev1.Pod) []report.Finding
	// Manifests returns what a scan finds in some files, without a cluster.
	Manifests func([]revision.Manifest) []report.Finding
	// Rollout and Pool judge what only a change or its forecast shows.
	Rollout func(*Rollout) []check.Finding
	Pool    func(*PoolForecast) []check.Finding
	// Blockers returns a function for the lasting blockers that the pods of a node cause.
	Blockers func(*scaledown.Cluster) func(node string) []report.Finding
	// Settings judges the settings and budgets of some NodePools, by name.
	Settings func(*scaledown.Cluster, []karpenter.NodePool) (map[string][]report.Finding, error)
}

// Question is a change to check.
type Question struct {
	Cluster *scaledown.Cluster
	Request *revision.Request
	Options plan.Options
	// KarpenterVersion is that of --karpenter-version, or "".
	KarpenterVersion string
	Rules            Rules
}

// Result is the plan of a change, and the findings that it adds.
type Result struct {
	Plan     *report.Plan
	Findings []report.Finding
	// ReadsCluster is false if the base revision alone shows that nothing follows.
	ReadsCluster bool
}

// assessment is one check in progress.
type assessment struct {
	Question
	// result is the part of the report that lists the changed objects and their consequences.
	result   *report.PlanApplied
	findings []report.Finding
	risk     report.Risk
	// before and after are the cluster without and with the change. No autoscaler has reacted in them.
	before, after scaledown.Overlay
	// nodesByPool caches the nodes of each NodePool. It is nil until it is needed.
	nodesByPool map[string][]*disruption.Node
	// remaining has the nodes of after that are not being deleted, and unscheduled counts each workload's pods without a node. Both are nil
	// until a Pending pod needs its reason.
	remaining   *podfit.Cluster
	unscheduled map[string]int
	// undecided has the workloads for which addUndecided has given a reason.
	undecided map[string]bool
	// paces has that of each NodePool with drifted nodes.
	paces map[string]scaledown.Pace
}

// Check applies a change to a copy of the cluster, and returns what is new. [Conclude] then adds the verdict.
func Check(question Question) (*Result, error) {
	crd, err := poolCRDOf(question)
	if err != nil {
		return nil, err
	}
	difference, err := diff.Of(question.Request, question.Cluster.Snap, crd)
	if err != nil {
		return nil, err
	}
	objects, err := decodeChanges(difference.Changes)
	if err != nil {
		return nil, err
	}
	overlay := scaledown.GrowingOverlay(question.Cluster)
	a := &assessment{Question: question, risk: report.PodsMove, before: overlay, after: overlay, undecided: map[string]bool{}, result: &report.PlanApplied{
		Base: question.Request.Base != nil, Simulated: len(difference.Changes) > 0,
		Changed: difference.Listed, Ignored: difference.Ignored, Unchecked: difference.Unchecked, Notes: difference.Notes,
	}}
	outlook, err := a.simulate(objects, difference.Restarted)
	if err != nil {
		return nil, err
	}
	a.checkManifests(difference.Before, difference.After)
	a.result.Notes = append(a.result.Notes, question.Request.Notes...)
	outlook.Plan.Applied = a.result
	a.rankConsequences()
	a.fillStep(outlook.Plan)
	return &Result{Plan: outlook.Plan, Findings: a.findings, ReadsCluster: !a.result.Base || len(difference.Changes) > 0}, nil
}

// simulate applies the changed objects, forecasts both clusters, and records the consequences. restarted get a new pod template.
func (a *assessment) simulate(objects *changes, restarted []objectref.Object) (*plan.Outlook, error) {
	if objects.count == 0 {
		a.reportLosses(a.replacedBy(restarted, nil))
		unchanged := overFullCycle(a.before)
		return plan.OutlookOf(a.Cluster, a.Options, unchanged, unchanged)
	}
	workloads, err := a.applyWorkloads(objects)
	if err != nil {
		return nil, err
	}
	if err := a.applyPDBs(objects.pdbs); err != nil {
		return nil, err
	}
	a.checkRollouts(workloads.rollouts)
	a.checkBlockers()
	a.applyPools(objects.pools)
	if err := a.applyDrift(objects); err != nil {
		return nil, err
	}
	outlook, err := plan.OutlookOf(a.Cluster, a.Options, overFullCycle(a.before), overFullCycle(a.after))
	if err != nil {
		return nil, err
	}
	if !outlook.After.Complete() {
		a.addUnchecked("the nodes", "the forecast could not be completed; -o wide says what it lacks")
	}
	a.reportLosses(append(a.replacedBy(restarted, workloads.rollouts), a.exposedBy(objects, outlook.Effect.Frees)...))
	a.reportDrift(outlook)
	allScheduled := a.reportPending(outlook, workloads)
	if allScheduled { // otherwise the missing pods would look like a saving
		a.reportCost(outlook, workloads)
	}
	a.reportSpot(outlook, objects.pools, workloads.rollouts)
	return outlook, a.checkPools(outlook, objects.pools)
}

func (a *assessment) addConsequence(consequence report.PlanConsequence) {
	a.result.Consequences = append(a.result.Consequences, consequence)
}

func (a *assessment) addUnchecked(object, why string) {
	a.result.Unchecked = append(a.result.Unchecked, report.PlanUnchecked{Object: object, Kind: report.ConsequenceUnknown, Why: why})
}

func (a *assessment) addNote(format string, args ...any) {
	a.result.Notes = append(a.result.Notes, fmt.Sprintf(format, args...))
}

// list joins all names for a sentence, and records the list so that the default screen can shorten it.
func (a *assessment) list(names []string) string { return a.result.Lists.Join(names) }

func (a *assessment) raiseRisk(risk report.Risk) { a.risk = scaledown.HigherRisk(a.risk, risk) }

// rankConsequences marks the consequences and unchecked objects that the user has accepted, and sorts the consequences so that those that
// fail the check come first.
func (a *assessment) rankConsequences() {
	accepts := func(name string) bool { return slices.Contains(a.Request.Accept, name) }
	for i := range a.result.Consequences {
		consequence := &a.result.Consequences[i]
		consequence.Accepted = consequence.Severity != "" && (accepts(string(consequence.Kind)) || accepts(string(consequence.Code)))
	}
	for i := range a.result.Unchecked {
		a.result.Unchecked[i].Accepted = accepts(string(a.result.Unchecked[i].Kind))
	}
	kinds := report.ConsequenceKinds()
	slices.SortStableFunc(a.result.Consequences, func(left, right report.PlanConsequence) int {
		return cmp.Or(urgency(left)-urgency(right), slices.Index(kinds, left.Kind)-slices.Index(kinds, right.Kind))
	})
}

// The urgencies of consequences, the highest first.
const (
	failing = iota
	acceptedHarm
	harmless
)

// urgency returns the sort order of a consequence: failing warnings first, then accepted warnings, then the rest.
func urgency(consequence report.PlanConsequence) int {
	switch {
	case consequence.Severity != report.Warning:
		return harmless
	case consequence.Accepted:
		return acceptedHarm
	}
	return failing
}

// fillStep sets the plan's severity from the consequences, and fills in the changes, the risk and the warnings of its only step.
func (a *assessment) fillStep(forecast *report.Plan) {
	for _, consequence := range a.result.Consequences {
		// Warning is the highest severity of a consequence, so nothing replaces it.
		if consequence.Severity != "" && !consequence.Accepted && forecast.Severity != report.Warning {
			forecast.Severity = consequence.Severity
		}
	}
	if len(forecast.Steps) == 0 {
		return
	}
	step := &forecast.Steps[0]
	step.Changes = []string{}
	for _, change := range a.result.Changed {
		step.Changes = append(step.Changes, fmt.Sprintf(stepFormats[change.Action], change.Object))
	}
	step.Summary = check.Clip(strings.Join(step.Changes, "; "))
	step.Risk = scaledown.HigherRisk(step.Risk, a.risk)
	step.Warnings = append(consequenceWarnings(a.result.Consequences), step.Warnings...)
	step.Cautions = step.Warnings.Texts()
}

// consequenceWarnings returns a warning for each consequence, except for those that the report shows in a field of their own.
func consequenceWarnings(consequences []report.PlanConsequence) (warnings report.Cautions) {
	for _, consequence := range consequences {
		if slices.Contains(kindsWithFields, consequence.Kind) {
			continue
		}
		switch text := check.Capitalize(consequence.Headline) + "."; {
		case consequence.Kind == report.ConsequenceData:
			warnings = append(warnings, report.WarnOfHarm(report.HarmDeletesData, report.CautionDataLoss, text)...)
		case consequence.Severity == report.Warning:
			warnings = append(warnings, report.Warn(report.CautionAvailability, text)...)
		default:
			warnings = append(warnings, report.Warn(report.CautionSideEffect, text)...)
		}
	}
	return warnings
}

// kindsWithFields are not repeated in the step's warnings.
var kindsWithFields = []report.ConsequenceKind{report.ConsequenceDrift, report.ConsequencePending, report.ConsequenceCost}

var stepFormats = map[report.ObjectAction]string{
	report.ObjectAdded: "apply %s (new)", report.ObjectChanged: "apply %s", report.ObjectApplied: "apply %s", report.ObjectDeleted: "delete %s",
}
