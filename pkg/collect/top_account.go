package collect

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readAccount reads what the tables of pools, workloads and namespaces need, with one list of each resource. Only without the Metrics API
// does it ask kubelets, and it returns how many of them it skipped.
func (t *Top) readAccount(ctx context.Context, c *collector) (skipped int, err error) {
	path, where, err := t.podListPath()
	if err != nil {
		return 0, err
	}
	var nodes []*corev1.Node
	var nodesErr, metricsErr error
	c.work.Go(func() { nodes, nodesErr = listTopNodes(ctx, c, nil) })
	c.work.Go(func() { metricsErr = t.readMetricsAPI(ctx, c) })
	c.work.Go(func() { _, _ = c.readNodePools(ctx) }) // a failure leaves a gap
	c.work.Go(func() { c.autoscaler(ctx) })
	if t.want.OfOwners && t.want.Namespace != "" {
		c.readNamespacePolicy(ctx, pdbs, t.want.Namespace)
	} else if t.want.OfOwners {
		c.work.Go(func() { _ = c.whole(ctx, pdbs, policyAPIPath(pdbs)+pdbs, "") })
	}
	pods, err := c.shapes.list(ctx, c, path, t.labelled())
	c.work.Wait()
	switch {
	case nodesErr != nil && t.want.OfPools:
		return 0, apiclient.WrapError(nodesErr, "", "list nodes")
	case err != nil:
		return 0, apiclient.WrapError(err, "", "list pods "+where)
	case len(pods) == 0 && t.want.Namespace != "" && !t.begun:
		err = t.client.checkNamespaceExists(ctx, t.want.Namespace)
	}
	c.settle("nodes", nodesErr)
	hasAllPods := t.want.Namespace == "" && len(t.labelled()) == 0
	if hasAllPods {
		c.settle("pods", nil)
	} else {
		c.recordListedScopes(podscope.OfSelectors(workload.Selection{Namespace: t.want.Namespace, Labels: t.want.Labels}))
	}
	if hasAllPods {
		c.work.Go(func() { _ = c.metrics(ctx, runningKarpenters(pods)) }) // a failure leaves a gap
	} else {
		startPriceRead(ctx, c)
	}
	if metricsErr != nil {
		skipped = t.startSummaryReads(ctx, c, pods, nodes)
	}
	c.work.Wait()
	return skipped, err
}

// startPoolReads reads the pools and prices that the labels of nodes do not show. A failure only leaves those cells empty.
func (t *Top) startPoolReads(ctx context.Context, c *collector) {
	if hasAllNodes := len(t.want.Names) == 0 && t.want.Labels == nil; t.want.WithPools && hasAllNodes { // groups are matched by their size too
		c.settle("nodes", nil)
		c.work.Go(func() { c.autoscaler(ctx) })
	}
	if t.want.WithPrices {
		startPriceRead(ctx, c)
	}
}

// startPriceRead finds Karpenter's controller and reads its prices, if one of the stored nodes is Karpenter's.
func startPriceRead(ctx context.Context, c *collector) {
	if !c.store.anyContains("nodes", poolLabel) {
		return
	}
	c.work.Go(func() {
		var running []corev1.Pod
		for _, key := range nameLabels { // as in a list of all pods
			err := eachPod(ctx, c.client, "/api/v1/pods", url.Values{"labelSelector": {key + "=karpenter"}}, func(pod *corev1.Pod) error {
				if pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil {
					running = append(running, *pod)
				}
				return nil
			})
			if err != nil || len(running) > 0 {
				break
			}
		}
		_ = c.metrics(ctx, running)
	})
}

// runningKarpenters returns the pods of Karpenter's controller, whose metrics have the prices.
func runningKarpenters(pods []listedPod) (controllers []corev1.Pod) {
	for _, listed := range pods {
		if !listed.shape.isController {
			continue
		}
		var pod corev1.Pod
		isRunning := listed.received.Decode(&pod) == nil && pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
		if isRunning && settingsBy(func(key string) string { return pod.Labels[key] }) == karpenterSettings {
			controllers = append(controllers, pod)
		}
	}
	return controllers
}

// startSummaryReads asks the kubelets with the most pods for their usage, and returns how many others there are.
func (t *Top) startSummaryReads(ctx context.Context, c *collector, pods []listedPod, nodes []*corev1.Node) (skipped int) {
	podCounts := map[string]int{}
	for _, pod := range pods {
		if pod.Node != "" && isPlainName(pod.Node) {
			podCounts[pod.Node]++
		}
	}
	for _, node := range nodes {
		if t.want.excludesFromPools(node) {
			delete(podCounts, node.Name)
		}
	}
	names := slices.SortedFunc(maps.Keys(podCounts), func(left, right string) int {
		return cmp.Or(podCounts[right]-podCounts[left], cmp.Compare(left, right))
	})
	for _, name := range names[:min(len(names), t.maxNodes())] {
		c.work.Go(func() {
			data, err := t.ask(ctx, name, topSummary)
			c.keepAnswer(name, topSummary, data, err)
		})
	}
	return max(0, len(names)-t.maxNodes())
}

// excludesFromPools reports whether a node's labels show that it is in none of the requested pools.
func (r TopRequest) excludesFromPools(node *corev1.Node) bool {
	pool := node.Labels[poolLabel]
	isOtherPool := pool != "" && len(r.Names) > 0 && !slices.Contains(r.Names, pool)
	hasOtherLabels := r.Labels != nil && !r.Labels.Matches(labels.Set(node.Labels))
	return r.OfPools && (isOtherPool || hasOtherLabels)
}

// listTopNodes stores the nodes of a list, and returns their names and labels.
func listTopNodes(ctx context.Context, c *collector, query url.Values) (nodes []*corev1.Node, err error) {
	err = c.client.api.Each(ctx, "/api/v1/nodes", query, apiclient.Protobuf, func(item apiclient.ListItem) error {
		var node corev1.Node
		if err := item.Decode(&node); err != nil {
			return errors.New("a list item is not a node")
		}
		if err := apiclient.ValidatePathSegments(node.Name); err != nil {
			return err
		}
		nodes = append(nodes, &corev1.Node{Name: node.Name, Labels: node.Labels})
		return keepNode(c.store, &node)
	})
	if err == nil {
		c.store.markRead("nodes")
	}
	return nodes, err
}

// listPodsOfNodes stores the pods of the nodes of a table. Only a selection of few nodes has a list for each.
func (t *Top) listPodsOfNodes(ctx context.Context, c *collector, nodes []topNode) {
	const permission = "list pods of all namespaces"
	if isSelection := len(t.want.Names) > 0 || t.want.Labels != nil; isSelection && len(nodes) <= t.maxNodes() {
		for _, node := range nodes {
			c.work.Go(func() {
				scope := podscope.OfNode(node.name)
				if _, err := c.shapes.list(ctx, c, "/api/v1/pods", url.Values{"fieldSelector": {scope.Fields}, "resourceVersion": {"0"}}); err != nil {
					c.recordGap("nodes/"+node.name+"/pods.json", err, permission)
				} else {
					c.recordListedScopes(scope)
				}
			})
		}
		c.work.Wait()
		return
	}
	_, err := c.shapes.list(ctx, c, "/api/v1/pods", nil)
	if err == nil {
		c.settle("pods", nil)
		return
	}
	for _, node := range nodes {
		c.recordGap("nodes/"+node.name+"/pods.json", err, permission)
	}
}
