package placement

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// Resume settles a variant of the cluster from where the receiver ended, so that only what its edits allow is simulated. The result
// includes the receiver's commands. The variant may edit pods, nodes and NodePools, and append pending pods; one that differs in more is
// settled from the start. The receiver is not changed.
func (s *Settlement) Resume(cluster *disruption.Cluster, known Known) *Settlement {
	next := s.sim.newSettler(cluster, known, s.sim.limit)
	if next.canResumeFrom(s.sim) {
		next.copyHosts(s.sim)
		next.copyPodPlacements(s.sim)
		next.commands = slices.Clip(s.sim.commands)
	}
	return next.firstRun()
}

// canResumeFrom reports whether the hosts, pods and node groups of a new settler have the indexes of those of an old one.
func (s *settler) canResumeFrom(old *settler) bool {
	if len(old.hosts) < len(s.hosts) || len(s.residents) < len(old.residents) {
		return false
	}
	if extra := old.hosts[len(s.hosts):]; len(extra) > 0 && !extra[0].launched {
		return false
	}
	return slices.EqualFunc(s.hosts, old.hosts[:len(s.hosts)], func(left, right *host) bool { return !right.launched && left.node.Name() == right.node.Name() }) &&
		slices.EqualFunc(s.groups, old.groups, func(left, right *nodeGroup) bool { return left.Name == right.Name }) &&
		slices.EqualFunc(s.residents[:len(old.residents)], old.residents, func(left, right *resident) bool {
			return left.pod == right.pod || (left.pod.Name == right.pod.Name && left.pod.Namespace == right.pod.Namespace)
		})
}

// copyHosts repeats in s the node launches and removals of an earlier simulation.
func (s *settler) copyHosts(old *settler) {
	for _, was := range old.hosts[len(s.hosts):] {
		s.addLaunched(was.target, was.capacity)
	}
	for i, was := range old.hosts {
		h := s.hosts[i]
		h.unneeded = was.unneeded
		if was.gone {
			s.remove(h)
		}
	}
	for i, was := range old.groups {
		s.groups[i].Removable = was.Removable
	}
}

// copyPodPlacements moves each pod to the node that it had at the end of an earlier simulation.
func (s *settler) copyPodPlacements(old *settler) {
	for i, was := range old.hosts {
		h := s.hosts[i]
		for _, arrived := range was.residents[len(h.residents):] {
			if r := s.residents[arrived.index]; !was.gone {
				s.occupy(h, r)
				h.residents = append(h.residents, r)
			}
		}
	}
	for i, was := range old.residents {
		r := s.residents[i]
		from := s.residents[i].on
		r.on = nil
		if was.on != nil {
			r.on = s.hosts[was.on.index]
		}
		// A pod waits as long as it is pending, or on the node that is being deleted.
		unmoved := r.on == from && (r.on != nil || r.pod.Spec.NodeName == "")
		r.waits = r.waits && unmoved
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(r *resident) bool { return !r.waits })
}
