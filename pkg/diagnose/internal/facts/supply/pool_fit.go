package supply

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// Fit has what keeps a NodePool from launching a node for a pod. The first obstacle leads. What the objects do not show is taken to fit.
type Fit struct {
	Pool      *karpenter.NodePool
	Obstacles []PoolObstacle
	// Choice is set for a pool of [PoolsFor] or [WaitOf].
	Choice Choice
	// Doubt is a clause that says why the pod may stay Pending without these obstacles. SizeUnknown is set if the pool lists its instance
	// types, and nothing shows that one holds the pod. Only [WaitOf] sets them.
	Doubt       string
	SizeUnknown bool
}

// FitOf compares a NodePool with a pod and its bound volumes. The pod need not exist, and the snapshot may be nil. [WaitOf] adds what
// NodeClaims and events show about a Pending pod.
func FitOf(s *snapshot.Snapshot, pool *karpenter.NodePool, pod *corev1.Pod) Fit {
	fit := Fit{Pool: pool, Obstacles: OwnObstacles(pool)}
	fit.add(labelObstacles(s, pool, pod)...)
	if required, isIgnored := IgnoredRequirement(pod); isIgnored && !fit.Has(PoolLabel) {
		fit.add(PoolObstacle{Kind: PodIgnored, Required: required})
	}
	if taints := untoleratedTaints(pool, pod); len(taints) > 0 {
		fit.add(PoolObstacle{Kind: PoolTaint, Taints: taints})
	}
	growth := Growth{Snap: s}
	requests := podfit.Requests(pod)
	fit.add(growth.instanceObstacles(pool, requests)...)
	if !fit.Has(PoolLacksDevice, PoolTooSmall) {
		fit.add(growth.daemonObstacles(pool, requests)...)
	}
	limits := limitsExceededBy(pool, growth.smallestNodeFor(pool, requests))
	// A limit that only an oversized request exceeds is a symptom of that size.
	if len(limits) > 0 && (!fit.Has(PoolTooSmall) || !hasRoomFor(pool, nil)) {
		fit.add(PoolObstacle{Kind: PoolLimit, Resources: limits})
	}
	return fit
}

// OwnObstacles returns what keeps a NodePool from launching a node for any Pending pod: it is being deleted, not Ready, or static.
func OwnObstacles(pool *karpenter.NodePool) (obstacles []PoolObstacle) {
	if pool.DeletionTimestamp != nil {
		obstacles = append(obstacles, PoolObstacle{Kind: PoolDeleting})
	}
	if !placement.PoolReady(pool) {
		obstacles = append(obstacles, PoolObstacle{Kind: PoolNotReady, Condition: whyNotReady(pool)})
	}
	if pool.IsStatic() {
		obstacles = append(obstacles, PoolObstacle{Kind: PoolStatic})
	}
	return obstacles
}

// NodeClassReady is the condition of a NodePool that repeats the reason of its NodeClass.
const NodeClassReady = "NodeClassReady"

// whyNotReady prefers the conditions on which Ready depends, because Ready only names them.
func whyNotReady(pool *karpenter.NodePool) *metav1.Condition {
	for _, name := range []string{"ValidationSucceeded", NodeClassReady} {
		if meta.IsStatusConditionFalse(pool.Status.Conditions, name) {
			return meta.FindStatusCondition(pool.Status.Conditions, name)
		}
	}
	if class := meta.FindStatusCondition(pool.Status.Conditions, NodeClassReady); class != nil && class.Status != metav1.ConditionTrue {
		return class
	}
	return meta.FindStatusCondition(pool.Status.Conditions, "Ready")
}

func untoleratedTaints(pool *karpenter.NodePool, pod *corev1.Pod) (taints []corev1.Taint) {
	for _, taint := range pool.Spec.Template.Spec.Taints {
		if !Tolerates(&pod.Spec, taint) {
			taints = append(taints, taint)
		}
	}
	return taints
}

// Tolerates reports whether a taint does not keep the pods with a spec off a node.
func Tolerates(spec *corev1.PodSpec, taint corev1.Taint) bool {
	tainted := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{taint}}}
	_, untolerated := podfit.UntoleratedTaint(&corev1.Pod{Spec: corev1.PodSpec{Tolerations: spec.Tolerations}}, tainted)
	return !untolerated
}

// IsSystemTaint reports whether the taint with a key reserves nodes for the cluster's own software.
func IsSystemTaint(key string) bool {
	return key == "CriticalAddonsOnly" || slices.Contains(platform.ControlPlaneRoles, key)
}

func (f *Fit) add(obstacles ...PoolObstacle) {
	f.Obstacles = append(f.Obstacles, obstacles...)
	slices.SortStableFunc(f.Obstacles, func(left, right PoolObstacle) int { return int(left.Kind - right.Kind) })
}

// OK reports whether no obstacle is known.
func (f Fit) OK() bool { return len(f.Obstacles) == 0 }

// Has reports whether there is an obstacle of one of the kinds.
func (f Fit) Has(kinds ...PoolObstacleKind) bool {
	return slices.ContainsFunc(f.Obstacles, func(obstacle PoolObstacle) bool { return slices.Contains(kinds, obstacle.Kind) })
}

// Without returns the fit without the obstacles of some kinds, for a caller that judges those itself.
func (f Fit) Without(kinds ...PoolObstacleKind) Fit {
	f.Obstacles = slices.DeleteFunc(slices.Clone(f.Obstacles), func(obstacle PoolObstacle) bool { return slices.Contains(kinds, obstacle.Kind) })
	return f
}

// IsEligible reports whether the pod selects the pool's labels and tolerates its taints.
func (f Fit) IsEligible() bool { return !f.Has(PoolLabel, PoolTaint) }

// Suits reports whether the pool has the labels and devices that the pod needs.
func (f Fit) Suits() bool { return !f.Has(PoolLabel, PoolLacksDevice) }

// String names the pool and its first obstacle, in one clause.
func (f Fit) String() string {
	if f.OK() {
		return "NodePool " + f.Pool.Name + " has no known obstacle"
	}
	return "NodePool " + f.Pool.Name + " " + f.Obstacles[0].String()
}

// PoolsOf returns the NodePools of a snapshot by name. There are none if they were not read. The caller must not change them.
func PoolsOf(s *snapshot.Snapshot) map[string]*karpenter.NodePool {
	return growthOf(s).Pools
}

// boundVolumes returns the PersistentVolumes of a pod that were read.
func boundVolumes(s *snapshot.Snapshot, pod *corev1.Pod) (volumes []*corev1.PersistentVolume) {
	if s == nil {
		return nil
	}
	for _, name := range podfit.ClaimNames(pod) {
		if _, volume := facts.SchedulerView(s).Storage.Claim(pod.Namespace, name); volume != nil {
			volumes = append(volumes, volume)
		}
	}
	return volumes
}
