package revision_test

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/input/revision"
)

func TestAForgottenObjectIsNotDeleted(t *testing.T) {
	head := revision.Tree{Moves: revision.Moves{{Name: "k.a"}: revision.Forgotten, {Name: "module.m"}: revision.Forgotten}}
	for name, deletions := range map[string]int{"k.a": 0, `k.a["x"]`: 0, "module.m.k.b": 0, "k.ab": 1, "": 1} {
		base := revision.Tree{Manifests: []revision.Manifest{{Resource: revision.Resource{Address: revision.Address{Name: name}}}}}
		if pairs := revision.Pairs(base, head); len(pairs) != deletions {
			t.Errorf("%s: got %d deletions, want %d", name, len(pairs), deletions)
		}
	}
}

func TestMovesKeepAnInstance(t *testing.T) {
	for _, test := range []struct {
		base, head, moves string
		want              bool
	}{
		{"k.a", "k.b", "", false},
		{"k.a", "k.b", "k.a>k.b", true},
		{"k.a", "k.b", "k.b>k.a", false},
		{"k.ab", "k.bb", "k.a>k.b", false},
		{"k.a", "k.c", "k.a>k.b k.b>k.c", true},
		{"k.a", "k.c", "k.a>k.b k.b>k.a", false},
		{"k.a", "k.a[0]", "", true},
		{"k.a[0]", "k.a", "", true},
		{"k.a[1]", "k.a[0]", "", false},
		{"k.a", `k.a["x"]`, "", false},
		{"k.a", `k.a["x"]`, `k.a>k.a["x"]`, true},
		{`k.a["x.y"]`, `k.b["x.y"]`, "k.a>k.b", true},
		{"k.a", "module.m.k.a", "k.a>module.m.k.a", true},
		{"module.m", "module.m[0]", "", false},
		{"module.m.k.a", "module.m[0].k.a", "module.m>module.m[0]", true},
		{"module.m[2].k.a", "module.n[2].k.b", "module.m>module.n module.n[2].k.a>module.n[2].k.b", true},
	} {
		moves := revision.Moves{}
		for move := range strings.FieldsSeq(test.moves) {
			from, to, _ := strings.Cut(move, ">")
			moves[revision.Address{Name: from}] = to
		}
		if got := moves.Keeps(revision.Address{Name: test.base}, revision.Address{Name: test.head}); got != test.want {
			t.Errorf("%s to %s with %q: got %v, want %v", test.base, test.head, test.moves, got, test.want)
		}
	}
}
