package profile

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// HeapBeforeRaise returns the heap that the workload's template set before a rollout raised it, and the time of that rollout. It returns 0
// if the revisions show no such raise.
func (p *Profile) HeapBeforeRaise() (uint64, time.Time) {
	owner := p.Pod.Workload()
	if owner == nil || owner.Spec == nil || p.Pod.Revision(owner) != facts.CurrentRevision {
		return 0, time.Time{}
	}
	revisions := owner.Revisions(p.Pod.Snap)
	for i := 1; i < len(revisions); i++ {
		after := p.heapIn(revisions[i-1])
		before := p.heapIn(revisions[i])
		if before < after {
			return before, revisions[i-1].Created
		}
		if before > after {
			break
		}
	}
	return 0, time.Time{}
}

// heapIn returns the heap that a revision gives the container, or 0 if that is not known.
func (p *Profile) heapIn(revision facts.Revision) uint64 {
	container := facts.ContainerIn(revision.Spec, p.Container.Name)
	if container == nil {
		return 0
	}
	earlier := *p
	earlier.Container.Container = *container
	earlier.Flags = earlier.specFlags()
	heap, _ := earlier.ConfiguredHeap(uint64(max(container.Resources.Limits.Memory().Value(), 0)))
	return heap.Bytes
}
