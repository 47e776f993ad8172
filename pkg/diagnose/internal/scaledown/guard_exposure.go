package scaledown

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file finds the pods that an autoscaler could not evict before a change, and can after it. It compares what bars an eviction, and not
// two forecasts: among equal nodes a forecast picks one, and the autoscaler may pick another on any later day.

// Comparison is a cluster without and with a change.
type Comparison struct {
	Before, After *Overlay
	// Freed are the nodes that a forecast removes only with the change.
	Freed []string
	// Reschedules is set if the change can make a node unneeded, as lower requests or a setting of the autoscaler do.
	Reschedules bool
	// DeletesMachine is as in [Guard].
	DeletesMachine func(*corev1.Node) bool

	// driftedPools get a template that their nodes do not have.
	driftedPools map[string]bool
}

// Exposed returns what the change lets an autoscaler, or a drain, lose.
func (c Comparison) Exposed() (risks PodsAtRisk) {
	cluster := c.Before.origin
	defer cluster.NoteIn(cluster.Gaps)
	cluster.NoteIn(&gap.Log{}) // gaps about other nodes do not belong in the report

	before := newSide(c.Before)
	after := newSide(c.After)
	shrunk := map[string]bool{}
	freed := map[string]bool{}
	for _, name := range c.Freed {
		freed[name] = true
		shrunk[PoolOf(cluster, name)] = c.Reschedules
	}
	losses := lossesByNode(cluster.Snap)
	names := slices.Collect(maps.Keys(before.nodes))
	for _, pod := range c.Before.podsOnUnreadNodes {
		names = append(names, pod.Spec.NodeName)
	}
	for _, name := range sortedUnique(names) {
		if len(losses[name]) == 0 {
			continue
		}
		n := nodeChange{Comparison: c, name: name, before: before.on(name), after: after.on(name), isFreed: freed[name], isInShrunkPool: shrunk[PoolOf(cluster, name)]}
		risks = append(risks, n.risksOf(losses[name])...)
	}
	return risks
}

// side is the cluster on one side of a change.
type side struct {
	*Overlay
	nodes map[string]*disruption.Node
	// closedBudgets caches whether a pool's budgets never allow a reason.
	closedBudgets map[[2]string]bool
	inputs        func() placement.Known
	planner       func() *placement.Planner
	autoscaler    func() *placement.Autoscaler
}

func newSide(o *Overlay) *side {
	s := &side{Overlay: o, nodes: map[string]*disruption.Node{}, closedBudgets: map[[2]string]bool{}}
	for _, node := range o.Cluster.Nodes {
		s.nodes[node.Name()] = node
	}
	s.inputs = sync.OnceValue(func() placement.Known { return InputsWithGroups(o) })
	s.planner = sync.OnceValue(func() *placement.Planner { return o.origin.Planner().With(&o.Cluster, s.inputs()) })
	s.autoscaler = sync.OnceValue(func() *placement.Autoscaler { return o.origin.Planner().Autoscaler(&o.Cluster, s.inputs()) })
	return s
}

// on stands in an empty node for one that was not read.
func (s *side) on(name string) nodeSide {
	n := nodeSide{side: s, node: cmp.Or(s.nodes[name], &disruption.Node{Node: &corev1.Node{}})}
	pool, isOfKarpenter := n.node.NodePool()
	n.pool = s.Cluster.Pools[pool]
	n.isOfKarpenter = isOfKarpenter
	known := s.origin.NodeNamed(name)
	n.isInGroup = !isOfKarpenter && known != nil && known.Considered() != nil
	return n
}

// nodeSide is a node on one side of a change.
type nodeSide struct {
	*side
	node *disruption.Node
	// pool is nil unless it is a NodePool that was read.
	pool                     *karpenter.NodePool
	isOfKarpenter, isInGroup bool
}

// bars are the things that keep an autoscaler from a pod or a node.
type bars uint

const (
	barDoNotDisrupt bars = 1 << iota
	barPDB
	barNotSafeToEvict
	barLocalStorage
	barOtherRule // of Cluster Autoscaler

	barPolicy
	barNever
	barBudget
	barStaticPool
)

// barsOf returns the bars of a pod, and those of them that do not end by themselves.
func (n nodeSide) barsOf(pod *corev1.Pod) (all, lasting bars) {
	add := func(bar bars, lasts bool) {
		all |= bar
		if lasts {
			lasting |= bar
		}
	}
	if protection := disruption.DoNotDisruptOf(pod, n.Cluster.Rules); protection.Holds(n.Known.Now) {
		add(barDoNotDisrupt, protection.Forever && n.isOfKarpenter)
	}
	if budgets := n.Cluster.PDBs.Matching(pod); len(budgets) > 0 {
		unannotated := *pod // Karpenter asks no budget about a protected pod
		unannotated.Annotations = nil
		if len(budgets) > 1 || len(n.Cluster.PDBs.Blocking(&unannotated, n.Known.Now, n.Cluster.Rules)) > 0 {
			add(barPDB, len(budgets) > 1 || blocksWhenHealthy(budgets[0]))
		}
	}
	if n.isOfKarpenter {
		return all, lasting
	}
	settings := n.origin.Autoscaler().Settings
	if edited := n.Overlay.autoscaler; edited != nil && n.isInGroup {
		settings = edited.Settings
	}
	for _, hold := range autoscaler.Holds(pod, settings, autoscaler.Objects{PDBs: n.Cluster.PDBs.Matching}, n.Known.Now) {
		if bar := barOfHold(hold); bar != barPDB && !hold.Over {
			add(bar, hold.Until.IsZero())
		}
	}
	return all, lasting
}

func blocksWhenHealthy(pdb *policyv1.PodDisruptionBudget) bool {
	return disruption.FullyBlocks(pdb) || pdb.Status.DesiredHealthy >= pdb.Status.ExpectedPods
}

func barOfHold(hold autoscaler.Blocker) bars {
	ofReason := map[autoscaler.Reason]bars{autoscaler.NotSafeToEvict: barNotSafeToEvict, autoscaler.LocalStorage: barLocalStorage, autoscaler.NotEnoughPDB: barPDB}
	return cmp.Or(ofReason[hold.Reason], barOtherRule)
}

// poolBars returns what keeps Karpenter from consolidating the node at any time of the week.
func (n nodeSide) poolBars() (found bars) {
	if n.pool == nil {
		return 0
	}
	reason := karpenter.Underutilized
	if disruption.IsEmpty(n.node.Pods, n.Cluster.Rules) {
		reason = karpenter.Empty
	}
	settings := n.pool.Disruption()
	for bar, isSet := range map[bars]bool{
		barPolicy: reason != karpenter.Empty && settings.ConsolidationPolicy == karpenter.WhenEmpty, barNever: !settings.ConsolidateAfter.Set,
		barBudget: n.neverAllows(reason), barStaticPool: n.pool.IsStatic(),
	} {
		if isSet {
			found |= bar
		}
	}
	return found
}

func (n nodeSide) neverAllows(reason karpenter.Reason) bool {
	key := [2]string{n.pool.Name, string(reason)}
	isClosed, isKnown := n.closedBudgets[key]
	if !isKnown {
		_, allowed := NextAllowedDisruption(n.pool, reason, 1, n.Known.Now)
		isClosed = allowed == 0
		n.closedBudgets[key] = isClosed
	}
	return isClosed
}

func (n nodeSide) allowsDrift() bool { return n.pool != nil && !n.neverAllows(karpenter.Drifted) }

func (n nodeSide) hasDrifted() bool {
	if n.pool == nil {
		return false
	}
	isMarked := n.node.NodeClaim != nil && n.node.NodeClaim.IsTrue(karpenter.ConditionDrifted)
	return isMarked || len(disruption.Unsatisfied(n.node.Labels(), n.pool.Spec.Template.Spec.Requirements)) > 0
}

func (n nodeSide) isAnnotated() bool {
	if n.isOfKarpenter {
		return n.node.Annotations()[karpenter.DoNotDisruptAnnotation] == "true"
	}
	return n.node.Annotations()[autoscaler.ScaleDownDisabled] == "true"
}

// podNamedAs returns this side's version of a pod, or nil if the node does not run it.
func (n nodeSide) podNamedAs(pod *corev1.Pod) *corev1.Pod {
	if pod == nil {
		return nil
	}
	for _, own := range n.node.Pods {
		if own.Name == pod.Name && own.Namespace == pod.Namespace {
			return own
		}
	}
	return nil
}

// fate is what the simulation says of a node that the autoscaler takes first, and that none of its pods blocks.
type fate int

// The fates are ordered by their danger.
const (
	stays fate = iota
	mayGo
	goes
)

func (n nodeSide) fate() fate {
	if n.isOfKarpenter {
		verdict := n.planner().Consolidate(n.node)
		if verdict == nil {
			return stays
		}
		return fateOf(verdict.Decision == placement.Needed, verdict.Doubts)
	}
	groups := n.inputs().Groups
	i := slices.IndexFunc(groups, func(group placement.NodeGroup) bool { return slices.Contains(group.Nodes, n.node.Name()) })
	if i < 0 {
		return stays
	}
	verdict := n.autoscaler().Verdict(n.node, &groups[i])
	return fateOf(len(verdict.Bars) > 0 || verdict.Need != nil, verdict.Doubts)
}

func fateOf(isNeeded bool, doubts []placement.Doubt) fate {
	switch {
	case isNeeded:
		return stays
	case len(doubts) > 0:
		return mayGo
	}
	return goes
}

// nodeChange is what a change does to one node.
type nodeChange struct {
	Comparison
	name                    string
	before, after           nodeSide
	isFreed, isInShrunkPool bool
}

// opening is how a change brings a node within an autoscaler's reach.
type opening struct{ opens, isLatent, byDrift bool }

func (n nodeChange) risksOf(losses []drains.Loss) (risks PodsAtRisk) {
	isLeaving := n.before.node.MarkedForDeletion() // then only a pod's own protection still keeps it
	if n.after.node.MarkedForDeletion() && !isLeaving {
		return AtRiskOf(Deleted, losses)
	}
	opened := sync.OnceValue(func() opening { return n.opening(losses) })
	for _, loss := range losses {
		lifted, lasting := n.liftedFrom(loss)
		switch {
		case loss.Harm == "" && drains.IsInMemory(loss.Volume): // nobody keeps a pod for such files, which Cluster Autoscaler disregards too
			continue
		case lifted != 0 && n.isLostByEviction(loss):
			risk := PodAtRisk{Loss: loss, Danger: Unprotected, IsLatent: lasting != 0}
			if loss.Harm == "" && lifted&(barDoNotDisrupt|barNotSafeToEvict|barLocalStorage) != 0 {
				risk.Harm = report.HarmDeletesData
				risk.IsDoubtful = true
			}
			risks = append(risks, risk)
		case loss.Harm != "" && !isLeaving && !n.isGivenUp(loss) && opened().opens:
			if risk, isExposed := n.exposureOf(loss, opened(), lasting); isExposed {
				risks = append(risks, risk)
			}
		}
	}
	return risks
}

// liftedFrom returns the bars that the change takes from the pod of a loss, and the lasting ones that it leaves.
func (n nodeChange) liftedFrom(loss drains.Loss) (lifted, lasting bars) {
	pod := n.before.podNamedAs(loss.Pod)
	if pod == nil && loss.Pod != nil && n.before.nodes[n.name] == nil {
		pod = loss.Pod
	}
	if pod == nil {
		return 0, 0
	}
	old, _ := n.before.barsOf(pod)
	left, lasting := n.after.barsOf(cmp.Or(n.after.podNamedAs(pod), pod))
	return old &^ left, lasting
}

// isLostByEviction is false for files on a node that stays, and to which their pod returns.
func (n nodeChange) isLostByEviction(loss drains.Loss) bool {
	if n.before.isOfKarpenter || (n.DeletesMachine != nil && n.DeletesMachine(n.before.node.Node)) {
		return true
	}
	return !loss.StaysOnNode() || (!loss.OfClaim && drains.HarmOfRemoving(loss.Pod) != "")
}

// isGivenUp reports whether the owner has told Cluster Autoscaler that it may cause a loss.
func (n nodeChange) isGivenUp(loss drains.Loss) bool {
	if n.before.isOfKarpenter || loss.Pod == nil || loss.OfClaim {
		return false
	}
	isListed := loss.Volume != nil && slices.Contains(strings.Split(loss.Pod.Annotations[autoscaler.SafeLocalVolumes], ","), loss.Volume.Name)
	return isListed || loss.Pod.Annotations[autoscaler.SafeToEvict] == "true"
}

// exposureOf returns the risk of a loss on a node that the change opens. It returns false if the autoscaler respects the pod.
func (n nodeChange) exposureOf(loss drains.Loss, opened opening, lasting bars) (_ PodAtRisk, isExposed bool) {
	claim := n.after.node.NodeClaim
	// With that period, Karpenter drains a drifted node despite its pods.
	overrulesPods := opened.byDrift && claim != nil && claim.Spec.TerminationGracePeriod != nil
	// Only Karpenter disregards that a volume ties its pod to the node.
	isTied := loss.OfClaim && loss.Pod != nil && !n.after.isOfKarpenter
	if isRespected := (lasting != 0 && !overrulesPods) || isTied; isRespected && !n.isFreed {
		return PodAtRisk{}, false
	}
	if loss.Harm == report.HarmDeletesPod && isMeantToEnd(loss.Pod) {
		loss.Harm = ""
	}
	return PodAtRisk{Loss: loss, Danger: Exposed, IsLatent: opened.isLatent, node: n.name, isOfKarpenter: n.after.isOfKarpenter,
		needsNodeAnnotation: loss.OfClaim || overrulesPods}, true
}

// isMeantToEnd holds for a pod such as a CI runner. OnFailure does not show that, because the notebooks of JupyterHub have it.
func isMeantToEnd(pod *corev1.Pod) bool {
	return pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.ActiveDeadlineSeconds != nil
}

func (n nodeChange) opening(losses []drains.Loss) opening {
	before := n.before
	after := n.after
	if hasAutoscaler := after.isOfKarpenter || after.isInGroup; (!hasAutoscaler && !n.isFreed) || after.isAnnotated() {
		return opening{}
	}
	closed := after.poolBars()
	drifts := after.hasDrifted() || (after.pool != nil && n.driftedPools[after.pool.Name])
	isReplaced := drifts && after.allowsDrift()
	isInReach := closed == 0 || isReplaced
	isUnblocked, isStillBlocked := n.neighborsChange()
	switch {
	case n.isFreed:
		return opening{opens: true, byDrift: isReplaced}
	case isReplaced && !(before.hasDrifted() && before.allowsDrift()):
		return opening{opens: true, byDrift: true}
	case before.poolBars()&^closed != 0: // a neighbor's protection does not count, because that pod may leave
		return opening{opens: true, isLatent: closed != 0}
	case closed != 0 && after.allowsDrift() && !before.allowsDrift(): // the next drift replaces it
		return opening{opens: true, byDrift: true}
	case isInReach && (isUnblocked || before.isAnnotated()):
		return opening{opens: true, isLatent: isStillBlocked, byDrift: isReplaced}
	case closed != 0 || !n.Reschedules:
		return opening{}
	}
	// No local volume keeps a node from Karpenter, whatever the simulation says.
	hasLocalVolume := after.isOfKarpenter && slices.ContainsFunc(losses, func(loss drains.Loss) bool { return loss.OfClaim })
	if n.isInShrunkPool && !isStillBlocked {
		return opening{opens: hasLocalVolume || after.fate() != stays}
	}
	// A protected neighbor only delays the loss until that pod leaves.
	outcome := after.fate()
	return opening{opens: outcome != stays && outcome > before.fate(), isLatent: isStillBlocked}
}

// neighborsChange reports whether the change takes a bar from one of the node's pods, and whether one of them keeps a lasting bar.
func (n nodeChange) neighborsChange() (isUnblocked, isStillBlocked bool) {
	for _, pod := range n.before.node.Pods {
		lifted, lasting := n.liftedFrom(drains.Loss{Pod: pod})
		isUnblocked = isUnblocked || lifted != 0
		isStillBlocked = isStillBlocked || lasting != 0
	}
	return isUnblocked, isStillBlocked
}
