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
	// Memory gets a share of its peak as headroom, and a multiple of the peak's square root, because small containers exceed their earlier
	// peak by a larger share. A limit gets far more, because exceeding it is fatal. make bench-sizes judges these figures.
	memoryFactor     = 1.1
	memoryRootFactor = 4
	limitFactor      = 2
	limitHeadroom    = 128

	// roundingTolerance keeps a floating-point error from adding a step.
	roundingTolerance = 1e-6
)

// supportedBy returns the request for a usage, before it is rounded.
func supportedBy(name corev1.ResourceName, used float64) float64 {
	if name == corev1.ResourceCPU {
		return cpuHeadroom * used
	}
	return memoryFactor*used + memoryRootFactor*math.Sqrt(used)
}

// limitFor returns the memory limit for a peak, before it is rounded.
func limitFor(peak float64) float64 { return limitFactor*peak + limitHeadroom }

// roundingStep returns the distance between the figures that a person would write near an amount.
func roundingStep(name corev1.ResourceName, amount float64) float64 {
	switch {
	case name == corev1.ResourceMemory && amount > 512:
		return 64
	case name == corev1.ResourceMemory:
		return 16
	case amount > 2000:
		return 50
	}
	return 10
}

func roundUp(name corev1.ResourceName, amount float64) float64 {
	step := roundingStep(name, amount)
	return step * max(1, math.Ceil(amount/step-roundingTolerance))
}

// stepBelow returns the highest round figure that is less than an amount. It can be 0.
func stepBelow(name corev1.ResourceName, amount float64) float64 {
	return roundUp(name, amount) - roundingStep(name, amount)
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

// mostOf returns how much of a period must have data. A server rarely has every step of its own retention.
func mostOf(period time.Duration) time.Duration { return period * 95 / 100 }

// neededFor returns the time that a history must cover, given the period that was asked for.
func neededFor(period time.Duration) time.Duration {
	if period < day {
		return day
	}
	return min(week, mostOf(period))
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
