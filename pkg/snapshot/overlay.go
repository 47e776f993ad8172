package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// ErrNoTarget means that the object of an edit is not in the snapshot.
var ErrNoTarget = errors.New("the object was not read")

// With returns the snapshot as it would be right after the API server accepted the edits. No controller has
// reacted yet: statuses, events and node files are unchanged. Lists that no edit touches are shared with s.
// File and the bundle writers still show the original.
func (s *Snapshot) With(edits ...change.Edit) (*Snapshot, error) {
	overlay := *s
	overlay.derived = &sync.Map{}
	overlay.edited = map[string][]byte{}
	maps.Copy(overlay.edited, s.edited)
	overlay.rawIndexes = map[string]func() *rawIndex{}
	for _, e := range edits {
		if err := overlay.editableListFor(e.Object).apply(e); err != nil {
			return nil, fmt.Errorf("%s: %w", e.Object, err)
		}
		switch e.Kind {
		case "Pod":
			overlay.podsByNode = sync.OnceValue(overlay.indexPods)
			overlay.podsByOwner = sync.OnceValue(overlay.indexOwners)
		case "Node":
			overlay.nodesByName = sync.OnceValue(overlay.indexNodes)
		}
	}
	return &overlay, nil
}

// ObjectJSON returns the JSON of the object that o names. The error is [ErrNoTarget] if the snapshot does not have it.
func (s *Snapshot) ObjectJSON(o change.Object) ([]byte, error) { return s.editableListFor(o).get(o) }

// editableList is a list of objects that is copied when it is changed.
type editableList interface {
	get(change.Object) ([]byte, error)
	apply(change.Edit) error
}

// editableListFor returns the snapshot's list for an object's resource.
func (s *Snapshot) editableListFor(o change.Object) editableList {
	switch o.Resource() {
	case "pods":
		return newTypedList(s, &s.pods)
	case "nodes":
		return newTypedList(s, &s.nodeObjects)
	case "replicasets":
		return newTypedList(s, &s.replicaSets)
	case "deployments":
		return newTypedList(s, &s.deployments)
	case "daemonsets":
		return newTypedList(s, &s.daemonSets)
	case "statefulsets":
		return newTypedList(s, &s.statefulSets)
	case "jobs":
		return newTypedList(s, &s.jobs)
	case "cronjobs":
		return newTypedList(s, &s.cronJobs)
	case "poddisruptionbudgets":
		return newTypedList(s, &s.pdbs)
	case "persistentvolumes":
		return newTypedList(s, &s.volumes)
	case "persistentvolumeclaims":
		return newTypedList(s, &s.claims)
	case "replicationcontrollers":
		return rawList{s, o.Resource(), corev1.ReplicationController{}}
	}
	return rawList{s, o.Resource(), nil}
}

type namedObject[T any] interface {
	*T
	metav1.Object
}

// typedList is one of the lists that the snapshot decodes.
type typedList[T any, P namedObject[T]] struct {
	s    *Snapshot
	read *func() ([]T, error)
}

func newTypedList[T any, P namedObject[T]](s *Snapshot, read *func() ([]T, error)) editableList {
	return typedList[T, P]{s, read}
}

// find returns all items and the index of the object, which is -1 if it is missing. It caches nothing, because an edit replaces the list.
func (l typedList[T, P]) find(o change.Object) ([]T, int, error) {
	items, err := (*l.read)()
	for i := range items {
		if item := P(&items[i]); item.GetName() == o.Name && item.GetNamespace() == o.Namespace {
			return items, i, err
		}
	}
	return items, -1, err
}

// byNameKey is the key of the index of a typedList in [Snapshot.Derived].
type byNameKey[T any] struct{}

func (l typedList[T, P]) get(o change.Object) ([]byte, error) {
	items, err := (*l.read)()
	byName := l.s.Derived(byNameKey[T]{}, func() map[types.NamespacedName]*T {
		byName := make(map[types.NamespacedName]*T, len(items))
		for i := len(items) - 1; i >= 0; i-- { // the first of two with one name wins
			item := P(&items[i])
			byName[types.NamespacedName{Namespace: item.GetNamespace(), Name: item.GetName()}] = &items[i]
		}
		return byName
	})
	item := byName[types.NamespacedName{Namespace: o.Namespace, Name: o.Name}]
	if err != nil || item == nil {
		return nil, errors.Join(ErrNoTarget, err)
	}
	return json.Marshal(item)
}

// apply replaces the snapshot's reader of this list with one that returns an edited copy.
func (l typedList[T, P]) apply(e change.Edit) error {
	items, i, err := l.find(e.Object)
	if err == nil {
		items, err = applyToList(items, i, e, new(T))
	}
	if err == nil {
		*l.read = func() ([]T, error) { return items, nil } //nolint:unparam // the signature of every list
	}
	return err
}

// rawList is a list that the snapshot keeps as JSON, for its callers to decode.
type rawList struct {
	s        *Snapshot
	resource string
	// goType has the merge keys of a kind that gets strategic patches.
	goType any
}

// rawIndex is a rawList split into its items, so that looking up many objects parses the list once.
type rawIndex struct {
	items  []json.RawMessage
	byName map[types.NamespacedName]int
	err    error
}

func (l rawList) buildIndex() *rawIndex {
	data, err := l.s.CustomList(l.resource)
	if err != nil {
		return &rawIndex{err: errors.Join(ErrNoTarget, err)}
	}
	var list struct{ Items []json.RawMessage }
	if err := json.Unmarshal(data, &list); err != nil {
		return &rawIndex{err: err}
	}
	index := &rawIndex{items: list.Items, byName: map[types.NamespacedName]int{}}
	for i, item := range slices.Backward(list.Items) { // the first of two with one name wins
		var named struct{ Metadata types.NamespacedName }
		if json.Unmarshal(item, &named) == nil {
			index.byName[named.Metadata] = i
		}
	}
	return index
}

// find returns all items and the index of the object, which is -1 if it is missing.
func (l rawList) find(o change.Object) ([]json.RawMessage, int, error) {
	l.s.mu.Lock()
	index := l.s.rawIndexes[l.resource]
	if index == nil {
		index = sync.OnceValue(l.buildIndex)
		l.s.rawIndexes[l.resource] = index
	}
	l.s.mu.Unlock()
	i, ok := index().byName[types.NamespacedName{Namespace: o.Namespace, Name: o.Name}]
	if !ok {
		i = -1
	}
	return index().items, i, index().err
}

func (l rawList) get(o change.Object) ([]byte, error) {
	items, i, err := l.find(o)
	if err != nil {
		return nil, err
	}
	if i < 0 {
		return nil, ErrNoTarget
	}
	return items[i], nil
}

// apply stores an edited copy of the list in the snapshot, and drops the list's cached index.
func (l rawList) apply(e change.Edit) error {
	items, i, err := l.find(e.Object)
	if err == nil {
		items, err = applyToList(items, i, e, l.goType)
	}
	if err == nil {
		l.s.edited[l.resource], err = json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
		delete(l.s.rawIndexes, l.resource)
	}
	return err
}

// applyToList returns a copy of items with the edit applied to items[i]. i is -1 if the target is not in the list. goType provides the
// merge keys for a strategic merge patch.
func applyToList[T any](items []T, i int, e change.Edit, goType any) ([]T, error) {
	var item T
	switch {
	case e.Type == change.TypeCreate && i >= 0:
		return nil, errors.New("the object already exists")
	case e.CopyOf != "":
		return nil, errors.New("a copy cannot be created from a redacted object")
	case e.Type == change.TypeCreate:
		err := json.Unmarshal(e.Patch, &item)
		return append(slices.Clip(items), item), err
	case i < 0:
		return nil, ErrNoTarget
	case e.Type == change.TypeDelete:
		return slices.Delete(slices.Clone(items), i, i+1), nil
	}
	data, err := json.Marshal(&items[i])
	if err == nil {
		data, err = e.Apply(data, goType)
	}
	if err == nil {
		err = json.Unmarshal(data, &item)
	}
	if err != nil {
		return nil, err
	}
	items = slices.Clone(items)
	items[i] = item
	return items, nil
}
