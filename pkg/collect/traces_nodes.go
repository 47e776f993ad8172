package collect

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxOldNodes limits how many Node objects are read for the nodes from which pods were removed.
const maxOldNodes = 20

// nodeGoneError says that a node or a NodeClaim does not exist.
type nodeGoneError string

func (e nodeGoneError) Error() string { return string(e) }

// IsNodeGone reports whether an error says that a node or a NodeClaim does not exist.
func IsNodeGone(err error) bool { return errors.As(err, new(nodeGoneError)) }

// nodeTraceFilter selects nodes by name. failed adds the nodes that became NotReady, for a pod whose events name no node.
type nodeTraceFilter struct {
	names  map[string]bool
	failed bool
}

// readNodeTraces reads what shows who drained or removed the selected nodes: their events, their Node objects, and the events of
// NodeClaims.
func (c *collector) readNodeTraces(ctx context.Context, want nodeTraceFilter) {
	if len(want.names) == 0 && !want.failed {
		return
	}
	all, err := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node")
	if err != nil {
		for _, name := range slices.Sorted(maps.Keys(want.names)) {
			c.recordNodeGap(name, "cluster/events.json", err, "list events in namespace default")
		}
		return
	}
	for _, t := range all {
		if want.failed && t.Role == trace.Fails {
			want.names[t.involvedObject().Name] = true
		}
	}
	gone, cordoned := map[string]bool{}, map[string]bool{}
	byKarpenter, byNodeGroup := false, false
	for _, t := range all {
		if name := t.involvedObject().Name; want.names[name] {
			_ = c.keep("events", t.raw)
			gone[name], cordoned[name] = gone[name] || t.Role == trace.Vanishes, cordoned[name] || t.Role == trace.Cordons
			byKarpenter = byKarpenter || t.Actor == trace.Karpenter
			byNodeGroup = byNodeGroup || cordoned[name] && t.Actor == trace.CloudController
		}
	}
	var part sync.WaitGroup
	defer part.Wait()
	present := slices.DeleteFunc(slices.Sorted(maps.Keys(want.names)), func(name string) bool { return gone[name] || validatePathSegments(name) != nil })
	for _, name := range present[:min(len(present), maxOldNodes)] {
		part.Go(func() { _, _ = c.getNode(ctx, name) }) // its taints and annotations only add to its events
	}
	if byKarpenter && !c.readsRemoval { // the scale-down collector already reads all Karpenter events
		part.Go(func() { c.readRemovedNodeClaims(ctx) })
	}
	if byNodeGroup {
		part.Go(func() { c.readEKSUpgradeNode(ctx) })
	}
}

// readRemovedNodeClaims keeps the events of removed NodeClaims. It also reads the NodePools, because only expireAfter shows that a node
// expired.
func (c *collector) readRemovedNodeClaims(ctx context.Context) {
	if c.firstTime(NodePools) {
		c.work.Go(func() { _, _ = c.readNodePools(ctx) }) // a failure leaves a gap
	}
	all, err := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=NodeClaim")
	if err != nil {
		c.recordGap("cluster/events.json", err, "list events in namespace default")
	}
	removed := map[string]bool{}
	for _, t := range all {
		removed[t.involvedObject().Name] = removed[t.involvedObject().Name] || t.Role == trace.Removes || t.Role == trace.Terminates
	}
	c.keepTraces(all, func(t traceEvent) bool { return removed[t.involvedObject().Name] })
}

// readEKSUpgradeNode keeps one node that an upgrade of its EKS node group has tainted, if there is any.
func (c *collector) readEKSUpgradeNode(ctx context.Context) {
	errFound := errors.New("found")
	_ = c.client.each(ctx, "/api/v1/nodes", url.Values{"labelSelector": {trace.EKSNodeGroup}}, wholeObjects, func(l listed) error {
		var node corev1.Node
		if l.decode(&node) != nil || !slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == trace.EKSNodeGroup }) {
			return nil
		}
		return errors.Join(c.keep("nodes", l.data), errFound)
	})
}

// readPodTracesOnNodes reads the events of the pods that ran on the nodes, in any namespace, and the controllers' events that may explain their
// deletion.
func (c *collector) readPodTracesOnNodes(ctx context.Context, nodes map[string]bool) {
	all, err := c.listTraces(ctx, "", notOfNodes)
	if err != nil {
		c.recordGap("cluster/events.json", err, "list events of all namespaces")
	}
	pods, deletedIn := map[types.NamespacedName]bool{}, map[string]bool{}
	for _, t := range all {
		if nodes[t.Node] {
			pods[t.podKey()] = true
		}
	}
	controllers := map[types.NamespacedName]bool{}
	for pod := range pods {
		for _, ref := range workload.PossibleOwners(pod.Namespace, pod.Name) {
			controllers[types.NamespacedName{Namespace: pod.Namespace, Name: ref.Name}] = true
		}
	}
	for _, t := range all {
		if pods[t.podKey()] && t.Role == trace.Deletes {
			deletedIn[t.podKey().Namespace] = true
		}
	}
	c.keepTraces(all, func(t traceEvent) bool {
		scales := t.Role == trace.ScalesUp || t.Role == trace.ScalesDown
		endsUnnamedPods := t.Role == trace.Ends || t.Role == trace.ScalesDown || t.Role == trace.Deletes && t.Combined()
		of := types.NamespacedName{Namespace: t.involvedObject().Namespace, Name: t.involvedObject().Name}
		return pods[t.podKey()] || scales && deletedIn[of.Namespace] || endsUnnamedPods && controllers[of]
	})
}

// readDeletedNodes reads the events and history that show who removed the requested nodes and NodeClaims that no longer exist.
func (c *collector) readDeletedNodes(ctx context.Context, want Request) {
	names := map[string]bool{}
	c.mu.Lock()
	for _, name := range want.Nodes {
		if IsNodeGone(c.failed[name]) {
			names[name] = true
		}
	}
	c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(names)) {
		c.builder.Gap(snapshot.Gap{Path: "nodes/" + name, Reason: snapshot.ReasonNotFound, Detail: "the node does not exist"})
	}
	if h := want.History; h != nil && h.Since > 0 && len(names) > 0 {
		asked := slices.Sorted(maps.Keys(names))
		c.work.Go(func() {
			c.readControllerHistory(ctx, want, controllerMetrics{prometheus.NodesIndexFile, prometheus.NewWindow,
				func(ctx context.Context, server history.Server, w prometheus.Window, match []string) (map[string][]byte, error) {
					return history.ReadNodes(ctx, server, w, asked, match)
				}}, true)
		})
	}
	if len(want.GoneClaims) > 0 { // no event of a NodeClaim names its node
		c.readRemovedNodeClaims(ctx)
		all, _ := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node") // nodeTraces reports a failure
		for _, t := range all {
			names[t.involvedObject().Name] = names[t.involvedObject().Name] || t.Actor == trace.Karpenter
		}
		maps.DeleteFunc(names, func(_ string, wanted bool) bool { return !wanted })
	}
	c.readNodeTraces(ctx, nodeTraceFilter{names: names})
	if len(names) == 0 {
		return
	}
	if all, _ := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node"); slices.ContainsFunc(all, func(t traceEvent) bool { return names[t.involvedObject().Name] }) {
		c.readPodTracesOnNodes(ctx, names)
	}
}

// readEmptiedNodeEvents reads the events of nodes that an autoscaler removed as empty or unneeded, if there are enough to suggest a loop.
func (c *collector) readEmptiedNodeEvents(ctx context.Context, withPods bool) {
	const leastLoops = 3
	names := map[string]bool{}
	for _, raw := range c.itemsOf("events", metav1.NamespaceDefault) {
		var e corev1.Event
		if !bytes.Contains(raw, []byte(`"Node"`)) || json.Unmarshal(raw, &e) != nil || e.InvolvedObject.Kind != "Node" {
			continue
		}
		if s, ok := trace.Of(&e); ok && (s.Cause == trace.Empty || s.Cause == trace.ScaleDown) {
			names[e.InvolvedObject.Name] = true
		}
	}
	if len(names) < leastLoops {
		return
	}
	if c.readNodeTraces(ctx, nodeTraceFilter{names: names}); withPods {
		c.readPodTracesOnNodes(ctx, names)
	}
}
