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
