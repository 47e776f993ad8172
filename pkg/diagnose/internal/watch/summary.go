package watch

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Verification is the part of a report that has the figures of the watch.
func (v *Verdict) Verification() *report.Verification {
	l := v.log
	seconds := func(d time.Duration) int64 { return int64(d.Seconds()) }
	out := &report.Verification{Kind: l.Ref.Kind.Kind, StartedAt: metav1.NewTime(l.Started), RolledOutAt: metav1.NewTime(l.RolledOut), Interrupted: l.Interrupted,
		WatchedSeconds: seconds(v.Watched), HistorySeconds: seconds(v.Stored), NeededSeconds: seconds(v.Needed), RemainingSeconds: seconds(v.Remaining), Containers: v.Containers()}
	out.Unchanged = v.unchanged()
	if !out.Unchanged {
		for _, d := range v.changes {
			out.Changes = append(out.Changes, report.TemplateChange{Container: d.Container, Field: d.Field, Old: d.Old, New: d.New})
		}
	}
	if v.before.failure != nil {
		out.FailedAfterSeconds = new(seconds(v.before.lasted()))
	}
	return out
}

// Containers sums up each container over the pods of the latest revision.
func (v *Verdict) Containers() []report.WatchedContainer {
	var out []report.WatchedContainer
	for _, p := range v.log.pods(true) {
		for i := range p.Containers {
			container := &p.Containers[i]
			j := slices.IndexFunc(out, func(watched report.WatchedContainer) bool { return watched.Name == container.Name })
			if j < 0 {
				j = len(out)
				out = append(out, report.WatchedContainer{Name: container.Name, Init: container.Init, LimitBytes: container.MemoryLimit})
			}
			v.addTo(&out[j], p, container)
		}
	}
	return out
}

func (v *Verdict) addTo(sum *report.WatchedContainer, p *Pod, container *Container) {
	all := container.series(time.Time{})
	sum.Samples += len(all)
	sum.Restarts += container.Restarts
	if len(all) > 0 {
		sum.Source = string(all[0].Source)
	}
	if peak, _ := p.peakOf(container); peak > 0 {
		sum.PeakBytes = higher(sum.PeakBytes, peak)
	}
	if peak, ok := peakCPU(all); ok {
		sum.PeakCPU = higher(sum.PeakCPU, peak)
	}
	r := v.runOf(p, container)
	if l, ok := loadOf(r.series); ok && l.Periods > 0 {
		sum.Throttled = higher(sum.Throttled, l.Ratio)
	}
	if r.growth.Trend.rank() > Trend(sum.Growth).rank() && !container.Init {
		sum.Growth = string(r.growth.Trend)
		sum.GrowthPerMinute = uint64(r.growth.PerSecond * 60)
	}
}

func higher[T cmp.Ordered](known *T, value T) *T {
	if known != nil && *known > value {
		return known
	}
	return &value
}

// peakOf is the highest usage of a container, and whether no higher one can have been missed. A container that has finished took its
// cgroup with it. The pod's peak includes other containers, so it can only confirm that the last sample missed nothing.
func (p *Pod) peakOf(container *Container) (peak uint64, exact bool) {
	if container.Finished.IsZero() || !container.Exact || container.Final {
		return container.Peak, container.Exact || container.Final
	}
	readAfterwards := p.Peak > 0 && !p.PeakAt.Before(container.Finished)
	if readAfterwards && p.Peak <= container.Peak+container.Peak/10+container.Cache {
		return container.Peak, true
	}
	if readAfterwards && len(p.Containers) == 1 {
		return container.Peak, false
	}
	// If usage was flat until seconds before the container finished, a later spike is unlikely.
	n := len(container.Samples)
	return container.Peak, n > 2 && container.Finished.Sub(container.Samples[n-1].At) <= 3*time.Second && container.Samples[n-1].Held <= container.Samples[n/2].Held+noticeable
}

// Demand is the memory that a container was measured to need, in the pod that needed most.
type Demand struct {
	Container   string
	Peak, Cache uint64
	// Failed is a limit at which it is known or presumed to have failed, 0 if there is none.
	Failed uint64
	// Over is the time that was watched, 0 for a container that ran to completion.
	Over time.Duration
}

// Demands are those of the containers whose memory limit the fix raised, if their peak is certain in every sampled pod.
func (v *Verdict) Demands() []Demand {
	var out []Demand
	for _, sum := range v.Containers() {
		d := Demand{Container: sum.Name}
		certain := sum.PeakBytes != nil
		for _, p := range v.log.pods(true) {
			container := p.Container(sum.Name)
			if container == nil {
				continue
			}
			if peak, exact := p.peakOf(container); peak > 0 {
				d.Peak = max(d.Peak, peak)
				d.Cache = max(d.Cache, container.Cache)
				certain = certain && exact
			}
			if memory, _ := v.limitsOf(container); memory.raised() {
				d.Failed = memory.before
			} else if !v.presumedFixed(p, container) {
				certain = false
			}
			if container.Finished.IsZero() {
				d.Over = v.Watched + v.earlier()
			}
		}
		if certain {
			out = append(out, d)
		}
	}
	return out
}

// raisedWithoutPeak are the containers whose memory limit the fix raised, and that have no [Demand]. A new Job has no earlier template
// that would show a raise.
func (v *Verdict) raisedWithoutPeak() []string {
	var names []string
	demands := v.Demands()
	for _, sum := range v.Containers() {
		memory, _ := v.limitsOf(&Container{Name: sum.Name, MemoryLimit: sum.LimitBytes})
		inNewJob := v.Reason == Completed && !v.changeKnown && sum.LimitBytes > 0
		if (memory.raised() || inNewJob) && !slices.ContainsFunc(demands, func(d Demand) bool { return d.Container == sum.Name }) {
			names = append(names, sum.Name)
		}
	}
	return names
}

// presumedFixed reports whether a container is the one that a fix was about, where no earlier template shows that: it is the one that was
// OOMKilled, or the only one.
func (v *Verdict) presumedFixed(p *Pod, container *Container) bool {
	return !v.changeKnown && (v.before.killed(container.Name) || len(p.Containers) == 1)
}

// SettlesCPU reports whether a container's CPU request can be sized by its average usage: the fix raised its CPU limit, and every sample
// was near that average.
func (v *Verdict) SettlesCPU(container string) bool {
	for _, r := range v.runs() {
		if r.Name != container {
			continue
		}
		aboutCPU := r.cpu.raised() || (v.before.failure == nil && v.presumedFixed(r.pod, r.Container))
		l, ok := loadOf(r.series)
		if peak, _ := peakCPU(r.series); !aboutCPU || (ok && peak > 1.25*l.UsedCPUs) {
			return false
		}
	}
	return true
}

// RaisedCPU reports whether the latest revision raised or removed a CPU limit.
func (v *Verdict) RaisedCPU() bool {
	return slices.ContainsFunc(v.runs(), func(r run) bool { return r.cpu.raised() })
}

// SampledCgroups reports whether the usage of every container that keeps running was read from its cgroup.
func SampledCgroups(verification *report.Verification) bool {
	unsampled := func(container report.WatchedContainer) bool {
		return !container.Init && Source(container.Source) != FromCgroup
	}
	return verification != nil && len(verification.Containers) > 0 && !slices.ContainsFunc(verification.Containers, unsampled)
}
