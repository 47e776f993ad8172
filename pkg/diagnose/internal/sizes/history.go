package sizes

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
)

// Amounts in this package are millicores or MiB.

const (
	day  = 24 * time.Hour
	week = 7 * day

	// cpuHeadroom keeps a request from equalling a steady usage.
	cpuHeadroom = 1.03
	// memoryHeadroom is multiplied by the square root of the peak in MiB. Small containers exceed their earlier peak by a larger share, and
	// headroom for them costs little. make bench-sizes judges both figures.
	memoryHeadroom = 18
)

// supportedBy returns the request for a usage, before it is rounded.
func supportedBy(name corev1.ResourceName, used float64) float64 {
	if name == corev1.ResourceCPU {
		return cpuHeadroom * used
	}
	return used + memoryHeadroom*math.Sqrt(used)
}

// roundUp rounds a request up to a figure that a person would write.
func roundUp(name corev1.ResourceName, amount float64) float64 {
	step := 10.0
	switch {
	case name == corev1.ResourceMemory && amount > 512:
		step = 64
	case name == corev1.ResourceMemory:
		step = 16
	case amount > 2000:
		step = 50
	}
	const tolerance = 1e-6 // keeps a floating-point error from adding a step
	return step * max(1, math.Ceil(amount/step-tolerance))
}

func quantityOf(name corev1.ResourceName, amount float64) *resource.Quantity {
	whole := int64(min(math.Ceil(amount), 1<<40))
	if name == corev1.ResourceCPU {
		return resource.NewMilliQuantity(whole, resource.DecimalSI)
	}
	return resource.NewQuantity(whole<<20, resource.BinarySI)
}

// amountOf returns 0 for nil.
func amountOf(name corev1.ResourceName, q *resource.Quantity) float64 {
	switch {
	case q == nil:
		return 0
	case name == corev1.ResourceCPU:
		return math.Round(1000 * q.AsApproximateFloat64())
	}
	return q.AsApproximateFloat64() / (1 << 20)
}

// stepsOf returns the peaks of a resource in a container's history, which may be nil.
func stepsOf(c *usage.Container, name corev1.ResourceName) usage.Steps {
	switch {
	case c == nil:
		return nil
	case name == corev1.ResourceCPU:
		return c.MilliCPU
	}
	return c.MemoryMiB
}

// peakOf returns the highest usage in a container's history, and whether it has any.
func peakOf(c *usage.Container, name corev1.ResourceName) (float64, bool) {
	peak := slices.Max(append(usage.Steps{usage.NoData}, stepsOf(c, name)...))
	return float64(peak), peak >= 0
}

// usedBy returns the usage that a size follows, and whether it was measured.
func usedBy(c *usage.Container, name corev1.ResourceName) (float64, bool) {
	peak, measured := peakOf(c, name)
	if !measured || name == corev1.ResourceMemory {
		return peak, measured
	}
	if c.MilliCPUP99 == nil {
		return 0, false
	}
	return float64(max(*c.MilliCPUP99, 0)), true
}

// neededFor returns the time that a history must cover, given the period that was asked for. A few missing steps are allowed, because a
// server rarely has every step of its own retention.
func neededFor(period time.Duration) time.Duration {
	if period < day {
		return day
	}
	return min(week, period*95/100)
}

// stepsCovered counts the steps with data. Between the runs of a CronJob there is none, so each run counts for the usual interval. That is
// known from the third run.
func stepsCovered(steps usage.Steps, isScheduled bool) int {
	var intervals []int
	last := -1
	for i, value := range steps {
		if value < 0 {
			continue
		}
		if last >= 0 && i-last > 1 {
			intervals = append(intervals, i-last)
		}
		last = i
	}
	covered := len(steps.Measured())
	if !isScheduled || len(intervals) < 2 {
		return covered
	}
	usual := slices.Sorted(slices.Values(intervals))[(len(intervals)-1)/2]
	for _, interval := range append(intervals, usual) {
		covered += min(interval, usual) - 1
	}
	return min(covered, len(steps))
}

// isGrowing reports whether memory rose steadily until the end: through the whole history, or for two days since it last fell, as it does
// at a restart.
func isGrowing(steps usage.Steps, step time.Duration) bool {
	const fallTo = 0.75
	values := steps.Measured()
	start := 0
	for i := 1; i < len(values); i++ {
		if float64(values[i]) < fallTo*float64(values[i-1]) {
			start = i
		}
	}
	sinceFall := values[start:]
	return risesSteadily(values) || (time.Duration(len(sinceFall))*step >= 2*day && risesSteadily(sinceFall))
}

// risesSteadily reports whether the median of each sixth of the values is clearly above that of the sixth before. One jump or a warm-up
// that levels off is no steady rise.
func risesSteadily(values []int32) bool {
	const (
		parts       = 6
		minShare    = 0.1
		minMiB      = 32
		minEvenness = 0.3 // of the average rise between two parts
	)
	if len(values) < parts {
		return false
	}
	var medians [parts]float64
	for i := range medians {
		part := slices.Sorted(slices.Values(values[i*len(values)/parts : (i+1)*len(values)/parts]))
		medians[i] = float64(part[len(part)/2])
	}
	rise := medians[parts-1] - medians[0]
	for i := 1; i < parts; i++ {
		if medians[i]-medians[i-1] < minEvenness*rise/(parts-1) {
			return false
		}
	}
	return rise >= max(minShare*medians[0], minMiB)
}
