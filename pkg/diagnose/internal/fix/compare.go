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
		for w := range facts.WorkloadsOfKind(s, kind) {
			if w.Object == o && w.Spec != nil {
				return new(w)
			}
		}
	}
	return nil
}

// podChanges applies an edit to a workload's template, and compares the arguments, requests and limits of the pods that are admitted before
// and after. pod is one of the workload's, or nil. ok is false if the edit is not of such a template.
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
	a := newLocalAdmission(s, e.Namespace, pod)
	was, now := a.admit(before), a.admit(after)
	for _, k := range slices.Concat(was.InitContainers, was.Containers) {
		next := facts.ContainerIn(now, k.Name)
		if next == nil {
			return nil, false
		}
		written := k.Resources // an injected container has no defaults to mark
		if r := facts.ResourcesIn(&before.Spec, k.Name); r != nil {
			written = *r
		}
		for _, c := range slices.Concat(argumentChanges(s, facts.ContainerIn(w.Spec, k.Name), *next),
			resourceListChanges("limits.", written.Limits, k.Resources.Limits, next.Resources.Limits),
			resourceListChanges("requests.", written.Requests, k.Resources.Requests, next.Resources.Requests)) {
			c.Object, c.Container = e.Object, k.Name
			out = append(out, c)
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
	for _, a := range facts.ArgumentsOf(s, stored) {
		words, now := *facts.ArgumentList(&edited, a.Field), a.Location
		if a.Index >= len(words) || words[a.Index] == a.Text {
			continue
		}
		now.Text = words[a.Index]
		was, _ := a.Flag()
		is, _ := now.Flag()
		out = append(out, change.FieldChange{Field: cmp.Or(was.Label, a.Name), Old: cmp.Or(was.Value, a.Text), New: cmp.Or(is.Value, now.Text)})
	}
	return out
}

// resourceListChanges lists the resources that differ between before and after. An old value is marked as a default if written, the list in
// the template, lacks it.
func resourceListChanges(prefix string, written, before, after corev1.ResourceList) (out []change.FieldChange) {
	text := func(list corev1.ResourceList, name corev1.ResourceName) string {
		if q, set := list[name]; set {
			return q.String()
		}
		return change.None
	}
	for _, name := range slices.Sorted(maps.Keys(facts.Merged(before, after))) {
		was, had := before[name]
		if now, has := after[name]; had == has && now.Equal(was) {
			continue
		}
		_, isWritten := written[name]
		out = append(out, change.FieldChange{Field: prefix + string(name), Old: text(before, name), New: text(after, name), OldIsDefault: had && !isWritten})
	}
	return out
}

func isContainerResourceChange(c change.FieldChange) bool {
	return c.Container != "" && (strings.HasPrefix(c.Field, "limits.") || strings.HasPrefix(c.Field, "requests."))
}
