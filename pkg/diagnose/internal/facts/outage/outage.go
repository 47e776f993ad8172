// Package outage observes which workloads are down: they want pods, were read in full, and have none Ready.
//
// A Ready pod that was not read would refute that. A workload therefore counts as read in full only if its pods were all listed, or if
// the input has as many of them as its status counts.
package outage

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Outage is a workload that is down.
type Outage struct {
	Of workload.Subject
	// Wanted is the number of pods that it wants or, if its spec was not read, that it has.
	Wanted int
	// Unready counts its pods that have neither ended nor begun to terminate.
	Unready int
}

// Observer finds the outages of a snapshot.
type Observer struct {
	snap      *snapshot.Snapshot
	workloads map[workload.Subject]*facts.Workload
	// unready and noneReady are from the census, which also counted the pods that the snapshot lacks.
	unready   map[workload.Subject]int
	noneReady map[workload.Subject]bool
	known     map[workload.Subject]*Outage
}

// NewObserver returns an observer. looks are the groups of the snapshot's census, if it has one.
func NewObserver(s *snapshot.Snapshot, looks []*workload.Look) *Observer {
	o := &Observer{snap: s, unready: map[workload.Subject]int{}, noneReady: map[workload.Subject]bool{}, known: map[workload.Subject]*Outage{}}
	for _, look := range looks {
		o.unready[look.Of] += look.Down
		o.noneReady[look.Of] = look.NoneReady
	}
	return o
}

// Of returns the outage of a workload, or nil if it is not down or that is not known.
func (o *Observer) Of(subject workload.Subject) *Outage {
	if _, known := o.known[subject]; !known {
		o.known[subject] = o.observe(subject)
	}
	return o.known[subject]
}

// Among returns the outages of the workloads of some pods that have not ended, sorted by namespace and name.
func (o *Observer) Among(pods []corev1.Pod) (outages []*Outage) {
	for i := range pods {
		if !facts.IsActivePod(&pods[i]) {
			continue
		}
		if outage := o.Of(workload.SubjectOf(&pods[i].ObjectMeta)); outage != nil && !slices.Contains(outages, outage) {
			outages = append(outages, outage)
		}
	}
	slices.SortStableFunc(outages, func(left, right *Outage) int {
		return cmp.Or(cmp.Compare(left.Of.Namespace, right.Of.Namespace), cmp.Compare(left.Of.Name, right.Of.Name))
	})
	return outages
}

func (o *Observer) observe(subject workload.Subject) *Outage {
	if slices.Contains([]string{"Pod", workload.Job.Kind, workload.CronJob.Kind}, subject.Kind) {
		return nil
	}
	pods := o.snap.Replicas(subject)
	if slices.ContainsFunc(pods, facts.IsServing) || slices.ContainsFunc(pods, isNoReplica) {
		return nil
	}
	unready := 0
	for _, pod := range pods {
		if facts.IsActivePod(pod) && pod.DeletionTimestamp == nil {
			unready++
		}
	}
	outage := &Outage{Of: subject, Unready: max(unready, o.unready[subject])}
	status, wasRead := o.statusOf(subject)
	outage.Wanted = status.wanted
	if !wasRead {
		outage.Wanted = outage.Unready
	}
	if outage.Wanted <= 0 || !o.wasReadInFull(outage, status) {
		return nil
	}
	return outage
}

// isNoReplica reports whether a pod runs to completion, or is only a manifest. Neither is meant to be Ready.
func isNoReplica(pod *corev1.Pod) bool {
	policy := pod.Spec.RestartPolicy
	return policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure || snapshot.HasOnlySpec(pod)
}

func (o *Observer) wasReadInFull(outage *Outage, status status) bool {
	subject := outage.Of
	if o.noneReady[subject] {
		return true
	}
	hasCountedPods := outage.Unready >= status.pods
	ofWorkload := podscope.Scope{Namespace: subject.Namespace, Kind: subject.Kind, Name: subject.Name}
	if _, err := o.snap.Pods(); err == nil && capacity.HasAllPodsOf(o.snap, ofWorkload, podscope.Scope{Namespace: subject.Namespace}) {
		return hasCountedPods || status.ready == 0 // a status lags behind a pod that was just deleted
	}
	return status.isWritten && status.ready == 0 && hasCountedPods
}

// status is what a workload says of its pods.
type status struct {
	wanted, pods, ready int
	// isWritten is false if the controller has counted nothing, as in a manifest.
	isWritten bool
}

func (o *Observer) statusOf(subject workload.Subject) (result status, wasRead bool) {
	if o.workloads == nil {
		o.workloads = map[workload.Subject]*facts.Workload{}
		for ref, w := range facts.ReadWorkloads(o.snap) {
			o.workloads[workload.Subject{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}] = w
		}
	}
	switch w := o.workloads[subject]; {
	case w == nil:
		return status{}, false
	case w.Deployment != nil:
		counts := w.Deployment.Status
		return newStatus(w.Meta, ptr.Deref(w.Deployment.Spec.Replicas, 1), counts.Replicas, max(counts.ReadyReplicas, counts.AvailableReplicas), counts.ObservedGeneration), true
	case w.StatefulSet != nil:
		counts := w.StatefulSet.Status
		return newStatus(w.Meta, ptr.Deref(w.StatefulSet.Spec.Replicas, 1), counts.Replicas, counts.ReadyReplicas, counts.ObservedGeneration), true
	case w.ReplicaSet != nil:
		counts := w.ReplicaSet.Status
		return newStatus(w.Meta, ptr.Deref(w.ReplicaSet.Spec.Replicas, 1), counts.Replicas, counts.ReadyReplicas, counts.ObservedGeneration), true
	case w.DaemonSet != nil:
		counts := w.DaemonSet.Status
		result = newStatus(w.Meta, counts.DesiredNumberScheduled, counts.CurrentNumberScheduled, counts.NumberReady, counts.ObservedGeneration)
		return result, result.isWritten // only its status says how many pods it wants
	}
	return status{}, false
}

func newStatus(meta *metav1.ObjectMeta, wanted, pods, ready int32, observedGeneration int64) status {
	if meta.DeletionTimestamp != nil {
		wanted = 0
	}
	return status{wanted: int(wanted), pods: int(pods), ready: int(ready), isWritten: observedGeneration > 0 || pods > 0}
}
