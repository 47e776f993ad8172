package render

import (
	"slices"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

const costHead = "COST/MO"

// addOwnerCost adds the column of the cost and, if asked, those of the growth. Without prices, the growth is shown in CPU and memory.
func addOwnerCost(b *tableBuilder[report.TopOwner], withGrowth bool) {
	b.addColumn(column{head: costHead, figure: true}, func(row *report.TopOwner) string { return compose.CostCell(row.OwnerCost, row.AtLeast) })
	if !withGrowth {
		return
	}
	b.addColumn(column{head: "CHANGE", figure: true}, func(row *report.TopOwner) string { return compose.ChangeCell(row.OwnerCost) })
	cpu := column{head: "CPU-CHANGE", figure: true}
	memory := column{head: "MEM-CHANGE", figure: true}
	if slices.ContainsFunc(b.of, func(row report.TopOwner) bool { return row.HourlyCost != nil }) {
		cpu.wide = "amounts"
		memory.wide = "amounts"
	}
	b.addColumn(cpu, func(row *report.TopOwner) string { return signedAmount(resourceCPU, valueOrZero(row.Growth).CPU) })
	b.addColumn(memory, func(row *report.TopOwner) string { return signedAmount(resourceMemory, valueOrZero(row.Growth).Memory) })
}

func signedAmount(name string, amount int64) string {
	switch {
	case amount == 0:
		return none
	case amount > 0:
		return "+" + shortAmount(name, amount)
	}
	return "-" + shortAmount(name, -amount)
}

// addUnrequestedRow adds the row with which the costs add up to the price of the nodes.
func addUnrequestedRow(t *table, cost report.NodesCost) {
	cells := make([]string, len(t.columns))
	cells[0] = compose.UnrequestedName
	cells[slices.IndexFunc(t.columns, func(c column) bool { return c.head == costHead })] = compose.UnrequestedCell(cost)
	t.add(cells...)
}

func costLegend(top report.Top) (sentences []string) {
	if slices.ContainsFunc(slices.Concat(top.Workloads, top.Namespaces), func(row report.TopOwner) bool { return row.HourlyCost != nil }) {
		sentences = append(sentences, costHead+": the requested share of the nodes' price.")
	}
	if !top.GrowthSince.IsZero() {
		sentences = append(sentences, "CHANGE: growth of requests since "+top.GrowthSince.UTC().Format("2006-01-02 15:04")+" UTC.")
	}
	return sentences
}

// withUnrequested returns the rows of a CSV file, followed by one for the unrequested part of the nodes' price. cost may be nil.
func withUnrequested(rows []report.TopOwner, cost *report.NodesCost) []report.TopOwner {
	if cost == nil {
		return rows
	}
	unrequested := report.TopOwner{Name: compose.UnrequestedName, HourlyCost: &cost.Unrequested,
		AtLeast: cost.UnpricedNodes > 0}
	return append(slices.Clip(rows), unrequested)
}

// withCostCells adds the columns of cost and growth. They come last, so that the others keep their places.
func withCostCells(fill func(*csvRow, *report.TopOwner)) func(*csvRow, *report.TopOwner) {
	return func(out *csvRow, row *report.TopOwner) {
		fill(out, row)
		fillCost(out, row.OwnerCost)
	}
}

func fillCost(out *csvRow, cost report.OwnerCost) {
	grown := valueOrZero(cost.Growth)
	out.add("cost_usd_per_hour", csvNumber(cost.HourlyCost))
	out.add("unpriced_pods", strconv.Itoa(cost.UnpricedPods))
	out.add("change_usd_per_hour", csvNumber(grown.HourlyCost))
	out.add("cpu_change_millicores", csvIf(cost.Growth != nil, grown.CPU))
	out.add("memory_change_bytes", csvIf(cost.Growth != nil, grown.Memory))
}
