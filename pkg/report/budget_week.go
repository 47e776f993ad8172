package report

import (
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BudgetWeek is what the budgets of a NodePool allow in every week, whatever its size.
type BudgetWeek struct {
	// Zone is the time zone of its times, with the UTC offset in use if that changes during the year.
	Zone string `json:"zone"`
	// Offset is the UTC offset, such as "+09:00", of a named zone that has one all year.
	Offset string `json:"offset,omitempty"`
	// Reasons are the columns of the rows.
	Reasons []string  `json:"reasons"`
	Rows    []WeekRow `json:"rows"`
	// Dated are the budgets whose schedule depends on the day of the month or on the month. They apply in addition to the rows.
	Dated []DatedBudget `json:"dated,omitempty"`
	// Notes name what the budgets seem to limit but do not.
	Notes []string `json:"notes,omitempty"`
}

// WeekRow is a part of the week in which the same is allowed.
type WeekRow struct {
	// When is a window such as "Mon-Fri 09:00-18:00". In the last row it is "otherwise" or "always".
	When string `json:"when"`
	// Allowed has a value for each reason: "0", "3", "10%", "min(3,10%)" or "unlimited".
	Allowed []string `json:"allowed"`
	// DecidedBy are the indexes of the budgets that set the row apart.
	DecidedBy []int `json:"decidedBy,omitempty"`
}

// DatedBudget is a budget that does not repeat every week.
type DatedBudget struct {
	Index int `json:"index"`
	// Next are its open and next windows, such as "Fri 1 Jan 2027 00:00 for 24h".
	Next []string `json:"next"`
}

// WeekChange is a part of the week in which a fix changes what is allowed. Old and New are values as in a [WeekRow].
type WeekChange struct {
	When    string   `json:"when"`
	Zone    string   `json:"zone"`
	Reasons []string `json:"reasons"`
	Old     string   `json:"old"`
	New     string   `json:"new"`
}

// CalendarSegment stands in for a [TimelineSegment] if the number of nodes is not known. Nodes is a value as in a [WeekRow].
type CalendarSegment struct {
	NodePool  string      `json:"nodePool"`
	Reason    string      `json:"reason"`
	From      metav1.Time `json:"from"`
	To        metav1.Time `json:"to"`
	Nodes     string      `json:"nodes"`
	DecidedBy []int       `json:"decidedBy,omitempty"`
}

// BudgetEntry is an item of spec.disruption.budgets, as a manifest has it.
type BudgetEntry struct {
	Nodes    string   `json:"nodes"`
	Reasons  []string `json:"reasons,omitzero"`
	Schedule string   `json:"schedule,omitempty"`
	Duration string   `json:"duration,omitempty"`
}

// BudgetsYAML returns budgets as YAML to paste below spec.disruption, or "" if there are none.
func BudgetsYAML(entries []BudgetEntry) string {
	if len(entries) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("budgets:\n")
	for _, e := range entries {
		fmt.Fprintf(&b, "- nodes: %q\n", e.Nodes)
		if e.Reasons != nil {
			reasons := make([]string, len(e.Reasons))
			for i, reason := range e.Reasons {
				reasons[i] = yamlWord(reason)
			}
			fmt.Fprintf(&b, "  reasons: [%s]\n", strings.Join(reasons, ", "))
		}
		if e.Schedule != "" {
			fmt.Fprintf(&b, "  schedule: %q\n", e.Schedule)
		}
		if e.Duration != "" {
			fmt.Fprintf(&b, "  duration: %s\n", yamlWord(e.Duration))
		}
	}
	return b.String()
}

// yamlWord quotes a value unless it has only letters and digits.
func yamlWord(text string) string {
	special := func(r rune) bool {
		isDigit := '0' <= r && r <= '9'
		isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
		return !isDigit && !isLetter
	}
	if text == "" || strings.ContainsFunc(text, special) {
		return strconv.Quote(text)
	}
	return text
}
