package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
)

// keptOf reduces the response of each of a kubelet's endpoints to what a snapshot keeps.
var keptOf = map[string]func([]byte) ([]byte, error){"configz": redactKubelet, "stats/summary": compactStats, "metrics/cadvisor": trimMetrics}

// A nodeObject is a node as the API server gives it, or why it does not.
type nodeObject struct {
	data []byte
	err  error
	// asked says that the node is a subject itself, and not only where one is.
	asked bool
}

// nodeObjects reads the nodes that are asked for. Those that are not there fail, and are left out. The objects of the other nodes are read
// later, together with their kubelets.
func (c *collector) nodeObjects(ctx context.Context, names map[string]bool, asked []string) map[string]nodeObject {
	var mu sync.Mutex
	var each sync.WaitGroup
	found := map[string]nodeObject{}
	for name := range names {
		each.Go(func() {
			if err := apiclient.ValidatePathSegments(name); err != nil {
				c.failed.record(name, err)
				return
			}
			object := nodeObject{asked: slices.Contains(asked, name)}
			if object.asked {
				object.data, object.err = c.getNode(apiclient.WithoutIdleTimeout(ctx), name)
			}
			if apiclient.HasStatus(object.err, http.StatusNotFound) {
				c.failed.record(name, nodeGoneError(fmt.Sprintf("nodes %q not found", name)))
				return
			}
			if err := object.err; err != nil && !apiclient.IsStatusError(err) {
				c.failed.record(name, apiclient.WrapError(err, "", "get nodes"))
				return
			}
			mu.Lock()
			defer mu.Unlock()
			found[name] = object
		})
	}
	each.Wait()
	return found
}

func (c *collector) getNode(ctx context.Context, name string) ([]byte, error) {
	data, err := c.client.api.Get(ctx, apiclient.NodePath(name), nil)
	if err == nil {
		err = c.store.putRequested("nodes", types.NamespacedName{Name: name}, data)
	}
	return data, err
}

// poolsFor reads the NodePools if Karpenter launched a node. They bound the size of a fix for a pod on it.
func (c *collector) poolsFor(ctx context.Context, node []byte) {
	var object metav1.PartialObjectMetadata
	if c.readsRemoval || json.Unmarshal(node, &object) != nil || object.Labels[karpenter.NodePoolLabel] == "" {
		return
	}
	if c.firstTime(NodePools) {
		c.work.Go(func() { _, _ = c.readNodePools(ctx) }) // a failure leaves a gap
	}
}

// readPodsOfNode stores the pods of a node. If a debug pod has to fit beside them, it also returns them unredacted.
func (c *collector) readPodsOfNode(ctx context.Context, name string) (raw [][]byte) {
	query := url.Values{"fieldSelector": {fields.OneTermEqualSelector("spec.nodeName", name).String()}, "resourceVersion": {"0"}}
	as := ofNode
	if c.counting != nil { // of which the pods that matter are there already
		as = ofCluster
	}
	err := c.listObserved(ctx, "pods", "/api/v1/pods", query, as, func(pod []byte) {
		if c.nodes.pods != nil && as == ofNode {
			raw = append(raw, slices.Clone(pod))
		}
	})
	if err != nil {
		// A path of its own: the pods of other nodes may well be there.
		c.recordGap("nodes/"+name+"/pods.json", err, "list pods of all namespaces")
		return nil
	}
	c.recordListedScopes(podscope.OfNode(name))
	return raw
}

// node reads of a node its pods and what its kubelet and its files tell.
func (c *collector) node(ctx context.Context, name string, object nodeObject) {
	var configz []byte
	var silent, unansweredErr error
	var part sync.WaitGroup
	objectRead := make(chan struct{})
	expectsStatistics := func() bool {
		<-objectRead
		return object.shouldHaveStatistics()
	}
	part.Go(func() {
		if !object.asked {
			object.data, object.err = c.getNode(ctx, name)
		}
		close(objectRead)
		if object.err != nil {
			c.recordNodeGap(name, "cluster/nodes.json", object.err, "get nodes")
		} else {
			c.poolsFor(ctx, object.data)
		}
		c.readProtections(ctx, name, object)
	})
	c.readConfigMaps(ctx, name)
	// Without files to read first, nothing on the node depends on another read.
	atOnce := c.nodes.access == AccessAPI && c.counting == nil
	if atOnce {
		c.readLogs(ctx, name, nil)
	}
	needsOnlyUsage := c.counting.needsOnlyUsage(name)
	var rawPods [][]byte
	if !needsOnlyUsage { // otherwise its pods are there
		part.Go(func() { c.readObjectEvents(ctx, "default", "Node", name) })
		part.Go(func() { rawPods = c.readPodsOfNode(ctx, name) })
	}
	if expectsDebugPod := c.nodes.pods != nil && c.nodes.options.SparedTimer == nil; expectsDebugPod {
		c.work.Go(c.nodes.pods.CheckPermissions)
	}
	asked := map[string]string{"configz.json": "configz", "stats-summary.json": "stats/summary"}
	if needsOnlyUsage && c.nodes.access == AccessAPI {
		delete(asked, "configz.json")
	}
	measured := false
	counts := atOnce || c.nodes.plan.withCounters
	if counts {
		asked[metricsFile] = "metrics/cadvisor"
	}
	var mu sync.Mutex
	var configuration, statistics sync.WaitGroup
	ofKubelet, wait := c.withPatience(ctx)
	defer wait.end()
	groups := map[string]*sync.WaitGroup{"configz": &configuration, metricsEndpoint: &statistics, "stats/summary": &statistics}
	for file, endpoint := range asked {
		groups[endpoint].Go(func() {
			data, err := c.kubelets.read(ofKubelet, name, file, endpoint, expectsStatistics)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				unansweredErr = cmp.Or(unansweredErr, unanswered(err))
			case endpoint == "stats/summary":
				measured = true
			case endpoint == "configz":
				configz = data
			}
		})
	}
	part.Wait()
	wait.loseIfNotReady(ofKubelet, storedNode(c.store, name))
	finished := wait.await(&configuration)
	c.wholePods.Wait()
	if rawPods != nil && object.err == nil {
		c.nodes.pods.Reuse(name, object.data, rawPods)
	}
	// The statistics take seconds on a busy node, so the debug pod starts as soon as the kubelet has answered anything.
	if finished && !c.kubelets.hasAnswered(name) && wait.await(&statistics) && !c.kubelets.hasAnswered(name) {
		silent = unansweredErr
	}
	mu.Lock()
	configSoFar := configz
	mu.Unlock()
	// The requests for a debug pod or an exec leave gaps for the files that they did not get.
	all := c.nodeFiles(apiclient.WithoutObserver(ctx), name, object.data, configSoFar, silent)
	configuration.Wait()
	statistics.Wait()
	if !all && !c.kubelets.hasAnswered(name) {
		silent = unansweredErr
	}
	if c.nodes.access != AccessAPI {
		c.refreshPods(ctx, name)
	}
	if !atOnce {
		c.readLogs(ctx, name, silent)
	}
	if !all && !measured {
		c.usage.markUnmeasured(name)
	}
	switch {
	case all, counts:
	case silent != nil:
		c.recordGap("nodes/"+name+"/"+metricsFile, silent, apiclient.ProxyRight)
	case object.asked:
		_, _ = c.kubelets.read(ctx, name, metricsFile, metricsEndpoint, expectsStatistics)
	default: // the Metrics API need not wait for it
		c.work.Go(func() { _, _ = c.kubelets.read(ctx, name, metricsFile, metricsEndpoint, expectsStatistics) })
	}
	if object.err != nil && object.asked && !c.kubelets.hasAnswered(name) {
		c.failed.record(name, apiclient.WrapError(object.err, "", "get nodes"))
	}
}
