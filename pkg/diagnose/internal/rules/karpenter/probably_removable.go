package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// maxReactionTime is how long Karpenter may take to act on a node without blockers. It checks again within 5 minutes, tries multi-node
// consolidation for 1 minute and single nodes for 3, and waits 15s before it acts (Karpenter 1.14, pkg/controllers/disruption).
const maxReactionTime = 10 * time.Minute

// probablyRemovable reports a node without a known blocker whose pods, if any, fit elsewhere in the simulation. It is at most Likely,
// because Karpenter orders pods and destinations in its own way, and keeps nominations in memory.
func (n *nodeCase) probablyRemovable() check.Finding {
	s, _ := n.pool.budgets.stateOf(n.disruptionReason())
	budgetClause := fmt.Sprintf("the disruption budgets of NodePool %s allow %s for %s", n.pool.Object.Name, FormatAmount(RemainingOf(s)), s.Reason)
	othersGoFirst := s.Reason != karpenter.Empty && n.Settlement().RemovesOnlyOthers(n.State.Name())
	against := n.evidenceAgainstRemoval(othersGoFirst)
	caveat := against.clause
	because := against.because
	var summary, headline, arithmetic string
	var notes []report.Figure
	if s.Reason == karpenter.Empty {
		headline = "the node is empty and has no known blocker"
		notes = append(notes, report.FigureNote.Row("The node is empty."))
		empty := "it is empty, with no pod to move"
		if costFreePods, evidence := podsWithoutEvictionCost(n.State.Pods, n.Release.Rules); costFreePods > 0 {
			empty = fmt.Sprintf("Karpenter treats it as empty, because evicting its %s has no disruption cost, and does not simulate rescheduling", check.Plural(costFreePods, "pod"))
			because = append(evidence, because...)
		}
		summary = fmt.Sprintf("No known blocker applies to %s: %s, and %s, so Karpenter will probably remove it%s.", lowerTitle(n), empty, budgetClause, caveat)
	} else {
		outlook, plan := planText(n.simulatedVerdict(), n.multiNodeCommand())
		if forecast := n.Settlement(); forecast.Removed(n.State.Name()) {
			outlook = forecastOutlook(forecast.Commands[forecast.Removes[n.State.Name()]], outlook)
		} else if !othersGoFirst { // otherwise the answer has the node's place in the forecast
			notes = append(notes, report.FigureNote.Row(check.Capitalize(outlook)+"."))
		}
		expected := "so Karpenter will probably consolidate it, alone or with other nodes"
		if othersGoFirst {
			expected = "so it could go alone, although the forecast removes other nodes instead"
		}
		headline = check.Headline("no known blocker, and " + outlook)
		summary = fmt.Sprintf("No known blocker applies to %s: in the simulation %s, and %s, %s%s.", lowerTitle(n), plan, budgetClause, expected, caveat)
		evidence, capacityText := scaledown.MovesEvidence(n.simulatedVerdict().Moves)
		because = append(evidence, because...)
		arithmetic = capacityText
	}
	because = append(because, n.pool.BudgetEvidence(s.Allowance.DecidedBy, "decides for "+string(s.Reason))...)
	because = append(because, n.timerEvidence())
	if drainClause, evidence := drainBlockedBySeveralPDBs(n.Karpenter, n.State, n.At); drainClause != "" {
		summary = strings.TrimSuffix(summary, ".") + drainClause + "."
		because = append(because, evidence...)
	}
	if cost, priceEvidence, known := n.costText(); known {
		because = append(because, priceEvidence...)
		summary = strings.TrimSuffix(summary, ".") + "; it costs " + cost + "."
	}
	f := check.NewFinding(report.ProbablyRemovable, against.confidence, n.Subject(), summary, because...)
	f.Headline = headline
	f.Arithmetic = arithmetic
	f.Reason = report.Reason(s.Reason)
	addSimulatedSaving(&f, n.simulatedVerdict())
	if empty := n.requiredEmptyNode(); empty != nil {
		n.describeNeedsEmptyNode(&f, empty)
		return f
	}
	if against.headline != "" { // there are signs that the removal is not imminent
		f.Title = "Not removed yet"
		f.Headline = against.headline
		f.Figures = append(notes, f.Figures...)
		f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Check " + scaledown.AutoscalerLogName(n.Cluster.Cluster, support.Karpenter) + " for this node, and for timeouts or failed validations of consolidation."}}
	}
	return f
}

// addSimulatedSaving adds the saving to f if the simulation has prices. For a replacement, it also shows the calculation.
func addSimulatedSaving(f *check.Finding, v *placement.Verdict) {
	if v.Priced {
		f.Figures = []report.Figure{{Kind: scaledown.FigureSaving, Name: "saving", Label: screen.Detail, Prefix: "removing it saves ", Text: check.FormatMonthlyCost(v.Saving) + " (simulated)"}}
		if v.Replacement != nil {
			f.Arithmetic = scaledown.JoinSentences(fmt.Sprintf("$%s - $%s = $%s an hour.", formatDollars(scaledown.Rounded(v.Saving+v.Replacement.Price)), formatDollars(v.Replacement.Price), formatDollars(scaledown.Rounded(v.Saving))), f.Arithmetic)
		}
	}
}

// describeNeedsEmptyNode describes a node whose pods fit only on an empty node that Karpenter removes first.
func (n *nodeCase) describeNeedsEmptyNode(f *check.Finding, empty *disruption.Node) {
	f.Cap(report.Possible)
	f.Title = scaledown.TitleLikelyToStay
	f.Reason = "NeedsEmptyNode"
	f.Key = empty.Name()
	f.Headline = check.Headline("its pods fit only by using empty node " + empty.Name() + ", which goes first")
	afterwards := "Whether the node can be removed afterwards is not known."
	if rest := n.simulateWithoutEmptyNodes(); rest != nil && rest.Need != nil {
		afterwards = fmt.Sprintf("Afterwards pod %s fits on no other node (%s).", scaledown.PodName(rest.Need.Pod), scaledown.ConstraintName(rest.Need.Constraint))
	}
	f.Summary = fmt.Sprintf("No known blocker applies to %s, and its pods fit elsewhere (%s), but only by using %s, which is empty and is removed first. %s",
		lowerTitle(n), scaledown.MovesText(n.simulatedVerdict().Moves), empty.Name(), afterwards)
	f.Figures = []report.Figure{report.FigureCause.Row("Karpenter removes empty nodes before it consolidates others. " + afterwards)}
	f.Arithmetic = ""
	f.Remedies = []check.Remedy{check.NoChange("Karpenter removes the empty node instead.")}
}

// forecastOutlook says briefly how a command of the forecast removes a node. alone is the outlook of the node by itself.
func forecastOutlook(command placement.Command, alone string) string {
	switch {
	case command.Step == placement.MultiNode:
		alone, _ = planText(nil, &command)
	case command.Step == placement.SingleNode && len(command.Launched) > 0:
		alone, _ = planText(&placement.Verdict{Replacement: &command.Launched[0]}, nil)
	}
	return alone
}

// planText says where the pods of a node go, briefly and in full.
func planText(v *placement.Verdict, multiNode *placement.Command) (brief, clause string) {
	if multiNode != nil {
		others := check.Plural(len(multiNode.Removed)-1, "other node")
		return "it can be consolidated together with " + others, "it is needed alone, but multi-node consolidation removes it together with " + others
	}
	if r := v.Replacement; r != nil {
		clause = fmt.Sprintf("a %s (%s, %s, NodePool %s) replaces it", r.InstanceType, r.CapacityType, r.Zone, r.NodePool)
		if r.Estimated {
			clause += ", whose allocatable resources are an estimate"
		}
		return "a cheaper " + r.InstanceType + " can replace the node", clause
	}
	pods := len(v.Moves)
	return check.Verb(pods, "the node's pod fits", fmt.Sprintf("the node's %d pods fit", pods)) + " elsewhere",
		fmt.Sprintf("%s (%s)", check.Verb(pods, "its pod fits on another node", fmt.Sprintf("its %d pods fit on other nodes", pods)), scaledown.MovesText(v.Moves))
}

// drainBlockedBySeveralPDBs explains that a Karpenter version without the check for several PodDisruptionBudgets on one pod chooses the
// node, and that the eviction API then rejects the pod (Kubernetes 1.37, pkg/registry/core/pod/storage/eviction.go).
func drainBlockedBySeveralPDBs(evictions disruption.Cluster, node *disruption.Node, at time.Time) (text string, because []report.Evidence) {
	// Enable the check in this copy of the cluster, to find the pods that the eviction API rejects.
	evictions.Rules.SeveralPDBsBlock = true
	var pods []string
	for _, b := range evictions.PodBlockers(node, at) {
		if b.Check != disruption.CheckSeveralPDBs {
			continue
		}
		pods = append(pods, b.Pod.String())
		if len(pods) > scaledown.MaxNamed {
			continue
		}
		var names []string
		for _, key := range b.PDBs {
			names = append(names, key.String())
		}
		because = append(because, report.Evidence{Source: "api:pods/" + b.Pod.String(), Field: "metadata.labels", Value: check.JoinFirstFew(names), Means: "PodDisruptionBudgets that select the pod; this Karpenter version checks each, but the eviction API rejects a pod with more than one"})
	}
	if len(pods) == 0 {
		return "", nil
	}
	ends := "indefinitely, as there is no terminationGracePeriod"
	if tgp := node.NodeClaim.Spec.TerminationGracePeriod; tgp != nil {
		ends = "for " + check.FormatDuration(tgp.Duration) + " (terminationGracePeriod)"
	}
	return fmt.Sprintf("; its drain may then wait %s, because more than one PodDisruptionBudget selects %s, which the eviction API rejects", ends, check.JoinFirstFew(pods)), because
}

// podsWithoutEvictionCost counts the reschedulable pods of a node that Karpenter treats as empty because evicting them has no cost, and
// returns evidence for the first few (Karpenter 1.14, pkg/utils/disruption: EvictionCost).
func podsWithoutEvictionCost(onNode []*corev1.Pod, rules karpenter.Rules) (pods int, because []report.Evidence) {
	for _, p := range onNode {
		if !disruption.IsReschedulable(p) {
			continue
		}
		pods++
		if pods > scaledown.MaxNamed {
			continue
		}
		cost := fmt.Sprintf("eviction cost %.4g, no more than 0", disruption.EvictionCost(p, rules))
		// Quote the cost annotation if it is set, otherwise the priority, otherwise the node name.
		annotation, value := disruption.StatedCost(p, rules)
		e := scaledown.PodFieldEvidence(p, "metadata.annotations["+annotation+"]", check.Truncate(value, 60), cost)
		if e.Value == "" && p.Spec.Priority != nil {
			e = scaledown.PodFieldEvidence(p, "spec.priority", fmt.Sprint(*p.Spec.Priority), cost)
		}
		if e.Value == "" {
			e = scaledown.PodFieldEvidence(p, "spec.nodeName", p.Spec.NodeName, cost)
		}
		because = append(because, e)
	}
	return pods, because
}

// contradiction is the evidence against the removal of a node that nothing blocks. It has a headline if the removal is not imminent.
type contradiction struct {
	confidence       report.Confidence
	clause, headline string
	because          []report.Evidence
}

// evidenceAgainstRemoval returns the signs that Karpenter will not soon remove a node without known blockers, such as an abandoned attempt
// or a long inactivity. Each sign lowers the confidence. A node is not overdue if other nodes go first.
func (n *nodeCase) evidenceAgainstRemoval(othersGoFirst bool) contradiction {
	c := contradiction{confidence: report.Likely}
	if n.EventsErr != nil {
		c.confidence = report.Possible
	}
	if e, ok := n.LastEvent(consolidates); ok && e.Reason == "ConsolidationRejected" && n.At.Sub(facts.LastSeen(e)) <= maxReactionTime {
		c.confidence = report.Possible
		c.headline = "no known blocker, but Karpenter abandoned its last attempt"
		c.because = append(c.because, n.EventEvidence(e, "Karpenter abandoned a consolidation before acting, and recomputes it in later passes"))
	}
	if !n.At.Equal(n.Snap.Manifest().CapturedAt) {
		return c // the objects show the state at capture time, not at the evaluated time
	}
	timerEnds := n.timer().Ends
	condition := n.State.NodeClaim.Condition(karpenter.ConditionConsolidatable)
	since := Later(timerEnds, n.LastChange().At)
	e, blockerReported := n.events.currentBlockerEvent(since, n.Empty())
	if !blockerReported {
		e, blockerReported = n.unexplainedEvent()
	}
	switch {
	case blockerReported:
		c.because = append(c.because, n.EventEvidence(e, "the objects do not show this blocker, or it has since cleared"))
		c.clause = fmt.Sprintf("; but at %s Karpenter reported %q, which the objects do not show", check.UTC(facts.LastSeen(e)), check.Truncate(e.Message, 200))
		c.headline = "the objects show no blocker, but Karpenter reported one " + check.FormatDuration(n.At.Sub(facts.LastSeen(e))) + " ago"
	case (condition == nil || condition.Status != metav1.ConditionTrue) && n.At.Sub(timerEnds) >= time.Minute:
		c.clause = fmt.Sprintf(", once it sets the Consolidatable condition, which is missing although consolidateAfter elapsed at %s", check.UTC(timerEnds))
		c.headline = "no known blocker, but Karpenter has not marked the node Consolidatable"
	case n.At.Sub(since) > maxReactionTime && n.pool.budgets.openThroughout(n.disruptionReason(), n.At.Add(-maxReactionTime), n.At):
		c.clause = fmt.Sprintf("; but Karpenter has not acted since %s (for %s) although it retries every 5m, so there may be another blocker", check.UTC(since), check.FormatDuration(n.At.Sub(since)))
		if !othersGoFirst {
			c.headline = "no known blocker, but Karpenter has not acted for " + check.FormatDuration(n.At.Sub(since).Truncate(time.Minute))
		}
	default:
		return c
	}
	c.confidence = report.Possible
	return c
}

// currentBlockerEvent returns Karpenter's last event that something keeps the node, if nothing relevant has changed since, and it is not so
// old that Karpenter would have repeated it.
func (events nodeEvents) currentBlockerEvent(lastChange time.Time, empty bool) (corev1.Event, bool) {
	nominated := karpenter.BlockedEvent(karpenter.Nominated, events.rules)
	// These messages are about nomination, repair or drift, and name no lasting blocker of consolidation.
	irrelevant := []string{nominated, karpenter.DoNotRepair, karpenter.EndlessRepair, karpenter.StaticAtLimit}
	e, ok := events.last(func(e corev1.Event) bool {
		return (e.Reason == disruptionBlocked || e.Reason == unconsolidatable) && !slices.Contains(irrelevant, e.Message)
	})
	if !ok || facts.LastSeen(e).Before(lastChange) {
		return corev1.Event{}, false
	}
	maxAge := maxEventAge
	if e.Reason == unconsolidatable {
		maxAge = verdictRepeatInterval
	}
	if empty && e.Reason == unconsolidatable {
		return corev1.Event{}, false // the event was about pods that are gone
	}
	return e, events.at.Sub(facts.LastSeen(e)) <= maxAge
}

// timerEvidence shows when the node became consolidatable.
func (n *nodeCase) timerEvidence() report.Evidence {
	timer := n.timer()
	e := n.claimField("status.lastPodEventTime", check.UTC(timer.Start), "")
	if !timer.LastPodEvent {
		e = n.claimField("status.conditions["+karpenter.ConditionInitialized+"]", "True", "no pod event is recorded; ")
	}
	e.Means += fmt.Sprintf("with consolidateAfter %s consolidatable since %s", n.pool.Object.Disruption().ConsolidateAfter.Text, check.UTC(timer.Ends))
	e.At = metav1.NewTime(timer.Start)
	return e
}
