// Package turnover holds the rule for a NodePool whose nodes are replaced too often, the changes that slow that down, and the
// withholding of fixes that would add evictions.
package turnover

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Codes are those that the package reports.
var Codes = []report.Code{report.HighTurnover}

// churning is a pool with high turnover. object is nil for a node group.
type churning struct {
	*turnover.Pool
	cluster *scaledown.Cluster
	object  *karpenter.NodePool
}

// Combine adds the finding of a NodePool with high turnover to those about the pool or one of its nodes, and withholds their fixes
// that add evictions.
func Combine(c *scaledown.Cluster, pool string) func([]check.Finding) []check.Finding {
	return func(findings []check.Finding) []check.Finding {
		poolTurnover := scaledown.TurnoverOf(c, pool)
		if poolTurnover == nil || !poolTurnover.High {
			return findings
		}
		churning := churning{poolTurnover, c, c.Karpenter.Pools[pool]}
		if scaledown.HasDisruptiveTurnover(c, pool) {
			findings = churning.withhold(findings)
		}
		return append(findings, churning.finding())
	}
}

func (c churning) finding() check.Finding {
	rate := fmt.Sprintf("%s replacements per node per day", number(c.PerDay))
	window := scaledown.FormatDuration(c.Window())
	confidence := report.Likely
	because := c.Removals
	reasonInferred := c.Source != turnover.FromHistory && (c.Reason == turnover.Deleted || c.Reason == turnover.Expired)
	// No event names the group of a removed node.
	if counted := c.Recorded && !c.ByExpiry; counted && !reasonInferred && !c.NodeGroup {
		confidence = report.Proven
	}
	switch {
	case c.Source == turnover.FromHistory && c.NodeGroup:
		because = []report.Evidence{{Source: "prometheus:" + c.Metric, At: c.Until, Value: check.Plural(c.disrupted(), "removal"),
			Means: fmt.Sprintf("in %s; a scale-up followed %d of them within %s", window, c.Replaced, scaledown.FormatDuration(turnover.Soon))}}
	case c.Source == turnover.FromHistory:
		because = append([]report.Evidence{{Source: "prometheus:karpenter_nodeclaims_disrupted_total", Field: "nodepool=" + c.NodePool, At: c.Until,
			Value: "+" + strconv.Itoa(c.disrupted()), Means: fmt.Sprintf("in %s; %s launched, and %s evicted in all NodePools", window, check.Plural(c.Launched, "node"), check.Plural(c.Drained, "pod"))}}, because...)
	}
	if n := len(c.Evictions); n > 0 {
		last := c.Evictions[n-1].Event
		because = append(because[:len(because):len(because)], facts.EventEvidence(*last, "pod "+last.InvolvedObject.Name+", the last of "+strconv.Itoa(n)))
	}
	headline := fmt.Sprintf("%s disrupted in %s: %s", check.Plural(c.disrupted(), "node"), window, scaledown.DisruptionsText(c.Nodes))
	if reasons := turnover.ReasonsByFrequency(c.Nodes); len(reasons) == 1 {
		headline = fmt.Sprintf("%s disrupted in %s (%s)", check.Plural(c.disrupted(), "node"), window, reasons[0])
	}
	subject := report.Subject{Kind: "NodePool", Name: c.NodePool}
	title := "NodePool"
	withheld := " Fixes that add evictions are withheld."
	if c.NodeGroup {
		subject.Kind = "NodeGroup"
		title = "Node group"
		headline = fmt.Sprintf("%s removed and %d added in %s", check.Plural(c.disrupted(), "node"), c.Launched, window)
	}
	if c.Reason == turnover.Empty {
		withheld = ""
	}
	arithmetic := fmt.Sprintf("%s / %s × 24h / %s = %s", check.Plural(c.Replaced, "replacement"), check.Plural(max(c.Size, 1), "node"), window, number(c.PerDay))
	if c.ByExpiry {
		age := c.object.Spec.Template.Spec.ExpireAfter
		headline = fmt.Sprintf("expireAfter: %s evicts %s %s times a day", scaledown.FormatDuration(age.Duration), check.Plural(len(c.Services), "service"), number(c.PerDay))
		arithmetic = fmt.Sprintf("24h / %s = %s", scaledown.FormatDuration(age.Duration), number(c.PerDay))
		because = append([]report.Evidence{c.field("spec.template.spec.expireAfter", age.Text, "each node is drained at this age, regardless of disruption budgets")}, because...)
	}
	if len(because) == 0 {
		because = []report.Evidence{{Source: "api:nodeclaims.karpenter.sh", Field: "metadata.deletionTimestamp", Value: "set on " + check.Plural(c.disrupted(), "NodeClaim"), At: metav1.NewTime(c.cluster.At)}}
	}
	f := check.NewFinding(report.HighTurnover, confidence, subject,
		fmt.Sprintf("%s %s has high turnover: %s. That is %s; the threshold is %s, because %s.%s",
			title, c.NodePool, headline, rate, number(c.Threshold), c.whyThreshold(), withheld), because...)
	f.Reason = c.Reason
	f.Headline = check.Headline(headline)
	f.Arithmetic = arithmetic
	f.Harm = c.PerDay
	var cause string
	if c.relaunches() {
		cause = c.explainRelaunches(&f)
	} else {
		cause = c.cause()
		f.Remedies = c.brakes()
	}
	f.Figures = []report.Figure{report.FigureCause.Row(cause), {Name: "rate", Text: fmt.Sprintf("%s (threshold: %s)", rate, number(c.Threshold))}}
	for _, figure := range []report.Figure{c.workloads(), c.recurrence()} {
		if figure.Text != "" {
			f.Figures = append(f.Figures, figure)
		}
	}
	return f
}

func (c churning) whyThreshold() string {
	if c.Source == turnover.FromEvents && !c.ByExpiry {
		return "an hour of events is a small sample and must replace a quarter of the pool"
	}
	return "a daily scale-down or a rollout replaces each node only once"
}

func (c churning) disrupted() (nodes int) {
	for _, n := range c.Nodes {
		nodes += n
	}
	return nodes
}

func (c churning) field(path, value, means string) report.Evidence {
	return report.Evidence{Source: "api:nodepools.karpenter.sh/" + c.NodePool, Field: path, Value: value, Means: means}
}

func (c churning) cause() string {
	switch c.Reason {
	case turnover.Underutilized:
		if c.Stockouts > 0 {
			return fmt.Sprintf("consolidation, while InsufficientCapacityError failed %d of its launches", c.Stockouts)
		}
		if after := c.object.Disruption().ConsolidateAfter; after.Set && !c.slowed() {
			return "consolidation, with consolidateAfter: " + scaledown.FormatDuration(after.Duration)
		}
		return "consolidation"
	case turnover.Drifted:
		if len(c.Drift) == 0 && c.Source == turnover.FromEvents {
			return "drift; add --since 24h to see what drifted"
		}
		if len(c.Drift) == 0 {
			return "drift; what drifted is not recorded"
		}
		return "drift: " + check.Truncate(scaledown.JoinFirstFew(c.Drift), 100)
	case turnover.Expired:
		return "expiration, which no disruption budget can limit"
	case turnover.Interrupted:
		if c.unrelatedToSpot() {
			return "interruptions (" + scaledown.JoinFirstFew(c.Interruptions) + "), which no disruption budget can limit"
		}
		return "interruptions, which no disruption budget can limit"
	case turnover.Unhealthy:
		if c.cluster.Release.Rules.RepairByMethod {
			return "node repair; a budget would only keep unhealthy nodes longer"
		}
		return "node repair, which no disruption budget can limit"
	}
	if len(c.OtherLabels) > 0 {
		return "a reason that this version does not know: " + check.Truncate(scaledown.JoinFirstFew(c.OtherLabels), 100)
	}
	return "forceful deletion, which no disruption budget can limit"
}

// unrelatedToSpot reports whether the metrics name the interruptions, and none reclaimed spot capacity.
func (c churning) unrelatedToSpot() bool {
	return len(c.Interruptions) > 0 && !slices.Contains(c.Interruptions, "spot_interrupted")
}

// workloads names those that were evicted, or else those that will be.
func (c churning) workloads() report.Figure {
	var names []string
	for _, w := range c.Workloads {
		name := w.Namespace + "/" + w.Name
		if w.Pods > 1 {
			name += fmt.Sprintf(" (%d)", w.Pods)
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		recently := ""
		if c.Source == turnover.FromHistory || c.ByExpiry {
			recently = " recently"
		}
		return report.Figure{Name: "evicted", Text: check.Plural(c.Pods, "pod") + recently + ": " + few(names)}
	}
	if c.ByExpiry {
		for _, subject := range c.Services {
			names = append(names, subject.Namespace+"/"+subject.Name)
		}
	}
	return report.Figure{Name: "services", Text: few(names)}
}

func few(names []string) string {
	const most = 2
	if len(names) > most+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// recurrence is the loop, or the next expiration.
func (c churning) recurrence() report.Figure {
	if c.Reason == turnover.Expired && c.Next != nil {
		at, _ := disruption.ExpiresAt(c.Next.NodeClaim)
		return report.Figure{Name: "expires", Text: "node " + c.Next.Name() + " at " + c.cluster.Clock(at)}
	}
	kind := "node"
	if c.Type != "" {
		kind = check.Truncate(c.Type, 40)
	}
	switch {
	case c.Relaunched >= turnover.MinLoops:
		return report.Figure{Name: "loop", Text: fmt.Sprintf("a new %s followed a removal within %s, %d times", kind, scaledown.FormatDuration(turnover.Soon), c.Relaunched)}
	case c.Loops >= turnover.MinLoops:
		return report.Figure{Name: "loop", Text: fmt.Sprintf("%d removals only led to the next %s", c.Loops, kind)}
	}
	return report.Figure{}
}

func number(v float64) string {
	if v >= 10 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return check.TrimZeros(strconv.FormatFloat(v, 'f', 1, 64))
}
