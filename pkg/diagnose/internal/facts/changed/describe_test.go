package changed

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestImagesKeepWhatDiffers(t *testing.T) {
	for images, want := range map[[2]string][2]string{
		{"r.example:5000/shop/web:1", "r.example:5000/shop/web:2"}: {"1", "2"},
		{"shop/web:1", "shop/web-next:1"}:                          {"web:1", "web-next:1"},
		{"a.example/web:1", "b.example/web:1"}:                     {"a.example/web:1", "b.example/web:1"},
		{"web", "web:2"}:                                           {"web", "web:2"},
		{"web@sha256:aa", "web@sha256:bb"}:                         {"sha256:aa", "sha256:bb"},
		{"", "web:1"}:                                              {"", "web:1"},
	} {
		old, updated := Values(facts.Difference{Kind: facts.ImageDifference, Old: images[0], New: images[1]})
		if got := [2]string{old, updated}; got != want {
			t.Errorf("%q: got %q, want %q", images, got, want)
		}
	}
}
