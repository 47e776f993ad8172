package fix

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file resizes a controller's pod in place, if a new pod would lack its files.

// withResize adds the resize in place to the checked fixes of the request r. It comes first if it saves data, and is the alternative if
// the files are not known to matter.
func (in intent) withResize(r check.Remedy, fixes []check.Remedy) []check.Remedy {
	pod := in.pod.Object
	losses := slices.Concat(Replaced(in.pod.Snap, report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}, r), Deleted(in.pod.Snap, r.Steps.Edits()))
	losses = slices.DeleteFunc(losses, func(loss drains.Loss) bool { return loss.Pod == nil || loss.Pod.Name != pod.Name })
	if len(losses) == 0 || r.AnyHarm() != "" || len(r.Settings) > 0 || !in.suitsResize() {
		return fixes
	}
	i := slices.IndexFunc(losses, func(loss drains.Loss) bool { return loss.Harm != "" })
	if why := in.resizeBlocker(); why != "" {
		return withoutResize(fixes, losses[max(i, 0)], why)
	}
	in.inPlace = true
	in.alsoCures = check.Sentences(in.alsoCures, "Resize in place, because a new pod would lose "+losses[max(i, 0)].What()+".")
	if i < 0 {
		in.summary = "To keep the files in " + losses[0].What() + ", resize the pod in place."
		in.alsoCures = ""
	}
	requested := in.buildFix()
	requested.Intent = nil
	resizes := checkedFixes(requested, in.evaluate())
	switch {
	case i >= 0:
		return append(resizes, fixes...)
	case len(resizes) > 1 || check.Failed(resizes[0]):
		return fixes
	}
	resizes[0].Alternative = true
	return append(fixes, resizes...)
}

// withoutResize has the decision on a loss of data say why the pod cannot be resized.
func withoutResize(fixes []check.Remedy, loss drains.Loss, why string) []check.Remedy {
	for i := range fixes {
		if loss.Harm != "" && !fixes[i].Alternative {
			fixes[i].Decision = "The pod cannot be resized in place: " + why + ". Move the data in " + loss.What() + " to a PersistentVolume, or decide that it may be lost."
		}
	}
	return fixes
}

// suitsResize is false for the pod of an operator, which may replace a pod that differs, and of a VPA, which sets the size itself.
func (in intent) suitsResize() bool {
	controller := metav1.GetControllerOfNoCopy(in.pod.Object)
	if controller == nil || !slices.Contains([]string{"ReplicaSet", "StatefulSet", "ReplicationController"}, controller.Kind) {
		return false
	}
	_, hasVPA := in.overridingVPA()
	return in.resizeSuffices() && !hasVPA && !in.podHasValues()
}

// planResizeReplicas plans the resize, with the warning that it does not last.
func (in intent) planResizeReplicas() plan {
	p := in.planResizeWithPeers()
	for i := range p.steps {
		p.steps[i].SparesRollout = true
	}
	if !in.alreadyInTemplate {
		p.cautions = report.Warn(report.CautionPrecondition, "The template still has the old size, so any other or later pod gets that.")
	}
	return p
}

// Resizes reports whether a fix resizes pods in place.
func Resizes(r check.Remedy) bool {
	return slices.ContainsFunc(r.Steps.Edits(), func(edit change.Edit) bool { return edit.Subresource == "resize" })
}
