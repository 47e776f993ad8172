package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/imagepull"
)

// revisedWorkload is what selects the revisions and the pods of a workload. Its kind is custom for an Argo Rollout.
type revisedWorkload struct {
	workload.Ref
	uid types.UID
	// selector is nil for a CronJob.
	selector labels.Selector
}

func newRevisedWorkload(ref workload.Ref, object *workload.Object) revisedWorkload {
	return revisedWorkload{Ref: ref, uid: object.UID, selector: object.Selects()}
}

// revisionKind returns the kind of the workload's revisions: ReplicaSets, Jobs or ControllerRevisions.
func (w revisedWorkload) revisionKind() workload.Kind {
	if w.Kind.IsCustom() {
		return workload.ReplicaSet
	}
	if kind, indirect := w.Kind.Through(); indirect {
		return kind
	}
	return workload.Kind{Group: "apps", Resource: workload.ControllerRevisions}
}

// readRevisions reads the revisions of a workload that is in the store.
func (c *collector) readRevisions(ctx context.Context, ref workload.Ref) error {
	return c.listRevisions(ctx, newRevisedWorkload(ref, decodeWorkload(c.storedWorkload(ref))))
}

func (c *collector) storedWorkload(ref workload.Ref) []byte {
	return c.store.fullObject(ref.Kind.Resource, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name})
}

func decodeWorkload(data []byte) *workload.Object {
	var object workload.Object
	_ = workload.Decode(data, &object) // a workload that was not read has no owner and no generation
	return &object
}

func (c *collector) listRevisions(ctx context.Context, w revisedWorkload) error {
	kind := w.revisionKind()
	list := revisionList{store: c.store, resource: kind.Resource}
	defer list.finish()
	return c.eachSelected(ctx, kind, w, func(l apiclient.ListItem) error {
		var revision metav1.PartialObjectMetadata
		if err := l.Decode(&revision); err != nil || !metav1.IsControlledBy(&revision, &metav1.ObjectMeta{UID: w.uid}) {
			return err
		}
		return list.add(l.Data)
	})
}

// listReplicas reads the pods of a workload, but not their nodes. A CronJob has no selector, and so no list.
func (c *collector) listReplicas(ctx context.Context, w revisedWorkload) error {
	if w.selector == nil {
		return nil
	}
	total := 0
	err := c.eachSelected(ctx, podKind, w, func(l apiclient.ListItem) error {
		var pod metav1.PartialObjectMetadata
		if err := l.Decode(&pod); err != nil {
			return err
		}
		if owner := workload.SubjectOf(&pod.ObjectMeta); owner.Kind != w.Kind.Kind || owner.Name != w.Name {
			return nil
		}
		total++
		if total > mostKept {
			return nil
		}
		return c.store.redactAndPut("pods", l.Data)
	})
	if err == nil && total <= mostKept {
		c.recordListedScopes(podscope.OfWorkload(w.Ref))
	}
	return err
}

// readRevisionsOfFailedPod reads, in the background, what shows the change before a container failed or could not pull its image.
// withReplicas adds how the older pods fare. For an unschedulable pod, it reads what replaces it.
func (c *collector) readRevisionsOfFailedPod(ctx context.Context, pod *metav1.ObjectMeta, status *corev1.PodStatus, withReplicas bool) {
	if isUnschedulable(status) {
		c.readSuccessors(ctx, pod, withReplicas)
	}
	fails := hasFailingContainer(status)
	if !fails && !lacksImage(status) {
		return
	}
	c.work.Go(func() {
		if w, isChanged := changedWorkloadOf(pod, func(ref workload.Ref) []byte { return c.owner(ctx, ref) }); isChanged {
			c.startRevisionReads(ctx, w, withReplicas && fails)
		}
	})
}

func isUnschedulable(status *corev1.PodStatus) bool {
	return slices.ContainsFunc(status.Conditions, func(c corev1.PodCondition) bool { return c.Reason == corev1.PodReasonUnschedulable })
}

// readSuccessors reads, in the background, whether a Deployment has a newer template than its pod, and pods of it. The template may have
// the fix already.
func (c *collector) readSuccessors(ctx context.Context, pod *metav1.ObjectMeta, withReplicas bool) {
	ctx = c.readingFor(ctx, unread.ForScheduling)
	c.work.Go(func() {
		w, isChanged := changedWorkloadOf(pod, func(ref workload.Ref) []byte { return c.owner(ctx, ref) })
		if !isChanged || w.Kind.Kind != workload.Deployment.Kind || !c.firstTime("successors "+w.String()) {
			return
		}
		// The context records the failures.
		if c.listRevisions(ctx, w) == nil && withReplicas {
			_ = c.listReplicas(ctx, w)
		}
	})
}

// readEarlierSizes reads the revisions of a pod's workload. They show whether its heap was raised before.
func (c *collector) readEarlierSizes(ctx context.Context, pod *metav1.ObjectMeta) {
	if ref, _ := workload.Of(pod); ref.Kind.Kind == workload.Job.Kind {
		return
	}
	if w, isChanged := changedWorkloadOf(pod, func(ref workload.Ref) []byte { return c.owner(ctx, ref) }); isChanged {
		c.startRevisionReads(ctx, w, false)
	}
}

// startRevisionReads lists a workload's revisions and, if wanted, its pods. Each list is sent once. Either can change the fix, so a failed
// read is recorded, for this workload only.
func (c *collector) startRevisionReads(ctx context.Context, w revisedWorkload, withReplicas bool) {
	start := func(kind workload.Kind, list func(context.Context, revisedWorkload) error) {
		c.work.Go(func() {
			if err := list(ctx, w); err != nil {
				c.recordGap(path.Join(podscope.RevisionGaps, w.Namespace, w.Name, kind.Resource), err, "list "+kind.QualifiedResource()+" in namespace "+w.Namespace)
			}
		})
	}
	if c.firstTime(revisionsKey(w.Ref)) {
		start(w.revisionKind(), c.listRevisions)
	}
	if withReplicas && c.firstTime(replicasKey(w.Ref)) {
		start(podKind, c.listReplicas)
	}
}

// changedWorkloadOf returns the Deployment, StatefulSet, DaemonSet, CronJob or Argo Rollout of a pod, if its spec was ever edited. get
// returns the JSON of a workload, or nil.
func changedWorkloadOf(pod *metav1.ObjectMeta, get func(workload.Ref) []byte) (revisedWorkload, bool) {
	ref, _ := workload.Of(pod)
	if values.RolloutOf(pod) != "" {
		return changedRolloutOf(decodeWorkload(get(ref)))
	}
	if ref.Kind.Kind == workload.Job.Kind {
		if owner := metav1.GetControllerOfNoCopy(decodeWorkload(get(ref))); owner != nil && owner.Kind == workload.CronJob.Kind && owner.APIVersion == workload.CronJob.APIVersion() {
			ref = workload.Ref{Kind: workload.CronJob, Namespace: ref.Namespace, Name: owner.Name}
		}
	}
	if !slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.DaemonSet.Kind, workload.CronJob.Kind}, ref.Kind.Kind) {
		return revisedWorkload{}, false
	}
	object := decodeWorkload(get(ref))
	revision, _ := strconv.Atoi(object.Annotations["deployment.kubernetes.io/revision"])
	return newRevisedWorkload(ref, object), object.Generation > 1 || revision > 1 // a restored workload has generation 1 again
}

// changedRolloutOf returns the Argo Rollout of a ReplicaSet that is not its first revision. The ReplicaSet has all that the lists need, so
// they take no permission for Rollouts.
func changedRolloutOf(set *workload.Object) (revisedWorkload, bool) {
	owner := metav1.GetControllerOfNoCopy(set)
	if set.Annotations["rollout.argoproj.io/revision"] == "1" || owner == nil || set.Spec.Selector == nil {
		return revisedWorkload{}, false
	}
	delete(set.Spec.Selector.MatchLabels, "rollouts-pod-template-hash")
	w := newRevisedWorkload(workload.Ref{Kind: workload.Kind{Kind: values.Rollout}, Namespace: set.Namespace, Name: owner.Name}, set)
	w.uid = owner.UID
	return w, true
}

// revisionsKey and replicasKey are the keys under which a run notes that it lists a workload's revisions and pods.
func revisionsKey(ref workload.Ref) string { return "revisions " + workloadPath(ref) }
func replicasKey(ref workload.Ref) string  { return "replicas " + workloadPath(ref) }

// lacksImage reports whether a container waits for an image that an earlier revision may not have needed.
func lacksImage(status *corev1.PodStatus) bool {
	return slices.ContainsFunc(slices.Concat(status.InitContainerStatuses, status.ContainerStatuses), func(container corev1.ContainerStatus) bool {
		waiting := container.State.Waiting
		return waiting != nil && imagepull.Failed(waiting.Reason)
	})
}

func hasKilledContainer(status *corev1.PodStatus) bool {
	return slices.ContainsFunc(slices.Concat(status.InitContainerStatuses, status.ContainerStatuses), func(container corev1.ContainerStatus) bool {
		end := cmp.Or(container.State.Terminated, container.LastTerminationState.Terminated)
		return end != nil && wasKilled(end)
	})
}

// hasFailingContainer reports whether a container was killed, or has exited with an error and is not ready.
func hasFailingContainer(status *corev1.PodStatus) bool {
	return hasKilledContainer(status) || slices.ContainsFunc(slices.Concat(status.InitContainerStatuses, status.ContainerStatuses), func(container corev1.ContainerStatus) bool {
		end := cmp.Or(container.State.Terminated, container.LastTerminationState.Terminated)
		return end != nil && end.ExitCode != 0 && !container.Ready
	})
}

// readPendingRestartRevisions reads the revisions of a StatefulSet or DaemonSet whose requested restart has not reached all pods. They show
// whether the restart is the only pending change. Without them a fix assumes that it is not.
func (c *collector) readPendingRestartRevisions(ctx context.Context, ref workload.Ref, data []byte) {
	var object struct {
		Spec struct {
			Template struct{ Metadata metav1.ObjectMeta }
		}
		Status struct{ Replicas, UpdatedReplicas, DesiredNumberScheduled, UpdatedNumberScheduled int32 }
	}
	hasRevisions := ref.Kind.Kind == workload.StatefulSet.Kind || ref.Kind.Kind == workload.DaemonSet.Kind
	if !hasRevisions || json.Unmarshal(data, &object) != nil {
		return
	}
	status := object.Status
	outdated := status.UpdatedReplicas < status.Replicas || status.UpdatedNumberScheduled < status.DesiredNumberScheduled
	if outdated && object.Spec.Template.Metadata.Annotations["kubectl.kubernetes.io/restartedAt"] != "" {
		_ = c.readRevisions(c.readingFor(ctx, unread.ForFix), ref)
	}
}
