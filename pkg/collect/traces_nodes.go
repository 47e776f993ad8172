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

// readNodeRemovalEvents reads the events that show who drained or removed the selected nodes, and the Node objects that still exist.
// If Karpenter or an EKS node group upgrade may be the cause, it also reads NodeClaim events or a node that the upgrade tainted.
func (c *collector) readNodeRemovalEvents(ctx context.Context, want nodeTraceFilter) {
	if len(want.names) == 0 && !want.failed {
		return
	}
	events, err := c.listRemovalEvents(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node")
	if err != nil {
		for _, name := range slices.Sorted(maps.Keys(want.names)) {
			c.recordNodeGap(name, "cluster/events.json", err, "list events in namespace default")
		}
		return
	}
	for _, t := range events {
		if want.failed && t.Role == trace.Fails {
			want.names[t.involvedObject().Name] = true
		}
	}
	c.storeMatchingEvents(events, func(t traceEvent) bool { return want.names[t.involvedObject().Name] })
	gone := map[string]bool{}
	cordoned := map[string]bool{}
	byKarpenter := false
	byNodeGroup := false
	for _, t := range events {
		if name := t.involvedObject().Name; want.names[name] {
			gone[name] = gone[name] || t.Role == trace.Vanishes
			cordoned[name] = cordoned[name] || t.Role == trace.Cordons
			byKarpenter = byKarpenter || t.Actor == trace.Karpenter
			byNodeGroup = byNodeGroup || (cordoned[name] && t.Actor == trace.CloudController)
		}
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	present := slices.DeleteFunc(slices.Sorted(maps.Keys(want.names)), func(name string) bool { return gone[name] || validatePathSegments(name) != nil })
	for _, name := range present[:min(len(present), maxOldNodes)] {
		wg.Go(func() { _, _ = c.getNode(ctx, name) }) // its taints and annotations only add to its events
	}
	if byKarpenter && !c.readsRemoval { // the scale-down collector already reads all Karpenter events
		wg.Go(func() { c.readRemovedNodeClaims(ctx) })
	}
	if byNodeGroup {
		wg.Go(func() { c.readEKSUpgradeNode(ctx) })
	}
}

// readRemovedNodeClaims stores the events of removed NodeClaims. It also reads the NodePools, because only their expireAfter shows that a
// node expired.
func (c *collector) readRemovedNodeClaims(ctx context.Context) {
	if c.firstTime(NodePools) {
		c.work.Go(func() { _, _ = c.readNodePools(ctx) }) // a failure leaves a gap
	}
	all, err := c.listRemovalEvents(ctx, metav1.NamespaceDefault, "involvedObject.kind=NodeClaim")
	if err != nil {
		c.recordGap("cluster/events.json", err, "list events in namespace default")
	}
	removed := map[string]bool{}
	for _, t := range all {
		removed[t.involvedObject().Name] = removed[t.involvedObject().Name] || t.Role == trace.Removes || t.Role == trace.Terminates
	}
	c.storeMatchingEvents(all, func(t traceEvent) bool { return removed[t.involvedObject().Name] })
}

// readEKSUpgradeNode stores the first node that has the taint of an EKS node group upgrade, if there is such a node.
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

// readPodRemovalEventsOnNodes reads the events of all pods that ran on the given nodes, and the controller events that may explain why
// these pods were deleted.
func (c *collector) readPodRemovalEventsOnNodes(ctx context.Context, nodes map[string]bool) {
	events, err := c.listRemovalEvents(ctx, "", notOfNodes)
	if err != nil {
		c.recordGap("cluster/events.json", err, "list events of all namespaces")
	}
	pods := map[types.NamespacedName]bool{}
	deletedIn := map[string]bool{}
	for _, t := range events {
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
	for _, t := range events {
		if pods[t.podKey()] && t.Role == trace.Deletes {
			deletedIn[t.podKey().Namespace] = true
		}
	}
	c.storeMatchingEvents(events, func(t traceEvent) bool {
		scales := t.Role == trace.ScalesUp || t.Role == trace.ScalesDown
		endsUnnamedPods := t.Role == trace.Ends || t.Role == trace.ScalesDown || (t.Role == trace.Deletes && t.Combined())
		involved := types.NamespacedName{Namespace: t.involvedObject().Namespace, Name: t.involvedObject().Name}
		return pods[t.podKey()] || (scales && deletedIn[involved.Namespace]) || (endsUnnamedPods && controllers[involved])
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
		sortedNames := slices.Sorted(maps.Keys(names))
		c.work.Go(func() {
			c.readControllerHistory(ctx, want, controllerMetrics{prometheus.NodesIndexFile, prometheus.NewWindow,
				func(ctx context.Context, server history.Server, w prometheus.Window, match []string) (map[string][]byte, error) {
					return history.ReadNodes(ctx, server, w, sortedNames, match)
				}}, true)
		})
	}
	if len(want.GoneClaims) > 0 { // no event of a NodeClaim names its node
		c.readRemovedNodeClaims(ctx)
		all, _ := c.listRemovalEvents(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node") // readNodeRemovalEvents reports a failure
		for _, t := range all {
			names[t.involvedObject().Name] = names[t.involvedObject().Name] || t.Actor == trace.Karpenter
		}
		maps.DeleteFunc(names, func(_ string, wanted bool) bool { return !wanted })
	}
	c.readNodeRemovalEvents(ctx, nodeTraceFilter{names: names})
	if len(names) == 0 {
		return
	}
	if all, _ := c.listRemovalEvents(ctx, metav1.NamespaceDefault, "involvedObject.kind=Node"); slices.ContainsFunc(all, func(t traceEvent) bool { return names[t.involvedObject().Name] }) {
		c.readPodRemovalEventsOnNodes(ctx, names)
	}
}

// readEmptiedNodeEvents reads the events of nodes that an autoscaler removed as empty or unneeded, if there are enough of them to suggest a
// scale-up and scale-down loop. With withPods, it also reads the events of their pods.
func (c *collector) readEmptiedNodeEvents(ctx context.Context, withPods bool) {
	const leastLoops = 3
	names := map[string]bool{}
	for _, raw := range c.storedInNamespace("events", metav1.NamespaceDefault) {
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
	c.readNodeRemovalEvents(ctx, nodeTraceFilter{names: names})
	if withPods {
		c.readPodRemovalEventsOnNodes(ctx, names)
	}
}
