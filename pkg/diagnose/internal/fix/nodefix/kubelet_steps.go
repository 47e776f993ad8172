package nodefix

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// editProcedure returns the steps and warnings for one edit, from the simulated restart, or a failed check if the edit stops the kubelet.
func editProcedure(n *kubelet.Node, editStep change.Steps, isDown bool) check.Remedy {
	editStep = withOptionGate(n, editStep).In(settingsPlace(n.Node))
	edit, _ := ConfigEdit(editStep)
	plan := planRestart(n, edit)
	if plan.newFault != "" {
		detail := "The kubelet would not start with this edit alone: " + check.Clip(plan.newFault) + "."
		return check.Remedy{Check: &report.Check{Outcome: report.Fails, Reason: KubeletWouldNotStart, Detail: detail}}
	}
	r := kubeletProcedure(n.Node, editStep, plan, isDown)
	if len(plan.lockedOut) > 0 {
		r.Warn(report.CautionAvailability, "The kubelet then rejects "+podNames(plan.lockedOut)+", at the latest when recreated.")
	}
	return r
}

// kubeletProcedure returns the steps and warnings that bring a changed setting to the kubelet. The steps for a running kubelet are manual,
// because a user could run commands without making the change.
func kubeletProcedure(n *facts.Node, step change.Steps, plan restartPlan, isDown bool) check.Remedy {
	switch {
	case isManaged(n):
		return check.Remedy{Steps: step, Cautions: rolloutWarnings(n)}
	case isDown:
		return startProcedure(n, step, plan)
	case plan.needsDrain():
		return drainedProcedure(n, step, slices.Concat(plan.stale, plan.mayBeStale))
	}
	return check.Remedy{Steps: step.Then(manualRestart(n, nil))}
}

// AfterMemoryChange returns the steps for a change of the machine's memory, which invalidates the Memory Manager's checkpoint.
func AfterMemoryChange(n *facts.Node, step change.Steps) check.Remedy {
	return drainedProcedure(n, step, []string{"/" + n.OnNode(facts.MemoryStatePath)})
}

// AfterRecount returns the steps with which a kubelet counts the machine's CPUs and memory again. Its checkpoints may then no longer fit.
func AfterRecount(n *facts.Node) change.Steps {
	var stale []string
	if n.Config.CPUManagerPolicy == "static" {
		stale = append(stale, "/"+n.OnNode(facts.CPUStatePath))
	}
	if n.Config.MemoryManagerPolicy == "Static" {
		stale = append(stale, "/"+n.OnNode(facts.MemoryStatePath))
	}
	if len(stale) == 0 {
		return RestartKubelet(n)
	}
	return drainedProcedure(n, nil, stale).Steps
}

// ForSimulatedSettings returns the steps and warnings for settings with which the kubelet rejects some checkpoints.
func ForSimulatedSettings(n *facts.Node, run *kubelet.Restart) check.Remedy {
	var plan restartPlan
	for _, file := range run.Removed {
		plan.stale = append(plan.stale, "/"+n.OnNode(strings.TrimPrefix(file, "/")))
	}
	return Complete(n.Snap, kubeletProcedure(n, byHand("Apply the settings.", check.SetsKubelet, n.Name), plan, false))
}

// drainedProcedure returns the steps that make a change and restart the kubelet, on the drained node.
func drainedProcedure(n *facts.Node, step change.Steps, staleFiles []string) check.Remedy {
	work := step.Then(manualRestart(n, staleFiles))
	if n.IsTalos() && len(staleFiles) > 0 { // a debug pod needs the old kubelet, because the new one rejects the files
		deletion := change.ByHand("Delete " + check.Join(staleFiles) + " from a pod of kubectl debug, because Talos has no shell.")
		work = deletion.Then(step, manualRestart(n, nil))
	}
	return check.Remedy{Steps: whileDrained(n, drainByHand(n), work)}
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
	restart := StartKubelet(n)
	if len(plan.stale) > 0 || restart.Barred() != "" {
		restart = manualRestart(n, plan.stale)
	}
	return r.With(restart)
}

func manualRestart(n *facts.Node, staleFiles []string) change.Steps {
	if len(staleFiles) == 0 {
		return byHand("Restart the kubelet.", check.RestartsKubelet, n.Name)
	}
	return byHand("Delete "+check.Join(staleFiles)+", and restart the kubelet.", check.RestartsKubelet, n.Name)
}

// podNames names the first pods, as in "pods shop/a, shop/b, shop/c and 2 more".
func podNames(pods []*corev1.Pod) string {
	var names []string
	for _, pod := range pods {
		names = append(names, pod.Namespace+"/"+pod.Name)
	}
	return check.Noun(len(pods), "pod") + " " + screen.FirstNames(names)
}
