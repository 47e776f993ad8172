package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
)

// scaleUp adds nodes to Cluster Autoscaler's groups for the pods that are still pending. Groups with small nodes come first, which
// approximates the least-waste expander.
func (s *settler) scaleUp() {
	groups := s.growableGroups()
	slices.SortStableFunc(groups, func(left, right *nodeGroup) int {
		return cmp.Compare(left.sample().allocatable.at(s.cpu), right.sample().allocatable.at(s.cpu))
	})
	for _, group := range groups {
		// Doubling the batch keeps the number of trials logarithmic in the number of new nodes.
		for batch := 1; group.Addable > 0 && len(s.pending) > 0 && s.effort > 0; batch *= 2 {
			if s.growGroup(group, min(batch, group.Addable)) == 0 {
				break
			}
		}
	}
}

// growableGroups returns the groups that are below their maximum, and that have a node to show what a new one is like.
func (s *settler) growableGroups() []*nodeGroup {
	return slices.DeleteFunc(slices.Clone(s.groups), func(group *nodeGroup) bool {
		return group.Addable <= 0 || group.Unhealthy || group.sample() == nil
	})
}

// sample returns a ready node of the group, or nil.
func (g *nodeGroup) sample() *host {
	for _, member := range g.hosts {
		if member.initialized && !member.isUnschedulable() {
			return member
		}
	}
	return nil
}

// growGroup adds the given number of nodes to a group, and schedules the pending pods. It keeps the new nodes that get a pod, and returns
// their number.
func (s *settler) growGroup(group *nodeGroup, nodes int) (added int) {
	var offered []*host
	for range nodes {
		offered = append(offered, s.launchLike(group))
	}
	s.scheduleStillPending()
	for _, node := range offered {
		if len(node.residents) == 0 {
			s.remove(node)
			continue
		}
		group.launched = append(group.launched, node)
		added++
	}
	group.Addable -= added
	group.Removable += added
	return added
}

// scheduleStillPending places the pods that provisioning left pending as kube-scheduler would, and removes those that get a node from the
// lists of waiting and pending pods.
func (s *settler) scheduleStillPending() {
	// A trial schedules the pods of s.waiting, so that list is swapped for this trial.
	waiting := s.waiting
	s.waiting = s.stillPending
	s.movePods(s.runTrial(trialRequest{maxNewNodes: anyNumber, scheduler: true, autoscaler: true}), nil)
	isScheduled := func(pod *resident) bool { return pod.on != nil }
	s.stillPending = slices.DeleteFunc(s.stillPending, isScheduled)
	s.waiting = slices.DeleteFunc(waiting, isScheduled)
	s.pending = nil
	for _, pod := range s.stillPending {
		s.pending = append(s.pending, pod.pod)
	}
}

// launchLike adds an empty node that is a copy of the group's sample, with room reserved for the sample's DaemonSet pods.
func (s *settler) launchLike(group *nodeGroup) *host {
	sample := group.sample()
	name := fmt.Sprintf("%s-new-%d", group.Name, len(s.hosts)-len(s.cluster.Nodes)+1)
	labels := map[string]string{}
	maps.Copy(labels, sample.node.Node.Labels)
	labels[corev1.LabelHostname] = name
	node := &corev1.Node{Name: name, Labels: labels, Status: sample.node.Node.Status}
	node.Spec.Taints = slices.DeleteFunc(slices.Clone(sample.node.Node.Spec.Taints), func(taint corev1.Taint) bool {
		return taint.Key == autoscaler.DeletionCandidateTaint || taint.Key == autoscaler.ToBeDeletedTaint
	})
	copied := &target{node: &disruption.Node{Node: node, OwnPrice: sample.node.OwnPrice}, initialized: true, allocatable: slices.Clone(sample.allocatable)}
	for _, pod := range sample.residents {
		if !pod.reschedulable {
			copied.usedMost.addAll(pod.need.most)
			copied.portsMost = append(copied.portsMost, pod.ports...)
		}
	}
	copied.readLabels()
	return s.addLaunched(copied, nil)
}

// unfitProbes schedules each pod of [Known.Probes] separately, and returns those that fit on no existing or new node.
func (s *settler) unfitProbes() (unfit []*corev1.Pod) {
	if len(s.probes) == 0 {
		return nil
	}
	var offered []*host
	for _, group := range s.growableGroups() {
		offered = append(offered, s.launchLike(group))
	}
	waiting := s.waiting
	s.waiting = nil
	withoutKarpenter := len(s.cluster.Pools) == 0
	for _, probe := range s.probes {
		t := s.runTrial(trialRequest{pods: []*resident{probe}, maxNewNodes: anyNumber, scheduler: withoutKarpenter, autoscaler: withoutKarpenter})
		s.recordUndecided(t)
		if probe.placedAt.host == nil && probe.placedAt.claim == nil && s.effort > 0 {
			unfit = append(unfit, probe.pod)
		}
	}
	s.waiting = waiting
	for _, node := range offered {
		s.remove(node)
	}
	return unfit
}
