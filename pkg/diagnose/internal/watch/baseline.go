package watch

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
)

// baseline is how the subject did before the fix, as far as that is known.
type baseline struct {
	// failure is the earlier failure that took longest, nil if none was seen. replaced: it happened under another spec.
	failure  *End
	replaced bool
	// old are the pods of earlier revisions.
	old []*Pod
}

func (l *Log) baseline() baseline {
	b := baseline{old: l.pods(false)}
	take := func(e *End, replaced bool) {
		if e.Container != "" && (b.failure == nil || e.Lasted() > b.failure.Lasted()) {
			b.failure, b.replaced = e, replaced
		}
	}
	for _, p := range b.old {
		for i := range p.Ends {
			take(&p.Ends[i], true)
		}
	}
	for _, p := range l.pods(true) {
		for i := range p.Ends {
			if p.Ends[i].Earlier {
				take(&p.Ends[i], p.Resized)
			}
		}
	}
	if b.failure == nil && l.StoredFailure != nil {
		take(l.StoredFailure, false)
	}
	return b
}

func (b baseline) lasted() time.Duration {
	if b.failure == nil {
		return 0
	}
	return b.failure.Lasted()
}

// killed reports whether the container is known to have been OOMKilled before.
func (b baseline) killed(container string) bool {
	return b.failure != nil && b.failure.OOM() && b.failure.Container == container
}

// ran reports whether an old pod got as far as starting its containers.
func (b baseline) ran() bool { return slices.ContainsFunc(b.old, func(p *Pod) bool { return p.Ran }) }

// healthy reports whether there were old pods, and all were Ready without a failure.
func (b baseline) healthy() bool {
	return len(b.old) > 0 && !slices.ContainsFunc(b.old, func(p *Pod) bool { return !p.Ready || len(p.Ends) > 0 })
}

// limits are the limit of a container before the latest revision and in it. 0 is none.
type limits struct {
	before, now uint64
	known       bool
}

func (c limits) raised() bool  { return c.known && isLower(c.before, c.now) }
func (c limits) lowered() bool { return c.known && isLower(c.now, c.before) }

// isLower compares two limits, of which 0 is unlimited.
func isLower(a, b uint64) bool { return a > 0 && (b == 0 || a < b) }

// limitsOf compares two templates, or without an earlier one an old pod with a new one.
func (l *Log) limitsOf(k *Container) (memory, cpu limits) {
	if l.Previous != nil {
		was, wasThere := limitsIn(l.Previous.Spec, k.Name)
		now, isThere := limitsIn(&l.Workload.Template.Spec, k.Name)
		milli := func(list corev1.ResourceList) uint64 { return uint64(max(list.Cpu().MilliValue(), 0)) }
		return limits{memsize.Bytes(was), memsize.Bytes(now), wasThere && isThere}, limits{milli(was), milli(now), wasThere && isThere}
	}
	for _, p := range slices.Backward(l.pods(false)) {
		if was := p.Container(k.Name); was != nil {
			return limits{was.MemoryLimit, k.MemoryLimit, true}, limits{uint64(max(was.MilliCPU, 0)), uint64(max(k.MilliCPU, 0)), true}
		}
	}
	return memory, cpu
}

func limitsIn(spec *corev1.PodSpec, name string) (corev1.ResourceList, bool) {
	for _, k := range slices.Concat(spec.InitContainers, spec.Containers) {
		if k.Name == name {
			return k.Resources.Limits, true
		}
	}
	return nil, false
}
