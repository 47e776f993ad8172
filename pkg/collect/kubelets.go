package collect

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

const (
	metricsFile     = "metrics-cadvisor.txt"
	metricsEndpoint = "metrics/cadvisor"
)

// A request to a kubelet gets a part of the time that is left. With a command's default --timeout, that is minKubeletTimeout.
const (
	minKubeletTimeout  = 10 * time.Second
	kubeletDivisor     = 3
	scanKubeletDivisor = 12
)

// scanKey marks the context of a scan, whose default --timeout is longer.
type scanKey struct{}

// patientKey marks a context that bounds its requests to a kubelet by itself.
type patientKey struct{}

// withKubeletTimeout bounds a request to a kubelet, so that one that is gone does not hold up the rest.
func withKubeletTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Value(patientKey{}) != nil {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, kubeletTimeout(ctx))
}

// kubeletTimeout returns the usual time for a request to a kubelet. A longer --timeout extends it.
func kubeletTimeout(ctx context.Context) time.Duration {
	divisor := time.Duration(kubeletDivisor)
	if ctx.Value(scanKey{}) != nil {
		divisor = scanKubeletDivisor
	}
	timeout := minKubeletTimeout
	if end, ok := ctx.Deadline(); ok {
		timeout = max(timeout, time.Until(end)/divisor)
	}
	return timeout
}

// kubeletReader reads kubelets through the API server, and remembers which of them answered. It is safe for concurrent use.
type kubeletReader struct {
	client  *Client
	builder *snapshot.Builder

	mu       sync.Mutex
	answered map[string]bool // by node
	// earlierMetrics are cAdvisor metrics that were read to rank pods, by node.
	earlierMetrics map[string][]byte
}

func newKubeletReader(client *Client, builder *snapshot.Builder) *kubeletReader {
	return &kubeletReader{client: client, builder: builder, answered: map[string]bool{}, earlierMetrics: map[string][]byte{}}
}

// read fetches a kubelet endpoint, stores the reduced response as a file of the node, and returns it. A failure is also recorded as a gap.
// A kubelet that has no statistics fails the read too, if expectsStatistics says so.
func (k *kubeletReader) read(ctx context.Context, node, file, endpoint string, expectsStatistics func() bool) ([]byte, error) {
	path := "nodes/" + node + "/" + file
	data, err := k.fetch(ctx, node, endpoint)
	if err == nil {
		err = k.builder.Add(path, data)
	}
	if err != nil {
		failed := newFailedRead(path, err, apiclient.ProxyRight)
		lacksStatistics := endpoint != "configz" && (failed.Reason == snapshot.ReasonNotFound || errors.Is(err, errNoSeries))
		if lacksStatistics && expectsStatistics() {
			failed.Reason = snapshot.ReasonNotFound
			failed.Request = "read the kubelet's /" + endpoint
		}
		k.builder.FailedRead(failed)
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answered[node] = true
	return data, nil
}

// shouldHaveStatistics reports whether a node's kubelet should serve its summary and cAdvisor's metrics. It should unless the node is gone,
// or is known to be of a kind that serves none.
func (o nodeObject) shouldHaveStatistics() bool {
	var node corev1.Node
	if json.Unmarshal(o.data, &node) != nil {
		return !apiclient.HasStatus(o.err, http.StatusNotFound)
	}
	return platform.RunsCAdvisor(&node)
}

// fetch returns the reduced response of a kubelet's endpoint. It reuses the metrics that fetchMetricsEarly has read.
func (k *kubeletReader) fetch(ctx context.Context, node, endpoint string) ([]byte, error) {
	k.mu.Lock()
	metrics := k.earlierMetrics[node]
	k.mu.Unlock()
	if endpoint == metricsEndpoint && metrics != nil {
		return metrics, nil
	}
	return getFromKubelet(ctx, k.client.api, node, endpoint, nil)
}

// getFromKubelet requests a kubelet's endpoint, and reduces the response to what a snapshot keeps.
func getFromKubelet(ctx context.Context, api *apiclient.Client, node, endpoint string, query url.Values) ([]byte, error) {
	ctx, cancel := withKubeletTimeout(ctx)
	defer cancel()
	if endpoint != "configz" { // A kubelet computes its statistics for each request, so a second one would slow down the first.
		ctx = apiclient.WithCostlyPolicy(ctx)
	}
	data, err := api.Get(ctx, kubeletPath(node, endpoint), query)
	if err != nil {
		return nil, err
	}
	return keptOf[endpoint](data)
}

func kubeletPath(node, endpoint string) string {
	return apiclient.NodePath(node) + "/proxy/" + endpoint
}

// fetchMetricsEarly fetches a node's cAdvisor metrics before the nodes to read are chosen, and caches them for a later fetch.
func (k *kubeletReader) fetchMetricsEarly(ctx context.Context, node string) ([]byte, error) {
	data, err := k.fetch(ctx, node, metricsEndpoint)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.earlierMetrics[node] = data
	return data, nil
}

// hasAnswered reports whether any response of a node's kubelet was stored.
func (k *kubeletReader) hasAnswered(node string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.answered[node]
}
