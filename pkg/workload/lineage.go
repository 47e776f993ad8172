package workload

import (
	"cmp"
	"iter"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Lasting returns the CronJob of a scheduled Job, because each of its Jobs has another name. It returns any other subject unchanged.
func (s Subject) Lasting() Subject {
	if name, scheduled := CronJobOf(s.Name); scheduled && s.Kind == Job.Kind {
		return Subject{CronJob.Kind, s.Namespace, name}
	}
	return s
}

// Compare orders subjects by namespace, name and kind.
func (s Subject) Compare(other Subject) int {
	return cmp.Or(cmp.Compare(s.Namespace, other.Namespace), cmp.Compare(s.Name, other.Name), cmp.Compare(s.Kind, other.Kind))
}

// Lineage finds the lasting workload of a pod that may be gone, from its name and the present pods.
type Lineage struct {
	owners  Owners
	present map[types.NamespacedName]Subject
}

// NewLineage reads only the metadata of the pods.
func NewLineage(present iter.Seq[*corev1.Pod]) *Lineage {
	l := &Lineage{present: map[types.NamespacedName]Subject{}}
	for pod := range present {
		l.owners.AddPod(&pod.ObjectMeta)
		l.present[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}] = SubjectOf(&pod.ObjectMeta).Lasting()
	}
	return l
}

// Of returns the workload of a pod, or the pod itself if no controller can have made its name.
func (l *Lineage) Of(pod types.NamespacedName) Subject {
	if subject, isPresent := l.present[pod]; isPresent {
		return subject
	}
	if controller, isKnown := l.owners.Controller(pod.Namespace, pod.Name); isKnown {
		return l.owners.Workload(controller).Lasting()
	}
	for _, ref := range PossibleOwners(pod.Namespace, pod.Name) {
		// A ReplicaSet belongs to a Deployment. A Job comes before a DaemonSet, which would have a present pod.
		if ref.Kind.Kind == ReplicaSet.Kind {
			continue
		}
		subject := Subject{ref.Kind.Kind, ref.Namespace, ref.Name}
		job, index := cutLastDash(ref.Name)
		if _, isScheduled := CronJobOf(job); isScheduled && isNumber(index) { // an Indexed Job
			subject.Name = job
		}
		return subject.Lasting()
	}
	return Subject{"Pod", pod.Namespace, pod.Name}
}
