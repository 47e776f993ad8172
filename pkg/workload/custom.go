package workload

import (
	"slices"
	"strings"
)

// Custom returns the Kind for a pod controller that is not built in, such as an operator's. Such a kind is known only from owner
// references, so it has no group or resource. Its name is lowercased, and so differs from a built-in kind of the same name.
func Custom(name string) Kind {
	name = strings.ToLower(name)
	if slices.Contains(rolloutNames, name) {
		name = strings.ToLower(rolloutKind)
	}
	return Kind{Kind: name, short: []string{name}}
}

// IsCustom reports whether k was created by [Custom], and so is not a built-in kind.
func (k Kind) IsCustom() bool { return k.Resource == "" && k.Kind != "" }
