package nodefix

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file warns of what a fix does to the pods that it evicts or deletes.

type drainKey struct{ node string }

// simulatedDrain returns what kubectl drain would do to the pods of a node.
func simulatedDrain(s *snapshot.Snapshot, node string) drains.Result {
	result := s.Derived(drainKey{node}, func() drains.Result { return drains.Of(s).Simulate(drains.Request{Nodes: []string{node}}) })
	return result
}

// withDrainWarnings adds to a fix what its drain would hang on, leave Pending or lose. Beside an obstacle, what is not known is only a note.
func withDrainWarnings(s *snapshot.Snapshot, node string, r check.Remedy) check.Remedy {
	result := simulatedDrain(s, node)
	hasObstacle := result.Has(report.DrainBlocked, report.DrainPending)
	for _, warning := range result.Warnings() {
		if hasObstacle && warning.Kind == report.CautionPrecondition {
			warning.Kind = report.CautionNote
		}
		r.Cautions = r.Cautions.And(report.Cautions{warning})
	}
	if r.Steps.Runnable() && !r.Cautions.Risky() {
		r.Warn(report.CautionRestart, "A drain evicts the pods of the node.")
	}
	outcome := checkOf(r)
	outcome.NeedsAllNodes = outcome.NeedsAllNodes || result.NeedsCluster
	outcome.NeedsAllPDBs = outcome.NeedsAllPDBs || result.NeedsCluster
	r.Check = &outcome
	return r
}

// checkOf returns a copy of a fix's check. A live run reads the other nodes and all PDBs only if that asks for them. The fix gets a check
// either way, so that a larger bundle gives the same report.
func checkOf(r check.Remedy) report.Check {
	return *cmp.Or(r.Check, NotChecked(report.NotSimulated, "This kind of change is not simulated."))
}

// poolWarnings adds to a warning about a pool what the drain of one node would hang on or lose. The platform may add a node first, so a
// lack of room is no obstacle.
func poolWarnings(s *snapshot.Snapshot, node, warning string) report.Cautions {
	result := simulatedDrain(s, node)
	result.Pods = slices.DeleteFunc(slices.Clone(result.Pods), func(pod drains.Pod) bool {
		return pod.Outcome == report.DrainPending || pod.Reason == drains.ReplacementPending
	})
	harm := slices.DeleteFunc(result.Obstacles().And(result.Losses()), func(c report.Caution) bool { return c.Kind == report.CautionPrecondition })
	return report.Warn(report.CautionRestart, warning).And(harm)
}

// removalWarnings names those of the running pods that a PodDisruptionBudget protects, that nothing recreates, or that lose data.
func removalWarnings(s *snapshot.Snapshot, pods []*corev1.Pod) (cautions report.Cautions) {
	if len(pods) == 0 {
		return nil
	}
	objects, _ := s.PodDisruptionBudgets()
	budgets, _ := disruption.NewPDBs(objects)
	running := slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool { return pod.Status.Phase != corev1.PodRunning })
	plan := drain.PlanOf(running, drain.Lookup{PDBs: budgets.Matching})
	var held []*corev1.Pod
	for _, one := range plan.Held {
		held = append(held, one.Pod)
	}
	if len(held) > 0 {
		cautions = cautions.Warn(report.CautionAvailability, "A PodDisruptionBudget allows no eviction of "+podNames(held)+".")
	}
	var harm report.FixHarm
	if canAvoidHarm := slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return drains.HarmOfRemoving(pod) == "" }); !canAvoidHarm { // the user picks one
		harm = drains.HarmOfRemoving(pods...)
	}
	if len(plan.Lost) > 0 {
		cautions = cautions.And(report.WarnOfHarm(harm, report.CautionDataLoss, "Nothing recreates "+podNames(plan.Lost)+"."))
	}
	if len(plan.Emptied) > 0 {
		cautions = cautions.And(report.WarnOfHarm(harm, report.CautionDataLoss, "The emptyDir data of "+podNames(plan.Emptied)+" would be lost."))
	}
	if harm != "" && cautions.Harm() == "" {
		cautions = cautions.And(report.WarnOfHarm(harm, report.CautionDataLoss, "The local data of "+podNames(pods)+" does not move."))
	}
	return cautions
}
