package render

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// BudgetAnswer writes the week and the answer of each NodePool, then the calendars if they are asked for.
func BudgetAnswer(w io.Writer, reports []report.Report, calendar bool, s Style) error {
	p := answerPage(s)
	for i, r := range reports {
		if i > 0 {
			p.blank()
		}
		page := answerPage(s)
		for _, pool := range r.Budgets {
			page.week(pool, r)
		}
		page.answer(r)
		p.out.WriteString(page.out.String())
	}
	if calendar {
		for _, r := range reports {
			p.timeline(ViewOf(r))
		}
	}
	return p.flush(w)
}

func (p *page) week(pool report.NodePoolBudgets, r report.Report) {
	if pool.Week == nil {
		return
	}
	p.prose(0, p.palette.strong, "NodePool "+pool.NodePool+": nodes that can be disrupted at once ("+weekZone(pool.Week)+")")
	t := weekTable(pool)
	if pool.Nodes != nil {
		t.rows = append(t.rows, nowRows(pool, r)...)
	}
	p.folded(t, p.style.Width)
	for _, note := range WeekNotes(pool) {
		p.prose(0, p.palette.plain, note)
	}
	p.blank()
}

func weekZone(week *report.BudgetWeek) string {
	if week.Offset == "" {
		return week.Zone
	}
	return week.Zone + ", UTC" + week.Offset
}

func weekTable(pool report.NodePoolBudgets) table {
	t := table{gap: gap, keys: 1, columns: []column{{head: "WHEN"}}}
	for _, reason := range pool.Week.Reasons {
		t.columns = append(t.columns, column{head: strings.ToUpper(Escape(reason))})
	}
	t.columns = append(t.columns, column{head: "SET BY"})
	for _, row := range pool.Week.Rows {
		cells := []string{Escape(row.When)}
		for _, allowed := range row.Allowed {
			cells = append(cells, Escape(allowed))
		}
		t.add(append(cells, setBy(pool, row.DecidedBy))...)
	}
	return t
}

// setBy names some budgets. An invalid one allows nothing, whatever its value is.
func setBy(pool report.NodePoolBudgets, indexes []int) string {
	if len(indexes) == 0 {
		return none
	}
	var numbers []string
	for _, i := range indexes {
		numbers = append(numbers, strconv.Itoa(i))
	}
	text := "budgets[" + strings.Join(numbers, ",") + "]"
	if slices.ContainsFunc(pool.Budgets, func(b report.Budget) bool { return b.Error != "" && slices.Contains(indexes, b.Index) }) {
		text += " (invalid)"
	}
	return text
}

// nowRows are the numbers for the nodes that the pool has at the report's moment.
func nowRows(pool report.NodePoolBudgets, r report.Report) [][]string {
	allowed := []string{"now, of " + countOf(*pool.Nodes, "node")}
	used := []string{"in use now"}
	var until time.Time
	for _, reason := range pool.Reasons {
		allowed = append(allowed, limitText(reason.Allowed))
		used = append(used, strconv.Itoa(reason.Used))
		if !reason.Until.IsZero() && (until.IsZero() || reason.Until.Time.Before(until)) {
			until = reason.Until.Time
		}
	}
	return [][]string{append(allowed, untilText(until, r)), append(used, "")}
}

func untilText(until time.Time, r report.Report) string {
	if until.IsZero() {
		return ""
	}
	layout := "15:04"
	if until.Sub(r.ObservedAt.Time) >= 24*time.Hour {
		layout = "2 Jan 15:04"
	}
	// The report knows the zone's offset only within its timeline.
	if n := len(r.Timeline); r.Zone != nil && (n == 0 || until.After(r.Timeline[n-1].To.Time)) {
		return "until " + until.UTC().Format(layout) + " UTC"
	}
	return "until " + wallClock(r.Zone, until).Format(layout)
}

// WeekNotes are the sentences below a week: its dated budgets, and what budgets do not limit. They are not escaped.
func WeekNotes(pool report.NodePoolBudgets) (notes []string) {
	if pool.Week == nil {
		return nil
	}
	for _, dated := range pool.Week.Dated {
		i := slices.IndexFunc(pool.Budgets, func(b report.Budget) bool { return b.Index == dated.Index })
		if i < 0 {
			continue
		}
		b := pool.Budgets[i]
		reasons := "every reason"
		if b.Reasons != nil {
			reasons = reasonList(b.Reasons)
		}
		notes = append(notes, "By date, "+setBy(pool, []int{b.Index})+" allows "+b.Nodes+" for "+reasons+": "+strings.Join(dated.Next, "; ")+".")
	}
	return append(notes, pool.Week.Notes...)
}
