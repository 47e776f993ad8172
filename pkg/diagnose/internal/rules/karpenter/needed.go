package karpenter

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(neededFindings, neededCodes...) }

// neededCodes say why consolidation keeps a node even if nothing blocks it.
var neededCodes = []report.Code{report.PodsFitNowhere, report.NoCheaperReplacement, report.SpotToSpotBarred, report.NeedsSeveralReplacements, report.BalancedScoreBelow,
	report.TopologySpreadFloor, report.AntiAffinityFloor, report.VolumeZone, report.DestinationConsolidateAfter}

// need is why a node cannot simply be deleted. The simulator names the pod and the constraint. Karpenter's event, if there is one,
// chooses the reason, since only Karpenter knows the instance types exactly.
type need struct {
	*placement.Need // nil: only an event reports it
	verdict         *placement.Verdict
	// why is "" where it is not known whether a cheaper node could replace it.
	why      placement.Why
	reported *reportedResult
	// delayedDestinations are the nodes that can take the pods once their own consolidateAfter has elapsed.
	delayedDestinations []*disruption.Node
	// limitedPool is the NodePool whose limit of limitedResource prevents a new node, or nil.
	limitedPool     *Pool
	limitedResource corev1.ResourceName
	// lifted is a constraint that the simulation met first, but without which the node would stay too.
	lifted *placement.Need
	// gate is the reason at which Karpenter stops, if why would keep the node without it: a feature gate, or spec.limits.
	gate placement.Why
	// onlyGivenPrices is set if --prices is the only source of instance types.
	onlyGivenPrices bool
}

// isExplained reports whether the reason why the node stays is known. If not, the node cannot be deleted, but a cheaper node might replace
// it.
func (n *need) isExplained() bool {
	constrained := n.Need != nil && slices.Contains(floorConstraints, n.Constraint.Kind)
	return n.why != "" || len(n.delayedDestinations) > 0 || constrained
}

// hasPodsToMove reports whether consolidation would have to find other nodes for the node's pods.
func (n *nodeCase) hasPodsToMove() bool {
	static := n.pool != nil && n.pool.Object.IsStatic()
	if !n.inService() || static {
		return false
	}
	return n.PodsErr != nil || !n.Empty()
}

// need returns why the node's capacity is required, and caches the result. It returns nil if the node can be deleted or replaced, or if too
// little is known.
func (n *nodeCase) need() *need {
	if !n.hasPodsToMove() {
		return nil
	}
	if v := n.Consolidation(); n.cachedNeed == nil { // called every time, because it records gaps for the current question
		n.cachedNeed = new(n.findNeed(v))
	}
	return *n.cachedNeed
}

// NeedOf returns the pod that keeps a node and its constraint, or nil.
func (c *Cluster) NeedOf(node *scaledown.Node) *placement.Need {
	if need := c.nodeOf(node.State).need(); need != nil {
		return need.Need
	}
	return nil
}

// findNeed combines the simulated verdict with Karpenter's last event into the reason why the node's capacity is required. It returns nil
// if neither shows one.
func (n *nodeCase) findNeed(v *placement.Verdict) *need {
	need := &need{Need: v.Need, verdict: v, why: v.Why, reported: n.lastReportedResult()}
	if need.reported != nil && n.pool != nil && refutedByLaunch(n.pool.Members, need.reported, v) {
		need.reported = nil
	}
	// An event that the pods do not fit is outdated if they fit now. An event about prices stays valid, as only Karpenter knows them.
	aboutFit := need.reported != nil && (need.reported.why == placement.NoPlace || need.reported.why == placement.SeveralNodes)
	outdated := aboutFit && v.Decision == placement.Delete
	// The pods do not fit on other nodes, and only the replacement is in doubt.
	probablyNeeded := v.Decision == placement.Undecided && v.Need != nil && !slices.ContainsFunc(v.Doubts, isPlacementDoubt)
	switch {
	case need.reported != nil && !outdated: // Karpenter's own result takes precedence
		need.why = need.reported.why
	case v.Decision == placement.Needed && n.multiNodeCommand() == nil: // only the simulation shows the need
		need.reported = nil
	case !probablyNeeded:
		return nil
	}
	need.preferRemainingReason()
	if need.Need != nil && need.Constraint.Kind == placement.ByConsolidateAfter {
		resolveDestinationTimers(n, need)
	}
	if need.why == placement.NoPlace {
		need.limitedPool, need.limitedResource = n.limitingPool(need)
	}
	// Only Karpenter's own list of instance types can show that there are too few.
	staysWithoutGate := need.verdict.WithoutGate != "" && need.why == need.verdict.Why && n.Karpenter.Types != nil
	if limitStopsDrift := need.why == placement.NoPlace && n.isDrifted(); staysWithoutGate && !limitStopsDrift {
		need.gate = need.why
		need.why = need.verdict.WithoutGate
	}
	need.onlyGivenPrices = n.Karpenter.Types == nil && len(n.Karpenter.Prices) > 0
	return need
}

// preferRemainingReason replaces the pod's constraint with the lack of room that would keep the node without it, for the same reason.
func (n *need) preferRemainingReason() {
	behind := n.verdict.Behind
	if behind == nil || behind.Decision != placement.Needed || behind.Why != n.why || behind.Need == nil || !scaledown.LacksOnlyRoom(behind.Need) {
		return
	}
	n.lifted = n.Need
	n.Need = behind.Need
	n.verdict = behind
}

// isAboutPod reports whether the pod that fits on no other node says more than the reason against a replacement. It does if that reason is
// only that nothing is cheaper, or that no NodePool suits the pod.
func (n *need) isAboutPod() bool {
	return n.why == placement.NoCheaper || (n.why == placement.NoPlace && n.limitedPool == nil)
}

// resolveDestinationTimers refines a need whose constraint is the consolidateAfter of other nodes. If the node only waits for those timers,
// it records the destinations. Otherwise, it switches to the need that remains after the timers have elapsed, if there is one.
func resolveDestinationTimers(n *nodeCase, need *need) {
	destinations, needAfterTimers := n.Planner().AfterTimers(n.State)
	if n.waitsForDestination(destinations) {
		need.delayedDestinations = destinations
	} else if needAfterTimers != nil {
		need.Need = needAfterTimers
	}
}

// refutedByLaunch reports whether an event that no node can be launched for the pods is outdated: the simulation finds no obstacle, and the
// NodePool has launched a node since.
func refutedByLaunch(members []*disruption.Node, result *reportedResult, v *placement.Verdict) bool {
	launchable := v.Why != placement.NoPlace && !slices.ContainsFunc(v.Doubts, isPlacementDoubt)
	if result.why != placement.NoPlace || !launchable {
		return false
	}
	return slices.ContainsFunc(members, func(node *disruption.Node) bool {
		return node.NodeClaim != nil && node.NodeClaim.CreationTimestamp.After(facts.LastSeen(result.Event))
	})
}

// isPlacementDoubt reports whether a doubt is about where pods fit, and not only about what could replace the node.
func isPlacementDoubt(d placement.Doubt) bool {
	return !slices.Contains([]placement.DoubtReason{placement.DoubtPrices, placement.DoubtSizes, placement.DoubtTypeLabels, placement.DoubtReserved}, d.Why)
}

// multiNodeCommand returns Karpenter's next simulated command if it consolidates this node together with others, although the node cannot
// be removed alone. Otherwise it returns nil.
func (n *nodeCase) multiNodeCommand() *placement.Command {
	if v := n.Consolidation(); !isOnlyNeeded(v) || n.lastReportedResult() != nil {
		return nil
	}
	s := n.Settlement()
	if i, removed := s.Removes[n.State.Name()]; removed && i == 0 && s.Commands[0].Step == placement.MultiNode {
		return &s.Commands[0]
	}
	return nil
}

// neededFindings explains why consolidation keeps a node for its pods (Karpenter 1.15, pkg/controllers/disruption/consolidation.go). It
// returns a finding with Karpenter's reason, preceded by one for the pod's scheduling constraint if that is the root cause.
func neededFindings(n *nodeCase) []check.Finding {
	need := n.need()
	if need == nil {
		return nil
	}
	var cause []check.Finding
	if len(need.delayedDestinations) > 0 {
		cause = n.destinationConsolidateAfter(need.Need, need.delayedDestinations)
		if need.reported == nil || need.why == placement.NoPlace {
			return cause
		}
	} else if need.Need != nil && need.why != placement.BelowThreshold {
		cause = n.constraintFindings(need)
	}
	// Add no second finding if the reason is unknown, or if the rule balancedScoreBelow reports it.
	if need.why == "" || (need.why == placement.BelowThreshold && n.scoresTooLow()) {
		return cause
	}
	f := n.noReplacementFinding(need)
	if need.why == placement.NoCheaper && f.Reason == "" {
		scaledown.MarkHeadroom(&f, need.Need)
	}
	if len(cause) > 0 && f.Reason != limitsExceeded {
		cause[0].Explains = []report.Code{f.Code}
	}
	found := append(cause, f)
	if need.gate != "" && f.Code != scaledown.BlockerOf(need.gate).Code {
		found = append(found, n.gateFinding(*need))
	}
	return found
}

// gateFinding reports the gate at which Karpenter stops, although the node would stay without it.
func (n *nodeCase) gateFinding(gated need) check.Finding {
	gated.why = gated.gate
	gated.gate = ""
	f := n.noReplacementFinding(&gated)
	f.Severity = report.Info
	f.Remedies = []check.Remedy{n.neededAdvice(&gated)}
	if gated.why == placement.NoPlace { // the feature gate stays a cause, because it also keeps several nodes from being merged
		f.Role = report.RoleContext
	}
	return f
}

// needFinding builds the part that all findings about a need share. It is never proven, because Karpenter breaks ties at random.
func (n *nodeCase) needFinding(code report.Code, need *need) check.Finding {
	f := check.NewFinding(code, report.Likely, n.Subject(), "")
	replacement := replacementText(need)
	f.Headline, f.Figures = needText(need, need.isAboutPod() || code != scaledown.BlockerOf(need.why).Code)
	f.Summary = fmt.Sprintf("Consolidation keeps node %s: %s.", n.State.Name(), replacement)
	if need.Need != nil {
		f.Summary = fmt.Sprintf("Node %s cannot be deleted: in the simulation, pod %s fits on no other node (%s). %s.", n.State.Name(), scaledown.PodName(need.Pod), scaledown.ConstraintsText(need.Need), check.Capitalize(replacement))
		f.Because, f.Arithmetic = scaledown.UnmovablePodEvidence(n.Node, need.Need)
	}
	if need.Need != nil {
		f.Culprit = scaledown.CulpritOf(code, need.Need)
	}
	if need.Need != nil && need.Constraint.Kind == placement.ByResources {
		moving := slices.DeleteFunc(slices.Clone(n.State.Pods), func(pod *corev1.Pod) bool { return !disruption.IsReschedulable(pod) })
		f.Figures = append(f.Figures, scaledown.LargestRequests(n.Snap, moving, corev1.ResourceName(need.Constraint.Key))...)
	}
	if need.reported != nil {
		f.Because = append([]report.Evidence{n.events.verdictEvidence(need.reported.Event)}, f.Because...)
		f.Summary += " Karpenter reported this at " + check.UTC(facts.LastSeen(need.reported.Event)) + "."
		if need.verdict.Decision == placement.Delete || need.verdict.Decision == placement.Replace {
			f.Summary += " The simulation would remove the node, but Karpenter's own result takes precedence."
		}
	}
	if cost, priceEvidence, known := n.costText(); known {
		f.Summary += " The node costs " + cost + "."
		f.Because = append(f.Because, priceEvidence...)
	}
	if need.why != "" && !n.isDrifted() {
		f.Title = report.TitleNeeded
	}
	return f
}

// neededAdvice returns the action for a node that is needed, unless a simulated change frees it.
func (n *nodeCase) neededAdvice(need *need) check.Remedy {
	next := func(summary string) check.Remedy { return check.Remedy{Action: report.ActionNext, Summary: summary} }
	split := need.verdict.Split
	switch {
	case need.why == "":
		return next("Pass --prices FILE to see whether a cheaper node could replace this one. plan -o prices prints a file to fill in.")
	case need.why == placement.NoPlace && n.isDrifted():
		return next("The drifted node is replaced only once the pod can run elsewhere. Compare its constraints with the NodePools.")
	case need.why == placement.SeveralNodes && split == nil:
		return next("Check whether the NodePool with the highest weight allows an instance type that holds all of the pods.")
	case need.why == placement.SeveralNodes && split.Constraint.Kind != placement.ByInstanceTypes:
		return scaledown.NeededAdvice(split)
	}
	return scaledown.NeededAdvice(need.Need)
}

// isOnlyNeeded reports whether a node is needed for its pods, and has no blocker.
func isOnlyNeeded(v *placement.Verdict) bool {
	return v.Decision == placement.Needed && len(v.Blockers) == 0 && !v.NoBudget
}

// inService reports whether the node has registered with Karpenter and is not being removed.
func (n *nodeCase) inService() bool {
	return n.State.Managed() && n.State.Node != nil && !n.isLeaving()
}
