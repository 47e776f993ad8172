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

// nodeWish selects nodes by name. failed adds the nodes that became NotReady, for a pod whose events name no node.
type nodeWish struct {
	names  map[string]bool
	failed bool
}

// nodeTraces reads the events of the nodes, and what else shows who drained them.
func (c *collector) nodeTraces(ctx context.Context, want nodeWish) {
	if len(want.names) == 0 && !want.failed {
		return
	}
	all, err := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node")
	if err != nil {
		for _, name := range slices.Sorted(maps.Keys(want.names)) {
			c.nodeGap(name, "cluster/events.json", err, "list events in namespace default")
		}
		return
	}
	for _, t := range all {
		if want.failed && t.Role == trace.Fails {
			want.names[t.object().Name] = true
		}
	}
	gone, cordoned := map[string]bool{}, map[string]bool{}
	byKarpenter, byNodeGroup := false, false
	for _, t := range all {
		if name := t.object().Name; want.names[name] {
			_ = c.keep("events", t.raw)
			gone[name], cordoned[name] = gone[name] || t.Role == trace.Vanishes, cordoned[name] || t.Role == trace.Cordons
			byKarpenter = byKarpenter || t.Actor == trace.Karpenter
			byNodeGroup = byNodeGroup || cordoned[name] && t.Actor == trace.CloudController
		}
	}
	var part sync.WaitGroup
	defer part.Wait()
	present := slices.DeleteFunc(slices.Sorted(maps.Keys(want.names)), func(name string) bool { return gone[name] || segments(name) != nil })
	for _, name := range present[:min(len(present), maxOldNodes)] {
		part.Go(func() { _, _ = c.getNode(ctx, name) }) // its taints and annotations only add to its events
	}
	if byKarpenter && !c.readsRemoval { // the scale-down collector already reads all Karpenter events
		part.Go(func() { c.removedClaims(ctx) })
	}
	if byNodeGroup {
		part.Go(func() { c.upgradedNode(ctx) })
	}
}

// removedClaims keeps the events of removed NodeClaims. It also reads the NodePools, because only expireAfter shows that a node
// expired.
func (c *collector) removedClaims(ctx context.Context) {
	if c.first(NodePools) {
		c.work.Go(func() { _, _ = c.pools(ctx) }) // a failure leaves a gap
	}
	all, err := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=NodeClaim")
	if err != nil {
		c.gap("cluster/events.json", err, "list events in namespace default")
	}
	removed := map[string]bool{}
	for _, t := range all {
		removed[t.object().Name] = removed[t.object().Name] || t.Role == trace.Removes || t.Role == trace.Terminates
	}
	c.keepTraces(all, func(t traced) bool { return removed[t.object().Name] })
}

// upgradedNode keeps one node that an upgrade of its EKS node group has tainted, if there is any.
func (c *collector) upgradedNode(ctx context.Context) {
	errFound := errors.New("found")
	_ = c.client.each(ctx, "/api/v1/nodes", url.Values{"labelSelector": {trace.EKSNodeGroup}}, wholeObjects, func(l listed) error {
		var node corev1.Node
		if l.decode(&node) != nil || !slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == trace.EKSNodeGroup }) {
			return nil
		}
		return errors.Join(c.keep("nodes", l.data), errFound)
	})
}

// podsOn reads the events of the pods that ran on the nodes, in any namespace, and the controllers' events that may explain their
// deletion.
func (c *collector) podsOn(ctx context.Context, nodes map[string]bool) {
	all, err := c.listTraces(ctx, "", notOfNodes)
	if err != nil {
		c.gap("cluster/events.json", err, "list events of all namespaces")
	}
	pods, deletedIn := map[types.NamespacedName]bool{}, map[string]bool{}
	for _, t := range all {
		if nodes[t.Node] {
			pods[t.pod()] = true
		}
	}
	controllers := map[types.NamespacedName]bool{}
	for pod := range pods {
		for _, ref := range workload.PossibleOwners(pod.Namespace, pod.Name) {
			controllers[types.NamespacedName{Namespace: pod.Namespace, Name: ref.Name}] = true
		}
	}
	for _, t := range all {
		if pods[t.pod()] && t.Role == trace.Deletes {
			deletedIn[t.pod().Namespace] = true
		}
	}
	c.keepTraces(all, func(t traced) bool {
		scales := t.Role == trace.ScalesUp || t.Role == trace.ScalesDown
		endsUnnamedPods := t.Role == trace.Ends || t.Role == trace.ScalesDown || t.Role == trace.Deletes && t.Combined()
		of := types.NamespacedName{Namespace: t.object().Namespace, Name: t.object().Name}
		return pods[t.pod()] || scales && deletedIn[of.Namespace] || endsUnnamedPods && controllers[of]
	})
}

// goneNodes reads the events and history that show who removed the requested nodes and NodeClaims that no longer exist.
func (c *collector) goneNodes(ctx context.Context, want Request) {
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
			c.controllerHistory(ctx, want, controllerMetrics{prometheus.NodesIndexFile, prometheus.NewWindow,
				func(ctx context.Context, server history.Server, w prometheus.Window, match []string) (map[string][]byte, error) {
					return history.ReadNodes(ctx, server, w, asked, match)
				}}, true)
		})
	}
	if len(want.GoneClaims) > 0 { // no event of a NodeClaim names its node
		c.removedClaims(ctx)
		all, _ := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node") // nodeTraces reports a failure
		for _, t := range all {
			names[t.object().Name] = names[t.object().Name] || t.Actor == trace.Karpenter
		}
		maps.DeleteFunc(names, func(_ string, wanted bool) bool { return !wanted })
	}
	c.nodeTraces(ctx, nodeWish{names: names})
	if len(names) == 0 {
		return
	}
	if all, _ := c.listTraces(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node"); slices.ContainsFunc(all, func(t traced) bool { return names[t.object().Name] }) {
		c.podsOn(ctx, names)
	}
}

// emptiedNodes reads the events of nodes that an autoscaler removed as empty or unneeded, if there are enough to suggest a loop.
func (c *collector) emptiedNodes(ctx context.Context, withPods bool) {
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
	if c.nodeTraces(ctx, nodeWish{names: names}); withPods {
		c.podsOn(ctx, names)
	}
}
