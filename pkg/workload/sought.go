package workload

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Sought is a name or an owner that a scan is asked about. A scan that finds no such object has checked nothing.
type Sought struct {
	// Name is that of an object of Kind, or of any kind if that is empty.
	Kind, Name string
	// Owner is the value of OwnerLabel, or the namespace of an object without that label.
	Owner, OwnerLabel string
}

// String returns the words that the user typed, such as deployment/web or "owner shop".
func (s Sought) String() string {
	if s.Owner == "" {
		return strings.TrimPrefix(strings.ToLower(s.Kind)+"/"+s.Name, "/")
	}
	return cmp.Or(s.OwnerLabel, "owner") + " " + s.Owner
}

// Matches reports whether an object is the one that is sought, or has the sought owner.
func (s Sought) Matches(kind string, object *metav1.ObjectMeta) bool {
	if s.Owner != "" {
		return s.Owner == cmp.Or(object.Labels[s.OwnerLabel], object.Namespace)
	}
	return s.names(kind, object.Name)
}

// MatchesPod is like [Sought.Matches], and also matches the pod's controllers.
func (s Sought) MatchesPod(pod *metav1.ObjectMeta) bool {
	return s.Matches("Pod", pod) || slices.ContainsFunc(subjectsOf(pod), func(subject Subject) bool { return s.names(subject.Kind, subject.Name) })
}

// subjectsOf returns a pod's workload, its owners and its CronJob.
func subjectsOf(pod *metav1.ObjectMeta) []Subject {
	subject := SubjectOf(pod)
	all := []Subject{subject}
	if cronJob, isScheduled := CronJobOf(subject.Name); isScheduled && subject.Kind == Job.Kind {
		all = append(all, Subject{CronJob.Kind, pod.Namespace, cronJob})
	}
	for _, owner := range pod.OwnerReferences {
		all = append(all, Subject{owner.Kind, pod.Namespace, owner.Name})
	}
	return all
}

// MayBe reports whether the name can be that of an object of a kind.
func (s Sought) MayBe(kind string) bool {
	return s.Name != "" && (s.Kind == "" || strings.EqualFold(s.Kind, kind))
}

func (s Sought) names(kind, name string) bool { return s.Name == name && s.MayBe(kind) }
