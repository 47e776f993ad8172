package scaledown

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Effect is what edits change: the forecast with them, minus the forecast without them. Every claim about a scale-down fix is read
// from one.
type Effect struct {
	// Known is false unless both forecasts are complete. All else is then empty.
	Known bool
	// Frees are the nodes that are removed only with the edits, and Anyway those that are removed without them.
	Frees, Anyway []string
	Saves         report.PlanSize
	// Saving is Saves in the unit of [Measure], and Worthwhile says that it is more than a rounding error.
	Saving     float64
	Worthwhile bool
	// AddsPending is set if the edits leave more pods without a node.
	AddsPending bool
	// Shrinks is set if the cluster loses nodes even without the edits.
	Shrinks bool
}

// Judge compares the forecast without some edits to the one with them.
func Judge(c *Cluster, without, with *Settlement) Effect {
	if !without.Complete() || !with.Complete() {
		return Effect{}
	}
	now, before := Sizes(without.Settlement)
	_, after := Sizes(with.Settlement)
	measure := Measure(now)
	e := Effect{Known: true, Saves: Saving(before, after), Saving: measure(before) - measure(after),
		AddsPending: len(with.Pending) > len(without.Pending), Shrinks: before.Nodes < now.Nodes}
	e.Worthwhile = e.Saving >= MinSaving(now) && !e.AddsPending
	// A forecast also removes nodes that it has launched itself.
	for _, n := range c.Nodes {
		switch name := n.Name(); {
		case without.Removed(name):
			e.Anyway = append(e.Anyway, name)
		case with.Removed(name):
			e.Frees = append(e.Frees, name)
		}
	}
	slices.Sort(e.Anyway)
	slices.Sort(e.Frees)
	return e
}

// MinSaving is the smallest saving that is more than a rounding error, in a cluster of some size: a thousandth of its average node.
func MinSaving(now placement.Size) float64 {
	return max(Measure(now)(now)/float64(max(now.Nodes, 1))/1000, 1e-8)
}

// HourlySaving returns the saving in dollars an hour, or nil if it is unknown or below a dollar a month.
func (e Effect) HourlySaving() *float64 {
	if cost := e.Saves.HourlyCost; cost != nil && *cost*report.HoursPerMonth >= 1 {
		return cost
	}
	return nil
}

// EndsSmaller reports whether the edits save something, or free a node in place of one that the forecast removes anyway. Otherwise a
// node that they free is only swapped for a new one.
func (e Effect) EndsSmaller() bool { return e.Worthwhile || e.Shrinks }
