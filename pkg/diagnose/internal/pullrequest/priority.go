package pullrequest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	schedulingv1 "k8s.io/api/scheduling/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// priorityClasses are those that are known to exist.
type priorityClasses struct {
	// values has nil for a class whose value is not known.
	values map[string]*int32
	// complete is set if the cluster has no other.
	complete bool
}

// readPriorityClasses returns the built-in classes, those of the files, and those of the cluster if they were read.
func readPriorityClasses(s *snapshot.Snapshot, files []revision.Manifest) priorityClasses {
	var stored schedulingv1.PriorityClassList
	data, err := s.CustomList("priorityclasses")
	classes := priorityClasses{
		values:   map[string]*int32{"system-cluster-critical": new(int32(2_000_000_000)), "system-node-critical": new(int32(2_000_001_000))},
		complete: cmp.Or(err, json.Unmarshal(data, &stored), s.Partial("cluster/priorityclasses.json")) == nil,
	}
	for i := range files {
		if files[i].Kind != "PriorityClass" {
			continue
		}
		var class struct{ Value *int32 }
		_ = json.Unmarshal(files[i].JSON, &class) // a variable may set the value
		classes.values[files[i].Name] = class.Value
	}
	for _, class := range stored.Items {
		classes.values[class.Name] = &class.Value
	}
	return classes
}

// checkPriorityClass reports a newly named class that does not exist, because admission rejects every pod with it.
func (a *assessment) checkPriorityClass(classes priorityClasses, rollout *Rollout) {
	if rollout.After == nil || (rollout.hasReplicas() && rollout.replicas == 0) {
		return
	}
	name := rollout.After.Spec.PriorityClassName
	_, exists := classes.values[name]
	if exists || slices.Contains([]string{"", orEmpty(rollout.Before).Spec.PriorityClassName}, name) {
		return
	}
	if !classes.complete {
		a.addUndecided(rollout.String(), "no pod has PriorityClass "+name+", and the classes were not read (list priorityclasses)")
		return
	}
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequencePending, Severity: report.Warning, Title: "Rejected", Fix: "Correct priorityClassName, or create the class first",
		Headline: fmt.Sprintf("the new pods of %s would not be created", rollout),
		Cause:    "PriorityClass " + name + " is neither in the cluster nor in the files.",
	})
}
