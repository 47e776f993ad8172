package karpenter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(nodeNominated, report.NodeNominated) }

// batchMaxDuration is the default of Karpenter's BATCH_MAX_DURATION, from which it computes how long a nomination lasts.
const batchMaxDuration = 10 * time.Second

// nodeNominated reports a node that Karpenter has nominated for a pending pod. Karpenter keeps nominations in memory, so only recent events
// show them.
func nodeNominated(n *nodeCase) []check.Finding {
	if !n.isNominated() {
		return nil
	}
	window := disruption.NominationWindow(batchMaxDuration)
	var because []report.Evidence
	confidence := report.Possible
	var until time.Time
	pods := map[types.NamespacedName]bool{}
	for _, e := range n.nominations()[n.State.Node.Name] {
		if !n.events.withinNomination(e) {
			continue
		}
		pods[types.NamespacedName{Namespace: e.InvolvedObject.Namespace, Name: e.InvolvedObject.Name}] = true
		confidence = report.Likely
		if end := facts.LastSeen(e).Add(window); end.After(until) {
			until = end
		}
		if len(because) < scaledown.MaxNamed {
			because = append(because, n.EventEvidence(e, "Karpenter nominated the node for this pod"))
		}
	}
	last, reported := n.events.nominatedEvent()
	if reported && n.events.withinNomination(last) {
		because = append(because, n.EventEvidence(last, "the node was nominated at that time; the start is not recorded"))
		until = Later(until, facts.LastSeen(last).Add(window))
	}
	if len(because) == 0 { // no nomination is active now, so isNominated found repeated ones
		return n.keepsBeingNominated(last)
	}
	what := "a pending pod"
	if len(pods) > 0 {
		what = check.Plural(len(pods), "pending pod")
	}
	f := check.NewFinding(report.NodeNominated, confidence, n.Subject(),
		fmt.Sprintf("%s was recently nominated for %s, which blocks disruption until %s at the latest, unless it is nominated again.", n.Title(), what, check.UTC(until)), because...)
	f.Arithmetic = fmt.Sprintf("a nomination lasts max(2 × %s, 10s) = %s from the last one on, with the default BATCH_MAX_DURATION", check.FormatDuration(batchMaxDuration), check.FormatDuration(window))
	f.Headline = what + check.Verb(max(len(pods), 1), " is", " are") + " about to be scheduled on this nominated node"
	if len(pods) == 1 {
		for pod := range pods {
			nameNominatedPod(&f, pod, n.pendingFor(pod))
		}
	}
	n.addNominee(&f)
	return []check.Finding{f}
}

// nameNominatedPod rewords f for the only pod that the node is nominated for. If that pod has been pending for long, f becomes a warning.
func nameNominatedPod(f *check.Finding, pod types.NamespacedName, pendingTime time.Duration) {
	f.Headline = "the node is nominated for pending pod " + pod.String()
	if pendingTime > passing.Nomination {
		f.Severity = report.Warning
		f.Reason = "PodStaysPending"
		f.Key = pod.String()
		f.ShortFix = "fix the pending pod"
		f.Headline = "pending pod " + pod.String() + " has kept the node nominated for " + check.FormatDuration(pendingTime)
		f.Remedies = []check.Remedy{{Summary: "Find out why the pod stays Pending, then fix or delete it. Until then the nomination blocks disruption.",
			Steps: change.Describe(change.Pod(pod.Namespace, pod.Name))}}
	}
}

// isNominated reports whether events show that the node is nominated for a pending pod now, or is nominated repeatedly.
func (n *nodeCase) isNominated() bool {
	if !n.State.Managed() || n.isLeaving() || n.State.Node == nil {
		return false
	}
	const minRepeats = 3
	e, reported := n.events.nominatedEvent()
	repeatedForLong := e.Count >= minRepeats && !e.FirstTimestamp.IsZero() && facts.LastSeen(e).Sub(e.FirstTimestamp.Time) >= maxReactionTime
	stillRepeating := repeatedForLong && n.At.Sub(facts.LastSeen(e)) <= maxEventAge
	if reported && (n.events.withinNomination(e) || (stillRepeating && !n.onlyReceivesMovedPods(e))) {
		return true
	}
	// The events of pending pods also name the nominated node.
	return slices.ContainsFunc(n.nominations()[n.State.Node.Name], n.events.withinNomination)
}

// onlyReceivesMovedPods reports whether a drain explains the last nomination, and no pod waits for the node now. Karpenter nominates the
// destinations of its own moves, in any pool.
func (n *nodeCase) onlyReceivesMovedPods(nomination corev1.Event) bool {
	wasDraining := func(departure scaledown.Departure) bool {
		movedPods := departure.Stage != report.StageQueued && departure.Reason != turnover.Empty
		return movedPods && passing.Within(passing.Drain, departure.At.Time, facts.LastSeen(nomination))
	}
	for pool := range n.Karpenter.Pools {
		if slices.ContainsFunc(scaledown.ActivityOf(n.Cluster.Cluster, pool).Departures, wasDraining) {
			return !slices.ContainsFunc(n.Planner().Nominees(n.State), n.hasWaitedLong)
		}
	}
	return false
}

// hasWaitedLong reports whether a pod has been Pending, or on a node that is being deleted, for longer than a nomination explains.
func (n *nodeCase) hasWaitedLong(pod *corev1.Pod) bool {
	since := &pod.CreationTimestamp
	if from := n.NodeNamed(pod.Spec.NodeName); from != nil {
		if from.State.NodeClaim == nil {
			return false
		}
		since = from.State.NodeClaim.DeletionTimestamp
	}
	return since != nil && n.At.Sub(since.Time) > passing.Nomination
}

func (events nodeEvents) withinNomination(e corev1.Event) bool {
	age := events.at.Sub(facts.LastSeen(e))
	return age >= 0 && age < disruption.NominationWindow(batchMaxDuration)
}

// nominatedEvent returns Karpenter's last event about the node, if that is a nomination.
func (events nodeEvents) nominatedEvent() (corev1.Event, bool) {
	text := karpenter.BlockedEvent(karpenter.Nominated, events.rules)
	e, ok := events.last(func(e corev1.Event) bool { return e.Reason == disruptionBlocked && e.Message == text })
	return e, ok && !events.isSuperseded(e)
}

// keepsBeingNominated reports a node that Karpenter has nominated repeatedly and still does, although each nomination is short.
func (n *nodeCase) keepsBeingNominated(e corev1.Event) []check.Finding {
	span := facts.LastSeen(e).Sub(e.FirstTimestamp.Time)
	f := check.NewFinding(report.NodeNominated, report.Likely, n.Subject(),
		fmt.Sprintf("Karpenter found %s nominated for pending pods %d times in %s, and each nomination blocks disruption.", lowerTitle(n), e.Count, check.FormatDuration(span)),
		n.EventEvidence(e, "Karpenter keeps planning new pods onto the node"))
	f.Reason = "RepeatedlyNominated"
	f.Headline = fmt.Sprintf("the node keeps being nominated for pending pods: %d times in %s", e.Count, check.FormatDuration(span))
	f.Remedies = []check.Remedy{{Summary: "Look for a pod that stays Pending, and fix it.",
		Steps: change.Inspect("", "get", "pods", "-A", "--field-selector", "status.phase=Pending")}, check.Instead("If short-lived pods keep arriving, move them to another NodePool.")}
	n.addNominee(&f)
	return []check.Finding{f}
}

// addNominee names the pod for which the simulation nominates the node, unless an event has named one that stays Pending. It takes the
// oldest. The pod may still run on a node that is being deleted, so that no pod is Pending.
func (n *nodeCase) addNominee(f *check.Finding) {
	nominees := n.Planner().Nominees(n.State)
	if len(nominees) == 0 || f.Key != "" {
		return
	}
	pod := slices.MinFunc(nominees, func(left, right *corev1.Pod) int { return left.CreationTimestamp.Compare(right.CreationTimestamp.Time) })
	name := scaledown.PodName(pod)
	cause := "Karpenter plans Pending pod " + name + " onto this node."
	next := check.Remedy{Summary: "Find out why the pod stays Pending, then fix or delete it.", Steps: change.Describe(change.Pod(pod.Namespace, pod.Name))}
	if n.NodeNamed(pod.Spec.NodeName) != nil {
		cause = fmt.Sprintf("Karpenter plans pod %s onto this node, because its node %s is being deleted.", name, pod.Spec.NodeName)
		next = check.Remedy{Summary: "The nominations end with the drain of " + pod.Spec.NodeName + ". See what delays it:", Steps: change.ExplainNode(pod.Spec.NodeName)}
	}
	f.Summary += " " + cause
	f.Figures = append(f.Figures, report.FigureCause.Row(cause))
	f.Because = append(f.Because, scaledown.PodFieldEvidence(pod, "spec.nodeName", cmp.Or(pod.Spec.NodeName, "(absent)"), "the simulation plans the pod onto node "+n.State.Name()))
	if n.hasWaitedLong(pod) {
		f.Key = name
		f.Reason = "RepeatedlyNominated"
		f.Remedies = []check.Remedy{next}
	}
}

// pendingFor returns how long a pod has waited for a node. It is 0 if the pod is scheduled or unknown.
func (c *Cluster) pendingFor(name types.NamespacedName) time.Duration {
	for i := range c.Pods {
		if p := &c.Pods[i]; p.Name == name.Name && p.Namespace == name.Namespace && p.Spec.NodeName == "" {
			return c.At.Sub(p.CreationTimestamp.Time)
		}
	}
	return 0
}

// nominations returns the Nominated events of pods, by the node that they name.
func (c *Cluster) nominations() map[string][]corev1.Event {
	if c.nominees != nil {
		return c.nominees
	}
	c.nominees = map[string][]corev1.Event{}
	for _, e := range c.Events {
		if e.Reason != "Nominated" || e.InvolvedObject.Kind != "Pod" {
			continue
		}
		_, node, ok := strings.Cut(e.Message, "node/")
		if !ok {
			continue
		}
		node, _, _ = strings.Cut(node, ",")
		node = strings.TrimSpace(node)
		c.nominees[node] = append(c.nominees[node], e)
	}
	return c.nominees
}
