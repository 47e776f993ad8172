package setting

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// This file compares an edit with a template that someone has changed since the pod was created.

// primaryOption is the option that the edit is for. The others only have to change with it.
func (e Edit) primaryOption() Option {
	for _, o := range e.options {
		if !slices.ContainsFunc(e.options, func(other Option) bool { return slices.Contains(other.Companions, o.Name) }) {
			return o
		}
	}
	return e.options[0]
}

// numericValue is the size or count that a setting has in a profile, 0 if it is unknown or unlimited.
func numericValue(p *profile.Profile, s program.Setting) float64 {
	if s.Role == program.HeapMax { // a percentage sets it too
		heap, _ := p.ConfiguredHeap(uint64(max(p.Container.Resources.Limits.Memory().Value(), 0)))
		return float64(heap.Bytes)
	}
	v := p.Effective(s)
	return max(float64(v.Bytes), v.Number)
}

// isAlreadyInTemplate reports whether the template's setting already reaches the edit's value, within 10%, which is not worth a restart. With
// resizes, the edit comes with a new limit, so a changed limit alone does not count.
func (e Edit) isAlreadyInTemplate(resizes bool) bool {
	o := e.primaryOption()
	target, parsed := program.Location{Name: o.Name, Text: o.Value}.Flag()
	if e.profile.Before == nil || !parsed {
		return false
	}
	want, now := max(float64(target.Bytes), target.Number), numericValue(e.profile, o.Setting)
	if unchanged := now == numericValue(e.profile.Before, o.Setting); now == 0 || (unchanged && (resizes || e.limitChange() <= 0)) {
		return false
	}
	if e.verb == "raise" {
		return now >= want/1.1
	}
	return now <= want*1.1
}

// resource returns the resource whose limit the setting is sized for: CPU for a count of threads or CPUs, and otherwise memory.
func (e Edit) resource() corev1.ResourceName {
	if slices.Contains([]program.Role{program.CPUs, program.Threads, program.GCThreads}, e.primaryOption().Role) {
		return corev1.ResourceCPU
	}
	return corev1.ResourceMemory
}

// limitChange is above 0 if the template's limit is higher than the pod's, and below 0 if it is lower.
func (e Edit) limitChange() int {
	if e.profile.Before == nil {
		return 0
	}
	was, limited := e.profile.Before.Container.Resources.Limits[e.resource()]
	now, stillLimited := e.profile.Container.Resources.Limits[e.resource()]
	if !limited && stillLimited {
		return -1
	}
	return now.Cmp(was)
}
