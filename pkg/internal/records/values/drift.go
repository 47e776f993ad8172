package values

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// asEdited returns a block with the amounts that kubectl has since set in a container, so that only the others are compared.
func (e Entry) asEdited(container Container) Entry {
	if len(container.Edited) == 0 || (e.isEmpty() && e.Preset) {
		return e
	}
	edit := func(side string, block Amounts, has corev1.ResourceList) Amounts {
		edited := corev1.ResourceList{}
		for name, q := range has {
			if slices.Contains(container.Edited, side+"."+string(name)) {
				edited[name] = q
			}
		}
		return Amounts(overlaid(corev1.ResourceList(block), edited))
	}
	e.Requests = edit("requests", e.Requests, container.Resources.Requests)
	e.Limits = edit("limits", e.Limits, container.Resources.Limits)
	return e
}

// Unapplied finds the block of a container in values that the workload does not have yet, so that only the names can identify it.
func (o Outline) Unapplied(t Target) (Entry, bool) {
	asRunning := slices.Clone(o)
	for i, e := range asRunning {
		if e.Kind == Resources && !e.isEmpty() {
			asRunning[i].Requests = Amounts(t.container().Resources.Requests)
			asRunning[i].Limits = Amounts(t.container().Resources.Limits)
		}
	}
	m := o.Resources(t)
	if !m.Sure {
		m = asRunning.Resources(t)
		m.Sure = m.Sure && namesAloneFit(m.Entries[0], t)
	}
	if !m.Sure {
		return Entry{}, false
	}
	found := o[slices.IndexFunc(o, func(e Entry) bool { return slices.Equal(e.Path, m.Entries[0].Path) })]
	return found, !found.isEmpty()
}

// namesAloneFit is false for a block that may as well be another component's, or that of the pod's main container.
func namesAloneFit(block Entry, t Target) bool {
	id := identify(t)
	score := id.affinity(block).score
	unnamedComponent := id.isComponent() && score <= 0
	unnamedSidecar := len(t.Containers) > 1 && id.own && score < namesContainer
	return !block.isFallback() && !unnamedComponent && !unnamedSidecar
}
