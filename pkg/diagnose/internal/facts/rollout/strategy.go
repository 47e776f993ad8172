package rollout

import (
	"cmp"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
)

// Strategy is how a controller replaces its pods.
type Strategy struct {
	// Desired pods take the place of Current ones.
	Desired, Current int
	// Absent of the desired replicas have no pod. Rejected is set if that is because their pods are rejected, and is one of those.
	Absent   int
	Rejected *corev1.Pod
	// Surges is set if no old pod is deleted until a new one is ready.
	Surges bool
	// Overlaps is set if a new pod can be created while an old one still terminates.
	Overlaps bool
	// Assumed is set if the workload was not read.
	Assumed bool
	// MaxSurge and MaxUnavailable are the fields of a rolling update, with their defaults.
	MaxSurge, MaxUnavailable intstr.IntOrString
}

// StrategyOf returns the strategy of a workload.
func StrategyOf(owner *facts.Workload) Strategy {
	switch {
	case owner.Deployment != nil:
		spec := owner.Deployment.Spec
		return counted(ptr.Deref(spec.Replicas, 1), owner.Deployment.Status.Replicas).OfDeployment(spec.Strategy)
	case owner.StatefulSet != nil:
		return counted(ptr.Deref(owner.StatefulSet.Spec.Replicas, 1), owner.StatefulSet.Status.Replicas)
	case owner.ReplicaSet != nil:
		return counted(ptr.Deref(owner.ReplicaSet.Spec.Replicas, 1), owner.ReplicaSet.Status.Replicas)
	case owner.DaemonSet != nil:
		strategy := counted(owner.DaemonSet.Status.DesiredNumberScheduled, owner.DaemonSet.Status.CurrentNumberScheduled)
		rolling := ptr.Deref(owner.DaemonSet.Spec.UpdateStrategy.RollingUpdate, appsv1.RollingUpdateDaemonSet{})
		strategy.MaxSurge = ptr.Deref(rolling.MaxSurge, intstr.FromInt32(0))
		strategy.MaxUnavailable = ptr.Deref(rolling.MaxUnavailable, intstr.FromInt32(1))
		strategy.Surges = strategy.allowsExtraPod() && owner.ReplacesAllPods()
		return strategy
	}
	// The default strategy of a Deployment allows no unavailable pod for up to three replicas.
	return Strategy{Desired: 1, Current: 1, Surges: owner.Kind == "Deployment", Assumed: true}
}

func counted(desired, current int32) Strategy {
	desired = max(desired, 1)
	return Strategy{Desired: int(desired), Current: int(cmp.Or(max(current, 0), desired))}
}

// OfDeployment returns s with the settings of a Deployment.
func (s Strategy) OfDeployment(settings appsv1.DeploymentStrategy) Strategy {
	rolling := ptr.Deref(settings.RollingUpdate, appsv1.RollingUpdateDeployment{})
	s.MaxSurge = ptr.Deref(rolling.MaxSurge, intstr.FromString("25%"))
	s.MaxUnavailable = ptr.Deref(rolling.MaxUnavailable, intstr.FromString("25%"))
	// As in the Deployment controller, maxUnavailable is rounded down and maxSurge is rounded up.
	unavailable, _ := intstr.GetScaledValueFromIntOrPercent(&s.MaxUnavailable, s.Desired, false)
	s.Overlaps = settings.Type != appsv1.RecreateDeploymentStrategyType
	s.Surges = s.Overlaps && unavailable == 0 && s.allowsExtraPod()
	return s
}

// GoesOnWithout reports whether the rollout replaces pods while this many replicas are unavailable.
func (s Strategy) GoesOnWithout(replicas int) bool {
	unavailable, _ := intstr.GetScaledValueFromIntOrPercent(&s.MaxUnavailable, s.Desired, false)
	return !s.Overlaps || unavailable > replicas
}

func (s Strategy) allowsExtraPod() bool {
	extra, _ := intstr.GetScaledValueFromIntOrPercent(&s.MaxSurge, s.Desired, true)
	return extra > 0
}

// Replacement returns what the rollout charges to quotas when its last pod is created. Both pods must have their QoS class.
func (s Strategy) Replacement(old, next *corev1.Pod) policy.Replacement {
	replacement := policy.Replacement{Old: old, New: next, Created: s.Desired, Removed: s.Current, Surge: s.Surges}
	if s.Surges {
		replacement.Removed--
	}
	return replacement
}

// QuotaObstacle returns the ResourceQuota that rejects a pod of the rollout, or nil. Both pods must have their QoS class.
func (s Strategy) QuotaObstacle(old, next *corev1.Pod, quotas []corev1.ResourceQuota) *Obstacle {
	withoutSurge := Strategy{Desired: s.Desired, Current: s.Current}
	if violation := policy.CheckQuotas(withoutSurge.Replacement(old, next), quotas); violation != nil {
		return &Obstacle{Violation: *violation, Known: true}
	}
	if !s.Surges {
		return nil
	}
	// Larger pods need the most at the end, and smaller ones at the start.
	first := policy.Replacement{Old: old, New: next, Created: 1, Removed: max(s.Current-s.Desired, 0), Surge: true}
	if violation := cmp.Or(policy.CheckQuotas(s.Replacement(old, next), quotas), policy.CheckQuotas(first, quotas)); violation != nil {
		return &Obstacle{Violation: *violation, Known: !s.Assumed, OfSurge: true}
	}
	return nil
}
