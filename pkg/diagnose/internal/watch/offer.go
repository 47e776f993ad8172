package watch

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Offer gives the fixes of a pod's CPU and memory problems the command that verifies them. The command carries the time that the
// failure took, because the pod that shows it is gone after the rollout.
func Offer(c *facts.Pod, findings []report.Finding) {
	for i, f := range findings {
		if group := f.Code.Group(); group != report.GroupCPU && group != report.GroupMemory && !Owns(f) {
			continue
		}
		var lasted time.Duration
		for _, k := range c.FailedContainers() {
			if k.Name == f.Subject.Container {
				lasted = End{Started: k.End().StartedAt.Time, At: k.End().FinishedAt.Time}.Lasted()
			}
		}
		for j, r := range f.Remedies {
			if ref, ok := verified(c, r); ok {
				if ref.Kind.Group == workload.Job.Group { // it is watched until it completes
					lasted = 0
				}
				findings[i].Remedies[j].Verify = Command(ref, min(2*lasted, maxNeeded)).String()
			}
		}
	}
}

// PodRef names a pod as the subject of a watch.
func PodRef(c *facts.Pod) workload.Ref {
	return workload.Ref{Kind: workload.Pod, Namespace: c.Object.Namespace, Name: c.Object.Name}
}

// verified is what has a fix once it is applied. It is false if the fix does not change the pod, or gives it an unknown name.
func verified(c *facts.Pod, r report.Remedy) (workload.Ref, bool) {
	ref, o := PodRef(c), c.Workload()
	refOf := func(o change.Object) workload.Ref {
		kind, isWorkload := workload.Selectable(o.Kind)
		if !isWorkload {
			kind = workload.Pod
		}
		return workload.Ref{Kind: kind, Namespace: o.Namespace, Name: o.Name}
	}
	edits := r.Steps.Edits()
	if i := slices.IndexFunc(edits, func(e change.Edit) bool { return e.CopyOf != "" || e.Subresource == "resize" }); i >= 0 {
		return refOf(edits[i].Object), true
	}
	if o == nil {
		return ref, len(r.Settings) > 0 && metav1.GetControllerOfNoCopy(c.Object) == nil
	}
	changes := len(r.Settings) > 0 || slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Object == o.Object })
	return refOf(o.Object), changes && o.Kind != workload.Job.Kind
}
