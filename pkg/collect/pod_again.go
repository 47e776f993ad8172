package collect

import (
	"context"
	"encoding/json"
	"net/url"
	"sync"

	"k8s.io/apimachinery/pkg/types"
)

// readPodsAgain replaces the pods that were asked for on a node with their present state. Reading the node's files takes seconds, in
// which a container can be killed. If a pod is gone, replaced or cannot be read, its first reading stands.
func (c *collector) readPodsAgain(ctx context.Context, node string) {
	var each sync.WaitGroup
	for _, name := range c.nodes.subjects.on(node) {
		each.Go(func() {
			data, err := c.client.get(ctx, "/api/v1/namespaces/"+url.PathEscape(name.Namespace)+"/pods/"+url.PathEscape(name.Name), nil)
			if err == nil && c.replacePod(name, data) {
				c.podEvents(ctx, name)
			}
		})
	}
	each.Wait()
}

// replacePod keeps a newer reading of a pod, and reports whether its status has changed.
func (c *collector) replacePod(name types.NamespacedName, data []byte) bool {
	object, key, err := redact(data, "pods", own)
	if err != nil || key != name.String() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var before, now struct {
		Metadata struct{ UID types.UID }
		Status   json.RawMessage
	}
	if json.Unmarshal(c.lists["pods"][key].object, &before) != nil || json.Unmarshal(object, &now) != nil {
		return false
	}
	if before.Metadata.UID != now.Metadata.UID || string(before.Status) == string(now.Status) {
		return false
	}
	c.lists["pods"][key] = item{object, own}
	return true
}
