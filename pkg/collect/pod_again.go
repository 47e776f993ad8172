package collect

import (
	"context"
	"encoding/json"
	"net/url"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// refreshPods reads the selected pods on a node again, because a container can be killed in the seconds that it takes to read the node's
// files. If a pod is deleted, recreated or unreadable, the first copy is kept.
func (c *collector) refreshPods(ctx context.Context, node string) {
	var each sync.WaitGroup
	for _, name := range c.nodes.subjects.on(node) {
		each.Go(func() {
			data, err := c.client.api.Get(ctx, "/api/v1/namespaces/"+url.PathEscape(name.Namespace)+"/pods/"+url.PathEscape(name.Name), nil)
			if err == nil && replacePod(c.store, name, data) {
				// Read the events again, because the shared list is older than this status.
				c.readEventsBySelector(ctx, workload.Subject{Kind: "Pod", Namespace: name.Namespace, Name: name.Name})
				c.readAttachConflicts(ctx, name)
			}
		})
	}
	each.Wait()
}

// replacePod stores a newer copy of a pod if it has the same UID and a different status, and reports whether it did.
func replacePod(store *objectStore, name types.NamespacedName, data []byte) bool {
	object, key, err := redact(data, "pods", own)
	if err != nil || key != name.String() {
		return false
	}
	replaced := false
	store.update("pods", name, func(stored *item) {
		if hasNewStatus(stored.object, object) {
			*stored = item{object, own}
			replaced = true
		}
	})
	return replaced
}

// hasNewStatus reports whether two copies of a pod have the same UID and different statuses.
func hasNewStatus(storedJSON, freshJSON []byte) bool {
	var stored, fresh struct {
		Metadata struct{ UID types.UID }
		Status   json.RawMessage
	}
	if json.Unmarshal(storedJSON, &stored) != nil || json.Unmarshal(freshJSON, &fresh) != nil {
		return false
	}
	return stored.Metadata.UID == fresh.Metadata.UID && string(stored.Status) != string(fresh.Status)
}
