package placement

import (
	"iter"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// Record is what the simulation knew when it chose a command.
type Record struct {
	// At is the simulated time.
	At time.Time
	// Departures are in the order of [Command.Removed].
	Departures []Departure
	// Tied are some of the nodes that the autoscaler may take first, because nothing orders them after those of the command.
	Tied []*disruption.Node
	// Score is that of the policy Balanced, or 0 under another policy.
	Score float64
}

// Departure is a node that a command removes.
type Departure struct {
	// Moves include the pods that earlier commands moved to the node. A pod without a controller has no destination.
	Moves []Move
	// DisruptionCost is the figure by which consolidation orders its candidates. Newer versions divide the price by it.
	DisruptionCost float64
}

// choice is how a method arrived at its command.
type choice struct {
	step Step
	// tied yields the rivals. It is read only for a record, because it may run trials.
	tied  iter.Seq[*host]
	score float64
}

// maxTied bounds the rivals that are tried and recorded for one command.
const maxTied = 8

// newRecord returns the record of a choice, or nil if none is kept. The command must not have changed the cluster yet.
func (s *settler) newRecord(chosen choice) *Record {
	if !s.known.Record {
		return nil
	}
	defer s.keepEffort()()
	record := &Record{At: s.known.Now, Score: chosen.score}
	if chosen.tied != nil {
		for h := range chosen.tied {
			record.Tied = append(record.Tied, h.node)
		}
	}
	return record
}

// keepEffort returns a function that refunds the effort spent since the call, so that an explanation changes no other result.
func (p *Planner) keepEffort() (refund func()) {
	effort := p.effort
	return func() { p.effort = effort }
}

// removeBy removes a host whose pods have moved, and adds it to the command.
func (s *settler) removeBy(command *Command, h *host) {
	if command.Record != nil {
		command.Record.Departures = append(command.Record.Departures, s.departureOf(h, command.Step))
	}
	s.remove(h)
	command.Removed = append(command.Removed, h.node)
}

func (s *settler) departureOf(h *host, step Step) (departure Departure) {
	for _, r := range h.residents {
		if r.on == nil {
			departure.Moves = append(departure.Moves, Move{Pod: r.pod})
		} else if r.on != h {
			departure.Moves = append(departure.Moves, Move{Pod: r.pod, To: r.on.node})
		}
	}
	if step == Emptiness || step == MultiNode || step == SingleNode {
		departure.DisruptionCost = h.candidate.order
		if s.cluster.Rules.OrderBySavingsRatio {
			departure.DisruptionCost = h.candidate.cost
		}
	}
	return departure
}

// tiedWith yields the first candidates that were not chosen, but rank the same as one that was.
func tiedWith(chosen, candidates []*host, compare func(left, right *host) int) iter.Seq[*host] {
	return func(yield func(*host) bool) {
		found := 0
		for _, h := range candidates {
			ranksEqually := func(other *host) bool { return compare(h, other) == 0 }
			if h.gone || slices.Contains(chosen, h) || !slices.ContainsFunc(chosen, ranksEqually) {
				continue
			}
			found++
			if !yield(h) || found == maxTied {
				return
			}
		}
	}
}

// singleNodeRivals yields the candidates that single-node consolidation could reach before the chosen one, and would remove. Karpenter
// takes the NodePools in turns, in a random order.
func (s *settler) singleNodeRivals(chosen *host, candidates []*host) iter.Seq[*host] {
	return func(yield func(*host) bool) {
		byPool := map[*pool][]*host{}
		for _, h := range candidates {
			byPool[h.pool] = append(byPool[h.pool], h)
		}
		turn := slices.Index(byPool[chosen.pool], chosen)
		compareWithTurn := func(h, _ *host) int {
			if queue := byPool[h.pool]; turn < len(queue) && s.failedSingleNode[h] != h.candidate {
				return compareCandidates(h, queue[turn])
			}
			return -1 // it has failed already
		}
		for h := range tiedWith([]*host{chosen}, candidates, compareWithTurn) {
			if v, _ := s.computeConsolidation([]*host{h}, false); v.Goes() && !yield(h) {
				return
			}
		}
	}
}

// withBatchRivals adds to the rivals of the first command the nodes that multi-node consolidation takes if a tie between any two candidates
// is broken the other way. Later commands are left alone, because each order costs another search.
func (s *settler) withBatchRivals(rivals iter.Seq[*host], chosen, candidates []*host) iter.Seq[*host] {
	if len(s.commands) > 0 {
		return rivals
	}
	return func(yield func(*host) bool) {
		all := slices.Collect(rivals)
		isKnown := func(h *host) bool { return slices.Contains(chosen, h) || slices.Contains(all, h) }
		for _, order := range otherOrders(candidates) {
			if len(all) >= maxTied {
				break
			}
			if _, batch := s.longestBatch(s.withinBudgets(order, karpenter.Underutilized)); batch != nil {
				all = append(all, slices.DeleteFunc(slices.Clone(batch.leaving), isKnown)...)
			}
		}
		slices.Values(all[:min(len(all), maxTied)])(yield)
	}
}

// otherOrders returns up to maxTied copies of the sorted candidates. In each, one has changed places with the first of its rank.
func otherOrders(candidates []*host) (orders [][]*host) {
	first := 0
	for i := 1; i < len(candidates) && len(orders) < maxTied; i++ {
		if compareCandidates(candidates[first], candidates[i]) != 0 {
			first = i
			continue
		}
		order := slices.Clone(candidates)
		order[first] = candidates[i]
		order[i] = candidates[first]
		orders = append(orders, order)
	}
	return orders
}
