package karpenter

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// destinationConsolidateAfter reports that the nodes on which the pods would fit are within their own consolidateAfter. Since 1.14,
// consolidation moves no pods to such nodes (pkg/controllers/provisioning/scheduling/scheduler.go:addToExistingNode).
func (n *nodeCase) destinationConsolidateAfter(need *placement.Need, destinations []*disruption.Node) []check.Finding {
	var first, last time.Time
	var texts []string
	var because []report.Evidence
	for _, destination := range destinations {
		pool := n.nodeOf(destination).pool
		timer := disruption.TimerOf(pool.Object, destination.NodeClaim, n.At)
		last = Later(last, timer.Ends)
		if first.IsZero() || timer.Ends.Before(first) {
			first = timer.Ends
		}
		texts = append(texts, fmt.Sprintf("%s until %s", destination.Name(), check.UTC(timer.Ends)))
		if len(because) < 2*scaledown.MaxNamed {
			e := n.nodeOf(destination).timerEvidence()
			e.Means = fmt.Sprintf("with consolidateAfter %s, not a consolidation destination until %s", pool.Object.Disruption().ConsolidateAfter.Text, check.UTC(timer.Ends))
			e.At = metav1.NewTime(timer.Start)
			because = append(because, e)
		}
	}
	f := check.NewFinding(report.DestinationConsolidateAfter, report.Likely, n.Subject(),
		fmt.Sprintf("The pods on node %s fit only by using %s that %s within consolidateAfter and so %s no pods from consolidation: %s.", n.State.Name(), check.Plural(len(destinations), "node"),
			check.Verb(len(destinations), "is still", "are still"), check.Verb(len(destinations), "accepts", "accept"), check.JoinFirstFew(texts)), because...)
	f.Arithmetic = fmt.Sprintf("the simulation places all pods only with %s; the first timer elapses at %s, in %s, the last in %s, unless a pod is added or removed first",
		check.Verb(len(destinations), "this node", "these nodes"), check.UTC(first), check.FormatDuration(first.Sub(n.At)), check.FormatDuration(last.Sub(n.At)))
	f.Headline = "the pods fit only on nodes whose consolidateAfter has not elapsed"
	// Several pods may need all destinations, but a single pod needs only the first one that fits it.
	until := last
	if podsToMove(n.State.Pods) == 1 {
		until = need.Constraint.Until
		f.Arithmetic += "; the first node that fits the pod becomes a destination at " + check.UTC(until)
	}
	f.Figures = []report.Figure{report.FigureCause.Row(fmt.Sprintf("Karpenter moves no pod to a node that had a pod added or removed within consolidateAfter. That lasts until at least %s.", n.Clock(until)))}
	if busy := n.restartingDestination(destinations); busy != nil {
		f.Headline = "the pods fit only on nodes whose consolidateAfter keeps restarting"
		f.Figures = []report.Figure{report.FigureCause.Row("On " + busy.Name() + ", " + n.fixer().ChurnOn(busy).Text())}
	}
	f.Remedies = n.fixer().Remedies(scaledown.ConstraintBlock(n.State, need))
	return []check.Finding{f}
}

// waitForDestinations makes f advise waiting, unless the timer of a destination keeps restarting.
func (n *nodeCase) waitForDestinations(f *check.Finding) {
	destinations := n.need().delayedDestinations
	if n.restartingDestination(destinations) != nil {
		return
	}
	passing.Wait(f, "Those nodes accept pods once their consolidateAfter has elapsed.")
	long := slices.IndexFunc(destinations, func(to *disruption.Node) bool { return !n.nodeOf(to).timerOnlyPauses() })
	if long < 0 {
		f.Title = scaledown.TitleWaiting
		return
	}
	pool := n.nodeOf(destinations[long]).pool.Object
	f.Remedies = append(f.Remedies, check.Instead(fmt.Sprintf("If new pods keep restarting those timers, lower consolidateAfter (%s) in NodePool %s.",
		check.FormatDuration(pool.Disruption().ConsolidateAfter.Duration), pool.Name)))
}

// waitsForDestination reports whether a destination's consolidateAfter is still running when this node's own has elapsed.
func (n *nodeCase) waitsForDestination(destinations []*disruption.Node) bool {
	return n.priceMatters() && n.timerChurn() == nil && slices.ContainsFunc(destinations, func(to *disruption.Node) bool {
		own := n.timer()
		return own.State != disruption.TimerRunning || n.nodeOf(to).timer().Ends.After(own.Ends) || n.nodeOf(to).timerChurn() != nil
	})
}

func podsToMove(onNode []*corev1.Pod) (pods int) {
	for _, pod := range onNode {
		if disruption.IsReschedulable(pod) {
			pods++
		}
	}
	return pods
}
