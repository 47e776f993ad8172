package pullrequest

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// replacedBy returns the pods that the change replaces with a new template, or removes with fewer replicas.
func (a *assessment) replacedBy(restarted []objectref.Object, rollouts []*Rollout) (risks scaledown.PodsAtRisk) {
	snap := a.Cluster.Snap
	add := func(o objectref.Object, pods func(all []*corev1.Pod) []*corev1.Pod) {
		owner := workload.Subject{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
		risks = append(risks, scaledown.AtRiskOf(scaledown.Replaced, fix.LossesOfRollout(snap, owner, pods(snap.Replicas(owner))))...)
	}
	for _, object := range restarted {
		add(object, slices.Clone)
	}
	for _, rollout := range rollouts {
		if rollout.hasReplicas() && rollout.replicas < len(rollout.pods) {
			add(rollout.Object, slices.Clone)
		}
	}
	return risks
}

// exposedBy returns the pods that the change leaves to an autoscaler or a drain. freed are the nodes that only its forecast removes.
func (a *assessment) exposedBy(objects *changes, freed []string) scaledown.PodsAtRisk {
	reschedules := len(objects.pools) > 0 || (len(freed) > 0 && len(objects.workloads)+len(objects.hpas) > 0)
	exposed := scaledown.Comparison{Before: &a.before, After: &a.after, Freed: freed, Reschedules: reschedules}.Exposed()
	return exposed.Where(func(risk scaledown.PodAtRisk) bool { return !risk.IsLatent && !risk.IsDoubtful })
}

// reportLosses adds a consequence for the data, and one for the pods, that the change puts at risk.
func (a *assessment) reportLosses(risks scaledown.PodsAtRisk) {
	if stores := risks.With(report.HarmDeletesData); len(stores) > 0 {
		consequence := report.PlanConsequence{
			Kind: report.ConsequenceData, Severity: report.Warning, Title: "Data loss",
			Headline: "this change deletes the local data of " + a.list(stores.Names()),
			Cause:    "It lets the autoscaler or a drain remove a pod or node with data in " + stores.Volumes() + ".",
			Fix:      "First protect those pods from eviction, or move that data to a volume that outlives its node",
		}
		if stores[0].Danger <= scaledown.Deleted {
			consequence.Cause = "It removes pods that keep data in " + stores.Volumes() + "."
			consequence.Fix = "First move that data to a volume that outlives its pod and node"
		}
		a.addConsequence(consequence)
	}
	if bare := risks.With(report.HarmDeletesPod); len(bare) > 0 {
		a.addConsequence(report.PlanConsequence{
			Kind: report.ConsequenceData, Severity: report.Warning, Title: "Pods would be lost",
			Headline: "this change can delete " + a.list(bare.Names()) + ", which nothing recreates",
			Cause:    "It lets the autoscaler or a drain evict a running pod without a controller.",
			Fix:      "First protect those pods from eviction, or run them under a controller",
		})
	}
	runs := risks.Where(func(risk scaledown.PodAtRisk) bool { return risk.Volume == nil })
	a.result.Notes = append(a.result.Notes, runs.Warnings().Texts()...)
}
