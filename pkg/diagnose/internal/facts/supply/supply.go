package supply

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// Supply is [Growth] for a simulation that adds several nodes. It builds those nodes, and counts them against the limits of their pools.
type Supply struct {
	growth Growth
	models *nodeModels
	// added counts the new nodes of each node group.
	added map[string]int64
	taken int
}

// NewNode is a node that an autoscaler could add, with its DaemonSet pods.
type NewNode struct {
	podfit.Host
	// Pool is the name of its NodePool, or of its node group if OfGroup is set.
	Pool    string
	OfGroup bool
}

// Offer is what the autoscalers could add for a pod. The caller checks whether the pod fits on those nodes.
type Offer struct {
	Nodes []NewNode
	// Serverless is set if the platform provides a machine for any pod.
	Serverless bool
	// Unknown says why there may be a further node.
	Unknown string
	// FullPool and FullGroup could take the pod, but are at their limit.
	FullPool, FullGroup string
	// IsExpendable is set if Cluster Autoscaler may run, but adds no node for the pod's priority.
	IsExpendable bool
}

// NewSupply returns the supply of a snapshot's autoscalers, before any node is added. settings replace those of
// [AutoscalerSettings], unless they are nil.
func NewSupply(s *snapshot.Snapshot, settings *autoscaler.Settings) *Supply {
	growth := growthOf(s)
	growth.settings = settings
	models := s.Derived(nodeModelsKey{}, func() *nodeModels { return readNodeModels(growth) })
	return &Supply{growth: growth, models: models, added: map[string]int64{}}
}

// Offer returns the nodes that could be added for a pod. from is the node that it leaves.
func (s *Supply) Offer(pod *corev1.Pod, from podfit.Host) (offer Offer) {
	own := &facts.Pod{Object: pod, Node: &facts.Node{Object: from.Node}}
	if own.OnFargate() || platform.Of(from.Node).Name == platform.Autopilot {
		return Offer{Serverless: true}
	}
	if name := from.Node.Labels[karpenter.NodePoolLabel]; name != "" && len(s.growth.Pools) == 0 {
		offer.Unknown = "NodePool " + name + " was not read"
	}
	pools := slices.SortedFunc(maps.Values(s.growth.Pools), func(left, right *karpenter.NodePool) int {
		return cmp.Or(cmp.Compare(ptr.Deref(right.Spec.Weight, 0), ptr.Deref(left.Spec.Weight, 0)), cmp.Compare(left.Name, right.Name))
	})
	for _, pool := range pools {
		if FitOf(s.growth.Snap, pool, pod).Without(PoolLimit).OK() {
			s.offerFromPool(&offer, pool, pod, from)
		}
	}
	s.offerFromGroups(&offer, pod, from.Node)
	return offer
}

// Take counts a node of an [Offer] against the limits of its pool.
func (s *Supply) Take(node NewNode) {
	s.taken++
	if node.OfGroup {
		s.added[node.Pool]++
		return
	}
	pool := *s.growth.Pools[node.Pool]
	pool.Status.Resources = facts.MergeResourceLists(pool.Status.Resources, nil)
	for name, amount := range CapacityOf(node.Node) {
		amount = amount.DeepCopy()
		amount.Add(pool.Status.Resources[name])
		pool.Status.Resources[name] = amount
	}
	s.growth.Pools = maps.Clone(s.growth.Pools) // other simulations share it
	s.growth.Pools[pool.Name] = &pool
}

// CanReplace reports whether the limits of a node's NodePool let Karpenter launch its copy while the node still exists. Karpenter leaves the
// old node out, so only a pool above its limits cannot. A static pool also needs room for one more node.
func (s *Supply) CanReplace(node *corev1.Node) bool {
	pool := s.growth.Pools[node.Labels[karpenter.NodePoolLabel]]
	if pool == nil {
		return true
	}
	if pool.IsStatic() {
		return hasRoomFor(pool, CapacityOf(node))
	}
	for name := range pool.Spec.Limits {
		if amountOf(pool.Status.Resources, name) > amountOf(pool.Spec.Limits, name) {
			return false
		}
	}
	return true
}

func (s *Supply) offerFromPool(offer *Offer, pool *karpenter.NodePool, pod *corev1.Pod, from podfit.Host) {
	models := s.models.byPool[pool.Name]
	if len(models) == 0 {
		models = []podfit.Host{newHostOfEmptyPool(s.growth.Snap, pool, from.Node)}
	}
	for _, model := range models {
		model.Node = s.nodeOfPool(pool, model.Node, pod)
		growth := s.growth
		growth.Host = model
		model.Node = enlarged(model.Node, growth.neededNodeShare(pod).largest())
		hasRoom := hasRoomFor(pool, CapacityOf(model.Node))
		if !hasRoom {
			offer.FullPool = cmp.Or(offer.FullPool, pool.Name)
		}
		if !growth.Launches(pod) {
			continue
		}
		// There is no catalog of instance types, so only the pool's nodes show what it can launch.
		if hasRoom && len(model.Insufficient(pod)) == 0 {
			s.offerInZones(offer, pool, model)
		} else if !s.models.showsEveryType(pool) {
			offer.Unknown = cmp.Or(offer.Unknown, "NodePool "+pool.Name+" would need an instance type that none of its nodes has")
		}
	}
}

func (s *Supply) offerInZones(offer *Offer, pool *karpenter.NodePool, model podfit.Host) {
	ownZone := model.Node.Labels[corev1.LabelTopologyZone]
	if ownZone == "" {
		offer.Nodes = append(offer.Nodes, s.newNode(model, model.Node.Labels, pool.Name))
		return
	}
	for _, zone := range s.models.zones {
		if AllowsLabel(pool, corev1.LabelTopologyZone, zone) {
			offer.Nodes = append(offer.Nodes, s.newNode(model, MovedToZone(model.Node, zone).Labels, pool.Name))
		}
	}
}

func (s *Supply) offerFromGroups(offer *Offer, pod *corev1.Pod, from *corev1.Node) {
	isHosted := platform.ProviderOf(from.Labels).HostsAutoscaler
	mayRun := s.growth.groupsUnread || (isHosted && !s.models.hasNoStatus)
	if mayRun && s.growth.isExpendable(pod) {
		offer.IsExpendable = true
		return
	}
	if mayRun && len(s.growth.Groups) == 0 {
		offer.Unknown = cmp.Or(offer.Unknown, "Cluster Autoscaler's node groups were not read")
	}
	for _, group := range s.growth.Groups {
		models := slices.DeleteFunc(slices.Clone(s.growth.modelsByGroup()[group.Name]), func(model podfit.Host) bool { return model.Unread })
		if isFull := group.Max > 0 && group.Size()+s.added[group.Name] >= group.Max; isFull {
			if slices.ContainsFunc(models, func(model podfit.Host) bool { return podfit.IsNodeEligible(pod, model.Node) }) {
				offer.FullGroup = cmp.Or(offer.FullGroup, group.Name)
			}
			continue
		}
		adds := s.growth.groupAdds(group, pod)
		if adds == facts.Unknown {
			offer.Unknown = cmp.Or(offer.Unknown, "it is not known what node group "+group.Name+" would add")
		}
		if adds != facts.Yes {
			continue
		}
		for _, model := range models {
			node := s.newNode(model, model.Node.Labels, group.Name)
			node.OfGroup = true
			offer.Nodes = append(offer.Nodes, node)
		}
	}
}

// newNode returns a copy of a model with these labels, and a name that no real node can have.
func (s *Supply) newNode(model podfit.Host, nodeLabels labels.Set, pool string) NewNode {
	model.Node = new(*model.Node)
	model.Node.Name = fmt.Sprintf("new node %d", s.taken+1)
	model.Node.Labels = labels.Merge(nodeLabels, labels.Set{corev1.LabelHostname: model.Node.Name})
	return NewNode{Host: model, Pool: pool}
}

// nodeOfPool returns a new node of a pool, with the values that Karpenter would choose for a pod where the pool allows several.
func (s *Supply) nodeOfPool(pool *karpenter.NodePool, model *corev1.Node, pod *corev1.Pod) *corev1.Node {
	node := new(*model)
	node.Labels = maps.Clone(model.Labels)
	term, _ := firstSatisfiableTerm(offeredLabels(s.growth.Snap, pool), requiredTerms(pod), classOf(pool).IsWellKnownLabel)
	for _, expression := range term {
		required := podfit.RequiredLabel{Requirement: expression}
		key := required.Requirement.Key
		i := slices.IndexFunc(required.Requirement.Values, func(value string) bool { return AllowsLabel(pool, key, value) })
		canChoose := i >= 0 && required.Requirement.Operator == corev1.NodeSelectorOpIn && key != corev1.LabelTopologyZone
		if canChoose && !required.MetBy(node) {
			node.Labels[key] = required.Requirement.Values[i]
		}
	}
	return node
}

// enlarged returns a node with at least this multiple of the CPU and memory of another.
func enlarged(node *corev1.Node, multiple float64) *corev1.Node {
	const largest = 1 << 10
	if multiple <= 1 {
		return node
	}
	scaled := func(list corev1.ResourceList) corev1.ResourceList {
		list = list.DeepCopy()
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			if amount, found := list[name]; found {
				amount.Mul(int64(min(roundUpToPowerOfTwo(multiple), largest)))
				list[name] = amount
			}
		}
		return list
	}
	larger := *node
	larger.Status = corev1.NodeStatus{Capacity: scaled(node.Status.Capacity), Allocatable: scaled(node.Status.Allocatable)}
	return &larger
}

// nodeModels are the new nodes of the NodePools.
type nodeModels struct {
	// byPool has one for each instance type.
	byPool map[string][]podfit.Host
	zones  []string
	// hasNoStatus is set if Cluster Autoscaler's status is known not to exist.
	hasNoStatus bool
}

type nodeModelsKey struct{}

func readNodeModels(g Growth) *nodeModels {
	const maxTypes = 16
	_, err := g.Snap.File("cluster/cluster-autoscaler-status.yaml")
	models := &nodeModels{byPool: map[string][]podfit.Host{}, hasNoStatus: errors.Is(err, fs.ErrNotExist)}
	view := facts.SchedulerView(g.Snap)
	models.zones = g.KnownZones(view, &corev1.Pod{})
	for i := range view.Hosts {
		host := &view.Hosts[i]
		if pool := host.Node.Labels[karpenter.NodePoolLabel]; pool != "" && len(models.byPool[pool]) < maxTypes {
			isAlike := func(model podfit.Host) bool {
				return model.Node.Labels[corev1.LabelInstanceTypeStable] == host.Node.Labels[corev1.LabelInstanceTypeStable]
			}
			if !host.Unread && !slices.ContainsFunc(models.byPool[pool], isAlike) {
				models.byPool[pool] = append(models.byPool[pool], NewHostLike(g.Snap, host, modelName))
			}
		}
	}
	return models
}

// showsEveryType reports whether a NodePool allows only instance types that its nodes have.
func (m *nodeModels) showsEveryType(pool *karpenter.NodePool) bool {
	return slices.ContainsFunc(pool.Spec.Template.Spec.Requirements, func(r karpenter.Requirement) bool {
		hasNoNode := func(value string) bool {
			return !slices.ContainsFunc(m.byPool[pool.Name], func(model podfit.Host) bool { return model.Node.Labels[r.Key] == value })
		}
		return r.Operator == corev1.NodeSelectorOpIn && slices.Contains(typeLabels, r.Key) && !slices.ContainsFunc(r.Values, hasNoNode)
	})
}
