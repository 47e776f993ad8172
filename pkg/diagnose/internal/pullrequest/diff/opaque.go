package diff

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file compares what is not simulated: releases, operators' resources, and inputs that were not read. Only their keys are known.

// opaqueChange is what the files do to an object that is not simulated.
type opaqueChange struct {
	action   report.ObjectAction
	keys     []revision.Key
	manifest *revision.Manifest
}

// opaqueChanges returns the changes to an object that is not simulated. It merges edits with the same action, because the overlays of
// several clusters often repeat an edit.
func (d *differ) opaqueChanges(object *definitions, edits []revision.Pair) (changes []opaqueChange) {
	for _, edit := range edits {
		change := opaqueChange{action: actionOf(edit), keys: edit.Keys, manifest: edit.Latest()}
		if edit.Base == nil {
			change.action, change.keys = d.compareOpaqueWithCluster(object, edit.Head)
		}
		if change.action == report.ObjectChanged && len(change.keys) == 0 {
			continue
		}
		earlier := slices.IndexFunc(changes, func(other opaqueChange) bool { return other.action == change.action })
		if earlier < 0 {
			changes = append(changes, change)
		} else {
			changes[earlier].keys = unionOfKeys(changes[earlier].keys, change.keys)
		}
	}
	return changes
}

// unionOfKeys returns the keys of both lists without duplicates. Keys with the same path but different values are both kept.
func unionOfKeys(first, second []revision.Key) (union []revision.Key) {
	seen := map[string]bool{}
	for _, key := range slices.Concat(first, second) {
		if text := string(revision.Encode(key)); !seen[text] {
			seen[text] = true
			union = append(union, key)
		}
	}
	return union
}

// addOpaque lists a changed object that is not simulated, and records it as unchecked unless the change is known to be harmless.
func (d *differ) addOpaque(object *definitions, change opaqueChange) {
	d.addListed(object, change.action, change.keys)
	d.Listed[len(d.Listed)-1].NotRendered = object.role == revision.Unrendered
	isOperatorResource := object.role == revision.Unrendered && change.manifest.Advice == ""
	if isOperatorResource && change.action == report.ObjectDeleted {
		return // this only removes pods
	}
	gap := gapOfObject(object, change)
	if reason := gap.reason(change.action, change.keys); reason != "" {
		d.addUnchecked(object.String(), gap.kind, reason+"; "+gap.advice)
	}
}

// opaqueGap says which keys of something that is not simulated count as unchecked, and how they are reported.
type opaqueGap struct {
	kind   report.ConsequenceKind
	counts func(revision.Key) bool
	advice string
}

var nodeGroupGap = opaqueGap{report.ConsequenceUnknown, mayChangeNodes, "node groups and cluster versions are not simulated, and a change can replace nodes"}

func gapOfObject(object *definitions, change opaqueChange) opaqueGap {
	switch manifest := change.manifest; {
	case manifest.DefinesNodes():
		return nodeGroupGap
	case slices.ContainsFunc(change.keys, manifest.MovesSource):
		return opaqueGap{report.ConsequenceUnrendered, manifest.MovesSource, "render what Flux deploys from both revisions, and pass that to -f and --base"}
	case object.Kind == "Namespace":
		return opaqueGap{report.ConsequenceUnknown, changesAdmission, "what admission adds to its pods is not simulated"}
	case object.role == revision.Unmodelled:
		return opaqueGap{report.ConsequenceUnknown, mayChangePods, "this kind is not simulated"}
	}
	return opaqueGap{report.ConsequenceUnrendered, mayChangePods, cmp.Or(change.manifest.Advice, "its operator makes the pods")}
}

func gapOfInput(input *revision.Unread) opaqueGap {
	if input.DefinesNodes {
		return nodeGroupGap
	}
	if input.Address.IsModule() {
		return opaqueGap{report.ConsequenceUnrendered, mayChangeModule, input.Advice}
	}
	return opaqueGap{report.ConsequenceUnrendered, mayChangePods, input.Advice}
}

// reason returns a phrase that says why a change is not known to be harmless, such as "it is new". It returns "" for a harmless change.
func (g opaqueGap) reason(action report.ObjectAction, keys []revision.Key) string {
	switch action {
	case report.ObjectAdded:
		return "it is new"
	case report.ObjectDeleted:
		return "it is deleted"
	case report.ObjectApplied:
		return "the cluster's object was not read, so only --base shows whether it changed"
	}
	var paths []string
	for _, key := range keys {
		if g.counts(key) {
			paths = append(paths, key.Path.String())
		}
	}
	if len(paths) == 0 {
		return ""
	}
	slices.Sort(paths)
	return "it changes " + check.JoinFirstFew(slices.Compact(paths))
}

// compareOpaqueWithCluster compares the spec of an object that is not simulated, and not in the base revision, with the cluster's. It
// returns the action and the changed keys.
func (d *differ) compareOpaqueWithCluster(object *definitions, head *revision.Manifest) (report.ObjectAction, []revision.Key) {
	stored, unread := d.cluster.get(object.Object)
	hasBase := d.request.Base != nil
	isRelease := head.Advice != "" // an operator's resource has no advice
	switch {
	case hasBase && (stored == nil || isRelease): // the base revision lacks it
		return report.ObjectAdded, nil
	case stored == nil && !unread:
		return report.ObjectAdded, nil
	case stored == nil: // it may or may not exist
		return report.ObjectApplied, nil
	}
	oldSpec := stored["spec"]
	spec := fieldsOf(head)["spec"]
	if isRelease { // a snapshot has only digests of a release's values
		oldSpec = allowlist.Digests(oldSpec)
		spec = allowlist.Digests(spec)
	}
	keys := revision.Compare(map[string]any{"spec": oldSpec}, map[string]any{"spec": spec})
	return report.ObjectChanged, slices.DeleteFunc(keys, func(key revision.Key) bool {
		// A field that only the cluster has may be a default, unless it is among the values or resources.
		mayBeDefault := key.New == nil && object.role == revision.Unrendered && !key.Path.Has("values", "valuesObject", "resources")
		return mayBeDefault || !isCollected(object.Object, key.Path)
	})
}

// compareUnread records each changed input that could not be read or rendered as unchecked, unless its change is harmless. Without a base
// revision, all such inputs count as changed. It returns an error for an input that the change makes invalid.
func (d *differ) compareUnread(changed []revision.UnreadPair) error {
	for _, pair := range changed {
		input := cmp.Or(pair.Head, pair.Base)
		switch {
		case input.Err != nil && pair.Head != nil && pair.Base != nil: // the input is invalid in the base revision too
			d.addUnchecked(input.Name, report.ConsequenceUnknown, input.Advice)
		case input.Err != nil && pair.Head != nil:
			return input.Err
		case d.request.Base == nil && input.OnlyIfChanged:
			continue
		case d.request.Base == nil:
			gap := gapOfInput(input)
			d.addUnchecked(input.Name, gap.kind, gap.advice)
		case pair.Head == nil && input.Err != nil: // the change repairs it, and its objects are compared with the cluster
			continue
		default:
			d.addUnreadChange(pair)
		}
	}
	return nil
}

// addUnreadChange lists an input that was not read and that differs from the base revision. It also records the input as unchecked, unless
// only harmless keys change.
func (d *differ) addUnreadChange(pair revision.UnreadPair) {
	input := cmp.Or(pair.Head, pair.Base)
	action := report.ObjectChanged
	var keys []revision.Key
	switch {
	case pair.Head == nil:
		action = report.ObjectDeleted
		// The original name and advice contain a path in the base revision.
		input = &revision.Unread{Name: mask.Text(input.ID), Advice: "its objects were not read", DefinesNodes: input.DefinesNodes}
	case pair.Base == nil:
		action = report.ObjectAdded
		if !input.OnlyIfChanged && !input.DefinesNodes {
			d.newUnreadInput = input.Name
		}
	default:
		keys = revision.Compare(revision.Decode(pair.Base.Content), revision.Decode(pair.Head.Content))
	}
	listed := describeChange(input.Name, action, keys, func(revision.Key) bool { return false })
	listed.NotRendered = !input.DefinesNodes
	d.Listed = append(d.Listed, listed)
	gap := gapOfInput(input)
	reason := gap.reason(action, keys)
	if action == report.ObjectChanged && (pair.Base.Content == nil || pair.Head.Content == nil) {
		reason = "it changes" // without the content, the changed keys are unknown
	}
	if reason != "" {
		d.addUnchecked(input.Name, gap.kind, reason+"; "+gap.advice)
	}
}
