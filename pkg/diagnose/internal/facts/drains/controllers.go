package drains

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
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
	isReplaced := old.DeletionTimestamp != nil && !t.isRecreatedLater(old)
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
	isFailing := t.isFailing(old)
	isFirst := old == r.Pod.Pod
	if isFirst {
		r.recovers = !isFailing || t.order.failingPodsRecover
	}
	t.isTight = t.isTight || isFailing

	next := &corev1.Pod{ObjectMeta: old.ObjectMeta, Spec: old.Spec, Status: corev1.PodStatus{Phase: corev1.PodRunning, QOSClass: old.Status.QOSClass}}
	next.DeletionTimestamp = nil
	next.Spec.NodeName = ""
	// An ephemeral volume is provisioned again, wherever the pod runs.
	next.Spec.Volumes = slices.DeleteFunc(slices.Clone(old.Spec.Volumes), isEphemeral)
	if owner != nil && owner.Spec != nil {
		next.Spec.NodeName = owner.Spec.NodeName
	}
	if isFirst {
		return t.fromPresentTemplate(r, next, owner)
	}
	return next
}

// isRecreatedLater reports whether the controller of a terminating pod replaces it only once it is gone.
func (c *Cluster) isRecreatedLater(pod *corev1.Pod) bool {
	if owner := c.controllerOf(pod); owner != nil && owner.StatefulSet != nil && owner.StatefulSet.Spec.Replicas != nil {
		spec := &owner.StatefulSet.Spec
		return ordinalOf(pod) < int(ptr.Deref(spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start)+int(*spec.Replicas)
	}
	return controllerKind(pod) == workload.StatefulSet.Kind
}

// isFailing reports whether a pod has had the time and a node to become Ready, and is not.
func (t *trial) isFailing(pod *corev1.Pod) bool {
	hasNode := pod.Spec.NodeName != "" && !t.isSilent(pod.Spec.NodeName)
	return hasNode && !facts.PodReady(pod) && !t.isStarting(pod) && pod.DeletionTimestamp == nil
}

func ordinalOf(pod *corev1.Pod) int {
	ordinal, _ := strconv.Atoi(pod.Name[strings.LastIndexByte(pod.Name, '-')+1:]) // a StatefulSet's pods always have one
	return ordinal
}

// startsAgain reports whether a pod that has a task to finish is replaced, as far as that is known.
func (t *trial) startsAgain(r *replica, owner *facts.Workload) bool {
	if controllerKind(r.now) != workload.Job.Kind {
		r.worsen(report.DrainInterrupted, JobRestarts, "its work is lost, and its controller decides on a retry")
		return true
	}
	if owner == nil || owner.Job == nil {
		r.lack("Jobs", "its Job was not read, and may fail")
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
	if earlier := t.awaitedOrdinal(r); earlier != nil {
		return "the StatefulSet waits for pod " + earlier.now.Name + " to be Ready"
	}
	if class := t.unknownClassOf(pod); class != "" && t.classes.Unread == nil {
		return "PriorityClass " + class + " does not exist"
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

// unknownClassOf returns the PriorityClass that a pod's replacement names, if it is not known to exist. The template decides, because
// admission may have given the pod a default class.
func (c *Cluster) unknownClassOf(pod *corev1.Pod) string {
	name := pod.Spec.PriorityClassName
	if owner := c.controllerOf(pod); owner != nil && owner.Spec != nil {
		name = owner.Spec.PriorityClassName
	}
	if !c.classes.Lacks(name) {
		return ""
	}
	return name
}

// UnreadPriorityClasses returns why the PriorityClasses were not read, if a pod of these nodes names one.
func (c *Cluster) UnreadPriorityClasses(nodes []string) error {
	namesClass := func(pod *corev1.Pod) bool { return !podfit.IsDaemon(pod) && c.unknownClassOf(pod) != "" }
	for _, node := range nodes {
		if slices.ContainsFunc(c.podsByNode[node], namesClass) {
			return c.classes.Unread
		}
	}
	return nil
}

// awaitedOrdinal returns the lowest replica for which an OrderedReady StatefulSet waits before it creates this one, or nil.
func (t *trial) awaitedOrdinal(r *replica) (awaited *replica) {
	owner := t.controllerOf(r.now)
	if owner == nil || owner.StatefulSet == nil || owner.StatefulSet.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
		return nil
	}
	for _, pod := range t.podsOf[r.Workload] {
		other := t.follow(pod)
		isRestarting := other.now.DeletionTimestamp != nil && !other.isAffected
		if !other.isHealthy && !isRestarting && ordinalOf(pod) < ordinalOf(cmp.Or(awaited, r).now) {
			awaited = other
		}
	}
	return awaited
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
