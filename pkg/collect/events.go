package collect

import (
	"context"
	"encoding/json"
	"net/url"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const eventsFile = "cluster/events.json"

// storeEvents stores events in the snapshot, which then has a list of events even if there are none.
func storeEvents(store *objectStore, events []*corev1.Event, itemRank rank) error {
	items := make(map[string]item, len(events))
	for _, event := range events {
		data, err := json.Marshal(event)
		if err != nil {
			return err
		}
		object, key, err := redact(data, "events", itemRank)
		if err != nil {
			return err
		}
		items[key] = item{object, itemRank}
	}
	store.putAll("events", items)
	return nil
}

// readMatchingEvents stores the events of a namespace, or of all namespaces if it is "", for which wanted returns true.
func readMatchingEvents(ctx context.Context, c *collector, namespace string, wanted func(*corev1.Event) bool) {
	events, err := c.events.matching(ctx, namespace, wanted)
	if err == nil {
		err = storeEvents(c.store, events, own)
	}
	if err != nil {
		c.recordGap(eventsFile, err, permissionToListEvents(namespace))
	}
}

// storeFoundEvents stores the events that a list yielded, even if it then failed with listErr, and records that failure.
func storeFoundEvents(c *collector, namespace string, events []*corev1.Event, itemRank rank, listErr error) {
	if len(events) > 0 {
		if err := storeEvents(c.store, events, itemRank); err != nil {
			c.recordGap(eventsFile, err, permissionToListEvents(namespace))
		}
	}
	if listErr != nil {
		c.recordGap(eventsFile, listErr, permissionToListEvents(namespace))
	}
}

// ofKind returns a filter for the events of objects of a kind.
func ofKind(kind string) func(*corev1.Event) bool {
	return func(event *corev1.Event) bool { return event.InvolvedObject.Kind == kind }
}

// fromSource returns a filter for the events that a component reported.
func fromSource(component string) func(*corev1.Event) bool {
	return func(event *corev1.Event) bool { return eventSource(event) == component }
}

// readObjectEvents reads the events of one object. Node events are in the default namespace.
func readObjectEvents(ctx context.Context, c *collector, namespace, kind, name string) {
	object := workload.Subject{Kind: kind, Namespace: namespace, Name: name}
	if c.events.needs.bySelector {
		readEventsBySelector(ctx, c, object)
		return
	}
	events, err := c.events.forObject(ctx, object)
	if err == nil {
		err = storeEvents(c.store, events, own)
	}
	recordObjectEventsGap(c, object, err)
}

// readEventsBySelector reads the present events of one object with a request of its own.
func readEventsBySelector(ctx context.Context, c *collector, object workload.Subject) {
	selector := fields.AndSelectors(fields.OneTermEqualSelector("involvedObject.kind", object.Kind), fields.OneTermEqualSelector("involvedObject.name", object.Name))
	err := c.list(withCostlyPolicy(ctx), "events", eventsPath(object.Namespace), url.Values{"fieldSelector": {selector.String()}}, own)
	recordObjectEventsGap(c, object, err)
}

// recordObjectEventsGap records why the events of an object could not be read, unless err is nil.
func recordObjectEventsGap(c *collector, object workload.Subject, err error) {
	if err == nil {
		return
	}
	if object.Kind == "Node" {
		c.recordNodeGap(object.Name, eventsFile, err, permissionToListEvents(object.Namespace))
		return
	}
	c.recordGap(eventsFile, err, permissionToListEvents(object.Namespace))
}

// readPodEvents reads a pod's events. If one is FailedAttachVolume, it also reads the other users of the pod's volumes.
func readPodEvents(ctx context.Context, c *collector, name types.NamespacedName) {
	readObjectEvents(ctx, c, name.Namespace, "Pod", name.Name)
	readAttachConflicts(ctx, c, name)
}

// readPodEventsOnce reads a pod's events once per run. Concurrent callers wait for that read.
func readPodEventsOnce(ctx context.Context, c *collector, name types.NamespacedName) {
	if validatePathSegments(name.Namespace, name.Name) == nil {
		read, _ := c.asked.LoadOrStore("events of "+name.String(), onceValue(func() bool {
			readObjectEvents(ctx, c, name.Namespace, "Pod", name.Name)
			return true
		}))
		read.(func() bool)()
	}
}

// readAttachConflicts reads the other users of a pod's volumes if it has a FailedAttachVolume event. The pod and its events must have been
// read.
func readAttachConflicts(ctx context.Context, c *collector, name types.NamespacedName) {
	if hasEvent(c.store, name, "FailedAttachVolume") {
		readVolumeHolders(ctx, c, name)
	}
}

// readDebugPodEvents reads the events of earlier debug pods. They only add detail, so a failure leaves no gap.
func readDebugPodEvents(ctx context.Context, c *collector) {
	events, err := c.events.matching(ctx, "", func(event *corev1.Event) bool { return event.InvolvedObject.FieldPath == debugContainerPath })
	if err == nil {
		_ = storeEvents(c.store, events, own)
	}
}

// startEventLists lists, in the background, the events of the namespaces of a selection or scan, so that they arrive with the pods.
// Their readers record a failure.
func startEventLists(ctx context.Context, c *collector) {
	for namespace := range c.events.needs.podNamespaces {
		if namespace == "" || validatePathSegments(namespace) == nil {
			c.work.Go(func() { c.events.covering(ctx, namespace) })
		}
	}
}

// readScannedEvents stores the events of a namespace, or of all namespaces, that are about nodes or the given pods.
func readScannedEvents(ctx context.Context, c *collector, namespace string, pods map[types.NamespacedName]bool) {
	events, err := c.events.matching(ctx, namespace, func(event *corev1.Event) bool {
		object := event.InvolvedObject
		aboutPod := object.Kind == "Pod" && pods[types.NamespacedName{Namespace: object.Namespace, Name: object.Name}]
		return aboutPod || object.Kind == "Node"
	})
	storeFoundEvents(c, namespace, events, own, err)
}
