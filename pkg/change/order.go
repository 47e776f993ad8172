package change

import "strings"

// ContainerOrder is the field of a [FieldChange] that reorders containers.
const ContainerOrder = "order of containers"

// OrderContainers changes the order of the containers in a workload's template.
func OrderContainers(o Object, old, order []string) Steps {
	patch := func(names []string) Steps { return StrategicPatch(o, InTemplate(o, Field(orderSpec(names), "spec"))) }
	return patch(order).UndoneBy(patch(old)).withOrderChange(o, old, order)
}

// CopyInOrder is [Copy] for a pod whose containers get another order.
func CopyInOrder(pod Object, name string, old, order []string) Steps {
	steps := Copy(pod, name, nil, orderSpec(order))
	return steps.withOrderChange(steps.Edits()[0].Object, old, order)
}

// orderSpec is the strategic patch of a pod's spec that orders its containers.
func orderSpec(names []string) map[string]any {
	var items []map[string]string
	for _, name := range names {
		items = append(items, map[string]string{"name": name})
	}
	return map[string]any{"$setElementOrder/containers": items}
}

func (s Steps) withOrderChange(o Object, old, order []string) Steps {
	return s.withLast(func(last *Step) {
		last.Sets = &FieldChange{Object: o, Field: ContainerOrder, Old: strings.Join(old, ", "), New: strings.Join(order, ", ")}
	})
}
