package change

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Argument is one item of a container's command or args, with a new text.
type Argument struct {
	// Field is "command" or "args".
	Field string
	Index int
	Text  string
}

// EditArguments returns the step, with its undo, that changes single container arguments and possibly requests and limits of a pod
// template. It is a JSON patch, because a strategic patch would replace the whole argument list, of which a snapshot has only a part. The
// patch tests each old argument, so it fails if the template has changed since.
func EditArguments(o Object, before, after *corev1.PodSpec) Steps {
	patch := func(from, to *corev1.PodSpec) Steps {
		spec := "/spec/template/spec"
		if o.Kind == "CronJob" {
			spec = "/spec/jobTemplate" + spec
		}
		steps := JSONPatch(o, slices.Concat(
			containerOps(spec+"/initContainers", from.InitContainers, to.InitContainers),
			containerOps(spec+"/containers", from.Containers, to.Containers))...)
		steps[0].Edits[0].Opaque = true
		return steps
	}
	return patch(before, after).UndoneBy(patch(after, before))
}

// containerOps returns the JSON patch operations for the changed arguments, limits and requests of the containers at path. Both lists must
// have the same containers in the same order.
func containerOps(path string, before, after []corev1.Container) (ops []Op) {
	for i, old := range before {
		at := fmt.Sprintf("%s/%d", path, i)
		updated := after[i]
		ops = slices.Concat(ops,
			argumentOps(at+"/command", old.Command, updated.Command),
			argumentOps(at+"/args", old.Args, updated.Args),
			resourceListOps(at+"/resources/limits", old.Resources.Limits, updated.Resources.Limits),
			resourceListOps(at+"/resources/requests", old.Resources.Requests, updated.Resources.Requests))
	}
	return ops
}

func argumentOps(path string, before, after []string) (ops []Op) {
	for i, old := range before {
		if at := fmt.Sprintf("%s/%d", path, i); after[i] != old {
			ops = append(ops, Op{Op: "test", Path: at, Value: old}, Op{Op: "replace", Path: at, Value: after[i]})
		}
	}
	return ops
}

// resourceListOps returns the JSON patch operations that turn one list of requests or limits into another.
func resourceListOps(path string, before, after corev1.ResourceList) (ops []Op) {
	if len(before) == 0 && len(after) > 0 {
		return []Op{{Op: "add", Path: path, Value: after}}
	}
	all := corev1.ResourceList{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		at := path + "/" + strings.ReplaceAll(string(name), "/", "~1")
		oldQuantity, had := before[name]
		if newQuantity, has := after[name]; !has {
			ops = append(ops, Op{Op: "remove", Path: at})
		} else if !had || !newQuantity.Equal(oldQuantity) {
			ops = append(ops, Op{Op: "add", Path: at, Value: newQuantity.String()})
		}
	}
	return ops
}

// Template returns a workload's pod template after the edit.
func (e Edit) Template(before corev1.PodTemplateSpec) (corev1.PodTemplateSpec, error) {
	patched, err := e.Apply(encode(InTemplate(e.Object, before)), goTypeOf(e.Object))
	if err != nil {
		return before, err
	}
	var object struct {
		Spec struct {
			Template    corev1.PodTemplateSpec
			JobTemplate struct {
				Spec struct{ Template corev1.PodTemplateSpec }
			}
		}
	}
	err = json.Unmarshal(patched, &object)
	if e.Kind == "CronJob" {
		return object.Spec.JobTemplate.Spec.Template, err
	}
	return object.Spec.Template, err
}
