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
)

// quotaViolation returns the ResourceQuota violation that the fix would cause, or nil.
// It also counts the other workloads in the namespace that the same Helm values would resize.
func (v verdict) quotaViolation(ns namespacePolicies) *policy.Violation {
	if len(ns.quotas) == 0 {
		return nil
	}
	pod := v.intent.pod
	quotas := ns.quotas
	var titles []string
	if v.plan.delivery == byRollout {
		for _, other := range pod.SharersOf(v.plan.applies.Container) {
			if other.Namespace == pod.Object.Namespace {
				quotas = policy.QuotasAfter(quotas, v.replacementOf(other, ns.ranges))
				titles = append(titles, other.Title())
			}
		}
	}
	violation := policy.CheckQuotas(v.replacement, quotas)
	if violation != nil && violation.Bound != nil && len(titles) > 0 {
		violation.Detail += ", counting " + check.Join(slices.Compact(titles))
	}
	return violation
}

// replacementOf returns, for the quota check, the old and new pod of another workload that the fix resizes through shared Helm values.
func (v verdict) replacementOf(other facts.Sharer, ranges []corev1.LimitRange) policy.Replacement {
	want := v.plan.applies
	want.Container = other.Container
	want.Others = nil
	old := &corev1.Pod{Spec: *other.Spec.DeepCopy()}
	r := policy.Replacement{Old: old, New: changedPod(old, want)}
	for _, pod := range []*corev1.Pod{r.Old, r.New} {
		policy.ApplyDefaults(pod, ranges)
		pod.Status.QOSClass = alloc.QOSClass(pod, v.intent.pod.Rules)
	}
	r.Created, _, _ = rolloutCounts(other.Workload)
	return r
}

// hpaQuotaWarning returns a warning if the quotas allow fewer replicas after the fix than before, and fewer than the HPA's maxReplicas.
// Otherwise it returns "".
func (v verdict) hpaQuotaWarning(hpa *autoscalingv2.HorizontalPodAutoscaler) string {
	ns := policiesOf(v.intent.pod)
	if v.intent.policies != nil {
		ns = *v.intent.policies
	}
	if v.plan.delivery != byRollout || len(ns.quotas) == 0 {
		return ""
	}
	_, present, _ := rolloutCounts(facts.WorkloadOf(v.intent.pod))
	maxReplicas := int(hpa.Spec.MaxReplicas)
	violation := func(pod *corev1.Pod, replicas int) *policy.Violation {
		return policy.CheckQuotas(policy.Replacement{Old: v.replacement.Old, New: pod, Removed: present, Created: replicas}, ns.quotas)
	}
	replicasAllowed := func(pod *corev1.Pod) int {
		return sort.Search(maxReplicas, func(n int) bool { return violation(pod, n+1) != nil })
	}
	before := replicasAllowed(v.replacement.Old)
	after := replicasAllowed(v.result)
	if after >= before {
		return ""
	}
	return fmt.Sprintf("%s then holds %s instead of %d, while %s %s may ask for %d.",
		violation(v.result, after+1).By, check.Plural(after, "replica"), before, hpaKind, hpa.Name, maxReplicas)
}
