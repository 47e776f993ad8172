package collect

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const evictedReason = "Evicted"

// readEvictionsOfNeighbors reads who else was evicted from the nodes on which the stored pods and events show an eviction. The pod that
// caused the pressure may be of any namespace. A user who may not list those gets the events of the question's own namespaces.
// asked are the nodes for which [collector.readFailedPodEvents] does that.
func (c *collector) readEvictionsOfNeighbors(ctx context.Context, asked []string) {
	nodes := slices.DeleteFunc(nodesWithEvictions(c.store), func(node string) bool { return node == "" || slices.Contains(asked, node) })
	if len(nodes) == 0 {
		return
	}
	isWanted := func(event *corev1.Event) bool { return event.Reason == evictedReason && isReportedByNode(event, nodes) }
	events, err := c.listEvictions(apiclient.WithoutObserver(ctx), isWanted)
	if !apiclient.Refuses(err) {
		c.storeFoundEvents("", events, ofNode, err)
		return
	}
	for namespace := range c.events.needs.podNamespaces {
		events, _ = c.events.matching(ctx, namespace, isWanted) // the context records a failure
		c.storeFoundEvents(namespace, events, ofNode, nil)
	}
}

// listEvictions returns the wanted Evicted events of all namespaces. It sends a request only if the question has no such list anyway.
func (c *collector) listEvictions(ctx context.Context, isWanted func(*corev1.Event) bool) (events []*corev1.Event, err error) {
	if c.events.needs.clusterWide {
		return c.events.matching(ctx, "", isWanted)
	}
	err = c.client.eachEvent(ctx, "", url.Values{"fieldSelector": {"reason=" + evictedReason}}, func(event *corev1.Event) error {
		if isWanted(event) {
			events = append(events, event)
		}
		return nil
	})
	return events, err
}

// nodesWithEvictions returns the nodes that have met an eviction threshold, or have evicted a pod that the question is about.
func nodesWithEvictions(store *objectStore) []string {
	nodes := map[string]bool{}
	for _, it := range store.all("pods") {
		var pod corev1.Pod
		if it.rank == own && bytes.Contains(it.object, []byte(evictedReason)) && json.Unmarshal(it.object, &pod) == nil && pod.Status.Reason == evictedReason {
			nodes[pod.Spec.NodeName] = true
		}
	}
	for _, it := range store.all("events") {
		var event corev1.Event
		if !bytes.Contains(it.object, []byte("Evict")) || json.Unmarshal(it.object, &event) != nil {
			continue
		}
		if event.Reason == "EvictionThresholdMet" {
			nodes[event.InvolvedObject.Name] = true
		} else if event.Reason == evictedReason && eventSource(&event) == "kubelet" {
			nodes[event.Source.Host] = true
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// evictedMembers returns the pods of a StatefulSet that the kubelet evicted under node pressure, the latest first. Any other workload keeps
// such a pod, whose status shows the eviction.
func evictedMembers(owner workload.Subject, events []traceEvent) (pods []types.NamespacedName) {
	if owner.Kind != workload.StatefulSet.Kind {
		return nil
	}
	for _, t := range latestFirst(events) {
		if t.Cause == trace.NodePressure && !slices.Contains(pods, t.podKey()) {
			pods = append(pods, t.podKey())
		}
	}
	return pods
}

// readSuccessorsOfEvicted reads the pods that have the names of the last [evictedMembers], and reports whether it found one.
func (c *collector) readSuccessorsOfEvicted(ctx context.Context, owner workload.Subject, events []traceEvent) (found bool) {
	const maxPods = 3
	pods := evictedMembers(owner, events)
	for _, pod := range pods[:min(len(pods), maxPods)] {
		found = c.fetchObject(ctx, "pods", apiclient.PodsPath(pod.Namespace), pod) != nil || found
	}
	return found
}
