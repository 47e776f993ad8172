package repo

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/yamledit"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// document is a decoded object, or the merged values of a release.
type document = map[string]any

// valueAt returns the value at a path, or nil.
func valueAt(value any, path []string) any {
	for _, step := range path {
		list, isList := value.([]any)
		if i := indexOf(list, step); i >= 0 {
			value = list[i]
		} else if isList {
			return nil
		} else {
			value = revision.At(value, step)
		}
	}
	return value
}

// indexOf returns the index of the item that a step names, or -1.
func indexOf(list []any, step string) int {
	name, isItem := yamledit.ItemName(step)
	if !isItem {
		return -1
	}
	if i := slices.IndexFunc(list, func(item any) bool { return revision.TextAt(item, "name") == name }); i >= 0 {
		return i
	}
	if i, err := strconv.Atoi(name); err == nil && i < len(list) {
		return max(i, -1)
	}
	return -1
}

func itemStep(name string) string { return "[" + name + "]" }

// withValue returns a copy of a decoded value, with another value at a path.
func withValue(tree any, path []string, value any) any {
	if len(path) == 0 {
		return value
	}
	name, isItem := yamledit.ItemName(path[0])
	if !isItem {
		fields := document{}
		maps.Copy(fields, revision.MapAt(tree))
		fields[path[0]] = withValue(fields[path[0]], path[1:], value)
		return fields
	}
	list := slices.Clone(revision.ListAt(tree))
	i := indexOf(list, path[0])
	if i < 0 {
		return append(list, withValue(document{"name": name}, path[1:], value))
	}
	list[i] = withValue(list[i], path[1:], value)
	return list
}

// amount excludes exponents, which can make parsing extremely slow.
var amount = lazyregexp.New(`^[0-9.]{1,20}(?:m|k|[KMGT]i?)?$`)

// isSame reports whether two values are equal as text or as quantities, as 1Gi and 1024Mi are.
func isSame(a, b any) bool {
	if a == nil || b == nil {
		return a == b
	}
	order, areAmounts := compareAmounts(a, b)
	return yamledit.TextOf(a) == yamledit.TextOf(b) || (areAmounts && order == 0)
}

func compareAmounts(a, b any) (order int, areAmounts bool) {
	left := yamledit.TextOf(a)
	right := yamledit.TextOf(b)
	if !amount().MatchString(left) || !amount().MatchString(right) {
		return 0, false
	}
	leftAmount, leftErr := resource.ParseQuantity(left)
	rightAmount, rightErr := resource.ParseQuantity(right)
	return leftAmount.Cmp(rightAmount), leftErr == nil && rightErr == nil
}

var containerLists = []string{"initContainers", "containers"}

// podSpecPath returns where an object has the spec of its pods, or nil.
func podSpecPath(object document) revision.Path {
	for _, path := range []revision.Path{{"spec", "template", "spec"}, {"spec", "jobTemplate", "spec", "template", "spec"}, {"spec"}} {
		if revision.ListAt(valueAt(object, path), "containers") != nil {
			return path
		}
	}
	return nil
}

// containerPaths returns the path of each container of an object.
func containerPaths(object document) (paths []revision.Path) {
	spec := podSpecPath(object)
	for _, list := range containerLists {
		for _, container := range revision.ListAt(valueAt(object, spec), list) {
			paths = append(paths, below(spec, list, itemStep(revision.TextAt(container, "name"))))
		}
	}
	return paths
}

// cutContainer splits a path after its container. The name is "" if the path leads through none.
func cutContainer(path revision.Path) (name string, rest revision.Path) {
	i := slices.IndexFunc(path, func(step string) bool { return slices.Contains(containerLists, step) })
	if i < 0 || i+1 == len(path) {
		return "", path
	}
	name, isItem := yamledit.ItemName(path[i+1])
	if !isItem { // a chart's values can have a mapping of containers
		return "", path
	}
	return name, path[i+2:]
}

func below(path []string, steps ...string) revision.Path { return slices.Concat(path, steps) }

// fieldName names a field as people do, such as limits.memory.
func fieldName(path revision.Path) string {
	_, rest := cutContainer(path)
	return strings.TrimPrefix(rest.String(), "resources.")
}
