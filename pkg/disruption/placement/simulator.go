package placement

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// simulator is the cluster as trials see it. A trial leaves it as it found it; only Settle, on a simulator of its own, carries one out.
type simulator struct {
	*Planner
	cpu, memory int // indexes of the resources

	// hosts are the targets, then the nodes that are being deleted, then those that were launched.
	hosts  []*host
	hostOf map[*disruption.Node]*host
	// freeByHost is by the index of a host, and negative for one that takes no pods now. Most hosts fail a pod by it alone.
	freeByHost []freeResources
	starting   []*host // not initialized: tried last

	residents []*resident
	waiting   []*resident // pending pods and those of nodes that are being deleted: part of every trial
	leftOut   []Doubt     // see Settlement.LeftOut
	probes    []*resident // see Known.Probes

	relaxationPlans map[relaxationKey]*relaxationPlan
	selections      map[string]*selection
	topology        topology
	catalog         []*instanceType
	templates       []*template           // by weight
	poolBudgetCache map[*pool]*poolBudget // nil until poolBudgets fills it
	trials          int
	limitsLifted    bool
	nominees        map[*disruption.Node][]*corev1.Pod // nil until Nominees fills it
}

type freeResources struct{ cpu, memory int64 }

// host is a node in the simulation.
type host struct {
	*target
	index  int
	taints []corev1.Taint
	// These are the resources that are left for pods that move, the host ports in use, and the number of zonal volumes.
	unallocated     vector
	usedPorts       []hostPort
	attachedVolumes int
	residents       []*resident

	capacity vector
	pool     *pool            // nil: none, or not known
	usage    disruption.Usage // how it counts for the budgets of the pool
	// closed: it accepts no pod at all. leaving: the current trial removes it.
	closed, leaving, gone, launched bool
	// unneeded: Cluster Autoscaler has marked it as a candidate, so that kube-scheduler prefers other hosts.
	unneeded bool

	candidate *candidateState // cached by candidateStateOf; nil after its pods change
	// blockers caches the blockers of the node and its pods, which consolidation never moves. It is valid only if blockersKnown is set.
	blockers      []disruption.Blocker
	blockersKnown bool
}

// resident is a pod in the simulation.
type resident struct {
	pod *corev1.Pod
	*facts
	on            *host // nil: pending, or gone
	reschedulable bool
	waiting       bool // it is one of simulator.waiting
	isIgnored     bool // it was pending from the start, and Karpenter launches no node for it
	rank          int  // in the queue
	index         int  // in simulator.residents
	storage       storage

	relaxationPlans      [2]*relaxationPlan // for Karpenter and for kube-scheduler
	selectedBy           []*podSet
	othersAntiAffinities []*group // the required anti-affinities of other pods that select it
	antiAffinities       []*group // its own

	// trial is the ID of the last trial that moved the pod, and placedAt is where that trial put it.
	trial    int
	placedAt podLocation
}

// simulator returns the simulation state of the planner's nodes, pods and instance types, and builds it on first use.
func (p *Planner) simulator() *simulator {
	if p.sim != nil {
		return p.sim
	}
	s := &simulator{Planner: p, cpu: p.resource(corev1.ResourceCPU), memory: p.resource(corev1.ResourceMemory),
		hostOf: map[*disruption.Node]*host{}, relaxationPlans: map[relaxationKey]*relaxationPlan{}, selections: map[string]*selection{}}
	p.sim = s
	for _, t := range p.targets {
		s.addHost(t)
	}
	for _, n := range p.cluster.Nodes {
		// The pods of a node that is being deleted wait for a new place, like pending pods.
		if n.MarkedForDeletion() {
			h := s.addHost(p.newTarget(n))
			move, _ := p.moving(n)
			for _, r := range h.residents {
				r.waiting = slices.Contains(move, r.pod)
			}
		}
	}
	s.addPendingPods()
	for _, pod := range p.known.Probes {
		if probe := s.addPod(pod, nil); !s.leaveOutForClaims(probe) {
			s.probes = append(s.probes, probe)
		}
	}
	s.rankPods()
	s.catalog = s.readCatalog()
	s.templates = s.readTemplates()
	s.readAntiAffinities()
	return s
}

// addPendingPods adds the pending pods that an autoscaler would try to schedule, and records the others in s.leftOut.
func (s *simulator) addPendingPods() {
	for _, pod := range s.known.Pending {
		switch {
		case !disruption.IsReschedulable(pod):
			continue
		case len(pod.Spec.SchedulingGates) > 0:
			s.leftOut = append(s.leftOut, Doubt{pod, DoubtGated})
		case s.isExpendable(pod):
			s.leftOut = append(s.leftOut, Doubt{pod, DoubtExpendable})
		default:
			r := s.addPod(pod, nil)
			r.waiting = !s.leaveOutForClaims(r)
		}
	}
}

// leaveOutForClaims records a pod that claims devices or whose volume claims are not usable, and reports whether it did. Karpenter ignores
// such a pod too.
func (s *simulator) leaveOutForClaims(r *resident) bool {
	switch {
	case len(r.pod.Spec.ResourceClaims) > 0:
		s.leftOut = append(s.leftOut, Doubt{r.pod, DoubtDevices})
	case r.storage.unresolved, r.storage.unknown && len(s.cluster.Pools) > 0: // kube-scheduler handles local volumes
		s.leftOut = append(s.leftOut, Doubt{r.pod, DoubtVolume})
	default:
		return false
	}
	return true
}

// addHost adds a node and its pods to the simulation, and computes its free resources.
func (s *simulator) addHost(t *target) *host {
	n := t.node
	h := &host{target: t, index: len(s.hosts), taints: t.taints(), usedPorts: slices.Clone(t.portsMost), unallocated: slices.Clone(t.allocatable)}
	if n.Managed() && !t.initialized {
		// A starting node may not report all of its resources yet, so take the missing ones from its NodeClaim.
		for i, amount := range s.vectorOf(n.NodeClaim.Status.Allocatable) {
			if h.unallocated.at(i) == 0 {
				h.unallocated.add(i, amount)
			}
		}
	}
	h.unallocated.subtract(t.usedMost)
	if name, _ := n.NodePool(); s.poolBy[name] != nil {
		h.pool = s.poolBy[name]
		h.capacity = h.pool.by[n]
		h.usage = disruption.UsageOf(name, karpenter.Underutilized, []*disruption.Node{n}, s.cluster.Rules)
	}
	h.closed = n.MarkedForDeletion() || h.hasUnreliableData() || h.isUnschedulable()
	for _, pod := range n.Pods {
		if !isTerminal(pod) && !s.isExpendable(pod) {
			r := s.addPod(pod, h)
			h.residents = append(h.residents, r)
			h.attachedVolumes += r.storage.attached
		}
	}
	if !t.initialized && !h.closed {
		s.starting = append(s.starting, h)
	}
	s.hosts = append(s.hosts, h)
	s.freeByHost = append(s.freeByHost, freeResources{})
	s.hostOf[n] = h
	s.updateFreeResources(h)
	return h
}

// hasUnreliableData reports whether the host's free capacity cannot be computed, or is negative.
func (h *host) hasUnreliableData() bool {
	return h.odd || h.ambiguous || slices.ContainsFunc(h.unallocated, func(amount int64) bool { return amount < 0 })
}

// isUnschedulable reports whether an initialized node is cordoned, or NotReady for a reason other than a reboot.
func (h *host) isUnschedulable() bool {
	if !h.initialized {
		return false
	}
	ready := h.node.ReadyStatus()
	notReady := ready != "" && ready != corev1.ConditionTrue
	return h.node.Node.Spec.Unschedulable || (notReady && !h.rebooting)
}

// addPod registers a pod in the simulation. on is its node, or nil if it is pending.
func (s *simulator) addPod(pod *corev1.Pod, on *host) *resident {
	r := &resident{pod: pod, facts: s.factsOf(pod), on: on, index: len(s.residents), reschedulable: disruption.IsReschedulable(pod), storage: s.volumes.storageOf(pod)}
	if on == nil {
		_, r.isIgnored = IgnoredRequirement(pod)
	}
	s.residents = append(s.residents, r)
	return r
}

// rankPods gives each pod its position in the scheduling queue, the largest requests first, and fills s.waiting in that order
// (pkg/controllers/provisioning/scheduling/queue.go).
func (s *simulator) rankPods() {
	sorted := slices.Clone(s.residents)
	for i, r := range sorted {
		r.rank = i // the original position, which breaks ties below
	}
	slices.SortFunc(sorted, func(left, right *resident) int {
		if by := cmp.Or(cmp.Compare(right.need.most.at(s.cpu), left.need.most.at(s.cpu)), cmp.Compare(right.need.most.at(s.memory), left.need.most.at(s.memory))); by != 0 {
			return by
		}
		return cmp.Or(left.pod.CreationTimestamp.Compare(right.pod.CreationTimestamp.Time), cmp.Compare(left.pod.UID, right.pod.UID), left.rank-right.rank)
	})
	for i, r := range sorted {
		r.rank = i
		if r.waiting {
			s.waiting = append(s.waiting, r)
		}
	}
}

// updateFreeResources refreshes the cached free CPU and memory of a host. They are negative if it accepts no pods now.
func (s *simulator) updateFreeResources(h *host) {
	takesPods := !h.closed && !h.leaving && !h.gone
	if !takesPods || !h.initialized {
		s.freeByHost[h.index] = freeResources{-1, -1}
		return
	}
	s.freeByHost[h.index] = freeResources{h.unallocated.at(s.cpu), h.unallocated.at(s.memory)}
}

// occupy allocates a pod's requests, host ports and volumes on the host.
func (s *simulator) occupy(h *host, r *resident) {
	h.unallocated.subtract(r.need.most)
	h.usedPorts = append(h.usedPorts, r.ports...)
	h.attachedVolumes += r.storage.attached
	s.updateFreeResources(h)
}

// release frees a pod's requests, host ports and volumes on the host. The pod must be the last one that was allocated there.
func (s *simulator) release(h *host, r *resident) {
	h.unallocated.addAll(r.need.most)
	h.usedPorts = h.usedPorts[:len(h.usedPorts)-len(r.ports)]
	h.attachedVolumes -= r.storage.attached
	s.updateFreeResources(h)
}

// taints returns the node's taints as Karpenter counts them, without those that a starting node will lose
// (pkg/controllers/state/statenode.go:Taints).
func (t *target) taints() []corev1.Taint {
	n := t.node
	var taints []corev1.Taint
	if n.Node == nil || !n.Registered() {
		taints = n.NodeClaim.Spec.Taints
	} else {
		taints = n.Node.Spec.Taints
	}
	starting := !t.initialized || t.rebooting
	if !n.Managed() || !starting {
		return taints
	}
	return slices.DeleteFunc(slices.Clone(taints), func(taint corev1.Taint) bool {
		switch taint.Key {
		case corev1.TaintNodeNotReady, karpenter.RebootingTaint, "karpenter.sh/unregistered", "node.cloudprovider.kubernetes.io/uninitialized":
			return true
		case corev1.TaintNodeUnreachable:
			return taint.Effect == corev1.TaintEffectNoSchedule
		}
		return strings.HasPrefix(taint.Key, "readiness.k8s.io/") || slices.ContainsFunc(n.NodeClaim.Spec.StartupTaints, func(startup corev1.Taint) bool { return startup.MatchTaint(&taint) })
	})
}
