package trace

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
)

func TestSingleNUMANodeExcludesASetBeforeItsResources(t *testing.T) {
	both, _ := hint.MaskOf(0, 1)
	for singleNode, want := range map[bool]Outcome{true: SeveralNodes, false: Impossible} {
		r := round{merge: &Merge{SingleNode: singleNode}}
		if got := r.outcome(both, []Offer{PreferredHint, OtherGroup}); got != want {
			t.Errorf("single-numa-node is %v: got %s, want %s", singleNode, got, want)
		}
	}
}
