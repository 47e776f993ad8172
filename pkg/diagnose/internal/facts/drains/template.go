package drains

import (
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file has what a replacement takes from the present template of its controller.

// fromPresentTemplate returns the first replacement of a pod, after its template and the LimitRanges have had their say. Any other
// difference from the template comes from admission, which the replacement passes too.
func (t *trial) fromPresentTemplate(r *replica, next *corev1.Pod, owner *facts.Workload) *corev1.Pod {
	hasTemplate := owner != nil && owner.Spec != nil
	if hasTemplate && hasNewTemplate(r.now, owner) {
		supply.ApplyResources(next, owner.Template)
		applyPlacement(next, owner.Template)
		r.demand = t.shared.newDemand(next)
		if !maps.Equal(next.Labels, r.now.Labels) {
			r.join(t.budgetsOf(next))
		}
		t.judgeRevision(r, owner.StatefulSet)
	} else if isResized := r.now.Generation > 1; hasTemplate && isResized {
		supply.ApplyResources(next, owner.Template)
	}
	if ranges := t.ranges[next.Namespace]; len(ranges) > 0 {
		next = next.DeepCopy()
		policy.ApplyDefaults(next, ranges)
	}
	r.need = amountsOf(next)
	return next
}

// judgeRevision gives a replica the health of the StatefulSet's revision that its replacement gets. set may be nil.
func (t *trial) judgeRevision(r *replica, set *appsv1.StatefulSet) {
	if set == nil {
		return
	}
	updated := slices.DeleteFunc(slices.Clone(t.podsOf[r.Workload]), func(pod *corev1.Pod) bool {
		return pod.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision
	})
	if slices.ContainsFunc(updated, facts.IsServing) {
		return
	}
	i := slices.IndexFunc(updated, t.isFailing)
	if i < 0 || !facts.IsServing(r.now) {
		r.GetsNewRevision = true
		return
	}
	r.recovers = false
	r.Failing = updated[i]
	r.worsen(report.DrainPending, RevisionFails, "its replacement gets the revision on which "+updated[i].Name+" fails")
}

// hasNewTemplate reports whether a pod's replacement comes from another template than the pod did.
func hasNewTemplate(pod *corev1.Pod, owner *facts.Workload) bool {
	set := owner.StatefulSet
	if set == nil {
		return owner.ReplicaSet != nil && metav1.GetControllerOfNoCopy(owner.Meta) == nil && owner.Meta.Generation > 1
	}
	revision := pod.Labels[appsv1.StatefulSetRevisionLabel]
	if revision == "" || set.Status.UpdateRevision == "" || revision == set.Status.UpdateRevision {
		return false
	}
	// Below a partition, a pod is recreated from the old revision.
	rolling := set.Spec.UpdateStrategy.RollingUpdate
	return rolling == nil || ordinalOf(pod) >= int(ptr.Deref(rolling.Partition, 0))
}

// applyPlacement gives a pod the labels and the constraints of a template. Injected tolerations stay.
func applyPlacement(pod *corev1.Pod, template *corev1.PodTemplateSpec) {
	pod.Labels = labels.Merge(pod.Labels, template.Labels)
	pod.Spec.NodeSelector = template.Spec.NodeSelector
	pod.Spec.Affinity = template.Spec.Affinity
	pod.Spec.TopologySpreadConstraints = template.Spec.TopologySpreadConstraints
	pod.Spec.Tolerations = slices.Concat(template.Spec.Tolerations, pod.Spec.Tolerations)
}
