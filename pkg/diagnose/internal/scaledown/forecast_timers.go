package scaledown

import (
	"maps"
	"math"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// AfterTimers returns a copy of o in which every consolidateAfter has elapsed, also one that a later edit sets. Only a timer that keeps
// restarting still never ends. Savings are judged there, so that they do not depend on the minute of the question.
func (o Overlay) AfterTimers() Overlay {
	longest := make(map[string]time.Duration, len(o.Cluster.Nodes))
	for _, node := range o.Cluster.Nodes {
		longest[node.Name()] = math.MaxInt64
	}
	maps.Copy(longest, o.origin.longestTimers())
	o.Known.LongestTimers = longest
	o.timersElapsed = true
	return o
}

// WithTimers undoes [Overlay.AfterTimers], and keeps the edits.
func (o Overlay) WithTimers() Overlay {
	o.Known.LongestTimers = o.origin.longestTimers()
	o.timersElapsed = false
	return o
}

// IsAfterTimers reports whether o comes from [Overlay.AfterTimers].
func (o *Overlay) IsAfterTimers() bool { return o.timersElapsed }

// TimerEnds returns the [PassEnds] of the timers that are running, and do not keep restarting.
func (o *Overlay) TimerEnds() []time.Time {
	return o.TimerEndsOf(func(*disruption.Node) bool { return true })
}

// TimerEndsOf is [Overlay.TimerEnds] for the nodes that count.
func (o *Overlay) TimerEndsOf(counts func(*disruption.Node) bool) []time.Time {
	var ends []time.Time
	cluster := withReplacementsStarted(o)
	for _, node := range cluster.Nodes {
		_, isDecided := o.Known.LongestTimers[node.Name()]
		if timer := timerOf(cluster, node, o.Known.Now); timer.State == disruption.TimerRunning && !isDecided && counts(node) {
			ends = append(ends, timer.Ends.UTC())
		}
	}
	return PassEnds(ends)
}

// ForecastAfterTimers returns the forecast of [Overlay.AfterTimers]. That is present, the forecast of o itself, if no timer is running.
func ForecastAfterTimers(o Overlay, present *Settlement, effort *Effort) *Settlement {
	if !present.Complete() || len(o.TimerEnds()) == 0 {
		return present
	}
	return Forecast(new(o.AfterTimers()), present, effort)
}

// SettlementAfterTimers is like [Cluster.Settlement], but for the cluster in which the running timers have elapsed.
func (c *Cluster) SettlementAfterTimers() *Settlement {
	if c.afterTimers != nil {
		return c.afterTimers
	}
	overlay := OverlayOf(c)
	switch effort := EffortOf(c); {
	case c.forecast == nil:
		c.afterTimers = ForecastAfterTimers(overlay, c.Settlement(), effort)
	case len(overlay.TimerEnds())+len(BaseOverlay(c.base).TimerEnds()) == 0:
		c.afterTimers = c.Settlement()
	case effort.Spent >= effort.Limit:
		c.afterTimers = boundedSettlement()
	default:
		c.afterTimers = c.forecast(overlay.AfterTimers())
	}
	return c.afterTimers
}
