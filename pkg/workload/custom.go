package workload

import (
	"slices"
	"strings"
)

// Custom is the kind of any other controller of pods, such as an operator's. It is known only from owner references, so it has neither a
// group nor a resource. Its name is in lower case, and so differs from a built-in kind of the same name.
func Custom(name string) Kind {
	name = strings.ToLower(name)
	if slices.Contains(rolloutNames, name) {
		name = strings.ToLower(rolloutKind)
	}
	return Kind{Kind: name, short: []string{name}}
}

// IsCustom reports whether the kind is one of [Custom].
func (k Kind) IsCustom() bool { return k.Resource == "" && k.Kind != "" }
