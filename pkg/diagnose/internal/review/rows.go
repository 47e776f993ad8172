package review

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// remarks name in the default table why a request stays. A request that fits has none.
var remarks = map[report.Reason]string{
	sizes.NeedsHistory: "no data", sizes.NotMeasured: "no data", sizes.IncompleteHistory: "incomplete",
	sizes.AmbiguousPods: "ambiguous", sizes.Growing: "growing", sizes.OOMKilled: "OOMKilled", sizes.Throttled: "throttled",
	sizes.ThrottlingUnknown: "throttled?", sizes.MemorySetting: "heap/cache", sizes.SettingUnread: "heap?", sizes.NotInTemplate: "not in template",
	sizes.NotReady: "not Ready", sizes.HPAWouldScale: "HPA", sizes.LimitRange: "LimitRange", sizes.ResourceQuota: "quota", sizes.NoRoom: "no room",
	sizes.UnsupportedKind: "no template", sizes.WorkloadNotRead: "not read", sizes.OwnedByOperator: "operator", sizes.ProviderAddon: "add-on",
	sizes.NoRollout: "no rollout", sizes.PodLevelResources: "pod-level", sizes.SizedByVPA: "VPA", sizes.Placeholder: "placeholder", sizes.LocalData: "local data",
	sizes.FreesLocalData: "node has data",
}

// rowsOf returns a row for each container. The default table has those that change, hit a limit or lack memory, or else the first.
func (r *Review) rowsOf(w *sizes.Workload) []report.ReviewRow {
	rows := make([]report.ReviewRow, len(w.Containers))
	hasBriefRow := false
	for i := range w.Containers {
		c := &w.Containers[i]
		rows[i] = report.ReviewRow{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Container: c.Name, Pods: len(w.Pods), HasSiblings: len(rows) > 1,
			CPU: r.reported(&c.CPU), Memory: r.reported(&c.Memory)}
		if c.CPU.To != nil {
			rows[i].CPU.Peaks = scaled(c.History.MilliCPU, 1)
		}
		if c.Memory.To != nil {
			rows[i].Memory.Peaks = scaled(c.History.MemoryMiB, 1<<20)
		}
		rows[i].IsBrief = c.CPU.To != nil || c.Memory.To != nil || slices.ContainsFunc(c.Sizes(), needsExplaining) || staysTooLow(&c.Memory)
		hasBriefRow = hasBriefRow || rows[i].IsBrief
	}
	if !hasBriefRow {
		rows[0].IsBrief = true
	}
	return rows
}

// needsExplaining reports whether the limit hid the demand, or the usage still grows.
func needsExplaining(size *sizes.Size) bool {
	return size.LimitHit != "" || size.Reason == sizes.Growing
}

// staysTooLow reports whether a request should rise, and something prevents that.
func staysTooLow(size *sizes.Size) bool {
	return size.IsExceeded() && size.To == nil && size.Reason != sizes.InUse && !sizes.LacksHistory(size.Reason)
}

func scaled(steps []int32, unit int64) []int64 {
	out := make([]int64, len(steps))
	for i, value := range steps {
		out[i] = int64(value) * unit
	}
	return out
}

// amountOf returns millicores or bytes, or nil.
func amountOf(name corev1.ResourceName, q *resource.Quantity) *int64 {
	if q == nil {
		return nil
	}
	return new(check.CountedAmount(name, *q))
}

func (r *Review) reported(size *sizes.Size) report.ReviewSize {
	name := size.Resource
	out := report.ReviewSize{
		Request: amountOf(name, size.Request), Limit: amountOf(name, size.Limit), Used: amountOf(name, size.Used), Supported: amountOf(name, size.Supported), To: amountOf(name, size.To),
		Reason: size.Reason, Summary: sizes.Describe(size.Reason), LimitHit: size.LimitHit, CoveredSeconds: int64(size.Covered / time.Second),
		Remark: remarks[cmp.Or(size.LimitHit, size.Reason)],
	}
	switch size.Reason {
	case sizes.ShortHistory:
		out.Summary += ", " + check.Duration(size.Covered) + " of " + check.Duration(r.sizer.Needed)
		out.Remark = check.Duration(size.Covered.Truncate(wholeUnit(size.Covered))) + " of data"
	case sizes.InUse:
		if size.IsExceeded() {
			out.Summary = "a raise would be too small"
		}
	case sizes.RequestEqualsLimit:
		out.Remark = "=limit"
		if out.Supported == nil {
			break
		}
		supported := compose.MemoryBytes(*out.Supported)
		if name == corev1.ResourceCPU {
			supported = compose.MilliCPU(*out.Supported)
		}
		out.Summary += "; history supports " + supported
		out.Remark += "; needs " + supported
	}
	return out
}

// wholeUnit returns the largest unit of a duration.
func wholeUnit(d time.Duration) time.Duration {
	for _, unit := range []time.Duration{24 * time.Hour, time.Hour} {
		if d >= unit {
			return unit
		}
	}
	return time.Minute
}
