package sizes

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Loss is what an autoscaler could delete with the nodes that some sizes free.
type Loss struct {
	// Stores are the workloads with local data, and BarePods the pods that nothing recreates.
	Stores   []string
	BarePods []string
}

// IsEmpty reports whether nothing can be lost.
func (l Loss) IsEmpty() bool { return len(l.Stores)+len(l.BarePods) == 0 }

// Reason returns why the sizes are withdrawn.
func (l Loss) Reason() report.Reason {
	if len(l.Stores) == 0 {
		return FreesBarePod
	}
	return FreesLocalData
}

// What names the kind of loss, such as "local data".
func (l Loss) What() string {
	if len(l.Stores) == 0 {
		return "a pod that nothing recreates"
	}
	return "local data"
}

// Advice says how to get the sizes that were withdrawn.
func (l Loss) Advice() string {
	var remedies []string
	if len(l.Stores) > 0 {
		remedies = append(remedies, "move the local data of "+check.JoinFirstFew(l.Stores)+" to a PersistentVolume")
	}
	if len(l.BarePods) > 0 {
		remedies = append(remedies, "run "+check.JoinFirstFew(l.BarePods)+" under a controller")
	}
	return check.Capitalize(check.Join(remedies)) + ", or protect the pods from eviction"
}
