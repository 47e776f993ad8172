package changed

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Diff is how two revisions differ. If it is empty, they differ in a value that was not read.
type Diff struct {
	Fields []facts.Difference
	// Annotations and Labels are keys of the template.
	Annotations, Labels []string
}

// Between compares two revisions.
func Between(old, updated facts.Revision) Diff {
	return Diff{
		Fields:      Fields(old, updated),
		Annotations: differingKeys(old.Template.Annotations, updated.Template.Annotations),
		Labels:      slices.DeleteFunc(differingKeys(old.Template.Labels, updated.Template.Labels), isControllerLabel),
	}
}

// OnlyMetadata reports whether the revisions differ in nothing but annotations and labels, as after a restart.
func (d Diff) OnlyMetadata() bool { return len(d.Fields) == 0 && len(d.Annotations)+len(d.Labels) > 0 }

// Fields lists the fields in which the pod specs of two revisions differ, including those whose values were compared and then removed.
func Fields(old, updated facts.Revision) []facts.Difference {
	return withHiddenFields(facts.PodSpecDifferences(old.Spec, updated.Spec), old, updated)
}

func withHiddenFields(fields []facts.Difference, old, updated facts.Revision) []facts.Difference {
	type place struct{ container, field string }
	listed := map[place]bool{}
	for _, d := range fields {
		listed[place{d.Container, d.Field}] = true
	}
	for _, field := range old.Hidden.Differing(updated.Hidden) {
		if !listed[place{field.Container, field.Name}] {
			isInit := slices.ContainsFunc(updated.Spec.InitContainers, func(container corev1.Container) bool { return container.Name == field.Container })
			fields = append(fields, facts.Difference{Kind: facts.ProgramDifference, Container: field.Container, Init: isInit, Field: field.Name})
		}
	}
	return fields
}

// IsPodResources reports whether a difference stands for all pod-level requests and limits.
func IsPodResources(d facts.Difference) bool { return d.Container == "" && d.Field == "resources" }

// WithPodAmounts returns the fields with each changed pod-level request and limit as a field of its own.
func WithPodAmounts(fields []facts.Difference, old, updated *corev1.PodSpec) []facts.Difference {
	amounts := facts.PodResourceDifferences(old, updated)
	for i := range amounts {
		amounts[i].Field = "resources." + amounts[i].Field
	}
	return append(amounts, slices.DeleteFunc(slices.Clone(fields), IsPodResources)...)
}

func differingKeys(old, updated map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old)), maps.Keys(updated))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return old[key] == updated[key] })
}

// isControllerLabel reports whether a controller gives a label another value in each ReplicaSet or Job.
func isControllerLabel(key string) bool {
	return slices.ContainsFunc([]string{"pod-template-hash", "controller-uid", "job-name"}, func(suffix string) bool { return strings.HasSuffix(key, suffix) })
}
