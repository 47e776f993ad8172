package answers

import (
	"fmt"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// keptByPods reports whether the nodes of a finding stay because they run pods at all, and not because of one pod's protection.
func keptByPods(f check.Finding) bool {
	return scaledown.Blocks(f) && f.Code.Has(report.Need|report.PoolWide|report.ConsolidationOnly)
}

// addNodeWorkloads adds to the draft the few workloads that keep a node in use, and a note if there is only one and it is idle.
func (c *Cluster) addNodeWorkloads(v report.NodeVerdict, d *check.Draft) {
	if !keptByPods(d.Finding) {
		return
	}
	n := c.NodeNamed(v.Name)
	keepers := scaledown.Keepers(n, v)
	if len(keepers) == 0 {
		return
	}
	held := slices.ContainsFunc(keepers, func(k scaledown.Keeper) bool { return k.Hold != "" })
	if !d.Code.Has(report.Need) || held { // a lack of capacity lists the largest requests already
		addFigure(d, report.Figure{Name: "runs", Text: "only " + keepersText(keepers)})
	}
	if len(keepers) > 1 || !scaledown.IsUserScalable(c.Cluster, keepers[0].Pods[0]) {
		return
	}
	if used, idle := plan.IdleCPU(c.Cluster, keepers[0].Pods); idle && scaledown.IsRemovedWhenEmpty(n) {
		addFigure(d, report.Figure{Name: "idle", Text: fmt.Sprintf("%s uses %s CPU here in one sample. Scaled to 0, it leaves the node empty, and the autoscaler removes it.", check.Truncate(keepers[0].Name, 120), used)})
	}
}

// addPoolWorkload adds to the draft the workload that alone keeps at least a third of a pool's nodes in use, if any. In a pool of up to
// three, that is one node.
func (c *Cluster) addPoolWorkload(pool *report.PoolSummary, lead check.Finding, d *check.Draft) {
	if !keptByPods(lead) {
		return
	}
	counts := map[string]int{}
	for _, v := range pool.Nodes {
		n := c.NodeNamed(v.Name)
		if n == nil || (v.Verdict != report.FateBlocked && v.Verdict != report.FateNeeded) {
			continue
		}
		// An ordinary service that fills its nodes is no news.
		if keepers := scaledown.Keepers(n, v); len(keepers) == 1 && (keepers[0].Hold != "" || nearlyEmpty(v)) {
			counts[keepersText(keepers)]++
		}
	}
	if len(counts) == 0 {
		return
	}
	most := slices.MaxFunc(slices.Sorted(maps.Keys(counts)), func(a, b string) int { return counts[a] - counts[b] })
	if 3*counts[most] >= len(pool.Nodes) {
		addFigure(d, report.Figure{Name: "runs", Text: fmt.Sprintf("only %s on %d of %s", most, counts[most], check.Plural(len(pool.Nodes), "node"))})
	}
}

func nearlyEmpty(v report.NodeVerdict) bool {
	return 4*v.CPU.Requested < v.CPU.Allocatable && 4*v.Memory.Requested < v.Memory.Allocatable
}

func keepersText(keepers []scaledown.Keeper) string {
	var names []string
	for _, k := range keepers {
		names = append(names, k.String())
	}
	return check.Join(names)
}

// addFigure adds a row to an answer that has room for it.
func addFigure(d *check.Draft, f report.Figure) {
	if len(d.Figures) < report.MaxFigures {
		d.Figures = append(slices.Clip(d.Figures), f)
	}
}
