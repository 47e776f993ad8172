package collect

import (
	"context"
	"errors"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// Leftover is a node pod that is there.
type Leftover struct {
	Namespace, Name, Node string
	Phase                 corev1.PodPhase
	Age                   time.Duration
	// Err is why it could not be deleted; nil if it is gone, or none was to be deleted.
	Err error
}

// Leftovers finds the node pods of a namespace, of all for "", and with remove
// deletes them. What only bears their labels is left alone.
func Leftovers(ctx context.Context, client *Client, namespace string, remove bool) ([]Leftover, error) {
	path, where := "/api/v1/pods", "all namespaces"
	if namespace != "" {
		if err := apiclient.ValidatePathSegments(namespace); err != nil {
			return nil, err
		}
		path, where = apiclient.PodsPath(namespace), "namespace "+namespace
	}
	query := url.Values{"labelSelector": {nodepod.Selector}}
	var found []Leftover
	err := client.api.Each(ctx, path, query, apiclient.WholeObjects, func(l apiclient.ListItem) error {
		var pod corev1.Pod
		if err := l.Decode(&pod); err != nil {
			return errors.New("a list item is not a pod")
		}
		if !nodepod.Ours(&pod) || pod.UID == "" || apiclient.ValidatePathSegments(pod.Namespace, pod.Name) != nil {
			return nil
		}
		left := Leftover{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName, Phase: pod.Status.Phase}
		if now := client.api.ServerTime(); !pod.CreationTimestamp.IsZero() && !now.IsZero() {
			left.Age = max(now.Sub(pod.CreationTimestamp.Time), 0)
		}
		if remove {
			left.Err = debugpods.DeleteLeftover(ctx, client.api, &pod)
		}
		found = append(found, left)
		return nil
	})
	return found, apiclient.WrapError(err, "no pods in "+where, "list pods in "+where)
}
