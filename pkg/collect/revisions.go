package collect

import (
	"context"
	"encoding/json"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readRevisions reads the ControllerRevisions of a StatefulSet or DaemonSet.
func (c *collector) readRevisions(ctx context.Context, ref workload.Ref) error {
	const resource = workload.ControllerRevisions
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
