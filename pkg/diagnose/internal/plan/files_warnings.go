package plan

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// fileWarnings returns warnings about effects of the files that the cluster's size does not show: NodePools that cannot launch nodes,
// untolerated taints, and pods that were not simulated.
func (s *search) fileWarnings(after *outcome) (out []string) {
	for i := range s.Files.NodePools {
		pool := &s.Files.NodePools[i]
		out = slices.Concat(out, s.launchWarnings(pool, after), s.taintWarnings(pool, after))
	}
	return append(out, s.unsimulatedPodWarnings(after)...)
}

// launchWarnings returns warnings if a changed NodePool could launch no node: its requirements exclude every instance type, or it ends up
// above a new or lower limit.
func (s *search) launchWarnings(pool *karpenter.NodePool, after *outcome) (out []string) {
	if after.LacksInstanceTypes(pool.Name) && !s.start.LacksInstanceTypes(pool.Name) {
		out = append(out, fmt.Sprintf("No instance type with a known price meets the requirements of NodePool %s, so it may launch no node, not even a replacement.", pool.Name))
	}
	old := s.start.world.Cluster.Pools[pool.Name]
	if old == nil {
		return out
	}
	used := after.Used(pool.Name)
	for _, name := range slices.Sorted(maps.Keys(pool.Spec.Limits)) {
		limit := pool.Spec.Limits[name]
		has := used[name]
		if was, limited := old.Spec.Limits[name]; has.Cmp(limit) > 0 && (!limited || limit.Cmp(was) < 0) {
			out = append(out, fmt.Sprintf("NodePool %s would be at %s, above its new limits.%s of %s, and could launch no node, not even a replacement.", pool.Name, &has, name, &limit))
		}
	}
	return out
}

// taintWarnings returns a warning for each new taint of a NodePool that pods on its current nodes do not tolerate.
func (s *search) taintWarnings(pool *karpenter.NodePool, after *outcome) (out []string) {
	old := s.start.world.Cluster.Pools[pool.Name]
	if old == nil {
		return nil
	}
	for _, taint := range pool.Spec.Template.Spec.Taints {
		same := func(t corev1.Taint) bool { return t.MatchTaint(&taint) && t.Value == taint.Value }
		if taint.Effect == corev1.TaintEffectPreferNoSchedule || slices.ContainsFunc(old.Spec.Template.Spec.Taints, same) {
			continue
		}
		var pods []*corev1.Pod
		for _, n := range after.world.Cluster.Nodes {
			if name, _ := n.NodePool(); name != pool.Name {
				continue
			}
			for _, pod := range n.Pods {
				if disruption.IsReschedulable(pod) && !scheduling.TolerationsTolerateTaint(klog.Background(), pod.Spec.Tolerations, &taint, false) {
					pods = append(pods, pod)
				}
			}
		}
		if len(pods) > 0 {
			out = append(out, fmt.Sprintf("The new taint %s would keep %s of NodePool %s off its new nodes, such as those of %s.",
				taint.ToString(), check.Plural(len(pods), "pod"), pool.Name, scaledown.WorkloadName(pods[0])))
		}
	}
	return out
}

// unsimulatedPodWarnings returns a warning for each workload of the files whose new pods the simulator left out.
func (s *search) unsimulatedPodWarnings(after *outcome) (out []string) {
	before := map[*corev1.Pod]bool{}
	for _, d := range s.start.LeftOut {
		before[d.Pod] = true
	}
	for _, d := range after.LeftOut {
		why := "ResourceClaims are not simulated"
		if d.Why == placement.DoubtVolume {
			why = "a PersistentVolumeClaim is unbound, local or was not read"
		}
		text := fmt.Sprintf("The forecast leaves out the new pods of %s, which may stay Pending or need more nodes: %s.", scaledown.WorkloadName(d.Pod), why)
		if !before[d.Pod] && !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	return out
}
