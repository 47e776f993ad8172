package render

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writeFilesPlan writes the report of plan -f.
func writeFilesPlan(w io.Writer, r report.Report, s Style, wide bool) error {
	if wide {
		return planWide(r, s).flush(w)
	}
	var p *page
	for _, room := range planRooms {
		p = planScreen(r, s, room)
		if strings.Count(p.out.String(), "\n") <= maxPlanLines {
			break
		}
	}
	return p.flush(w)
}

// maxPlanLines leave a line of a screen for the prompt.
const maxPlanLines = 23

// planRoom is how much a screen shows: the changes of a step, the idle workloads, and the warnings of a kind.
type planRoom struct {
	pools, blanks                bool
	changes, workloads, warnings int
}

var (
	planRooms = []planRoom{{true, true, 5, 5, 4}, {false, true, 5, 5, 4}, {false, true, 3, 3, 3}, {false, false, 3, 3, 3}, {false, false, 3, 2, 3}}
	planAll   = planRoom{true, true, math.MaxInt, math.MaxInt, math.MaxInt}
)

func planScreen(r report.Report, s Style, room planRoom) *page {
	p := planTables(r, s, room)
	for _, line := range append(planWarnings(r, room.warnings), planGaps(r)...) {
		p.labelled(0, "Warning:", len("Warning: "), p.palette.doubtful, line)
	}
	switch plan := r.Plan; {
	case len(plan.Steps) > 0 && plan.Applied == nil:
		p.prose(0, p.palette.faint, planBasis(plan)+" Commands: -o wide or -o patch")
	case len(plan.Kept) > 0:
		p.prose(0, p.palette.faint, planBasis(plan)+" Why nodes stay: -o wide")
	case plan.Settled != nil:
		p.prose(0, p.palette.faint, planBasis(plan))
	}
	p.incomplete(r, false)
	return p
}

func planTables(r report.Report, s Style, room planRoom) *page {
	p := answerPage(s)
	plan := r.Plan
	wide := room == planAll
	paragraph := func(lines []string, t table) {
		if len(lines)+len(t.rows) > 0 && room.blanks {
			p.blank()
		}
		for _, line := range lines {
			p.prose(0, p.palette.plain, line)
		}
		if len(t.rows) > 0 {
			p.block(0, t, 1)
		}
	}
	p.prose(0, p.palette.strong, planHeadline(r))
	for _, line := range planOutlook(r) {
		p.prose(0, p.palette.plain, line)
	}
	if len(plan.Pools) > 1 && room.pools {
		paragraph(nil, planPools(plan))
	}
	paragraph(nil, planSteps(plan, p.style.Width, room.changes))
	if room.blanks {
		p.blank()
	}
	for _, line := range planResult(r, wide) {
		p.prose(0, p.palette.plain, line)
	}
	return &p
}

func planWide(r report.Report, s Style) *page {
	p := planTables(r, s, planAll)
	plan := r.Plan
	p.incomplete(r, true)
	for _, line := range planWarnings(r, planAll.warnings) {
		p.labelled(0, "Warning:", len("Warning: "), p.palette.doubtful, line)
	}
	for i, step := range plan.Steps {
		if step.Command+step.YAML == "" {
			continue
		}
		p.section(fmt.Sprint("STEP ", i+1), "")
		if len(step.Requests) > 0 {
			p.block(2, planLowered(step), 1)
		}
		for _, line := range append(commandLines(step.Command, p.style.commandWidth(2)), strings.Split(ManualBlock(step), "\n")...) {
			p.line(2, p.palette.command, Escape(line))
		}
		for line := range strings.Lines(BudgetsBlock(step)) {
			p.line(2, p.palette.plain, Escape(strings.TrimSuffix(line, "\n")))
		}
		p.undo(2, len("Undo")+gap, step.Undo)
	}
	if len(plan.Kept) > 0 {
		p.section("NODES THAT STAY", "a node counts for each of its blockers")
		p.block(2, planKept(plan), 0)
	}
	p.gaps(r.Gaps)
	p.priceFile(r.PriceFile)
	return p
}

func planHeadline(r report.Report) string {
	if r.Plan.Applied != nil {
		return changeOf(r).headline
	}
	return planSaving(r.Plan)
}

// planSaving is the total saving, or without steps the forecast.
func planSaving(plan *report.Plan) string {
	if plan.Saves == nil || len(plan.Steps) == 0 {
		return planForecast(plan)
	}
	amount := strings.TrimPrefix(compose.Cost(*plan.Saves), "-")
	after := planSize(plan.Steps[len(plan.Steps)-1].After)
	if plan.Saves.HourlyCost != nil || plan.Saves.PricedCost != nil {
		amount += "/month"
	}
	share := 0.0
	if plan.SavesShare != nil {
		share = *plan.SavesShare
		amount += " (" + planShare(share) + ")"
	}
	switch {
	case keepsSize(plan):
		return fmt.Sprintf("The total stays at %s.", after)
	case share > 0:
		return fmt.Sprintf("The change saves %s and leaves %s.", amount, after)
	case share < 0, plan.SavesShare == nil && plan.Saves.CPUs < 0:
		return fmt.Sprintf("The change adds %s and leads to %s.", amount, after)
	}
	return fmt.Sprintf("The change saves nothing and leaves %s.", after)
}

// keepsSize reports whether the nodes and their cost stay as they are, with or without the -f files.
func keepsSize(plan *report.Plan) bool {
	if plan.Applied == nil || plan.Settled == nil || len(plan.Steps) == 0 {
		return false
	}
	now := planSize(plan.Now)
	return planSize(*plan.Settled) == now && planSize(plan.Steps[len(plan.Steps)-1].After) == now
}

// planOutlook is what happens without a change, as far as the headline does not say it.
func planOutlook(r report.Report) (lines []string) {
	plan := r.Plan
	if plan.Applied != nil {
		lines = changeOf(r).details
	}
	if plan.Saves != nil && len(plan.Steps) > 0 && !keepsSize(plan) {
		lines = append(lines, "Now: "+planForecast(plan))
		if removesAll := plan.Applied == nil && plan.Steps[len(plan.Steps)-1].After.Nodes == 0; removesAll {
			lines = append(lines, "Only autoscaled nodes are counted. Their pods fit on the other nodes.")
		}
	}
	return slices.Concat(lines, planTurnover(plan, r.Connection), planLater(plan))
}

func planForecast(plan *report.Plan) string {
	now := planSize(plan.Now)
	switch {
	case plan.Settled == nil:
		return now + ". No forecast is possible."
	case planSize(*plan.Settled) == now && len(plan.Later) > 0:
		return now + ". No removal is expected now."
	case planSize(*plan.Settled) == now:
		return now + ". With no change it stays that way."
	}
	return now + ". With no change, the autoscaler reaches " + planSize(*plan.Settled) + "."
}

func planLater(plan *report.Plan) (lines []string) {
	for _, l := range plan.Later {
		lines = append(lines, fmt.Sprintf("At %s, when %s: %s.", rfc3339(l.At), l.Summary, planSize(l.Settled)))
	}
	return lines
}

var planRisks = map[report.Risk]string{report.PodsMove: "pods move", report.ClusterSetting: "all pools", report.LowerRequests: "requests",
	report.Scheduling: "scheduling", report.NewPDB: "new PDB", report.WeakerPDB: "weaker PDB", report.Downtime: "downtime", report.Protection: "evictions", report.Interruptions: "spot"}

// planSteps moves the action of a change to a line of its own where the table would be wider than width. A step shows up to
// maxChanges changes.
func planSteps(plan *report.Plan, width, maxChanges int) table {
	const others = len("STEP  ") + len("  NODES  SAVES/MO  weaker PDB")
	saves := "SAVES/MO"
	if plan.Now.HourlyCost == nil && plan.Now.PricedCost == nil {
		saves = "SAVES"
	}
	t := table{gap: 2, columns: []column{{head: "STEP"}, {head: "CHANGE"}, {head: "NODES", figure: true}, {head: saves, figure: true}, {head: "RISK"}}}
	for i, step := range plan.Steps {
		nodes := "0"
		if step.Saves.Nodes != 0 {
			nodes = fmt.Sprintf("%+d", -step.Saves.Nodes)
		}
		var lines []string
		changes := step.Changes
		if len(changes) > maxChanges {
			changes = append(slices.Clip(changes[:maxChanges-1]), fmt.Sprintf("%d more (-o wide)", len(changes)-maxChanges+1))
		}
		for j, text := range changes {
			text = Escape(text)
			if j > 0 {
				text = "and " + text
			}
			if target, action, ok := strings.Cut(text, ": "); ok && len(text) > width-others {
				lines = append(lines, wrap(target+":", max(minTextCells, width-others))...)
				for _, part := range wrap(action, max(minTextCells, width-others-gap)) {
					lines = append(lines, "  "+part)
				}
				continue
			}
			lines = append(lines, text)
		}
		for j, line := range lines {
			if j == 0 {
				t.add(strconv.Itoa(i+1), line, nodes, compose.Cost(step.Saves), planRisks[step.Risk])
			} else {
				t.add("", line)
			}
		}
	}
	if plan.Applied != nil { // the headline says whether pods move
		t.columns = t.columns[:len(t.columns)-1]
		for i, row := range t.rows {
			t.rows[i] = row[:min(len(row), len(t.columns))]
		}
	}
	return t
}

func planSome(names []string) string {
	const maxNamed = 3
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return strings.Join(names, ", ")
}

func planBasis(plan *report.Plan) string {
	basis := "Simulated at current requests"
	if plan.Applied != nil || plan.Usage != "" {
		basis = "Simulated"
	}
	if plan.Estimated {
		basis += "; new node sizes estimated"
	}
	return basis + "."
}

func planResult(r report.Report, withBasis bool) (lines []string) {
	plan := r.Plan
	if plan.Settled != nil && len(plan.Steps) == 0 {
		switch {
		case len(plan.Turnover) == 0 && len(plan.Later) > 0:
			lines = append(lines, "Nothing to do but wait: no fix was found that frees a node sooner.")
		case len(plan.Turnover) == 0 && plan.Settled.Nodes < plan.Now.Nodes:
			lines = append(lines, "No fix was found that frees a further node now.")
		case len(plan.Turnover) == 0:
			lines = append(lines, "No fix was found that frees a node now.")
		case len(plan.Turnover) < len(plan.Pools) && r.Metadata.Name == "":
			lines = append(lines, "No fix was found that frees a node of another pool now.")
		}
	}
	if plan.Settled != nil && withBasis {
		lines = append(lines, planBasis(plan))
	}
	if r.Metadata.Name != "" {
		lines = append(lines, "Only changes for "+r.Metadata.Name+" were tried. Totals are of all pools.")
	}
	if len(plan.NoSaving) > 0 {
		lines = append(lines, "Removing the protection of "+planSome(plan.NoSaving)+" would not free another node.")
	}
	if len(plan.Later) > 0 {
		lines = append(lines, "To plan for a later time, add --at "+rfc3339(plan.Later[len(plan.Later)-1].At)+".")
	}
	if plan.Bounded {
		lines = append(lines, "The search stopped at its limit. Run it again after these steps, or for one pool.")
	}
	return lines
}

func planShare(share float64) string {
	return strconv.FormatFloat(math.Abs(share)*100, 'f', 0, 64) + "%"
}

// filesPlanText is [View.Plan] for plan -f.
func filesPlanText(r report.Report) PlanText {
	return PlanText{Headline: planHeadline(r), Later: planOutlook(r), Result: planResult(r, true), Warnings: planWarnings(r, planAll.warnings),
		Steps: exportedAs("Steps", planSteps(r.Plan, math.MaxInt, planAll.changes))}
}
