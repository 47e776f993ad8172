package fix

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
)

// orderUndo moves to the end the undo steps that would block a rollback: restoring a quota, a pause or a partition. Where possible, it
// inserts a wait for the rollback before them. condition explains that order to the user, and is "" if nothing was reordered.
func (st snapshotStore) orderUndo(fix, undo change.Steps) (ordered change.Steps, condition string) {
	var first, last change.Steps
	for _, step := range undo {
		if slices.ContainsFunc(step.Edits, mayBlockRollout) {
			last = append(last, step)
			continue
		}
		first = append(first, step)
	}
	if len(last) == 0 {
		return undo, ""
	}
	rolledBack := restoredWorkloads(fix, first)
	if len(rolledBack) == 0 {
		return undo, ""
	}
	// kubectl cannot wait for a change that is made in a source.
	canWait := !first.HasManual() && last.Runnable() && !slices.ContainsFunc(rolledBack, st.lacksRolloutStatus)
	if !canWait {
		return first.Then(last), "Make the last change only after the pods have the old values again."
	}
	for _, o := range rolledBack {
		first = first.Then(change.AwaitRollout(o))
	}
	for i := range last[:len(last)-1] {
		last[i].Gate = true // The next step runs only if this one succeeds.
	}
	return first.Then(last), "What follows kubectl rollout status runs only once the rollback has finished."
}

// lacksRolloutStatus reports whether kubectl cannot wait for the rollout of workload o, because o replaces no pod by itself or is a
// StatefulSet with the Recreate strategy.
func (st snapshotStore) lacksRolloutStatus(o change.Object) bool {
	w := storedWorkload(st.s, o)
	if w == nil {
		return false
	}
	return manualRolloutCause(w) != "" || (w.StatefulSet != nil && w.StatefulSet.Spec.UpdateStrategy.Type == appsv1.RecreateStatefulSetStrategyType)
}

// mayBlockRollout reports whether an edit changes a ResourceQuota, a Deployment's paused field or a StatefulSet's partition.
func mayBlockRollout(e change.Edit) bool {
	holds := (e.Kind == "Deployment" && e.Touches("paused")) || (e.Kind == "StatefulSet" && e.Touches("partition"))
	return e.Kind == policy.QuotaKind || holds
}
