package fix

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// storedWorkload returns workload o from the snapshot, or nil if o is not a workload or its template was not read.
func storedWorkload(s *snapshot.Snapshot, o change.Object) *facts.Workload {
	if kind, isWorkload := workload.Selectable(o.Kind); isWorkload {
		if w := facts.FindWorkload(s, workload.Ref{Kind: kind, Namespace: o.Namespace, Name: o.Name}); w != nil && w.Object == o && w.Spec != nil {
			return w
		}
	}
	return nil
}

// podChanges applies an edit to a workload's pod template, and lists how the arguments, requests and limits of an admitted pod change.
// pod is an existing pod of the workload, or nil. ok is false if the edit cannot be applied to a template in the snapshot.
func podChanges(s *snapshot.Snapshot, pod *corev1.Pod, e change.Edit) (out []change.FieldChange, ok bool) {
	if !e.Opaque && !e.Touches("template") {
		return nil, false
	}
	source := e.Object
	source.Name = cmp.Or(e.CopyOf, e.Name)
	w := storedWorkload(s, source)
	if w == nil {
		return nil, false
	}
	before := corev1.PodTemplateSpec{ObjectMeta: w.Template.ObjectMeta, Spec: *facts.WithArgumentsInPlace(s, w.Spec)}
	if e.CopyOf != "" {
		e.Type = change.TypeStrategic
	}
	after, err := e.Template(before)
	if err != nil {
		return nil, false
	}
	admission := newLocalAdmission(s, e.Namespace, pod)
	oldSpec := admission.admit(before)
	newSpec := admission.admit(after)
	for _, container := range slices.Concat(oldSpec.InitContainers, oldSpec.Containers) {
		next := facts.ContainerIn(newSpec, container.Name)
		if next == nil {
			return nil, false
		}
		inTemplate := container.Resources // an injected container has no defaults to mark
		if r := facts.ResourcesIn(&before.Spec, container.Name); r != nil {
			inTemplate = *r
		}
		for _, fieldChange := range slices.Concat(argumentChanges(s, facts.ContainerIn(w.Spec, container.Name), *next),
			resourceListChanges("limits.", inTemplate.Limits, container.Resources.Limits, next.Resources.Limits),
			resourceListChanges("requests.", inTemplate.Requests, container.Resources.Requests, next.Resources.Requests)) {
			fieldChange.Object = e.Object
			fieldChange.Container = container.Name
			out = append(out, fieldChange)
		}
	}
	return out, true
}

// argumentChanges lists the program settings whose arguments differ between the stored and the edited container. Both values are parsed
// from the arguments themselves.
func argumentChanges(s *snapshot.Snapshot, stored *corev1.Container, edited corev1.Container) (out []change.FieldChange) {
	if stored == nil {
		return nil
	}
	for _, arg := range facts.ArgumentsOf(s, stored) {
		words := *facts.ArgumentList(&edited, arg.Field)
		newArg := arg.Location
		if arg.Index >= len(words) || words[arg.Index] == arg.Text {
			continue
		}
		newArg.Text = words[arg.Index]
		oldFlag, _ := arg.Flag()
		newFlag, _ := newArg.Flag()
		out = append(out, change.FieldChange{Field: cmp.Or(oldFlag.Label, arg.Name), Old: cmp.Or(oldFlag.Value, arg.Text), New: cmp.Or(newFlag.Value, newArg.Text)})
	}
	return out
}

// resourceListChanges lists the resources that differ between before and after. An old value that is missing from inTemplate is
// marked as a default.
func resourceListChanges(prefix string, inTemplate, before, after corev1.ResourceList) (out []change.FieldChange) {
	text := func(list corev1.ResourceList, name corev1.ResourceName) string {
		if q, set := list[name]; set {
			return q.String()
		}
		return change.None
	}
	for _, name := range slices.Sorted(maps.Keys(facts.MergeResourceLists(before, after))) {
		oldValue, had := before[name]
		if newValue, has := after[name]; had == has && newValue.Equal(oldValue) {
			continue
		}
		_, isExplicit := inTemplate[name]
		out = append(out, change.FieldChange{Field: prefix + string(name), Old: text(before, name), New: text(after, name), OldIsDefault: had && !isExplicit})
	}
	return out
}

func isContainerResourceChange(c change.FieldChange) bool {
	return c.Container != "" && (strings.HasPrefix(c.Field, "limits.") || strings.HasPrefix(c.Field, "requests."))
}
