package collect

import (
	"context"
	"net/url"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
)

// events reads the events of one object. Node events are in the default namespace.
func (c *collector) events(ctx context.Context, namespace, kind, name string) {
	query := url.Values{"fieldSelector": {fields.Set{"involvedObject.kind": kind, "involvedObject.name": name}.AsSelector().String()}}
	switch err := c.list(ctx, "events", "/api/v1/namespaces/"+url.PathEscape(namespace)+"/events", query, own); {
	case err != nil && kind == "Node":
		c.nodeGap(name, "cluster/events.json", err, "list events in namespace "+namespace)
	case err != nil:
		c.gap("cluster/events.json", err, "list events in namespace "+namespace)
	}
}

// podEvents reads a pod's events, and after FailedAttachVolume the other users of its volumes.
func (c *collector) podEvents(ctx context.Context, name types.NamespacedName) {
	c.events(ctx, name.Namespace, "Pod", name.Name)
	c.followEvents(ctx, name)
}

// eventsOnce reads a pod's events once per run. Concurrent callers wait for that read.
func (c *collector) eventsOnce(ctx context.Context, name types.NamespacedName) {
	if segments(name.Namespace, name.Name) == nil {
		read, _ := c.asked.LoadOrStore("events of "+name.String(), sharedRead(func() bool {
			c.events(ctx, name.Namespace, "Pod", name.Name)
			return true
		}))
		read.(func() bool)()
	}
}

// followEvents reads what the events of a pod refer to. The pod must have been read.
func (c *collector) followEvents(ctx context.Context, name types.NamespacedName) {
	if c.hasEvent(name, "FailedAttachVolume") {
		c.volumeHolders(ctx, name)
	}
}
