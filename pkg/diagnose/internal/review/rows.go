package review

import (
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
	sizes.FreesLocalData: "node has data", sizes.FreesBarePod: "risks a pod", sizes.Unconfirmed: "unconfirmed", sizes.RequestEqualsLimit: "=limit",
	sizes.RequestActsAsLimit: "acts as limit", sizes.NearLimit: "at limit", sizes.RunsNotSampled: "runs?", sizes.NotWorthDowntime: "downtime",
	sizes.HPAsUnread: "HPA?", sizes.QuotasUnread: "quota?", sizes.LimitRangesUnread: "LimitRange?",
}

// rowsOf returns a row for each container. The default table has those that change, could with a lower limit, hit a limit or lack memory, or else the first.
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
		rows[i].IsBrief = rows[i].IsChanged() || c.Memory.AwaitsLowerLimit() || slices.ContainsFunc(c.Sizes(), needsExplaining) || staysTooLow(&c.Memory)
		hasBriefRow = hasBriefRow || rows[i].IsBrief
	}
	if !hasBriefRow {
		rows[0].IsBrief = true
	}
	return rows
}

// needsExplaining reports whether the limit hid the demand, or the usage still grows.
func needsExplaining(size *sizes.Size) bool {
	return size.LimitHit != "" || size.Grows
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
		Reason: size.Reason, Summary: size.Describe(), LimitTo: amountOf(name, size.NewLimit()), LimitHit: size.LimitHit, CoveredSeconds: int64(size.Covered / time.Second),
		Remark: remarkOn(size),
	}
	if name == corev1.ResourceCPU {
		out.Peak = amountOf(name, size.Peak)
	}
	switch {
	case size.Reason == sizes.ShortHistory:
		out.Summary += ", " + check.Duration(size.Covered) + " of " + check.Duration(r.sizer.Needed)
	case size.Reason == sizes.InUse && size.IsExceeded():
		out.Summary = "a raise would be too small"
	case size.AwaitsLowerLimit():
		out.Summary += "; " + lowerLimitsFlag + " sets " + format(name, size.Supported)
	case size.Reason == sizes.RequestEqualsLimit && size.Supported != nil:
		out.Summary += "; history supports " + format(name, size.Supported)
	}
	return out
}

// remarkOn returns what the default table says beside a request, or "".
func remarkOn(size *sizes.Size) string {
	switch {
	case size.Reason == sizes.Unconfirmed:
		return remarks[size.Reason]
	case size.Grows && size.LimitHit != sizes.OOMKilled:
		return remarks[sizes.Growing]
	case size.LimitHit == sizes.NearLimit && size.Limit != nil && !size.IsLimit:
		return "at " + format(size.Resource, size.Limit) + " limit"
	case size.LimitHit != "":
		return remarks[size.LimitHit]
	case size.Reason == sizes.ShortHistory:
		return check.Duration(size.Covered.Truncate(wholeUnit(size.Covered))) + " of data"
	case size.NewLimit() != nil:
		return remarks[sizes.RequestEqualsLimit]
	case remarks[size.Reason] == "" && size.HasBursts():
		return "peak " + format(size.Resource, size.Peak)
	}
	return remarks[size.Reason]
}

func format(name corev1.ResourceName, q *resource.Quantity) string {
	if name == corev1.ResourceCPU {
		return compose.MilliCPU(*amountOf(name, q))
	}
	return compose.MemoryBytes(*amountOf(name, q))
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
