package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// weekEdit is a changed week, and what the change is for.
type weekEdit struct {
	week    week.Week
	summary string
}

// Week is what the pool's budgets allow in every week.
func (p *Pool) Week() week.Week {
	if p.week == nil {
		p.week = new(week.Of(p.Object, p.Release.Rules))
	}
	return *p.week
}

// remedy is the patch for an edit. If there is none, the user gets an editor.
func (p *Pool) remedy(e weekEdit) check.Remedy {
	r := check.Remedy{Summary: e.summary}
	var err error
	r.Steps, err = scaledown.BudgetPatch(p.Object, p.Release.Rules, e.week)
	if err != nil {
		r.Warn(report.CautionPrecondition, "No patch is given: "+err.Error()+".")
	}
	if len(r.Steps) == 0 {
		r.Steps = p.openEditor()
	}
	return r
}

// instead is an edit that is offered as an alternative.
func (p *Pool) instead(e weekEdit) check.Remedy {
	r := p.remedy(e)
	r.Alternative = true
	return r
}

// budgetsAfter are the budgets that a remedy's patch results in, or the present ones without a patch.
func (p *Pool) budgetsAfter(r check.Remedy) budget.Pool {
	if edits := r.Steps.Edits(); len(edits) > 0 {
		if patched, err := scaledown.PatchedNodePool(p.Object, edits[0]); err == nil {
			return budget.NewPool(patched.Disruption())
		}
	}
	return p.Spec
}

// correction fixes one kind of mistake, if the week has it and the intention is clear.
type correction struct {
	apply func(*Pool, week.Week) (weekEdit, bool)
	// position orders the sentences of a summary as the findings are ranked.
	position int
}

// corrections are those of the warnings, in the order to apply them: a window gets its right hours before other budgets are built on it.
var corrections = []correction{{(*Pool).startOnce, 0}, {(*Pool).exemptEmptyIfCostly, 3}, {(*Pool).removeUnknownFields, 1}, {(*Pool).letWiderWin, 2}, {(*Pool).limitTheRest, 4}}

// corrected lints the result of an edit and adds the fix of each warning, so that one patch has all edits.
func (p *Pool) corrected(first weekEdit) weekEdit {
	w, err := first.week.Write()
	if err != nil || w.Invalid() {
		return first
	}
	sentences := make([]string, len(corrections))
	for _, c := range corrections {
		e, found := c.apply(p, w)
		if !found {
			continue
		}
		if written, err := e.week.Write(); err == nil {
			w = written
			sentences[c.position] = e.summary
		}
	}
	if e, unmet := p.wishEdit(w); unmet {
		w = e.week
		sentences = append(sentences, e.summary)
	}
	return weekEdit{w, strings.Join(slices.DeleteFunc(slices.Insert(sentences, 0, first.summary), func(s string) bool { return s == "" }), " ")}
}

// fixOfWarnings is the one remedy that all warnings about the list share. own is the edit of the finding that asks.
func (p *Pool) fixOfWarnings(own weekEdit) check.Remedy {
	if scaledown.BudgetQuestionOf(p.Cluster.Cluster).SingleFixes {
		return p.remedy(own)
	}
	if p.allFixes == nil {
		p.allFixes = new(p.remedy(p.corrected(weekEdit{week: p.Week()})))
		p.allFixes.Effect = p.evaluated(p.budgetsAfter(*p.allFixes), p.At)
	}
	if p.allFixes.Summary == "" {
		return p.remedy(own)
	}
	return *p.allFixes
}

// fixOfBlocker is the remedy for budgets that block. The question about budgets also gets the other edits; explain keeps to the blocker.
func (p *Pool) fixOfBlocker(e weekEdit) check.Remedy {
	if p.WithoutPods {
		e = p.corrected(e)
	}
	return p.remedy(e)
}

// reading is an alternative that names the command for one possible intention. flag is --block or --allow-only.
func (p *Pool) reading(summary, flag string, times week.Times, reasons []karpenter.Reason) []check.Remedy {
	const maxWindows = 4
	windows := week.Describe(times, scaledown.UTCOffset(p.Cluster.Cluster))
	if len(windows) == 0 || len(windows) > maxWindows {
		return nil
	}
	args := []string{"budgets", p.Object.Name}
	if p.Stated(p.Object.Name) {
		for _, file := range scaledown.BudgetQuestionOf(p.Cluster.Cluster).Files {
			args = append(args, "-f", file)
		}
	}
	for _, window := range windows {
		args = append(args, flag, window)
	}
	args = append(args, "--reasons", strings.Join(scaledown.ReasonNames(week.Sorted(reasons)), ","))
	if p.Zone != nil {
		args = append(args, "--timezone", p.Zone.String())
	}
	return []check.Remedy{{Summary: summary, Steps: change.Plugin(args...), Alternative: true}}
}

// timesText names some times of the week in the viewer's time zone.
func (p *Pool) timesText(times week.Times) string {
	if times == week.Always {
		return "the whole week"
	}
	return check.Join(week.Summarize(times, scaledown.UTCOffset(p.Cluster.Cluster))) + " " + p.ZoneName()
}

// evaluated is what budgets would allow at a moment; "" where the nodes are not known.
func (p *Pool) evaluated(pool budget.Pool, at time.Time) string {
	if !p.NodesKnown() {
		return ""
	}
	var values []string
	for _, s := range p.States {
		values = append(values, fmt.Sprintf("%s %s", s.Reason, Amount(pool.Allowed(s.Reason, s.Usage.Total, at).Allowed)))
	}
	return fmt.Sprintf("evaluated over %s at %s: %s", check.Plural(p.total(), "node"), check.UTC(at), check.Join(values))
}

func joinReasons(reasons []karpenter.Reason) string {
	return check.Join(scaledown.ReasonNames(reasons))
}
