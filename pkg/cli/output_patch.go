package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writePatches prints the edits of all findings. It says on standard error if these are more than the screen recommends.
func (o *outputOptions) writePatches(w io.Writer, reports []report.Report) error {
	write := render.Patches
	if o.output == formatKustomize {
		write = render.KustomizePatches
	}
	var patches strings.Builder
	if err := write(&patches, reports); err != nil {
		return err
	}
	if _, err := io.WriteString(w, patches.String()); err != nil {
		return err
	}
	if codes := codesWithManualFix(reports); patches.Len() == 0 && len(codes) > 0 {
		fmt.Fprintf(o.warnTo(), "note: -o %s is empty, because the fix for %s is a manual change; run without -o to see it\n", o.output, strings.Join(codes, ", "))
	}
	if codes := render.ExtraPatches(reports); len(codes) > 0 {
		fmt.Fprintf(o.warnTo(), "note: -o %s also has edits that are not the answer's fix, for %s\n", o.output, strings.Join(codes, ", "))
	}
	return nil
}

// codesWithManualFix returns the codes of the answers whose fix is neither an edit of an object nor a command.
func codesWithManualFix(reports []report.Report) (codes []string) {
	var answers []*report.Answer
	for _, r := range reports {
		answers = append(answers, r.Answer)
		for _, row := range ptr.Deref(r.Scan, report.Scan{}).Rows {
			answers = append(answers, row.Answer)
		}
	}
	for _, answer := range answers {
		hasFix := answer != nil && answer.Action == report.ActionFix && answer.Fix != nil
		if hasFix && len(answer.Fix.Edits) == 0 && answer.Fix.Command == "" {
			codes = append(codes, string(answer.Code))
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}
