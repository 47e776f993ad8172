package facts

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Rerun returns the command that asks the same question again: about the pod or its workload, and about the same container.
func (p *Pod) Rerun() change.Steps {
	command := change.ExplainPod(p.Object.Namespace, p.Object.Name)
	if ref, owned := workload.Of(&p.Object.ObjectMeta); owned && p.OfWorkload {
		command = change.Plugin("explain", ref.Argument(), "-n", p.Object.Namespace)
	}
	if p.Only != "" {
		command = command.Flags("-c", p.Only)
	}
	return command
}
