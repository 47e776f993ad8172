package sizes

import (
	"cmp"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/recorded"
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

	period     time.Duration // that was asked for
	snap       *snapshot.Snapshot
	records    map[workload.Subject]*usage.Workload
	workloads  map[workload.Subject]*facts.Workload
	pods       map[workload.Subject][]*corev1.Pod // those that have ended too
	hpas       facts.HPAs
	sizedByVPA map[workload.Subject]bool
	// The remaining fields are by namespace.
	hpaCounts   map[string]int
	limitRanges map[string][]corev1.LimitRange
	quotas      map[string][]corev1.ResourceQuota
}

func newSizer(s *snapshot.Snapshot, since time.Duration, until time.Time) *Sizer {
	sizer := &Sizer{
		snap: s, records: map[workload.Subject]*usage.Workload{}, workloads: map[workload.Subject]*facts.Workload{}, pods: map[workload.Subject][]*corev1.Pod{},
		sizedByVPA: map[workload.Subject]bool{}, limitRanges: map[string][]corev1.LimitRange{}, quotas: map[string][]corev1.ResourceQuota{}, hpaCounts: map[string]int{},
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
	sizer.hpas, _ = facts.ReadHPAs(s) // keepUnchecked looks at the errors of these lists
	for target := range sizer.hpas {
		sizer.hpaCounts[target.Namespace]++
	}
	quotas, _ := s.ResourceQuotas()
	for _, quota := range quotas {
		sizer.quotas[quota.Namespace] = append(sizer.quotas[quota.Namespace], quota)
	}
	for _, target := range fix.VPATargets(s) {
		sizer.sizedByVPA[subjectOf(target)] = true
	}
	ranges, _ := s.LimitRanges()
	for _, limitRange := range ranges {
		sizer.limitRanges[limitRange.Namespace] = append(sizer.limitRanges[limitRange.Namespace], limitRange)
	}
	sizer.History, sizer.Err = recorded.Usage(s, since, until, sizer.targets)
	if sizer.History != nil {
		sizer.period = cmp.Or(since, sizer.History.Until.Sub(sizer.History.From))
		sizer.Needed = neededFor(sizer.period)
		for i := range sizer.History.Workloads {
			sizer.records[sizer.History.Workloads[i].Subject()] = &sizer.History.Workloads[i]
		}
	}
	return sizer
}

// For returns the sizer for the history of a snapshot in the duration since before until. Zero values mean all that is stored.
func For(s *snapshot.Snapshot, since time.Duration, until time.Time) *Sizer {
	type key struct {
		since time.Duration
		until time.Time
	}
	return s.Derived(key{since, until}, func() *Sizer { return newSizer(s, since, until) })
}

// Failed reports whether there is no history although a Prometheus was found.
func (sizer *Sizer) Failed() bool {
	gap, isGap := errors.AsType[*snapshot.GapError](sizer.Err)
	return isGap && gap.Path == usage.File && gap.Reason != snapshot.ReasonNotCollected && gap.Reason != snapshot.ReasonNotFound
}

// RecordOf returns the history of a pod's workload. It is nil if there is none, or it is unconfirmed.
func (sizer *Sizer) RecordOf(pod *corev1.Pod) *usage.Workload {
	if len(sizer.records) == 0 {
		return nil
	}
	if record := sizer.records[usage.SubjectOf(&pod.ObjectMeta)]; record != nil && record.Unconfirmed == "" {
		return record
	}
	return nil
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

// unsized returns a workload of the snapshot, or another owner of its pods, without its containers.
func (sizer *Sizer) unsized(target usage.Target) *Workload {
	object := change.Object{Kind: target.Kind, Namespace: target.Namespace, Name: target.Name}
	subject := subjectOf(object)
	w := &Workload{Object: object, Stored: sizer.workloads[subject], HPA: sizer.hpas.Of(object)}
	if w.Stored != nil {
		w.Object = w.Stored.Object
	}
	w.Pods = slices.DeleteFunc(slices.Clone(sizer.pods[subject]), func(pod *corev1.Pod) bool { return !facts.IsActivePod(pod) })
	return w
}
