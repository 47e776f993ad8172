package verify

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// observeHistory records the latest revision, and the one that it replaced. That is the newest one with a Ready pod, or else the newest
// with a failed pod, or else the direct predecessor. A revision that was superseded before it ran is not a useful baseline.
func (l *Log) observeHistory(history changed.History) {
	latest, older := history.Latest()
	l.history = history
	l.latest = latest
	l.revisionCreated = latest.Created
	l.hidden = latest.Hidden
	hasPod := func(ran func(*Pod) bool) func(int) bool {
		return func(i int) bool {
			pods := l.oldPodsOf(older[i])
			hasOnlyLeftovers := i > 0 && !slices.ContainsFunc(pods, func(p *Pod) bool { return p.WasLive })
			return slices.ContainsFunc(pods, ran) && !hasOnlyLeftovers
		}
	}
	l.Previous = nil
	l.olderRevisions = nil
	if len(older) > 0 {
		i := max(changed.Baseline(older, hasPod((*Pod).wasServing), hasPod((*Pod).hasFailed)), 0)
		l.Previous = &older[i]
		l.olderRevisions = older[i+1:]
	}
}

func (l *Log) oldPodsOf(r facts.Revision) []*Pod {
	return slices.DeleteFunc(l.podsByRevision(false), func(p *Pod) bool { return p.templateName() != r.Name })
}

// changesSince returns the fields in which the workload's template differs from an earlier revision.
func (l *Log) changesSince(r facts.Revision) []facts.Difference {
	return changed.Fields(r, facts.Revision{Spec: &l.Workload.Template.Spec, Hidden: l.hidden})
}

// changedMetadata reports whether the latest revision differs from the previous one in an annotation or label that is no restart marker.
func (l *Log) changedMetadata() bool {
	isMetadata := func(d facts.Difference) bool { return d.Kind == facts.MetadataDifference }
	return l.Previous != nil && l.latest.Name != "" && slices.ContainsFunc(changed.Differences(*l.Previous, l.latest), isMetadata)
}

// SeenWell counts, by the name of their revision, the old pods that were Ready without a failure when the watch last saw them, and older
// than the failing run. It leaves out a revision of which any pod has failed.
func (v *Verdict) SeenWell() map[string]int {
	well := map[string]int{}
	var unwell []string
	for _, p := range v.before.oldPods {
		outlasted := v.decidingFailure == nil || v.log.Started.Sub(p.Created) > v.decidingFailure.RunTime()
		if p.hasFailed() {
			unwell = append(unwell, p.templateName())
		} else if p.wasServing() && outlasted {
			well[p.templateName()]++
		}
	}
	for _, name := range unwell {
		delete(well, name)
	}
	return well
}

func (p *Pod) templateName() string { return cmp.Or(p.Template, p.Revision) }
func (p *Pod) wasServing() bool     { return p.WasLive && p.Ready }
func (p *Pod) hasFailed() bool      { return len(p.Failures) > 0 }

// latestChanges returns the fields that the latest revision changed. Without an earlier template, it compares the limits of an old pod with
// those of a new one. It returns false if the changes are unknown.
func (l *Log) latestChanges() ([]facts.Difference, bool) {
	if l.Previous != nil {
		return l.changesSince(*l.Previous), true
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

// templateUnchanged reports whether the watched pods show that no fix was applied. That is so in three cases:
//   - The latest template already failed before the watch, or failed long after its change.
//   - The template is known to equal its predecessor, in the compared fields and in its metadata.
//   - No change is known, the verdict is a failure, and the watch saw several Jobs, which share one template.
//
// It is false for the verdict Worse, which blames a change.
func (v *Verdict) templateUnchanged() bool {
	if v.State == report.StateWorse {
		return false
	}
	if v.before.latestTemplateFailed || v.failedLongAfterChange() {
		return true
	}
	if v.changeKnown {
		return len(v.changes) == 0 && !v.log.changedMetadata()
	}
	return v.failed() && len(v.log.Jobs) > 1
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
		return []report.Figure{{Name: "applied", Label: screen.Applied, Text: pendingSync}}
	case v.templateUnchanged() && (v.before.failure != nil || v.failed()):
		return []report.Figure{{Name: "applied", Label: screen.Applied, Text: "no change: same resources, images, args and env as at the failure"}}
	case v.templateUnchanged():
		return []report.Figure{{Name: "applied", Label: screen.Applied, Text: "no change: resources, images, args and env are those of the previous revision"}}
	case len(v.changes) == 0:
		return nil
	}
	severalContainers := slices.ContainsFunc(v.log.Pods, func(p Pod) bool { return len(p.Containers) > 1 })
	text := changed.Describe(v.shownChanges(), severalContainers)
	if pendingSync != "" && v.failed() {
		text += "; since then, " + pendingSync
	}
	return []report.Figure{{Name: "applied", Label: screen.Applied, Text: text}}
}
