package lifecycle

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ReasonOlderTemplate marks an unschedulable pod that its Deployment is about to replace with one that is scheduled differently.
const ReasonOlderTemplate report.Reason = "OlderTemplate"

// succession is a pod of a Deployment's present template, and the fields for the scheduler in which that differs from an older one.
type succession struct {
	pod    *corev1.Pod
	fields []string
}

// successionOf returns what replaces a pod, or nil. A rolling update keeps an old Pending pod until a new one is Ready.
func successionOf(pod *facts.Pod) *succession {
	owner := pod.Workload()
	if owner == nil || owner.Deployment == nil || !owner.ReplacesAllPods() {
		return nil
	}
	type key struct{ namespace, replicaSet string }
	ownSet := metav1.GetControllerOfNoCopy(pod.Object).Name
	return pod.Snap.Derived(key{pod.Object.Namespace, ownSet}, func() any {
		var next succession
		if pod.Revision(owner) == facts.OutdatedRevision {
			next.fields = schedulingChanges(&facts.FindNamed(pod.Snap.ReplicaSets, pod.Object.Namespace, ownSet).Spec.Template.Spec, owner.Spec)
		}
		if len(next.fields) == 0 {
			return (*succession)(nil)
		}
		for _, replica := range pod.Snap.Replicas(workload.SubjectOf(&pod.Object.ObjectMeta)) {
			isPreferred := next.pod == nil || (facts.PodReady(next.pod) && !facts.PodReady(replica))
			if isPreferred && facts.IsActivePod(replica) && pod.RevisionOf(replica, owner) == facts.CurrentRevision {
				next.pod = replica
			}
		}
		if next.pod == nil {
			return (*succession)(nil)
		}
		return &next
	}).(*succession)
}

// schedulingChanges returns the fields that the scheduler reads, and in which two templates differ.
func schedulingChanges(old, present *corev1.PodSpec) (fields []string) {
	for _, difference := range facts.PodSpecDifferences(old, present) {
		// A limit without a request is also the request.
		isForScheduler := difference.Kind == facts.PlacementDifference || difference.Resource != "" || difference.Field == "volumes"
		if isForScheduler && !slices.Contains(fields, difference.Field) {
			fields = append(fields, difference.Field)
		}
	}
	return fields
}

// supersededFinding gives no fix for the pod, because the template may have it already.
func (w Wait) supersededFinding(pod *facts.Pod, code report.Code, next *succession) check.Finding {
	f := w.finding(pod, code, explanation{
		reason: ReasonOlderTemplate, shortFix: "explain the new pod", replacesMessage: true,
		headline: "the pod is of an older template, and the rollout replaces it",
		figures:  []report.Figure{report.FigureNote.Row("the present template differs in " + check.Join(next.fields))},
		remedy:   check.Next("See how the present template fares. This pod needs no fix.", change.ExplainPod(next.pod.Namespace, next.pod.Name)),
	})
	f.Severity = report.Info
	return f
}
