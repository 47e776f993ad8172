package memory

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file sizes the request of a container that was killed because its node was full.

// workloadDemand returns the most memory that a killed container has used in any replica. A victim alone shows too little, because it dies
// while it is still allocating.
func workloadDemand(pod *facts.Pod, v oomVerdict) memcg.Peak {
	demand := memcg.Peak{Bytes: v.victimRSS()}
	if v.container.Name == "" {
		return demand
	}
	for _, replica := range append([]*facts.Pod{pod}, facts.MeasuredReplicas(pod)...) {
		for _, kill := range oomOf(replica).of(v.container.Name) {
			if used := victimBytes(kill.Kill); used > demand.Bytes {
				demand = memcg.Peak{Bytes: used, Because: []report.Evidence{killEvidence(kill, "the largest victim of this workload")}}
			}
		}
		g, read := replica.ContainerGroup(v.container.Name)
		if replica.GroupsErr == nil && replica.OnlyContainerName() != "" { // the pod's cgroup outlives the killed runs
			g = replica.Groups.Pod
		} else if !read {
			continue
		}
		if peak, measured := memcg.MinPeakOf(replica, g); measured && peak.Bytes > demand.Bytes {
			demand = peak
		}
	}
	return demand
}

// raiseRequestFixes returns the fix that raises requests.memory to used, if that is at least 20% of the node's memory and not below the
// request. Above 90%, no request helps on such a node.
func raiseRequestFixes(pod *facts.Pod, v oomVerdict, used uint64) []check.Remedy {
	const (
		minNodeShare = 0.2
		maxNodeShare = 0.9
	)
	capacity := nodeMemory(pod)
	if capacity == 0 || used < memsize.Bytes(v.container.Resources.Requests) {
		return nil
	}
	switch share := float64(used) / float64(capacity); {
	case share > maxNodeShare && v.limit == limitAllocatable:
		return []check.Remedy{{Short: "use a larger node", Summary: fmt.Sprintf("Reduce memory usage or use a larger node. The container alone used %s.", check.Bytes(used))}}
	case share > maxNodeShare, share < minNodeShare:
		return nil
	}
	request := memsize.RoundUp(used)
	if limit := memsize.Bytes(v.container.Resources.Limits); limit > 0 {
		request = min(request, limit)
	}
	if request <= memsize.Bytes(v.container.Resources.Requests) {
		return nil
	}
	// A resize in place, or a request that is cut to fit this node, would leave the pod where the memory ran out.
	r := fix.Recreate(pod, v.container.Name, fmt.Sprintf("Raise requests.memory to the container's peak of %s, so that it is scheduled on a node with that much room.", check.Bytes(used)),
		corev1.ResourceList{corev1.ResourceMemory: *memsize.Quantity(request)}, nil)
	return []check.Remedy{r}
}
