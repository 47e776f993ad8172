package profile

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/program"
)

// Locate finds the argument in the workload's template that holds a flag's value and nothing else. field is "command" or "args".
func (p *Profile) Locate(f Flag) (field string, at program.Location, ok bool) {
	k := p.Pod.Template(p.Container.Name)
	if k == nil || f.Source != Args {
		return "", at, false
	}
	for _, list := range []struct {
		field, program string
		words          []string
	}{{"args", program.ProgramOf(k.Image, k.Command), k.Args}, {"command", "", k.Command}} {
		locations := program.Locations(list.words)
		if len(locations) == 0 && p.unredacted(k) {
			locations = program.Locate(list.program, list.words)
		}
		for _, l := range slices.Backward(locations) {
			if l.Name == f.Name {
				return list.field, l, strings.HasSuffix(l.Text, f.Value)
			}
		}
	}
	return "", at, false
}

// unredacted reports whether a container's arguments are in their original places, as in a pasted manifest.
func (p *Profile) unredacted(k *corev1.Container) bool {
	words := slices.Concat(k.Command, k.Args)
	emptied := k.Command != nil && len(k.Command) == 0
	if emptied || slices.Contains(words, program.Omitted) || slices.Contains(words, program.Main) {
		return false
	}
	return p.Pod.Snap != nil && !strings.HasPrefix(p.Pod.Snap.Manifest().Tool, "kubectl-noderes")
}
