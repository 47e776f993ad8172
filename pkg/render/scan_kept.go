package render

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxKeptRows is how many objects that keep nodes fill a screen; -o wide has the others.
const maxKeptRows = 10

// keptRow is one object to edit, with all of its causes.
type keptRow struct {
	pool, object string
	causes       []string
	codes        []report.Code
	nodes        int
	saves        *report.PlanSize
}

// keptRows has the largest saving first, and then the most nodes.
func keptRows(rows []report.ScanRow) (out []*keptRow) {
	byObject := map[[2]string]*keptRow{}
	for _, row := range rows {
		for _, b := range row.KeptBy {
			key := [2]string{b.Pool, cmp.Or(b.Object, b.Summary)}
			if byObject[key] == nil {
				byObject[key] = &keptRow{pool: b.Pool, object: b.Object}
				out = append(out, byObject[key])
			}
			k := byObject[key]
			k.nodes = max(k.nodes, b.Nodes)
			k.saves = cmp.Or(k.saves, b.Saves)
			if !slices.Contains(k.codes, b.Code) {
				k.codes = append(k.codes, b.Code)
				k.causes = append(k.causes, b.Summary)
			}
		}
	}
	amounts := func(k *keptRow) (dollars, cpus float64) {
		if k.saves == nil {
			return 0, 0
		}
		return *cmp.Or(k.saves.HourlyCost, k.saves.PricedCost, new(0.0)), k.saves.CPUs
	}
	slices.SortStableFunc(out, func(left, right *keptRow) int {
		dollarsA, cpusA := amounts(left)
		dollarsB, cpusB := amounts(right)
		return cmp.Or(cmp.Compare(dollarsB, dollarsA), cmp.Compare(cpusB, cpusA), right.nodes-left.nodes)
	})
	return out
}

// keptBy writes the scale-down rows of a scan, one for each object to edit.
func (p *page) keptBy(r report.Report) {
	rows := keptRows(r.Scan.Rows)
	if len(rows) == 0 {
		return
	}
	t := table{gap: gap, columns: []column{{head: "POOL"}, {head: "NODES", figure: true}, {head: "SAVES", figure: true}, {head: "KEPT BY"}}}
	shown := rows
	poolCells := len("POOL")
	if p.style.Width > 0 {
		shown = rows[:min(len(rows), maxKeptRows)]
	}
	for _, k := range shown {
		poolCells = max(poolCells, lipgloss.Width(Escape(k.pool)))
	}
	for _, k := range shown {
		saves := none
		if k.saves != nil {
			saves = strings.Replace(monthlyOrCPUs(*k.saves), "/month", "/mo", 1)
		}
		const figureCells = len("  NODES  $10,000/mo  ")
		for i, line := range wrap(Escape(firstOf(k.causes)), max(p.style.Width-poolCells-figureCells, 2*minTextCells)) {
			if i == 0 {
				t.add(Escape(k.pool), strconv.Itoa(k.nodes), saves, line)
			} else {
				t.add("", "", "", line)
			}
		}
	}
	p.block(0, t, 0)
	if more := len(rows) - len(shown); more > 0 {
		p.line(0, p.palette.plain, countOf(more, "more row")+": use -o wide")
	}
	p.prose(0, p.palette.faint, "Savings are simulated in the order of each pool's plan. For the steps, run:")
	writeCommand(p, r.Connection.Apply(change.Plugin("plan", rows[0].pool).String()))
	p.blank()
}
