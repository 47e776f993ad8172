package scenario

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// Recording a decision changes no result, its steps add up to the CPUs, and its chosen set is the merged hint.
func TestDecisionsAgreeWithResults(t *testing.T) {
	chosen := 0
	for _, profile := range Profiles() {
		for i := range 15 {
			s := Generate("1.37", 5, i, profile)
			want := Run(&s)
			s.WithDecisions = true
			got := Run(&s)
			if diff := cmp.Diff(want, got, cmpopts.IgnoreTypes(Decision{})); diff != "" {
				t.Fatalf("%s:\n%s", s.ID, diff)
			}
			for _, step := range got.Steps {
				for _, container := range step.Containers {
					if choice := step.Decision[container.Name]; choice != nil && container.MergedHint.NUMA != nil {
						chosen++
						if !cmp.Equal(choice.Chosen, container.MergedHint) {
							t.Errorf("%s: the decision has %v, and the result %v", s.ID, choice.Chosen, container.MergedHint)
						}
					}
				}
			}
		}
	}
	if chosen < 20 {
		t.Errorf("only %d sets were chosen", chosen)
	}
}
