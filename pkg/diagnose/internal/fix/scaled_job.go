package fix

import (
	"encoding/json"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// AnnotateScaledJob adds to the fix r a patch that annotates the pods of a ScaledJob's next Jobs. By default KEDA deletes the running Jobs
// when the ScaledJob changes, so the patch also sets the rollout strategy that keeps them.
func AnnotateScaledJob(pod *facts.Pod, w *facts.Workload, key, value string, r check.Remedy) check.Remedy {
	const gradual = "gradual"
	var stored struct {
		Spec struct {
			Rollout         struct{ Strategy string }
			RolloutStrategy string // deprecated, and takes precedence
		}
	}
	if data, err := pod.Snap.ObjectJSON(w.Object); err != nil || json.Unmarshal(data, &stored) != nil {
		return r
	}
	spec := map[string]any{"jobTargetRef": change.Field(value, "template", "metadata", "annotations", key)}
	switch {
	case stored.Spec.RolloutStrategy != "" && stored.Spec.RolloutStrategy != gradual:
		spec["rolloutStrategy"] = gradual
	case stored.Spec.RolloutStrategy == "" && stored.Spec.Rollout.Strategy != gradual:
		spec["rollout"] = change.Field(gradual, "strategy")
	}
	if len(spec) > 1 {
		r.Summary += " The gradual rollout keeps KEDA from deleting the running Jobs."
	}
	r.Steps = change.MergePatch(w.Object, change.Field(spec, "spec"))
	r.Effect = "the next Job gets the change"
	return RedirectToManager(facts.ManagerOf(w.Meta, nil), w.Object, r)
}
