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

// moment is a time at which a blocker ends without any action.
type moment struct {
	at      time.Time
	summary string
}

// nextBlockerExpiries returns the next few times at which blockers end by themselves: when a disruption budget opens, and when the last
// consolidateAfter timer and the last timed do-not-disrupt annotation expire.
func (s *search) nextBlockerExpiries() []moment {
	now := s.start.world.Known.Now
	moments := map[time.Time]moment{}
	ends := map[disruption.Check]time.Time{}
	add := func(m moment) {
		m.at = m.at.UTC()
		if _, known := moments[m.at]; !known && m.at.After(now) {
			moments[m.at] = m
		}
	}
	asked := map[[2]string]bool{}
	verdicts, _ := s.start.verdicts()
	for _, v := range verdicts {
		name, _ := v.Node.NodePool()
		if key := [2]string{name, string(v.Reason)}; v.NoBudget && !asked[key] {
			asked[key] = true
			at, _ := scaledown.NextAllowedDisruption(s.start.world.Cluster.Pools[name], v.Reason, 1, now)
			add(moment{at: at, summary: "the budget window of NodePool " + name + " ends"})
		}
		for _, b := range v.Blockers {
			if b.Until.After(ends[b.Check]) {
				ends[b.Check] = b.Until
			}
		}
	}
	add(moment{at: ends[disruption.CheckPodDoNotDisrupt], summary: "timed do-not-disrupt annotations have expired"})
	add(moment{at: ends[disruption.CheckNotConsolidatable], summary: "consolidateAfter has elapsed, if no pod is added or removed"})
	sorted := slices.SortedFunc(maps.Values(moments), func(left, right moment) int { return left.at.Compare(right.at) })
	return sorted[:min(len(sorted), maxLaterMoments)]
}

// forecastAt returns the cached forecast for the unedited cluster at a later time. The zero moment means now.
func (p *Planner) forecastAt(m moment) *forecast {
	if m.at.IsZero() {
		return p.start
	}
	if p.futures[m.at] == nil {
		w := p.start.world
		w.Known.Now = m.at
		p.futures[m.at] = p.simulate(w)
	}
	return p.futures[m.at]
}

// laterSavings returns the future times at which the cluster shrinks without any change, each with the resulting size. As a side effect,
// it advances the clock of the initial forecast.
func (s *search) laterSavings() (out []report.PlanLater) {
	size := s.start.size
	for _, m := range s.nextBlockerExpiries() {
		then := s.start.Continue(m.at)
		if settled := settledSize(then); !then.Bounded && s.measure(size)-s.measure(settled) >= s.least {
			out = append(out, report.PlanLater{At: metav1.NewTime(m.at), Summary: m.summary, Settled: scaledown.ToPlanSize(settled)})
			size = settled
		}
	}
	return out
}

func (s *search) waitWarning(m moment) report.Cautions {
	return report.Warn(report.CautionNote, fmt.Sprintf("The saving starts at %s, when %s.", s.facts.Clock(m.at), m.summary))
}
