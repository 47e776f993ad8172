package diff

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Limits of what a report lists of one object.
const (
	maxKeys       = 20
	maxKeyRunes   = 200
	maxValueRunes = 64
	maxItemsRunes = 160
)

// addListed adds an object and its changed keys to the report's list of changes.
func (d *differ) addListed(object *definitions, action report.ObjectAction, keys []revision.Key) {
	showsValues := func(key revision.Key) bool { return isUnredacted(object.Object, key) }
	if object.role == revision.Unrendered {
		showsValues = isSizeOrVersion
	}
	isInTemplate := func(key revision.Key) bool {
		return len(key.Path) > 1 && key.Path[0] == "spec" && key.Path[1] == "template"
	}
	if action == report.ObjectChanged && hasTemplate(object.Kind) && slices.ContainsFunc(keys, isInTemplate) {
		d.Restarted = append(d.Restarted, object.Object)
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
		if showsValues(key) {
			entry.Old, entry.New = valueTexts(key)
		}
		listed.Keys = append(listed.Keys, entry)
	}
	return listed
}

// valueTexts formats both values of a key, or neither. Of a long list of requirements or taints, it shows only the items that differ.
func valueTexts(key revision.Key) (old, next string) {
	if isReadable(key.Old, maxValueRunes) && isReadable(key.New, maxValueRunes) {
		return valueText(key.Old, maxValueRunes), valueText(key.New, maxValueRunes)
	}
	if !key.Path.Has("requirements", "taints", "startupTaints") {
		return "", ""
	}
	removed := withoutCommonItems(key.Old, key.New)
	added := withoutCommonItems(key.New, key.Old)
	if isReadable(removed, maxItemsRunes) && isReadable(added, maxItemsRunes) && !reflect.DeepEqual(removed, added) {
		spaced := strings.NewReplacer(",", ", ") // so that the screen can wrap them
		return spaced.Replace(valueText(removed, maxItemsRunes)), spaced.Replace(valueText(added, maxItemsRunes))
	}
	return "", ""
}

// withoutCommonItems returns a list in which one "…" stands for the items that the other list has too. It returns any other value unchanged.
func withoutCommonItems(value, other any) any {
	common := map[string]bool{}
	for _, item := range revision.ListAt(other) {
		common[string(revision.Encode(item))] = true
	}
	items := revision.ListAt(value)
	own := slices.DeleteFunc(slices.Clone(items), func(item any) bool { return common[string(revision.Encode(item))] })
	if len(own) == len(items) {
		return value
	}
	return append([]any{"…"}, own...)
}

// isReadable reports whether a value can be shown: it is resolved, has no digest, and is either short or a string that can be truncated.
func isReadable(value any, maxRunes int) bool {
	encoded := string(revision.Encode(value))
	_, isText := value.(string)
	return !revision.IsUnknown(value) && !strings.Contains(encoded, `"sha256:`) && (isText || len(encoded) <= maxRunes)
}

// valueText formats a value for the report, masked and truncated. It returns "(none)" for nil.
func valueText(value any, maxRunes int) string {
	text, isText := value.(string)
	switch {
	case value == nil:
		return "(none)"
	case !isText || text == "":
		text = string(revision.Encode(value))
	}
	return check.TruncateMiddle(mask.Text(text), maxRunes)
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
