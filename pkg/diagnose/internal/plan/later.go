package plan

import (
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxLaterMoments is how many later moments are simulated.
const maxLaterMoments = 4

// blockerExpiry is a time at which a blocker ends without any action.
type blockerExpiry struct {
	at      time.Time
	summary string
}

// nextBlockerExpiries returns the next few times at which blockers end by themselves: when a disruption budget opens, and when the last
// consolidateAfter timer and the last timed do-not-disrupt annotation expire.
func (s *search) nextBlockerExpiries() []blockerExpiry {
	now := s.baseline.cluster.Known.Now
	moments := map[time.Time]blockerExpiry{}
	lastEndByCheck := map[disruption.Check]time.Time{}
	// add keeps the first expiry for each future time.
	add := func(expiry blockerExpiry) {
		expiry.at = expiry.at.UTC()
		if _, known := moments[expiry.at]; !known && expiry.at.After(now) {
			moments[expiry.at] = expiry
		}
	}
	seenPoolAndReason := map[[2]string]bool{}
	verdicts, _ := s.baseline.verdicts()
	for _, v := range verdicts {
		name, _ := v.Node.NodePool()
		if key := [2]string{name, string(v.Reason)}; v.NoBudget && !seenPoolAndReason[key] {
			seenPoolAndReason[key] = true
			at, _ := scaledown.NextAllowedDisruption(s.baseline.cluster.Cluster.Pools[name], v.Reason, 1, now)
			add(blockerExpiry{at: at, summary: "the budget window of NodePool " + name + " ends"})
		}
		for _, b := range v.Blockers {
			if b.Until.After(lastEndByCheck[b.Check]) {
				lastEndByCheck[b.Check] = b.Until
			}
		}
	}
	add(blockerExpiry{at: lastEndByCheck[disruption.CheckPodDoNotDisrupt], summary: "timed do-not-disrupt annotations have expired"})
	add(blockerExpiry{at: lastEndByCheck[disruption.CheckNotConsolidatable], summary: "consolidateAfter has elapsed, if no pod is added or removed"})
	sorted := slices.SortedFunc(maps.Values(moments), func(left, right blockerExpiry) int { return left.at.Compare(right.at) })
	return sorted[:min(len(sorted), maxLaterMoments)]
}

// forecastAt returns the cached forecast for the unedited cluster at a later time. The zero moment means now.
func (p *Planner) forecastAt(expiry blockerExpiry) *forecast {
	if expiry.at.IsZero() {
		return p.baseline
	}
	if p.laterBaselines[expiry.at] == nil {
		cluster := p.baseline.cluster
		cluster.Known.Now = expiry.at
		p.laterBaselines[expiry.at] = p.simulate(cluster)
	}
	return p.laterBaselines[expiry.at]
}

// laterSavings returns the future times at which the cluster shrinks without any change, each with the resulting size. As a side effect,
// it advances the clock of the initial forecast.
func (s *search) laterSavings() (out []report.PlanLater) {
	size := s.baseline.size
	for _, expiry := range s.nextBlockerExpiries() {
		then := s.baseline.Continue(expiry.at)
		if settled := settledSize(then); !then.Bounded && s.measure(size)-s.measure(settled) >= s.minDifference {
			out = append(out, report.PlanLater{At: metav1.NewTime(expiry.at), Summary: expiry.summary, Settled: scaledown.ToPlanSize(settled)})
			size = settled
		}
	}
	return out
}

func (s *search) waitWarning(expiry blockerExpiry) report.Cautions {
	return report.Warn(report.CautionNote, fmt.Sprintf("The saving starts at %s, when %s.", s.cluster.Clock(expiry.at), expiry.summary))
}
