package placement

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	operators "k8s.io/apimachinery/pkg/selection"
)

// podSet is the pods that a term or a topology spread constraint selects.
type podSet struct {
	members []*resident
	// approximate is set if the term selects namespaces by labels other than their name. members then has the matching pods of all
	// namespaces.
	approximate bool
	// countingGroups are the groups of the current trial that count these pods.
	countingGroups []*group
}

// podSetOf returns the pods that an affinity term selects, for a pod in podNamespace. Equivalent terms share one cached result.
func (s *simulator) podSetOf(podNamespace string, term corev1.PodAffinityTerm) *podSet {
	namespaces := term.Namespaces
	if len(namespaces) == 0 && term.NamespaceSelector == nil {
		namespaces = []string{podNamespace}
	}
	selector := selectorOf(term.LabelSelector)
	inNamespace := selectorOf(term.NamespaceSelector)
	key := fmt.Sprintf("%q %t %s\n%t %s", namespaces, selector.Empty(), selector, inNamespace.Empty(), inNamespace)
	if set := s.topology.sets[key]; set != nil {
		return set
	}
	set := &podSet{}
	s.topology.sets[key] = set
	byLabels, _ := inNamespace.Requirements()
	set.approximate = slices.ContainsFunc(byLabels, func(r labels.Requirement) bool { return r.Key() != corev1.LabelMetadataName })
	candidates := s.candidatePods(selector)
	if !s.spend(len(candidates)) {
		return set
	}
	selectsNamespace := func(name string) bool {
		if slices.Contains(namespaces, name) {
			return true
		}
		return term.NamespaceSelector != nil && inNamespace.Matches(labels.Set{corev1.LabelMetadataName: name})
	}
	for _, r := range candidates {
		if (set.approximate || selectsNamespace(r.pod.Namespace)) && selector.Matches(labels.Set(r.pod.Labels)) {
			set.members = append(set.members, r)
			r.selectedBy = append(r.selectedBy, set)
		}
	}
	return set
}

// selectorOf parses a label selector. An absent or invalid one selects nothing.
func selectorOf(selector *metav1.LabelSelector) labels.Selector {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return labels.Nothing()
	}
	return parsed
}

// candidatePods returns a superset of the pods that the selector matches: those with the rarest label that it requires.
func (s *simulator) candidatePods(selector labels.Selector) []*resident {
	requirements, selectable := selector.Requirements()
	if !selectable {
		return nil
	}
	best := s.residents
	for _, r := range requirements {
		if op := r.Operator(); op != operators.Equals && op != operators.In {
			continue
		}
		var having []*resident
		for _, value := range r.Values().List() {
			having = append(having, s.podsByLabel(r.Key())[value]...)
		}
		if len(having) < len(best) {
			best = having
		}
	}
	return best
}

// podsByLabel returns the pods that have the label, grouped by its value. The result is cached.
func (s *simulator) podsByLabel(key string) map[string][]*resident {
	byValue := s.topology.labelled[key]
	if byValue == nil && s.spend(len(s.residents)) {
		byValue = map[string][]*resident{}
		for _, r := range s.residents {
			if value, has := r.pod.Labels[key]; has {
				byValue[value] = append(byValue[value], r)
			}
		}
		s.topology.labelled[key] = byValue
	}
	return byValue
}
