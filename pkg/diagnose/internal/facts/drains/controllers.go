package drains

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file has what controllers and admission do after an eviction.

func controllerKind(pod *corev1.Pod) string {
	if controller := metav1.GetControllerOfNoCopy(pod); controller != nil {
		return controller.Kind
	}
	return ""
}

// controllerOf returns the object that creates a pod's replacement, or nil if it was not read. For a Deployment, that is the pod's own
// ReplicaSet, even if a newer one exists.
func (c *Cluster) controllerOf(pod *corev1.Pod) *facts.Workload {
	controller := metav1.GetControllerOfNoCopy(pod)
	if controller == nil {
		return nil
	}
	return c.workloads[objectref.Object{APIVersion: controller.APIVersion, Kind: controller.Kind, Namespace: pod.Namespace, Name: controller.Name}]
}

// successorOf returns the pod that replaces a replica, or nil if none does. It notes on the replica what the eviction costs.
func (t *trial) successorOf(r *replica) *corev1.Pod {
	old := r.now
	owner := t.controllerOf(old)
	isReplaced := old.DeletionTimestamp != nil && controllerKind(old) != workload.StatefulSet.Kind
	isScaledDown := owner != nil && owner.ReplicaSet != nil && ptr.Deref(owner.ReplicaSet.Spec.Replicas, 1) == 0
	if isReplaced || isScaledDown {
		return nil
	}
	if t.isBare(old) {
		r.end(report.DrainLost, NoController, "no controller recreates it")
		return nil
	}
	if podfit.IsDaemon(old) {
		r.Outcome = report.DrainStays
		return nil
	}
	if runsOnce(old) && !t.startsAgain(r, owner) {
		return nil
	}
	// The replacement of a failing pod may fail too.
	isFailing := !facts.PodReady(old) && !t.isStarting(old) && !t.isSilent(old.Spec.NodeName) && old.DeletionTimestamp == nil
	r.recovers = !isFailing || t.order.failingPodsRecover
	t.isTight = t.isTight || isFailing

	next := &corev1.Pod{ObjectMeta: old.ObjectMeta, Spec: old.Spec, Status: corev1.PodStatus{Phase: corev1.PodRunning, QOSClass: old.Status.QOSClass}}
	next.DeletionTimestamp = nil
	next.Spec.NodeName = ""
	// An ephemeral volume is provisioned again, wherever the pod runs.
	next.Spec.Volumes = slices.DeleteFunc(slices.Clone(old.Spec.Volumes), func(volume corev1.Volume) bool { return volume.Ephemeral != nil })
	if owner != nil && owner.Spec != nil {
		next.Spec.NodeName = owner.Spec.NodeName
		if differsFromTemplate(old, owner) {
			applyTemplate(next, owner.Template)
		}
	}
	if ranges := t.ranges[next.Namespace]; len(ranges) > 0 {
		next = next.DeepCopy()
		policy.ApplyDefaults(next, ranges)
	}
	return next
}

// differsFromTemplate reports whether a pod was resized in place, or its template has changed since. Any other difference comes from
// admission, which the replacement passes too.
func differsFromTemplate(pod *corev1.Pod, owner *facts.Workload) bool {
	isResized := pod.Generation > 1
	set := owner.StatefulSet
	if set == nil {
		isEditedReplicaSet := owner.ReplicaSet != nil && metav1.GetControllerOfNoCopy(owner.Meta) == nil && owner.Meta.Generation > 1
		return isResized || isEditedReplicaSet
	}
	revision := pod.Labels[appsv1.StatefulSetRevisionLabel]
	if revision == "" || set.Status.UpdateRevision == "" || revision == set.Status.UpdateRevision {
		return isResized
	}
	// Below a partition, a pod is recreated from the old revision.
	rolling := set.Spec.UpdateStrategy.RollingUpdate
	return rolling == nil || ordinalOf(pod) >= int(ptr.Deref(rolling.Partition, 0))
}

func ordinalOf(pod *corev1.Pod) int {
	ordinal, _ := strconv.Atoi(pod.Name[strings.LastIndexByte(pod.Name, '-')+1:]) // a StatefulSet's pods always have one
	return ordinal
}

// applyTemplate gives a pod the fields of a template that the scheduler reads. Injected containers and tolerations stay.
func applyTemplate(pod *corev1.Pod, template *corev1.PodTemplateSpec) {
	vpa, _ := workload.VPAUpdates(&pod.ObjectMeta)
	merge := func(running, written []corev1.Container) []corev1.Container {
		var merged []corev1.Container
		for _, container := range written {
			if present := facts.ContainerIn(&pod.Spec, container.Name); present != nil && vpa != "" {
				container.Resources = present.Resources
			}
			merged = append(merged, *container.DeepCopy())
		}
		for _, container := range running {
			if facts.ContainerIn(&template.Spec, container.Name) == nil {
				merged = append(merged, *container.DeepCopy())
			}
		}
		return merged
	}
	pod.Labels = labels.Merge(pod.Labels, template.Labels)
	pod.Spec.InitContainers = merge(pod.Spec.InitContainers, template.Spec.InitContainers)
	pod.Spec.Containers = merge(pod.Spec.Containers, template.Spec.Containers)
	pod.Spec.Resources = template.Spec.Resources.DeepCopy()
	pod.Spec.NodeSelector = template.Spec.NodeSelector
	pod.Spec.Affinity = template.Spec.Affinity
	pod.Spec.TopologySpreadConstraints = template.Spec.TopologySpreadConstraints
	pod.Spec.Tolerations = slices.Concat(template.Spec.Tolerations, pod.Spec.Tolerations)
	policy.ApplyDefaults(pod, nil)
}

// startsAgain reports whether a pod that has a task to finish is replaced, as far as that is known.
func (t *trial) startsAgain(r *replica, owner *facts.Workload) bool {
	if controllerKind(r.now) != workload.Job.Kind {
		r.worsen(report.DrainInterrupted, JobRestarts, "its work is lost, and its controller decides on a retry")
		return true
	}
	if owner == nil || owner.Job == nil {
		r.worsen(report.DrainUnknown, NotRead, "its Job was not read, and may fail")
		return true
	}
	if why := t.whyJobFails(owner.Job); why != "" {
		r.end(report.DrainLost, JobFails, why)
		return false
	}
	r.worsen(report.DrainInterrupted, JobRestarts, "its work starts again")
	return true
}

// whyJobFails counts one eviction against a Job, and says why that fails it. It returns "" if the Job goes on.
func (t *trial) whyJobFails(job *batchv1.Job) string {
	const defaultBackoffLimit = 6
	action := actionOnEviction(job.Spec.PodFailurePolicy)
	if action == batchv1.PodFailurePolicyActionIgnore {
		return ""
	}
	if action != batchv1.PodFailurePolicyActionCount {
		return "podFailurePolicy fails the Job on an eviction"
	}
	if perIndex := job.Spec.BackoffLimitPerIndex; perIndex != nil {
		if *perIndex == 0 {
			return "the eviction exceeds backoffLimitPerIndex: 0"
		}
		return ""
	}
	t.jobFailures[job]++
	if limit := ptr.Deref(job.Spec.BackoffLimit, defaultBackoffLimit); job.Status.Failed+t.jobFailures[job] > limit {
		return "the eviction exceeds backoffLimit: " + strconv.Itoa(int(limit)) + ", and fails the Job"
	}
	return ""
}

// actionOnEviction returns the action of the first rule that matches a pod with DisruptionTarget, whose container ended on SIGTERM.
func actionOnEviction(failurePolicy *batchv1.PodFailurePolicy) batchv1.PodFailurePolicyAction {
	const exitOnSIGTERM = 143
	isDisruption := func(pattern batchv1.PodFailurePolicyOnPodConditionsPattern) bool {
		return pattern.Type == corev1.DisruptionTarget && (pattern.Status == "" || pattern.Status == corev1.ConditionTrue)
	}
	for _, rule := range ptr.Deref(failurePolicy, batchv1.PodFailurePolicy{}).Rules {
		codes := rule.OnExitCodes
		matchesCode := codes != nil && slices.Contains(codes.Values, exitOnSIGTERM) == (codes.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn)
		if matchesCode || slices.ContainsFunc(rule.OnPodConditions, isDisruption) {
			return rule.Action
		}
	}
	return batchv1.PodFailurePolicyActionCount
}

// create reports whether a replica's controller has created its pod, and the API server has admitted it.
func (t *trial) create(r *replica) bool {
	if r.isCreated {
		return true
	}
	if t.whyNotCreated(r) != "" {
		t.isTight = true
		return false
	}
	t.charge(policy.Replacement{Old: r.now, New: r.now, Created: 1})
	r.isCreated = true
	return true
}

func (t *trial) whyNotCreated(r *replica) string {
	pod := r.now
	if earlier := t.awaitedOrdinal(r); earlier != "" {
		return "the StatefulSet waits for pod " + earlier + " to be Ready"
	}
	violation := policy.CheckLimitRanges(pod, t.ranges[pod.Namespace])
	if violation == nil {
		violation = policy.CheckQuotas(policy.Replacement{Old: pod, New: pod, Created: 1}, t.quotasNow[pod.Namespace])
	}
	if violation == nil {
		return ""
	}
	return violation.String()
}

// awaitedOrdinal returns the pod with a lower ordinal for which an OrderedReady StatefulSet waits, or "".
func (t *trial) awaitedOrdinal(r *replica) string {
	owner := t.controllerOf(r.now)
	if owner == nil || owner.StatefulSet == nil || owner.StatefulSet.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
		return ""
	}
	isEarlier := func(pod *corev1.Pod) bool { return t.controllerOf(pod) == owner && ordinalOf(pod) < ordinalOf(r.now) }
	for _, other := range t.replicas {
		if other.Workload == r.Workload && !other.isHealthy && isEarlier(other.now) {
			return other.now.Name
		}
	}
	for _, pod := range t.notServing[r.now.Namespace] {
		if t.followed[pod] == nil && pod.DeletionTimestamp == nil && isEarlier(pod) && !t.isStarting(pod) {
			return pod.Name
		}
	}
	return ""
}

// release takes a pod that is gone off the ResourceQuotas.
func (t *trial) release(pod *corev1.Pod) {
	t.charge(policy.Replacement{Old: pod, New: pod, Removed: 1})
}

func (t *trial) charge(change policy.Replacement) {
	if quotas := t.quotasNow[change.New.Namespace]; len(quotas) > 0 {
		t.quotasNow[change.New.Namespace] = change.Settled(quotas)
	}
}
