package diff

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// compareWithBase records how the edits change a simulated object or a NodeClass, relative to the base revision.
func (d *differ) compareWithBase(object *definitions, edits []revision.Pair) error {
	for _, edit := range edits {
		if err := d.checkFields(object, edit); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(edits, isRelevantChange) {
		d.addListed(object, report.ObjectChanged, edits[0].Keys)
		return nil
	}
	stored, unread := d.cluster.get(object.Object)
	edit, decided := d.definitionFor(stored, object.pairs)
	if !decided {
		edit = edits[0]
	}
	if edit.Unchanged() {
		d.Notes = append(d.Notes, fmt.Sprintf("%s changes only in a definition that this cluster does not run.", object))
		return nil
	}
	d.addListed(object, actionOf(edit), edit.Keys)
	switch {
	case object.place.unknown != "":
		d.addUnchecked(object.String(), report.ConsequenceUnknown, object.place.unknown)
	case !decided:
		d.addUnchecked(object.String(), report.ConsequenceUnknown, "the files define it in several ways; pass only the directory of this cluster")
	case edit.Base == nil:
		d.applyManifest(object, edit.Head, stored, unread)
	case edit.Head == nil && d.newUnreadInput != "":
		d.addUnchecked(object.String(), report.ConsequenceUnrendered, "it is deleted, unless it has moved into "+d.newUnreadInput)
	case edit.Head == nil:
		d.applyDeletion(object, edit.Base, stored, unread)
	default:
		d.applyEdit(object, edit, stored, unread)
	}
	return nil
}

func actionOf(pair revision.Pair) report.ObjectAction {
	switch {
	case pair.Base == nil:
		return report.ObjectAdded
	case pair.Head == nil:
		return report.ObjectDeleted
	}
	return report.ObjectChanged
}

// isRelevantChange reports whether a pair adds or deletes an object, or changes a field that the simulation or the rules read.
func isRelevantChange(pair revision.Pair) bool {
	return pair.Base == nil || pair.Head == nil || len(relevantChanges(pair.Base.Kind, fieldsOf(pair.Base), fieldsOf(pair.Head))) > 0
}

// definitionFor returns the pair that applies to this cluster: the only one, or one whose base matches the stored object. decided is false
// if several pairs could apply and their heads differ.
func (d *differ) definitionFor(stored map[string]any, pairs []revision.Pair) (definition revision.Pair, decided bool) {
	if len(pairs) == 1 {
		return pairs[0], true
	}
	candidates := slices.DeleteFunc(slices.Clone(pairs), func(pair revision.Pair) bool {
		if stored == nil || pair.Base == nil {
			return true
		}
		return len(d.cluster.changesBy(pair.Base.Ref(), stored, revision.FillUnknown(fieldsOf(pair.Base), stored))) > 0
	})
	if len(candidates) == 0 {
		candidates = pairs
	}
	first := candidates[0]
	disagrees := func(other revision.Pair) bool {
		bothDeleted := first.Head == nil && other.Head == nil
		return !bothDeleted && isRelevantChange(revision.Pair{Base: first.Head, Head: other.Head})
	}
	return first, !slices.ContainsFunc(candidates[1:], disagrees)
}

// compareWithCluster records how a manifest changes a simulated object or a NodeClass in the cluster. It is used if there is no base
// revision.
func (d *differ) compareWithCluster(object *definitions, head *revision.Manifest) error {
	if err := d.checkFields(object, revision.Pair{Head: head}); err != nil {
		return err
	}
	if object.place.unknown != "" {
		d.addUnchecked(object.String(), report.ConsequenceUnknown, object.place.unknown)
		return nil
	}
	stored, unread := d.cluster.get(object.Object)
	d.applyManifest(object, head, stored, unread)
	switch after := revision.FillUnknown(fieldsOf(head), stored); {
	case unread:
		d.addListed(object, report.ObjectApplied, nil)
	case stored == nil:
		d.addListed(object, report.ObjectAdded, nil)
	default:
		if keys := append(d.keysAgainstCluster(object, stored, after), changedImages(stored, after)...); len(keys) > 0 {
			d.addListed(object, report.ObjectChanged, keys)
			if head.Resource.ForceNew {
				d.addUnchecked(object.String(), report.ConsequenceUnknown, forceNewReason)
			}
		}
	}
	return nil
}

// keysAgainstCluster returns the relevant fields in which a manifest differs from the cluster's object. It ignores spec.replicas if the
// manifest omits it or an HPA scales the workload.
func (d *differ) keysAgainstCluster(object *definitions, stored, after map[string]any) []revision.Key {
	return slices.DeleteFunc(d.cluster.changesBy(object.Object, stored, after), func(key revision.Key) bool {
		isReplicas := hasTemplate(object.Kind) && slices.Equal(key.Path, revision.Path{"spec", "replicas"})
		return isReplicas && (key.New == nil || d.cluster.isAutoscaled(object.Object))
	})
}

// applyManifest records a change that replaces the cluster's object with the manifest, unless the two are equal in all relevant fields.
func (d *differ) applyManifest(object *definitions, head *revision.Manifest, stored map[string]any, unread bool) {
	fields := fieldsOf(head)
	isNewClass := object.role == revision.NodeClass && stored == nil // its values do not affect the verdict
	hasUnresolved := !isNewClass && !d.checkResolved(object, stored, fields)
	if hasUnresolved && stored == nil {
		return // there is no stored object to take the unresolved values from
	}
	change := Change{Object: object.Object, Manifest: head, Before: stored, After: revision.FillUnknown(fields, stored), Unread: unread}
	if stored != nil {
		change.Keys = d.keysAgainstCluster(object, stored, change.After)
		if len(change.Keys) == 0 {
			return
		}
		if hasTemplate(object.Kind) && d.cluster.isAutoscaled(object.Object) {
			delete(revision.MapAt(change.After, "spec"), "replicas") // the HPA sets them
		}
	}
	d.addChange(object, change)
}

// applyEdit applies the difference between the two revisions to the cluster's object.
func (d *differ) applyEdit(object *definitions, edit revision.Pair, stored map[string]any, unread bool) {
	base := fieldsOf(edit.Base)
	head := fieldsOf(edit.Head)
	before := stored
	if stored == nil {
		if isCreated := !unread && object.Kind != "Job"; isCreated { // a Job may be missing only because it has finished
			d.Notes = append(d.Notes, fmt.Sprintf("%s is not in the cluster, so it is checked as a new object.", object))
			d.applyManifest(object, edit.Head, nil, false)
			return
		}
		before = revision.FillUnknown(base, nil) // the base revision stands in for the cluster's object
	}
	merged := revision.Merge(base, head, before)
	d.checkResolved(object, before, merged)
	d.addChange(object, Change{Object: object.Object, Manifest: edit.Head, Before: before, After: revision.FillUnknown(merged, before), Unread: unread,
		Keys: relevantChanges(object.Kind, base, head)})
}

// applyDeletion removes an object that only the base revision has.
func (d *differ) applyDeletion(object *definitions, base *revision.Manifest, stored map[string]any, unread bool) {
	if stored == nil && !unread {
		return
	}
	if stored == nil {
		stored = revision.FillUnknown(fieldsOf(base), nil)
	}
	d.addChange(object, Change{Object: object.Object, Manifest: base, Before: stored, Unread: unread})
}

func (d *differ) addChange(object *definitions, change Change) {
	d.namespaces.recordAssumption(object.Object, object.place)
	change.PoolRules = d.cluster.poolRules(object.Object)
	d.Changes = append(d.Changes, change)
}

// checkResolved reports whether all relevant values that differ from the cluster's are resolved. If a variable or expression sets one, it
// records the object as unchecked.
func (d *differ) checkResolved(object *definitions, stored, after map[string]any) bool {
	if !revision.IsUnknown(after) {
		return true
	}
	var unknown []string
	for _, key := range relevantChanges(object.Kind, stored, after) {
		if key.IsUnknown() {
			unknown = append(unknown, key.Path.String())
		}
	}
	if len(unknown) == 0 {
		return true
	}
	advice := "pass the rendered files"
	if d.request.Base == nil {
		advice = "pass --base, or the rendered files"
	}
	why := fmt.Sprintf("a variable or expression sets %s", check.JoinFirstFew(unknown))
	d.addUnchecked(object.String(), report.ConsequenceUnknown, why+riskByRole[object.role]+"; "+advice)
	return false
}

// riskByRole has a clause that is appended to the reason why an object was not checked.
var riskByRole = map[revision.Role]string{revision.NodeClass: ", and a change can replace every node that uses it"}
