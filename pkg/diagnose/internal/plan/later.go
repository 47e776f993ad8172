package plan

import (
	"fmt"
	"maps"
	"math"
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
	// restarts is set for a timer that any pod event resets.
	restarts bool
}

// laterMoments are when a closed budget opens, and when the last timer and the last timed annotation end.
func (s *search) laterMoments() []moment {
	now := s.start.world.Known.Now
	moments, ends := map[time.Time]moment{}, map[disruption.Check]time.Time{}
	add := func(m moment) {
		m.at = m.at.UTC()
		if _, known := moments[m.at]; !known && m.at.After(now) {
			moments[m.at] = m
		}
	}
	asked := map[[2]string]bool{}
	for _, v := range s.start.Verdicts() {
		name, _ := v.Node.NodePool()
		if key := [2]string{name, string(v.Reason)}; v.NoBudget && !asked[key] {
			asked[key] = true
			at, _ := scaledown.Opens(s.start.world.Cluster.Pools[name], v.Reason, 1, now)
			add(moment{at: at, summary: "the budget window of NodePool " + name + " ends"})
		}
		for _, b := range v.Blockers {
			if b.Until.After(ends[b.Check]) {
				ends[b.Check] = b.Until
			}
		}
	}
	add(moment{at: ends[disruption.CheckPodDoNotDisrupt], summary: "timed do-not-disrupt annotations have expired"})
	add(moment{at: ends[disruption.CheckNotConsolidatable], summary: "consolidateAfter has elapsed, if no pod is added or removed", restarts: true})
	sorted := slices.SortedFunc(maps.Values(moments), func(a, b moment) int { return a.at.Compare(b.at) })
	return sorted[:min(len(sorted), maxLaterMoments)]
}

// later continues the forecast from the start at each later moment.
func (s *search) later() (out []report.PlanLater) {
	size := s.start.size
	for _, m := range s.laterMoments() {
		then := s.start.Continue(m.at)
		if settled := settledSize(then); !then.Bounded && s.measure(size)-s.measure(settled) >= s.least {
			out, size = append(out, report.PlanLater{At: metav1.NewTime(m.at), Summary: m.summary, Settled: scaledown.SizeOf(settled)}), settled
		}
	}
	return out
}

// stepsAfterWaiting are for nodes that wait for a date and also need a fix. There are none if waiting alone changes the cluster's size,
// because the steps would be credited with that change.
func (s *search) stepsAfterWaiting() ([]step, moment) {
	var dates []moment
	var starts []*outcome
	moments := s.laterMoments()
	if !slices.ContainsFunc(moments, func(m moment) bool { return !m.restarts }) {
		return nil, moment{}
	}
	for _, m := range moments {
		if s.exhausted() {
			return nil, moment{}
		}
		w := s.start.world
		w.Known.Now = m.at
		then := s.settle(w)
		if !then.complete() || math.Abs(s.saving(s.start, then)) >= s.least {
			return nil, moment{}
		}
		if !m.restarts {
			dates, starts = append(dates, m), append(starts, then)
		}
	}
	defer func(start *outcome, rules Rules) { s.start, s.rules = start, rules }(s.start, s.rules)
	s.rules = nil // they describe the present, and would offer to end the wait
	for i, m := range dates {
		s.start = starts[i]
		if steps, _ := s.run(); len(steps) > 0 {
			return steps, m
		}
	}
	return nil, moment{}
}

func (s *search) waitWarning(m moment) report.Cautions {
	return report.Warn(report.CautionNote, fmt.Sprintf("The saving starts at %s, when %s.", s.facts.Clock(m.at), m.summary))
}
