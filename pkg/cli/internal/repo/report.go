package repo

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// AddDiff gives the fix that a report advises its diff, or the reason why it has none. apply then takes the place of the steps that say
// where to make the change. A fix that changes no object stays as it is.
func (c *Cluster) AddDiff(r *report.Report, apply change.Steps) {
	if r.Answer == nil || !compose.AdvisesFix(*r.Answer) {
		return
	}
	shown := r.Answer.Fix
	lead := compose.LeadOf(*r)
	remedy := remedyOf(shown, r.Findings)
	fix, err := c.fixOf(*r, lead.Subject, remedy)
	if err == nil && len(fix.Edits)+len(fix.Settings) == 0 {
		return
	}
	var diff Diff
	if err == nil {
		diff, err = c.Diff(fix)
	}
	if err != nil {
		shown.Diff = &report.Diff{Declined: err.Error()}
		return
	}
	shown.Diff = diff.forReport()
	// The remedy changes too, because -o wide lists one that differs from the answer's fix as an alternative.
	remedy.Procedure = stepsWith(apply, remedy.Steps)
	if len(remedy.Procedure) == 1 {
		remedy.Command = remedy.Procedure[0].Command
		remedy.Procedure = nil
	}
	shown.Command = remedy.Command
	shown.Steps = remedy.Procedure
	shown.YAML = ""
	for _, cautions := range []*report.Cautions{&shown.Cautions, &remedy.Cautions} {
		*cautions = slices.DeleteFunc(slices.Clone(*cautions), func(caution report.Caution) bool { return caution.Kind == report.CautionReverted }).And(diff.Warnings)
	}
	shown.Caution = shown.Cautions.String()
	remedy.Caution = remedy.Cautions.String()
}

// remedyOf returns the remedy that an answer shows, which has its typed steps.
func remedyOf(shown *report.Fix, findings []report.Finding) *report.Remedy {
	for _, finding := range findings {
		for i, remedy := range finding.Remedies {
			if remedy.Command == shown.Command && slices.Equal(remedy.Procedure, shown.Steps) && reflect.DeepEqual(remedy.Edits, shown.Edits) {
				return &finding.Remedies[i]
			}
		}
	}
	return &report.Remedy{}
}

// isInRepository reports whether a repository can hold an edit. The others change what runs, and remain steps of the fix.
func isInRepository(edit change.Edit, step change.Step) bool {
	isLive := slices.Contains([]string{"Pod", "Node", "NodeClaim", change.KubeletKind}, edit.Kind)
	return step.InSource || !isLive
}

// fixOf collects what a remedy changes in objects.
func (c *Cluster) fixOf(r report.Report, subject report.Subject, remedy *report.Remedy) (Fix, error) {
	fix := Fix{Settings: remedy.Settings, Container: subject.Container}
	for _, step := range remedy.Steps {
		for _, edit := range step.Edits {
			if !isInRepository(edit, step) {
				continue
			}
			if c.staysOutOfGit(edit, step, remedy.Cautions) {
				return Fix{}, fmt.Errorf("a commit would not change %s, so the fix has a command", title(edit.Object))
			}
			fix.Edits = append(fix.Edits, edit)
		}
	}
	if len(fix.Settings) == 0 {
		return fix, nil
	}
	pod := c.podOf(r)
	if pod == nil {
		return Fix{}, errors.New("the workload that has the program's settings is not known")
	}
	fix.Workload = workloadOf(pod, fix.Edits)
	if fix.Container == "" && len(pod.Spec.Containers) == 1 {
		fix.Container = pod.Spec.Containers[0].Name
	}
	return fix, nil
}

// staysOutOfGit reports whether a fix edits an object of Flux or Argo CD with kubectl on purpose, as for a field that they ignore.
func (c *Cluster) staysOutOfGit(edit change.Edit, step change.Step, cautions report.Cautions) bool {
	isReverted := slices.ContainsFunc(cautions, func(caution report.Caution) bool { return caution.Kind == report.CautionReverted })
	if step.IsManual() || isReverted {
		return false
	}
	stored, _ := c.snap.ObjectJSON(edit.Object) // an object that was not read is declined later
	return c.liveDeployerOf(metadataOf(revision.Decode(stored))) != nil
}

func (c *Cluster) podOf(r report.Report) *corev1.Pod {
	pods, _ := c.snap.Pods() // a report about a pod has read them
	for i := range pods {
		if r.Kind == report.PodReport && pods[i].Namespace == r.Metadata.Namespace && pods[i].Name == r.Metadata.Name {
			return &pods[i]
		}
	}
	return nil
}

// workloadOf returns the workload that a fix edits, or else the pod's own. That is the pod itself if nothing controls it.
func workloadOf(pod *corev1.Pod, edits []change.Edit) change.Object {
	for _, edit := range edits {
		if _, isWorkload := workload.Selectable(edit.Kind); isWorkload || edit.Kind == values.Rollout {
			return edit.Object
		}
	}
	owner, isOwned := workload.Of(&pod.ObjectMeta)
	if !isOwned {
		return change.Pod(pod.Namespace, pod.Name)
	}
	return change.Object{APIVersion: owner.Kind.APIVersion(), Kind: owner.Kind.Kind, Namespace: pod.Namespace, Name: owner.Name}
}

// stepsWith returns the steps of a fix in which apply makes the edits of files. It is first if commands make the same edits in the cluster.
func stepsWith(apply, steps change.Steps) (shown []report.Step) {
	editsFiles := func(step change.Step) bool {
		hasEdit := slices.ContainsFunc(step.Edits, func(edit change.Edit) bool { return isInRepository(edit, step) })
		return step.IsManual() && (step.InSource || hasEdit)
	}
	first := max(slices.IndexFunc(steps, editsFiles), 0)
	for i, step := range steps {
		if i == first {
			shown = append(shown, report.Step{Command: apply.String()})
		}
		if manual, yaml := steps.Instructions(i); manual != "" && !editsFiles(step) {
			shown = append(shown, report.Step{Manual: manual, YAML: yaml, Command: step.Aid.String(), Optional: step.Optional})
		} else if len(step.Pipeline) > 0 {
			shown = append(shown, report.Step{Command: steps[i : i+1].String()})
		}
	}
	if len(steps) == 0 {
		shown = append(shown, report.Step{Command: apply.String()})
	}
	return shown
}

func (d Diff) forReport() *report.Diff {
	result := &report.Diff{Patch: d.Patch(), InChart: d.InChart, Warnings: d.Warnings.Texts()}
	for _, f := range d.Files {
		result.Files = append(result.Files, f.Path)
		for _, hunk := range f.Hunks {
			result.Rows = append(result.Rows, hunk.row(f.Path))
		}
	}
	result.Rows[0].Label = screen.Changes
	return result
}

// row returns the changed lines of a hunk after one line of context, without their common indentation.
func (h Hunk) row(name string) screen.Row {
	isChanged := func(line screen.DiffLine) bool { return line.Sign != screen.Kept }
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
