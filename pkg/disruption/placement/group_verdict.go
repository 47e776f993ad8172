package placement

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
)

// NodeGroup is one of Cluster Autoscaler's. Its nodes are added and deleted, never replaced.
type NodeGroup struct {
	Name  string
	Nodes []string
	// Removable is how many nodes it has above its minimum size.
	Removable int
	// Addable is how many nodes a settlement may add for pending pods.
	Addable int
	// Unhealthy: so many nodes are unready that Cluster Autoscaler has stopped.
	Unhealthy bool
	Settings  autoscaler.Settings
	// Controllers finds the controllers of pods. Its PDBs are not used: those of the cluster are.
	Controllers autoscaler.Objects
	// Devices are those of the nodes with ResourceSlices, by node.
	Devices map[string][]autoscaler.DevicePool
	// MarksCurrent: the autoscaler keeps its candidate taints up to date. A marked node is then underutilized whatever the settings say,
	// since its group may have a threshold of its own. If the settings are Assumed, the rules that a flag can turn off do not hold it either.
	MarksCurrent, Assumed bool
	// Observed is when the taints were read; zero is Known.Now.
	Observed time.Time
	// Retained are the nodes that the autoscaler keeps for a reason that the simulation does not have. If it is nil, those are the
	// [Overdue] ones.
	Retained map[string]Why
}

// Reasons for which Cluster Autoscaler does not consider a node (core/scaledown/eligibility).
const (
	ScaleDownOff      Why = "ScaleDownOff" // by a flag, for all nodes or for unready ones
	ClusterUnhealthy  Why = "ClusterUnhealthy"
	MinSizeReached    Why = "NodeGroupMinSizeReached"
	ScaleDownDisabled Why = "ScaleDownDisabledAnnotation"
	NotUnderutilized  Why = "NotUnderutilized"
	// Overdue: it marked the node long ago and has not removed it, for a reason that the simulation does not have.
	Overdue Why = "ScaleDownOverdue"
	// NotACandidate: it has long reported no candidates, although the simulation removes the node.
	NotACandidate Why = "NotACandidate"
	// MinCoresReached and MinMemoryReached: the cluster would fall below --cores-total or --memory-total.
	MinCoresReached  Why = "MinimalCoresLimitExceeded"
	MinMemoryReached Why = "MinimalMemoryLimitExceeded"
	// MinGPUsReached: it would fall below --gpu-total for the node's type of GPU.
	MinGPUsReached Why = "MinimalGPULimitExceeded"
)

// SeveralPDBs blocks a pod in addition to the autoscaler's own rules: the Eviction API rejects it.
const SeveralPDBs autoscaler.Reason = "SeveralPDBs"

// EvictionRejected blocks a pod that the autoscaler's own rules would evict: its PodDisruptionBudget fails every drain.
const EvictionRejected autoscaler.Reason = "EvictionRejected"

// GroupVerdict is what Cluster Autoscaler does with a node of a node group, if that is its only candidate.
type GroupVerdict struct {
	Node  *disruption.Node
	Group *NodeGroup
	// Bars and Holds keep the node whether or not its pods fit elsewhere. Need or Doubts say why they do not move; a node that is
	// not underutilized has neither.
	Bars        []Why
	Holds       []Hold
	Utilization autoscaler.Utilization
	Need        *Need
	Doubts      []Doubt
	// Behind is the need that remains without the constraint of Need, as for [Verdict.Behind]. Only [Autoscaler.Verdict] sets it.
	Behind *Need
	// Pods count for the utilization. They include the pending pods that fit on the node.
	Pods []*corev1.Pod
	// Moves are where the pods fit.
	Moves []Move
	// Expired are the holds of system pods that have timed out, which an autoscaler before 1.33 still applies.
	Expired []Hold
	// Overruled: the settings keep the node, but the autoscaler has marked it.
	Overruled bool
	// EmptiedNodeCounts: the pod of Need would fit if its topology spread did not count the node itself.
	EmptiedNodeCounts bool
	// Cores and MemoryGiB are the capacity of the cluster without the node, where the settings have a minimum.
	Cores, MemoryGiB float64
	// GPUs are those of the node's type, likewise.
	GPUs int64
}

// Hold is a pod that blocks scale-down, with the rule that applies.
type Hold struct {
	Pod *corev1.Pod
	autoscaler.Blocker
}

// Barred reports whether any of the reasons keeps Cluster Autoscaler from considering the node.
func (v *GroupVerdict) Barred(reasons ...Why) bool {
	return slices.ContainsFunc(v.Bars, func(why Why) bool { return slices.Contains(reasons, why) })
}

// Needed reports whether the node stays even if no pod and no annotation blocks it.
func (v *GroupVerdict) Needed() bool {
	return v.Need != nil || v.Barred(NotUnderutilized, MinSizeReached, MinCoresReached, MinMemoryReached, MinGPUsReached) ||
		slices.ContainsFunc(v.Holds, func(h Hold) bool { return h.Reason == autoscaler.MinReplicasReached })
}

// Kept reports whether anything is known to keep the node.
func (v *GroupVerdict) Kept() bool { return len(v.Bars)+len(v.Holds) > 0 || v.Need != nil }

// Removable reports whether the autoscaler removes the node once its timers have elapsed.
func (v *GroupVerdict) Removable() bool { return !v.Kept() && len(v.Doubts) == 0 }

// Autoscaler gives the verdicts on single nodes of a cluster as it is, by the rules with which a [Settlement] scales down.
type Autoscaler struct{ settler *settler }

// Autoscaler returns a simulator of Cluster Autoscaler for a variant of the cluster, see [Planner.With]. It schedules the pending pods
// first.
func (p *Planner) Autoscaler(cluster *disruption.Cluster, known Known) *Autoscaler {
	s := &settler{simulator: p.With(cluster, known).simulator()}
	if len(s.unread(false)) == 0 {
		s.provision()
	}
	return &Autoscaler{s}
}

// Verdict returns whether Cluster Autoscaler would remove the node as a member of the group, and why not. The group need not be one of
// Known.Groups.
func (a *Autoscaler) Verdict(n *disruption.Node, g *NodeGroup) *GroupVerdict {
	s := a.settler
	h := s.hostOf[n]
	v := s.groupVerdict(g, h)
	s.withoutConstraint(h, v.Need, true, func() { v.Behind = s.groupVerdict(g, h).Need })
	return v
}

// hasOnlyClusterAutoscaler reports whether Cluster Autoscaler scales the cluster and Karpenter does not.
func (p *Planner) hasOnlyClusterAutoscaler() bool {
	return len(p.known.Groups) > 0 && len(p.cluster.Pools) == 0
}

// isExpendable reports whether the pod takes no room in the simulation, because Cluster Autoscaler ignores its low priority
// (core/static_autoscaler.go). It is false in a cluster with Karpenter, which counts such pods.
func (p *Planner) isExpendable(pod *corev1.Pod) bool {
	return p.hasOnlyClusterAutoscaler() && autoscaler.IsExpendable(pod, p.known.Groups[0].Settings)
}

// groupVerdict returns Cluster Autoscaler's verdict on a node. It simulates the drain even if a pod blocks the node, to show whether
// removing that blocker would free it.
func (s *settler) groupVerdict(g *NodeGroup, h *host) *GroupVerdict {
	v := s.checkEligibility(g, h)
	if v.Barred(NotUnderutilized) {
		return v
	}
	v.Doubts = s.unread(false)
	if len(v.Doubts) > 0 {
		return v
	}
	request := s.drainRequest(g, h)
	request.explain = true
	t := s.runTrial(request)
	v.Doubts = t.doubts
	// Only these doubts could make a pod fit. The others concern additional constraints.
	mayFit := slices.ContainsFunc(t.doubts, func(d Doubt) bool { return d.Why == DoubtEffort || d.Why == DoubtNamespaces || d.Why == DoubtOdd })
	switch {
	case t.fitsOnExistingNodes():
		v.Moves = t.moves()
	case t.need == nil: // the pod that does not fit is not one of this node
		v.Doubts = addDoubt(v.Doubts, nil, DoubtOthers)
	case !mayFit:
		v.Need = t.need
		v.Doubts = nil
		if v.Need.Constraint.Kind == BySpread && request.emptied != autoscaler.Gone {
			// Retry without the drained node, to detect whether the spread fails only because it counts that node as an empty domain.
			request.emptied = autoscaler.Gone
			request.explain = false
			v.EmptiedNodeCounts = s.runTrial(request).fitsOnExistingNodes()
		}
	}
	if s.known.PDBsUnknown {
		v.Doubts = addDoubt(v.Doubts, nil, DoubtPDBs)
	}
	return v
}

// drainRequest returns the request to simulate Cluster Autoscaler moving the pods off a node.
func (s *settler) drainRequest(g *NodeGroup, h *host) trialRequest {
	return trialRequest{leaving: []*host{h}, pods: s.evaluatePods(g, h).moving, scheduler: true, autoscaler: true, emptied: g.Settings.Version.Emptied()}
}

// countsDrainedNode reports whether a node that is being removed still counts as an empty topology domain for the constraint.
func (t *trial) countsDrainedNode(g *group) bool {
	if g.kind != BySpread {
		return true
	}
	return t.emptied == autoscaler.Stays || (t.emptied == autoscaler.StaysTainted && !g.honorsTaints)
}

// checkEligibility returns Cluster Autoscaler's verdict on a node from its flags, minimum sizes, utilization and blocking pods, without
// simulating where the pods fit.
func (s *settler) checkEligibility(g *NodeGroup, h *host) *GroupVerdict {
	evaluation := s.evaluatePods(g, h)
	node := h.node.Node
	v := evaluation.verdict
	blockIf := func(why Why, applies bool) {
		if applies && !isBeingRemoved(h) {
			v.Bars = append(v.Bars, why)
		}
	}
	keepsUnready := !g.Settings.UnreadyEnabled && autoscaler.Unready(node) != ""
	blockIf(ScaleDownOff, !g.Settings.ScaleDownEnabled || keepsUnready)
	blockIf(ClusterUnhealthy, g.Unhealthy)
	blockIf(MinSizeReached, g.Removable <= 0)
	blockIf(ScaleDownDisabled, autoscaler.ScaleDownDisabledOn(node))
	blockIf(NotUnderutilized, evaluation.aboveThreshold)
	if settings := g.Settings; settings.MinCores > 0 || settings.MinMemoryGiB > 0 {
		v.Cores, v.MemoryGiB = s.capacityWithout(h)
		blockIf(MinCoresReached, v.Cores < float64(settings.MinCores))
		blockIf(MinMemoryReached, v.MemoryGiB < float64(settings.MinMemoryGiB))
	}
	if len(g.Settings.MinGPUs) > 0 && !s.known.NodesUnknown {
		if kind, count := autoscaler.GPUs(node); count > 0 && g.Settings.MinGPUs[kind] > 0 {
			v.GPUs = s.gpusWithout(h, kind)
			blockIf(MinGPUsReached, v.GPUs < g.Settings.MinGPUs[kind])
		}
	}
	if len(v.Bars)+len(v.Holds) > 0 {
		return &v
	}
	if why := g.observedRetention(node, s.known.Now); why != "" {
		v.Bars = []Why{why}
	}
	return &v
}

// observedRetention returns why the real Cluster Autoscaler is seen to keep a node that none of the simulated rules keeps, or "".
func (g *NodeGroup) observedRetention(node *corev1.Node, now time.Time) Why {
	if g.Retained == nil && g.isRemovalOverdue(node, now) {
		return Overdue
	}
	return g.Retained[node.Name]
}

// capacityWithout returns the cluster's total capacity without one node, or infinity if not all nodes are known.
func (s *settler) capacityWithout(leaving *host) (cores, memoryGiB float64) {
	if s.known.NodesUnknown {
		return math.Inf(1), math.Inf(1)
	}
	s.spend(len(s.hosts))
	for _, h := range s.hosts {
		if h != leaving && countsForTotals(h) {
			capacity := h.node.Node.Status.Capacity
			cores += float64(capacity.Cpu().Value())
			memoryGiB += float64(capacity.Memory().Value()) / (1 << 30)
		}
	}
	return cores, memoryGiB
}

// countsForTotals reports whether a host counts for --cores-total, --memory-total and --gpu-total.
func countsForTotals(h *host) bool { return !h.gone && h.node.Node != nil && !isBeingRemoved(h) }

func (s *settler) gpusWithout(leaving *host, kind string) (sum int64) {
	s.spend(len(s.hosts))
	for _, h := range s.hosts {
		if h != leaving && countsForTotals(h) {
			if gpuKind, count := autoscaler.GPUs(h.node.Node); gpuKind == kind {
				sum += min(count, math.MaxInt32)
			}
		}
	}
	return sum
}

// podEvaluation is the part of a verdict that changes only when a host gets more pods.
type podEvaluation struct {
	residents      int
	verdict        GroupVerdict
	aboveThreshold bool
	moving         []*resident
}

// rulesEffort is what summing a pod's requests and applying the rules to it costs.
const rulesEffort = 40

// evaluatePods returns a node's utilization, its blocking pods and the pods that must move, by Cluster Autoscaler's rules. The result is
// cached until the node gets more pods.
func (s *settler) evaluatePods(g *NodeGroup, h *host) *podEvaluation {
	if cached := s.podEvaluations[h]; cached != nil && cached.residents == len(h.residents) && cached.verdict.Group == g {
		return cached
	}
	s.spend(rulesEffort * len(h.residents))
	evaluation := &podEvaluation{residents: len(h.residents), verdict: GroupVerdict{Node: h.node, Group: g}}
	v := &evaluation.verdict
	node := h.node.Node
	objects := g.Controllers
	objects.PDBs = s.cluster.PDBs.Matching
	if s.known.PDBsUnknown {
		objects.PDBs = nil
	}
	marked := g.MarksCurrent && hasDeletionCandidateTaint(h) // reset below if a pod arrived after the node was marked
	for _, r := range h.residents {
		v.Pods = append(v.Pods, r.pod)
		marked = marked && r.pod.Spec.NodeName == node.Name
		if r.on == h && !disruption.IsStaticPod(r.pod) && autoscaler.NeedsPlace(r.pod, g.Settings, s.known.Now) {
			evaluation.moving = append(evaluation.moving, r)
		}
		if r.pod.Spec.NodeName != "" {
			v.addHolds(r.pod, objects, s.known.Now)
		}
	}
	var err error
	v.Utilization, err = autoscaler.UtilizationOf(node, v.Pods, g.Settings, s.known.Now)
	if err == nil && g.Settings.DRA {
		v.Utilization = v.Utilization.OfDevices(node, g.Devices[node.Name])
	}
	evaluation.aboveThreshold = err != nil || v.Utilization.Stays()
	if marked {
		evaluation.deferToCandidateTaint(g)
	}
	if s.podEvaluations == nil {
		s.podEvaluations = map[*host]*podEvaluation{}
	}
	s.podEvaluations[h] = evaluation
	return evaluation
}

// deferToCandidateTaint corrects the evaluation of a node that Cluster Autoscaler has itself marked as a candidate. Such a node counts as
// underutilized. If the group's settings are only assumed, it is also not blocked by a rule whose flag is not known to be set.
func (e *podEvaluation) deferToCandidateTaint(g *NodeGroup) {
	v := &e.verdict
	holdsBefore := len(v.Holds)
	v.Holds = slices.DeleteFunc(v.Holds, func(h Hold) bool {
		_, set := g.Settings.Set[h.Flag]
		return g.Assumed && h.Flag != "" && !set
	})
	v.Overruled = e.aboveThreshold || len(v.Holds) < holdsBefore
	e.aboveThreshold = false
}

// HoldsOf returns each rule of Cluster Autoscaler, and then of the Eviction API, that blocks a pod's eviction.
func HoldsOf(pod *corev1.Pod, settings autoscaler.Settings, objects autoscaler.Objects, now time.Time) []Hold {
	v := GroupVerdict{Group: &NodeGroup{Settings: settings}}
	v.addHolds(pod, objects, now)
	return v.Holds
}

// addHolds records in v each rule of Cluster Autoscaler, and then of the Eviction API, that blocks the pod's eviction.
func (v *GroupVerdict) addHolds(pod *corev1.Pod, objects autoscaler.Objects, now time.Time) {
	blockedByPDB := false
	for _, b := range autoscaler.Holds(pod, v.Group.Settings, objects, now) {
		blockedByPDB = blockedByPDB || b.PDB != nil
		if b.Over {
			v.Expired = append(v.Expired, Hold{pod, b})
		} else {
			v.Holds = append(v.Holds, Hold{pod, b})
		}
	}
	if !autoscaler.NeedsPlace(pod, v.Group.Settings, now) {
		return
	}
	for _, held := range drain.PlanOf([]*corev1.Pod{pod}, drain.Lookup{PDBs: objects.PDBs}).Held {
		if held.Several() {
			v.Holds = append(v.Holds, Hold{pod, autoscaler.Blocker{Reason: SeveralPDBs}})
		} else if !blockedByPDB {
			v.Holds = append(v.Holds, Hold{pod, autoscaler.Blocker{Reason: EvictionRejected, PDB: held.PDBs[0]}})
		}
	}
}

// isBeingRemoved reports whether the node has Cluster Autoscaler's ToBeDeleted taint. It then no longer counts for the size of its group.
func isBeingRemoved(h *host) bool {
	_, _, tainted := autoscaler.TaintOf(h.node.Node, autoscaler.ToBeDeletedTaint)
	return tainted
}

func hasDeletionCandidateTaint(h *host) bool {
	_, _, tainted := autoscaler.TaintOf(h.node.Node, autoscaler.DeletionCandidateTaint)
	return tainted
}

// LateRemoval is how long a removal may take: pods get 10 minutes to terminate (--max-graceful-termination-sec), and the cloud provider
// takes the rest.
const LateRemoval = 30 * time.Minute

// isRemovalOverdue reports whether Cluster Autoscaler tainted the node for removal so long ago that it should be gone.
func (g *NodeGroup) isRemovalOverdue(node *corev1.Node, now time.Time) bool {
	if !g.Observed.IsZero() {
		now = g.Observed
	}
	wait := g.Settings.UnneededTime
	if autoscaler.Unready(node) != "" {
		wait = max(wait, g.Settings.UnreadyTime)
	}
	_, since, removing := autoscaler.TaintOf(node, autoscaler.ToBeDeletedTaint)
	if removing {
		wait = 0
	} else {
		_, since, _ = autoscaler.TaintOf(node, autoscaler.DeletionCandidateTaint)
	}
	return !since.IsZero() && now.Sub(since)-LateRemoval >= wait
}
