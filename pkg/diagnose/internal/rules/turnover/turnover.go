// Package turnover holds the rules for a pool whose nodes were replaced, once or too often, the changes that slow that down, and the
// withholding of fixes that would add evictions.
package turnover

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Codes are those that the package reports.
var Codes = []report.Code{report.HighTurnover, report.NodesReplaced}

// Cluster is a cluster with the owner of the advice on budgets.
type Cluster struct {
	*scaledown.Cluster
	// BudgetCorrection returns the fix for the mistakes in a NodePool's budgets that let nodes leave for a reason at a time, if any.
	BudgetCorrection func(pool string, reason report.Reason, at time.Time) []check.Remedy
}

func (c Cluster) poolOf(name string, past *turnover.Pool) replacedPool {
	return replacedPool{Pool: past, name: name, cluster: c.Cluster, nodePool: c.Karpenter.Pools[name], activity: scaledown.ActivityOf(c.Cluster, name), owner: c}
}

// replacedPool is a pool with high turnover, or with one wave of replacements. nodePool is nil for a Cluster Autoscaler node group.
type replacedPool struct {
	*turnover.Pool
	name     string
	cluster  *scaledown.Cluster
	nodePool *karpenter.NodePool
	activity *scaledown.Activity
	owner    Cluster
}

// Combine adds the finding of a NodePool with high turnover to those about the pool or one of its nodes, and withholds their fixes
// that add evictions.
func (c Cluster) Combine(pool string) func([]check.Finding) []check.Finding {
	return func(findings []check.Finding) []check.Finding {
		poolTurnover := scaledown.TurnoverOf(c.Cluster, pool)
		if poolTurnover == nil || !poolTurnover.High {
			return findings
		}
		churning := c.poolOf(pool, poolTurnover)
		if scaledown.HasDisruptiveTurnover(c.Cluster, pool) {
			findings = churning.withholdEvictingFixes(findings)
		}
		return append(findings, churning.finding())
	}
}

// finding builds the pool's HighTurnover finding, with its rate, cause, evidence and fixes.
func (p replacedPool) finding() check.Finding {
	rate := fmt.Sprintf("%s replacements per node per day", formatNumber(p.PerDay))
	confidence := p.rateConfidence()
	because := p.disruptionEvidence()
	headline, arithmetic := p.headlineAndArithmetic()
	subject := report.Subject{Kind: "NodePool", Name: p.NodePool}
	title := "NodePool"
	withheld := " Fixes that add evictions are withheld."
	if p.NodeGroup {
		subject.Kind = "NodeGroup"
		title = "Node group"
	}
	if p.Reason == turnover.Empty { // removing an empty node evicts no pods
		withheld = ""
	}
	f := check.NewFinding(report.HighTurnover, confidence, subject,
		fmt.Sprintf("%s %s has high turnover: %s. That is %s; the threshold is %s, because %s.%s",
			title, p.NodePool, headline, rate, formatNumber(p.Threshold), p.explainThreshold(), withheld), because...)
	f.Reason = p.Reason
	f.Headline = check.Headline(headline)
	f.Arithmetic = arithmetic
	f.Harm = p.PerDay
	p.addEpisode(&f)
	var cause string
	if p.hasRelaunchLoop() {
		cause = p.explainRelaunches(&f)
	} else {
		cause = p.causeText()
		f.Remedies = p.turnoverFixes()
	}
	p.addVerify(f.Remedies)
	f.Figures = []report.Figure{report.FigureCause.Row(cause), {Name: "rate", Label: screen.Detail, Text: fmt.Sprintf("%s (threshold: %s)", rate, formatNumber(p.Threshold))}}
	for _, figure := range []report.Figure{p.workloadsFigure(), p.recurrenceFigure()} {
		if figure.Text != "" {
			f.Figures = append(f.Figures, figure)
		}
	}
	return f
}

// rateConfidence returns Proven if the replacements of a NodePool were all counted and their reason is recorded, and otherwise Likely.
// A node group's turnover is never proven, because no event names the group of a removed node.
func (p replacedPool) rateConfidence() report.Confidence {
	counted := p.AllLaunchesKnown && !p.ByExpiry
	reasonInferred := p.Source != turnover.FromHistory && (p.Reason == turnover.Deleted || p.Reason == turnover.Expired)
	if counted && !reasonInferred && !p.NodeGroup {
		return report.Proven
	}
	return report.Likely
}

// disruptionEvidence returns the evidence for the pool's turnover, as far as it applies: expireAfter, the counts in Prometheus, the node
// removals and the last eviction. If there is none of these, it cites the deletion timestamps of the NodeClaims.
func (p replacedPool) disruptionEvidence() []report.Evidence {
	window := check.FormatDuration(p.Window())
	because := p.Removals
	switch {
	case p.Source == turnover.FromHistory && p.NodeGroup:
		because = []report.Evidence{{Source: "prometheus:" + p.Metric, At: p.Until, Value: check.Plural(p.disruptedNodeCount(), "removal"),
			Means: fmt.Sprintf("in %s; a scale-up followed %d of them within %s", window, p.Replaced, check.FormatDuration(turnover.Soon))}}
	case p.Source == turnover.FromHistory:
		because = append([]report.Evidence{{Source: "prometheus:karpenter_nodeclaims_disrupted_total", Field: "nodepool=" + p.NodePool, At: p.Until,
			Value: "+" + strconv.Itoa(p.disruptedNodeCount()), Means: fmt.Sprintf("in %s; %s launched, and %s evicted in all NodePools", window, check.Plural(p.Launched, "node"), check.Plural(p.Drained, "pod"))}}, because...)
	}
	if n := len(p.Evictions); n > 0 {
		last := p.Evictions[n-1].Event
		because = append(slices.Clip(because), facts.EventEvidence(*last, "pod "+last.InvolvedObject.Name+", the last of "+strconv.Itoa(n)))
	}
	if p.ByExpiry {
		age := p.nodePool.Spec.Template.Spec.ExpireAfter
		because = append([]report.Evidence{p.fieldEvidence("spec.template.spec.expireAfter", age.Text, "each node is drained at this age, regardless of disruption budgets")}, because...)
	}
	if len(because) == 0 {
		because = []report.Evidence{{Source: "api:nodeclaims.karpenter.sh", Field: "metadata.deletionTimestamp", Value: "set on " + check.Plural(p.disruptedNodeCount(), "NodeClaim"), At: metav1.NewTime(p.cluster.At)}}
	}
	return because
}

// headlineAndArithmetic returns the headline of the pool's finding, and the calculation of its replacements per node per day.
func (p replacedPool) headlineAndArithmetic() (headline, arithmetic string) {
	if p.ByExpiry {
		age := check.FormatDuration(p.nodePool.Spec.Template.Spec.ExpireAfter.Duration)
		headline = fmt.Sprintf("expireAfter: %s evicts %s %s times a day", age, check.Plural(len(p.LongRunningWorkloads), "service"), formatNumber(p.PerDay))
		return headline, fmt.Sprintf("24h / %s = %s", age, formatNumber(p.PerDay))
	}
	window := check.FormatDuration(p.Window())
	arithmetic = fmt.Sprintf("%s / %s × 24h / %s = %s", check.Plural(p.Replaced, "replacement"), check.Plural(max(p.Size, 1), "node"), window, formatNumber(p.PerDay))
	nodes := check.Plural(p.disruptedNodeCount(), "node")
	if p.NodeGroup {
		return fmt.Sprintf("%s removed and %d added in %s", nodes, p.Launched, window), arithmetic
	}
	if reasons := turnover.ReasonsByFrequency(p.Nodes); len(reasons) == 1 {
		return fmt.Sprintf("%s disrupted in %s (%s)", nodes, window, reasons[0]), arithmetic
	}
	return fmt.Sprintf("%s disrupted in %s: %s", nodes, window, scaledown.DisruptionsText(p.Nodes)), arithmetic
}

func (p replacedPool) explainThreshold() string {
	if p.Source == turnover.FromEvents && !p.ByExpiry {
		return "an hour of events is a small sample and must replace a quarter of the pool"
	}
	return "a daily scale-down or a rollout replaces each node only once"
}

func (p replacedPool) disruptedNodeCount() (nodes int) {
	for _, n := range p.Nodes {
		nodes += n
	}
	return nodes
}

func (p replacedPool) fieldEvidence(path, value, means string) report.Evidence {
	return report.Evidence{Source: "api:nodepools.karpenter.sh/" + p.NodePool, Field: path, Value: value, Means: means}
}

// causeText describes the main reason for which the pool's nodes are disrupted.
func (p replacedPool) causeText() string {
	switch p.Reason {
	case turnover.Underutilized:
		if p.Stockouts > 0 {
			return fmt.Sprintf("consolidation, while InsufficientCapacityError failed %d of its launches", p.Stockouts)
		}
		if after := p.nodePool.Disruption().ConsolidateAfter; after.Set && !p.isAlreadySlowed() {
			return "consolidation, with consolidateAfter: " + check.FormatDuration(after.Duration)
		}
		return "consolidation"
	case turnover.Drifted:
		if len(p.Drift) == 0 && p.Source == turnover.FromEvents {
			return "drift; add --since 24h to see what drifted"
		}
		if len(p.Drift) == 0 {
			return "drift; what drifted is not recorded"
		}
		return "drift: " + check.Truncate(check.JoinFirstFew(p.Drift), 100)
	case turnover.Expired:
		return "expiration, which no disruption budget can limit"
	case turnover.Interrupted:
		if p.unrelatedToSpot() {
			return "interruptions (" + check.JoinFirstFew(p.Interruptions) + "), which no disruption budget can limit"
		}
		return "interruptions, which no disruption budget can limit"
	case turnover.Unhealthy:
		if p.cluster.Release.Rules.RepairByMethod {
			return "node repair; a budget would only keep unhealthy nodes longer"
		}
		return "node repair, which no disruption budget can limit"
	}
	if len(p.OtherLabels) > 0 {
		return "a reason that this version does not know: " + check.Truncate(check.JoinFirstFew(p.OtherLabels), 100)
	}
	return "forceful deletion, which no disruption budget can limit"
}

// unrelatedToSpot reports whether the types of the interruptions are known and none is a spot interruption.
func (p replacedPool) unrelatedToSpot() bool {
	return len(p.Interruptions) > 0 && !slices.Contains(p.Interruptions, "spot_interrupted")
}

// workloadsFigure returns the row that names the workloads that were evicted, or else the services that expiration will evict. Its text is
// empty if there are neither.
func (p replacedPool) workloadsFigure() report.Figure {
	var names []string
	for _, w := range p.Workloads {
		name := w.Namespace + "/" + w.Name
		if w.Pods > 1 {
			name += fmt.Sprintf(" (%d)", w.Pods)
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		recently := ""
		if p.Source == turnover.FromHistory || p.ByExpiry {
			recently = " recently"
		}
		return report.Figure{Name: "evicted", Label: screen.Pods, Prefix: "evicted ", Text: check.Plural(p.Pods, "pod") + recently + ": " + screen.Abbreviate(names)}
	}
	if p.ByExpiry {
		for _, subject := range p.LongRunningWorkloads {
			names = append(names, subject.Namespace+"/"+subject.Name)
		}
	}
	return report.Figure{Name: "services", Label: screen.Detail, Prefix: "services: ", Text: screen.Abbreviate(names)}
}

// recurrenceFigure returns the row that shows the next expiration or the relaunch loop, or an empty figure.
func (p replacedPool) recurrenceFigure() report.Figure {
	if p.Reason == turnover.Expired && p.NextToExpire != nil {
		at, _ := disruption.ExpiresAt(p.NextToExpire.NodeClaim)
		return report.Figure{Name: "expires", Label: screen.Detail, Prefix: "expires: ", Text: "node " + p.NextToExpire.Name() + " at " + p.cluster.Clock(at)}
	}
	kind := "node"
	if p.Type != "" {
		kind = check.Truncate(p.Type, 40)
	}
	switch {
	case p.Relaunched >= turnover.MinLoops:
		return report.Figure{Name: "loop", Label: screen.Detail, Text: fmt.Sprintf("a new %s followed a removal within %s, %d times", kind, check.FormatDuration(turnover.Soon), p.Relaunched)}
	case p.Loops >= turnover.MinLoops:
		return report.Figure{Name: "loop", Label: screen.Detail, Text: fmt.Sprintf("%d removals only led to the next %s", p.Loops, kind)}
	}
	return report.Figure{}
}

func formatNumber(v float64) string {
	if v >= 10 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return check.TrimZeros(strconv.FormatFloat(v, 'f', 1, 64))
}
