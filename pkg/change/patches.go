package change

import (
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
)

// MergePatch applies a JSON merge patch. The patch is any value with a JSON form, see [Field].
func MergePatch(o Object, patch any) Steps { return patchOf(TypeMerge, o, patch) }

// JSONPatch applies JSON patch operations. Guard an index into a list with a "test" operation.
func JSONPatch(o Object, ops ...Op) Steps { return patchOf(TypeJSON, o, ops) }

// StrategicPatch applies a strategic merge patch, which only built-in kinds accept.
func StrategicPatch(o Object, patch any) Steps { return patchOf(TypeStrategic, o, patch) }

func patchOf(t Type, o Object, patch any) Steps {
	e := Edit{Object: o, Type: t, Patch: encode(patch)}
	var args []string
	if t != TypeStrategic {
		args = append(args, "--type="+string(t))
	}
	return kubectlOn(Modifies, "patch", o, append(args, "-p", string(e.Patch))...).Making(Modifies, e)
}

// withMergeEdit declares that the last command has the effect of a merge patch.
func (s Steps) withMergeEdit(o Object, patch any) Steps {
	return s.Making(Modifies, Edit{Object: o, Type: TypeMerge, Patch: encode(patch)})
}

// Annotate sets an annotation.
func Annotate(o Object, key, value string) Steps {
	return kubectlOn(Modifies, "annotate --overwrite", o, key+"="+value).withMergeEdit(o, Field(value, "metadata", "annotations", key))
}

// RemoveAnnotation removes an annotation.
func RemoveAnnotation(o Object, key string) Steps {
	return kubectlOn(Modifies, "annotate", o, key+"-").withMergeEdit(o, Field(nil, "metadata", "annotations", key))
}

// AnnotatePods sets an annotation on several pods with one command. An empty value removes it.
func AnnotatePods(namespace string, names []string, key, value string) Steps {
	args := []string{"annotate", "pod"}
	word := key + "-"
	var field any
	if value != "" {
		args = []string{"annotate", "--overwrite", "pod"}
		word = key + "=" + value
		field = value
	}
	edits := make([]Edit, len(names))
	for i, name := range names {
		edits[i] = Edit{Object: Pod(namespace, name), Type: TypeMerge, Patch: encode(Field(field, "metadata", "annotations", key))}
	}
	return Kubectl(Modifies, namespace, slices.Concat(args, names, []string{word})...).Making(Modifies, edits...)
}

// Label sets labels.
func Label(o Object, labels map[string]string) Steps {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, key+"="+labels[key])
	}
	return kubectlOn(Modifies, "label --overwrite", o, pairs...).withMergeEdit(o, Field(labels, "metadata", "labels"))
}

// RemoveFinalizers completes an object's deletion without its controller's cleanup.
func RemoveFinalizers(o Object) Steps {
	steps := MergePatch(o, Field(nil, "metadata", "finalizers"))
	return steps.Making(Deletes, steps.Edits()...).Irreversible("The object is deleted at once, so its finalizers cannot be restored.")
}

// Cordon marks a node unschedulable.
func Cordon(node string) Steps {
	return Kubectl(Modifies, "", "cordon", node).withMergeEdit(Node(node), Field(true, "spec", "unschedulable"))
}

// Uncordon marks a node schedulable.
func Uncordon(node string) Steps {
	return Kubectl(Modifies, "", "uncordon", node).withMergeEdit(Node(node), Field(nil, "spec", "unschedulable"))
}

// Taint adds a taint to a node.
func Taint(node *corev1.Node, taint corev1.Taint) Steps {
	undo := taintCommand(node.Name, node.Spec.Taints, taint.Key+":"+string(taint.Effect)+"-")
	return taintCommand(node.Name, append(slices.Clone(node.Spec.Taints), taint), taint.ToString()).UndoneBy(undo)
}

// taintCommand returns a "kubectl taint" step that leaves the node with the taints in result. A patch would replace the whole list,
// including taints that controllers have set since.
func taintCommand(node string, result []corev1.Taint, args ...string) Steps {
	return Kubectl(Modifies, "", append([]string{"taint", "nodes", node}, args...)...).withMergeEdit(Node(node), Field(result, "spec", "taints"))
}

// RemoveTaint removes a node's taints with a key, and with the effect if one is given.
func RemoveTaint(node *corev1.Node, key string, effect corev1.TaintEffect) Steps {
	var removed []string
	left := slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(t corev1.Taint) bool {
		matches := t.Key == key && (effect == "" || t.Effect == effect)
		if matches {
			removed = append(removed, t.ToString())
		}
		return matches
	})
	if effect != "" {
		key += ":" + string(effect)
	}
	steps := taintCommand(node.Name, left, key+"-")
	if len(removed) == 0 {
		return steps
	}
	return steps.UndoneBy(taintCommand(node.Name, node.Spec.Taints, removed...))
}

// Scale sets the replicas of a workload.
func Scale(o Object, replicas int64) Steps {
	return kubectlOn(Modifies, "scale", o, "--replicas="+strconv.FormatInt(replicas, 10)).
		Making(Modifies, Edit{Object: o, Subresource: "scale", Type: TypeMerge, Patch: encode(Field(replicas, "spec", "replicas"))})
}

// Resume continues the rollout of a paused Deployment.
func Resume(o Object) Steps {
	return Rollout("resume", o).withMergeEdit(o, Field(nil, "spec", "paused"))
}

// Delete deletes an object.
func Delete(o Object) Steps {
	return kubectlOn(Deletes, "delete", o).Making(Deletes, Edit{Object: o, Type: TypeDelete})
}

// Creation is the edit that creates an object. Pass it to [Steps.Making] of the command that does so.
func Creation(o Object, object any) Edit {
	return Edit{Object: o, Type: TypeCreate, Patch: encode(object)}
}

// KubeletConfig sets fields of a node's kubelet configuration. No command does that on every distribution.
func KubeletConfig(node string, fields any) Steps {
	return Steps{{Effect: Modifies, Edits: []Edit{{Object: Kubelet(node), Type: TypeMerge, Patch: encode(fields)}}}}
}
