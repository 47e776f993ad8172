package collect

import (
	"context"
	"encoding/json"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// releaseOf identifies an object's Helm release, or the Application that renders its chart without one. It is "" for any other object.
func releaseOf(object *metav1.ObjectMeta) string {
	for _, ref := range values.References(object) {
		if ref.Kind == values.Application && values.HasChartLabels(object.Labels) {
			return ref.String()
		}
	}
	return values.ReleaseOf(object)
}

// readReleaseWorkloads reads, in the background, the other workloads of an object's Helm release in its namespace.
func (c *collector) readReleaseWorkloads(ctx context.Context, object *metav1.ObjectMeta) {
	release := releaseOf(object)
	if !c.readsReleases || release == "" || apiclient.ValidatePathSegments(object.Namespace) != nil || !c.firstTime("release "+release+" in "+object.Namespace) {
		return
	}
	ctx = c.readingFor(ctx, unread.ForFix)
	query := url.Values{"labelSelector": {"app.kubernetes.io/managed-by=Helm"}}
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet} {
		c.work.Go(func() {
			_ = c.client.api.Each(ctx, resourcePath(kind, object.Namespace), query, apiclient.WholeObjects, func(l apiclient.ListItem) error {
				var other metav1.PartialObjectMetadata
				if json.Unmarshal(l.Data, &other) != nil || releaseOf(&other.ObjectMeta) != release || other.UID == object.UID {
					return nil
				}
				return c.store.redactAndPut(kind.Resource, l.Data)
			})
		})
	}
}
