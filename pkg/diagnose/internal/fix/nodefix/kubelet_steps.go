package nodefix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// NeedsSteps follows advice that names a kubelet setting without an edit, because the setting alone can stop the kubelet or its pods.
const NeedsSteps = "That can need a drain and new checkpoints: placement NODE --set shows the steps."

// ReservationAdvice adds [NeedsSteps] to advice about reserved memory or its eviction threshold, if reservedMemory has to follow.
func ReservationAdvice(n *facts.Node, advice string) string {
	if n.Config.MemoryManagerPolicy != "Static" {
		return advice
	}
	return check.Sentences(advice, NeedsSteps)
}

// kubeletChangeKey identifies an edit in a snapshot. Many pods of a node can need the same one.
type kubeletChangeKey struct{ node, patch string }

// WithKubeletSteps completes a remedy whose first step edits the kubelet's configuration. From the simulated restart, it adds the drain,
// the deletion of checkpoints, the restart and their warnings. The remedy's other steps follow those.
//
// A remedy that already names the file is returned unchanged.
func WithKubeletSteps(s *snapshot.Snapshot, r check.Remedy) check.Remedy {
	if s == nil || len(r.Steps) == 0 || r.Steps[0].Place != "" {
		return r
	}
	edit, ok := ConfigEdit(r.Steps[:1])
	if !ok {
		return r
	}
	procedure := s.Derived(kubeletChangeKey{edit.Name, string(edit.Patch)}, func() any {
		n := managers.Of(facts.NewNode(s, edit.Name, time.Time{}))
		return kubeletProcedure(n, r.Steps[:1], kubeletDown(n))
	})
	return withProcedure(r, procedure.(check.Remedy))
}

// withProcedure replaces the first step of a remedy.
func withProcedure(r, procedure check.Remedy) check.Remedy {
	r.Steps = procedure.Steps.Then(r.Steps[1:])
	r.Cautions = r.Cautions.And(procedure.Cautions)
	r.Check = cmp.Or(procedure.Check, r.Check)
	return r
}

// kubeletProcedure returns the steps and warnings for one edit, or a failed check if the edit stops the kubelet. The steps for a running
// kubelet are manual, because a user could run commands without making the edit.
func kubeletProcedure(n *managers.Node, editStep change.Steps, isDown bool) (r check.Remedy) {
	configPath, _ := n.KubeletSettings()
	editStep = withOptionGate(n, editStep).In(configPath + " on node " + n.Name)
	edit, _ := ConfigEdit(editStep)
	plan := planRestart(n, edit)
	switch {
	case plan.newFault != "":
		r.Check = &report.Check{Outcome: report.Fails, Reason: KubeletWouldNotStart, Detail: "The kubelet would not start with this edit alone: " + check.Clip(plan.newFault) + "."}
		return r
	case isDown:
		r = startProcedure(n.Node, editStep, plan)
	case plan.needsDrain():
		r = drainedProcedure(n.Node, editStep, slices.Concat(plan.stale, plan.mayBeStale))
	default:
		r.Steps = editStep.Then(manualRestart(nil))
	}
	if len(plan.lockedOut) > 0 {
		r.Warn(report.CautionAvailability, "The kubelet then rejects "+podNames(plan.lockedOut)+", at the latest when recreated.")
	}
	return r
}

// ChangeByHand adds the steps to a remedy whose summary changes the kubelet without an edit. That cannot be simulated, so it drains.
func ChangeByHand(n *facts.Node, r check.Remedy) check.Remedy {
	r.Steps = change.ByHand("Make the change.")
	if kubeletDown(managers.Of(n)) {
		return withProcedure(r, startProcedure(n, r.Steps, restartPlan{}))
	}
	return withProcedure(r, drainedProcedure(n, r.Steps, nil))
}

// AfterMemoryChange returns the steps and warnings for a change of the machine's memory, which invalidates the Memory Manager's checkpoint.
func AfterMemoryChange(n *facts.Node, step change.Steps) check.Remedy {
	return drainedProcedure(n, step, []string{"/" + n.OnNode(facts.MemoryStatePath)})
}

// ForSimulatedSettings returns the steps and warnings for settings with which the kubelet rejects some checkpoints.
func ForSimulatedSettings(n *facts.Node, run *managers.Restart) check.Remedy {
	var stale []string
	for _, file := range run.Removed {
		stale = append(stale, "/"+n.OnNode(strings.TrimPrefix(file, "/")))
	}
	return drainedProcedure(n, change.ByHand("Apply the settings."), stale)
}

// WithRestart gives a remedy the steps that restart a running kubelet as it is. They drain the node if the simulated restart rejects a pod.
func WithRestart(n *facts.Node, r check.Remedy) check.Remedy {
	r.Steps = RestartKubelet(n)
	if run, err := managers.Of(n).Restart(); err == nil && len(run.Rejections) > 0 {
		return withProcedure(r, drainedProcedure(n, nil, nil))
	}
	return r
}

func drainedProcedure(n *facts.Node, step change.Steps, staleFiles []string) check.Remedy {
	r := check.Remedy{Steps: change.ByHand("Drain the node.").Then(step, manualRestart(staleFiles))}
	if n.Object == nil || !n.Object.Spec.Unschedulable {
		r.Steps = r.Steps.Then(change.ByHand("Uncordon the node."))
	}
	if lost := drainPlan(n).Lost; len(lost) > 0 {
		r.Warn(report.CautionDataLoss, "The drain deletes "+podNames(lost)+", which nothing recreates.")
	}
	return r
}

// startProcedure is for a kubelet that is down, for which a drain would wait forever.
func startProcedure(n *facts.Node, editStep change.Steps, plan restartPlan) check.Remedy {
	r := check.Remedy{Steps: editStep}
	if len(plan.mayBeStale) > 0 {
		r.Steps = r.Steps.Then(change.ByHand("If the node ran with other settings before, delete " + check.Join(plan.mayBeStale) + "."))
	}
	if len(plan.stale) > 0 {
		r.Warn(report.CautionPrecondition, "Running containers lose their assignments, so delete their pods afterwards. A reboot avoids this.")
	}
	restart := RestartKubelet(n)
	if len(plan.stale) > 0 || restart.Barred() != "" {
		restart = manualRestart(plan.stale)
	}
	r.Steps = r.Steps.Then(restart)
	return r
}

func manualRestart(staleFiles []string) change.Steps {
	if len(staleFiles) == 0 {
		return change.ByHand("Restart the kubelet.")
	}
	return change.ByHand("Delete " + check.Join(staleFiles) + ", and restart the kubelet.")
}

// podNames names the first pods, as in "pods shop/a, shop/b, shop/c and 2 more".
func podNames(pods []*corev1.Pod) string {
	const maxNamed = 3
	var names []string
	for _, pod := range pods[:min(maxNamed, len(pods))] {
		names = append(names, pod.Namespace+"/"+pod.Name)
	}
	if more := len(pods) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return check.Noun(len(pods), "pod") + " " + check.Join(names)
}
