package nodefix

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
)

// KubectlDrain returns the command that drains nodes, with the flags that their pods need.
func KubectlDrain(plan drain.Plan, nodes ...string) change.Steps {
	flags := plan.Flags
	if !slices.Contains(flags, drain.IgnoreDaemonSets) { // a DaemonSet may be added meanwhile
		flags = slices.Concat([]string{drain.IgnoreDaemonSets}, flags)
	}
	return change.Kubectl(change.Deletes, "", slices.Concat([]string{"drain"}, nodes, flags)...).Irreversible("Evicted pods do not return to the node.")
}
