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

// Object is one that the upgrade does not leave as it is.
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

func compare(before, after map[identity]tree) (objects []Object) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	secrets := slices.Concat(secretValues(before), secretValues(after))
	for _, id := range slices.SortedFunc(maps.Keys(all), func(a, b identity) int {
		return cmp.Or(cmp.Compare(a.title(), b.title()), cmp.Compare(a.group, b.group))
	}) {
		switch old, now := before[id], after[id]; {
		case old == nil:
			objects = append(objects, Object{Title: id.title(), Action: Created})
		case now == nil:
			objects = append(objects, Object{Title: id.title(), Action: Deleted})
		default:
			if fields := changedFields(old, now, isSecret(id), secrets); len(fields) > 0 {
				objects = append(objects, Object{id.title(), Changed, fields})
			}
		}
	}
	return objects
}

func isSecret(id identity) bool { return strings.HasSuffix(id.kind, "Secret") }

// secretValues are the contents of the Secrets, which a chart may repeat elsewhere.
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

func changedFields(old, now tree, hideAll bool, secrets []string) (fields []Field) {
	before, after := map[string]leaf{}, map[string]leaf{}
	flatten(before, "", "", old)
	flatten(after, "", "", now)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		switch was, is := before[path], after[path]; {
		case was.json == is.json:
		case hideAll || was.isSensitive(secrets) || is.isSensitive(secrets):
			fields = append(fields, Field{Path: path, Hidden: true})
		default:
			fields = append(fields, Field{Path: path, Old: cmp.Or(was.json, None), New: cmp.Or(is.json, None)})
		}
	}
	return fields
}

// leaf is a scalar, or an empty mapping or list. name is its key, the variable that it is the value of, or the argument before it.
type leaf struct{ name, text, json string }

func (l leaf) isSensitive(secrets []string) bool {
	assignment := l.name + "=" + l.text
	masked := len(l.text) > maxShown || mask.Message(assignment, len(assignment)) != assignment
	return l.json != "" && (masked || slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(l.text, secret) }))
}

// flatten names the items of a list by their names, so that a new one does not shift the others.
func flatten(into map[string]leaf, path, name string, value any) {
	mapping, _ := value.(tree)
	list, _ := value.([]any)
	for key, below := range mapping {
		childName := key
		if variable, named := mapping["name"].(string); named && key == "value" {
			childName = variable
		}
		flatten(into, strings.TrimPrefix(path+"."+key, "."), childName, below)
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
