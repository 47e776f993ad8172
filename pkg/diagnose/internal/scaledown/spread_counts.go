package scaledown

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// SpreadCounts are the replicas of a workload in each domain of a topology spread constraint, the most first.
type SpreadCounts struct {
	Pods    []int
	MaxSkew int
}

// SpreadCountsOf counts the replicas of the pod's workload by a topology key. Domains without a replica are left out.
func SpreadCountsOf(c *Cluster, pod *corev1.Pod, key string) (counts SpreadCounts) {
	for _, constraint := range pod.Spec.TopologySpreadConstraints {
		if constraint.TopologyKey == key {
			counts.MaxSkew = int(constraint.MaxSkew)
		}
	}
	owner, _ := c.workloadOf(pod)
	id := spreadID{owner.Object, key}
	if _, known := c.spreads[id]; !known {
		byDomain := map[string]int{}
		for _, replica := range c.replicasOf(owner.Object) {
			if node := c.NodeNamed(replica.Spec.NodeName); node != nil && replica.DeletionTimestamp == nil {
				byDomain[node.State.Labels()[key]]++
			}
		}
		delete(byDomain, "")
		c.spreads[id] = slices.SortedFunc(maps.Values(byDomain), func(left, right int) int { return right - left })
	}
	counts.Pods = c.spreads[id]
	return counts
}

type spreadID struct {
	workload change.Object
	key      string
}

// Skew returns the present skew. A scale-in ignores the constraint, and so can leave more than MaxSkew.
func (s SpreadCounts) Skew() int {
	if len(s.Pods) == 0 {
		return 0
	}
	return s.Pods[0] - s.Pods[len(s.Pods)-1]
}

// Text describes the counts, or is empty if there are fewer than two domains.
func (s SpreadCounts) Text() string {
	const maxListed = 4
	var counts []string
	for _, pods := range s.Pods {
		counts = append(counts, strconv.Itoa(pods))
	}
	switch {
	case len(counts) < 2:
		return ""
	case len(counts) > maxListed:
		return fmt.Sprintf("%d domains hold up to %s each, with maxSkew %d", len(counts), check.Plural(s.Pods[0], "pod"), s.MaxSkew)
	}
	return fmt.Sprintf("the domains hold %s pods, with maxSkew %d", check.Join(counts), s.MaxSkew)
}
