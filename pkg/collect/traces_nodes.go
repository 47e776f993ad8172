package collect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxOldNodes limits how many Node objects are read for the nodes from which pods were removed.
const maxOldNodes = 20

// nodeGoneError says that a node or a NodeClaim does not exist.
type nodeGoneError string

func (e nodeGoneError) Error() string { return string(e) }

// IsNodeGone reports whether an error says that a node or a NodeClaim does not exist.
func IsNodeGone(err error) bool { return errors.As(err, new(nodeGoneError)) }

// nodeTraceFilter selects nodes by name. includeFailed adds the nodes that became NotReady, for a pod whose events name no node.
type nodeTraceFilter struct {
	names         map[string]bool
	includeFailed bool
	// neighbors, if set, has the traces of other pods. Those that ran on a node show whether it was drained.
	neighbors *workloadTraces
}

// readNodeRemovalEvents reads the events that show who drained or removed the selected nodes, and the Node objects that still exist.
// If Karpenter or an EKS node group upgrade may be the cause, it also reads NodeClaim events or a node that the upgrade tainted.
func (c *collector) readNodeRemovalEvents(ctx context.Context, want nodeTraceFilter) {
	if len(want.names) == 0 && !want.includeFailed {
		return
	}
	events, err := listRemovalEvents(ctx, c.events, metav1.NamespaceDefault, "involvedObject.kind=Node")
	if err != nil {
		for _, name := range slices.Sorted(maps.Keys(want.names)) {
			c.recordNodeGap(name, "cluster/events.json", err, "list events in namespace default")
		}
		return
	}
	for _, t := range events {
		if want.includeFailed && t.Role == trace.Fails {
			want.names[t.involvedObject().Name] = true
		}
	}
	c.storeMatchingEvents(events, func(t traceEvent) bool { return want.names[t.involvedObject().Name] })
	signs := summarizeNodeRemovals(events, want.names)
	var wg sync.WaitGroup
	defer wg.Wait()
	present := slices.DeleteFunc(slices.Sorted(maps.Keys(want.names)), func(name string) bool {
		return signs.gone[name] || apiclient.ValidatePathSegments(name) != nil
	})
	for _, name := range present[:min(len(present), maxOldNodes)] {
		wg.Go(func() { c.readOldNode(ctx, name, signs.cordoned[name], want.neighbors) })
	}
	if want.neighbors != nil {
		// The removal events of the other pods on a deleted node show whether it was drained.
		c.storeTracesOnNodes(*want.neighbors, signs.gone)
	}
	if signs.byKarpenter && !c.readsRemoval { // the scale-down collector already reads all Karpenter events
		wg.Go(func() { c.readRemovedNodeClaims(ctx) })
	}
	if signs.byNodeGroup {
		wg.Go(func() { c.readEKSUpgradeNode(ctx) })
	}
}

// nodeRemovalSigns is what the events of some nodes show about their removal.
type nodeRemovalSigns struct {
	// gone has the nodes that no longer exist, and cordoned those that were cordoned.
	gone, cordoned map[string]bool
	// byKarpenter is set if Karpenter acted on one of the nodes.
	byKarpenter bool
	// byNodeGroup is set if the cloud controller acted on a cordoned node, as in an EKS node group upgrade.
	byNodeGroup bool
}

// summarizeNodeRemovals returns what the events show about the removal of the named nodes.
func summarizeNodeRemovals(events []traceEvent, names map[string]bool) nodeRemovalSigns {
	signs := nodeRemovalSigns{gone: map[string]bool{}, cordoned: map[string]bool{}}
	for _, t := range events {
		name := t.involvedObject().Name
		if !names[name] {
			continue
		}
		if t.Role == trace.Vanishes {
			signs.gone[name] = true
		}
		if t.Role == trace.Cordons {
			signs.cordoned[name] = true
		}
		signs.byKarpenter = signs.byKarpenter || t.Actor == trace.Karpenter
		signs.byNodeGroup = signs.byNodeGroup || (signs.cordoned[name] && t.Actor == trace.CloudController)
	}
	return signs
}

// readOldNode reads a node from which a pod was removed. If the node was cordoned, it also reads its remaining pods, which show whether it
// was drained.
func (c *collector) readOldNode(ctx context.Context, name string, wasCordoned bool, neighbors *workloadTraces) {
	var node corev1.Node
	if data, err := c.getNode(ctx, name); err == nil {
		_ = json.Unmarshal(data, &node) // getNode has validated it
	}
	if neighbors == nil || (!wasCordoned && !node.Spec.Unschedulable) {
		return
	}
	c.storeTracesOnNodes(*neighbors, map[string]bool{name: true})
	scope := podscope.OfNode(name)
	if c.firstTime(scope.Fields) && c.list(ctx, "pods", "/api/v1/pods", url.Values{"fieldSelector": {scope.Fields}, "resourceVersion": {"0"}}, ofCluster) == nil {
		c.recordListedScopes(scope)
	}
}

// recordListedScopes records that the snapshot has all pods of the given scopes.
func (c *collector) recordListedScopes(scopes ...podscope.Scope) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listedPods = append(c.listedPods, scopes...)
}

// storeTracesOnNodes stores the removal events of each workload that had a pod on one of the nodes.
func (c *collector) storeTracesOnNodes(traces workloadTraces, nodes map[string]bool) {
	wanted := map[workload.Subject]bool{}
	for _, t := range traces.all {
		if nodes[t.Node] {
			wanted[traces.workloadOf(t)] = true
		}
	}
	c.storeTracesOf(traces, wanted)
}

// readRemovedNodeClaims stores the events of removed NodeClaims. It also reads the NodePools, because only their expireAfter shows that a
// node expired.
func (c *collector) readRemovedNodeClaims(ctx context.Context) {
	if c.firstTime(NodePools) {
		c.work.Go(func() { _, _ = c.readNodePools(ctx) }) // a failure leaves a gap
	}
	all, err := listRemovalEvents(ctx, c.events, metav1.NamespaceDefault, "involvedObject.kind=NodeClaim")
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
	_ = c.client.api.Each(ctx, "/api/v1/nodes", url.Values{"labelSelector": {trace.EKSNodeGroup}}, apiclient.WholeObjects, func(l apiclient.ListItem) error {
		var node corev1.Node
		if l.Decode(&node) != nil || !slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == trace.EKSNodeGroup }) {
			return nil
		}
		return cmp.Or(c.store.redactAndPut("nodes", l.Data), apiclient.ErrStop)
	})
}

// readPodRemovalEventsOnNodes reads the removal events of the pods that ran on the given nodes, and of their workloads.
func (c *collector) readPodRemovalEventsOnNodes(ctx context.Context, nodes map[string]bool) {
	events, err := listRemovalEvents(ctx, c.events, "", nonNodeSelector)
	if err != nil {
		c.recordGap("cluster/events.json", err, "list events of all namespaces")
	}
	c.storeTracesOnNodes(groupOnNodes(events, nodes), nodes)
}

// readPodsRemovedFrom reads the removal events of pods and their workloads, for those of the given existing nodes on which a pod was
// stopped.
func (c *collector) readPodsRemovedFrom(ctx context.Context, nodes map[string]bool) {
	events, _ := listRemovalEvents(ctx, c.events, "", nonNodeSelector)
	affected := map[string]bool{}
	for _, t := range events {
		if nodes[t.Node] && t.Role == trace.Stops {
			affected[t.Node] = true
		}
	}
	if len(affected) > 0 {
		c.storeTracesOnNodes(groupOnNodes(events, affected), affected)
	}
}

// groupOnNodes groups removal events by workload. For the pods that ran on the given nodes, it guesses the owner from the pod's name.
func groupOnNodes(events []traceEvent, nodes map[string]bool) workloadTraces {
	owners := &workload.Owners{}
	for _, t := range events {
		if nodes[t.Node] {
			addLikelyOwner(owners, t.podKey())
		}
	}
	return groupByWorkload(events, owners)
}

// readDeletedNodes reads the events and history that show who removed the requested nodes and NodeClaims that no longer exist. For the
// nodes that still exist, it reads who removed their pods.
func (c *collector) readDeletedNodes(ctx context.Context, want Request) {
	deleted := map[string]bool{}
	existing := map[string]bool{}
	for _, name := range want.Nodes {
		if IsNodeGone(c.failed.errorFor(name)) {
			deleted[name] = true
		} else if c.failed.errorFor(name) == nil {
			existing[name] = true
		}
	}
	if len(existing) > 0 {
		c.work.Go(func() { c.readPodsRemovedFrom(ctx, existing) })
	}
	for _, name := range slices.Sorted(maps.Keys(deleted)) {
		c.builder.Gap(snapshot.Gap{Path: "nodes/" + name, Reason: snapshot.ReasonNotFound, Detail: "the node does not exist"})
	}
	if h := want.History; h != nil && h.Since > 0 && len(deleted) > 0 {
		c.startDeletedNodeHistory(ctx, want, slices.Sorted(maps.Keys(deleted)))
	}
	if len(want.GoneClaims) > 0 {
		c.readRemovedNodeClaims(ctx)
		// No event of a NodeClaim names its node, so any node that Karpenter acted on may be that of a deleted NodeClaim.
		maps.Copy(deleted, c.nodesWithKarpenterEvents(ctx))
	}
	c.readNodeRemovalEvents(ctx, nodeTraceFilter{names: deleted})
	if len(deleted) == 0 {
		return
	}
	all, _ := listRemovalEvents(ctx, c.events, metav1.NamespaceDefault, "involvedObject.kind=Node")
	if slices.ContainsFunc(all, func(t traceEvent) bool { return deleted[t.involvedObject().Name] }) {
		c.readPodRemovalEventsOnNodes(ctx, deleted)
	}
}

// startDeletedNodeHistory starts reading the Prometheus history of the named nodes in the background.
func (c *collector) startDeletedNodeHistory(ctx context.Context, want Request, names []string) {
	c.work.Go(func() {
		c.readControllerHistory(ctx, want, controllerMetrics{prometheus.NodesIndexFile, prometheus.NewWindow,
			func(ctx context.Context, server history.Server, w prometheus.Window, match []string) (map[string][]byte, error) {
				return history.ReadNodes(ctx, server, w, names, match)
			}, ""}, true)
	})
}

// nodesWithKarpenterEvents returns the nodes that have a removal event from Karpenter.
func (c *collector) nodesWithKarpenterEvents(ctx context.Context) map[string]bool {
	events, _ := listRemovalEvents(ctx, c.events, metav1.NamespaceDefault, "involvedObject.kind=Node")
	nodes := map[string]bool{}
	for _, t := range events {
		if t.Actor == trace.Karpenter {
			nodes[t.involvedObject().Name] = true
		}
	}
	return nodes
}

// readEmptiedNodeEvents reads the events of nodes that an autoscaler removed as empty or unneeded, if there are enough of them to suggest a
// scale-up and scale-down loop. With withPods, it also reads the events of their pods, and those of consolidated nodes, which a rollout
// may have launched.
func (c *collector) readEmptiedNodeEvents(ctx context.Context, withPods bool) {
	const minEmptiedNodes = 3
	names, consolidated := scaledDownNodes(c.store)
	if len(names) < minEmptiedNodes {
		clear(names)
	}
	if withPods {
		maps.Copy(names, consolidated)
	}
	if len(names) == 0 {
		return
	}
	c.readNodeRemovalEvents(ctx, nodeTraceFilter{names: names})
	if withPods {
		c.readPodRemovalEventsOnNodes(ctx, names)
	}
}

// scaledDownNodes returns two sets of nodes, according to the stored events: those that an autoscaler removed as empty or unneeded, and
// those that were consolidated as empty or underutilized.
func scaledDownNodes(store *objectStore) (emptied, consolidated map[string]bool) {
	consolidated = map[string]bool{}
	emptied = map[string]bool{}
	for _, raw := range store.inNamespace("events", metav1.NamespaceDefault) {
		var e corev1.Event
		if !bytes.Contains(raw, []byte(`"Node"`)) || json.Unmarshal(raw, &e) != nil || e.InvolvedObject.Kind != "Node" {
			continue
		}
		s, _ := trace.Of(&e)
		if s.Cause == trace.Empty || s.Cause == trace.ScaleDown {
			emptied[e.InvolvedObject.Name] = true
		}
		if s.Cause == trace.Empty || s.Cause == trace.Underutilized {
			consolidated[e.InvolvedObject.Name] = true
		}
	}
	return emptied, consolidated
}
