package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// summary chooses what the default screen shows of a plan.
type summary struct {
	cluster *scaledown.Cluster
	plan    *report.Plan
	// pools are the names that the user asked about, if any.
	pools []string
	gaps  []report.Gap
	// activity are the findings on what is happening to the pools.
	activity []check.Finding
	// onlyOthersShrink is set if the forecast removes no node of the pools that the user asked about, but some of others.
	onlyOthersShrink bool
}

// Summarize sets the action and the default screen of a finished plan. pools are the names that the user asked about, resolved
// are their names in the plan, and activity has the findings on what is happening to them.
func Summarize(c *scaledown.Cluster, plan *report.Plan, pools, resolved []string, gaps []report.Gap, activity []check.Finding) {
	s := summary{cluster: c, plan: plan, pools: pools, gaps: gaps, activity: activity}
	s.onlyOthersShrink = len(pools) > 0 && len(plan.Forecast) > 0 && len(scaledown.StepsOfPools(plan.Forecast, resolved)) == 0
	out := &screen.Screen{Facts: s.facts(), Evidence: s.evidence(), EvidenceInFull: s.evidence()}
	out.Title, out.Headline = s.verdict()
	plan.Action, out.Action = s.action()
	maxNotes := screen.MaxAsides
	if len(plan.Steps) > 0 {
		out.Table = firstSteps(plan)
		if warning := stepWarning(plan.Steps[:len(out.Table.Rows)]); !warning.IsEmpty() {
			out.Action = append(out.Action, warning)
			maxNotes-- // the warning takes the place of a note
		}
	} else if s.leadsWithForecast() {
		out.Table = compose.ShortForecast(plan.Forecast).First(screen.MaxTableRows)
		out.More = "more in -o wide"
	} else if len(plan.Kept) > 0 && !s.onlyOthersShrink {
		out.Table = keptTable(s.plan.Kept)
		out.More = "more in -o wide"
	}
	if slices.ContainsFunc(out.Action, func(row screen.Row) bool { return row.Label == screen.Instead }) {
		maxNotes--
	}
	notes := s.notes()
	out.Notes = append(notes[:min(len(notes), maxNotes)], s.otherProblems()...)
	if len(notes) > maxNotes {
		out.More = "more in -o wide"
	}
	plan.Screen = out
}

// verdict returns the title and headline of the plan. The saving of configuration changes comes first, because they need no workload
// owner's consent.
func (s summary) verdict() (title, headline string) {
	plan := s.plan
	switch {
	case plan.Settled == nil:
		return "No forecast is possible", ""
	case len(plan.Steps) > 0:
		return savingsVerdict(plan)
	case s.leadsWithTurnover():
		return "High turnover", turnoverPools(plan.Turnover)
	case s.leadsWithForecast():
		return "The autoscaler " + scaledown.RemovalsText(plan.Forecast, plan.Now.Nodes) + " by itself", scaledown.StartText(plan.Forecast[0])
	}
	if s.onlyOthersShrink {
		return "No change was found that frees a node of " + check.JoinFirstFew(s.pools) + " now", ""
	}
	return "No change was found that frees a node now", ""
}

// savingsVerdict returns the title and headline of a plan with steps: what the configuration changes save, and what the steps that need a
// workload's owner add.
func savingsVerdict(plan *report.Plan) (title, headline string) {
	settings := slices.IndexFunc(plan.Steps, func(step report.PlanStep) bool { return step.NeedsOwner })
	if settings < 0 {
		settings = len(plan.Steps)
	}
	owners := len(plan.Steps) - settings
	if settings == 0 {
		return check.Plural(owners, "step") + check.Verb(owners, " saves ", " save ") + partOfCost(*plan.OwnersSave, plan.Now) + ", if the workloads' owners agree", ""
	}
	title = check.Plural(settings, "configuration change") + check.Verb(settings, " saves ", " save ") + partOfCost(*plan.SettingsSave, plan.Now)
	switch owners {
	case 0:
		return title, ""
	case 1:
		headline = fmt.Sprintf("step %d saves", len(plan.Steps))
	default:
		headline = fmt.Sprintf("steps %d-%d save", settings+1, len(plan.Steps))
	}
	return title, headline + " another " + compose.CostPerMonth(*plan.OwnersSave) + ", and " + check.Verb(owners, "needs", "need") + " the workloads' owners"
}

// partOfCost returns "$5 of $20/month", or without prices "4 of 16 CPUs".
func partOfCost(part, whole report.PlanSize) string {
	if !compose.IsPriced(whole) {
		return strconv.FormatFloat(part.CPUs, 'f', -1, 64) + " of " + compose.Cost(whole)
	}
	return compose.Cost(part) + " of " + compose.CostPerMonth(whole)
}

// facts returns the fact rows of the screen: the size of the pools, and either the saving from waiting or the usage of the requests.
func (s summary) facts() []screen.Row {
	if s.plan.Settled == nil && s.plan.Now.Nodes == 0 { // the nodes could not be counted
		return nil
	}
	facts := []screen.Row{screen.Nodes.Row(s.sizesText())}
	usage := compose.PlanUsage(s.plan.Requests)
	activity, _ := s.mainActivity()
	switch {
	case activity != nil && len(s.plan.Steps) == 0:
		return append(facts, screen.Detail.Row(activity.Summary))
	case !lastDue(s.plan.Steps).IsZero():
		return append(facts, screen.When.Row(dueText(s.cluster, lastDue(s.plan.Steps))))
	case len(s.plan.Later) > 0 && !s.onlyWaits():
		return append(facts, screen.When.Row(s.laterText()))
	case s.leadsWithForecast() && !s.onlyWaits() && len(s.plan.Kept) > 0:
		return append(facts, screen.Detail.Row(stayText(s.plan)))
	case usage != "" && len(s.plan.Steps) <= screen.MaxTableRows:
		return append(facts, screen.Usage.Row(s.namedPoolsPrefix()+usage))
	}
	return facts
}

// namedPoolsPrefix introduces a figure of the pools that the user named, with their size. It is "" unless there are other pools.
func (s summary) namedPoolsPrefix() string {
	var names []string
	nodes := 0
	for _, pool := range s.plan.Pools {
		if slices.Contains(s.pools, pool.Name) {
			names = append(names, pool.Name)
			nodes += pool.Now.Nodes
		}
	}
	if len(names) == 0 || len(names) == len(s.plan.Pools) {
		return ""
	}
	return fmt.Sprintf("%s alone (%s): ", screen.Abbreviate(names), check.Plural(nodes, "node"))
}

// lastDue returns the time until which timers delay any of the steps, or the zero time.
func lastDue(steps []report.PlanStep) (last time.Time) {
	for _, step := range steps {
		if step.Due != nil && step.Due.After(last) {
			last = step.Due.Time
		}
	}
	return last
}

// sizesText gives the nodes now, without a change, and after the steps. It counts all pools, even if the user named some.
func (s summary) sizesText() string {
	plan := s.plan
	now := sizeText(plan.Now)
	first := "now"
	if len(plan.Steps) > 0 { // the title has the cost
		now = strconv.Itoa(plan.Now.Nodes) + " now"
		first = "soon"
	}
	if s.namedPoolsPrefix() != "" {
		now = "all " + check.Plural(len(plan.Pools), "pool") + ": " + now
	} else if len(plan.Pools) > 1 && (len(s.pools) > 0 || len(plan.Steps) == 0) {
		now += " in " + check.Plural(len(plan.Pools), "pool")
	}
	parts := []string{now}
	switch {
	case plan.Settled == nil:
		return now
	case len(plan.Steps) > 0 && sizeText(*plan.Baseline) != sizeText(*plan.Settled): // the savings count from there
		parts = append(parts, sizeText(*plan.Baseline)+" with no change")
	case len(plan.Later) > 0 && plan.Settled.Nodes != plan.Now.Nodes:
		later := plan.Later[len(plan.Later)-1]
		parts = append(parts, fmt.Sprintf("with no change, %d %s and %d from %s", plan.Settled.Nodes, first, later.Settled.Nodes, s.cluster.Clock(later.At.Time)))
	case sizeText(*plan.Settled) != sizeText(plan.Now):
		parts = append(parts, sizeText(*plan.Settled)+" with no change")
	case len(plan.Steps) == 0 && !s.expectsRemovalNow():
		parts = append(parts, "no removal expected now")
	}
	if steps := len(plan.Steps); steps > 0 {
		after := plan.Steps[steps-1].After
		parts = append(parts, sizeText(after)+check.Verb(steps, " after the step", " after all steps"))
		if after.Nodes == 0 {
			parts = append(parts, "the pods fit on nodes that are not autoscaled")
		}
	}
	return strings.Join(parts, "; ")
}

// expectsRemovalNow reports whether the forecast starts at once, or Karpenter has announced a consolidation.
func (s summary) expectsRemovalNow() bool {
	startsNow := len(s.plan.Forecast) > 0 && s.plan.Forecast[0].From.IsZero()
	return startsNow || check.Has(s.activity, report.ProbablyRemovable)
}

func sizeText(size report.PlanSize) string {
	if size.Nodes == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%s)", size.Nodes, compose.CostPerMonth(size))
}

// laterText describes the smallest size that the pools reach by waiting.
func (s summary) laterText() string {
	later := s.plan.Later[len(s.plan.Later)-1]
	return fmt.Sprintf("With no change, %s (%s) %s from %s, when %s.", check.Plural(later.Settled.Nodes, "node"), compose.CostPerMonth(later.Settled),
		check.Verb(later.Settled.Nodes, "remains", "remain"), s.cluster.Clock(later.At.Time), later.Summary)
}

// firstSteps returns a table of the steps that fit on the screen, with a count of the others.
func firstSteps(plan *report.Plan) *screen.Table {
	const (
		maxChanges   = 2
		maxLines     = 10
		cellsPerLine = 43 // of the column CHANGE, at 80 columns
	)
	table := compose.PlanSteps(plan, maxChanges)
	lines := 0
	for i, cells := range table.Rows {
		changeText := cells[1]
		lines += 1 + len(changeText)/(cellsPerLine+1) // a long text wraps
		// The last row may exceed the limit by one line, because the count of omitted steps would need that line too.
		replacesCount := i == len(table.Rows)-1 && lines == maxLines+1
		if lines > maxLines && i > 0 && !replacesCount {
			table.Omitted = len(table.Rows) - i
			table.Rows = table.Rows[:i]
			break
		}
	}
	return &table
}

// keptTable lists why nodes stay, with one row for each reason.
func keptTable(kept []report.PlanKept) *screen.Table {
	const maxLines = 4
	kept = slices.Clone(kept)
	slices.SortStableFunc(kept, func(left, right report.PlanKept) int { return right.NodesOfReason - left.NodesOfReason })
	objects := map[report.Reason]map[string]bool{}
	var firsts []report.PlanKept
	for _, cause := range kept {
		if objects[cause.Reason] == nil {
			objects[cause.Reason] = map[string]bool{}
			firsts = append(firsts, cause)
		}
		objects[cause.Reason][cause.Key] = true
	}
	table := screen.Table{Noun: "cause", Columns: []screen.Column{{Head: "NODES", Right: true}, {Head: "KEPT BY"}}}
	for _, cause := range firsts {
		table.Add(strconv.Itoa(cause.NodesOfReason), keptText(cause, len(objects[cause.Reason])-1))
	}
	return table.First(maxLines)
}

// stayText says how many nodes stay once the others have gone, and gives their most common cause.
func stayText(plan *report.Plan) string {
	remaining := plan.Baseline.Nodes
	if steps := len(plan.Steps); steps > 0 {
		remaining = plan.Steps[steps-1].After.Nodes
	}
	cause := plan.Kept[0]
	share := ""
	if cause.Nodes < remaining {
		share = fmt.Sprintf("for %d of them, ", cause.Nodes)
	}
	return fmt.Sprintf("%s then %s; %s%s", check.Plural(remaining, "node"), check.Verb(remaining, "stays", "stay"), share, keptText(cause, 0))
}

func keptText(cause report.PlanKept, otherObjects int) string {
	text := cause.Summary + ": " + cause.Key
	switch {
	case otherObjects > 0:
		return text + " and " + check.Plural(otherObjects, "other")
	case cause.Detail != "":
		return text + " (" + cause.Detail + ")"
	}
	return text
}

// evidence returns the text of the Evidence row: what the forecast is based on, and its limits.
func (s summary) evidence() string {
	if s.plan.Settled == nil {
		return "none"
	}
	parts := []string{"simulated at current requests"}
	if s.plan.Usage != "" {
		parts[0] = "simulated"
	}
	if requests := s.plan.Requests; requests != nil && requests.Used == nil {
		parts = append(parts, "usage was not read")
	}
	if s.plan.Estimated {
		parts = append(parts, "new node sizes are estimated")
	}
	if len(s.pools) > 0 && len(s.plan.Pools) > 1 {
		parts = append(parts, "only changes for "+check.JoinFirstFew(s.pools)+" were tried")
	}
	return strings.Join(parts, "; ")
}
