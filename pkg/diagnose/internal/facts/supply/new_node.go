package supply

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// This file has the one model of a new node. Drains, upgrades, rollouts and Pending pods all use it.

// NewHostLike returns a new node of the same pool, zone and size as a present one. It has only the labels and taints that its pool gives,
// and a pod of every DaemonSet that matches it, at its present size.
func NewHostLike(s *snapshot.Snapshot, like *podfit.Host, name string) podfit.Host {
	node := NewNodeLike(like.Node)
	node.Name = name
	node.Labels = map[string]string{}
	node.Status = corev1.NodeStatus{Capacity: like.Node.Status.Capacity, Allocatable: like.Node.Status.Allocatable}
	pool := PoolsOf(s)[like.Node.Labels[karpenter.NodePoolLabel]]
	shared := sharedByPoolOf(s, like.Node)
	for key, value := range like.Node.Labels {
		if podfit.NamesNode(like.Node, key) {
			node.Labels[key] = name
		} else if shared.hasLabel(key, value) || platform.DescribesMachine(key) || choosesLabel(pool, key) {
			node.Labels[key] = value
		}
	}
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, shared.lacksTaint)
	if pool != nil {
		applyTemplate(node, pool)
	}
	return withOwnPods(s, node, like)
}

// modelName is that of a new node that no simulation has taken yet. No real node can have it.
const modelName = "new node"

// newHostOfEmptyPool returns a new node of a NodePool that has none. It borrows the machine of another pool's node, without its devices.
func newHostOfEmptyPool(s *snapshot.Snapshot, pool *karpenter.NodePool, machine *corev1.Node) podfit.Host {
	node := &corev1.Node{}
	node.Name = modelName
	node.Labels = map[string]string{}
	for key, value := range machine.Labels {
		if platform.DescribesMachine(key) && !slices.Contains(platform.PoolLabels, key) {
			node.Labels[key] = value
		}
	}
	node.Labels[corev1.LabelHostname] = modelName
	node.Status = corev1.NodeStatus{Capacity: withoutDevices(machine.Status.Capacity), Allocatable: withoutDevices(machine.Status.Allocatable)}
	applyTemplate(node, pool)
	return withOwnPods(s, node, &podfit.Host{Node: node})
}

func withoutDevices(amounts corev1.ResourceList) corev1.ResourceList {
	kept := corev1.ResourceList{}
	for name, amount := range amounts {
		if !podfit.IsExtendedResource(name) {
			kept[name] = amount
		}
	}
	return kept
}

// applyTemplate gives a node the labels and taints that a NodePool has now.
func applyTemplate(node *corev1.Node, pool *karpenter.NodePool) {
	maps.Copy(node.Labels, pool.Spec.Template.Metadata.Labels)
	maps.Copy(node.Labels, classOf(pool).FixedLabels(pool.Name))
	node.Spec.Taints = pool.Spec.Template.Spec.Taints
}

// choosesLabel reports whether a requirement of a NodePool has a label. The pool may be nil.
func choosesLabel(pool *karpenter.NodePool, key string) bool {
	return pool != nil && slices.ContainsFunc(pool.Spec.Template.Spec.Requirements, func(r karpenter.Requirement) bool { return r.Key == key })
}

// withOwnPods puts on a new node the pods that come with it. Only a present node shows the static pods and those of operators.
func withOwnPods(s *snapshot.Snapshot, node *corev1.Node, like *podfit.Host) podfit.Host {
	pods := daemonSetsOf(s).podsFor(node, like.Node.Name)
	if node.Labels[karpenter.NodePoolLabel] == "" { // such a pod stays Pending, while Karpenter reserves its room all the same
		empty := podfit.SchedulerHost(node, nil)
		pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return len(empty.Insufficient(pod)) > 0 })
	}
	for _, pod := range like.Pods {
		if BelongsToNode(pod) && daemonSetOf(pod).Name == "" {
			pods = append(pods, pod)
		}
	}
	host := podfit.SchedulerHost(node, pods)
	host.Unread = like.Unread
	return host
}

// BelongsToNode reports whether a pod comes and goes with its node, instead of moving to another.
func BelongsToNode(pod *corev1.Pod) bool { return podfit.IsDaemon(pod) || operators.ServesOwnNode(pod) }

// NewNodeLike returns a node with the labels and the lasting taints of another.
func NewNodeLike(node *corev1.Node) *corev1.Node {
	taints := slices.DeleteFunc(slices.Clone(node.Spec.Taints), IsLifecycleTaint)
	return &corev1.Node{ObjectMeta: node.ObjectMeta, Spec: corev1.NodeSpec{Taints: taints}}
}

// IsLifecycleTaint reports whether a taint describes the state of a node, and so is not inherited by a new node of its pool.
func IsLifecycleTaint(taint corev1.Taint) bool {
	return taint.Key == autoscaler.ToBeDeletedTaint || strings.HasPrefix(taint.Key, "node.kubernetes.io/") || strings.HasPrefix(taint.Key, "karpenter.sh/")
}

// sharedByPool is what all Ready nodes of a pool have. Anything else was set on single nodes. nil stands for an unknown pool.
type sharedByPool struct {
	labels map[string]string
	taints []corev1.Taint
}

func (s *sharedByPool) hasLabel(key, value string) bool {
	if s == nil {
		return true
	}
	shared, isShared := s.labels[key]
	return isShared && shared == value
}

func (s *sharedByPool) lacksTaint(taint corev1.Taint) bool {
	return s != nil && !hasTaint(s.taints, taint)
}

func hasTaint(taints []corev1.Taint, taint corev1.Taint) bool {
	return slices.ContainsFunc(taints, func(other corev1.Taint) bool { return other.MatchTaint(&taint) })
}

// keepOnly drops what a node lacks.
func (s *sharedByPool) keepOnly(node *corev1.Node) {
	maps.DeleteFunc(s.labels, func(key, value string) bool {
		own, isSet := node.Labels[key]
		return !isSet || own != value
	})
	s.taints = slices.DeleteFunc(s.taints, func(taint corev1.Taint) bool { return !hasTaint(node.Spec.Taints, taint) })
}

// poolID names a pool in one of three ways.
type poolID struct{ nodePool, ofProvider, nodeGroup string }

func poolIDOf(s *snapshot.Snapshot, node *corev1.Node) poolID {
	if name := node.Labels[karpenter.NodePoolLabel]; name != "" {
		return poolID{nodePool: name}
	}
	if name := platform.PoolOf(node.Labels); name != "" {
		return poolID{ofProvider: name}
	}
	return poolID{nodeGroup: growthOf(s).groupsByNode()[node.Name]}
}

type sharedByPoolKey struct{}

func sharedByPoolOf(s *snapshot.Snapshot, node *corev1.Node) *sharedByPool {
	byPool := s.Derived(sharedByPoolKey{}, func() map[poolID]*sharedByPool { return readSharedByPool(s) })
	return byPool[poolIDOf(s, node)]
}

// readSharedByPool leaves out the nodes that are not Ready, because their agents may have yet to label them.
func readSharedByPool(s *snapshot.Snapshot) map[poolID]*sharedByPool {
	byPool := map[poolID]*sharedByPool{}
	for _, host := range facts.SchedulerView(s).Hosts {
		node := host.Node
		id := poolIDOf(s, node)
		if id == (poolID{}) || slices.ContainsFunc(node.Status.Conditions, isNotReady) {
			continue
		}
		if byPool[id] == nil {
			byPool[id] = &sharedByPool{labels: maps.Clone(node.Labels), taints: slices.Clone(node.Spec.Taints)}
		}
		byPool[id].keepOnly(node)
	}
	return byPool
}

func isNotReady(condition corev1.NodeCondition) bool {
	return condition.Type == corev1.NodeReady && condition.Status != corev1.ConditionTrue
}
