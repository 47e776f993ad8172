package render

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxPoolCauses is how many causes the answer about a NodePool lists.
const maxPoolCauses = 4

// poolCauses lists why the nodes of a NodePool stay, where the headline does not say it all. It reports whether it wrote anything.
func (p *page) poolCauses(r report.Report) bool {
	if r.Pool == nil || len(r.Pool.Causes) == 0 || headlineHasOnlyCause(r) {
		return false
	}
	const width = len("NODES")
	p.blank()
	p.line(2, p.palette.strong, causesHeading(r.Pool))
	causes := r.Pool.Causes
	if len(causes) > maxPoolCauses {
		causes = causes[:maxPoolCauses-1]
	}
	for _, c := range causes {
		p.hanging(pad(strconv.Itoa(c.Nodes), width, true)+"  ", Escape(c.Summary))
	}
	if more := len(r.Pool.Causes) - len(causes); more > 0 {
		p.hanging(strings.Repeat(" ", width+2), countOf(more, "more cause")+": add -o wide")
	}
	return true
}

// nodeBlockers lists the blockers of a node that has several, with what ends each. It reports whether it wrote anything.
func (p *page) nodeBlockers(r report.Report) bool {
	if r.Consolidation == nil || len(r.Consolidation.BlockedBy) < 2 {
		return false
	}
	const (
		maxListed    = 8
		maxNameCells = 50
	)
	all := r.Consolidation.BlockedBy
	column := len("BLOCKED BY")
	shown := all[:min(len(all), maxListed)]
	for _, b := range shown {
		column = min(max(column, lipgloss.Width(Escape(b.Summary))), maxNameCells, max(p.style.Width/2+10, minTextCells))
	}
	p.blank()
	p.line(2, p.palette.strong, pad("BLOCKED BY", column+gap, false)+"ENDS WHEN")
	for _, b := range shown {
		names := wrap(Escape(b.Summary), column)
		ends := wrap(Escape(b.Ends), max(p.style.Width-2-column-gap, minTextCells))
		for i := range max(len(names), len(ends)) {
			names = append(names, "")
			ends = append(ends, "")
			if i > 0 && names[i] != "" {
				names[i] = " " + names[i]
			}
			p.line(2, p.palette.plain, pad(names[i], column+gap, false)+ends[i])
		}
	}
	if more := len(all) - len(shown); more > 0 {
		p.line(2, p.palette.plain, countOf(more, "more blocker")+": add -o wide")
	}
	return true
}

// causesHeading explains rows that add up to more nodes than the pool has.
func causesHeading(pool *report.PoolSummary) string {
	const heading = "NODES  KEPT BY"
	listed := 0
	for _, c := range pool.Causes {
		listed += c.Nodes
	}
	if listed > pool.Now.Nodes {
		return heading + " (rows overlap)"
	}
	return heading
}

// headlineHasOnlyCause reports whether the pool has a single cause, which the answer already states for the whole NodePool.
func headlineHasOnlyCause(r report.Report) bool {
	return len(r.Pool.Causes) == 1 && r.Findings[r.LeadIndex()].Subject.Kind == "NodePool" && r.Pool.Causes[0].Code == r.Answer.Code
}

func (p *page) nextPlan(r report.Report) {
	p.labelled(2, "Next", labelCells, p.palette.plain, r.Connection.Apply(change.Plugin("plan", r.Metadata.Name).String()))
}

// consolidation are the tables of a NodePool's causes and nodes, or the row of one node.
func consolidation(r report.Report) []table {
	if r.Pool == nil {
		if r.Consolidation == nil {
			return nil
		}
		return []table{nodeVerdicts([]report.NodeVerdict{*r.Consolidation})}
	}
	causes := table{title: "WHY NODES STAY", remark: "a node counts for each of its blockers", keys: 1,
		columns: []column{{head: "CAUSE"}, {head: "NODES", figure: true}, {head: "NEEDED ANYWAY", figure: true}}}
	for _, c := range r.Pool.Causes {
		needed := none
		if c.Needed > 0 {
			needed = strconv.Itoa(c.Needed)
		}
		causes.add(Escape(c.Summary), strconv.Itoa(c.Nodes), needed)
	}
	return []table{causes, nodeVerdicts(r.Pool.Nodes)}
}

func nodeVerdicts(nodes []report.NodeVerdict) table {
	t := table{title: "CONSOLIDATION", remark: "each node simulated alone", keys: 1, columns: []column{{head: "NODE"}, {head: "TYPE"},
		{head: "CPU REQ", figure: true}, {head: "CPU USED", figure: true}, {head: "MEM REQ", figure: true}, {head: "MEM USED", figure: true},
		{head: "COST/MO", figure: true}, {head: "SAVES/MO", figure: true}, {head: "VERDICT"}, {head: "DETAIL"}}}
	share := func(amount *int64, of report.NodeUse) string {
		if amount == nil || of.Allocatable <= 0 {
			return absent
		}
		return fmt.Sprintf("%.0f%%", 100*float64(*amount)/float64(of.Allocatable))
	}
	money := func(hourly *float64, without string) string {
		if hourly == nil {
			return without
		}
		return monthly(*hourly)
	}
	for _, n := range nodes {
		t.add(Escape(n.Name), Escape(strings.TrimSpace(n.InstanceType+" "+n.CapacityType)), share(&n.CPU.Requested, n.CPU), share(n.CPU.Used, n.CPU),
			share(&n.Memory.Requested, n.Memory), share(n.Memory.Used, n.Memory), money(n.HourlyCost, absent), money(n.HourlySaving, none), Escape(string(n.Verdict)), Escape(verdictDetail(n)))
	}
	return t
}

func verdictDetail(n report.NodeVerdict) string {
	var parts []string
	for _, code := range n.Blockers {
		parts = append(parts, string(code))
	}
	switch {
	case n.Replacement != "":
		parts = append(parts, "fits "+n.Replacement)
	case n.NeededBy != "":
		parts = append(parts, "needed by "+n.NeededBy)
	case len(parts) == 0:
		return none
	}
	return strings.Join(parts, ", ")
}
