package policy

import (
	"cmp"
	"encoding/json"

	schedulingv1 "k8s.io/api/scheduling/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PriorityClasses are those that are known to exist. Admission rejects a pod that names another.
type PriorityClasses struct {
	// Values has nil for a class whose value is not known.
	Values map[string]*int32
	// Unread is nil if the cluster has no other class.
	Unread error
}

// PriorityClassesFile is the bundle path of the cluster's classes.
const PriorityClassesFile = "cluster/priorityclasses.json"

// ReadPriorityClasses returns the built-in classes, and those of the cluster if they were read.
func ReadPriorityClasses(s *snapshot.Snapshot) PriorityClasses {
	var stored schedulingv1.PriorityClassList
	data, err := s.CustomList("priorityclasses")
	classes := PriorityClasses{
		Values: map[string]*int32{"system-cluster-critical": new(int32(2_000_000_000)), "system-node-critical": new(int32(2_000_001_000))},
		Unread: cmp.Or(err, json.Unmarshal(data, &stored), s.Partial(PriorityClassesFile)),
	}
	for _, class := range stored.Items {
		classes.Values[class.Name] = &class.Value
	}
	return classes
}

// Lacks reports whether a pod's priorityClassName is not among the known classes. The empty name needs none.
func (c PriorityClasses) Lacks(name string) bool {
	_, exists := c.Values[name]
	return name != "" && !exists
}
