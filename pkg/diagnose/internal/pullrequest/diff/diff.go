// Package diff finds what the files of plan -f change in a cluster. The other side is the base revision if there is one, and the
// cluster's objects otherwise. An object that is the same on both sides is in no result.
package diff

import (
	"errors"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Diff is what the files change.
type Diff struct {
	// Changes are what the simulation applies. Listed also has the objects whose changes cannot bear on nodes or resources.
	Changes []Change
	Listed  []report.PlanChange
	// Restarted are the workloads whose pod template changes, even if only in an image.
	Restarted []objectref.Object
	// Ignored are the changed objects of kinds that are not checked. Only a base revision shows them.
	Ignored   []string
	Unchecked []report.PlanUnchecked
	Notes     []string
	// Before and After are the files without and with the change, for the rules that need no cluster. Both are nil if nothing changes.
	Before, After []revision.Manifest
}

// Change is an object before and after the files are applied. Neither version has an unresolved value in a field that is compared.
type Change struct {
	objectref.Object
	Manifest *revision.Manifest
	// Before is nil for a new object, and After for a deleted one.
	Before, After map[string]any
	// Unread is set if the cluster's object was not read. Before is then that of the base revision, if any.
	Unread bool
	// Keys are the relevant fields that differ.
	Keys []revision.Key
	// PoolRules default and validate a NodePool. Before and After lack the default reasons of its budgets.
	PoolRules karpenter.Rules
}

type differ struct {
	Diff
	request    *revision.Request
	cluster    *storedObjects
	namespaces *namespaces
	// newUnreadInput names an input that only the head has, and that was not read. A deleted object may have moved into it.
	newUnreadInput string
	// readers are the workloads that read each ConfigMap, by its name. It is nil until it is needed.
	readers map[string][]configMapReader
	// clusterReaders are the workloads that read a changed ConfigMap, and that only the cluster has.
	clusterReaders []revision.Manifest
}

// Of compares the files of a request with its base revision, or else with the cluster.
func Of(request *revision.Request, snap *snapshot.Snapshot, crd PoolCRD) (*Diff, error) {
	var base revision.Tree
	if request.Base != nil {
		base = *request.Base
	}
	pairs := revision.Pairs(base, request.Head)
	cluster := newStoredObjects(snap, crd)
	d := &differ{request: request, cluster: cluster, namespaces: newNamespaces(request, cluster, pairs)}
	for _, name := range request.MissingBases {
		d.addUnchecked("--base "+name, report.ConsequenceUnknown, "it is missing or has no valid object, so no deletion was seen; check the path, and the step that writes it")
	}
	for _, pair := range pairs {
		d.checkReplacement(pair)
	}
	if err := d.compareUnread(revision.ChangedUnread(base, request.Head)); err != nil {
		return nil, err
	}
	for _, object := range d.changedObjects(pairs) {
		if err := d.compareObject(object); err != nil {
			return nil, err
		}
	}
	d.setRevisions(pairs)
	d.Notes = append(d.Notes, d.namespaces.notes()...)
	return &d.Diff, nil
}

// definitions holds the manifests that define one object of the cluster. There are several if the files are for several clusters.
type definitions struct {
	objectref.Object
	role  revision.Role
	pairs []revision.Pair
	place placement
}

// changedObjects groups the pairs by the cluster's object that they define, and returns the groups that have a changed pair.
func (d *differ) changedObjects(pairs []revision.Pair) (objects []*definitions) {
	// The namespaces are not resolved yet, so a change counts for the objects of that kind and name in every namespace.
	changed := map[objectref.Object]bool{}
	for _, pair := range pairs {
		key := identity(pair.Latest().Ref(), "")
		changed[key] = changed[key] || !pair.Unchanged()
	}
	byIdentity := map[objectref.Object]*definitions{}
	for _, pair := range pairs {
		object := pair.Latest().Ref()
		if !changed[identity(object, "")] {
			continue
		}
		role := roleOf(pair)
		place := d.placementOfPair(pair, role)
		object.Namespace = place.namespace
		key := identity(object, object.Namespace)
		if byIdentity[key] == nil {
			byIdentity[key] = &definitions{Object: object, place: place}
			objects = append(objects, byIdentity[key])
		}
		byIdentity[key].role = max(byIdentity[key].role, role)
		byIdentity[key].pairs = append(byIdentity[key].pairs, pair)
	}
	return objects
}

// placementOfPair returns the namespace of a pair's object. An object that is not compared with the cluster keeps the one in its manifest.
func (d *differ) placementOfPair(pair revision.Pair, role revision.Role) placement {
	baseSuffices := role == revision.Unrendered || pair.Latest().DefinesNodes()
	if needsNoCluster := role == revision.Ignored || (baseSuffices && d.request.Base != nil); needsNoCluster {
		return placement{namespace: pair.Latest().Ref().Namespace}
	}
	return d.namespaces.resolve(pair)
}

// identity returns a map key for an object in the given namespace, which is the same for all API versions.
func identity(object objectref.Object, namespace string) objectref.Object {
	return objectref.Object{APIVersion: object.GroupResource().Group, Kind: object.Kind, Namespace: namespace, Name: object.Name}
}

// roleOf returns how the check treats the object of a pair. An operator's custom resource is ignored unless either revision sets resources,
// or the change scales it. A source of Flux and a Namespace count only for some of their keys.
func roleOf(pair revision.Pair) revision.Role {
	role := pair.Latest().Role()
	if role == revision.Ignored && pair.Base != nil {
		role = pair.Base.Role()
	}
	switch {
	case role != revision.Ignored:
		return role
	case slices.ContainsFunc(pair.Keys, isPodCount), slices.ContainsFunc(pair.Keys, pair.Latest().MovesSource):
		return revision.Unrendered
	case pair.Latest().Kind == "Namespace" && slices.ContainsFunc(pair.Keys, changesAdmission):
		return revision.Unmodelled
	}
	return role
}

// isPodCount reports whether a changed key sets the number of replicas or instances in a custom resource.
func isPodCount(key revision.Key) bool {
	_, isNumber := key.New.(float64)
	isCount := key.Path[0] == "spec" && slices.Contains([]string{"replicas", "instances"}, key.Path.Last())
	return isCount && (isNumber || key.IsUnknown())
}

// compareObject compares one object with the base revision, or else with the cluster, and records its changes.
func (d *differ) compareObject(object *definitions) error {
	object.pairs = joinMovedDefinition(object.pairs)
	edits := slices.DeleteFunc(slices.Clone(object.pairs), revision.Pair.Unchanged)
	if len(edits) == 0 {
		return nil
	}
	if suggestion := revision.SuggestKind(object.Kind); suggestion != "" && edits[0].Head != nil {
		return edits[0].Head.Wrap(fmt.Errorf("unknown kind %s: did you mean %s?", object.Kind, suggestion))
	}
	hasBase := d.request.Base != nil
	switch object.role {
	case revision.Ignored:
		if isRead := object.Kind == configMapKind && d.addConfigMap(object, edits[0]); hasBase && !isRead {
			d.Ignored = append(d.Ignored, object.String())
		}
		return nil
	case revision.Unmodelled, revision.Unrendered:
		for _, change := range d.opaqueChanges(object, edits) {
			d.addOpaque(object, change)
		}
		return nil
	}
	if hasBase {
		return d.compareWithBase(object, edits)
	}
	err := duplicateError(object)
	if err == nil {
		return d.compareWithCluster(object, edits[0].Head)
	}
	if slices.ContainsFunc(edits, func(edit revision.Pair) bool { return edit.Head.Synced }) {
		d.addUnchecked(object.String(), report.ConsequenceUnknown, "the synced paths define it in several ways; pass --base")
		return nil
	}
	return err
}

// joinMovedDefinition merges a deleted and an added definition of the same object into one pair. That happens, for example, when a file
// gains the namespace that a tool used to supply.
func joinMovedDefinition(pairs []revision.Pair) []revision.Pair {
	deleted := slices.IndexFunc(pairs, func(pair revision.Pair) bool { return pair.Head == nil })
	added := slices.IndexFunc(pairs, func(pair revision.Pair) bool { return pair.Base == nil })
	if deleted < 0 || added < 0 {
		return pairs
	}
	pairs[added] = revision.NewPair(pairs[deleted].Base, pairs[added].Head)
	return slices.Delete(pairs, deleted, deleted+1)
}

// duplicateError returns an error if the object has no name, or if the files have conflicting definitions of it, because it is then unknown
// which one the cluster gets.
func duplicateError(object *definitions) error {
	first := object.pairs[0].Head
	if object.Name == "" {
		return first.Wrap(errors.New("each object needs a name of its own"))
	}
	for _, pair := range object.pairs[1:] {
		switch other := pair.Head; {
		case object.place.unknown != "": // the definitions may be for different namespaces
			return nil
		case first.Overlay != "" && other.Overlay != "" && first.Overlay != other.Overlay:
			return fmt.Errorf("the overlays %s and %s both have %s %s: name the one for this cluster with -k", first.Overlay, other.Overlay, object.Kind, object.Name)
		case !revision.NewPair(first, other).Unchanged():
			return other.Wrap(errors.New("each object needs a name of its own"))
		}
	}
	return nil
}

func (d *differ) addUnchecked(object string, kind report.ConsequenceKind, why string) {
	d.Unchecked = append(d.Unchecked, report.PlanUnchecked{Object: object, Kind: kind, Why: why})
}
