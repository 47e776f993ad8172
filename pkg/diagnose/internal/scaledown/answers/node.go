package answers

import (
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NodeQuestion is the part of a question about a node that concerns its scale-down. Its methods are the steps of a [check.Question].
type NodeQuestion struct {
	cluster *Cluster
	about   report.Subject
	found   []check.Finding
	// verdict is nil unless an autoscaler manages the node.
	verdict  func() *report.NodeVerdict
	searched bool
	// searchStopped is set if the search for a fix ended at its limit of effort.
	searchStopped bool
	// place is empty until the answer is described.
	place forecastPlace
	// waitsUntil is set if the node has several blockers, and needs no fix because they end by then.
	waitsUntil time.Time
	// foreseen has the indexes of the findings whose node the forecast removes later, without a change.
	foreseen map[int]bool
	// listed are the blockers that the answer lists.
	listed []scaledown.Cause
}

// AskNode runs the scale-down rules on a node, and returns a NodeQuestion that ranks their findings, checks fixes and words the answer.
// others are the findings of the other rules about the node.
func (c *Cluster) AskNode(name string, others []check.Finding) *NodeQuestion {
	q := &NodeQuestion{cluster: c, about: report.Subject{Kind: "Node", Name: name}, found: append(others, c.DiagnoseNode(name)...), foreseen: map[int]bool{}}
	q.verdict = sync.OnceValue(func() *report.NodeVerdict { return c.verdictOf(name, q.found) })
	return q
}

// Findings returns the findings of all rules about the node.
func (q *NodeQuestion) Findings() []check.Finding { return q.found }

// Combine adds the findings about the node's pool that bear on the node, and gives all their titles. What blocks a drain gets the fixes for
// that drain.
func (q *NodeQuestion) Combine(findings []check.Finding) []check.Finding {
	c := q.cluster
	name := q.about.Name
	pool := scaledown.PoolOf(c.Cluster, name)
	if check.Has(findings, report.ShrinkBlockerUnknown) { // Karpenter's simulation leaves out a pool that is not Ready
		findings = append(findings, c.karpenter.NotReady(pool)...)
	}
	findings = c.titleSetter(c.Managed(name))(c.turnover.Combine(pool)(findings))
	for i, f := range findings {
		if f.Code.Has(report.PoolWide) {
			findings[i].State = "stays" // the state of its code is that of a pool
		}
	}
	if isDrainBlocked(findings) {
		c.useDrainFixes(name, findings)
	}
	return findings
}

// Tiers stores r's findings in q and returns the ranking tier of each. See [NodeTiers], also for whatIfRestart.
func (q *NodeQuestion) Tiers(r check.Ranking, whatIfRestart bool) []check.Tier {
	q.found = r.Findings
	return NodeTiers(r, q.verdict(), whatIfRestart)
}

// Try checks the fixes of findings[i], and titles it by their outcome and the forecast. If they do not free the node, it searches once for a
// fix that does.
func (q *NodeQuestion) Try(findings []check.Finding, i int) {
	c := q.cluster
	f := &findings[i]
	c.checkFix(q.about, f, true, forSubject)
	if !isDrainBlocked(findings) { // the search would aim at a removal by the autoscaler
		if q.nodeStaysAfterFix(*f) && !q.searched {
			q.search(findings, i)
		}
		c.coverOtherCulprits(findings, i)
	}
	if q.verdict() == nil || isAboutBlockedDrain(*f, findings) {
		return
	}
	c.titleIfFixFreesNodes(c.Managed(q.about.Name), f)
	if q.onlyWaits(*f) {
		f.Title = "Paused"
	}
	if isNodeNeededFinding(*f) || isRemovableFinding(*f) {
		q.foreseen[i] = q.placeFor(*f, findings).conclude(f)
	}
}

// onlyWaits reports whether the node's blockers all end by themselves, and f says so.
func (q *NodeQuestion) onlyWaits(f check.Finding) bool {
	return !q.waitsUntil.IsZero() && actionOf(f) == report.ActionWait
}

// placeFor returns the node's place in the forecast. It has none if f calls it removable, while Karpenter's event says otherwise.
func (q *NodeQuestion) placeFor(f check.Finding, findings []check.Finding) forecastPlace {
	c := q.cluster
	name := q.about.Name
	if _, isKept := c.karpenter.UnexplainedEvent(name); isKept && isRemovableFinding(f) {
		return forecastPlace{node: name}
	}
	return c.placeOf(*q.verdict(), c.blockers(name, findings))
}

// search looks for a fix that frees the node, and attaches it to the finding that it resolves, preferably findings[i].
func (q *NodeQuestion) search(findings []check.Finding, i int) {
	c := q.cluster
	name := q.about.Name
	q.searched = true
	step, bounded := c.planner().StepFor(name)
	q.searchStopped = bounded
	if bounded {
		c.recordSearchLimit("explain this node alone, or run plan")
	}
	switch {
	case step == nil:
		return
	case len(step.Steps) == 0: // nothing has to change, because the blockers end by themselves
		if len(c.blockers(name, findings)) > 1 { // the finding of a single blocker already says when it ends
			q.waitsUntil = step.Starts
			prependFixes(&findings[i], c.waitFix(name, step.Starts))
			findings[i].Remedies = markAlternatives(findings[i].Remedies)
		}
	case isRemovableFinding(findings[i]): // the node is removable on its own, but stays in the forecast
		prependFixes(&findings[i], withWaitFirst(c.fixFromStep(name, *step))...)
	default:
		prependFixes(&findings[findingIndexForStep(*step, findings, i)], c.fixFromStep(name, *step))
	}
}

// waitFix returns the advice to wait for a node whose blockers end by themselves, so that the autoscaler can remove it after from.
func (c *Cluster) waitFix(node string, from time.Time) check.Remedy {
	if scaledown.HasDrifted(c.Cluster, node) {
		return scaledown.WaitWithoutChange("Karpenter can replace the drifted node from " + c.Clock(from) + ". Any remaining blockers prevent only consolidation.")
	}
	return scaledown.WaitWithoutChange("The autoscaler can remove the node from " + c.Clock(from) + ".")
}

// nodeStaysAfterFix reports whether the autoscaler is expected to keep the node even if the fix of f is applied. It is false for a critical
// finding, and for a node that no autoscaler manages.
func (q *NodeQuestion) nodeStaysAfterFix(f check.Finding) bool {
	v := q.verdict()
	switch {
	case v == nil, f.Severity == report.Critical:
		return false
	case isRemovableFinding(f): // a node that is removable on its own can still stay in the forecast
		forecast := q.cluster.Settlement()
		return forecast.Complete() && !forecast.Removed(v.Name)
	}
	shown := check.BestChange(f.Remedies)
	freed := shown != nil && shown.Check != nil && len(shown.Check.Frees) > 0
	return scaledown.BlocksRemoval(f) && !freed && (v.Verdict == report.FateBlocked || v.Verdict == report.FateNeeded)
}

// withWaitFirst returns fix, preceded by the advice to wait if fix is riskier than a change of cluster settings. It is for a node that is
// removable on its own but stays in the forecast: the real autoscaler may remove nodes in another order.
func withWaitFirst(fix check.Remedy) []check.Remedy {
	if fix.Risk.Rank() <= report.ClusterSetting.Rank() {
		return []check.Remedy{fix}
	}
	fix.Cautions = slices.Clone(fix.Cautions).Warn(report.CautionSideEffect, "This change is needed only if the node stays.")
	return []check.Remedy{check.Wait("The autoscaler removes other nodes first, and may remove this one instead."), fix}
}

// markAlternatives marks the remedies after the first as alternatives, which -o wide shows, and drops those that are advice without steps.
func markAlternatives(remedies []check.Remedy) []check.Remedy {
	others := slices.DeleteFunc(remedies[1:], func(r check.Remedy) bool { return len(r.Steps) == 0 && !r.NoChange })
	remedies = remedies[:1+len(others)]
	for i := range remedies[1:] {
		remedies[i+1].Alternative = true
	}
	return remedies
}

// CheckFixes simulates the fixes that [NodeQuestion.Try] has not checked, and records their outcomes in findings.
func (q *NodeQuestion) CheckFixes(findings []check.Finding) {
	q.cluster.checkRemainingFixes(q.about, findings)
}

// Describe adds the node's blockers and its place in the forecast to the answer d, which is about findings[lead], and leaves it one
// action. It also hides the findings that repeat the answer.
func (q *NodeQuestion) Describe(findings []check.Finding, lead int, d *check.Draft) {
	c := q.cluster
	name := q.about.Name
	c.describeScaleDown(name, findings, lead, d)
	if q.verdict() == nil {
		return
	}
	blockers := c.blockers(name, findings)
	if isAboutBlockedDrain(d.Finding, findings) {
		q.listed = c.relevantBlockers(name, blockers)
		ofDrain := blockersOfDrain(blockers)
		hideCoveredBlockers(ofDrain, findings, lead, d)
		c.addNodeBlockers(ofDrain, d)
		return
	}
	hideCoveredBlockers(blockers, findings, lead, d)
	c.replaceIneffectiveNodeFix(name, findings, &d.Finding)
	c.addNodeWorkloads(*q.verdict(), d)
	if scaledown.StopsDrift(c.Cluster, findings[lead]) {
		describeBlockedDrift(scaledown.PoolOf(c.Cluster, name), d)
	}
	addNoSavingRow(d)
	fix := check.BestChange(d.Remedies)
	freed := fix != nil && freesNode(fix.Check)
	// If the answer is that the node is needed, its blockers matter only if the fix frees the node.
	blockersMatter := scaledown.BlocksRemoval(d.Finding) && (freed || !isNodeNeededFinding(d.Finding))
	if blockersMatter && q.verdict().Verdict == report.FateBlocked {
		q.listed = c.relevantBlockers(name, blockers)
		c.addNodeBlockers(q.listed, d)
	}
	if q.onlyWaits(d.Finding) {
		c.describeWait(name, q.waitsUntil, d)
	}
	c.quoteUnexplainedEvent(name, d)
	q.place = q.placeFor(d.Finding, findings)
	c.describePlace(q.place, q.foreseen[lead], d)
	c.noteIfPoolIsNotReady(name, d)
	if scaledown.IsDrift(d.Finding) && len(d.Remedies) == 0 {
		d.Remedies = []check.Remedy{check.Wait("Karpenter replaces the node as the budgets allow.")}
		c.addWaveAlternatives(scaledown.PoolOf(c.Cluster, name), d)
	}
	if q.searchStopped && isNodeNeededFinding(d.Finding) && d.Does() == report.ActionOK {
		d.Remedies = []check.Remedy{{Summary: "The search for a fix stopped at its limit. plan searches further:", Steps: change.Plugin("plan")}}
	}
	c.describeConstraint(nil, d)
}

// relevantBlockers filters a node's blockers. For a drifted node it omits those that block only consolidation, and so do not prevent its
// replacement, unless there are no others.
func (c *Cluster) relevantBlockers(node string, blockers []scaledown.Cause) []scaledown.Cause {
	blockingDrift := blockersOfDrift(blockers)
	if scaledown.HasDrifted(c.Cluster, node) && len(blockingDrift) > 0 {
		return blockingDrift
	}
	return blockers
}

func blockersOfDrift(blockers []scaledown.Cause) []scaledown.Cause {
	return slices.DeleteFunc(slices.Clone(blockers), func(cause scaledown.Cause) bool {
		otherBudget := cause.Code.Has(report.PoolWide) && cause.Key != "" && cause.Key != string(karpenter.Drifted)
		return cause.Code.Has(report.ConsolidationOnly) || otherBudget
	})
}

// Verdict returns the node's scale-down verdict with its blockers, for the report. It is nil unless an autoscaler manages the node.
func (q *NodeQuestion) Verdict(findings []check.Finding) *report.NodeVerdict {
	v := q.cluster.verdictOf(q.about.Name, findings)
	if v == nil {
		return nil
	}
	v.Step = q.place.step
	v.StaysInForecast = q.place.stays
	for _, cause := range q.listed {
		b := report.NodeBlocker{Code: cause.Code, Summary: cause.Name, Ends: cause.Ends}
		if !cause.Until.IsZero() {
			b.Until = new(metav1.NewTime(cause.Until))
			b.Ends = "it is " + q.cluster.Clock(cause.Until)
		}
		v.BlockedBy = append(v.BlockedBy, b)
	}
	return v
}

// verdictOf returns the node's scale-down verdict, or nil unless an autoscaler manages the node.
func (c *Cluster) verdictOf(name string, found []check.Finding) *report.NodeVerdict {
	n := c.NodeNamed(name)
	if n == nil {
		return nil
	}
	if node := c.autoscaler.NodeOf(n); node != nil {
		return node.Summary(found)
	}
	return c.karpenter.Summary(n)
}

// blockers returns the causes that block the removal of the named node, given its findings. An autoscaler must manage the node.
func (c *Cluster) blockers(name string, found []check.Finding) []scaledown.Cause {
	n := c.NodeNamed(name)
	if node := c.autoscaler.NodeOf(n); node != nil {
		return node.Blockers(found)
	}
	return c.karpenter.Blockers(n)
}

// replaceIneffectiveNodeFix replaces the fix of f, a copy of the lead, with advice if the fix does not make the named node removable. For a cordoned
// node the fix is kept, because it unblocks the drain.
func (c *Cluster) replaceIneffectiveNodeFix(name string, found []check.Finding, f *check.Finding) {
	v := c.verdictOf(name, found)
	if v == nil || v.Verdict == report.FateLeaving {
		return
	}
	if node := c.NodeNamed(name).State.Node; node == nil || !node.Spec.Unschedulable {
		replaceIneffectiveFix(*v, c.blockers(name, found), f)
	}
}
