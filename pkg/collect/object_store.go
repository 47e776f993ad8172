package collect

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// objectStore holds the redacted API objects of a collection until they are written to the snapshot. It is safe for concurrent use.
type objectStore struct {
	mu    sync.Mutex
	lists map[string]map[string]item // by resource, then by namespace/name
	// complete has each resource that was listed cluster-wide, and whether that list succeeded.
	complete map[string]bool
}

func newObjectStore() *objectStore {
	return &objectStore{lists: map[string]map[string]item{}, complete: map[string]bool{}}
}

// putAll stores the items of a list, and creates the resource's list even if there are none. An item replaces a stored one only if its rank
// is higher, or if it is an event of the same rank that has occurred at least as often.
func (s *objectStore) putAll(resource string, items map[string]item) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.lists[resource]
	if list == nil {
		list = map[string]item{}
		s.lists[resource] = list
	}
	for key, newer := range items {
		known, isKnown := list[key]
		// A repeated event keeps its name, and only the later reading has its new count and time. Readings can arrive in any order.
		repeated := resource == "events" && isKnown && known.rank == newer.rank && occurrences(newer.object) >= occurrences(known.object)
		if !isKnown || known.rank < newer.rank || repeated {
			list[key] = newer
		}
	}
}

// occurrences returns the count of an event, or 0 if it has none.
func occurrences(eventJSON []byte) int {
	var event struct {
		Count  int
		Series struct{ Count int }
	}
	_ = json.Unmarshal(eventJSON, &event)
	return max(event.Count, event.Series.Count)
}

// markRead records that a resource was read, so that its list is empty rather than missing.
func (s *objectStore) markRead(resource string) { s.putAll(resource, nil) }

// putRedacted stores an object that needs no redaction.
func (s *objectStore) putRedacted(resource, key string, object json.RawMessage) {
	s.putAll(resource, map[string]item{key: {object, own}})
}

// redactAndPut redacts an object and stores it.
func (s *objectStore) redactAndPut(resource string, data []byte) error {
	return s.putRequested(resource, types.NamespacedName{}, data)
}

// putRequested redacts and stores the response to a request for one object. It rejects any other object, which would silently leave the
// requested one out of the report.
func (s *objectStore) putRequested(resource string, requested types.NamespacedName, data []byte) error {
	object, key, err := redact(data, resource, own)
	if err != nil {
		return fmt.Errorf("an item of %s: %w", resource, err)
	}
	if requested.Name != "" && key != requested.String() {
		return fmt.Errorf("requested %q of %s, but the API server returned %q", requested.Name, resource, key)
	}
	s.putRedacted(resource, key, object)
	return nil
}

// update calls change on a stored item while holding the lock. It does nothing if there is no such item.
func (s *objectStore) update(resource string, name types.NamespacedName, change func(*item)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if stored, ok := s.lists[resource][name.String()]; ok {
		change(&stored)
		s.lists[resource][name.String()] = stored
	}
}

// object returns the JSON of an object, however much of it was kept, or nil.
func (s *objectStore) object(resource string, name types.NamespacedName) json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lists[resource][name.String()].object
}

// fullObject returns the JSON of an object that was read in full, or nil.
func (s *objectStore) fullObject(resource string, name types.NamespacedName) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if stored := s.lists[resource][name.String()]; stored.rank == own {
		return stored.object
	}
	return nil
}

// all yields the items of a resource by namespace/name, in no order. The store is locked meanwhile, so the loop must not call it.
func (s *objectStore) all(resource string) iter.Seq2[string, item] {
	return func(yield func(string, item) bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		maps.All(s.lists[resource])(yield)
	}
}

// inNamespace returns the objects of a resource in a namespace, by namespace/name.
func (s *objectStore) inNamespace(resource, namespace string) map[string]json.RawMessage {
	objects := map[string]json.RawMessage{}
	for key, stored := range s.all(resource) {
		if strings.HasPrefix(key, namespace+"/") {
			objects[key] = stored.object
		}
	}
	return objects
}

// anyContains reports whether the JSON of any object of a resource contains the text.
func (s *objectStore) anyContains(resource, text string) bool {
	for _, stored := range s.all(resource) {
		if bytes.Contains(stored.object, []byte(text)) {
			return true
		}
	}
	return false
}

// setComplete records that a resource was listed cluster-wide, and whether that succeeded.
func (s *objectStore) setComplete(resource string, succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.complete[resource] = succeeded
}

func (s *objectStore) isComplete(resource string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.complete[resource]
}

// writeTo adds the lists to a snapshot, without debug pods, and marks those that have only a part of their resource.
func (s *objectStore) writeTo(builder *snapshot.Builder) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.lists["pods"], func(_ string, pod item) bool { return isNodePod(pod.object) })
	for resource, items := range s.lists {
		file := "cluster/" + resource + ".json"
		if err := builder.Add(file, encodeList(items)); err != nil {
			return err
		}
		if _, listed := s.complete[resource]; !listed { // otherwise the list is complete, or already has a gap
			builder.Gap(partialListGap(file))
		}
	}
	return nil
}

func partialListGap(file string) snapshot.Gap {
	return snapshot.Gap{Path: file, Reason: snapshot.ReasonRefused, Detail: "only the objects related to the selected pods and nodes"}
}
