package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writePatches prints the edits of all findings. It says on standard error if these are more than the screen recommends.
func (o *outputOptions) writePatches(w io.Writer, reports []report.Report) error {
	write := render.Patches
	if o.output == formatKustomize {
		write = render.KustomizePatches
	}
	if err := write(w, reports); err != nil {
		return err
	}
	if codes := render.ExtraPatches(reports); len(codes) > 0 {
		fmt.Fprintf(o.warnTo(), "note: -o %s also has edits that are not the answer's fix, for %s\n", o.output, strings.Join(codes, ", "))
	}
	return nil
}
