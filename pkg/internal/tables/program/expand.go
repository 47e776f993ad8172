package program

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
)

const referencePattern = `\$\(([A-Za-z_][\w.-]{0,62})\)`

var (
	// reference also matches $$, which escapes one.
	reference = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$\$|` + referencePattern) })
	// referenceValue is a value that comes from a variable, apart from its unit.
	referenceValue = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^` + referencePattern + `((?:[kKmMgGtT]i?)?[bB]?|[.]0)$`)
	})
)

// maxExpansion bounds the bytes that references add to one container, because each variable can multiply the one before it.
const maxExpansion = 256 << 10

// MayRefer reports whether a text may have a $(VAR) reference.
func MayRefer(text string) bool { return strings.Contains(text, "$(") }

// Expand replaces $(VAR) in a container's command, args and option variables, as the kubelet does. read returns the value of a ConfigMap
// key. A reference is kept if its value is unknown, or if it names an option variable such as JAVA_TOOL_OPTIONS, which is parsed and edited
// separately.
func Expand(container corev1.Container, read ReadKey) corev1.Container {
	hasReference := func(e corev1.EnvVar) bool { return MayRefer(e.Value) }
	if !slices.ContainsFunc(container.Command, MayRefer) && !slices.ContainsFunc(container.Args, MayRefer) && !slices.ContainsFunc(container.Env, hasReference) {
		return container
	}
	defined := map[string]corev1.EnvVar{}
	bytesLeft := maxExpansion
	valueOf := func(name string) (string, bool) {
		e, inSpec := defined[name]
		if inSpec && e.ValueFrom == nil {
			return e.Value, e.Value != "" // redaction removes values
		}
		value, key := FromConfigMap(&corev1.Container{Env: []corev1.EnvVar{e}, EnvFrom: container.EnvFrom}, name, read)
		return value, key.ConfigMap != "" && value != ""
	}
	replace := func(match string) string {
		name := strings.Trim(match, "$()")
		value, known := valueOf(name)
		if !known || HoldsOptions(name) || len(value) > bytesLeft {
			return match
		}
		bytesLeft -= len(value)
		return value
	}
	container.Env = slices.Clone(container.Env)
	container.Command = slices.Clone(container.Command)
	container.Args = slices.Clone(container.Args)
	for i, e := range container.Env { // a variable sees only those before it
		e.Value = reference().ReplaceAllStringFunc(e.Value, replace)
		defined[e.Name] = e
		if HoldsOptions(e.Name) && e.Value != container.Env[i].Value {
			container.Env[i].Value = e.Value + " " + Omitted // so that no command overwrites the reference
		}
	}
	for _, list := range [][]string{container.Command, container.Args} {
		for i := range list {
			list[i] = reference().ReplaceAllStringFunc(list[i], replace)
		}
	}
	return container
}

// Reference is a flag that takes its value from a variable, such as -Xmx$(HEAP).
type Reference struct {
	Variable string
	flag     Flag
	unit     string
}

// referenceIn returns the reference in a flag whose value is a $(VAR) with an optional unit, such as -Xmx$(HEAP)m.
func referenceIn(f Flag) (Reference, bool) {
	if !MayRefer(f.Value) || f.Form == Switch {
		return Reference{}, false
	}
	m := referenceValue().FindStringSubmatch(f.Value)
	if m == nil {
		return Reference{}, false
	}
	return Reference{m[1], f, m[2]}, true
}

// Accepts reports whether a value of the variable gives a valid flag.
func (r Reference) Accepts(value string) bool {
	_, ok := r.flag.parseValue(value + r.unit)
	return ok
}

// ReferencesOf returns the references in a container's command, args and option variables.
func ReferencesOf(container *corev1.Container) (out []Reference) {
	if line := slices.Concat(container.Command, container.Args); slices.ContainsFunc(line, MayRefer) {
		out = Parse(line...).References
	}
	for _, e := range container.Env {
		out = append(out, ReferencesIn(e.Name, e.Value)...)
	}
	return out
}

// ReferencesIn returns the references in a variable such as JAVA_TOOL_OPTIONS.
func ReferencesIn(name, value string) []Reference {
	if o, ok := OptionsNamed(name); ok && MayRefer(value) {
		return Parse(o.Program, value).References
	}
	return nil
}
