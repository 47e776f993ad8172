package fix

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// ShowLastLog returns a fix with the kubectl logs command for a container's last terminated run.
// The fix has no command if the container never terminated or the pod was evicted.
func ShowLastLog(pod *facts.Pod, container, summary string) check.Remedy {
	r := check.Remedy{Summary: summary}
	if containerFacts, ok := pod.ContainerNamed(container); ok && containerFacts.End() != nil && pod.Object.Status.Reason != facts.ReasonEvicted {
		r.Steps = change.Inspect(pod.Object.Namespace, "logs", pod.Object.Name, "-c", container)
		if containerFacts.Status.State.Terminated == nil {
			r.Steps = r.Steps.Flags("--previous")
		}
	}
	return r
}
