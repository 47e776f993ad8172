package facts

import (
	"slices"
	"strings"
)

// Settings are the hypothetical changes of a kubelet's configuration or version in a whatif question.
type Settings []Setting

// Setting is a KubeletConfiguration field, with a key if it is a map. An empty value removes it.
type Setting struct{ Field, Key, Value string }

func (s Setting) String() string {
	if s.Key != "" {
		return s.Field + "." + s.Key + "=" + s.Value
	}
	return s.Field + "=" + s.Value
}

// Texts formats each setting as "field=value" or "field.key=value".
func (s Settings) Texts() []string {
	var out []string
	for _, one := range s {
		out = append(out, one.String())
	}
	return out
}

// SetSource is the evidence source of values from --set.
const SetSource = "kubelet:--set"

// Has reports whether field names one of the overridden kubelet settings. field has the form "a", "a.key" or "a[key]", or lists several.
func (s Settings) Has(field string) bool {
	for _, part := range strings.FieldsFunc(field, func(r rune) bool { return strings.ContainsRune(" ,+", r) }) {
		name := part
		key := ""
		if i := strings.IndexAny(part, ".["); i >= 0 {
			name = part[:i]
			key = strings.TrimSuffix(part[i+1:], "]")
		}
		if slices.ContainsFunc(s, func(one Setting) bool { return one.Field == name && (key == "" || key == one.Key) }) {
			return true
		}
	}
	return false
}
