package repo

import (
	"errors"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file collects what a report asks to change in objects.

// remediesOf returns those that a diff has to make: the steps of a plan, the fixes of a drain as in -o patch, or the fix that the answer advises.
func remediesOf(r report.Report) (remedies []report.Remedy) {
	if r.Plan != nil {
		for _, step := range r.Plan.Steps {
			remedies = append(remedies, report.Remedy{Steps: step.Steps, Cautions: step.Warnings})
		}
		return remedies
	}
	switch {
	case r.Review != nil:
		for _, fix := range r.Review.Fixes {
			remedies = append(remedies, fix.Remedy)
		}
	case r.Answer == nil || r.Answer.Fix == nil:
		return nil
	case r.Drain != nil || r.Upgrade != nil:
		for _, leading := range compose.ForDiff([]report.Report{r}).Held() {
			remedies = append(remedies, leading.Remedy)
		}
	case compose.AdvisesFix(*r.Answer):
		remedies = append(remedies, *compose.RemedyOf(r.Answer.Fix, r.Findings))
	}
	return remedies
}

func (c *Cluster) fixOf(r report.Report) (fix Fix, err error) {
	fix.isDivisible = r.Review != nil
	for _, remedy := range remediesOf(r) {
		fix.Settings = append(fix.Settings, remedy.Settings...)
		for _, step := range remedy.Steps {
			for _, edit := range step.Edits {
				isRepeated := r.Plan == nil && r.Review == nil && slices.ContainsFunc(fix.Edits, func(other change.Edit) bool { return reflect.DeepEqual(other, edit) })
				if isRepeated || !isInRepository(edit, step) {
					continue
				}
				if c.staysOutOfGit(edit, step, remedy.Cautions) {
					fix.outsideGit = append(fix.outsideGit, edit.Object)
				}
				fix.Edits = append(fix.Edits, edit)
			}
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
	fix.Container = compose.LeadOf(r).Subject.Container
	if fix.Container == "" && len(pod.Spec.Containers) == 1 {
		fix.Container = pod.Spec.Containers[0].Name
	}
	return fix, nil
}

// staysOutOfGit reports whether a fix edits an object of Flux or Argo CD with kubectl on purpose, as for a field that they ignore.
func (c *Cluster) staysOutOfGit(edit change.Edit, step change.Step, cautions report.Cautions) bool {
	return !step.IsManual() && !cautions.Has(report.CautionReverted) && c.liveDeployerOf(c.storedMetadata(edit.Object)) != nil
}

// isInRepository reports whether a repository can hold an edit. The others change what runs, and remain steps of the fix.
func isInRepository(edit change.Edit, step change.Step) bool {
	isLive := slices.Contains([]string{"Pod", "Node", "NodeClaim", change.KubeletKind}, edit.Kind)
	return step.InSource || !isLive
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
