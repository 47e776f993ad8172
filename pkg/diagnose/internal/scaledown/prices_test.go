package scaledown

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

func TestSaving(t *testing.T) {
	priced := placement.Size{Nodes: 1, Cores: 4, Cost: 0.2}
	unpriced := placement.Size{Nodes: 1, Cores: 8, Unpriced: 1, UnpricedCores: 8}
	both := priced.Plus(unpriced)
	if s := Saving(both, unpriced); s.HourlyCost == nil || *s.HourlyCost != 0.2 {
		t.Errorf("an unpriced node that stays hides the saving: %+v", s)
	}
	if s := Saving(both, placement.Size{}); s.HourlyCost != nil || s.PricedCost == nil || *s.PricedCost != 0.2 || s.Unpriced != 1 {
		t.Errorf("both nodes: %+v", s)
	}
	for _, before := range []placement.Size{both.Plus(unpriced), unpriced.Plus(unpriced)} {
		after := before.Plus(placement.Size{Nodes: -1, Cores: -8, Unpriced: -1, UnpricedCores: -8})
		if s := Saving(before, after); s.HourlyCost != nil || s.PricedCost != nil || s.CPUs != 8 {
			t.Errorf("an unknown saving has a cost: %+v", s)
		}
		if measure := SizeScorer(before); measure(after) >= measure(before) {
			t.Errorf("removing an unpriced node of %+v counts for nothing", before)
		}
	}
}
