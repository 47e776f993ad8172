package profile

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// Presence is what is known of a flag, a setting or a log message. It is not a bool, so that no rule takes something that was not read
// for something that is absent.
type Presence int

const (
	// Unread means that it was not seen, but a place that can hold it was not read.
	Unread Presence = iota
	// Unset means that the places that can hold it were read. The image's own ENV is never visible.
	Unset
	// Set means that it was seen.
	Set
)

func presenceOf(seen, read bool) Presence {
	switch {
	case seen:
		return Set
	case read:
		return Unset
	}
	return Unread
}

// allFlagSourcesRead reports whether every place that can hold a flag of the program was read.
func (p *Profile) allFlagSourcesRead() bool {
	return p.CommandLineKnown() && !p.MayHaveHiddenOptions() && p.AppOrRuntime().File.Name == ""
}

// Presence returns Set if the setting was seen, Unset if every place that can set it was read, and otherwise Unread.
func (s Sizing) Presence() Presence {
	return presenceOf(s.Flag != nil, s.Profile.allFlagSourcesRead() && s.Profile.TableEntryFor(s.Setting).File.Name == "")
}

// Flag returns the flag that is in effect for a role.
func (p *Profile) Flag(role program.Role) (Flag, Presence) {
	for _, f := range slices.Backward(p.Flags) {
		if f.Role == role {
			return f, Set
		}
	}
	return Flag{}, presenceOf(false, p.allFlagSourcesRead())
}

// HeapIn is the heap that another spec of the container sets, such as that of an earlier revision. It is false if that sets none.
func (p *Profile) HeapIn(spec corev1.Container) (Heap, bool) {
	other := *p
	other.Container.Container = spec
	other.Flags = slices.DeleteFunc(other.specFlags(), p.ignoresFlag)
	heap, known := other.ConfiguredHeap(uint64(max(spec.Resources.Limits.Memory().Value(), 0)))
	return heap, known && heap.Flag != nil
}
