package collect

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/internal/mask"
)

//go:embed allowlist.txt
var allowlistText string

// neighbour prefixes the sections for objects that were not asked about.
const neighbour = "neighbour-"

// A rule says what is kept of a JSON value: all of it if the rule is the zero value.
type rule struct {
	filter string
	fields map[string]*rule
}

// A keySet matches strings exactly, or by prefix where an entry ends in "*".
type keySet struct {
	exact    map[string]bool
	prefixes []string
}

func newKeySet(entries []string) keySet {
	set := keySet{exact: map[string]bool{}}
	for _, entry := range entries {
		if prefix, ok := strings.CutSuffix(entry, "*"); ok {
			set.prefixes = append(set.prefixes, prefix)
		} else {
			set.exact[entry] = true
		}
	}
	return set
}

func (s keySet) has(key string) bool {
	return s.exact[key] || slices.ContainsFunc(s.prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// An allowlist is the parsed allowlist.txt.
type allowlist struct {
	sections           map[string]*rule
	annotations, stock keySet
}

var allowed = sync.OnceValue(func() *allowlist {
	words := sectionWords(allowlistText)
	a := &allowlist{sections: map[string]*rule{}, annotations: newKeySet(words["annotation-keys"]), stock: newKeySet(words["stock-reasons"])}
	for name := range words {
		a.sections[name] = &rule{}
	}
	for name, section := range a.sections {
		a.fill(section, name, words)
	}
	return a
})

// sectionWords splits the text into the words of each section.
func sectionWords(text string) map[string][]string {
	words, section := map[string][]string{}, ""
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if name, ok := strings.CutSuffix(word, ":"); ok {
				section = name
			} else {
				words[section] = append(words[section], word)
			}
		}
	}
	return words
}

func (a *allowlist) fill(into *rule, section string, words map[string][]string) {
	for _, word := range words[section] {
		if included, ok := strings.CutPrefix(word, "+"); ok {
			a.fill(into, included, words)
			continue
		}
		path, name, _ := strings.Cut(word, "=")
		leaf := a.sections[name]
		if leaf == nil {
			leaf = &rule{filter: name}
		}
		into.put(strings.Split(path, "."), leaf)
	}
}

func (r *rule) put(path []string, leaf *rule) {
	if r.fields == nil {
		r.fields = map[string]*rule{}
	}
	if len(path) == 1 {
		r.fields[path[0]] = leaf
		return
	}
	if r.fields[path[0]] == nil {
		r.fields[path[0]] = &rule{}
	}
	r.fields[path[0]].put(path[1:], leaf)
}

// apply prunes a value in place and returns it, or nil if nothing of it is kept. Parent is the object that holds the value, and
// program the settings of the pod or template that it is part of.
func (r *rule) apply(value any, parent map[string]any, program *settings) any {
	if r.fields == nil && r.filter != "empty" {
		return filter(r.filter, value, parent, program)
	}
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = r.apply(v[i], parent, program)
		}
		return slices.DeleteFunc(v, func(item any) bool { return item == nil })
	case map[string]any:
		if meta, ok := v["metadata"].(map[string]any); ok {
			program = settingsOf(meta)
		}
		for key, field := range v {
			sub := r.fields[key]
			if sub == nil {
				sub = r.fields["*"]
			}
			if sub != nil {
				field = sub.apply(field, v, program)
			}
			if sub == nil || field == nil {
				delete(v, key)
			} else {
				v[key] = field
			}
		}
		return v
	}
	return nil
}

// filter applies one of the filters that allowlist.txt describes. A value of an unexpected type is dropped.
func filter(name string, value any, parent map[string]any, program *settings) any {
	text, isText := value.(string)
	list, isList := value.([]any)
	switch {
	case name == "":
		return value
	case name == "mask" && isText:
		return mask.Text(text)
	case name == "stock" && isText:
		reason, _ := parent["reason"].(string)
		kind, _ := parent["type"].(string)
		if text = stockMessage(text, reason, kind); text != "" {
			return text
		}
	case name == "path" && isText:
		path, _, _ := strings.Cut(text, "?")
		return path
	case name == "sizing" && isList:
		return append(sizing(list), program.flags(list)...)
	case (name == "env" || name == "sizing-env") && isList:
		return redactEnv(list, program, name == "env")
	case name == "writers" && isList:
		return specWriters(list)
	case name == "topology":
		return redactAttributes(value)
	case name == "annotations":
		return redactAnnotations(value)
	}
	return nil
}

// specWriters reduces managedFields to the managers of the spec. The fields themselves would repeat the names of all variables.
func specWriters(entries []any) any {
	var out []any
	for _, item := range entries {
		entry, _ := item.(map[string]any)
		fields, _ := entry["fieldsV1"].(map[string]any)
		if manager, ok := entry["manager"].(string); ok && fields["f:spec"] != nil && entry["subresource"] == nil {
			out = append(out, map[string]any{"manager": mask.Text(manager), "fieldsV1": map[string]any{"f:spec": map[string]any{}}})
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

func redactAnnotations(value any) any {
	annotations, _ := value.(map[string]any)
	for key, v := range annotations {
		if text, ok := v.(string); ok && allowed().annotations.has(key) {
			annotations[key] = mask.Text(text)
		} else {
			delete(annotations, key)
		}
	}
	if len(annotations) == 0 {
		return nil
	}
	return annotations
}

// stockMessage is a neighbour's message if Kubernetes wrote it from a fixed template, and otherwise "".
func stockMessage(message, reason, conditionType string) string {
	fromTemplate := allowed().stock.has(reason) || allowed().stock.has(conditionType)
	if message == "" || !fromTemplate {
		return ""
	}
	return mask.Text(message)
}
