package answers

import (
	"fmt"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// blocksAnyNonEmptyNode reports whether f says that a node stays because it runs pods at all, and not because one pod is protected.
func blocksAnyNonEmptyNode(f check.Finding) bool {
	return scaledown.BlocksRemoval(f) && f.Code.Has(report.Need|report.PoolWide|report.ConsolidationOnly)
}

// addNodeWorkloads adds a row to the answer d with the few workloads that keep a node in use, and another if its only workload is idle.
func (c *Cluster) addNodeWorkloads(v report.NodeVerdict, d *check.Draft) {
	if !blocksAnyNonEmptyNode(d.Finding) {
		return
	}
	n := c.NodeNamed(v.Name)
	keepers := scaledown.WorkloadsKeepingNode(n, v)
	if len(keepers) == 0 {
		return
	}
	tiedToNode := slices.ContainsFunc(keepers, func(k scaledown.Keeper) bool { return k.Constraint != "" })
	if !d.Code.Has(report.Need) || tiedToNode { // an answer about a lack of capacity already lists the largest requests
		addFigure(d, report.Figure{Name: "runs", Label: screen.Pods, Text: "only " + joinWorkloadNames(keepers), Wide: !tiedToNode || d.Code.Has(report.Need)})
	}
	if len(keepers) > 1 || !scaledown.IsUserScalable(c.Cluster, keepers[0].Pods[0]) {
		return
	}
	if used, idle := plan.IdleCPU(c.Cluster, keepers[0].Pods); idle && scaledown.IsRemovedWhenEmpty(n) {
		addFigure(d, report.Figure{Name: "idle", Label: screen.Usage, Text: fmt.Sprintf("%s uses %s CPU here in one sample. Scaled to 0, it leaves the node empty, and the autoscaler removes it.", check.Truncate(keepers[0].Name, 120), used)})
	}
}

// addPoolWorkload adds a row to the answer d if one workload alone keeps at least a third of a pool's nodes in use. A node counts only if a
// constraint ties the workload to it, or it is nearly empty. lead is the finding that the answer is about.
func (c *Cluster) addPoolWorkload(pool *report.PoolSummary, lead check.Finding, d *check.Draft) {
	if !blocksAnyNonEmptyNode(lead) {
		return
	}
	counts := map[string]int{}
	for _, v := range pool.Nodes {
		n := c.NodeNamed(v.Name)
		if n == nil || (v.Verdict != report.FateBlocked && v.Verdict != report.FateNeeded) {
			continue
		}
		// Skip an ordinary service that fills its nodes.
		if keepers := scaledown.WorkloadsKeepingNode(n, v); len(keepers) == 1 && (keepers[0].Constraint != "" || nearlyEmpty(v)) {
			counts[joinWorkloadNames(keepers)]++
		}
	}
	if len(counts) == 0 {
		return
	}
	most := slices.MaxFunc(slices.Sorted(maps.Keys(counts)), func(a, b string) int { return counts[a] - counts[b] })
	if 3*counts[most] >= len(pool.Nodes) {
		text := fmt.Sprintf("only %s on %d of %s", most, counts[most], check.Plural(len(pool.Nodes), "node"))
		namesPod := lead.Code.Has(report.Need) && !scaledown.AppliesToWholePool(lead)
		addFigure(d, report.Figure{Name: "runs", Label: screen.Pods, Text: text, Wide: namesPod})
	}
}

// nearlyEmpty reports whether pods request less than a quarter of both the node's allocatable CPU and its memory.
func nearlyEmpty(v report.NodeVerdict) bool {
	return 4*v.CPU.Requested < v.CPU.Allocatable && 4*v.Memory.Requested < v.Memory.Allocatable
}

func joinWorkloadNames(keepers []scaledown.Keeper) string {
	var names []string
	for _, k := range keepers {
		names = append(names, k.String())
	}
	return check.Join(names)
}

// describeBlockedDrift adds to the answer d about something that keeps drifted nodes where to find all such blockers. Its fix treats one.
func describeBlockedDrift(pool string, d *check.Draft) {
	if isNodeNeededFinding(d.Finding) { // the upgrade copies the old node, so it misses a label that the NodePool has dropped
		return
	}
	addFigure(d, report.FigureNote.Row("For all blockers, see "+scaledown.UpgradeCommand(pool).String()+"."))
}

// addFigure appends a row to the answer d, unless it already has report.MaxFigures rows.
func addFigure(d *check.Draft, f report.Figure) {
	if len(d.Figures) < report.MaxFigures {
		d.Figures = append(slices.Clip(d.Figures), f)
	}
}

// hideFigures moves the rows of the answer d for which hidden is true to -o wide.
func hideFigures(d *check.Draft, hidden func(report.Figure) bool) {
	d.Figures = slices.Clone(d.Figures)
	for i, figure := range d.Figures {
		d.Figures[i].Wide = figure.Wide || hidden(figure)
	}
}
