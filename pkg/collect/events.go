package collect

import (
	"context"
	"net/url"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
)

// events reads those about one object. Events about nodes are in the namespace
// default.
func (c *collector) events(ctx context.Context, namespace, kind, name string) {
	query := url.Values{"fieldSelector": {fields.Set{"involvedObject.kind": kind, "involvedObject.name": name}.AsSelector().String()}}
	if err := c.list(ctx, "events", "/api/v1/namespaces/"+url.PathEscape(namespace)+"/events", query, own); err != nil {
		c.gap("cluster/events.json", err, "list events in namespace "+namespace)
	}
}

// podEvents reads a pod's events, and after FailedAttachVolume the other users of its volumes.
func (c *collector) podEvents(ctx context.Context, name types.NamespacedName) {
	c.events(ctx, name.Namespace, "Pod", name.Name)
	if c.hasEvent(name, "FailedAttachVolume") {
		c.volumeHolders(ctx, name)
	}
}
