package collect

import (
	"context"
	"fmt"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readCustomWorkloadPods adds the pods that a custom resource controls to selection, and fails if there are none. The resource itself is
// not read.
func (c *collector) readCustomWorkloadPods(ctx context.Context, ref workload.Ref, selection *selected) error {
	c.readNamespaceConstraints(ctx, ref.Namespace)
	before := selection.total
	if err := selectPods(ctx, c.client, ref.Namespace, url.Values{}, selection, workload.Owner{Ref: ref}.Owns); err != nil {
		return err
	}
	if selection.total == before {
		return &workload.NoPodsError{Workload: ref}
	}
	return nil
}

// ControlsPods reports whether ref is the controller of any pod.
func ControlsPods(ctx context.Context, client *Client, ref workload.Ref) (found bool, err error) {
	if err := apiclient.ValidatePathSegments(ref.Namespace); err != nil {
		return false, err
	}
	err = client.api.Each(ctx, apiclient.PodsPath(ref.Namespace), nil, apiclient.MetadataOnly, func(l apiclient.ListItem) error {
		var pod metav1.PartialObjectMetadata
		if l.Decode(&pod) != nil {
			return errNoPod
		}
		found = found || workload.Owner{Ref: ref}.Owns(&pod.ObjectMeta)
		return nil
	})
	return found, apiclient.WrapError(err, "", fmt.Sprintf("list pods in namespace %q", ref.Namespace))
}

// HasPod reports whether a pod exists and the user can read it.
func HasPod(ctx context.Context, client *Client, namespace, name string) bool {
	return apiclient.ValidatePathSegments(namespace) == nil && client.objectExists(ctx, apiclient.PodsPath(namespace), name)
}
