package impact

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file reports the rollouts that hang because of the change. An obstacle that a restart of the workload would meet too does not count.

// strategies returns how the workload replaces its pods without and with the change.
func (r *Rollout) strategies() (before, after rollout.Strategy) {
	before = rollout.Strategy{Desired: len(r.pods), Current: len(r.pods)}
	after = rollout.Strategy{Desired: r.replicas, Current: len(r.pods)}
	if r.Kind != "Deployment" || r.replicas == 0 || len(r.pods) == 0 || deepEqual(r.Before, r.After) {
		return before, after
	}
	return before.OfDeployment(r.oldStrategy), after.OfDeployment(r.nextStrategy)
}

// strategyIn returns the strategy of a Deployment. One that cannot be decoded counts as the default.
func strategyIn(object map[string]any) appsv1.DeploymentStrategy {
	strategy, err := decodeAs[appsv1.DeploymentStrategy](revision.At(object, "spec", "strategy"))
	if err != nil {
		return appsv1.DeploymentStrategy{}
	}
	return *strategy
}

// isNew reports whether after is a known obstacle that is worse than before. Either may be nil.
func isNew(before, after *rollout.Obstacle) bool {
	if after == nil || !after.Known {
		return false
	}
	return before == nil || (before.OfSurge && !after.OfSurge)
}

// checkSurge reports a Deployment whose new pod cannot start beside the old ones. The forecast reports those that have no room afterwards.
func (a *assessment) checkSurge(cluster *podfit.Cluster, changed *Rollout) {
	before, after := changed.strategies()
	if !after.Surges || (before.Surges && !needsMore(changed.Before, changed.After)) {
		return
	}
	grows := len(a.before.Cluster.Pools)+len(a.Cluster.NodeGroups()) > 0
	if grows && len(podfit.ClaimNames(changed.After)) == 0 {
		return
	}
	outcome := func(strategy rollout.Strategy, pod *corev1.Pod) rollout.Outcome {
		return rollout.Rollout{Cluster: cluster, Strategy: strategy, Old: changed.keptPods(), New: pod, NewRevision: true, Grows: grows}.Check()
	}
	next := outcome(after, changed.After).Obstacle()
	if next != nil && next.OfSurge && isNew(outcome(before, changed.Before).Obstacle(), next) {
		a.addObstacle(changed, next, "Set maxSurge to 0 and maxUnavailable to 1, which takes one pod down at a time")
	}
}

// checkQuotas reports the workloads whose new pods a ResourceQuota rejects. Those of one namespace share its room.
func (a *assessment) checkQuotas(rollouts []*Rollout) {
	stored, err := a.Cluster.Snap.ResourceQuotas()
	quotas := map[string][]corev1.ResourceQuota{}
	for _, quota := range stored {
		quotas[quota.Namespace] = append(quotas[quota.Namespace], a.withHardLimitsOfFiles(quota))
	}
	var growing []*Rollout
	for _, changed := range rollouts {
		if charge := changed.charge(); charge.MayViolate() {
			growing = append(growing, changed)
		} else {
			quotas[changed.Namespace] = charge.Settled(quotas[changed.Namespace])
		}
	}
	if err != nil && len(growing) > 0 && a.Cluster.Snap.Partial("cluster/resourcequotas.json") != nil {
		a.addNote("ResourceQuotas were not read; one may reject the new pods.")
	}
	for _, changed := range growing {
		charge := changed.charge()
		before, after := changed.strategies()
		var existing *rollout.Obstacle
		if charge.Removed > 0 {
			existing = before.QuotaObstacle(charge.Old, charge.Old, quotas[changed.Namespace])
		}
		if next := after.QuotaObstacle(charge.Old, charge.New, quotas[changed.Namespace]); isNew(existing, next) {
			a.addObstacle(changed, next, quotaAdvice[next.Reason])
			continue
		}
		quotas[changed.Namespace] = charge.Settled(quotas[changed.Namespace])
	}
}

var quotaAdvice = map[report.Reason]string{
	policy.QuotaExceeded:   "Raise the ResourceQuota first, or use less of it",
	policy.QuotaNeedsValue: "Set the value that the ResourceQuota requires",
}

// charge returns the pods of the workload that count against quotas before and after the change.
func (r *Rollout) charge() policy.Replacement {
	withClass := func(pod *corev1.Pod) *corev1.Pod {
		classed := &corev1.Pod{Spec: orEmpty(pod).Spec}
		classed.Status.QOSClass = alloc.QOSClass(classed, alloc.Rules{})
		return classed
	}
	return policy.Replacement{Old: withClass(r.Before), New: withClass(r.After), Removed: len(r.pods), Created: r.replicas}
}

// withHardLimitsOfFiles returns a quota as the change leaves it.
func (a *assessment) withHardLimitsOfFiles(quota corev1.ResourceQuota) corev1.ResourceQuota {
	files := a.Request.Head.Manifests
	i := slices.IndexFunc(files, func(file revision.Manifest) bool {
		return file.Kind == policy.QuotaKind && file.Name == quota.Name && cmp.Or(file.Namespace, quota.Namespace) == quota.Namespace
	})
	if i < 0 {
		return quota
	}
	if spec, err := decodeAs[corev1.ResourceQuotaSpec](revision.At(files[i].Fields(), "spec")); err == nil {
		quota.Spec = *spec
		quota.Status.Hard = spec.Hard
	}
	return quota
}

func (a *assessment) addObstacle(changed *Rollout, obstacle *rollout.Obstacle, advice string) {
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequencePending, Severity: report.Warning, Title: "Pending", Fix: advice,
		Headline: fmt.Sprintf("the rollout of %s would not finish", changed), Cause: check.Capitalize(obstacle.String()) + ".",
	})
}
