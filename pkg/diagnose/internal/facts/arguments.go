package facts

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Argument is an item of a container's command or args that holds one setting.
type Argument struct {
	// Field is "command" or "args".
	Field string
	program.Location
}

// ArgumentsOf lists a container's arguments that hold a setting, in command-line order.
func ArgumentsOf(s *snapshot.Snapshot, k *corev1.Container) (out []Argument) {
	add := func(field, of string, words []string) {
		locations := program.Locations(words)
		if len(locations) == 0 && hasOriginalArgumentIndexes(s, k) {
			locations = program.Locate(of, words)
		}
		for _, l := range locations {
			out = append(out, Argument{field, l})
		}
	}
	add("command", "", k.Command)
	add("args", program.ProgramOf(k.Image, k.Command), k.Args)
	return out
}

// hasOriginalArgumentIndexes reports whether a container's arguments are still at their original indexes after redaction, as in a pasted
// manifest.
func hasOriginalArgumentIndexes(s *snapshot.Snapshot, k *corev1.Container) bool {
	words := slices.Concat(k.Command, k.Args)
	emptied := k.Command != nil && len(k.Command) == 0
	if emptied || slices.Contains(words, program.Omitted) || slices.Contains(words, program.Main) {
		return false
	}
	return s != nil && !strings.HasPrefix(s.Manifest().Tool, "kubectl-noderes")
}

// WithArgumentsInPlace is a copy of a spec in which each argument that holds a setting has its index in the live object. All other
// arguments are empty.
func WithArgumentsInPlace(s *snapshot.Snapshot, spec *corev1.PodSpec) *corev1.PodSpec {
	out := spec.DeepCopy()
	for _, list := range [][]corev1.Container{out.InitContainers, out.Containers} {
		for i := range list {
			k := &list[i]
			arguments := ArgumentsOf(s, k)
			k.Command, k.Args = nil, nil
			for _, a := range arguments {
				words := ArgumentList(k, a.Field)
				*words = append(*words, make([]string, max(a.Index+1-len(*words), 0))...)
				(*words)[a.Index] = a.Text
			}
		}
	}
	return out
}

// ArgumentList is a container's command or args, by the name of the field.
func ArgumentList(k *corev1.Container, field string) *[]string {
	if field == "command" {
		return &k.Command
	}
	return &k.Args
}
