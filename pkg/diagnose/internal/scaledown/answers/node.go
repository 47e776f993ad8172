package answers

import (
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/turnover"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NodeQuestion is the part of a question about a node that concerns its scale-down. Its methods are the steps of a [check.Question].
type NodeQuestion struct {
	in    *Cluster
	about report.Subject
	found []check.Finding
	// verdict is nil unless an autoscaler manages the node.
	verdict  func() *report.NodeVerdict
	searched bool
	// listed are the blockers that the answer lists.
	listed []scaledown.Cause
}

// AskNode runs the scale-down rules on a node, and returns a question with their findings appended to others.
func (c *Cluster) AskNode(name string, others []check.Finding) *NodeQuestion {
	q := &NodeQuestion{in: c, about: report.Subject{Kind: "Node", Name: name}, found: append(others, c.OfNode(name)...)}
	q.verdict = sync.OnceValue(func() *report.NodeVerdict { return c.verdictOf(name, q.found) })
	return q
}

// Findings returns the findings of all rules about the node.
func (q *NodeQuestion) Findings() []check.Finding { return q.found }

// Combine adds the turnover of the node's pool, and the autoscaler's own titles.
func (q *NodeQuestion) Combine(findings []check.Finding) []check.Finding {
	c, name := q.in, q.about.Name
	return titleSetter(c.Managed(name))(turnover.Combine(c.Cluster, scaledown.PoolOf(c.Cluster, name))(findings))
}

// Tiers rank the findings, see [NodeTiers].
func (q *NodeQuestion) Tiers(r check.Ranking, supposed bool) []check.Tier {
	q.found = r.Findings
	return NodeTiers(r, q.verdict(), supposed)
}

// Try checks the fixes of findings[i]. If they do not free the node, it searches once for a fix that does, and attaches it to the finding
// that it resolves.
func (q *NodeQuestion) Try(findings []check.Finding, i int) {
	c, name := q.in, q.about.Name
	c.checkFix(q.about, &findings[i], true, forSubject)
	if !q.nodeStaysAfterFix(findings[i]) || q.searched {
		return
	}
	q.searched = true
	step, bounded := c.planner().StepFor(name)
	if bounded {
		c.noteSearchLimit("explain this node alone, or run plan")
	}
	switch {
	case step == nil:
	case len(step.Steps) == 0:
		if len(c.blockers(name, findings)) > 1 { // a single blocker says itself when it ends
			prependRemedies(&findings[i], c.waitRemedy(name, step.Starts))
			findings[i].Remedies = markAlternatives(findings[i].Remedies)
		}
	case isRemovableFinding(findings[i]):
		prependRemedies(&findings[i], withWaitFirst(c.nodeFix(name, *step))...)
	default:
		prependRemedies(&findings[findingIndexForStep(*step, findings, i)], c.nodeFix(name, *step))
	}
}

// waitRemedy returns the "Nothing to do" remedy for a node with several blockers that the autoscaler can remove from the given time on.
func (c *Cluster) waitRemedy(node string, from time.Time) check.Remedy {
	if scaledown.HasDrifted(c.Cluster, node) {
		return check.NoChange("Nothing to do: Karpenter can replace the drifted node from " + c.Clock(from) + ". What is left then blocks only consolidation.")
	}
	return check.NoChange("Nothing to do: the autoscaler can remove the node from " + c.Clock(from) + ".")
}

// nodeStaysAfterFix reports whether the forecast keeps the node, and the finding's own fix does not change that.
func (q *NodeQuestion) nodeStaysAfterFix(f check.Finding) bool {
	v := q.verdict()
	switch {
	case v == nil, f.Severity == report.Critical:
		return false
	case isRemovableFinding(f):
		s := q.in.Settlement()
		return s.Complete() && !s.Removed(v.Name)
	}
	shown := check.FixOf(f.Remedies)
	freed := shown != nil && shown.Check != nil && len(shown.Check.Frees) > 0
	return scaledown.Blocks(f) && !freed && (v.Verdict == report.FateBlocked || v.Verdict == report.FateNeeded)
}

// withWaitFirst returns fix, preceded by the advice to wait if it changes more than settings. It is for a node that is removable alone but
// that the forecast keeps, because the autoscaler may choose another order.
func withWaitFirst(fix check.Remedy) []check.Remedy {
	if fix.Risk.Rank() <= report.ClusterSetting.Rank() {
		return []check.Remedy{fix}
	}
	fix.Cautions = slices.Clone(fix.Cautions).Warn(report.CautionSideEffect, "This change is needed only if the node stays.")
	return []check.Remedy{{Summary: "Wait until the autoscaler has removed the other nodes. It may remove this one instead."}, fix}
}

// markAlternatives drops advice without steps, and marks every remedy after the first as an alternative, which -o wide shows.
func markAlternatives(remedies []check.Remedy) []check.Remedy {
	remedies = slices.DeleteFunc(remedies, func(r check.Remedy) bool { return len(r.Steps) == 0 && !r.NoChange })
	for i := range remedies[1:] {
		remedies[i+1].Alternative = true
	}
	return remedies
}

// CheckFixes checks the fixes of the findings that do not lead.
func (q *NodeQuestion) CheckFixes(findings []check.Finding) { q.in.checkOtherFixes(q.about, findings) }

// Describe rewrites the draft answer so that it has one scale-down verdict and one action, and hides the findings that repeat it.
func (q *NodeQuestion) Describe(findings []check.Finding, lead int, d *check.Draft) {
	c, name := q.in, q.about.Name
	c.describeScaleDown(name, findings, lead, d)
	if q.verdict() == nil {
		return
	}
	blockers := c.blockers(name, findings)
	hideCoveredBlockers(blockers, findings, lead, d)
	c.withholdFutileFix(name, findings, d)
	c.addNodeWorkloads(*q.verdict(), d)
	retitleFreed(c.Managed(name), d)
	describeNoSaving(d)
	fix := check.FixOf(d.Remedies)
	if freed := fix != nil && freesNode(fix.Check); scaledown.Blocks(d.Finding) && (freed || !isNeed(d.Finding)) && q.verdict().Verdict == report.FateBlocked {
		q.listed = c.relevantBlockers(name, blockers)
	}
}

// relevantBlockers returns the node's blockers. For a drifted node it omits those that block only consolidation, which do not prevent its
// replacement, unless there are no others.
func (c *Cluster) relevantBlockers(node string, blockers []scaledown.Cause) []scaledown.Cause {
	ofDrift := slices.DeleteFunc(slices.Clone(blockers), func(b scaledown.Cause) bool {
		otherBudget := b.Code.Has(report.PoolWide) && b.Key != "" && b.Key != string(karpenter.Drifted)
		return b.Code.Has(report.ConsolidationOnly) || otherBudget
	})
	if scaledown.HasDrifted(c.Cluster, node) && len(ofDrift) > 0 {
		return ofDrift
	}
	return blockers
}

// Verdict returns the node's scale-down verdict with its blockers, for the report. It is nil unless an autoscaler manages the node.
func (q *NodeQuestion) Verdict(findings []check.Finding) *report.NodeVerdict {
	v := q.in.verdictOf(q.about.Name, findings)
	for _, cause := range q.listed {
		b := report.NodeBlocker{Code: cause.Code, Summary: cause.Name, Ends: cause.Ends}
		if !cause.Until.IsZero() {
			b.Until, b.Ends = new(metav1.NewTime(cause.Until)), "it is "+q.in.Clock(cause.Until)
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
	if a := c.autoscaler.NodeOf(n); a != nil {
		return a.Summary(found)
	}
	return c.karpenter.Summary(n)
}

// blockers returns what blocks the removal of a node, which an autoscaler must manage.
func (c *Cluster) blockers(name string, found []check.Finding) []scaledown.Cause {
	n := c.NodeNamed(name)
	if a := c.autoscaler.NodeOf(n); a != nil {
		return a.Blockers(found)
	}
	return c.karpenter.Blockers(n)
}

// withholdFutileFix replaces the draft's fix with advice if it does not free the node. A cordoned node keeps its fix, which is for its
// drain.
func (c *Cluster) withholdFutileFix(name string, found []check.Finding, d *check.Draft) {
	v := c.verdictOf(name, found)
	if v == nil || v.Verdict == report.FateLeaving {
		return
	}
	if node := c.NodeNamed(name).State.Node; node == nil || !node.Spec.Unschedulable {
		withholdFutileFix(*v, c.blockers(name, found), d)
	}
}
