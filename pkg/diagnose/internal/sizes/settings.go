package sizes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// program returns what the container's spec shows of its program.
func (s *sizing) program() *profile.Profile {
	if s.profile != nil {
		return s.profile
	}
	pod := &corev1.Pod{Namespace: s.workload.Namespace, Name: s.workload.Name}
	pod.Spec.Containers = []corev1.Container{s.container.Container}
	if stored := s.workload.Stored; stored != nil && stored.Spec != nil {
		pod.Spec.Volumes = stored.Spec.Volumes
	}
	podFacts := facts.NewPodWithoutCgroups(&facts.Node{Snap: s.snap, Gaps: &gap.Log{}}, pod)
	s.profile = profile.ForContainerName(podFacts, s.container.Name)
	return s.profile
}

// sizesItselfByLimit reports whether the program is known to derive a heap or cache from its memory limit.
func (s *sizing) sizesItselfByLimit() bool {
	p := s.program()
	heap, hasHeap := p.ConfiguredHeap(memsize.Bytes(s.container.Resources.Limits))
	if s.isPassedToProgram("limits") || (hasHeap && heap.FollowsLimit()) {
		return true
	}
	if hasHeap && heap.Flag != nil {
		return false
	}
	setting, hasSetting := p.MemorySizing()
	return p.AppOrRuntime().SizesItself || (hasSetting && setting.Follows == program.Limit && setting.Flag == nil)
}

// isPassedToProgram reports whether the downward API gives a program the container's amount in "requests" or "limits".
func (s *sizing) isPassedToProgram(list string) bool {
	stored := s.workload.Stored
	if stored == nil || stored.Spec == nil {
		return false
	}
	selects := func(field *corev1.ResourceFieldSelector, reader string) bool {
		return field != nil && field.Resource == list+"."+string(s.Resource) && cmp.Or(field.ContainerName, reader) == s.container.Name
	}
	for _, reader := range facts.ContainersOf(&corev1.Pod{Spec: *stored.Spec}) {
		if slices.ContainsFunc(reader.Env, func(e corev1.EnvVar) bool {
			return e.ValueFrom != nil && selects(e.ValueFrom.ResourceFieldRef, reader.Name)
		}) {
			return true
		}
	}
	return slices.ContainsFunc(downwardFilesOf(stored.Spec), func(file corev1.DownwardAPIVolumeFile) bool { return selects(file.ResourceFieldRef, "") })
}

func downwardFilesOf(spec *corev1.PodSpec) (files []corev1.DownwardAPIVolumeFile) {
	for i := range spec.Volumes {
		volume := &spec.Volumes[i]
		files = append(files, ptr.Deref(volume.DownwardAPI, corev1.DownwardAPIVolumeSource{}).Items...)
		for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
			files = append(files, ptr.Deref(source.DownwardAPI, corev1.DownwardAPIProjection{}).Items...)
		}
	}
	return files
}

// settingFloor returns the memory that the program may take by its heap or cache settings, with what it needs beside them. unknown is set
// if such a setting has no known size, or may be in a source that was not read.
func (s *sizing) settingFloor() (floor float64, unknown bool) {
	if s.Resource != corev1.ResourceMemory {
		return 0, false
	}
	p := s.program()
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
