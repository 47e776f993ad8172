package cpu

import (
	"testing"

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
		"few periods, waits not known": {cgroup.Throttle{Ratio: 0.02}, true},
		"hardly any period":            {cgroup.Throttle{Ratio: 0.001, ThrottledUsec: 80000, MeanStallUsec: 40000}, false},
	} {
		if got := cputime.IsSignificantThrottling(c.t); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
