package turnover

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Churn is what verify needs to know of a pool with high turnover.
type Churn struct {
	// Quiet is the time without a removal that shows a cure.
	Quiet time.Duration
	// Slowed is set if the settings no longer allow the rate, and Persists if the cause is visibly unchanged.
	Slowed, Persists bool
	Reason           report.Reason
}

// ChurnOf returns the state of a pool's high turnover, or nil if it has none.
func (c Cluster) ChurnOf(pool string) *Churn {
	past := scaledown.TurnoverOf(c.Cluster, pool)
	if past == nil || !past.High {
		return nil
	}
	p := c.poolOf(pool, past)
	f := p.finding()
	fix := f.Remedies[0]
	// A window for drift is offered even if its cause was removed.
	settingRemains := fix.Does() == report.ActionFix && len(fix.Steps) > 0 && (p.Reason != turnover.Drifted || len(p.pinImageFixes()) > 0)
	return &Churn{Quiet: p.quietTime(0), Reason: p.Reason, Slowed: fix.Does() == report.ActionWait,
		Persists: settingRemains || f.Key == keyPendingPod || f.Key == keySmallerNode}
}

// cycle returns the mean time from one removal to the next. Nodes that left together count once.
func (p replacedPool) cycle() time.Duration {
	recent := slices.CompactFunc(slices.Clone(p.activity.Removals), func(left, right turnover.Disruption) bool {
		return left.At.Sub(right.At).Abs() < passing.DisruptionPass
	})
	if p.ByExpiry || p.Source != turnover.FromEvents || len(recent) < 2 {
		return p.nodeLifetime() / time.Duration(min(max(p.Size, 1), turnover.MinLoops))
	}
	return recent[len(recent)-1].At.Sub(recent[0].At) / time.Duration(len(recent)-1)
}

// quietTime returns how long no node may leave: three cycles, and one more than the pool has already paused without a fix.
func (p replacedPool) quietTime(paused time.Duration) time.Duration {
	const shortest = 5 * time.Minute
	quiet := max(turnover.MinLoops*p.cycle(), paused+p.cycle(), shortest)
	return (quiet + time.Minute - 1).Truncate(time.Minute)
}

// addVerify gives each fix the command that judges the quiet time after it.
func (p replacedPool) addVerify(remedies []check.Remedy) {
	now := p.cluster.At
	command := scaledown.VerifyQuiet(p.NodePool, p.quietTime(now.Sub(p.activity.QuietSince(now))))
	for i := range remedies {
		if remedies[i].Does() == report.ActionFix {
			remedies[i].Verify = command
		}
	}
}
