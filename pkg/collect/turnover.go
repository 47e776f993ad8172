package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	// maxShortLivedNodes limits, per NodePool, the nodes whose pods the budgets command reads.
	maxShortLivedNodes = 5
)

// storedNodeClaims returns the collected NodeClaims, sorted by name.
func storedNodeClaims(store *objectStore) (out []karpenter.NodeClaim) {
	claims := maps.Collect(store.all(NodeClaims))
	for _, key := range slices.Sorted(maps.Keys(claims)) {
		var claim karpenter.NodeClaim
		if json.Unmarshal(claims[key].object, &claim) == nil {
			out = append(out, claim)
		}
	}
	return out
}

// readPodsOfShortLivedNodes reads the pods of a few nodes per NodePool that have a short expireAfter. Frequent expiry is a problem only if
// the nodes run long-lived services.
func (c *collector) readPodsOfShortLivedNodes(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	nodesPerPool := map[string]int{}
	for _, claim := range storedNodeClaims(c.store) {
		pool := claim.Labels[poolLabel]
		if !disruption.ExpiresSoon(claim.Spec) || claim.Status.NodeName == "" || nodesPerPool[pool] == maxShortLivedNodes {
			continue
		}
		nodesPerPool[pool]++
		wg.Go(func() {
			if err := c.list(ctx, "pods", "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName=" + claim.Status.NodeName}}, ofCluster); err != nil {
				c.recordGap("cluster/pods.json", err, "list pods of all namespaces")
			}
		})
	}
}

// controllerMetrics describes how to query and store the Prometheus history of an autoscaler or of deleted nodes.
type controllerMetrics struct {
	indexFile string
	window    func(time.Time, time.Duration) prometheus.Window
	read      func(context.Context, history.Server, prometheus.Window, []string) (map[string][]byte, error)
	// namespace is the only one that is asked about, or "".
	namespace string
}

var (
	karpenterHistory  = controllerMetrics{prometheus.KarpenterIndexFile, prometheus.NewWindow, history.ReadKarpenter, ""}
	autoscalerHistory = controllerMetrics{prometheus.AutoscalerIndexFile, prometheus.AutoscalerWindow, history.ReadAutoscaler, ""}
)

// readRequestHistory stores what the pods of a namespace, or of all, requested in the period of --since.
func (c *collector) readRequestHistory(ctx context.Context, want Request, namespace string) {
	read := func(ctx context.Context, server history.Server, w prometheus.Window, match []string) (map[string][]byte, error) {
		return history.ReadRequests(ctx, server, w, namespace, match)
	}
	c.readControllerHistory(ctx, want, controllerMetrics{prometheus.RequestsIndexFile, prometheus.RequestsWindow, read, namespace}, false)
}

// readControllerHistory queries Prometheus for the --since history of an autoscaler or of deleted nodes, and stores it in the snapshot.
// With announce, it tells the user which server answered, or why none did.
func (c *collector) readControllerHistory(ctx context.Context, want Request, metrics controllerMetrics, announce bool) {
	h := want.History
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(float64(time.Until(end))*historyShare))
		defer cancel()
	}
	now := cmp.Or(c.client.api.ServerTime(), want.Now)
	question := historyQuestion{Window: metrics.window(cmp.Or(h.Until, now), h.Since), now: now, isWide: true, namespace: metrics.namespace}
	files, server, err := readHistory(ctx, c, h, question, func(ctx context.Context, source confirmed) (map[string][]byte, error) {
		return metrics.read(ctx, source.Server, question.Window, source.match)
	})
	for name, data := range files {
		err = errors.Join(err, c.builder.Add(name, data))
	}
	isNotScraped := errors.Is(err, prometheus.ErrNoKarpenter) || errors.Is(err, prometheus.ErrNoAutoscaler)
	switch {
	case errors.Is(err, prometheus.ErrNoRequests), isNotScraped && want.Census != nil: // these exporters are optional
		c.builder.Gap(snapshot.Gap{Path: metrics.indexFile, Reason: snapshot.ReasonNotFound, Detail: err.Error()})
	case err != nil:
		reason, detail := apiclient.ReasonOf(err, "")
		c.builder.FailedRead(snapshot.FailedRead{Path: metrics.indexFile, Reason: reason, Detail: detail, Request: h.requestName()})
		if announce {
			h.notifyLost("History is unavailable: " + cmp.Or(detail, string(reason)))
		}
	case announce && h.Used != nil:
		h.Used(server)
	}
}
