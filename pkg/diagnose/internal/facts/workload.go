package facts

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Workload is the built-in object whose template a pod comes from. All but Object is nil if it was not read.
type Workload struct {
	objectref.Object
	Meta     *metav1.ObjectMeta
	Selector *metav1.LabelSelector
	// Template may have only its metadata.
	Template *corev1.PodTemplateSpec
	// Spec is that of Template, if it was collected.
	Spec *corev1.PodSpec

	Deployment  *appsv1.Deployment
	StatefulSet *appsv1.StatefulSet
	DaemonSet   *appsv1.DaemonSet
	Job         *batchv1.Job
	// ReplicaSet is also set for a ReplicationController.
	ReplicaSet *appsv1.ReplicaSet
}

// Title returns the kind and name, such as "Deployment web".
func (w *Workload) Title() string { return w.Kind + " " + w.Name }

// ReplacesAllPods reports whether a change of the template reaches every pod with no further step.
func (w *Workload) ReplacesAllPods() bool {
	switch {
	case w.Deployment != nil:
		return !w.Deployment.Spec.Paused
	case w.StatefulSet != nil:
		strategy := w.StatefulSet.Spec.UpdateStrategy
		partitioned := strategy.RollingUpdate != nil && ptr.Deref(strategy.RollingUpdate.Partition, 0) > 0
		return strategy.Type != appsv1.OnDeleteStatefulSetStrategyType && !partitioned
	case w.DaemonSet != nil:
		return w.DaemonSet.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType
	}
	return false
}

// RolloutCausesDowntime reports whether no pod is available for a part of a rollout. That is so with the Recreate strategy, and for a
// rolling update that may take down all replicas at once.
func (w *Workload) RolloutCausesDowntime() bool {
	if set := w.StatefulSet; set != nil {
		replicas := int(ptr.Deref(set.Spec.Replicas, 1))
		maxUnavailable := 1
		if rolling := set.Spec.UpdateStrategy.RollingUpdate; rolling != nil && rolling.MaxUnavailable != nil && ptr.Deref(rolling.Partition, 0) == 0 {
			maxUnavailable, _ = intstr.GetScaledValueFromIntOrPercent(rolling.MaxUnavailable, replicas, false)
		}
		return replicas <= max(maxUnavailable, 1) || w.HasRecreateStrategy()
	}
	return w.HasRecreateStrategy() || w.allowsAllUnavailable()
}

// HasRecreateStrategy reports whether all old pods must be gone before a new one is created.
func (w *Workload) HasRecreateStrategy() bool {
	if w.StatefulSet != nil {
		return w.StatefulSet.Spec.UpdateStrategy.Type == appsv1.RecreateStatefulSetStrategyType
	}
	return w.Deployment != nil && w.Deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
}

// allowsAllUnavailable reports whether a Deployment's rolling update may delete all old pods before a new one is ready.
func (w *Workload) allowsAllUnavailable() bool {
	if w.Deployment == nil || w.Deployment.Spec.Strategy.RollingUpdate == nil {
		return false
	}
	replicas, _ := w.Replicas()
	rolling := w.Deployment.Spec.Strategy.RollingUpdate
	defaultShare := intstr.FromString("25%")
	unavailable, _ := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(rolling.MaxUnavailable, defaultShare), replicas, false)
	if surge, _ := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(rolling.MaxSurge, defaultShare), replicas, true); surge == 0 {
		unavailable = max(unavailable, 1) // as the controller does, so that the rollout can proceed
	}
	return replicas > 0 && unavailable >= replicas
}

// ReadyPods returns the number of Ready pods of a Deployment, StatefulSet or DaemonSet. known is false if it has no status.
func (w *Workload) ReadyPods() (ready int32, known bool) {
	switch {
	case w.Deployment != nil:
		status := w.Deployment.Status
		return max(status.ReadyReplicas, status.AvailableReplicas), status.ObservedGeneration > 0
	case w.StatefulSet != nil:
		return w.StatefulSet.Status.ReadyReplicas, w.StatefulSet.Status.ObservedGeneration > 0
	case w.DaemonSet != nil:
		return w.DaemonSet.Status.NumberReady, w.DaemonSet.Status.ObservedGeneration > 0
	}
	return 0, false
}

// Workloads indexes the workloads of a snapshot.
type Workloads map[objectref.Object]*Workload

// ReadWorkloads indexes all workloads, for callers that ask about many pods. A list that was not read adds none.
func ReadWorkloads(s *snapshot.Snapshot) Workloads {
	out := Workloads{}
	for _, kind := range append(workload.Kinds(), workload.CronJob) {
		for w := range WorkloadsOfKind(s, kind) {
			out[w.Object] = &w
		}
	}
	return out
}

// Of returns the workload of a pod, or nil if its controller is not of a built-in kind.
func (all Workloads) Of(pod *corev1.Pod) *Workload {
	return resolveWorkload(pod, func(ref workload.Ref) *Workload { return all[ObjectRefOf(ref)] })
}

// WorkloadOf is [Workloads.Of] without the index. It is also nil for a pod of an Argo Rollout, which holds the template.
var WorkloadOf = MemoizePerPod(func(pod *Pod) *Workload {
	if ArgoRolloutOf(&pod.Object.ObjectMeta) != "" {
		return nil
	}
	return resolveWorkload(pod.Object, func(ref workload.Ref) *Workload { return FindWorkload(pod.Snap, ref) })
})

// FindWorkload returns a copy of a workload of the snapshot, or nil if it was not read. The snapshot may be nil.
func FindWorkload(s *snapshot.Snapshot, ref workload.Ref) *Workload {
	if s == nil {
		return nil
	}
	type indexKey struct{ kind string }
	byName := s.Derived(indexKey{ref.Kind.Kind}, func() map[types.NamespacedName]Workload {
		byName := map[types.NamespacedName]Workload{}
		for _, w := range slices.Backward(slices.Collect(WorkloadsOfKind(s, ref.Kind))) { // the first of a name counts
			byName[types.NamespacedName{Namespace: w.Namespace, Name: w.Name}] = w
		}
		return byName
	})
	if w, isRead := byName[types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}]; isRead {
		return &w
	}
	return nil
}

// resolveWorkload follows a pod's owner references to its top-level built-in workload, such as a Deployment or CronJob, or returns nil.
// find looks up a workload, and returns nil if it was not read. The result then has only its kind and name.
func resolveWorkload(pod *corev1.Pod, find func(workload.Ref) *Workload) *Workload {
	ref, owned := workload.Of(&pod.ObjectMeta)
	if !owned || DeploymentConfigOf(&pod.ObjectMeta) != "" { // a DeploymentConfig holds the template
		return nil
	}
	get := func(kind workload.Kind, name string) *Workload {
		ref := workload.Ref{Kind: kind, Namespace: pod.Namespace, Name: name}
		return cmp.Or(find(ref), &Workload{Object: ObjectRefOf(ref)})
	}
	w := get(ref.Kind, ref.Name)
	if name := cronJobOf(pod, w); name != "" {
		return get(workload.CronJob, name)
	}
	if w.Kind != workload.ReplicaSet.Kind {
		return w
	}
	// A pod without the label pod-template-hash may still belong to a Deployment. The ReplicaSet's controller shows that. If the
	// ReplicaSet was not read, its name without the hash must be that of a Deployment that was read.
	if w.Meta != nil {
		if controller := metav1.GetControllerOfNoCopy(w.Meta); controller != nil && controller.Kind == workload.Deployment.Kind && isBuiltInOwner(controller) {
			return get(workload.Deployment, controller.Name)
		}
	} else if lastDash := strings.LastIndexByte(ref.Name, '-'); lastDash > 0 {
		if owner := get(workload.Deployment, ref.Name[:lastDash]); owner.Meta != nil {
			return owner
		}
	}
	return w
}

// ObjectRefOf converts a workload reference to the general object reference that edits use as their target.
func ObjectRefOf(ref workload.Ref) objectref.Object {
	return objectref.Object{APIVersion: ref.Kind.APIVersion(), Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
}

// WorkloadsOfKind iterates over the snapshot's workloads of one kind. The snapshot may be nil.
func WorkloadsOfKind(s *snapshot.Snapshot, kind workload.Kind) iter.Seq[Workload] {
	if s == nil {
		return slices.Values([]Workload(nil))
	}
	switch kind.Kind {
	case workload.Deployment.Kind:
		return iterateWorkloads(kind, s.Deployments, func(deployment *appsv1.Deployment) Workload {
			return Workload{Meta: &deployment.ObjectMeta, Selector: deployment.Spec.Selector, Template: &deployment.Spec.Template, Deployment: deployment}
		})
	case workload.StatefulSet.Kind:
		return iterateWorkloads(kind, s.StatefulSets, func(statefulSet *appsv1.StatefulSet) Workload {
			return Workload{Meta: &statefulSet.ObjectMeta, Selector: statefulSet.Spec.Selector, Template: &statefulSet.Spec.Template, StatefulSet: statefulSet}
		})
	case workload.DaemonSet.Kind:
		return iterateWorkloads(kind, s.DaemonSets, func(daemonSet *appsv1.DaemonSet) Workload {
			return Workload{Meta: &daemonSet.ObjectMeta, Selector: daemonSet.Spec.Selector, Template: &daemonSet.Spec.Template, DaemonSet: daemonSet}
		})
	case workload.ReplicaSet.Kind:
		return iterateWorkloads(kind, s.ReplicaSets, workloadFromReplicaSet)
	case replicationController:
		return iterateWorkloads(kind, func() ([]appsv1.ReplicaSet, error) { return replicationControllersAsReplicaSets(s), nil }, workloadFromReplicaSet)
	case workload.Job.Kind:
		return iterateWorkloads(kind, s.Jobs, func(job *batchv1.Job) Workload {
			return Workload{Meta: &job.ObjectMeta, Selector: job.Spec.Selector, Template: &job.Spec.Template, Job: job}
		})
	}
	return iterateWorkloads(kind, s.CronJobs, func(cronJob *batchv1.CronJob) Workload {
		return Workload{Meta: &cronJob.ObjectMeta, Template: &cronJob.Spec.JobTemplate.Spec.Template}
	})
}

func workloadFromReplicaSet(replicaSet *appsv1.ReplicaSet) Workload {
	return Workload{Meta: &replicaSet.ObjectMeta, Selector: replicaSet.Spec.Selector, Template: &replicaSet.Spec.Template, ReplicaSet: replicaSet}
}

// iterateWorkloads yields each object from list as a Workload: it calls convert, and then fills in the object reference and the pod spec.
func iterateWorkloads[T any](kind workload.Kind, list func() ([]T, error), convert func(*T) Workload) iter.Seq[Workload] {
	return func(yield func(Workload) bool) {
		items, _ := list()
		apiVersion := kind.APIVersion()
		for i := range items {
			w := convert(&items[i])
			w.Object = objectref.Object{APIVersion: apiVersion, Kind: kind.Kind, Namespace: w.Meta.Namespace, Name: w.Meta.Name}
			if len(w.Template.Spec.Containers) > 0 {
				w.Spec = &w.Template.Spec
			}
			if !yield(w) {
				return
			}
		}
	}
}

// FindNamed finds an object in a list of the snapshot, nil if it is not there.
func FindNamed[T any, P interface {
	*T
	metav1.Object
}](list func() ([]T, error), namespace, name string) *T {
	items, _ := list()
	for i := range items {
		if item := P(&items[i]); item.GetName() == name && item.GetNamespace() == namespace {
			return &items[i]
		}
	}
	return nil
}

// scheduledName is the name of a Job that a CronJob created: its own, and the scheduled time in minutes, before 1.21 in seconds.
var scheduledName = lazyregexp.New(`^(.+)-([0-9]{8}|[0-9]{10})$`)

// cronJobOf returns the name of the CronJob that created a pod's Job, or "". If the Job was not read, the name is inferred from the Job's
// name, whose suffix must be a scheduled time within a week of the pod's creation.
func cronJobOf(pod *corev1.Pod, job *Workload) string {
	if job.Kind != "Job" {
		return ""
	}
	if job.Meta != nil {
		if controller := metav1.GetControllerOfNoCopy(job.Meta); controller != nil && controller.Kind == "CronJob" && isBuiltInOwner(controller) {
			return controller.Name
		}
		return ""
	}
	m := scheduledName().FindStringSubmatch(job.Name)
	if m == nil {
		return ""
	}
	scheduledAt, _ := strconv.ParseInt(m[2], 10, 64)
	if len(m[2]) == 8 { // minutes since the epoch; ten digits are seconds
		scheduledAt *= 60
	}
	if pod.CreationTimestamp.Sub(time.Unix(scheduledAt, 0)).Abs() >= 7*24*time.Hour {
		return ""
	}
	return m[1]
}

// ArgoRolloutOf returns the name of the Argo Rollout that a pod's ReplicaSet belongs to, or "".
func ArgoRolloutOf(pod *metav1.ObjectMeta) string { return values.RolloutOf(pod) }

// ReplicasOf are the pods of the same workload that the snapshot has and that have not ended, this one included. Other pods
// are left out if they are retries ([IsRetry]).
var ReplicasOf = MemoizePerPod(func(pod *Pod) []*corev1.Pod {
	var out []*corev1.Pod
	if IsActivePod(pod.Object) {
		out = append(out, pod.Object)
	}
	if pod.Snap == nil || metav1.GetControllerOfNoCopy(pod.Object) == nil {
		return out
	}
	for _, p := range pod.Snap.Replicas(workload.SubjectOf(&pod.Object.ObjectMeta)) {
		if p.Name != pod.Object.Name && HoldsResources(pod.Snap, p) {
			out = append(out, p)
		}
	}
	return out
})

// Replaced reports whether the pod's controller would recreate it. A ReplicaSet that is scaled to 0, as after a rollout, would not.
func (p *Pod) Replaced() bool {
	o := metav1.GetControllerOfNoCopy(p.Object)
	if o == nil || o.Kind != workload.ReplicaSet.Kind || p.Snap == nil {
		return o != nil
	}
	set := FindNamed(p.Snap.ReplicaSets, p.Object.Namespace, o.Name)
	return set == nil || set.Spec.Replicas == nil || *set.Spec.Replicas != 0
}

// NamedNode returns the nodeName in the workload's template, or "" if it has none or was not read.
func (p *Pod) NamedNode() string {
	if owner := WorkloadOf(p); owner != nil && owner.Spec != nil {
		return owner.Spec.NodeName
	}
	return ""
}

// PodReady reports whether a pod is Ready. It uses the container statuses if the input lacks the Ready condition.
func PodReady(pod *corev1.Pod) bool {
	if i := slices.IndexFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady }); i >= 0 {
		return pod.Status.Conditions[i].Status == corev1.ConditionTrue
	}
	statuses := pod.Status.ContainerStatuses
	return len(statuses) > 0 && !slices.ContainsFunc(statuses, func(s corev1.ContainerStatus) bool { return !s.Ready })
}

// IsServing reports whether a pod is Ready, and has neither ended nor begun to terminate.
func IsServing(pod *corev1.Pod) bool {
	return IsActivePod(pod) && pod.DeletionTimestamp == nil && PodReady(pod)
}

// Replicas is the desired number of pods of the pod's Deployment or StatefulSet. ok is false if that was not read.
func (p *Pod) Replicas() (n int, ok bool) { return WorkloadOf(p).Replicas() }

// Replicas returns the desired number of pods of a Deployment or StatefulSet. ok is false for another kind or a nil workload.
func (w *Workload) Replicas() (n int, ok bool) {
	switch {
	case w == nil:
		return 0, false
	case w.Deployment != nil:
		return int(ptr.Deref(w.Deployment.Spec.Replicas, 1)), true
	case w.StatefulSet != nil:
		return int(ptr.Deref(w.StatefulSet.Spec.Replicas, 1)), true
	}
	return 0, false
}

// WorkloadCreated returns when the pod's workload was created, or the zero time if the workload was not read.
func (p *Pod) WorkloadCreated() time.Time {
	if owner := WorkloadOf(p); owner != nil && owner.Meta != nil {
		return owner.Meta.CreationTimestamp.Time
	}
	return time.Time{}
}
