package supply

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// Growth decides whether an autoscaler adds room for a new pod. The zero value adds none.
type Growth struct {
	Snap *snapshot.Snapshot
	// Host runs a present pod of the workload, and is the model of a new node. Its Node may be nil.
	Host podfit.Host
	// Pools are Karpenter's NodePools, and Groups are Cluster Autoscaler's node groups.
	Pools  map[string]*karpenter.NodePool
	Groups []autoscaler.Group

	// serverless is set if the platform provides a machine for any pod.
	serverless bool
	// groupsUnread is set if Cluster Autoscaler may run although there are no Groups. poolsUnread lets the label of a node stand for
	// its NodePool.
	groupsUnread, poolsUnread bool
	// settings replace those of [AutoscalerSettings], unless they are nil.
	settings *autoscaler.Settings
}

type growthKey struct{}

func growthOf(s *snapshot.Snapshot) Growth {
	return s.Derived(growthKey{}, func() Growth { return readGrowth(s) })
}

// GrowthFor returns the autoscalers that the snapshot of a pod shows or suggests.
var GrowthFor = facts.MemoizePerPod(func(pod *facts.Pod) Growth {
	var growth Growth
	if pod.Snap != nil {
		growth = growthOf(pod.Snap)
	}
	growth.Host, _ = pod.FitOn(pod.Node.Object, pod.Object)
	growth.poolsUnread = true
	growth.Host.Node = pod.Node.Object
	growth.serverless = pod.OnFargate() || platform.Of(pod.Node.Object).Name == platform.Autopilot
	if node := pod.Node.Object; node != nil && platform.ProviderOf(node.Labels).HostsAutoscaler {
		growth.groupsUnread = true
	}
	return growth
})

// readGrowth treats a pool or a status that cannot be decoded as not read.
func readGrowth(s *snapshot.Snapshot) Growth {
	growth := Growth{Snap: s, Pools: map[string]*karpenter.NodePool{}}
	data, _ := s.CustomList("nodepools.karpenter.sh")
	pools, _ := karpenter.DecodeNodePools(data)
	for i := range pools {
		growth.Pools[pools[i].Name] = &pools[i]
	}
	data, err := s.File("cluster/cluster-autoscaler-status.yaml")
	if err == nil {
		status, _ := autoscaler.ParseStatus(data)
		growth.Groups = status.Groups
	}
	growth.groupsUnread = err == nil || HasClusterAutoscalerPod(s)
	return growth
}

// Label returns a label of the present node.
func (g Growth) Label(key string) string {
	if g.Host.Node == nil {
		return ""
	}
	return g.Host.Node.Labels[key]
}

// OwnPool returns the NodePool of the present node, or nil if it was not read. grows is set if it launches nodes for pending pods.
func (g Growth) OwnPool() (pool *karpenter.NodePool, grows bool) {
	name := g.Label(karpenter.NodePoolLabel)
	pool = g.Pools[name]
	if pool == nil {
		return nil, name != "" && g.poolsUnread
	}
	return pool, len(OwnObstacles(pool)) == 0
}

// CanLaunch reports whether Karpenter launches nodes from a NodePool at all: it is neither being deleted nor NotReady.
func CanLaunch(pool *karpenter.NodePool) bool {
	return pool.DeletionTimestamp == nil && placement.PoolReady(pool)
}

// Launches reports whether Fargate, Autopilot or the NodePool of the present node can launch a node that is large enough for a pod.
func (g Growth) Launches(pod *corev1.Pod) bool {
	pool, grows := g.OwnPool()
	if g.serverless || !grows {
		return g.serverless
	}
	if pool != nil && !FitOf(g.Snap, pool, pod).OK() {
		return false
	}
	need := g.neededNodeShare(pod)
	return (pool == nil || hasRoomForNode(pool, g.Host.Node, need)) && g.allowsLargeEnoughNode(pod, pool, need)
}

// MayAdd reports whether any autoscaler may add a node for a pod, in some zone.
func (g Growth) MayAdd(pod *corev1.Pod) bool { return g.Launches(pod) || len(g.PoolsFor(pod)) > 0 }

// UnknownCapacity returns the node groups that may or may not add a node for a pod. It is empty if any pool or group is known to add one.
func (g Growth) UnknownCapacity(pod *corev1.Pod) []string {
	wasRead := func(pool *karpenter.NodePool) bool { return pool != nil }
	known, unknown := g.groupsFor(pod)
	if len(unknown) == 0 || len(known) > 0 || g.Launches(pod) || slices.ContainsFunc(g.PoolsFor(pod), wasRead) {
		return nil
	}
	return unknown
}

// TakesAny reports whether a new node may take a pod, wherever the other pods run. The rollout then has no known lack of room.
func (g Growth) TakesAny(pod *corev1.Pod) bool {
	repelsBeyondNode := slices.ContainsFunc(podfit.AntiAffinityTerms(pod), func(term podfit.Term) bool { return term.TopologyKey != corev1.LabelHostname })
	return !repelsBeyondNode && len(podfit.ClaimNames(pod)) == 0 && g.MayAdd(pod)
}

// PoolsFor returns the pools that are below their limits and may take a pod. nil stands for a pool or node group whose settings are unknown.
func (g Growth) PoolsFor(pod *corev1.Pod) (pools []*karpenter.NodePool) {
	own, _ := g.OwnPool()
	if g.Launches(pod) {
		pools = append(pools, own)
	}
	for _, pool := range g.Pools {
		if pool != own && FitOf(g.Snap, pool, pod).OK() {
			pools = append(pools, pool)
		}
	}
	known, unknown := g.groupsFor(pod)
	hasUnreadGroup := len(g.Groups) == 0 && g.groupsUnread && !g.isExpendable(pod)
	if len(known)+len(unknown) > 0 || hasUnreadGroup || g.hasUnreadPoolFor(pod) {
		pools = append(pools, nil)
	}
	return pools
}

func (g Growth) hasUnreadPoolFor(pod *corev1.Pod) bool {
	if !g.poolsUnread || g.Snap == nil || len(g.Pools) > 0 {
		return false
	}
	nodes, _ := g.Snap.Nodes()
	for i := range nodes {
		name := nodes[i].Labels[karpenter.NodePoolLabel]
		if name != "" && name != g.Label(karpenter.NodePoolLabel) && podfit.IsNodeEligible(pod, &nodes[i]) {
			return true
		}
	}
	return false
}

func AllowsLabel(pool *karpenter.NodePool, key, value string) bool {
	return pool == nil || !slices.Contains(disruption.Unsatisfied(map[string]string{key: value}, pool.Spec.Template.Spec.Requirements), key)
}
