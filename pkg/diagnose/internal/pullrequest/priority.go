package pullrequest

import (
	"encoding/json"
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// readPriorityClasses returns the classes of the cluster, and those that the files add.
func readPriorityClasses(s *snapshot.Snapshot, files []revision.Manifest) policy.PriorityClasses {
	classes := policy.ReadPriorityClasses(s)
	for i := range files {
		if files[i].Kind != "PriorityClass" || !classes.Lacks(files[i].Name) {
			continue
		}
		var class struct{ Value *int32 }
		_ = json.Unmarshal(files[i].JSON, &class) // a variable may set the value
		classes.Values[files[i].Name] = class.Value
	}
	return classes
}

// checkPriorityClass reports a newly named class that does not exist, because admission rejects every pod with it.
func (a *assessment) checkPriorityClass(classes policy.PriorityClasses, rollout *Rollout) {
	if rollout.After == nil || (rollout.hasReplicas() && rollout.replicas == 0) {
		return
	}
	name := rollout.After.Spec.PriorityClassName
	if !classes.Lacks(name) || name == orEmpty(rollout.Before).Spec.PriorityClassName {
		return
	}
	if classes.Unread != nil {
		a.addUndecided(rollout.String(), "no pod has PriorityClass "+name+", and the classes were not read (list priorityclasses)")
		return
	}
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequencePending, Severity: report.Warning, Title: "Rejected", Fix: "Correct priorityClassName, or create the class first",
		Headline: fmt.Sprintf("the new pods of %s would not be created", rollout),
		Cause:    "PriorityClass " + name + " is neither in the cluster nor in the files.",
	})
}
