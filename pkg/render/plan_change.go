package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planChange is the start of the report on -f files: the consequence, then what moves or holds it up, then the cost.
type planChange struct {
	headline string
	details  []string
	// warnings are those that the headline does not have.
	warnings []string
}

func changeOf(r report.Report) (c planChange) {
	a := r.Plan.Applied
	step := r.Plan.Steps[0]
	var harms []string
	if len(a.Pending) > 0 {
		harms = append(harms, fmt.Sprintf("%s would stay Pending: %s.", planCount(len(a.Pending), "pod"), planSome(a.Pending)))
	}
	for _, caution := range step.Warnings {
		if caution.Kind == report.CautionAvailability {
			harms = append(harms, caution.Text)
		} else {
			c.warnings = append(c.warnings, caution.Text)
		}
	}
	cost := []string{planSaving(r.Plan)}
	switch {
	case len(a.Drift) > 0:
		c.headline = driftHeadline(a.Drift, "replaces", "drifts", r)
	case len(a.MayDrift) > 0:
		c.headline = driftHeadline(a.MayDrift, "may replace", "may drift", r)
	case len(harms) > 0:
		c.headline = harms[0]
		harms = harms[1:]
	case r.Plan.Severity == report.Warning:
		c.headline = cost[0]
		cost = nil
	case len(r.Incomplete) > 0:
		c.headline = "This change was not fully checked" + uncheckedNames(a.Unchecked) + "."
	case len(step.Changes) == 0:
		c.headline = "Nothing in these files concerns nodes or resources."
	default:
		c.headline = "This change drifts no node and adds no problem."
	}
	several := len(a.Drift)+len(a.MayDrift) > 1
	for _, d := range a.Drift {
		c.details = append(c.details, driftDetails(d, true, several, r))
	}
	for _, d := range a.MayDrift {
		c.details = append(c.details, driftDetails(d, false, several, r))
	}
	c.details = slices.Concat(c.details, cost)
	c.warnings = slices.Concat(harms, c.warnings)
	return c
}

func uncheckedNames(unchecked []report.PlanUnchecked) string {
	var names []string
	for _, u := range unchecked {
		names = appendNew(names, u.Object)
	}
	if len(names) == 0 {
		return ""
	}
	return ": " + planSome(names)
}

// driftHeadline uses the verb replaces unless some of the nodes would stay.
func driftHeadline(all []report.PlanDrift, replaces, drifts string, r report.Report) string {
	var pools []string
	nodes := 0
	verb := replaces
	for _, d := range all {
		nodes = nodes + len(d.Nodes)
		pools = append(pools, d.NodePool)
		if d.AtOnce == 0 || d.Held > 0 || stuck(d, r) > 0 {
			verb = drifts
		}
	}
	if len(all) > 1 {
		return fmt.Sprintf("This change %s %s of NodePools %s.", verb, planCount(nodes, "node"), planSome(pools))
	}
	text := fmt.Sprintf("This change %s %s of NodePool %s", verb, planCount(nodes, "node"), pools[0])
	switch d := all[0]; {
	case d.AtOnce == 0:
		text += ", and its budgets allow no replacement within a week"
	case d.Held < len(d.Nodes):
		text += ", " + driftPace(d, r)
	}
	return text + "."
}

func driftPace(d report.PlanDrift, r report.Report) string {
	if !d.Starts.After(r.ObservedAt.Time) {
		return fmt.Sprintf("%d at a time, starting immediately", d.AtOnce)
	}
	return fmt.Sprintf("%d at a time, from %s", d.AtOnce, d.Starts.In(time.UTC).Format("Mon 15:04 UTC"))
}

// stuck counts the nodes that the simulation did not replace, although their budgets are open and nothing protects them.
func stuck(d report.PlanDrift, r report.Report) int {
	if d.AtOnce == 0 || d.Starts.After(r.ObservedAt.Time) {
		return 0
	}
	return max(d.Remaining-d.Held, 0)
}

func driftDetails(d report.PlanDrift, certain, severalPools bool, r report.Report) string {
	var causes []string
	if len(d.Fields) > 0 {
		causes = append(causes, strings.Join(d.Fields, ", ")+" in the NodePool's template")
	}
	if d.NodeClass != "" {
		causes = append(causes, strings.Join(d.NodeClassFields, ", ")+" in "+d.NodeClass)
	}
	verb := "would drift"
	if !certain {
		verb = "may drift"
	}
	var sentences []string
	// For one pool, the headline has the count and the pace.
	if severalPools {
		switch text := fmt.Sprintf("NodePool %s: %s %s", d.NodePool, planCount(len(d.Nodes), "node"), verb); {
		case d.AtOnce == 0:
			sentences = []string{text + ".", "Its budgets allow no replacement within a week."}
		case d.Held < len(d.Nodes):
			sentences = []string{text + ", " + driftPace(d, r) + "."}
		default:
			sentences = []string{text + "."}
		}
	}
	sentences = append(sentences, "The cause is the change to "+strings.Join(causes, " and ")+".")
	if !certain {
		sentences = append(sentences, "Only the cloud provider knows what the new terms select.")
	}
	if len(d.Moves) > 0 && d.AtOnce > 0 {
		sentences = append(sentences, "Pods of "+planSome(d.Moves)+" would move.")
	}
	if d.Held > 0 {
		sentences = append(sentences, fmt.Sprintf("%s cannot be replaced: %s.", planCount(d.Held, "node"), planSome(d.HeldBy)))
	}
	if n := stuck(d, r); n > 0 {
		sentences = append(sentences, fmt.Sprintf("The simulation found no replacement for %s.", planCount(n, "node")))
	}
	return strings.Join(sentences, " ")
}
