package placement

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// Settlement is the cluster after the autoscalers have finished, with no user action and at a fixed time: today's budgets and timers apply,
// and a pod that moves restarts no timer. Nodes with the condition Drifted are replaced; expiration and repair are not simulated.
type Settlement struct {
	Pools    []PoolSizes // by name
	Groups   []PoolSizes // those of Known.Groups
	Commands []Command
	// Pending are the pods that had no node and that no node, old or new, takes.
	Pending []*corev1.Pod
	// Unfit are the pods of [Known.Probes] that no node, old or new, takes.
	Unfit []*corev1.Pod
	// LeftOut are the pods without a node, and the probes, for which the simulation does not decide. Any other is placed, Pending or Unfit.
	LeftOut []Doubt
	// Simulated is false where a list that decides was not read: Settled is then the same as Now.
	Simulated bool
	// Doubts are why nothing was simulated, or why nodes were left where Karpenter may go on; each kind once.
	Doubts []Doubt
	// Bounded: the simulation stopped at its limit of work, before the cluster had settled.
	Bounded bool
	// Effort is the work that it took, in checks of a pod on a node.
	Effort int

	sim *settler
}

// PoolSizes are those of one NodePool.
type PoolSizes struct {
	Name         string
	Now, Settled Size
}

// Size counts nodes.
type Size struct {
	Nodes int
	Cores float64
	// Cost is in dollars an hour, of the nodes but the Unpriced ones.
	Cost     float64
	Unpriced int
	// UnpricedCores are the CPUs of the Unpriced nodes.
	UnpricedCores float64
}

// Plus is the size of both together.
func (s Size) Plus(size Size) Size {
	return Size{Nodes: s.Nodes + size.Nodes, Cores: s.Cores + size.Cores, Cost: s.Cost + size.Cost, Unpriced: s.Unpriced + size.Unpriced, UnpricedCores: s.UnpricedCores + size.UnpricedCores}
}

// Step is what a command is for.
type Step string

// Steps. Provisioning comes first and once: pending pods and those of nodes that are being deleted get their nodes.
const (
	Provisioning Step = "Provisioning"
	Emptiness    Step = "Emptiness"
	Drift        Step = "Drift"
	MultiNode    Step = "MultiNode"
	SingleNode   Step = "SingleNode"
	ScaleDown    Step = "ScaleDown" // by Cluster Autoscaler
)

// Command is one action of Karpenter. A node that an earlier command launched is not one of the cluster's.
type Command struct {
	Step     Step
	Removed  []*disruption.Node
	Launched []Replacement
	// Record is nil unless [Known.Record] is set.
	Record *Record
}

// maxSettleEffort bounds one settlement to some tens of CPU seconds, or in a larger cluster to settleEffortPerNode for each node.
const (
	maxSettleEffort     = 300_000_000
	settleEffortPerNode = 600_000
)

// Settle simulates the autoscalers, with Karpenter's disruption methods in its order, until nothing is left to do. The planner is not
// changed.
func (p *Planner) Settle() *Settlement { return p.SettleVariant(p.cluster, p.known) }

// SettleVariant simulates the autoscalers on an edited copy of the cluster until nothing is left to do. See [Planner.With] for the
// arguments.
func (p *Planner) SettleVariant(cluster *disruption.Cluster, known Known) *Settlement {
	return p.settle(cluster, known, max(maxSettleEffort, settleEffortPerNode*len(cluster.Nodes)))
}

// SettleWithin is [Planner.Settle] with a lower limit of work, in the unit of [Settlement.Effort].
func (p *Planner) SettleWithin(effort int) *Settlement { return p.settle(p.cluster, p.known, effort) }

// settle simulates the autoscalers on the cluster until nothing is left to do, or the effort reaches limit.
func (p *Planner) settle(cluster *disruption.Cluster, known Known, limit int) *Settlement {
	return p.newSettler(cluster, known, limit).firstRun()
}

func (p *Planner) newSettler(cluster *disruption.Cluster, known Known, limit int) *settler {
	s := &settler{simulator: p.With(cluster, known).simulator(), limit: limit, failedSingleNode: map[*host]*candidateState{}, failedDrift: map[*host]bool{}}
	s.irreplaceable = map[string]bool{}
	s.initialSizes = s.poolSizes()
	s.groups = s.readGroups()
	return s
}

// firstRun runs the simulation, and adds the one-time cost of its setup to the reported effort.
func (s *settler) firstRun() *Settlement {
	out := s.run()
	out.Effort += prepareEffort * len(s.residents)
	return out
}

// prepareEffort is what a pod costs before anything is simulated.
const prepareEffort = 30

// Continue resumes the simulation from its settled state, with the budgets and timers of a later time. It modifies the shared state, so the
// receiver's Verdicts then return those of the result.
func (s *Settlement) Continue(at time.Time) *Settlement {
	s.sim.known.Now = at
	s.sim.poolBudgetCache = nil
	for _, h := range s.sim.hosts {
		h.protected = !h.launched && s.sim.isProtected(h.node)
		h.candidate = nil
		h.blockersKnown = false
	}
	return s.sim.run()
}

// run schedules the pending pods, then repeats both autoscalers' passes until nothing is left to do or the effort is spent.
func (s *settler) run() *Settlement {
	s.effort = s.limit
	out := &Settlement{sim: s, Doubts: s.unread(true)}
	if s.known.PoolsUnknown {
		out.Doubts = append(out.Doubts, Doubt{nil, DoubtPools})
	}
	if s.known.PDBsUnknown {
		out.Doubts = append(out.Doubts, Doubt{nil, DoubtPDBs})
	}
	out.Simulated = len(out.Doubts) == 0
	if out.Simulated {
		s.provision()
		s.scaleUp()
		out.Unfit = s.unfitProbes()
		for s.effort > 0 && (s.runDisruptionPass() || s.scaleDown()) {
		}
		out.Commands = slices.Clip(s.commands)
		out.Doubts = s.doubts
		out.Bounded = s.effort <= 0
		out.Pending = s.pending
		out.LeftOut = s.leftOut
	}
	settled := s.poolSizes()
	for _, nodePool := range s.pools {
		out.Pools = append(out.Pools, PoolSizes{nodePool.Name, s.initialSizes[nodePool], settled[nodePool]})
	}
	for _, g := range s.groups {
		out.Groups = append(out.Groups, PoolSizes{g.Name, g.initialSize, s.sizeOf(slices.Concat(g.hosts, g.launched))})
	}
	out.Effort = s.limit - s.effort
	return out
}

// Verdicts returns a verdict for each Karpenter node that remains after the simulation. A blocked node is not simulated, and has no
// Decision.
func (s *Settlement) Verdicts() []*Verdict {
	var out []*Verdict
	s.sim.effort = s.sim.verdictEffort()
	for _, h := range s.sim.hosts {
		if h.gone || !h.node.Managed() {
			continue
		}
		v := s.sim.blockersVerdict(h)
		if len(v.Blockers) == 0 && !v.NoBudget {
			v = s.sim.verdict(h)
		}
		out = append(out, v)
	}
	return out
}

// WhyKept returns why the autoscaler needs a node that remains after the simulation, and the pod that fits on no other node, if any.
func (s *Settlement) WhyKept(node *disruption.Node) (Why, *Need) {
	h := s.sim.hostOf[node]
	if h == nil || h.gone {
		return "", nil
	}
	s.sim.effort = s.sim.verdictEffort()
	if node.Managed() {
		v := s.sim.verdict(h)
		return v.Why, v.Need
	}
	i := slices.IndexFunc(s.sim.groups, func(g *nodeGroup) bool { return slices.Contains(g.hosts, h) })
	if i < 0 {
		return "", nil
	}
	switch v := s.sim.groupVerdict(&s.sim.groups[i].NodeGroup, h); {
	case len(v.Bars) > 0:
		return v.Bars[0], nil
	case v.Need != nil:
		return NoPlace, v.Need
	}
	return "", nil
}

// verdictEffort returns the effort budget for the verdicts on the nodes that remain after the simulation.
func (s *settler) verdictEffort() int { return max(maxEffort, s.limit/3) }

// Used returns the resources that count against a NodePool's limits after the simulation.
func (s *Settlement) Used(nodePool string) corev1.ResourceList {
	used := corev1.ResourceList{}
	if nodePoolState := s.sim.poolBy[nodePool]; nodePoolState != nil {
		for i, name := range s.sim.names {
			format := resource.DecimalSI
			if name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage {
				format = resource.BinarySI
			}
			used[name] = *resource.NewMilliQuantity(nodePoolState.used.at(i), format)
		}
	}
	return used
}

// LacksInstanceTypes reports whether the requirements of a NodePool exclude every known instance type.
func (s *Settlement) LacksInstanceTypes(nodePool string) bool {
	return len(s.sim.catalog) > 0 && slices.ContainsFunc(s.sim.templates, func(t *template) bool {
		return t.Name == nodePool && len(s.sim.optionsOf(t)) == 0
	})
}

// Irreplaceable counts the drifted nodes among those named whose replacement was tried, and failed because a pod fits on no old or new node.
func (s *Settlement) Irreplaceable(nodes []string) (count int) {
	for _, name := range nodes {
		if s.sim.irreplaceable[name] {
			count++
		}
	}
	return count
}

// settler executes the autoscalers' commands on a simulated cluster until nothing is left to do.
type settler struct {
	*simulator
	limit          int // of effort
	initialSizes   map[*pool]Size
	groups         []*nodeGroup
	podEvaluations map[*host]*podEvaluation
	commands       []Command
	doubts         []Doubt // of the last pass, and of provisioning
	pending        []*corev1.Pod
	// stillPending are the pods that provisioning left for a scale-up.
	stillPending []*resident
	// irreplaceable is true for a drifted node if a pod fitted on no node at the last attempt to replace it.
	irreplaceable map[string]bool
	// failedDrift are the drifted nodes that could not be replaced. They are retried like the failed single-node candidates.
	failedDrift        map[*host]bool
	provisioningDoubts []Doubt
	// failedSingleNode are the candidates that single-node consolidation left, with the pods that they had. In a large cluster they are tried again
	// only when nothing else is left to do: removing other nodes seldom makes room for their pods.
	failedSingleNode map[*host]*candidateState
	// failedMultiNode is the batch that multi-node consolidation last failed on. It is skipped for the same reason.
	failedMultiNode []*candidateState
}

// largeCluster is the number of nodes from which candidates that already failed are postponed.
const largeCluster = 100

func (s *settler) poolSizes() map[*pool]Size {
	members := map[*pool][]*host{}
	for _, h := range s.hosts {
		if h.pool != nil && h.node.Managed() {
			members[h.pool] = append(members[h.pool], h)
		}
	}
	out := map[*pool]Size{}
	for nodePool, hosts := range members {
		out[nodePool] = s.sizeOf(hosts)
	}
	return out
}

// sizeOf returns the number, CPUs and cost of the hosts that have not been removed.
func (s *settler) sizeOf(hosts []*host) (size Size) {
	for _, h := range hosts {
		if h.gone {
			continue
		}
		price, priced := s.cluster.Price(h.node)
		cores := float64(s.vectorOf(capacityOf(h.node)).at(s.cpu)) / 1000
		size.Nodes++
		size.Cores += cores
		size.Cost += price
		if !priced {
			size.Unpriced++
			size.UnpricedCores += cores
		}
	}
	return size
}
