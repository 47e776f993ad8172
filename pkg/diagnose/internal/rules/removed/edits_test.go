package removed

import "testing"

func TestEveryEditHasABuilder(t *testing.T) {
	for edit, build := range measureBuilders {
		if build == nil {
			t.Errorf("edit %d of package trace has no builder", edit)
		}
	}
}
