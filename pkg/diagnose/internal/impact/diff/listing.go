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

// addListed adds an object and its changed keys to the report's list of changes.
func (d *differ) addListed(object *definitions, action report.ObjectAction, keys []revision.Key) {
	showsValues := func(key revision.Key) bool { return isUnredacted(object.Object, key) }
	if object.role == revision.Unrendered {
		showsValues = isSizeOrVersion
	}
	d.Listed = append(d.Listed, describeChange(object.String(), action, keys, showsValues))
}

// describeChange returns the report's entry for a changed object. Keys that affect the size or placement of pods come first. Values are
// included only if showsValues allows it.
func describeChange(name string, action report.ObjectAction, keys []revision.Key, showsValues func(revision.Key) bool) report.PlanChange {
	rank := func(key revision.Key) int {
		switch {
		case slices.ContainsFunc(key.Path, affectsSizeOrPlacement):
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

// isReadable reports whether a value can be shown: it is resolved, has no digest, and is either short or a string that can be truncated.
func isReadable(value any) bool {
	encoded := string(revision.Encode(value))
	_, isText := value.(string)
	return !revision.IsUnknown(value) && !strings.Contains(encoded, `"sha256:`) && (isText || len(encoded) <= maxValueRunes)
}

// valueText formats a value for the report, truncated to maxValueRunes. It returns "(none)" for nil.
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

// isSizeOrVersion reports whether a key is a resource amount, a replica count or a version. Such values are safe to show, even from an
// object that may hold credentials.
func isSizeOrVersion(key revision.Key) bool {
	isAmount := key.Path.Has("requests", "limits") && slices.Contains([]string{"cpu", "memory", "ephemeral-storage"}, key.Path.Last())
	return isAmount || slices.Contains([]string{"replicas", "replicaCount", "minReplicas", "maxReplicas", "tag", "version", "targetRevision"}, key.Path.Last())
}

// isUnredacted reports whether a bundle would store the values of a key without redaction. A report shows only such values.
func isUnredacted(object objectref.Object, key revision.Key) bool {
	rule, rest := allowlistRule(object, key.Path)
	if rule == nil {
		return false
	}
	if isAnnotation := key.Path.Has("annotations") && len(rest) == 1; isAnnotation {
		return allowlist.KeepsAnnotation(rest[0])
	}
	keepsWholeValue := rule.Filter == "" && rule.Fields == nil
	return keepsWholeValue
}

// isCollected reports whether a snapshot keeps the field at path, even if only in redacted form.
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
