package answers

import (
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ValidateRequestedSchedule returns an error if the disruption schedule that the user requested cannot be expressed as budgets of the pool.
func (c *Cluster) ValidateRequestedSchedule(pool string, wish *week.Wish) error {
	if !slices.Contains(c.NodePools(), pool) && slices.Contains(c.NodeGroups(), pool) {
		return fmt.Errorf("%s is a node group of Cluster Autoscaler, which has no disruption budgets", pool)
	}
	for _, reason := range wish.Reasons {
		if !c.Release.Rules.KnowsReason(reason) {
			return fmt.Errorf("--reasons: %s is not a disruption reason of Karpenter 1.%d", reason, c.Release.Rules.Minor)
		}
	}
	if len(wish.AllowOnly) > 0 && wish.Blocked(week.OffsetsOf(c.ClockZone(), c.At)) == week.Always {
		return errors.New("--allow-only leaves no time: its window must be longer than a daylight saving shift, and not all within --block")
	}
	return nil
}

// addBudgetFigures adds rows for the currently allowed and the recent disruptions to the answer d, and marks the findings that repeat or
// contradict that answer, so that they are hidden.
func addBudgetFigures(kind report.Kind, pool scaledown.PoolFindings, findings []check.Finding, d *check.Draft) {
	// A list of causes has the budgets that matter, and an answer about open budgets says what they allow.
	listed := pool.Summary != nil && len(pool.Summary.Causes) > 1
	hasWeek := kind == report.BudgetReport && len(pool.Budgets) > 0 && pool.Budgets[0].Week != nil
	if hasWeek {
		for i, f := range findings { // the week says what open budgets allow, and has a note on expiration
			findings[i].Repeats = f.Repeats || f.Code.Role() == report.RoleHealthy || f.Code.Has(report.Forced)
		}
	}
	// Only an answer about a removal inside a window repeats what the week says of now.
	inWeek := hasWeek && !(d.Code.Has(report.Decisive) && d.Code.Role() == report.RoleCause)
	if pool.Now.Text != "" && !listed && !inWeek && d.Code.Role() != report.RoleHealthy && !d.Code.Has(report.Churn) {
		now := pool.Now
		now.Wide = hasWeek || scaledown.BlocksRemoval(d.Finding) // the week has it, or another cause decides
		d.Figures = append(report.Figures(d.Figures).Top(report.MaxFigures-1), now)
		for i, f := range findings { // the figure says what open budgets allow
			findings[i].Repeats = f.Repeats || f.Code.Role() == report.RoleHealthy
		}
	}
	if kind == report.BudgetReport && d.Code.Has(report.Decisive) {
		for i, f := range findings { // advice to shorten the window would contradict the answer
			findings[i].Repeats = f.Repeats || f.Code.Has(report.Liftable)
		}
	}
	if pool.Recent.Text != "" && !d.Code.Has(report.Churn|report.Decisive) {
		recent := pool.Recent
		recent.Wide = len(d.Remedies) > 0 // past removals do not change a fix
		addFigure(d, recent)
	}
}

// redirectFixesToFile replaces the commands that would edit the cluster's NodePool with manual edits of its manifest, for a NodePool that
// was read from a file.
func (c *Cluster) redirectFixesToFile(findings []check.Finding, pool string) []check.Finding {
	for i := range findings {
		f := &findings[i]
		f.Remedies = slices.Clone(f.Remedies) // findings can share them
		for j, remedy := range f.Remedies {
			if !slices.ContainsFunc(remedy.Steps.Edits(), func(e change.Edit) bool { return e.Kind == "NodePool" && e.Name == pool }) {
				continue
			}
			remedy = scaledown.WithBudgets(c.Cluster, remedy)
			remedy.Steps = remedy.Steps.Manual()
			last := &remedy.Steps[len(remedy.Steps)-1]
			if resolved, err := last.Edits[0].Resolved(c.Karpenter.Pools[pool].Raw); err == nil {
				last.Edits[0] = resolved // for -o patch
			}
			if remedy.Budgets != nil {
				last.Instruction = "Set spec.disruption.budgets in the manifest to:"
				last.YAML = report.BudgetsYAML(remedy.Budgets)
				if slices.ContainsFunc(week.Of(c.Karpenter.Pools[pool], c.Release.Rules).Entries, hasUnknownField) {
					remedy.OldBudgets = nil // a diff would not show that the field goes
				}
			} else {
				remedy.Summary += " Make this change in the file."
				last.InSource = len(last.Edits[0].AsMerge) > 0 // its snippet has the fields that a list of budgets cannot show
			}
			remedy.Check = &report.Check{Outcome: report.NotChecked, Reason: scaledown.ReasonPoolFromFile, Detail: "Run this again with the changed file."}
			f.Remedies[j] = remedy
		}
	}
	return findings
}

func hasUnknownField(entry week.Entry) bool { return len(entry.Unknown) > 0 }

// timeZoneOf returns the time zone with each of its UTC offsets during the pool's timeline or calendar. It returns nil without a zone or a
// time range.
func timeZoneOf(zone *time.Location, pool scaledown.PoolFindings) *report.Zone {
	var from, to time.Time
	if n := len(pool.Timeline); n > 0 {
		from = pool.Timeline[0].From.Time
		to = pool.Timeline[n-1].To.Time
	} else if n := len(pool.Calendar); n > 0 {
		from = pool.Calendar[0].From.Time
		to = pool.Calendar[n-1].To.Time
	}
	if zone == nil || to.IsZero() {
		return nil
	}
	out := &report.Zone{Name: zone.String()}
	for at := from.In(zone); at.Before(to); {
		_, seconds := at.Zone()
		out.Offsets = append(out.Offsets, report.ZoneOffset{From: metav1.NewTime(at.UTC()), Seconds: seconds})
		_, next := at.ZoneBounds()
		if next.IsZero() {
			break
		}
		at = next
	}
	return out
}
