package diff

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/nodepoolfile"
	"github.com/noderes/kubectl-noderes/pkg/tables/nodeclass"
)

// goTypes have the fields of each simulated kind.
var goTypes = map[string]any{
	"NodePool": karpenter.NodePool{}, "PodDisruptionBudget": policyv1.PodDisruptionBudget{}, "HorizontalPodAutoscaler": autoscalingv2.HorizontalPodAutoscaler{},
	"Deployment": appsv1.Deployment{}, "StatefulSet": appsv1.StatefulSet{}, "DaemonSet": appsv1.DaemonSet{}, "Job": batchv1.Job{}, "CronJob": batchv1.CronJob{},
}

// checkFields reports the unknown fields that an edit adds or changes. It returns an error for a likely misspelling. Other unknown fields
// make a NodePool or NodeClass unchecked, because a newer Karpenter may replace nodes for them. In other kinds they only get a note.
func (d *differ) checkFields(object *definitions, edit revision.Pair) error {
	if edit.Head == nil {
		return nil
	}
	unknown, err := unknownFields(edit.Head)
	if edit.Base != nil && (err != nil || len(unknown) > 0) {
		unknown, err = newUnknownFields(edit, unknown, err)
	}
	if err != nil {
		return edit.Head.Wrap(err)
	}
	if object.role == revision.NodeClass && edit.Base == nil {
		unknown = d.withoutStoredFields(object, unknown)
	}
	if len(unknown) == 0 {
		return nil
	}
	fields := "unknown " + check.Noun(len(unknown), "field") + " " + check.JoinFirstFew(unknown)
	if object.Kind == "NodePool" || object.role == revision.NodeClass {
		d.addUnchecked(object.String(), report.ConsequenceUnknown, "it has the "+fields+", which the API server drops or rejects unless a newer Karpenter defines it")
	} else {
		d.Notes = append(d.Notes, object.String()+" has the "+fields+", which the check ignores.")
	}
	return nil
}

// newUnknownFields narrows the result of unknownFields for an edit's head to what the edit introduces. It keeps the unknown fields that the
// edit adds or changes, and keeps the error about misspelled fields unless the base revision has the same error.
func newUnknownFields(edit revision.Pair, unknown []string, misspelled error) ([]string, error) {
	oldUnknown, oldMisspelled := unknownFields(edit.Base)
	if misspelled != nil && oldMisspelled != nil && misspelled.Error() == oldMisspelled.Error() {
		misspelled = nil
	}
	return slices.DeleteFunc(unknown, func(field string) bool {
		isEdited := func(key revision.Key) bool {
			return slices.ContainsFunc(prefixes(key.Path), func(prefix revision.Path) bool { return prefix.String() == field })
		}
		return slices.Contains(oldUnknown, field) && !slices.ContainsFunc(edit.Keys, isEdited)
	}), misspelled
}

// prefixes returns every non-empty prefix of path, including path itself.
func prefixes(path revision.Path) (all []revision.Path) {
	for i := range path {
		all = append(all, path[:i+1])
	}
	return all
}

// withoutStoredFields removes the unknown fields that the cluster's NodeClass has too, because the comparison of the two classes covers
// those.
func (d *differ) withoutStoredFields(object *definitions, unknown []string) []string {
	stored, _ := d.cluster.get(object.Object)
	for field := range revision.MapAt(stored, "spec") {
		unknown = slices.DeleteFunc(unknown, func(path string) bool { return path == "spec."+field })
	}
	return unknown
}

// unknownFields returns the paths of the fields that the object's kind lacks. The error names those that resemble a known one.
func unknownFields(object *revision.Manifest) (paths []string, err error) {
	if provider := nodeclass.Of(object.Kind); provider != nil {
		class, err := provider.Decode(object.JSON)
		if err != nil {
			return nil, nil // the comparison of the NodeClasses reports this error
		}
		for _, field := range class.UnknownFields() {
			paths = append(paths, "spec."+field)
		}
	} else if object.APIVersion == autoscalingv1.SchemeGroupVersion.String() {
		paths, err = manifest.CheckFields(object.JSON, "", autoscalingv1.HorizontalPodAutoscaler{})
	} else if goType, known := goTypes[object.Kind]; known && object.APIVersion != nodepoolfile.Beta {
		paths, err = manifest.CheckFields(object.JSON, "", goType)
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return revision.IsUnknown(path) })
	for i, path := range paths {
		paths[i] = mask.Text(path)
	}
	return paths, err
}
