package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Limits of what a report lists of one object.
const (
	maxKeys       = 20
	maxKeyRunes   = 200
	maxValueRunes = 64
)

// list adds an object to the list of what changed.
func (d *differ) list(object *definitions, action report.ObjectAction, keys []revision.Key) {
	showsValues := func(key revision.Key) bool { return isPlain(object.Object, key) }
	if object.role == revision.Unrendered {
		showsValues = isSizeOrVersion
	}
	d.Listed = append(d.Listed, listing(object.String(), action, keys, showsValues))
}

// listing describes a changed object. Keys that size or place pods come first.
func listing(name string, action report.ObjectAction, keys []revision.Key, showsValues func(revision.Key) bool) report.PlanChange {
	rank := func(key revision.Key) int {
		switch {
		case slices.ContainsFunc(key.Path, sizesPods):
			return 0
		case isHarmless(key):
			return 2
		}
		return 1
	}
	keys = slices.SortedStableFunc(slices.Values(keys), func(left, right revision.Key) int { return cmp.Compare(rank(left), rank(right)) })
	listed := report.PlanChange{Object: name, Action: action, MoreKeys: max(len(keys)-maxKeys, 0)}
	for _, key := range keys[:min(len(keys), maxKeys)] {
		entry := report.PlanKey{Key: check.Truncate(key.Path.String(), maxKeyRunes)}
		if showsValues(key) && isReadable(key.Old) && isReadable(key.New) {
			entry.Old = valueText(key.Old)
			entry.New = valueText(key.New)
		}
		listed.Keys = append(listed.Keys, entry)
	}
	return listed
}

// isReadable reports whether a value is known, is no digest, and is short enough or a text that can be shortened.
func isReadable(value any) bool {
	encoded := string(revision.Encode(value))
	_, isText := value.(string)
	return !revision.IsUnknown(value) && !strings.Contains(encoded, `"sha256:`) && (isText || len(encoded) <= maxValueRunes)
}

func valueText(value any) string {
	text, isText := value.(string)
	switch {
	case value == nil:
		return "(none)"
	case !isText || text == "":
		text = string(revision.Encode(value))
	}
	return check.TruncateMiddle(text, maxValueRunes)
}

// isSizeOrVersion reports whether the values of a key may be shown, although the object can hold credentials anywhere.
func isSizeOrVersion(key revision.Key) bool {
	isAmount := key.Path.Has("requests", "limits") && slices.Contains([]string{"cpu", "memory", "ephemeral-storage"}, key.Path.Last())
	return isAmount || slices.Contains([]string{"replicas", "replicaCount", "minReplicas", "maxReplicas", "tag", "version", "targetRevision"}, key.Path.Last())
}

// isPlain reports whether a bundle would hold the values of a key as they are. Only then does a report show them.
func isPlain(object objectref.Object, key revision.Key) bool {
	rule, rest := allowlistRule(object, key.Path)
	if rule == nil {
		return false
	}
	if isAnnotation := key.Path.Has("annotations") && len(rest) == 1; isAnnotation {
		return allowlist.KeepsAnnotation(rest[0])
	}
	return rule.Filter == "" && rule.Fields == nil
}

// isCollected reports whether a snapshot has the field, in any form, if the cluster's object does.
func isCollected(object objectref.Object, path revision.Path) bool {
	if allowlist.Section(object.Resource()) == nil { // this kind occurs only in hand-written bundles, which keep all fields
		return true
	}
	rule, rest := allowlistRule(object, path)
	if rule != nil && rule.Filter == "annotations" && len(rest) == 1 {
		return allowlist.KeepsAnnotation(rest[0])
	}
	return rule != nil
}

// allowlistRule returns the rule that decides what a snapshot keeps of a field, and the steps of the path below that rule. The rule is
// nil if nothing is kept.
func allowlistRule(object objectref.Object, path revision.Path) (rule *allowlist.Rule, rest []string) {
	rule = allowlist.Section(object.Resource())
	rest = path.Fields()
	for rule != nil && rule.Fields != nil && len(rest) > 0 {
		rule = cmp.Or(rule.Fields[rest[0]], rule.Fields["*"])
		rest = rest[1:]
	}
	return rule, rest
}
