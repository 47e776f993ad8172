package plan

import (
	"iter"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// Timing says when the effect of a fix comes. Running timers decide only this, and not the size of the effect.
type Timing struct {
	// Starts is when the first node can go, and Due when the last can. Each is zero for now.
	Starts, Due time.Time
}

// notBefore returns the timing of an effect that also has to wait until a time, which may be zero.
func (t Timing) notBefore(at time.Time) Timing {
	if at.After(t.Starts) {
		t.Starts = at
	}
	if at.After(t.Due) {
		t.Due = at
	}
	return t
}

// timingOf simulates an edited cluster with its timers running, and returns when those let an effect come. If node is set, only the
// removal of that node counts.
func (p *Planner) timingOf(edited editedCluster, effect scaledown.Effect, node string) Timing {
	timed := editedCluster{edited.WithTimers()}
	ends := timed.TimerEnds()
	if len(ends) == 0 || (node != "" && scaledown.HasDrifted(p.cluster, node)) {
		return Timing{}
	}
	isInFreedPools := p.isInPoolsOf(effect.Frees)
	if node == "" && p.limits.timers == 0 { // in a large cluster, a simulation costs too much for a time
		if own := timed.TimerEndsOf(isInFreedPools); len(own) > 0 {
			return Timing{Due: own[len(own)-1]}
		}
		return Timing{}
	}
	effort := &scaledown.Effort{PerForecast: p.effort.PerForecast} // a search must not depend on the timers
	run := &forecast{cluster: timed, Settlement: scaledown.Forecast(&timed.Overlay, p.present.Settlement, effort)}
	ends = slices.DeleteFunc(ends, func(at time.Time) bool { return !at.After(run.Until) })
	if len(ends) > p.limits.timers {
		ends = slices.Delete(ends, p.limits.timers, len(ends)-1)
	}
	advance := func(yield func(time.Time) bool) {
		for _, at := range slices.Insert(ends, 0, time.Time{}) {
			if !at.IsZero() {
				run.AdvanceTo(at, effort)
			}
			if !yield(at) {
				return
			}
		}
	}
	if node != "" {
		return p.timingOfNode(run, advance, effect, node)
	}
	return timingOfPools(run, advance, effect.Frees, isInFreedPools)
}

// isInPoolsOf returns a test for the nodes that share a NodePool with one of the named nodes.
func (p *Planner) isInPoolsOf(names []string) func(*disruption.Node) bool {
	pools := map[string]bool{}
	for _, name := range names {
		pools[scaledown.PoolOf(p.cluster, name)] = true
	}
	return func(node *disruption.Node) bool {
		pool, _ := node.NodePool()
		return pools[pool]
	}
}

// timingOfNode returns when a node can go. advance moves the forecast run to each time that it yields.
func (p *Planner) timingOfNode(run *forecast, advance iter.Seq[time.Time], effect scaledown.Effect, node string) Timing {
	var last time.Time
	for last = range advance {
		if run.Removed(node) || p.removableAlone(run, node) {
			return Timing{}.notBefore(last)
		}
	}
	if slices.Contains(effect.Frees, node) || slices.Contains(effect.Anyway, node) {
		return Timing{}.notBefore(last)
	}
	return Timing{}
}

// timingOfPools returns when the first of the freed nodes can go, and when the last node of their pools can.
func timingOfPools(run *forecast, advance iter.Seq[time.Time], freed []string, isInPools func(*disruption.Node) bool) (timing Timing) {
	shrinksPools := func(command placement.Command) bool { return slices.ContainsFunc(command.Removed, isInPools) }
	started := false
	seen := 0
	for at := range advance {
		if slices.ContainsFunc(run.Commands[seen:], shrinksPools) {
			timing.Due = at
		}
		seen = len(run.Commands)
		if !started {
			timing.Starts = timing.Due
			started = slices.ContainsFunc(freed, run.Removed)
		}
	}
	return timing
}
