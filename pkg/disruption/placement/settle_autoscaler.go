package placement

import (
	"cmp"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
)

type nodeGroup struct {
	NodeGroup
	hosts       []*host
	initialSize Size
	// launched are the nodes of a scale-up, which are no candidates for a scale-down.
	launched []*host
}

func (s *settler) readGroups() (groups []*nodeGroup) {
	if len(s.known.Groups) == 0 {
		return nil
	}
	byName := map[string]*host{}
	for _, h := range s.hosts {
		if h.node.Node != nil {
			byName[h.node.Node.Name] = h
		}
	}
	for _, known := range s.known.Groups {
		g := &nodeGroup{NodeGroup: known}
		for _, name := range g.Nodes {
			if h := byName[name]; h != nil {
				g.hosts = append(g.hosts, h)
			}
		}
		g.initialSize = s.sizeOf(g.hosts)
		groups = append(groups, g)
	}
	return groups
}

// GroupVerdicts returns a verdict for each node that remains in a node group after the simulation.
func (s *Settlement) GroupVerdicts() (out []*GroupVerdict) {
	s.sim.effort = s.sim.verdictEffort()
	for _, g := range s.sim.groups {
		for _, h := range g.hosts {
			if !h.gone {
				out = append(out, s.sim.groupVerdict(&g.NodeGroup, h))
			}
		}
	}
	return out
}

// groupMember is a host of a node group.
type groupMember struct {
	*host
	group *nodeGroup
}

// scaleDown simulates one scan of Cluster Autoscaler and the removals that follow, and reports whether it removed a node. It assumes that
// the unneeded time and the cooldowns have elapsed.
func (s *settler) scaleDown() (removed bool) {
	candidates := s.candidates()
	var hosts []*host
	ranks := map[*host]int{}
	for _, m := range candidates {
		hosts = append(hosts, m.host)
		ranks[m.host] = s.scaleDownRank(m)
	}
	compareRanks := func(left, right *host) int { return ranks[left] - ranks[right] }
	for _, m := range s.markUnneeded(candidates) {
		if s.effort <= 0 {
			break
		}
		// Check again, because pods of nodes that were just removed may have moved here.
		if v := s.checkEligibility(&m.group.NodeGroup, m.host); len(v.Bars)+len(v.Holds) > 0 {
			continue
		}
		t := s.runDrainTrial(m)
		s.addDoubts(t.doubts)
		if !t.fitsOnExistingNodes() || len(t.doubts) > 0 {
			continue
		}
		if !isBeingRemoved(m.host) {
			m.group.Removable--
		}
		s.execute(choice{step: ScaleDown, tied: tiedWith(t.leaving, hosts, compareRanks)}, t.leaving, t)
		removed = true
	}
	return removed
}

// runDrainTrial simulates moving the pods off a node to the nodes that kube-scheduler would prefer. If they do not all fit that way, it
// tries again without the scores.
func (s *settler) runDrainTrial(m groupMember) *trial {
	request := s.drainRequest(&m.group.NodeGroup, m.host)
	request.scored = true
	if t := s.runTrial(request); t.fitsOnExistingNodes() {
		return t
	}
	request.scored = false
	return s.runTrial(request)
}

// candidates returns the nodes that nothing blocks from scale-down, in Cluster Autoscaler's order: empty nodes first, then those that it
// has marked before.
func (s *settler) candidates() (out []groupMember) {
	for _, g := range s.groups {
		for _, h := range g.hosts {
			if h.gone || s.effort <= 0 {
				continue
			}
			if v := s.checkEligibility(&g.NodeGroup, h); len(v.Bars)+len(v.Holds) == 0 {
				out = append(out, groupMember{h, g})
			}
		}
	}
	slices.SortStableFunc(out, func(left, right groupMember) int {
		return cmp.Or(s.scaleDownRank(left)-s.scaleDownRank(right), len(left.residents)-len(right.residents))
	})
	return out
}

func (s *settler) scaleDownRank(m groupMember) int {
	switch {
	case len(s.podEvaluations[m.host].moving) == 0:
		return 0
	case m.unneeded || hasDeletionCandidateTaint(m.host):
		return 1
	}
	return 2
}

// markUnneeded marks and returns the candidates that Cluster Autoscaler can remove together, as core/scaledown/planner does: the pods of
// each use up capacity and PodDisruptionBudgets before the next is tried. It then puts the pods back.
func (s *settler) markUnneeded(candidates []groupMember) (unneeded []groupMember) {
	for _, h := range s.hosts {
		h.unneeded = false
	}
	var undo []func()
	evicted := map[*policyv1.PodDisruptionBudget]int32{}
	isUsedUp := func(pdb *policyv1.PodDisruptionBudget) bool {
		return evicted[pdb] >= max(1, pdb.Status.DisruptionsAllowed)
	}
	arrived := map[*host][]*resident{} // the pods of earlier candidates, by their new node
	for _, m := range candidates {
		request := s.drainRequest(&m.group.NodeGroup, m.host)
		request.pods = slices.Concat(request.pods, arrived[m.host])
		var pdbs []*policyv1.PodDisruptionBudget
		for _, r := range request.pods {
			pdbs = append(pdbs, s.cluster.PDBs.Matching(r.pod)...)
		}
		if slices.ContainsFunc(pdbs, isUsedUp) {
			continue
		}
		t := s.runTrial(request)
		s.addDoubts(t.doubts)
		if !t.fitsOnExistingNodes() || len(t.doubts) > 0 {
			continue
		}
		for _, pdb := range pdbs {
			evicted[pdb]++
		}
		undo = append(undo, s.movePodsTentatively(t, m.host, arrived)...)
		m.gone = true
		m.unneeded = true
		unneeded = append(unneeded, m)
		s.updateFreeResources(m.host)
		undo = append(undo, func() { m.gone = false; s.updateFreeResources(m.host) })
	}
	for _, step := range slices.Backward(undo) {
		step()
	}
	return unneeded
}

// movePodsTentatively moves the pods of the leaving node to where the trial placed them, and records them in arrived under their new node.
// It returns the functions that move them back.
func (s *settler) movePodsTentatively(t *trial, leaving *host, arrived map[*host][]*resident) (undo []func()) {
	for _, p := range t.placed {
		if p.on != leaving {
			continue
		}
		to := p.at.host
		s.occupy(to, p.resident)
		p.on = to
		arrived[to] = append(arrived[to], p.resident)
		undo = append(undo, func() { s.release(to, p.resident); p.on = leaving })
	}
	return undo
}

// scoreEffort is how many hosts are scored for one unit of effort.
const scoreEffort = 4

// bestHost returns the fitting node that kube-scheduler would prefer, or nil. It uses the two scores that matter for scale-down: avoiding
// the deletion candidate taint, and then least allocated.
func (t *trial) bestHost(r *resident, attempt *schedulingAttempt, rules []topologyRule) (best *host) {
	cpu := r.need.most.at(t.cpu)
	memory := r.need.most.at(t.memory)
	t.effort -= len(t.freeByHost) / scoreEffort
	var highest float64
	for i, room := range t.freeByHost {
		if room.cpu < cpu || room.memory < memory {
			continue
		}
		h := t.hosts[i]
		score := float64(room.cpu-cpu)/float64(max(1, h.allocatable.at(t.cpu))) + float64(room.memory-memory)/float64(max(1, h.allocatable.at(t.memory)))
		if !h.unneeded {
			score += 2 // outweighs the CPU and memory shares, which are at most 1 each
		}
		if best != nil && score <= highest {
			continue
		}
		t.effort--
		if t.checkFit(h, r, attempt, rules).kind == "" {
			best = h
			highest = score
		}
	}
	return best
}
