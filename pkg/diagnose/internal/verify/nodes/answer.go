package nodes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Question returns the question whose answer is the verdict. For nodes that are still kept, it is that of explain.
func (v Verdict) Question() (check.Question, error) {
	q := check.Question{Run: func() []check.Finding { return []check.Finding{v.finding()} }, CheckFixes: func([]check.Finding) {}}
	q.Describe = func(_ []check.Finding, _ int, d *check.Draft) {
		d.SubjectText = v.subjectText()
		d.Proof = "nodes, pods, events"
	}
	if v.Reason == StillKept {
		var err error
		q, err = v.blockerQuestion()
		if err != nil {
			return q, err
		}
		q.Tiers = answers.LastingFirst(q.Tiers)
	}
	describe := q.Describe
	q.Describe = func(findings []check.Finding, lead int, d *check.Draft) {
		describe(findings, lead, d)
		d.State = v.State()
		d.Reason = v.Reason
		d.Title = v.title()
	}
	return q, nil
}

func (v Verdict) blockerQuestion() (check.Question, error) {
	if v.isNode() {
		node := v.cluster.AskNode(v.about.Name, nil)
		if len(node.Findings()) == 0 {
			return check.Question{}, notAutoscaledError(v.about.Name)
		}
		return check.Question{Run: node.Findings, Combine: []func([]check.Finding) []check.Finding{node.Combine}, Try: node.Try, CheckFixes: node.CheckFixes,
			Tiers: func(ranking check.Ranking) []check.Tier { return node.Tiers(ranking, false) }, Describe: node.Describe}, nil
	}
	pool, err := v.cluster.AskPool(report.NodePoolReport, v.about.Name)
	if err != nil {
		return check.Question{}, err
	}
	return pool.Question, nil
}

func (v Verdict) title() string {
	if v.Reason == NothingToRemove {
		return "Nothing to remove"
	}
	return check.Capitalize(strings.ReplaceAll(v.State(), "-", " "))
}

func (v Verdict) subjectText() string {
	if !v.isNode() && slices.Contains(v.cluster.NodeGroups(), v.Pools[0]) {
		return "node group " + v.about.Name
	}
	return check.SubjectText(v.about)
}

// finding returns the finding that states a verdict other than [StillKept].
func (v Verdict) finding() check.Finding {
	code := report.EvidenceMissing
	confidence := report.Likely
	switch v.State() {
	case report.StateFixed:
		code = report.NothingHappened
	case report.StateWorse:
		code = v.codeOfHarm()
	case report.StateFailing:
		code = report.HighTurnover
	}
	if v.Reason == NodesWent && v.leftDuringWatch() > 0 && len(v.untracedPods)+len(v.untracedWorkloads) == 0 { // the watch saw which pods had to move
		confidence = report.Proven
	}
	evidence := report.Evidence{Source: "api:nodes", Field: "nodes of " + v.Subject, Value: fmt.Sprint(len(v.nodes)), At: metav1.NewTime(v.cluster.At)}
	f := check.NewFinding(code, confidence, v.about, check.Capitalize(v.headline())+".", evidence)
	f.Reason = v.Reason
	f.Headline = check.Headline(v.headline())
	f.Figures = v.figures()
	f.Remedies = []check.Remedy{v.nextStep()}
	return f
}

func (v Verdict) codeOfHarm() report.Code {
	if v.Reason == PodsRejected {
		return report.PodNotCreated
	}
	pod := v.waitingPods[0]
	switch {
	case pod.Spec.NodeName == "":
		return report.PodUnschedulable
	case keepsCrashing(pod):
		return report.ContainerRestarted
	case pod.Status.Phase == corev1.PodPending:
		return report.ContainerNotCreated
	}
	return report.ProbeFailing
}

// downText describes the first of some pods that are not up, and counts the others.
func (v Verdict) downText(pods []*corev1.Pod) string {
	pod := pods[0]
	text := " has not been Ready for " + check.Duration(v.cluster.At.Sub(unreadySince(pod)))
	switch {
	case keepsCrashing(pod):
		text = " keeps restarting"
	case isReady(pod):
		text = " has just restarted"
	case pod.Status.Phase == corev1.PodPending:
		text = " has been Pending for " + check.Duration(v.cluster.At.Sub(pod.CreationTimestamp.Time))
	}
	if others := len(pods) - 1; others > 0 {
		text += fmt.Sprintf(", and %d more %s not Ready", others, check.Verb(others, "is", "are"))
	}
	return scaledown.PodName(pod) + text
}

func (v Verdict) headline() string {
	pods := len(v.waitingPods)
	switch v.Reason {
	case NodesWent:
		return v.fixedHeadline()
	case NothingToRemove:
		return "no node is known to have gone, and none is blocked or expected to go"
	case StillKept:
		if v.churn != nil {
			return "the cause of the turnover remains"
		}
		return "no removal is expected"
	case PodsPending:
		return check.Plural(pods, "pod") + " that moved " + check.Verb(pods, "stays", "stay") + " Pending"
	case StayedQuiet:
		return "no node was removed for " + check.FormatDuration(v.quietFor().Truncate(time.Minute))
	case NotQuietYet:
		return "the turnover counts as ended if no node leaves until " + v.cluster.Clock(v.due)
	case StillChurning:
		return "nodes are still removed and launched again"
	case PodsFailing:
		return check.Plural(pods, "pod") + " that moved " + check.Verb(pods, "does", "do") + " not become Ready"
	case PodsNotReady:
		return check.Plural(pods, "pod") + " that moved " + check.Verb(pods, "is", "are") + " not Ready"
	case PodsMissing:
		return check.SubjectText(v.shortWorkloads[0]) + " has not recreated all of its pods"
	case PodsRejected:
		return "the API server rejects the new pods of " + check.SubjectText(v.rejectedWorkloads[0])
	case PodsChanging:
		return "pods or nodes are still starting or stopping"
	}
	switch {
	case v.due.After(v.cluster.At):
		return "the autoscaler waits until " + v.cluster.Clock(v.due)
	case v.Reason == NotForecast:
		return "the data do not show whether the autoscaler will act"
	}
	return "the autoscaler has not finished"
}

func (v Verdict) fixedHeadline() string {
	switch {
	case len(v.nodes)+v.left == 0:
		return "no such node exists, but no removal was seen"
	case v.isNode():
		return "the node is gone"
	case v.leftDuringWatch() == v.left && v.left > 0:
		return check.Plural(v.left, "node") + check.Verb(v.left, " was", " were") + " removed"
	case v.left > 0:
		return check.Plural(v.left, "node") + check.Verb(v.left, " was", " were") + " removed in the last hour"
	}
	return "it has reached its target"
}

func sizeText(size report.PlanSize) string {
	if cost := scaledown.CostText(size); cost != "" {
		return fmt.Sprintf("%d (%s)", size.Nodes, cost)
	}
	return fmt.Sprint(size.Nodes)
}

// nodesText describes the size of the pool, at the start of the watch and now.
func (v Verdict) nodesText() string {
	text := sizeText(scaledown.ToPlanSize(v.pool.Size))
	if before := sizeText(v.Before); before != text {
		text = before + " → " + text
	}
	if v.isNode() {
		return text + " in " + check.Join(v.Pools)
	}
	if v.pool.Drifted > 0 {
		text += fmt.Sprintf(", %d drifted", v.pool.Drifted)
	}
	if v.Target != "" {
		text += "; target " + v.Target
	}
	return text
}

func (v Verdict) figures() (figures []report.Figure) {
	if len(v.Pools) > 0 {
		figures = append(figures, report.Figure{Name: "nodes", Label: screen.Nodes, Text: v.nodesText()})
	}
	if len(v.waitingPods) > 0 {
		figures = append(figures, report.Figure{Name: "pods", Label: screen.Pods, Text: v.downText(v.waitingPods)})
	} else if v.readyPods > 0 {
		figures = append(figures, report.Figure{Name: "pods", Label: screen.Pods, Text: fmt.Sprintf("%d moved, and %s Ready", v.readyPods, check.Verb(v.readyPods, "is", "are"))})
	}
	if len(v.untracedPods) > 0 {
		figures = append(figures, report.Figure{Name: "unready", Label: screen.Detail, Text: v.downText(v.untracedPods)})
	} else if len(v.failedBefore) > 0 {
		figures = append(figures, report.Figure{Name: "unready", Label: screen.Detail, Text: "as before the move, " + v.downText(v.failedBefore)})
	}
	watched := check.FormatDuration(v.elapsed())
	if v.Interrupted {
		watched += ", then interrupted"
	}
	return append(figures, report.Figure{Name: "watched", Label: screen.When, Prefix: "watched ", Text: watched, Wide: v.elapsed() == 0})
}

func (v Verdict) nextStep() check.Remedy {
	again := scaledown.VerifyCommand(v.resource(), v.about.Name, v.target, max(v.For, passing.Drain))
	if v.State() == report.StateFixed && len(v.untracedPods) > 0 {
		pod := v.untracedPods[0]
		return check.Next("Nothing shows whether that pod moved. See why it is not Ready:", change.ExplainPod(pod.Namespace, pod.Name))
	}
	if v.State() == report.StateFixed && len(v.untracedWorkloads) > 0 {
		short := v.untracedWorkloads[0]
		return check.Next("Nothing shows whether "+check.SubjectText(short)+" moved. See why it lacks pods:", explainWorkload(short))
	}
	switch v.Reason {
	case StayedQuiet:
		return check.NoChange("The turnover has stopped, if the load was as usual in that time.")
	case StillChurning:
		return check.Next("See why the nodes leave:", change.Plugin("explain", v.resource(), v.about.Name))
	case NotQuietYet:
		again = scaledown.VerifyCommand(v.resource(), v.about.Name, scaledown.QuietTarget(v.quietTarget()), max(v.For, passing.Drain))
		return check.Next("It takes "+check.FormatDuration(v.quietTarget())+" without a removal to tell. Verify again:", again)
	case NodesWent:
		if len(v.failedBefore) > 0 {
			return check.NoChange("No pod that was Ready before is waiting to start.")
		}
		return check.NoChange("Nothing more is needed. No pod that moved is waiting to start.")
	case NothingToRemove:
		return check.NoChange("The nodes are needed with the current requests and constraints.")
	case PodsPending, PodsFailing, PodsNotReady:
		pod := v.waitingPods[0]
		return check.Next("See why the pod does not start:", change.ExplainPod(pod.Namespace, pod.Name))
	case PodsMissing, PodsRejected:
		short := slices.Concat(v.rejectedWorkloads, v.shortWorkloads)[0]
		return check.Next("See why the pods are not created:", explainWorkload(short))
	case NotDueYet:
		return check.Next("A timer or a budget window outlasts the watch. Run this after "+v.cluster.Clock(v.due)+":", again)
	}
	stalled := v.elapsed() >= passing.Drain && v.leftDuringWatch() == 0
	if stalled || v.Reason == NotForecast {
		return check.Next("See what may keep the nodes:", change.Plugin("explain", v.resource(), v.about.Name))
	}
	return check.Next("Verify again:", again)
}

func explainWorkload(owner report.Subject) change.Steps {
	return change.Plugin("explain", strings.ToLower(owner.Kind)+"/"+owner.Name).Flags("-n", owner.Namespace)
}

// Progress returns a progress line for the waiting user, and the time since the start. phase changes only when something happens.
func (v Verdict) Progress() (line, phase string, elapsed time.Duration) {
	phase = v.headline()
	if !v.isNode() {
		phase = check.Plural(v.pool.Nodes, "node") + "; " + phase
	}
	return fmt.Sprintf("%s (%s of %s)", phase, check.FormatDuration(v.elapsed()), check.FormatDuration(v.For)), phase, v.elapsed()
}

// Verification returns the section of the report that has the watch's measurements.
func (v Verdict) Verification() *report.Verification {
	nodes := &report.WatchedNodes{Target: v.Target, Left: v.left, ReadyPods: v.readyPods}
	if len(v.Pools) > 0 {
		nodes.Before = new(v.Before)
		nodes.Now = new(scaledown.ToPlanSize(v.pool.Size))
	}
	for _, pod := range v.waitingPods {
		nodes.WaitingPods = append(nodes.WaitingPods, scaledown.PodName(pod))
	}
	return &report.Verification{Kind: v.about.Kind, StartedAt: metav1.NewTime(v.Started), Interrupted: v.Interrupted, Nodes: nodes,
		WatchedSeconds: int64(v.elapsed().Seconds()), RemainingSeconds: int64(max(v.due.Sub(v.cluster.At), 0).Seconds())}
}
