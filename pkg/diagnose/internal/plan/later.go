package plan

import (
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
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
func (f *forecast) nextBlockerExpiries() []blockerExpiry {
	now := f.cluster.Known.Now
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
	addWindow := func(name string, reason karpenter.Reason) {
		key := [2]string{name, string(reason)}
		if pool := f.cluster.Cluster.Pools[name]; pool != nil && !seenPoolAndReason[key] {
			seenPoolAndReason[key] = true
			at, _ := scaledown.NextAllowedDisruption(pool, reason, 1, now)
			add(blockerExpiry{at: at, summary: "the budget window of NodePool " + name + " ends"})
		}
	}
	verdicts, _ := f.verdicts()
	for _, v := range verdicts {
		name, _ := v.Node.NodePool()
		if v.NoBudget {
			addWindow(name, v.Reason)
		}
		if v.Node.Managed() && v.Node.NodeClaim.IsTrue(karpenter.ConditionDrifted) {
			addWindow(name, karpenter.Drifted)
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

// LaterSettlement returns the forecast, continued until the next budget windows and timers have ended.
func (p *Planner) LaterSettlement() *placement.Settlement {
	p.prepare()
	var later *placement.Settlement
	last, _ := p.passTime(func(at time.Time) *placement.Settlement {
		if later != nil {
			return later.Continue(at)
		}
		// Other questions share the forecast, so its clock must not move.
		cluster := p.present.cluster
		cluster.Known.Now = at
		cluster.Known.Record = true
		later = p.present.ResumeWith(cluster.Known)
		return later
	})
	return last
}

// passTime continues the forecast at each time when a blocker ends. It returns the last forecast, and the times by which the cluster has shrunk.
func (p *Planner) passTime(continueAt func(time.Time) *placement.Settlement) (last *placement.Settlement, savings []report.PlanLater) {
	last = p.present.Settlement.Settlement
	size := p.present.size
	timers := p.firstTimerEnds()
	for _, expiry := range p.present.nextBlockerExpiries() {
		for ; len(timers) > 0 && timers[0].Before(expiry.at); timers = timers[1:] {
			continueAt(timers[0])
		}
		last = continueAt(expiry.at)
		if settled := settledSize(last); !last.Bounded && p.measure(size)-p.measure(settled) >= p.minDifference {
			savings = append(savings, report.PlanLater{At: metav1.NewTime(expiry.at), Summary: expiry.summary, Settled: scaledown.ToPlanSize(settled)})
			size = settled
		}
	}
	return last, savings
}

// firstTimerEnds returns the next times at which the timer or timed annotation of a single node ends.
func (p *Planner) firstTimerEnds() (ends []time.Time) {
	verdicts, _ := p.present.verdicts()
	for _, v := range verdicts {
		for _, b := range v.Blockers {
			if b.Until.After(p.cluster.At) {
				ends = append(ends, b.Until.UTC())
			}
		}
	}
	ends = scaledown.PassEnds(ends)
	return ends[:min(len(ends), p.limits.timers)]
}

// addTiming records in a step when it takes effect, with a note on what it waits for. opens is the start of a budget window that the
// step opens, before which no timer matters.
func (s *search) addTiming(step *report.PlanStep, timing Timing, opens time.Time) {
	wait := s.goal.wait
	var notes report.Cautions
	if !wait.at.IsZero() {
		notes = notes.Warn(report.CautionNote, fmt.Sprintf("The saving starts at %s, when %s.", s.cluster.Clock(wait.at), wait.summary))
	}
	if timing.Starts.After(opens) {
		step.From = new(metav1.NewTime(timing.Starts))
	}
	if timing.Due.After(opens) && timing.Due.After(wait.at) {
		step.Due = new(metav1.NewTime(timing.Due))
		notes = notes.Warn(report.CautionNote, dueText(s.cluster, timing.Due))
	}
	step.Warnings = notes.And(step.Warnings)
}

func dueText(cluster *scaledown.Cluster, due time.Time) string {
	return "consolidateAfter delays the full saving until " + cluster.Clock(due) + "."
}
