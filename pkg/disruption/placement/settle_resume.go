package placement

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// Resume simulates an edited copy of the cluster, starting from the receiver's final state, so that only the effects of the edits are
// simulated. The result includes the receiver's commands. The copy may edit pods, nodes and NodePools, and append pending pods; with other
// differences the simulation starts over. The receiver is not changed.
func (s *Settlement) Resume(cluster *disruption.Cluster, known Known) *Settlement {
	next := s.sim.newSettler(cluster, known, s.sim.limit)
	if next.canResumeFrom(s.sim) {
		next.copyHosts(s.sim)
		next.copyPodPlacements(s.sim)
		next.commands = slices.Clip(s.sim.commands)
	}
	return next.firstRun()
}

// canResumeFrom reports whether s has the same hosts, pods and node groups at the same indexes as old, apart from nodes that old launched
// and pods that s appends.
func (s *settler) canResumeFrom(old *settler) bool {
	if len(old.hosts) < len(s.hosts) || len(s.residents) < len(old.residents) {
		return false
	}
	if extra := old.hosts[len(s.hosts):]; len(extra) > 0 && !extra[0].launched {
		return false
	}
	sameHost := func(left, right *host) bool { return !right.launched && left.node.Name() == right.node.Name() }
	sameGroup := func(left, right *nodeGroup) bool { return left.Name == right.Name }
	samePod := func(left, right *resident) bool {
		return left.pod == right.pod || (left.pod.Name == right.pod.Name && left.pod.Namespace == right.pod.Namespace)
	}
	return slices.EqualFunc(s.hosts, old.hosts[:len(s.hosts)], sameHost) &&
		slices.EqualFunc(s.groups, old.groups, sameGroup) &&
		slices.EqualFunc(s.residents[:len(old.residents)], old.residents, samePod)
}

// copyHosts repeats in s the node launches and removals of an earlier simulation.
func (s *settler) copyHosts(old *settler) {
	for _, previous := range old.hosts[len(s.hosts):] {
		s.addLaunched(previous.target, previous.capacity)
	}
	for i, previous := range old.hosts {
		h := s.hosts[i]
		h.unneeded = previous.unneeded
		if previous.gone {
			s.remove(h)
		}
	}
	for i, previous := range old.groups {
		s.groups[i].Removable = previous.Removable
	}
}

// copyPodPlacements moves each pod to the node that it had at the end of an earlier simulation.
func (s *settler) copyPodPlacements(old *settler) {
	for i, previous := range old.hosts {
		h := s.hosts[i]
		// The pods that moved to a host follow its original pods in the list.
		for _, arrived := range previous.residents[len(h.residents):] {
			if r := s.residents[arrived.index]; !previous.gone {
				s.occupy(h, r)
				h.residents = append(h.residents, r)
			}
		}
	}
	for i, previous := range old.residents {
		r := s.residents[i]
		from := s.residents[i].on
		r.on = nil
		if previous.on != nil {
			r.on = s.hosts[previous.on.index]
		}
		// A pod waits as long as it is pending, or on the node that is being deleted.
		unmoved := r.on == from && (r.on != nil || r.pod.Spec.NodeName == "")
		r.waiting = r.waiting && unmoved
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(r *resident) bool { return !r.waiting })
}
