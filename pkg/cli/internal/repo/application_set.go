package repo

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/yamledit"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
)

// wildcard stands for a parameter or variable whose value the checkout does not show. It is valid in a name and in a path.
const wildcard = "noderes-any"

// parameters are those that a generator gives to one Application, by their dotted names.
type parameters map[string]string

var (
	action = lazyregexp.New(`\{\{.*?\}\}`)
	// plainAction inserts one parameter, or one segment of the path. In JSON, a double quote is escaped.
	plainAction = lazyregexp.New(`^\{\{-?\s*(?:\.?([A-Za-z_][\w.\[\]-]*?)|index \.path\.segments ([0-9]+))\s*(\|\s*quote\s*)?-?\}\}$`)
)

// generate returns the Applications of an ApplicationSet. A generator that needs more than the checkout yields one, with wildcards.
func (r *revised) generate(set document, namespace string) (applications []object) {
	spec := revision.MapAt(set, "spec")
	for _, generator := range revision.ListAt(spec, "generators") {
		template := values.Merge(document{"apiVersion": set["apiVersion"], "kind": values.Application}, revision.MapAt(spec, "template"))
		elements := r.elementsOf(generator)
		if spec["templatePatch"] != nil || strings.Contains(string(revision.Encode(generator)), `"template":`) {
			elements = []parameters{{}} // each Application may differ from the template in any field
		}
		for _, element := range elements {
			text := element.fill(revision.Encode(template))
			name := revision.TextAt(revision.Decode(text), "metadata", "name")
			id := change.Object{APIVersion: revision.TextAt(set, "apiVersion"), Kind: values.Application, Namespace: namespace, Name: name}
			applications = append(applications, object{Object: id, json: text})
		}
	}
	return applications
}

// fill replaces the actions in a JSON text.
func (p parameters) fill(text []byte) []byte {
	return action().ReplaceAllFunc(text, func(found []byte) []byte {
		match := plainAction().FindStringSubmatch(string(found))
		if match == nil {
			return []byte(wildcard)
		}
		name := match[1]
		if name == "" {
			name = "path[" + match[2] + "]"
		}
		value, isKnown := p[name]
		switch {
		case !isKnown:
			value = wildcard
		case match[3] != "":
			value = strconv.Quote(value)
		}
		return []byte(escaped(value))
	})
}

func (p parameters) add(prefix string, fields document) parameters {
	for key, value := range fields {
		if nested, isMapping := value.(document); isMapping {
			p.add(prefix+key+".", nested)
		} else {
			p[prefix+key] = yamledit.TextOf(value)
		}
	}
	return p
}

func (r *revised) elementsOf(generator any) (elements []parameters) {
	git := revision.MapAt(generator, "git")
	factors := revision.ListAt(generator, "matrix", "generators")
	switch listed := revision.ListAt(generator, "list", "elements"); {
	case listed != nil:
		for _, element := range listed {
			elements = append(elements, parameters{}.add("", revision.MapAt(element)))
		}
		return elements
	case git != nil && r.git.isCloneOf(values.RepositoryName(revision.TextAt(git, "repoURL"))) && !strings.Contains(string(revision.Encode(git)), "**"):
		return slices.Concat(r.directoryElements(git), r.fileElements(git))
	case len(factors) == 2:
		return r.product(factors[0], factors[1])
	}
	return []parameters{{}}
}

// product combines two generators. The second may use the parameters of the first.
func (r *revised) product(first, second any) (elements []parameters) {
	for _, left := range r.elementsOf(first) {
		filled := left.fill(revision.Encode(second))
		rights := r.elementsOf(revision.Decode(filled))
		if len(rights) == 0 && strings.Contains(string(filled), wildcard) {
			rights = []parameters{{}}
		}
		for _, right := range rights[:min(len(rights), max(maxUnits+1-len(elements), 0))] {
			maps.Copy(right, left)
			elements = append(elements, right)
		}
	}
	return elements
}

// matchesOf returns the paths that the directories or files of a Git generator select.
func (r *revised) matchesOf(patterns []any) (names []string) {
	var excluded []string
	for _, pattern := range patterns {
		matches := r.checkout.Glob(revision.TextAt(pattern, "path"))
		if revision.At(pattern, "exclude") == true {
			excluded = append(excluded, matches...)
		} else {
			names = append(names, matches...)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return slices.Contains(excluded, name) })
}

func (r *revised) directoryElements(git document) (elements []parameters) {
	for _, dir := range r.matchesOf(revision.ListAt(git, "directories")) {
		if _, isFile := slices.BinarySearch(r.checkout.Files, dir); !isFile {
			elements = append(elements, pathParameters(dir))
		}
	}
	return elements
}

func (r *revised) fileElements(git document) (elements []parameters) {
	for _, name := range r.matchesOf(revision.ListAt(git, "files")) {
		var content any
		if text, err := r.read(name); err != nil || safeyaml.Unmarshal(text, &content) != nil {
			content = nil // its parameters become wildcards
		}
		items, isList := content.([]any)
		if !isList {
			items = []any{content}
		}
		for _, item := range items {
			element := pathParameters(path.Dir(name)).add("", revision.MapAt(item))
			element["path.filename"] = path.Base(name)
			elements = append(elements, element)
		}
	}
	return elements
}

var notInName = lazyregexp.New(`[^a-z0-9.-]`)

func pathParameters(dir string) parameters {
	base := path.Base(dir)
	element := parameters{"path": dir, "path.path": dir, "path.basename": base, "path.basenameNormalized": notInName().ReplaceAllString(strings.ToLower(base), "-")}
	for i, segment := range strings.Split(dir, "/") {
		element["path["+strconv.Itoa(i)+"]"] = segment
	}
	return element
}

// generatorFiles returns the files that the Git generators below a value read.
func (r *revised) generatorFiles(parent any) (names []string) {
	for _, generator := range revision.ListAt(parent, "generators") {
		names = append(names, r.matchesOf(revision.ListAt(generator, "git", "files"))...)
		names = append(names, r.generatorFiles(revision.At(generator, "matrix"))...)
	}
	return names
}
