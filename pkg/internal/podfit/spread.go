package podfit

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/utils/ptr"
)

// Spread is a topology spread constraint with its counts, as in the PodTopologySpread plugin.
type Spread struct {
	*corev1.TopologySpreadConstraint
	// Pods counts the selected pods by the value of the topology key.
	Pods map[string]int

	pod      *corev1.Pod
	selector labels.Selector
	affinity nodeaffinity.RequiredNodeAffinity
	// included has the value of each node that counts, by its name, and sizes the number of such nodes for each value.
	included map[string]string
	sizes    map[string]int
	// sharesNodes is set while those two maps belong to the filter that this one was forked from.
	sharesNodes bool
	// fewest caches the smallest count.
	fewest *int
}

func spreadsOf(cluster *Cluster, pod *corev1.Pod) (spreads []*Spread) {
	for i := range pod.Spec.TopologySpreadConstraints {
		if constraint := &pod.Spec.TopologySpreadConstraints[i]; constraint.WhenUnsatisfiable == corev1.DoNotSchedule {
			spreads = append(spreads, &Spread{
				TopologySpreadConstraint: constraint, Pods: map[string]int{}, pod: pod, included: map[string]string{}, sizes: map[string]int{},
				affinity: nodeaffinity.GetRequiredNodeAffinity(pod),
				selector: selectorOf(pod, constraint.LabelSelector, constraint.MatchLabelKeys, nil),
			})
		}
	}
	for _, spread := range spreads {
		for i := range cluster.Hosts {
			if node := cluster.Hosts[i].Node; hasAllKeys(node, spreads) && spread.includes(node) {
				spread.include(node, cluster.Hosts[i].Pods)
			}
		}
	}
	return spreads
}

func hasAllKeys(node *corev1.Node, spreads []*Spread) bool {
	return !slices.ContainsFunc(spreads, func(spread *Spread) bool { return !labels.Set(node.Labels).Has(spread.TopologyKey) })
}

// includes applies the node inclusion policies. By default, tainted nodes count, and nodes that the pod does not select do not.
func (s *Spread) includes(node *corev1.Node) bool {
	const honor = corev1.NodeInclusionPolicyHonor
	if ptr.Deref(s.NodeAffinityPolicy, honor) == honor {
		if matches, err := s.affinity.Match(node); err != nil || !matches {
			return false
		}
	}
	if ptr.Deref(s.NodeTaintsPolicy, corev1.NodeInclusionPolicyIgnore) != honor {
		return true
	}
	_, untolerated := UntoleratedTaint(s.pod, node)
	return !untolerated
}

func (s *Spread) selects(other *corev1.Pod) bool {
	return other.Namespace == s.pod.Namespace && !s.selector.Empty() && s.selector.Matches(labels.Set(other.Labels))
}

func (s *Spread) count(other *corev1.Pod, node *corev1.Node, delta int) {
	if !s.selects(other) || other.DeletionTimestamp != nil {
		return
	}
	if value, isIncluded := s.included[node.Name]; isIncluded {
		s.Pods[value] += delta
		s.fewest = nil
	}
}

// Allows reports whether the pod keeps the skew within maxSkew in the domain with this value.
func (s *Spread) Allows(value string) bool {
	return s.countWithPod(value)-s.minimum() <= int(s.MaxSkew)
}

func (s *Spread) countWithPod(value string) int {
	if s.selector.Matches(labels.Set(s.pod.Labels)) {
		return s.Pods[value] + 1
	}
	return s.Pods[value]
}

// minimum returns the smallest count. Domains that are missing for minDomains count as empty.
func (s *Spread) minimum() int {
	if len(s.Pods) < max(int(ptr.Deref(s.MinDomains, 1)), 1) {
		return 0
	}
	if s.fewest == nil {
		s.fewest = new(slices.Min(slices.Collect(maps.Values(s.Pods))))
	}
	return *s.fewest
}

func (s *Spread) check(verdict *Verdict, partial bool) {
	value, found := verdict.Host.Node.Labels[s.TopologyKey]
	allowedAtAnyMinimum := s.TopologyKey == corev1.LabelHostname && s.countWithPod(value) <= int(s.MaxSkew)
	switch {
	case found && partial && !allowedAtAnyMinimum:
		verdict.doubt(otherDomainsUnread)
	case !found || !s.Allows(value):
		verdict.reject(Misfit{Predicate: TopologySpread, Key: s.TopologyKey})
	}
}
