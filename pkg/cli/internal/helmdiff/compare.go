package helmdiff

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
)

// Action is what an upgrade does to an object.
type Action string

// The actions of an upgrade.
const (
	Created Action = "created"
	Changed Action = "changed"
	Deleted Action = "deleted"
)

// Object is an object that the upgrade creates, changes or deletes.
type Object struct {
	Title  string
	Action Action
	Fields []Field
}

// Field is a changed value. Old and New are JSON, or None.
type Field struct {
	Path, Old, New string
	// Hidden is set instead of the values for a Secret, for what may be a credential, and for a long text.
	Hidden bool
}

// None is the value of a field that is not set.
const None = "<none>"

// maxShown is the length of the longest value that is shown. A longer one is a file, which can hold anything.
const maxShown = 200

// diffObjects returns the objects that are created, changed or deleted between two revisions of a release, sorted by title.
func diffObjects(before, after map[identity]tree) (objects []Object) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	secrets := slices.Concat(secretValues(before), secretValues(after))
	for _, id := range slices.SortedFunc(maps.Keys(all), func(left, right identity) int {
		return cmp.Or(cmp.Compare(left.title(), right.title()), cmp.Compare(left.group, right.group))
	}) {
		old := before[id]
		updated := after[id]
		switch {
		case old == nil:
			objects = append(objects, Object{Title: id.title(), Action: Created})
		case updated == nil:
			objects = append(objects, Object{Title: id.title(), Action: Deleted})
		default:
			if fields := changedFields(old, updated, isSecret(id), secrets); len(fields) > 0 {
				objects = append(objects, Object{id.title(), Changed, fields})
			}
		}
	}
	return objects
}

func isSecret(id identity) bool { return strings.HasSuffix(id.kind, "Secret") }

// secretValues returns the values of all Secrets, both encoded and decoded, so that they can be hidden where a chart repeats them.
// Values shorter than 6 bytes are left out.
func secretValues(objects map[identity]tree) (values []string) {
	const shortest = 6
	for id, object := range objects {
		for _, field := range []string{"data", "stringData"} {
			data, _ := object[field].(tree)
			for _, value := range data {
				text, _ := value.(string)
				if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && isSecret(id) && len(decoded) >= shortest {
					values = append(values, string(decoded))
				}
				if isSecret(id) && len(text) >= shortest {
					values = append(values, text)
				}
			}
		}
	}
	return values
}

// changedFields returns the fields that differ between two versions of an object, sorted by path.
// Their values are hidden if hideAll is set, or if they look sensitive or contain one of secrets.
func changedFields(old, updated tree, hideAll bool, secrets []string) (fields []Field) {
	before := map[string]leaf{}
	after := map[string]leaf{}
	flatten(before, "", "", old)
	flatten(after, "", "", updated)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		oldLeaf := before[path]
		newLeaf := after[path]
		switch {
		case oldLeaf.json == newLeaf.json:
			continue
		case hideAll || oldLeaf.isSensitive(secrets) || newLeaf.isSensitive(secrets):
			fields = append(fields, Field{Path: path, Hidden: true})
		default:
			fields = append(fields, Field{Path: path, Old: cmp.Or(oldLeaf.json, None), New: cmp.Or(newLeaf.json, None)})
		}
	}
	return fields
}

// leaf is a scalar, or an empty mapping or list. name is its key, the variable that it is the value of, or the argument before it.
type leaf struct{ name, text, json string }

// isSensitive reports whether a value must be hidden, because it is very long, looks like a credential or contains one of secrets.
func (l leaf) isSensitive(secrets []string) bool {
	assignment := l.name + "=" + l.text
	masked := len(l.text) > maxShown || mask.Message(assignment, len(assignment)) != assignment
	return l.json != "" && (masked || slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(l.text, secret) }))
}

// flatten adds every leaf of value to into, keyed by its path. List items are keyed by their name field if they have one, so that
// inserting an item does not shift the others. name is the key, variable or flag that value belongs to, for detecting credentials.
func flatten(into map[string]leaf, path, name string, value any) {
	mapping, _ := value.(tree)
	list, _ := value.([]any)
	for key, child := range mapping {
		childName := key
		if variable, named := mapping["name"].(string); named && key == "value" {
			childName = variable
		}
		flatten(into, strings.TrimPrefix(path+"."+key, "."), childName, child)
	}
	used := map[string]bool{}
	for i, item := range list {
		fields, _ := item.(tree)
		label, _ := fields["name"].(string)
		if label == "" || used[label] {
			label = fmt.Sprint(i)
		}
		used[label] = true
		flatten(into, path+"["+label+"]", name, item)
		name, _ = item.(string)
	}
	if value != nil && len(mapping)+len(list) == 0 {
		encoded, _ := json.Marshal(value) // it was decoded from JSON
		into[path] = leaf{name, fmt.Sprint(value), string(encoded)}
	}
}
