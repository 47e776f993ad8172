package render

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// consolidationTables returns the tables of a NodePool's blockers and nodes or, for a report about one node, a table with that node.
func consolidationTables(r report.Report) []table {
	if r.Pool == nil {
		if r.Consolidation == nil {
			return nil
		}
		return []table{nodeVerdictsTable([]report.NodeVerdict{*r.Consolidation})}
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
	return []table{causes, nodeVerdictsTable(r.Pool.Nodes)}
}

// nodeVerdictsTable returns a table with each node's requests, usage, cost and consolidation verdict.
func nodeVerdictsTable(nodes []report.NodeVerdict) table {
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
		return compose.Monthly(*hourly)
	}
	for _, n := range nodes {
		t.add(Escape(n.Name), Escape(strings.TrimSpace(n.InstanceType+" "+n.CapacityType)), share(&n.CPU.Requested, n.CPU), share(n.CPU.Used, n.CPU),
			share(&n.Memory.Requested, n.Memory), share(n.Memory.Used, n.Memory), money(n.HourlyCost, absent), money(n.HourlySaving, none), Escape(string(n.Verdict)), Escape(verdictDetail(n)))
	}
	return t
}

// verdictDetail lists a node's blockers, followed by its replacement or by what needs the node.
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
