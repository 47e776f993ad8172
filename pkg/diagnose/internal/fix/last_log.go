package fix

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// LastLog is the remedy that shows the log of a container's last terminated run.
func LastLog(c *facts.Pod, container, summary string) check.Remedy {
	r := check.Remedy{Summary: summary}
	if k, ok := c.ContainerNamed(container); ok && k.End() != nil && c.Object.Status.Reason != facts.ReasonEvicted {
		r.Steps = change.Inspect(c.Object.Namespace, "logs", c.Object.Name, "-c", container)
		if k.Status.State.Terminated == nil {
			r.Steps = r.Steps.Flags("--previous")
		}
	}
	return r
}
