package render

import (
	"io"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TopCSV writes the rows of a table as CSV. Its columns do not depend on the data, and a number's name has its unit.
func TopCSV(w io.Writer, top report.Top, headers bool) error {
	switch {
	case top.Tree != nil:
		return writeCSV(w, top.Cgroups, headers, withTime(top, fillCgroupRow))
	case top.Account != nil:
		return writeCSV(w, top.NodePools, headers, withTime(top, fillPoolRow))
	case top.Nodes != nil:
		return writeCSV(w, top.Nodes, headers, withTime(top, fillNodeRow))
	case top.Workloads != nil:
		return writeCSV(w, withUnrequested(top.Workloads, top.Cost), headers, withCostCells(withTime(top, fillWorkloadRow)))
	case top.Namespaces != nil:
		return writeCSV(w, withUnrequested(top.Namespaces, top.Cost), headers, withCostCells(withTime(top, fillOwnerRow)))
	}
	return writeCSV(w, top.Pods, headers, withTime(top, fillPodRow))
}

// withTime adds the column that tells the samples of --watch apart.
func withTime[R any](top report.Top, fill func(*csvRow, *R)) func(*csvRow, *R) {
	observed := formatRFC3339(top.ObservedAt.Time)
	return func(out *csvRow, row *R) {
		fill(out, row)
		out.add("time", observed)
	}
}

var csvResources = []struct{ name, unit string }{{resourceCPU, "_millicores"}, {resourceMemory, "_bytes"}}

func fillPodRow(out *csvRow, row *report.TopPod) {
	out.addText("namespace", row.Namespace)
	out.addText("name", row.Name)
	out.addText("container", row.Container)
	out.addText("node", row.Node)
	out.add("cpu_requested_millicores", csvIf(row.Requests != nil, valueOrZero(row.Requests).CPU))
	fillCPU(out, row.CPU)
	out.add("memory_requested_bytes", csvIf(row.Requests != nil, valueOrZero(row.Requests).Memory))
	out.add("memory_used_bytes", csvNumber(row.Memory.Current))
	out.add("memory_limit_bytes", csvLimit(row.Memory.Max))
	out.add("memory_percent_of_limit", csvPercent(row.Memory.Share))
	out.addBool("filled_by_page_cache", row.Memory.FilledByCache > 0)
	out.add("oom_kills", csvNumber(row.OOMKills))
	out.add("restarts", csvNumber(row.Restarts))
	out.addText("exclusive_cpus", valueOrZero(row.CPUs).Exclusive)
	out.addBool("lower_bound", row.OOMKillsAtLeast || valueOrZero(row.CPU.Throttled).AtLeast)
}

func fillCPU(out *csvRow, cpu report.TopCPU) {
	var limit *float64
	if cpu.Quota != nil && !cpu.Quota.Unlimited && valueOrZero(cpu.Period) > 0 {
		limit = new(float64(cpu.Quota.Value) / float64(*cpu.Period))
	}
	out.add("cpu_used_millicores", csvNumber(millicoresOf(cpu.Used)))
	out.add("cpu_limit_millicores", csvNumber(millicoresOf(limit)))
	out.add("throttled_percent_of_periods", csvPercent(valueOrZero(cpu.Throttled).Share))
	out.add("cpu_wait_percent_of_time", csvWaiting(cpu.Waiting))
}

func fillCgroupRow(out *csvRow, row *report.TopCgroup) {
	out.addText("name", row.Name)
	out.addText("level", row.Level)
	out.add("depth", strconv.Itoa(row.Depth))
	out.addText("path", row.Path)
	out.add("cpu_weight", csvNumber(row.Weight))
	fillCPU(out, row.CPU)
	out.add("memory_used_bytes", csvNumber(row.Memory.Current))
	out.add("memory_working_set_bytes", csvNumber(row.Memory.WorkingSet))
	out.add("memory_limit_bytes", csvLimit(row.Memory.Max))
	out.add("oom_score_adj", csvNumber(row.OOMScoreAdj))
	rank := valueOrZero(row.Eviction).Rank
	out.add("eviction_rank", csvIf(rank > 0, int64(rank)))
	out.addText("computed_files", strings.Join(row.Expected, " "))
}

func fillNodeRow(out *csvRow, row *report.TopNode) {
	account := valueOrZero(row.Account)
	out.addText("name", row.Name)
	out.addText("pool", row.Pool)
	out.addText("instance_type", row.InstanceType)
	out.add("pods", csvNumber(row.Pods))
	for _, r := range csvResources {
		used, allocatable := usageOfNode(row, r.name)
		out.add(r.name+"_allocatable"+r.unit, csvIf(allocatable > 0, allocatable))
		out.add(r.name+"_requested"+r.unit, csvIf(row.Account != nil, account.Resources[r.name].Requested))
		out.add(r.name+"_used"+r.unit, csvNumber(used))
		out.add(r.name+"_limit"+r.unit, csvIf(row.Account != nil, account.Resources[r.name].SumOfLimits))
	}
	out.add("memory_available_bytes", csvNumber(row.Memory.Available))
	out.addText("other_requests", otherRequests(account.Resources, requestedOfAccount))
	out.add("cpu_wait_percent_of_time", csvWaiting(row.Pressure.CPU))
	out.add("memory_wait_percent_of_time", csvWaiting(row.Pressure.Memory))
	out.add("io_wait_percent_of_time", csvWaiting(row.Pressure.IO))
	out.add("oom_kills", csvNumber(row.OOMKills))
	out.addText("exclusive_cpus", valueOrZero(row.Exclusive))
	out.add("cost_usd_per_hour", csvNumber(row.HourlyCost))
	out.addBool("lower_bound", account.AtLeast)
}

func fillPoolRow(out *csvRow, row *report.TopNodePool) {
	out.addText("name", row.Name)
	out.add("nodes", strconv.Itoa(row.Nodes))
	fillPodCounts(out, row.PodCounts)
	for _, r := range csvResources {
		own := row.Resources[r.name]
		out.add(r.name+"_allocatable"+r.unit, csvNumber(&own.Allocatable))
		fillTotals(out, r.name, r.unit, own.PodTotals)
		out.add(r.name+"_stranded"+r.unit, csvNumber(own.Stranded))
		out.add(r.name+"_free"+r.unit, csvNumber(freeOf(own)))
	}
	out.addText("other_requests", otherRequests(row.Resources, requestedOfAccount))
	out.add("cost_usd_per_hour", csvNumber(row.HourlyCost))
	out.add("unpriced_nodes", strconv.Itoa(row.UnpricedNodes))
	out.addBool("lower_bound", row.AtLeast)
}

func fillWorkloadRow(out *csvRow, row *report.TopOwner) {
	out.addText("namespace", row.Namespace)
	out.addText("kind", row.Kind)
	fillOwnerRow(out, row)
}

func fillOwnerRow(out *csvRow, row *report.TopOwner) {
	out.addText("name", row.Name)
	fillPodCounts(out, row.PodCounts)
	out.add("unscheduled_pods", strconv.Itoa(row.UnscheduledPods))
	for _, r := range csvResources {
		own := row.Resources[r.name]
		fillTotals(out, r.name, r.unit, own)
		out.add(r.name+"_limit"+r.unit, csvIf(own.Limits > 0 && own.PodsWithoutLimit == 0, own.Limits))
	}
	out.addText("other_requests", otherRequests(row.Resources, func(own report.PodTotals) int64 { return own.Requested }))
	kept := valueOrZero(row.Blocks)
	out.add("protected_on_nodes", csvIf(row.Blocks != nil, int64(kept.Nodes)))
	out.addText("protected_by", strings.Join(kept.By, ", "))
	out.addBool("lower_bound", row.AtLeast)
}

func fillPodCounts(out *csvRow, counts report.PodCounts) {
	out.add("pods", strconv.Itoa(counts.Pods))
	out.add("measured_pods", strconv.Itoa(counts.MeasuredPods))
}

func fillTotals(out *csvRow, name, unit string, totals report.PodTotals) {
	out.add(name+"_requested"+unit, csvNumber(&totals.Requested))
	out.add(name+"_used"+unit, csvNumber(totals.Usage))
	out.add(name+"_idle"+unit, csvIf(totals.Usage != nil, totals.Idle))
}

func requestedOfAccount(own report.ResourceAccount) int64 { return own.Requested }

// otherRequests lists the requests of extended resources, such as "nvidia.com/gpu=2".
func otherRequests[T any](resources map[string]T, requested func(T) int64) string {
	var parts []string
	for _, name := range extendedResources(resources) {
		if amount := requested(resources[name]); amount > 0 {
			parts = append(parts, name+"="+strconv.FormatInt(amount, 10))
		}
	}
	return strings.Join(parts, " ")
}

func csvIf(known bool, number int64) string {
	if !known {
		return ""
	}
	return csvNumber(&number)
}

func csvLimit(limit *report.Limit) string {
	if limit == nil || limit.Unlimited {
		return ""
	}
	return csvNumber(&limit.Value)
}

func csvWaiting(waited *report.TopWaiting) string {
	if waited == nil {
		return ""
	}
	return csvPercent(&waited.Share)
}
