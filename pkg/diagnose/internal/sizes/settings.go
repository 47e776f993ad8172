package sizes

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// settingFloor returns the memory that the program may take by its heap or cache settings, with what it needs beside them. unknown is set
// if such a setting has no known size, or may be in a source that was not read.
func (s *sizing) settingFloor() (floor float64, unknown bool) {
	if s.Resource != corev1.ResourceMemory {
		return 0, false
	}
	pod := &corev1.Pod{Namespace: s.workload.Namespace, Name: s.workload.Name}
	pod.Spec.Containers = []corev1.Container{s.container.Container}
	if stored := s.workload.Stored; stored != nil && stored.Spec != nil {
		pod.Spec.Volumes = stored.Spec.Volumes
	}
	podFacts := facts.NewPodWithoutCgroups(&facts.Node{Snap: s.snap, Gaps: &gap.Log{}}, pod)
	p := profile.ForContainerName(podFacts, s.container.Name)

	var bytes uint64
	heap, hasHeap := p.ConfiguredHeap(memsize.Bytes(s.container.Resources.Limits))
	if hasHeap && (heap.Flag != nil || heap.IsAppDefault) { // a runtime's default is no sign of intent, and the image may override it
		bytes = memsize.LimitForHeap(p, heap.Bytes)
	}
	for _, role := range []program.Role{program.HeapInitial, program.CacheMax, program.MemoryMax, program.SharedBuffers} {
		if flag, presence := p.Flag(role); presence == profile.Set && flag.Bytes > 0 {
			bytes = max(bytes, memsize.LimitFor(p.Runtime.Name, flag.Bytes))
		}
	}
	_, percent := p.Flag(program.HeapPercent)
	followsNode := percent == profile.Set && !hasHeap
	mayBeHidden := bytes == 0 && p.Runtime.Name != "" && p.HasUnreadOptions()
	return float64(bytes) / memsize.Mi, followsNode || mayBeHidden
}
