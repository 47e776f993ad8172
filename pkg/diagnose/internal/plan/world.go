package plan

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// editedCluster is the simulated cluster, with the edits of the plan's steps so far applied.
type editedCluster struct{ scaledown.Overlay }

// withEdits returns a copy of c with the edits applied.
func (c editedCluster) withEdits(edits []change.Edit) (_ editedCluster, err error) {
	c.Overlay, err = c.With(edits)
	return c, err
}
