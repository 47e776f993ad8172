package collect

import (
	"cmp"
	"context"
	"net/url"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file reads the events that show who removed a pod. They outlive the pod, so they can be matched only by name.

// traceEvent is an event that can show who removed a pod or node.
type traceEvent struct {
	trace.Sign
}

func (t traceEvent) involvedObject() workload.Subject {
	ref := t.Event.InvolvedObject
	return workload.Subject{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}
}

// podKey returns the namespace and name of the pod that the event is about.
func (t traceEvent) podKey() types.NamespacedName {
	return types.NamespacedName{Namespace: t.Event.InvolvedObject.Namespace, Name: t.PodName()}
}

// listRemovalEvents returns the events that can show who removed a pod or node, in one namespace or in all (""), if their object's kind
// matches a field selector. They come from the collection's shared list.
func listRemovalEvents(ctx context.Context, lists *eventLists, namespace, kindSelector string) ([]traceEvent, error) {
	selector, err := fields.ParseSelector(kindSelector)
	if err != nil {
		return nil, err
	}
	list := lists.covering(ctx, namespace)
	object := fields.Set{}
	var found []traceEvent
	for _, t := range list.removals[namespace] {
		object["involvedObject.kind"] = t.Event.InvolvedObject.Kind
		if selector.Matches(object) {
			found = append(found, t)
		}
	}
	return found, cmp.Or(list.err, list.removalsErr)
}

const nonNodeSelector = "involvedObject.kind!=Node,involvedObject.kind!=NodeClaim"

// listPodRemovalEvents returns the pod and workload events in a namespace that can show who removed a pod.
// An error is recorded in the snapshot, not returned.
func (c *collector) listPodRemovalEvents(ctx context.Context, namespace string) []traceEvent {
	all, err := listRemovalEvents(ctx, c.events, namespace, nonNodeSelector)
	if err != nil && c.firstTime("gap of the traces in "+namespace) {
		c.recordGap("cluster/events.json", err, "list events in namespace "+namespace)
	}
	return all
}

// storeMatchingEvents stores in the snapshot the events for which wanted returns true.
func (c *collector) storeMatchingEvents(events []traceEvent, wanted func(traceEvent) bool) {
	var found []*corev1.Event
	for _, t := range events {
		if wanted(t) {
			found = append(found, t.Event)
		}
	}
	c.storeFoundEvents("", found, own, nil)
}

// readPDBsAndVPAs reads, in the background, the PodDisruptionBudgets in the namespaces of the removed pods, and the VerticalPodAutoscalers
// if a VPA evicted a pod. A fix for an eviction edits these objects or must not conflict with them.
func (c *collector) readPDBsAndVPAs(ctx context.Context, events []traceEvent, removedPods map[string]bool) {
	for _, t := range events {
		if !removedPods[t.PodName()] || c.objectsOnly {
			continue
		}
		if !c.readsRemoval { // the scale-down collector lists those of all namespaces
			c.readNamespacePolicy(ctx, pdbs, t.podKey().Namespace)
		}
		if t.Actor == trace.VPA {
			c.listVPAs(ctx, t.podKey().Namespace, "", false)
		}
	}
}

// readPreemptor finds the preempting pod among a node's pods and stores it, because the preemption event gives only its UID.
func (c *collector) readPreemptor(ctx context.Context, node string, uid types.UID) {
	if !c.firstTime("preemptor " + string(uid)) {
		return
	}
	_ = c.client.api.Each(ctx, "/api/v1/pods", url.Values{"fieldSelector": {fields.OneTermEqualSelector("spec.nodeName", node).String()}}, apiclient.WholeObjects, func(l apiclient.ListItem) error {
		var pod metav1.PartialObjectMetadata
		if l.Decode(&pod) != nil || pod.UID != uid {
			return nil
		}
		object, key, err := redact(l.Data, "pods", ofNode)
		if err == nil {
			c.store.putAll("pods", map[string]item{key: {object, ofNode}})
		}
		return err
	})
}
