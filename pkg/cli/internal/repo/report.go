package repo

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Rerun repeats the user's question.
type Rerun struct {
	// Command has every flag that the diff needs, but for --repo-file. It is empty if the question cannot be printed.
	Command change.Steps
	// Dir is the checkout, as the user wrote it.
	Dir string
}

func (r Rerun) at(place Place) change.Steps {
	if place.File == "" || len(r.Command) == 0 {
		return r.Command
	}
	return r.Command.Flags("--repo-file", place.String())
}

func (r Rerun) applyStep(confirmed Place) report.Step {
	if len(r.Command) == 0 {
		return report.Step{Manual: "Repeat your command with -o diff, and pipe it to git -C " + change.Quote(r.Dir) + " apply."}
	}
	return report.Step{Command: r.at(confirmed).Flags("-o", "diff").Pipe("git", "-C", r.Dir, "apply").String()}
}

// AddDiff gives the fix that a report advises, or its plan, a diff or the reason why it has none. A fix that changes no object stays as it
// is. The only error is a [PlaceError].
func (c *Cluster) AddDiff(r *report.Report, rerun Rerun) error {
	fix, err := c.fixOf(*r)
	if err == nil && len(fix.objects()) == 0 {
		return nil
	}
	var diff Diff
	if err == nil {
		diff, err = c.Diff(fix)
	}
	shown := diff.forReport()
	if err != nil {
		shown.Declined = err.Error()
	}
	if place, canConfirm := c.placeToConfirm(fix, diff); canConfirm {
		shown.Command = rerun.at(place).String()
	}
	if r.Upgrade != nil && slices.ContainsFunc(diff.outcomes, func(o outcome) bool { return !o.isDeclined() }) {
		shown.Advice = strings.TrimSpace(shown.Advice + " To get the diff of the rest, add --accept OUTCOME@WORKLOAD.")
	}
	switch apply := rerun.applyStep(c.confirmed); {
	case r.Plan != nil:
		r.Plan.Diff = shown
		compose.ShowPlanDiff(r.Plan, apply, stepsBeyondDiff(r.Plan))
	case r.Review != nil:
		r.Review.Diff = shown
		if _, hasFurtherSteps := Caveats(*r); !AwaitsProtection(*r) { // until then, the protection is the action
			compose.ShowReviewDiff(r.Review, apply, hasFurtherSteps)
		}
	case err == nil && compose.AdvisesFix(*r.Answer):
		showDiff(r, shown, apply, diff.Warnings)
	default:
		r.Answer.Fix.Diff = shown
	}
	if misplaced, isMisplaced := errors.AsType[PlaceError](err); isMisplaced {
		return misplaced
	}
	return nil
}

// placeToConfirm returns the argument of --repo-file that would give a declined fix its diff. It is a placeholder if the place is in doubt.
func (c *Cluster) placeToConfirm(fix Fix, declined Diff) (place Place, canConfirm bool) {
	if c.confirmed.File != "" || len(declined.Files) > 0 {
		return Place{}, false
	}
	i := slices.IndexFunc(declined.Places, func(place Place) bool {
		_, err := c.diffWith(fix, place)
		return err == nil
	})
	if declined.isClear {
		return declined.Places[0], i == 0
	}
	return Place{File: "PATH:LINE"}, i >= 0
}

// showDiff lets apply take the place of the steps that say where to make the change.
func showDiff(r *report.Report, diff *report.Diff, apply report.Step, warnings report.Cautions) {
	shown := r.Answer.Fix
	// The remedy changes too, because -o wide lists one that differs from the answer's fix as an alternative.
	remedy := compose.RemedyOf(shown, r.Findings)
	_, hasFurtherSteps := Caveats(*r)
	remedy.Procedure = stepsWith(apply, remedy.Steps)
	if isSummary := len(remedy.Steps) == 0; isSummary && hasFurtherSteps {
		remedy.Procedure = append(remedy.Procedure, report.Step{Manual: "Take the steps that no commit can make. -o wide has them."})
	}
	if len(remedy.Procedure) == 1 && apply.Manual == "" {
		remedy.Command = apply.Command
		remedy.Procedure = nil
	}
	shown.Diff = diff
	shown.Command = remedy.Command
	shown.Steps = remedy.Procedure
	shown.YAML = ""
	for _, cautions := range []*report.Cautions{&shown.Cautions, &remedy.Cautions} {
		*cautions = withoutReverted(*cautions).And(warnings)
	}
}

// stepsBeyondDiff returns the numbers of the steps of a plan that need more than a commit.
func stepsBeyondDiff(plan *report.Plan) (numbers []string) {
	for i, step := range plan.Steps {
		if needsMoreThanCommit(step.Steps) {
			numbers = append(numbers, strconv.Itoa(i+1))
		}
	}
	return numbers
}

func needsMoreThanCommit(steps change.Steps) bool {
	return slices.ContainsFunc(steps, func(step change.Step) bool { return !editsFiles(step) && !step.Optional })
}

// AwaitsProtection reports whether a fix in a report's diff may be applied only after a command that protects running pods.
func AwaitsProtection(r report.Report) bool {
	return slices.ContainsFunc(remediesOf(r), func(remedy report.Remedy) bool { return len(remedy.Steps.Protection()) > 0 })
}

// Caveats returns the warnings of all fixes in a report's diff, and whether one of them has further steps.
func Caveats(r report.Report) (warnings report.Cautions, hasFurtherSteps bool) {
	isLeftOut := leftOutOf(r)
	for _, remedy := range remediesOf(r) {
		if edits := remedy.Steps.Edits(); len(edits) > 0 && !slices.ContainsFunc(edits, func(edit change.Edit) bool { return !isLeftOut[edit.Object] }) {
			continue
		}
		warnings = warnings.And(withoutReverted(remedy.Cautions).Harmful())
		hasFurtherSteps = hasFurtherSteps || needsMoreThanCommit(remedy.Steps)
	}
	return warnings, hasFurtherSteps
}

// leftOutOf returns the objects that the diff of a review lacks.
func leftOutOf(r report.Report) map[change.Object]bool {
	isLeftOut := map[change.Object]bool{}
	if r.Review != nil && r.Review.Diff != nil {
		for _, object := range r.Review.Diff.Objects {
			isLeftOut[object.Object] = object.Declined != ""
		}
	}
	return isLeftOut
}

func withoutReverted(cautions report.Cautions) report.Cautions {
	return slices.DeleteFunc(slices.Clone(cautions), func(caution report.Caution) bool { return caution.Kind == report.CautionReverted })
}

func editsFiles(step change.Step) bool {
	return step.InSource || slices.ContainsFunc(step.Edits, func(edit change.Edit) bool { return isInRepository(edit, step) })
}

// Suggest points a report to --repo if its fix is a commit for Flux or Argo CD.
func Suggest(snap *snapshot.Snapshot, r *report.Report) {
	c := &Cluster{snap: snap}
	fix, err := c.fixOf(*r)
	isSynced := func(id change.Object) bool { return c.liveDeployerOf(c.storedMetadata(id)) != nil }
	switch {
	case err != nil || len(fix.outsideGit) > 0 || !slices.ContainsFunc(fix.objects(), isSynced) || slices.ContainsFunc(fix.Edits, addsOrRemovesObject):
		return
	case r.Plan != nil && r.Plan.Screen != nil:
		compose.SuggestRepo(r.Plan.Screen)
	case r.Review != nil:
		compose.SuggestRepo(r.Review.Screen)
	case r.Answer != nil && r.Answer.Brief != nil:
		r.Answer.Brief.SuggestsRepo = true
	}
}

// stepsWith returns the steps of a fix in which apply makes the edits of files. It is first if commands make the same edits in the cluster.
func stepsWith(apply report.Step, steps change.Steps) (shown []report.Step) {
	isReplaced := func(step change.Step) bool { return step.IsManual() && editsFiles(step) }
	first := max(slices.IndexFunc(steps, isReplaced), len(steps.Protection()))
	for i, step := range steps {
		if i == first {
			shown = append(shown, apply)
		}
		if manual, yaml := steps.Instructions(i); manual != "" && !isReplaced(step) {
			shown = append(shown, report.Step{Manual: manual, YAML: yaml, Command: step.Aid.String(), Optional: step.Optional})
		} else if len(step.Pipeline) > 0 {
			shown = append(shown, report.Step{Command: steps[i : i+1].String()})
		}
	}
	if len(steps) == 0 {
		shown = append(shown, apply)
	}
	return shown
}

func (d Diff) forReport() *report.Diff {
	result := &report.Diff{Patch: d.Patch(), InChart: d.InChart, Confirmed: d.Confirmed, Warnings: d.Warnings.Texts()}
	for _, f := range d.Files {
		result.Files = append(result.Files, f.Path)
		for _, hunk := range f.Hunks {
			result.Rows = append(result.Rows, hunk.row(f.Path))
		}
	}
	if len(result.Rows) > 0 {
		result.Rows[0].Label = screen.Changes
	}
	result.Places = textsOf(d.Places)
	result.Advice = d.advice
	if len(d.outcomes) > 1 {
		for _, o := range d.outcomes {
			result.Objects = append(result.Objects, o.forReport())
		}
	}
	return result
}

func (o outcome) forReport() report.DiffObject {
	result := report.DiffObject{Object: o.id, Places: textsOf(o.places)}
	if o.isDeclined() {
		result.Declined = o.err.Error()
	}
	return result
}

func textsOf(places []Place) (texts []string) {
	for _, place := range places {
		texts = append(texts, place.String())
	}
	return texts
}

// row returns the changed lines of a hunk after one line of context, without their common indentation.
func (h Hunk) row(name string) screen.Row {
	first := slices.IndexFunc(h.Lines, isChanged)
	lines := slices.Clone(h.Lines[max(first-1, 0):])
	for !isChanged(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	lines = slices.DeleteFunc(lines, func(line screen.DiffLine) bool { return strings.TrimSpace(line.Text) == "" })
	margin := len(h.Lines[first].Text)
	for _, line := range lines {
		margin = min(margin, indentOf(line.Text))
	}
	for i, line := range lines {
		lines[i].Text = strings.TrimRight(line.Text[margin:], "\r\n")
	}
	return screen.Row{Text: fmt.Sprintf("%s:%d", name, h.OldStart+first+1), Diff: lines}
}
