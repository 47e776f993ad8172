package sizes

import (
	"cmp"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Sizer sizes the workloads of a snapshot.
type Sizer struct {
	// History is nil if the snapshot has none, and Err then says why.
	History *usage.History
	Err     error
	// Needed is the time that the history of a container must cover.
	Needed time.Duration

	period      time.Duration // that was asked for
	snap        *snapshot.Snapshot
	records     map[workload.Subject]*usage.Workload
	workloads   map[workload.Subject]*facts.Workload
	pods        map[workload.Subject][]*corev1.Pod // those that have ended too
	hpas        facts.HPAs
	sizedByVPA  map[workload.Subject]bool
	limitRanges map[string][]corev1.LimitRange

	mu    sync.Mutex
	sized map[workload.Subject]*Workload
}

// New returns the sizer for the history of a snapshot in the duration since before until. Zero values mean all that is stored.
func New(s *snapshot.Snapshot, since time.Duration, until time.Time) *Sizer {
	sizer := &Sizer{
		snap: s, records: map[workload.Subject]*usage.Workload{}, workloads: map[workload.Subject]*facts.Workload{}, pods: map[workload.Subject][]*corev1.Pod{},
		sizedByVPA: map[workload.Subject]bool{}, limitRanges: map[string][]corev1.LimitRange{}, sized: map[workload.Subject]*Workload{},
	}
	for object, stored := range facts.ReadWorkloads(s) {
		if isSizedKind(object.Kind) {
			sizer.workloads[subjectOf(object)] = stored
		}
	}
	pods, _ := s.Pods() // the caller reports a list that was not read
	for i := range pods {
		subject := usage.SubjectOf(&pods[i].ObjectMeta)
		sizer.pods[subject] = append(sizer.pods[subject], &pods[i])
	}
	sizer.hpas, _ = facts.ReadHPAs(s)
	for _, target := range fix.VPATargets(s) {
		sizer.sizedByVPA[subjectOf(target)] = true
	}
	ranges, _ := s.LimitRanges()
	for _, limitRange := range ranges {
		sizer.limitRanges[limitRange.Namespace] = append(sizer.limitRanges[limitRange.Namespace], limitRange)
	}
	sizer.History, sizer.Err = usage.Read(s.File, since, until, sizer.targets)
	if sizer.History != nil {
		sizer.period = cmp.Or(since, sizer.History.Until.Sub(sizer.History.From))
		sizer.Needed = neededFor(sizer.period)
		for i := range sizer.History.Workloads {
			sizer.records[sizer.History.Workloads[i].Subject()] = &sizer.History.Workloads[i]
		}
	}
	return sizer
}

// Shared is like [New], but returns the same sizer to all callers with these arguments.
func Shared(s *snapshot.Snapshot, since time.Duration, until time.Time) *Sizer {
	type key struct {
		since time.Duration
		until time.Time
	}
	return s.Derived(key{since, until}, func() *Sizer { return New(s, since, until) })
}

// RecordOf returns the history of a pod's workload, or nil.
func (sizer *Sizer) RecordOf(pod *corev1.Pod) *usage.Workload {
	if len(sizer.records) == 0 {
		return nil
	}
	return sizer.records[usage.SubjectOf(&pod.ObjectMeta)]
}

func subjectOf(o change.Object) workload.Subject {
	return workload.Subject{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
}

// targets returns the workloads of the snapshot, and the other owners of its pods.
func (sizer *Sizer) targets() []usage.Target {
	targets := usage.Targets{}
	for subject, stored := range sizer.workloads {
		targets.Add(subject, &stored.Template.Spec, "")
	}
	for subject, pods := range sizer.pods {
		for _, pod := range pods {
			targets.Add(subject, &pod.Spec, pod.Name)
		}
	}
	return targets.Sorted()
}

// Objects returns the workloads of the snapshot and the other owners of its pods, by namespace and name.
func (sizer *Sizer) Objects() (out []change.Object) {
	for _, target := range sizer.targets() {
		out = append(out, change.Object{Kind: target.Kind, Namespace: target.Namespace, Name: target.Name})
	}
	return out
}

// Of returns the sizes of a workload. Callers share the result.
func (sizer *Sizer) Of(o change.Object) *Workload {
	sizer.mu.Lock()
	defer sizer.mu.Unlock()
	subject := subjectOf(o)
	if w := sizer.sized[subject]; w != nil {
		return w
	}
	w := &Workload{Object: o, Stored: sizer.workloads[subject], HPA: sizer.hpas.Of(o)}
	if w.Stored != nil {
		w.Object = w.Stored.Object
	}
	w.Pods = slices.DeleteFunc(slices.Clone(sizer.pods[subject]), func(pod *corev1.Pod) bool { return !facts.IsActivePod(pod) })
	sizer.size(w)
	sizer.sized[subject] = w
	return w
}
