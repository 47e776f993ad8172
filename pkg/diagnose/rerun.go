package diagnose

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// rerunCommand returns the command that repeats the diagnosis of the same pod or workload, and of the same container.
func rerunCommand(pod *facts.Pod) change.Steps {
	command := change.ExplainPod(pod.Object.Namespace, pod.Object.Name)
	if ref, owned := workload.Of(&pod.Object.ObjectMeta); owned && pod.OfWorkload {
		command = change.Plugin("explain", ref.Argument(), "-n", pod.Object.Namespace)
	}
	if pod.Only != "" {
		command = command.Flags("-c", pod.Only)
	}
	return command
}
