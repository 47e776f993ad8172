package collect

import (
	"context"
	"net/url"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
)

// readObjectEvents reads the events of one object. Node events are in the default namespace.
func (c *collector) readObjectEvents(ctx context.Context, namespace, kind, name string) {
	query := url.Values{"fieldSelector": {fields.Set{"involvedObject.kind": kind, "involvedObject.name": name}.AsSelector().String()}}
	switch err := c.list(ctx, "events", "/api/v1/namespaces/"+url.PathEscape(namespace)+"/events", query, own); {
	case err != nil && kind == "Node":
		c.recordNodeGap(name, "cluster/events.json", err, "list events in namespace "+namespace)
	case err != nil:
		c.recordGap("cluster/events.json", err, "list events in namespace "+namespace)
	}
}

// readPodEvents reads a pod's events. If one is FailedAttachVolume, it also reads the other users of the pod's volumes.
func (c *collector) readPodEvents(ctx context.Context, name types.NamespacedName) {
	c.readObjectEvents(ctx, name.Namespace, "Pod", name.Name)
	c.readAttachConflicts(ctx, name)
}

// readPodEventsOnce reads a pod's events once per run. Concurrent callers wait for that read.
func (c *collector) readPodEventsOnce(ctx context.Context, name types.NamespacedName) {
	if validatePathSegments(name.Namespace, name.Name) == nil {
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
	if c.hasEvent(name, "FailedAttachVolume") {
		c.readVolumeHolders(ctx, name)
	}
}
