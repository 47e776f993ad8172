package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// planPoolsTable returns a table with each pool's size and cost: now, as forecast without a change if that differs, and after the plan.
func planPoolsTable(plan *report.Plan) table {
	t := table{gap: 2, columns: []column{{head: "NODEPOOL"}, {head: "NODES", figure: true}, {head: "NOW", figure: true}}}
	if slices.ContainsFunc(plan.Pools, func(p report.PlanPool) bool { return p.NodeGroup }) {
		t.columns[0].head = "POOL"
	}
	forecastDiffers := slices.ContainsFunc(plan.Pools, func(p report.PlanPool) bool {
		unchanged := cmp.Or(p.Baseline, p.Settled)
		return unchanged != nil && planSizeText(*unchanged) != planSizeText(p.Now)
	})
	if forecastDiffers {
		t.columns = append(t.columns, column{head: "NODES", figure: true}, column{head: "NO CHANGE", figure: true})
	}
	if len(plan.Steps) > 0 {
		t.columns = append(t.columns, column{head: "NODES", figure: true}, column{head: "AFTER", figure: true})
	}
	for _, pool := range plan.Pools {
		row := []string{Escape(pool.Name)}
		unchanged := cmp.Or(pool.Baseline, pool.Settled)
		if !forecastDiffers { // the forecast would repeat the present size
			unchanged = nil
		}
		for _, size := range []*report.PlanSize{&pool.Now, unchanged, pool.After} {
			if size != nil {
				row = append(row, strconv.Itoa(size.Nodes), compose.Cost(*size))
			}
		}
		t.add(row...)
	}
	return t
}

// planKeptTable returns a table of the reasons why nodes remain after a plan.
func planKeptTable(plan *report.Plan) table {
	t := table{gap: 2, columns: []column{{head: "NODES", figure: true}, {head: "REASON"}, {head: "OBJECT"}, {head: "DETAIL"}}}
	for _, k := range plan.Kept {
		t.add(strconv.Itoa(k.Nodes), Escape(cmp.Or(k.Summary, string(k.Reason))), Escape(k.Key), Escape(k.Detail))
	}
	return t
}

// loweredRequestsTable returns a table of the requests that a plan step lowers.
func loweredRequestsTable(step report.PlanStep) table {
	t := table{gap: 2, columns: []column{{head: "WORKLOAD"}, {head: "CONTAINER"}, {head: "REQUEST"}, {head: "FROM", figure: true}, {head: "TO", figure: true}, {head: "USED", figure: true}, {head: "BY"}}}
	for _, r := range step.Requests {
		t.add(Escape(r.Workload), Escape(r.Container), Escape(r.Resource), Escape(r.From), Escape(r.To), Escape(r.Used), Escape(r.Basis))
	}
	return t
}

// idleWorkloadsTable lists the workloads with the most idle requests, and what the plan does with each.
func idleWorkloadsTable(plan *report.Plan) table {
	t := table{gap: gap, columns: []column{{head: "WORKLOAD"}, {head: "CPUS USED", figure: true}, {head: "MEMORY USED", figure: true}, {head: "CHANGE, OR WHY NOT"}}}
	if plan.Requests == nil {
		return t
	}
	for _, w := range plan.Requests.Workloads {
		if w.Fixed {
			continue
		}
		cpus := compose.Rounded(w.Used.CPUs) + "/" + compose.Rounded(w.Requested.CPUs)
		memory := compose.RoundedBytes(w.Used.MemoryBytes) + "/" + compose.RoundedBytes(w.Requested.MemoryBytes)
		t.add(Escape(workloadName(w)), cpus, memory, Escape(planOutcome(plan, w)))
	}
	return t
}

func workloadName(w report.PlanWorkload) string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// planOutcome describes the step that lowers a workload's requests, if any, and why its other requests are unchanged.
func planOutcome(plan *report.Plan, w report.PlanWorkload) string {
	if w.Step < 1 || w.Step > len(plan.Steps) {
		return w.Summary
	}
	var lowered []string
	for _, request := range plan.Steps[w.Step-1].Requests {
		if request.Workload == workloadName(w) {
			lowered = append(lowered, request.Resource+" "+request.From+" to "+request.To)
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("step %d: %s; %s", w.Step, strings.Join(lowered, ", "), w.Summary), "; ")
}
