package render

import (
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// mostConsumers is how many nodes that consume budgets are named.
const mostConsumers = 20

// budgets are what each NodePool's budgets are, what they come to, and who
// consumes them.
func budgets(pools []report.NodePoolBudgets) []table {
	var out []table
	for _, pool := range pools {
		if pool.Week != nil {
			out = append(out, weekTable(pool).titled("WEEK OF "+Escape(pool.NodePool), "nodes that can be disrupted at once ("+Escape(weekZone(pool.Week))+")"))
		}
		remark := ""
		if pool.Nodes != nil {
			remark = strconv.Itoa(*pool.Nodes) + " counted nodes"
		}
		t := table{keys: 1, columns: []column{{head: "#", figure: true}, {head: "NODES", figure: true}, {head: "SCHEDULE (UTC)"}, {head: "FOR"}, {head: "REASONS"}, {head: "NOW"},
			{head: "CHANGES"}, {head: "WINDOW"}}}
		for _, b := range pool.Budgets {
			t.add(strconv.Itoa(b.Index), Escape(b.Nodes), orNone(Escape(b.Schedule)), orNone(Escape(b.Duration)), reasonList(b.Reasons), budgetNow(b), budgetChange(b), orNone(Escape(b.Window)))
		}
		r := table{keys: 1, columns: []column{{head: "REASON"}, {head: "ALLOWED", figure: true}, {head: "LEFT", figure: true}, {head: "DECIDED BY"}, {head: "UNTIL"}, {head: "THEN", figure: true}}}
		for _, s := range pool.Reasons {
			allowed, left := limitText(s.Allowed), limitText(s.Remaining)
			if s.Value != "" {
				allowed = Escape(s.Value)
			}
			if pool.Nodes == nil {
				left = none
			}
			r.add(Escape(s.Reason), allowed, left, indexes(s.DecidedBy), instant(s.Until), thenText(s.NextChange))
		}
		c := table{keys: 1, columns: []column{{head: "IN USE BY"}, {head: "WHY"}}}
		for _, node := range pool.Consumers[:min(len(pool.Consumers), mostConsumers)] {
			c.add(Escape(node.Node), Escape(strings.Join(node.Why, ", ")))
		}
		if more := len(pool.Consumers) - mostConsumers; more > 0 {
			c.add("and "+strconv.Itoa(more)+" more", "-o json lists them")
		}
		out = append(out, t.titled("DISRUPTION BUDGETS OF "+Escape(pool.NodePool), remark), r, c)
	}
	return out
}

func reasonList(reasons *[]string) string {
	switch {
	case reasons == nil:
		return "all"
	case len(*reasons) == 0:
		return "no reason"
	}
	return Escape(strings.Join(*reasons, ", "))
}

func budgetNow(b report.Budget) string {
	switch {
	case b.Error != "":
		return "invalid"
	case b.Active == nil:
		return absent
	case !*b.Active:
		return "inactive"
	case b.Allowed == nil:
		return Escape(b.Nodes)
	}
	return limitText(b.Allowed)
}

func budgetChange(b report.Budget) string {
	switch {
	case !b.Opens.IsZero():
		return "starts " + rfc3339(b.Opens)
	case !b.Closes.IsZero():
		return "ends " + rfc3339(b.Closes)
	}
	return none
}

func limitText(l *report.Limit) string {
	switch {
	case l == nil:
		return absent
	case l.Unlimited:
		return "unlimited"
	}
	return strconv.FormatUint(l.Value, 10)
}

func thenText(l *report.Limit) string {
	if l == nil {
		return none
	}
	return limitText(l)
}

func instant(t metav1.Time) string {
	if t.IsZero() {
		return none
	}
	return rfc3339(t)
}

func indexes(list []int) string {
	parts := make([]string, 0, len(list))
	for _, i := range list {
		parts = append(parts, "#"+strconv.Itoa(i))
	}
	return orNone(strings.Join(parts, ", "))
}
