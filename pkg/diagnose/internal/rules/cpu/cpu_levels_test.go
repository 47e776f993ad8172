package cpu

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
)

func TestTells(t *testing.T) {
	for name, c := range map[string]struct {
		t    cgroup.Throttle
		want bool
	}{
		"few periods, long waits":      {cgroup.Throttle{Ratio: 0.02, ThrottledUsec: 80000, MeanStallUsec: 40000}, true},
		"few periods, waits of 3 ms":   {cgroup.Throttle{Ratio: 0.011, ThrottledUsec: 5198, MeanStallUsec: 2599}, false},
		"many periods, waits of 3 ms":  {cgroup.Throttle{Ratio: 0.2, ThrottledUsec: 50000, MeanStallUsec: 2599}, true},
		"one busy thread on one CPU":   {cgroup.Throttle{Ratio: 0.06, ThrottledUsec: 51000, MeanStallUsec: 1200, UsageUsec: 70_000_000}, false},
		"short waits that add up":      {cgroup.Throttle{Ratio: 0.4, ThrottledUsec: 840000, MeanStallUsec: 3000, UsageUsec: 70_000_000}, true},
		"few periods, waits not known": {cgroup.Throttle{Ratio: 0.02}, true},
		"hardly any period":            {cgroup.Throttle{Ratio: 0.001, ThrottledUsec: 80000, MeanStallUsec: 40000}, false},
	} {
		if got := cputime.IsSignificantThrottling(c.t); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// A real kubelet's node gave these counters for two busy processes under a limit of one CPU.
func TestUsageAtTheLimitIsNoBurst(t *testing.T) {
	counters := cgroup.CPUCounters{Periods: 54, Throttled: 41, ThrottledUsec: 2490295, UsageUsec: 5002941, HasBandwidth: true, HasUsage: true}
	for elapsed, steady := range map[time.Duration]bool{4950 * time.Millisecond: true, 5400 * time.Millisecond: false} {
		m := cputime.NewMeasurement(cputime.Lifetime, counters, elapsed, cgroup.CPUMax{Quota: 100000, Period: 100000})
		if m.Steady() != steady {
			t.Errorf("%.2f CPUs: got steady %t, want %t", m.UsedCPUs, m.Steady(), steady)
		}
	}
}
