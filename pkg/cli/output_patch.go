package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// writePatches prints the edits of the recommended fixes, for -o patch and -o kustomize.
func (o *outputOptions) writePatches(w io.Writer, reports []report.Report) error {
	o.printOmissions(reports, compose.ForPatch(reports))
	if o.output == formatKustomize {
		return render.KustomizePatches(w, reports)
	}
	return render.Patches(w, reports)
}

// writeValues prints the Helm values of the recommended fixes.
func (o *outputOptions) writeValues(w io.Writer, reports []report.Report) error {
	o.printOmissions(reports, compose.ForValues(reports))
	return render.Values(w, reports)
}

// printOmissions says on standard error which fixes the output lacks, and why.
func (o *outputOptions) printOmissions(reports []report.Report, recommended compose.Recommendations) {
	for _, group := range recommended.Omitted() {
		printMessage(o.warnTo(), fmt.Sprintf("note: -o %s has no edit for %s: %s", o.output, strings.Join(group.Subjects, ", "), group.Reason))
	}
	if protection := compose.ProtectingSteps(reports); len(protection) > 0 {
		printMessage(o.warnTo(), fmt.Sprintf("note: -o %s leaves out the edits that would expose running pods. Run this, and then ask again:", o.output))
		for _, step := range protection {
			fmt.Fprintln(o.warnTo(), "  "+render.Escape(change.Steps{step}.String()))
		}
	}
}
