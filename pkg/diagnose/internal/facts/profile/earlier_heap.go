package profile

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
)

// HeapBeforeRaise returns the heap that the workload's template set before a rollout raised it, and the time of that rollout. It returns 0
// if the revisions show no such raise.
func (p *Profile) HeapBeforeRaise() (uint64, time.Time) {
	owner := p.Pod.Workload()
	if owner == nil || owner.Spec == nil || p.Pod.Revision(owner) != facts.CurrentRevision {
		return 0, time.Time{}
	}
	history := changed.HistoryOf(p.Pod.Snap, owner)
	step, found := history.LastStep(func(r facts.Revision) bool { return p.heapIn(r) != p.heapIn(history.Revisions[0]) })
	if !found || p.heapIn(step.From) > p.heapIn(step.To) {
		return 0, time.Time{}
	}
	return p.heapIn(step.From), step.At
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
