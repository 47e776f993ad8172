package plan

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// world is the simulated cluster, with the edits of the plan's steps so far applied.
type world struct{ scaledown.Overlay }

// withEdits returns a copy of w with the edits applied.
func (w world) withEdits(edits []change.Edit) (_ world, err error) {
	w.Overlay, err = w.With(edits)
	return w, err
}
