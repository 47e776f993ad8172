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

// observeRevisions records when the latest revision was created, and which revision it replaced. That is the newest one with a Ready pod,
// or else the newest with a failed pod, or else the direct predecessor. A revision that was superseded before it ran is not a useful
// baseline.
func (l *Log) observeRevisions(all []facts.Revision) {
	l.Previous = nil
	l.olderRevisions = nil
	l.revisionCreated = time.Time{}
	latest := slices.IndexFunc(all, func(r facts.Revision) bool {
		return len(facts.PodSpecDifferences(r.Spec, &l.Workload.Template.Spec)) == 0
	})
	if latest >= 0 {
		l.revisionCreated = all[latest].Created
		all = slices.Delete(slices.Clone(all), latest, latest+1)
	}
	old := l.podsByRevision(false)
	for _, ran := range []func(*Pod) bool{(*Pod).wasServing, (*Pod).hasFailed} {
		for i, r := range all {
			if slices.ContainsFunc(old, func(p *Pod) bool { return p.templateName() == r.Name && ran(p) }) && l.mayBePrevious(all, i) {
				l.Previous = &all[i]
				l.olderRevisions = all[i+1:]
				return
			}
		}
	}
	if len(all) > 0 {
		l.Previous = &all[0]
		l.olderRevisions = all[1:]
	}
}

// mayBePrevious reports whether earlier[i] directly precedes the latest revision, or still had live pods during the watch. Other revisions
// have only leftover pods.
func (l *Log) mayBePrevious(earlier []facts.Revision, i int) bool {
	return i == 0 || slices.ContainsFunc(l.Pods, func(p Pod) bool { return p.templateName() == earlier[i].Name && p.WasLive })
}

func (p *Pod) templateName() string { return cmp.Or(p.Template, p.Revision) }
func (p *Pod) wasServing() bool     { return p.WasLive && p.Ready }
func (p *Pod) hasFailed() bool      { return len(p.Failures) > 0 }

// latestChanges returns the fields that the latest revision changed. Without an earlier template, it compares the limits of an old pod with
// those of a new one. It returns false if the changes are unknown.
func (l *Log) latestChanges() ([]facts.Difference, bool) {
	if l.Previous != nil {
		return facts.PodSpecDifferences(l.Previous.Spec, &l.Workload.Template.Spec), true
	}
	old := l.podsByRevision(false)
	latest := l.podsByRevision(true)
	if len(latest) == 0 {
		return nil, false
	}
	now := latest[len(latest)-1]
	before := now.BeforeResize // without an old pod, compare with the limits before an in-place resize
	if len(old) > 0 {
		before = old[len(old)-1].Containers
	}
	limits := slices.DeleteFunc(facts.PodSpecDifferences(specWithLimits(before), specWithLimits(now.Containers)), func(d facts.Difference) bool { return d.Kind != facts.ResourcesDifference })
	return limits, len(limits) > 0
}

// specWithLimits returns a pod spec that has only the names and limits of the containers.
func specWithLimits(containers []Container) *corev1.PodSpec {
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

// limitChange is a container's limit before the latest revision and in it, in bytes or millicores. 0 means unlimited.
type limitChange struct {
	before, now uint64
	known       bool
}

func (l limitChange) raised() bool  { return l.known && isLower(l.before, l.now) }
func (l limitChange) lowered() bool { return l.known && isLower(l.now, l.before) }

// isLower compares two limits, of which 0 is unlimited.
func isLower(a, b uint64) bool { return a > 0 && (b == 0 || a < b) }

// limitChanges returns the container's memory and CPU limits before and after the latest change.
func (v *Verdict) limitChanges(container *Container) (memory, cpu limitChange) {
	milli := uint64(max(container.MilliCPU, 0))
	memory = limitChange{before: container.MemoryLimit, now: container.MemoryLimit, known: v.changeKnown}
	cpu = limitChange{before: milli, now: milli, known: v.changeKnown}
	for _, d := range append(v.log.inheritedChanges(container.Name), v.changes...) {
		if d.Container != container.Name || !d.Limit {
			continue
		}
		switch before, now := d.Amounts(); d.Resource {
		case corev1.ResourceMemory:
			memory.before = roundToUint(before)
			memory.now = roundToUint(now)
		case corev1.ResourceCPU:
			cpu.before = roundToUint(1000 * before)
			cpu.now = roundToUint(1000 * now)
		}
	}
	return memory, cpu
}

// roundToUint rounds amount to the nearest integer, clamped to a range that cannot overflow.
func roundToUint(amount float64) uint64 { return uint64(min(max(amount+0.5, 0), 1<<62)) }

// templateUnchanged reports whether no fix was applied: the latest template already failed before the watch, or equals its predecessor in
// all compared fields. It is false if the verdict is that the change made things worse.
func (v *Verdict) templateUnchanged() bool {
	if v.State == report.StateWorse {
		return false
	}
	if v.before.latestTemplateFailed || v.failedLongAfterChange() {
		return true
	}
	if v.changeKnown {
		return len(v.changes) == 0
	}
	return v.failed() && len(v.log.Jobs) > 1 // the Jobs share one template
}

// failedLongAfterChange reports whether the pod failed before the watch, and is so old that no recent change can have created it.
func (v *Verdict) failedLongAfterChange() bool {
	if v.decidingFailure == nil || v.Pod.Resized || !v.decidingFailure.At.Before(v.log.Started) {
		return false
	}
	return v.log.Started.Sub(v.Pod.Created) > time.Hour
}

// changeFigure returns the "applied" row, which shows how the latest template differs from the previous one, or nil.
func (v *Verdict) changeFigure() []report.Figure {
	pendingSync := v.pendingSyncText()
	switch {
	case v.Reason == NotSynced:
		return nil
	case pendingSync != "" && v.failed() && (v.templateUnchanged() || len(v.changes) == 0):
		return []report.Figure{{Name: "applied", Text: pendingSync}}
	case v.templateUnchanged() && (v.before.failure != nil || v.failed()):
		return []report.Figure{{Name: "applied", Text: "no change: same resources, images, args and env as at the failure"}}
	case v.templateUnchanged():
		return []report.Figure{{Name: "applied", Text: "no change: resources, images, args and env are those of the previous revision"}}
	case len(v.changes) == 0:
		return nil
	}
	text := v.describeChanges()
	if pendingSync != "" && v.failed() {
		text += "; since then, " + pendingSync
	}
	return []report.Figure{{Name: "applied", Text: text}}
}

// describeChanges lists the first few changed fields. If a request and its limit have the same old and new values, the values are printed
// once.
func (v *Verdict) describeChanges() string {
	const maxNamed = 3
	multiContainer := slices.ContainsFunc(v.log.Pods, func(p Pod) bool { return len(p.Containers) > 1 })
	changes := v.shownChanges()
	listed := changes[:min(len(changes), maxNamed)]
	var parts []string
	for i, d := range listed {
		text := check.Truncate(d.Field, 60)
		if sharesValuesWithNext := i+1 < len(listed) && isSameResourceChange(d, listed[i+1]); sharesValuesWithNext {
			parts = append(parts, text)
			continue
		}
		if hasShortValues := d.Kind <= facts.ImageDifference; hasShortValues {
			text += " " + shortValue(d.Old) + " → " + shortValue(d.New)
		}
		if multiContainer && d.Container != "" {
			text += " in " + d.Container
		}
		parts = append(parts, text)
	}
	if more := len(changes) - maxNamed; more > 0 {
		parts = append(parts, check.Plural(more, "more field"))
	}
	return strings.Join(parts, ", ")
}

// isSameResourceChange reports whether two fields of one container's resource changed from the same old value to the same new value.
func isSameResourceChange(left, right facts.Difference) bool {
	sameResource := left.Kind == facts.ResourcesDifference && left.Container == right.Container && left.Resource == right.Resource
	return sameResource && left.Old == right.Old && left.New == right.New
}

// shortValue returns a quantity or an image for display, without the image's registry and path. It returns "none" for an empty value.
func shortValue(value string) string {
	return cmp.Or(check.Truncate(value[strings.LastIndexByte(value, '/')+1:], 40), "none")
}
