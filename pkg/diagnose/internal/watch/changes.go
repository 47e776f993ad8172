package watch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// observeRevisions finds the latest revision, and the one that it replaced: the newest whose pods were Ready or failed, or else its
// predecessor. A revision that was superseded before it ran is no baseline.
func (l *Log) observeRevisions(all []facts.Revision) {
	l.Previous = nil
	l.older = nil
	l.changed = time.Time{}
	latest := slices.IndexFunc(all, func(r facts.Revision) bool {
		return len(facts.PodSpecDifferences(r.Spec, &l.Workload.Template.Spec)) == 0
	})
	if latest >= 0 {
		l.changed = all[latest].Created
		all = slices.Delete(slices.Clone(all), latest, latest+1)
	}
	old := l.pods(false)
	for _, ran := range []func(*Pod) bool{(*Pod).served, (*Pod).hasFailed} {
		for i, r := range all {
			if slices.ContainsFunc(old, func(p *Pod) bool { return p.template() == r.Name && ran(p) }) && l.adjacent(all, i) {
				l.Previous = &all[i]
				l.older = all[i+1:]
				return
			}
		}
	}
	if len(all) > 0 {
		l.Previous = &all[0]
		l.older = all[1:]
	}
}

// adjacent reports whether a revision is the predecessor or was still running. Others have only leftover pods.
func (l *Log) adjacent(earlier []facts.Revision, i int) bool {
	return i == 0 || slices.ContainsFunc(l.Pods, func(p Pod) bool { return p.template() == earlier[i].Name && p.WasLive })
}

func (p *Pod) template() string { return cmp.Or(p.Template, p.Revision) }
func (p *Pod) served() bool     { return p.WasLive && p.Ready }
func (p *Pod) hasFailed() bool  { return len(p.Ends) > 0 }

// differences are the fields that the latest change set. Without an earlier template, the limits of an old pod stand in. It is false if
// neither is known.
func (l *Log) differences() ([]facts.Difference, bool) {
	if l.Previous != nil {
		return facts.PodSpecDifferences(l.Previous.Spec, &l.Workload.Template.Spec), true
	}
	old := l.pods(false)
	latest := l.pods(true)
	if len(latest) == 0 {
		return nil, false
	}
	now := latest[len(latest)-1]
	before := now.BeforeResize
	if len(old) > 0 {
		before = old[len(old)-1].Containers
	}
	limits := slices.DeleteFunc(facts.PodSpecDifferences(specOf(before), specOf(now.Containers)), func(d facts.Difference) bool { return d.Kind != facts.OfResources })
	return limits, len(limits) > 0
}

// specOf has the limits of the containers, and nothing else.
func specOf(containers []Container) *corev1.PodSpec {
	spec := &corev1.PodSpec{}
	for _, container := range containers {
		limits := corev1.ResourceList{}
		if container.MemoryLimit > 0 {
			limits[corev1.ResourceMemory] = *memsize.Quantity(container.MemoryLimit)
		}
		if container.MilliCPU > 0 {
			limits[corev1.ResourceCPU] = *resource.NewMilliQuantity(container.MilliCPU, resource.DecimalSI)
		}
		list := &spec.Containers
		if container.Init {
			list = &spec.InitContainers
		}
		*list = append(*list, corev1.Container{Name: container.Name, Resources: corev1.ResourceRequirements{Limits: limits}})
	}
	return spec
}

// limits are the limit of a container before the latest revision and in it, in bytes or millicores. 0 is none.
type limits struct {
	before, now uint64
	known       bool
}

func (l limits) raised() bool  { return l.known && isLower(l.before, l.now) }
func (l limits) lowered() bool { return l.known && isLower(l.now, l.before) }

// isLower compares two limits, of which 0 is unlimited.
func isLower(a, b uint64) bool { return a > 0 && (b == 0 || a < b) }

func (v *Verdict) limitsOf(container *Container) (memory, cpu limits) {
	milli := uint64(max(container.MilliCPU, 0))
	memory = limits{before: container.MemoryLimit, now: container.MemoryLimit, known: v.changeKnown}
	cpu = limits{before: milli, now: milli, known: v.changeKnown}
	for _, d := range v.changes {
		if d.Container != container.Name || !d.Limit {
			continue
		}
		switch before, now := d.Amounts(); d.Resource {
		case corev1.ResourceMemory:
			memory.before = whole(before)
			memory.now = whole(now)
		case corev1.ResourceCPU:
			cpu.before = whole(1000 * before)
			cpu.now = whole(1000 * now)
		}
	}
	return memory, cpu
}

func whole(amount float64) uint64 { return uint64(min(max(amount+0.5, 0), 1<<62)) }

// unchanged reports whether the latest template is one that failed before the watch, or differs from its predecessor in nothing that
// was read.
func (v *Verdict) unchanged() bool {
	if v.State == report.StateWorse {
		return false
	}
	if v.before.sameTemplate || v.failedLongAfterChange() {
		return true
	}
	if v.changeKnown {
		return len(v.changes) == 0
	}
	return v.failed() && len(v.log.Jobs) > 1 // the Jobs share one template
}

// failedLongAfterChange reports whether a pod failed before the watch, and no change preceded the watch.
func (v *Verdict) failedLongAfterChange() bool {
	if v.end == nil || v.Pod.Resized || !v.end.At.Before(v.log.Started) {
		return false
	}
	return v.log.Started.Sub(v.Pod.Created) > time.Hour
}

// changeFigure shows what differs from the template that the latest one replaced.
func (v *Verdict) changeFigure() []report.Figure {
	noArrival := v.noChangeArrived()
	switch {
	case v.Reason == NotSynced:
		return nil
	case noArrival != "" && v.failed() && (v.unchanged() || len(v.changes) == 0):
		return []report.Figure{{Name: "applied", Text: noArrival}}
	case v.unchanged() && (v.before.failure != nil || v.failed()):
		return []report.Figure{{Name: "applied", Text: "no change: same resources, images, args and env as at the failure"}}
	case v.unchanged():
		return []report.Figure{{Name: "applied", Text: "no change: resources, images, args and env are those of the previous revision"}}
	case len(v.changes) == 0:
		return nil
	}
	text := v.describeChanges()
	if noArrival != "" && v.failed() {
		text += "; since then, " + noArrival
	}
	return []report.Figure{{Name: "applied", Text: text}}
}

// describeChanges lists the first changes. A request that moves like its limit shares the values with it.
func (v *Verdict) describeChanges() string {
	const maxNamed = 3
	several := slices.ContainsFunc(v.log.Pods, func(p Pod) bool { return len(p.Containers) > 1 })
	named := v.changes[:min(len(v.changes), maxNamed)]
	var parts []string
	for i, d := range named {
		text := check.Truncate(d.Field, 60)
		if followedByTwin := i+1 < len(named) && movesAlike(d, named[i+1]); followedByTwin {
			parts = append(parts, text)
			continue
		}
		if hasShortValues := d.Kind <= facts.OfImage; hasShortValues {
			text += " " + shortValue(d.Old) + " → " + shortValue(d.New)
		}
		if several && d.Container != "" {
			text += " in " + d.Container
		}
		parts = append(parts, text)
	}
	if more := len(v.changes) - maxNamed; more > 0 {
		parts = append(parts, check.Plural(more, "more field"))
	}
	return strings.Join(parts, ", ")
}

func movesAlike(left, right facts.Difference) bool {
	sameResource := left.Kind == facts.OfResources && left.Container == right.Container && left.Resource == right.Resource
	return sameResource && left.Old == right.Old && left.New == right.New
}

// shortValue is an amount, or an image without its registry and path.
func shortValue(value string) string {
	return cmp.Or(check.Truncate(value[strings.LastIndexByte(value, '/')+1:], 40), "none")
}
