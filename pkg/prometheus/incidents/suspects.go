package incidents

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// maxPods is the most pods of one workload whose series are read.
	maxPods = 50
	// maxPatternLength bounds the names in one query, and so the length of its URL.
	maxPatternLength = 1000
)

// Suspect is a workload with a sign.
type Suspect struct {
	workload.Subject
	// Present are its existing pods whose series are read.
	Present []*corev1.Pod
	// pattern matches the names of the pods to read.
	pattern string
	// withSigns are sorted by urgency.
	withSigns []string
}

// Suspects returns the workloads with a sign, the most urgent first.
func (s *Signs) Suspects() (suspects []Suspect) {
	owners := workload.NewLineage(maps.Values(s.present))
	// Of equal signs, the later run of a CronJob comes first.
	byUrgency := func(left, right types.NamespacedName) int {
		return cmp.Or(s.worst[left].compare(s.worst[right]), cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(right.Name, left.Name))
	}
	index := map[workload.Subject]int{}
	for _, pod := range slices.SortedFunc(maps.Keys(s.worst), byUrgency) {
		subject := owners.Of(pod)
		if _, isKnown := index[subject]; !isKnown {
			index[subject] = len(suspects)
			suspects = append(suspects, Suspect{Subject: subject})
		}
		suspect := &suspects[index[subject]]
		suspect.withSigns = append(suspect.withSigns, pod.Name)
	}
	podsInPeriod := map[workload.Subject]int{}
	for pod := range s.seen {
		podsInPeriod[owners.Of(pod)]++
	}
	for name, pod := range s.present {
		if i, isSuspect := index[owners.Of(name)]; isSuspect {
			suspects[i].Present = append(suspects[i].Present, pod)
		}
	}
	for i := range suspects {
		suspects[i].choosePods(podsInPeriod[suspects[i].Subject])
	}
	return suspects
}

// choosePods selects all pods of a small workload, because a fix compares its replicas. Of any other it selects those with a sign, and the
// newest, which has the present limits.
func (s *Suspect) choosePods(podsInPeriod int) {
	slices.SortFunc(s.Present, func(left, right *corev1.Pod) int {
		return cmp.Or(right.CreationTimestamp.Compare(left.CreationTimestamp.Time), cmp.Compare(left.Name, right.Name))
	})
	kind, isBuiltIn := workload.Selectable(s.Kind)
	hasReplicas := isBuiltIn && s.Kind != "Pod" && s.Kind != workload.CronJob.Kind
	if hasReplicas && max(podsInPeriod, len(s.Present)) <= maxPods {
		s.pattern = workload.PodNames(workload.Ref{Kind: kind, Namespace: s.Namespace, Name: s.Name})
		return
	}
	names := slices.Clone(s.withSigns[:min(len(s.withSigns), maxPods)])
	if len(s.Present) > 0 && !slices.Contains(names, s.Present[0].Name) {
		names = append(names, s.Present[0].Name)
	}
	s.pattern = prometheus.Named(names...)
	s.Present = slices.DeleteFunc(s.Present, func(pod *corev1.Pod) bool { return !slices.Contains(names, pod.Name) })
}

// Subjects returns few subjects that together have the pods of the suspects. One spans several namespaces only if no other present
// workload in them has the name of one of its suspects.
func (s *Signs) Subjects(suspects []Suspect) (subjects []prometheus.Subject) {
	type name struct{ namespace, workload string }
	isBystander := map[name]bool{}
	for _, pod := range s.present {
		isBystander[name{pod.Namespace, workload.SubjectOf(&pod.ObjectMeta).Lasting().Name}] = true
	}
	for _, suspect := range suspects {
		delete(isBystander, name{suspect.Namespace, suspect.Name})
	}
	var batches [][]Suspect
	for _, suspect := range suspects {
		clashes := func(other Suspect) bool {
			return isBystander[name{other.Namespace, suspect.Name}] || isBystander[name{suspect.Namespace, other.Name}]
		}
		i := slices.IndexFunc(batches, func(batch []Suspect) bool {
			return !slices.ContainsFunc(batch, clashes) && len(subjectOf(batch).Pods)+len(suspect.pattern) <= maxPatternLength
		})
		if i < 0 {
			i = len(batches)
			batches = append(batches, nil)
		}
		batches[i] = append(batches[i], suspect)
	}
	for _, batch := range batches {
		subjects = append(subjects, subjectOf(batch))
	}
	return subjects
}

func subjectOf(batch []Suspect) prometheus.Subject {
	var namespaces, patterns []string
	for _, suspect := range batch {
		namespaces = append(namespaces, suspect.Namespace)
		patterns = append(patterns, suspect.pattern)
	}
	slices.Sort(namespaces)
	slices.Sort(patterns)
	namespaces = slices.Compact(namespaces)
	return prometheus.Subject{Namespace: namespaces[0], OtherNamespaces: namespaces[1:], Pods: strings.Join(slices.Compact(patterns), "|")}
}
