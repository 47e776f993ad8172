package render

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// BudgetAnswer writes a row for each NodePool and disruption reason, then the answers, then the calendars if they are asked for.
func BudgetAnswer(w io.Writer, reports []report.Report, calendar bool, s Style) error {
	p := answerPage(s)
	if t := budgetTable(reports); len(t.rows) > 0 {
		p.folded(t, s.Width)
	}
	for _, r := range reports {
		if p.out.Len() > 0 {
			p.blank()
		}
		q := answerPage(s)
		q.answer(r)
		// The answer's strip repeats the calendar, and gives way to the table on a full screen.
		overflows := len(reports) == 1 && strings.Count(p.out.String()+q.out.String(), "\n") > screenLines
		if r.Answer != nil && (calendar || overflows) {
			q = answerPage(s)
			a := withoutStrips(*r.Answer)
			r.Answer = &a
			q.answer(r)
		}
		p.out.WriteString(q.out.String())
	}
	if calendar {
		for _, r := range reports {
			p.timeline(r.Timeline)
		}
	}
	return p.flush(w)
}

// withoutStrips is an answer without its rows of marks, for output that draws them in a calendar.
func withoutStrips(a report.Answer) report.Answer {
	a.Figures = slices.DeleteFunc(slices.Clone(a.Figures), func(f report.Figure) bool { return f.Marks != "" })
	return a
}

func budgetTable(reports []report.Report) table {
	t := table{gap: gap, columns: []column{{head: "NODEPOOL"}, {head: "REASON"}, {head: "ALLOWED"}, {head: "USED"}, {head: "SET BY"}, {head: "NEXT (UTC)"}}}
	for _, r := range reports {
		for _, pool := range r.Budgets {
			inUse := absent
			if pool.Nodes != nil {
				inUse = strconv.Itoa(len(pool.Consumers))
			}
			for _, reason := range pool.Reasons {
				var by []string
				for _, i := range reason.DecidedBy {
					name := "budgets[" + strconv.Itoa(i) + "]"
					if j := slices.IndexFunc(pool.Budgets, func(b report.Budget) bool { return b.Index == i }); j >= 0 && len(reason.DecidedBy) == 1 {
						name += budgetValue(pool.Budgets[j])
					}
					by = append(by, name)
				}
				t.add(Escape(pool.NodePool), Escape(reason.Reason), limitText(reason.Allowed), inUse, orNone(strings.Join(by, ",")), nextChange(reason, r.ObservedAt.Time))
			}
		}
	}
	return t
}

// budgetValue follows the name of a budget. An invalid one allows nothing, whatever its value is.
func budgetValue(b report.Budget) string {
	if b.Error != "" {
		return " (invalid)"
	}
	return "=" + Escape(b.Nodes)
}

// nextChange is what the budgets allow next, and when.
func nextChange(reason report.BudgetReason, now time.Time) string {
	switch {
	case reason.Until.IsZero() && reason.Allowed == nil:
		return absent
	case reason.Until.IsZero():
		return none
	}
	layout := "15:04"
	if reason.Until.Sub(now) >= 24*time.Hour {
		layout = "2006-01-02 15:04"
	}
	return limitText(reason.NextChange) + " at " + reason.Until.UTC().Format(layout)
}
