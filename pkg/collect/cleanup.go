package collect

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"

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
		if err := validatePathSegments(namespace); err != nil {
			return nil, err
		}
		path, where = podsPath(namespace), "namespace "+namespace
	}
	query := url.Values{"labelSelector": {nodepod.Selector}}
	var found []Leftover
	err := client.each(ctx, path, query, wholeObjects, func(l listed) error {
		var pod corev1.Pod
		if err := l.decode(&pod); err != nil {
			return errors.New("a list item is not a pod")
		}
		if !nodepod.Ours(&pod) || pod.UID == "" || validatePathSegments(pod.Namespace, pod.Name) != nil {
			return nil
		}
		left := Leftover{Namespace: pod.Namespace, Name: pod.Name, Node: pod.Spec.NodeName, Phase: pod.Status.Phase}
		if now := client.serverTime(); !pod.CreationTimestamp.IsZero() && !now.IsZero() {
			left.Age = max(now.Sub(pod.CreationTimestamp.Time), 0)
		}
		if remove {
			ctx, cancel := context.WithTimeout(ctx, removalTimeout)
			defer cancel()
			if err := client.removePod(ctx, &pod); err != nil {
				_, detail := reasonOf(err, removalRights)
				left.Err = errors.New(detail)
			}
		}
		found = append(found, left)
		return nil
	})
	return found, wrapRequestError(err, "no pods in "+where, "list pods in "+where)
}

// createDry asks the API server what it would make of a pod.
func (c *Client) createDry(ctx context.Context, o nodepod.Options, pod *corev1.Pod) (*corev1.Pod, error) {
	data, err := c.send(ctx, http.MethodPost, podsPath(pod.Namespace), url.Values{"dryRun": {"All"}}, pod)
	return decodePod(data, refusal(o, err))
}
