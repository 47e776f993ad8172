package collect

import (
	"context"
	"encoding/json"
	"net/url"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// earlyPodUsage is a request to the Metrics API that was sent before its response was known to be needed.
type earlyPodUsage struct {
	path  string
	query url.Values
	// done is closed when items and err are set.
	done  chan struct{}
	items []json.RawMessage
	err   error
}

// requestUsageEarly starts a Metrics API request in parallel with the kubelet request, for a single pod with --access=api. Such users often
// cannot read the kubelet, and the request is small. The response is stored only if readFallback needs it.
func (c *collector) requestUsageEarly(ctx context.Context, nodes map[string]nodeObject) (cancel func()) {
	var pods []types.NamespacedName
	for node := range nodes {
		pods = append(pods, c.nodes.subjects.on(node)...)
	}
	if c.nodes.access != AccessAPI || len(pods) != 1 || apiclient.ValidatePathSegments(pods[0].Namespace) != nil {
		return func() {}
	}
	pod := pods[0]
	early := &earlyPodUsage{done: make(chan struct{})}
	early.path, early.query = podMetricsRequest(pod.Namespace, []string{pod.Name})
	c.usage.early = early
	ctx, cancel = withKubeletTimeout(apiclient.WithoutObserver(ctx)) // readFallback records a failure, if it needs the usage
	go func() {
		defer close(early.done)
		early.items, early.err = listPodMetrics(ctx, c.client, early.path, early.query, map[types.NamespacedName]bool{pod: true})
	}()
	return cancel
}

// resultOr returns the response of the early request if it had this path and query, and otherwise calls list.
func (e *earlyPodUsage) resultOr(path string, query url.Values, list func() ([]json.RawMessage, error)) ([]json.RawMessage, error) {
	if e == nil || e.path != path || e.query.Encode() != query.Encode() {
		return list()
	}
	<-e.done
	return e.items, e.err
}
