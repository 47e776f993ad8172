package scaledown

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// Overview has the facts about scale-down that need no simulation: the pool and price of a node, and the nodes that pods keep. It needs
// no NodeClaims, and works with as little as the pods of one namespace.
type Overview struct {
	cluster    *Cluster
	nodes      map[string]*Node
	groupNames map[*autoscaler.Group]string
}

// NewOverview reads a snapshot at the given time.
func NewOverview(s *snapshot.Snapshot, at time.Time, o Options) *Overview {
	c := Read(s, at, &gap.Log{}, o)
	overview := &Overview{cluster: c, nodes: map[string]*Node{}, groupNames: map[*autoscaler.Group]string{}}
	nodes, _ := s.Nodes()
	for i := range nodes {
		overview.nodes[nodes[i].Name] = c.NodeOf(&disruption.Node{Node: &nodes[i]})
	}
	groups := c.Autoscaler().Status.Groups
	for i, name := range shortGroupNames(groups) {
		overview.groupNames[&groups[i]] = name
	}
	return overview
}

// AutoscaledPools returns the names of the NodePools and node groups.
func (o *Overview) AutoscaledPools() []string {
	return append(slices.Sorted(maps.Keys(o.cluster.Karpenter.Pools)), o.cluster.NodeGroups()...)
}

// PoolOf returns the NodePool, the node group or else the provider's pool of one of the snapshot's nodes, or "".
func (o *Overview) PoolOf(node *corev1.Node) string {
	if membership := o.nodes[node.Name].Autoscaled(); membership.inKnownGroup() {
		return o.groupNames[membership.Group]
	}
	return cmp.Or(node.Labels[karpenter.NodePoolLabel], platform.PoolOf(node.Labels))
}

// CostOf returns what one of the snapshot's nodes costs in an hour.
func (o *Overview) CostOf(node *corev1.Node) (hourly float64, known bool) {
	return priceSourcesOf(o.cluster).findCost(o.nodes[node.Name].State)
}

// OverriddenPrices counts the nodes for which the user has given a price, but another source takes precedence.
func (o *Overview) OverriddenPrices() (nodes int) {
	sources := priceSourcesOf(o.cluster)
	for _, node := range o.nodes {
		instanceType, offering := offeringOf(node.State)
		_, isListed := sources.prices.Price(instanceType, offering)
		_, source := sources.findPrice(node.State)
		isGiven := isListed || len(sources.rates) > 0
		if isGiven && source.Source != "" && source.Source != pricesFlag {
			nodes++
		}
	}
	return nodes
}

// KeptBy returns the nodes that the pods keep, or nil. hasAllPods is false if their owner may have more pods.
func (o *Overview) KeptBy(pods []*corev1.Pod, hasAllPods bool) *report.KeptNodes {
	var owner KeptTally
	for _, pod := range pods {
		owner.Add(o, pod)
	}
	return owner.Nodes(hasAllPods)
}

// KeptTally collects the nodes that the pods of one owner keep.
type KeptTally struct {
	nodes       []string
	codes       []report.Code
	unconfirmed bool
}

// Add records what keeps a pod on its node, if anything does.
func (k *KeptTally) Add(o *Overview, pod *corev1.Pod) {
	if pod.Spec.NodeName == "" || !facts.IsActivePod(pod) {
		return
	}
	if codes, confirmed := o.protectionsOf(pod); len(codes) > 0 {
		k.nodes = append(k.nodes, pod.Spec.NodeName)
		k.codes = append(k.codes, codes...)
		k.unconfirmed = k.unconfirmed || !confirmed
	}
}

// Nodes returns the result, or nil if no node is kept. k may be nil.
func (k *KeptTally) Nodes(hasAllPods bool) *report.KeptNodes {
	if k == nil || len(k.nodes) == 0 {
		return nil
	}
	kept := report.KeptNodes{Confirmed: !k.unconfirmed, AtLeast: !hasAllPods, Example: slices.Min(k.nodes), Nodes: len(sortedUnique(k.nodes))}
	kept.Codes = slices.Compact(slices.Sorted(slices.Values(k.codes)))
	for _, code := range kept.Codes {
		kept.By = append(kept.By, shortNameFor(code))
	}
	return &kept
}

// MayBeAutoscaled reports whether a node has an autoscaler, or too little was read to exclude one.
func (o *Overview) MayBeAutoscaled(name string) bool {
	node := o.nodes[name]
	if node == nil || node.State.Node.Labels[karpenter.NodePoolLabel] != "" || node.Considered() != nil {
		return true
	}
	var unread *snapshot.GapError
	return platform.PoolOf(node.State.Node.Labels) != "" && errors.As(o.cluster.Autoscaler().StatusErr, &unread) && unread.Reason != snapshot.ReasonNotCollected
}

// protectionsOf returns what keeps a pod on its node. confirmed is false if the node's autoscaler is not known.
func (o *Overview) protectionsOf(pod *corev1.Pod) (codes []report.Code, confirmed bool) {
	if !o.MayBeAutoscaled(pod.Spec.NodeName) {
		return nil, false
	}
	node := o.nodes[pod.Spec.NodeName]
	if node == nil {
		return append(o.karpenterProtections(pod), o.declaredProtections(pod)...), false
	}
	if pool := node.State.Node.Labels[karpenter.NodePoolLabel]; pool != "" {
		return o.karpenterProtections(pod), o.cluster.Karpenter.Pools[pool] != nil
	}
	if node.Considered() == nil {
		return o.declaredProtections(pod), false
	}
	// The default of a flag is not assumed if the autoscaler's pod may just be unread, or if it has marked the node for removal.
	_, _, isCandidate := autoscaler.TaintOf(node.State.Node, autoscaler.DeletionCandidateTaint)
	assumesDefaults := o.cluster.PodsErr == nil && !isCandidate
	return o.autoscalerProtections(pod, func(hold placement.Hold) bool {
		return assumesDefaults || o.cluster.Autoscaler().FlagConfidence(hold.Flag) == report.Proven
	}), true
}

func (o *Overview) karpenterProtections(pod *corev1.Pod) (codes []report.Code) {
	for _, blocker := range o.cluster.Karpenter.PodBlockers(&disruption.Node{Pods: []*corev1.Pod{pod}}, o.cluster.At) {
		if !o.isPassing(pod, BlockerOf(blocker.Check)) {
			codes = append(codes, BlockerOf(blocker.Check).Code)
		}
	}
	return codes
}

// isPassing reports whether a protection of a pod ends by itself within minutes, so that it keeps no node.
func (o *Overview) isPassing(pod *corev1.Pod, blocker Blocker) bool {
	return blocker.Passes != nil && blocker.Passes(o.cluster, pod)
}

// hasRecoveringPDB reports whether the only PodDisruptionBudget of a pod just waits for pods that are starting.
func (c *Cluster) hasRecoveringPDB(pod *corev1.Pod) bool {
	budgets := c.Matching.Matching(pod)
	return len(budgets) == 1 && c.Recovering(budgets[0])
}

// IsNewlyPending reports whether a pod without a node is younger than it usually takes to get one.
func (o *Overview) IsNewlyPending(created time.Time) bool {
	usual := passing.Scheduling
	if len(o.cluster.Unlaunched) > 0 || slices.ContainsFunc(o.cluster.Nodes, o.cluster.Launching) {
		usual = passing.Join
	}
	return o.cluster.IsPassing(usual, created)
}

// declaredProtections returns those of Cluster Autoscaler that a pod's owner has asked for, with an annotation or a PodDisruptionBudget.
func (o *Overview) declaredProtections(pod *corev1.Pod) []report.Code {
	return o.autoscalerProtections(pod, func(hold placement.Hold) bool { return hold.Flag == "" && hold.Reason != autoscaler.NotReplicated })
}

func (o *Overview) autoscalerProtections(pod *corev1.Pod, counts func(placement.Hold) bool) (codes []report.Code) {
	c := o.cluster
	var objects autoscaler.Objects
	// A partial list proves that a pod has a budget, but not that it has none.
	if c.PDBsErr == nil || len(c.Matching.Matching(pod)) > 0 {
		objects.PDBs = c.Matching.Matching
	}
	for _, hold := range placement.HoldsOf(pod, c.Autoscaler().Settings, objects, c.At) {
		if code := BlockerOf(hold.Reason).Code; code != "" && counts(hold) && !o.isPassing(pod, BlockerOf(hold.Reason)) {
			codes = append(codes, code)
		}
	}
	return codes
}
