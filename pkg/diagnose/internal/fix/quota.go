package fix

import (
	"fmt"
	"slices"
	"sort"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
)

// quotaViolation returns the ResourceQuota violation that the fix would cause, or nil.
// It also counts the other workloads in the namespace that the same Helm values would resize.
func (e evaluation) quotaViolation(ns namespacePolicies) *policy.Violation {
	if len(ns.quotas) == 0 {
		return nil
	}
	pod := e.intent.pod
	quotas := ns.quotas
	var titles []string
	if e.plan.delivery == deliverByRollout {
		for _, other := range pod.SharersOf(e.plan.overrides.Container) {
			if other.Namespace == pod.Object.Namespace {
				quotas = e.replacementOf(other, ns.ranges).Settled(quotas)
				titles = append(titles, other.Title())
			}
		}
	}
	violation := policy.CheckQuotas(e.replacement, quotas)
	if violation != nil && violation.Bound != nil && len(titles) > 0 {
		violation.Detail += ", counting " + check.Join(slices.Compact(titles))
	}
	return violation
}

// replacementOf returns, for the quota check, the old and new pod of another workload that the fix resizes through shared Helm values.
func (e evaluation) replacementOf(other facts.Sharer, ranges []corev1.LimitRange) policy.Replacement {
	want := e.plan.overrides
	want.Container = other.Container
	want.Others = nil
	old := &corev1.Pod{Spec: *other.Spec.DeepCopy()}
	r := policy.Replacement{Old: old, New: changedPod(old, want)}
	for _, pod := range []*corev1.Pod{r.Old, r.New} {
		policy.ApplyDefaults(pod, ranges)
		pod.Status.QOSClass = alloc.QOSClass(pod, e.intent.pod.Rules)
	}
	r.Created = rollout.StrategyOf(other.Workload).Desired
	r.Removed = r.Created
	return r
}

// hpaQuotaWarning returns a warning if the quotas allow fewer replicas after the fix than before, and fewer than the HPA's maxReplicas.
// Otherwise it returns "".
func (e evaluation) hpaQuotaWarning(hpa *autoscalingv2.HorizontalPodAutoscaler) string {
	ns := policiesOf(e.intent.pod)
	if e.intent.policies != nil {
		ns = *e.intent.policies
	}
	if e.plan.delivery != deliverByRollout || len(ns.quotas) == 0 {
		return ""
	}
	currentReplicas := e.strategy().Current
	maxReplicas := int(hpa.Spec.MaxReplicas)
	violation := func(pod *corev1.Pod, replicas int) *policy.Violation {
		return policy.CheckQuotas(policy.Replacement{Old: e.replacement.Old, New: pod, Removed: currentReplicas, Created: replicas}, ns.quotas)
	}
	replicasAllowed := func(pod *corev1.Pod) int {
		return sort.Search(maxReplicas, func(n int) bool { return violation(pod, n+1) != nil })
	}
	before := replicasAllowed(e.replacement.Old)
	after := replicasAllowed(e.predictedPod)
	if after >= before {
		return ""
	}
	return fmt.Sprintf("%s then holds %s instead of %d, while %s %s may ask for %d.",
		violation(e.predictedPod, after+1).RejectedBy, check.Plural(after, "replica"), before, hpaKind, hpa.Name, maxReplicas)
}
