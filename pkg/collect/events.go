package collect

import (
	"context"
	"encoding/json"
	"net/url"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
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
func (c *collector) readMatchingEvents(ctx context.Context, namespace string, wanted func(*corev1.Event) bool) {
	events, err := c.events.matching(ctx, namespace, wanted)
	if err == nil {
		err = storeEvents(c.store, events, own)
	}
	if err != nil {
		c.recordGap(eventsFile, err, permissionToListEvents(namespace))
	}
}

// storeFoundEvents stores the events that a list yielded, even if it then failed with listErr, and records that failure.
func (c *collector) storeFoundEvents(namespace string, events []*corev1.Event, itemRank rank, listErr error) {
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
func (c *collector) readObjectEvents(ctx context.Context, namespace, kind, name string) {
	object := workload.Subject{Kind: kind, Namespace: namespace, Name: name}
	if c.events.needs.bySelector {
		c.readEventsBySelector(ctx, object)
		return
	}
	events, err := c.events.forObject(ctx, object)
	if err == nil {
		err = storeEvents(c.store, events, own)
	}
	c.recordObjectEventsGap(object, err)
}

// readEventsBySelector reads the present events of one object with a request of its own.
func (c *collector) readEventsBySelector(ctx context.Context, object workload.Subject) {
	selector := fields.AndSelectors(fields.OneTermEqualSelector("involvedObject.kind", object.Kind), fields.OneTermEqualSelector("involvedObject.name", object.Name))
	err := c.list(apiclient.WithCostlyPolicy(ctx), "events", eventsPath(object.Namespace), url.Values{"fieldSelector": {selector.String()}}, own)
	c.recordObjectEventsGap(object, err)
}

// recordObjectEventsGap records why the events of an object could not be read, unless err is nil.
func (c *collector) recordObjectEventsGap(object workload.Subject, err error) {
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
func (c *collector) readPodEvents(ctx context.Context, name types.NamespacedName) {
	c.readObjectEvents(ctx, name.Namespace, "Pod", name.Name)
	c.readAttachConflicts(ctx, name)
}

// readPodEventsOnce reads a pod's events once per run. Concurrent callers wait for that read.
func (c *collector) readPodEventsOnce(ctx context.Context, name types.NamespacedName) {
	if apiclient.ValidatePathSegments(name.Namespace, name.Name) == nil {
		read, _ := c.asked.LoadOrStore("events of "+name.String(), onceValue(func() bool {
			c.readObjectEvents(ctx, name.Namespace, "Pod", name.Name)
			return true
		}))
		read.(func() bool)()
	}
}

// readAttachConflicts reads the other users of a pod's volumes if it has a FailedAttachVolume event. The pod and its events must have been
// read.
func (c *collector) readAttachConflicts(ctx context.Context, name types.NamespacedName) {
	if hasEvent(c.store, name, "FailedAttachVolume") {
		c.readVolumeHolders(ctx, name)
	}
}

// readDebugPodEvents reads the events of earlier debug pods.
func (c *collector) readDebugPodEvents(ctx context.Context) {
	events, err := c.events.matching(ctx, "", func(event *corev1.Event) bool { return event.InvolvedObject.FieldPath == debugContainerPath })
	if err == nil {
		_ = storeEvents(c.store, events, own)
	}
}

// startEventLists lists, in the background, the events of the namespaces of a selection or scan, so that they arrive with the pods.
// A failure counts only if a reader needs the list.
func (c *collector) startEventLists(ctx context.Context) {
	for namespace := range c.events.needs.podNamespaces {
		if namespace == "" || apiclient.ValidatePathSegments(namespace) == nil {
			c.work.Go(func() { c.events.covering(apiclient.WithoutObserver(ctx), namespace) })
		}
	}
}

// readScannedEvents stores the events of a namespace, or of all namespaces, that are about nodes or the given pods.
func (c *collector) readScannedEvents(ctx context.Context, namespace string, pods map[types.NamespacedName]bool) {
	events, err := c.events.matching(ctx, namespace, func(event *corev1.Event) bool {
		object := event.InvolvedObject
		aboutPod := object.Kind == "Pod" && pods[types.NamespacedName{Namespace: object.Namespace, Name: object.Name}]
		return aboutPod || object.Kind == "Node"
	})
	c.storeFoundEvents(namespace, events, own, err)
}
