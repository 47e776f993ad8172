package nodefix

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// checkpointFields are the settings whose change makes the kubelet reject a manager's checkpoint.
var checkpointFields = []struct {
	file   string
	fields []string
}{
	{facts.CPUStatePath, []string{"cpuManagerPolicy", "reservedSystemCPUs", "strict-cpu-reservation"}},
	{facts.MemoryStatePath, []string{"memoryManagerPolicy", "reservedMemory"}},
}

// WithKubeletSteps completes a remedy whose first step edits the kubelet's configuration. It adds the path of the configuration file, an
// option's feature gate, and the pods that the edit rejects. Unless the remedy has commands, it adds steps to drain the node, delete stale
// checkpoints and restart the kubelet.
//
// These steps are manual, because a user could run commands without making the edit.
// A remedy that already names the file is returned unchanged.
func WithKubeletSteps(s *snapshot.Snapshot, r check.Remedy) check.Remedy {
	if s == nil || len(r.Steps) == 0 || r.Steps[0].Place != "" {
		return r
	}
	edit, ok := ConfigEdit(r.Steps[:1])
	if !ok {
		return r
	}
	n := facts.NewNode(s, edit.Name, time.Time{})
	r.Steps = withOptionGate(managers.Of(n), r.Steps)
	edit, _ = ConfigEdit(r.Steps[:1])
	mayReject := admissionSettingsOf(edit).mayRejectPods()
	if mayReject {
		r.Warn(report.CautionAvailability, rejectionWarning(managers.Of(n), edit))
	}
	configPath, _ := n.KubeletSettings()
	steps := r.Steps[:1].In(configPath + " on node " + n.Name)
	rest := r.Steps[1:]
	staleFiles := staleCheckpointFiles(n, edit)
	_, up, known := n.Ready()
	if !rest.Runnable() {
		down := known && !up
		steps = withManualKubeletRestart(steps, staleFiles, mayReject, down)
	}
	r.Steps = steps.Then(rest)
	return r
}

// staleCheckpointFiles returns the paths on the node of the checkpoints that the kubelet would reject after the edit.
func staleCheckpointFiles(n *facts.Node, edit change.Edit) []string {
	var files []string
	for _, checkpoint := range checkpointFields {
		if slices.ContainsFunc(checkpoint.fields, edit.Touches) {
			files = append(files, "/"+n.OnNode(checkpoint.file))
		}
	}
	return files
}

// withManualKubeletRestart adds to the edit the manual steps that delete the stale checkpoints and restart the kubelet. It also drains the
// node if there are such checkpoints, or if the new configuration may reject running pods. A kubelet that is down is only restarted.
func withManualKubeletRestart(edit change.Steps, staleFiles []string, mayReject, down bool) change.Steps {
	restart := change.ByHand("Restart the kubelet.")
	if down { // A kubelet that does not start has its own finding if it rejects a checkpoint.
		return edit.Then(restart)
	}
	if len(staleFiles) > 0 {
		restart = change.ByHand("Delete " + check.Join(staleFiles) + ", and restart the kubelet.")
	}
	steps := edit.Then(restart)
	if len(staleFiles) > 0 || mayReject {
		return change.ByHand("Drain the node.").Then(steps, change.ByHand("Uncordon the node."))
	}
	return steps
}
