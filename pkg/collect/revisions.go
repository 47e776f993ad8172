package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readRevisions reads the ReplicaSets of a Deployment, or the ControllerRevisions of a StatefulSet or DaemonSet.
func (c *collector) readRevisions(ctx context.Context, ref workload.Ref) error {
	resource := workload.ControllerRevisions
	if ref.Kind.Kind == workload.Deployment.Kind {
		resource = workload.ReplicaSet.Resource
	}
	var object workload.Object
	query := url.Values{}
	if workload.Decode(c.store.fullObject(ref.Kind.Resource, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}), &object) == nil && object.Selects() != nil {
		query.Set("labelSelector", object.Selects().String())
	}
	return c.client.api.Each(ctx, "/apis/apps/v1/namespaces/"+url.PathEscape(ref.Namespace)+"/"+resource, query, apiclient.WholeObjects, func(l apiclient.ListItem) error {
		var revision metav1.PartialObjectMetadata
		if err := l.Decode(&revision); err != nil || !metav1.IsControlledBy(&revision, &object) {
			return err
		}
		return c.store.redactAndPut(resource, l.Data)
	})
}

func (c *collector) readRevisionsOfKilledPod(ctx context.Context, pod *metav1.ObjectMeta, status *corev1.PodStatus) {
	if hasKilledContainer(status) {
		c.work.Go(func() { c.readEarlierSizes(ctx, pod) })
	}
}

// readEarlierSizes reads the revisions of a pod's workload. They show whether its limit or heap was raised
// before. Without them the answer says nothing of an earlier raise, so a failed read is not recorded.
func (c *collector) readEarlierSizes(ctx context.Context, pod *metav1.ObjectMeta) {
	ref, owned := workload.Of(pod)
	hasRevisions := owned && slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.DaemonSet.Kind}, ref.Kind.Kind)
	if !hasRevisions || !c.firstTime(revisionsKey(ref)) {
		return
	}
	var owner metav1.PartialObjectMetadata
	if json.Unmarshal(c.owner(ctx, ref), &owner) == nil && owner.Generation > 1 {
		_ = c.readRevisions(ctx, ref)
	}
}

// revisionsKey is the key under which a run notes that it reads a workload's revisions.
func revisionsKey(ref workload.Ref) string { return "revisions " + workloadPath(ref) }

func hasKilledContainer(status *corev1.PodStatus) bool {
	return slices.ContainsFunc(slices.Concat(status.InitContainerStatuses, status.ContainerStatuses), func(container corev1.ContainerStatus) bool {
		end := cmp.Or(container.State.Terminated, container.LastTerminationState.Terminated)
		return end != nil && wasKilled(end)
	})
}

// readPendingRestartRevisions reads the revisions of a StatefulSet or DaemonSet whose requested restart has not reached all pods. They show
// whether the restart is the only pending change. Without them a fix assumes that it is not, so a failed read is not recorded.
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
		_ = c.readRevisions(ctx, ref)
	}
}
