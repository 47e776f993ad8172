package supply

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// MaxNodeGroupPairs bounds the work of matching, which compares each node with each node group.
const MaxNodeGroupPairs = 1 << 22

// groupsFor returns the names of the node groups that are known to add a node for a pod, and of those that may.
func (g Growth) groupsFor(pod *corev1.Pod) (known, unknown []string) {
	for _, group := range g.Groups {
		if answer := g.groupAdds(group, pod); answer == facts.Yes {
			known = append(known, group.Name)
		} else if answer == facts.Unknown {
			unknown = append(unknown, group.Name)
		}
	}
	return known, unknown
}

// groupAdds answers whether a node group adds a node that takes a pod. Only its present nodes show the labels, taints and size of a new one.
// After a backoff, the next attempt may fail as the last one did.
func (g Growth) groupAdds(group autoscaler.Group, pod *corev1.Pod) facts.Answer {
	isFull := group.Max > 0 && group.Size() >= group.Max
	if isFull || group.Health.Status == autoscaler.Unhealthy || g.isExpendable(pod) {
		return facts.No
	}
	nodes := g.modelsByGroup()[group.Name]
	takesPod := func(model podfit.Host) bool {
		return podfit.IsNodeEligible(pod, model.Node) && !g.isTooSmall(model, pod)
	}
	switch {
	case len(nodes) > 0 && !slices.ContainsFunc(nodes, takesPod):
		return facts.No
	case len(nodes) == 0, group.ScaleUp.Status == "Backoff":
		return facts.Unknown
	}
	return facts.Yes
}

// isTooSmall reports whether a new node is known to lack room for a pod. A resource that the pod's present node does not advertise either
// comes from elsewhere.
func (g Growth) isTooSmall(model podfit.Host, pod *corev1.Pod) bool {
	return slices.ContainsFunc(model.Insufficient(pod), func(shortage podfit.Insufficient) bool {
		isDevice := podfit.IsExtendedResource(shortage.Resource) && g.Host.Node != nil && g.Host.Allocatable(shortage.Resource) > 0
		return shortage.Allocatable > 0 || isDevice
	})
}

type groupsByNodeKey struct{ groups *autoscaler.Group }

// groupsByNode returns the node group of each node whose provider ID, labels or name show it.
func (g Growth) groupsByNode() map[string]string {
	if g.Snap == nil || len(g.Groups) == 0 {
		return nil
	}
	all, _ := g.Snap.Nodes()
	if len(all)*len(g.Groups) > MaxNodeGroupPairs {
		return nil
	}
	return g.Snap.Derived(groupsByNodeKey{&g.Groups[0]}, func() map[string]string {
		var nodes []*corev1.Node
		for i := range all {
			if all[i].Labels[karpenter.NodePoolLabel] == "" {
				nodes = append(nodes, &all[i])
			}
		}
		groups := map[string]string{}
		for name, tie := range autoscaler.Match(nodes, g.Groups, false).Ties {
			if len(tie.Groups) == 1 {
				groups[name] = g.Groups[tie.Groups[0]].Name
			}
		}
		return groups
	})
}

type modelsByGroupKey struct{ groups *autoscaler.Group }

// modelsByGroup returns a new node of each node group, for each zone and size that its nodes have.
func (g Growth) modelsByGroup() map[string][]podfit.Host {
	groups := g.groupsByNode()
	if len(groups) == 0 {
		return nil
	}
	return g.Snap.Derived(modelsByGroupKey{&g.Groups[0]}, func() map[string][]podfit.Host {
		models := map[string][]podfit.Host{}
		seen := map[string]bool{}
		for _, host := range facts.SchedulerView(g.Snap).Hosts {
			node := host.Node
			group := groups[node.Name]
			size := node.Status.Allocatable
			kind := fmt.Sprintln(group, node.Labels[corev1.LabelTopologyZone], node.Labels[corev1.LabelInstanceTypeStable], size.Cpu(), len(size), host.Unread)
			if group != "" && !seen[kind] {
				seen[kind] = true
				models[group] = append(models[group], NewHostLike(g.Snap, &host, modelName))
			}
		}
		return models
	})
}
