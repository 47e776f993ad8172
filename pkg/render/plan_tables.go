package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func planPools(plan *report.Plan) table {
	t := table{gap: 2, columns: []column{{head: "NODEPOOL"}, {head: "NODES", figure: true}, {head: "NOW", figure: true}}}
	if slices.ContainsFunc(plan.Pools, func(p report.PlanPool) bool { return p.NodeGroup }) {
		t.columns[0].head = "POOL"
	}
	settles := slices.ContainsFunc(plan.Pools, func(p report.PlanPool) bool { return p.Settled != nil && planSize(*p.Settled) != planSize(p.Now) })
	if settles {
		t.columns = append(t.columns, column{head: "NODES", figure: true}, column{head: "NO CHANGE", figure: true})
	}
	if len(plan.Steps) > 0 {
		t.columns = append(t.columns, column{head: "NODES", figure: true}, column{head: "AFTER", figure: true})
	}
	for _, pool := range plan.Pools {
		row := []string{Escape(pool.Name)}
		if !settles { // the forecast would repeat the present size
			pool.Settled = nil
		}
		for _, size := range []*report.PlanSize{&pool.Now, pool.Settled, pool.After} {
			if size != nil {
				row = append(row, strconv.Itoa(size.Nodes), compose.Cost(*size))
			}
		}
		t.add(row...)
	}
	return t
}

func planKept(plan *report.Plan) table {
	t := table{gap: 2, columns: []column{{head: "NODES", figure: true}, {head: "REASON"}, {head: "OBJECT"}, {head: "DETAIL"}}}
	for _, k := range plan.Kept {
		t.add(strconv.Itoa(k.Nodes), Escape(cmp.Or(k.Summary, string(k.Reason))), Escape(k.Key), Escape(k.Detail))
	}
	return t
}

// planLowered is the table of the requests that a step lowers.
func planLowered(step report.PlanStep) table {
	t := table{gap: 2, columns: []column{{head: "WORKLOAD"}, {head: "CONTAINER"}, {head: "REQUEST"}, {head: "FROM", figure: true}, {head: "TO", figure: true}, {head: "USED", figure: true}, {head: "BY"}}}
	for _, r := range step.Requests {
		t.add(Escape(r.Workload), Escape(r.Container), Escape(r.Resource), Escape(r.From), Escape(r.To), Escape(r.Used), Escape(r.Basis))
	}
	return t
}

// planIdle lists the workloads with the most idle requests, and what the plan does with each.
func planIdle(plan *report.Plan) table {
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

// planOutcome names the step that lowers a workload's requests, and why a request stays.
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
