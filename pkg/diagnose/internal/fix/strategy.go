package fix

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file lets a rollout finish whose new pod cannot start beside the old one.

// surgeFields names what the change of the strategy sets.
const surgeFields = "maxSurge/maxUnavailable"

// DeleteOldPodsFirst returns the patch after which a Deployment or DaemonSet deletes each old pod before it creates the new one.
func DeleteOldPodsFirst(o change.Object) change.Steps {
	return rollingUpdatePatch(o, intstr.FromInt32(0), intstr.FromInt32(1))
}

func rollingUpdatePatch(o change.Object, maxSurge, maxUnavailable intstr.IntOrString) change.Steps {
	field := "strategy"
	if o.Kind == "DaemonSet" {
		field = "updateStrategy"
	}
	return change.MergePatch(o, change.Field(map[string]any{"maxSurge": maxSurge, "maxUnavailable": maxUnavailable}, "spec", field, "rollingUpdate"))
}

// strategyStep returns the step that goes before the change of the template. It has no edit, so that no script applies its downtime with
// the patch of a fix. place is where the user makes it by hand, or "" for a command.
func strategyStep(w *facts.Workload, place string) change.Steps {
	old := rollout.StrategyOf(w)
	steps := change.ByHand("Set the rolling update to maxSurge: 0 and maxUnavailable: 1 in " + place + ".")
	if place == "" {
		// The rollback meets the same obstacle, so the old strategy returns only after it.
		restore := rollingUpdatePatch(w.Object, old.MaxSurge, old.MaxUnavailable).Making(change.Modifies)
		steps = DeleteOldPodsFirst(w.Object).Making(change.Modifies).UndoneBy(change.AwaitRollout(w.Object).Then(restore))
	}
	steps[0].Sets = &change.FieldChange{Object: w.Object, Field: surgeFields, Old: old.MaxSurge.String() + "/" + old.MaxUnavailable.String(), New: "0/1"}
	return steps
}

// manualPlace returns where the user edits a workload by hand, or "" if the steps have a command for that.
func manualPlace(steps change.Steps, w *facts.Workload) string {
	if !slices.ContainsFunc(steps, func(step change.Step) bool { return step.IsManual() && len(step.Edits) > 0 }) {
		return ""
	}
	if manager := facts.ManagerOf(w.Meta, nil); manager.Known() {
		return manager.EditedIn(w.Title())
	}
	return "the manifest of " + w.Title()
}

// downtimeWarning says why the strategy changes, and what that costs.
func downtimeWarning(w *facts.Workload, obstacle *rollout.Obstacle) report.Cautions {
	cost := "then has one pod down at a time"
	if rollout.StrategyOf(w).Desired == 1 {
		cost = "is then down until its new pod is Ready"
	}
	return report.Warn(report.CautionAvailability, fmt.Sprintf("The rollout needs maxSurge 0, because %s. %s %s.", obstacle, w.Title(), cost))
}

// hangWarning names an obstacle that no step of the fix removes.
func hangWarning(workload string, obstacle *rollout.Obstacle) string {
	advice := "Resolve that first."
	if obstacle.OfSurge {
		advice = "If it does, set maxSurge to 0 and maxUnavailable to 1, which takes a pod down."
	} else if obstacle.Reason == rollout.VolumeInUse {
		advice = "First keep all pods that use it on one node, with a pod affinity."
	}
	return fmt.Sprintf("The rollout of %s can hang, because %s. %s", workload, obstacle, advice)
}
