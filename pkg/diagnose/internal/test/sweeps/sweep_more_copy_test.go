package sweeps

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file copies the culprits of a recorded bundle for TestSweepMoreCulpritsKeepTheFix.

var listOfKind = map[string]string{
	"Pod": "pods", "Deployment": "deployments", "ReplicaSet": "replicasets", "StatefulSet": "statefulsets", "PodDisruptionBudget": "poddisruptionbudgets",
}

// clusterCopy is a bundle whose lists a test changes.
type clusterCopy struct {
	t     *testing.T
	files map[string]string
}

type jsonObject = *unstructured.Unstructured

func (m moreSweep) open(edit func(*clusterCopy)) *snapshot.Snapshot {
	c := &clusterCopy{t: m.t, files: maps.Clone(m.files)}
	edit(c)
	return snapshotOf(m.t, c.files)
}

// editList calls edit for each object of a list, and appends the objects that it returns.
func (c *clusterCopy) editList(list string, edit func(jsonObject) []jsonObject) {
	file := "cluster/" + list + ".json"
	var decoded map[string]any
	if kjson.Unmarshal([]byte(c.files[file]), &decoded) != nil { // the bundle lacks the list
		return
	}
	items, _ := decoded["items"].([]any)
	for _, item := range slices.Clone(items) {
		fields, _ := item.(map[string]any)
		for _, added := range edit(&unstructured.Unstructured{Object: fields}) {
			items = append(items, added.Object)
		}
	}
	decoded["items"] = items
	data, err := json.Marshal(decoded)
	if err != nil {
		c.t.Error(err)
	}
	c.files[file] = string(data)
}

func (c *clusterCopy) set(object jsonObject, value any, path ...string) {
	if err := unstructured.SetNestedField(object.Object, value, path...); err != nil {
		c.t.Error(err)
	}
}

// increment adds one to those of some counts that the object has.
func (c *clusterCopy) increment(object jsonObject, section string, fields ...string) {
	for _, field := range fields {
		if count, found, _ := unstructured.NestedInt64(object.Object, section, field); found {
			c.set(object, count+1, section, field)
		}
	}
}

func isNamed(object jsonObject, namespace, name string) bool {
	return object.GetNamespace() == namespace && object.GetName() == name
}

// renamedCopy returns a copy of an object whose name and UID have a suffix.
func renamedCopy(object jsonObject, suffix string) jsonObject {
	copied := object.DeepCopy()
	copied.SetName(object.GetName() + suffix)
	copied.SetUID(object.GetUID() + types.UID(suffix))
	return copied
}

// addRejectedPods adds more copies of a rejected pod than explain has places.
func (c *clusterCopy) addRejectedPods(rejected *corev1.Pod) {
	const count = 12
	c.editList("pods", func(pod jsonObject) (copies []jsonObject) {
		if !isNamed(pod, rejected.Namespace, rejected.Name) {
			return nil
		}
		for i := range count {
			copies = append(copies, renamedCopy(pod, fmt.Sprint("z", i)))
		}
		return copies
	})
}

// addReplica scales a Deployment up by a copy of one pod. A running pod gets a copy of its node, which has the same free room.
func (c *clusterCopy) addReplica(ref workload.Ref, culprit *corev1.Pod) {
	const suffix = "z"
	node := culprit.Spec.NodeName
	counts := []string{"replicas", "updatedReplicas"}
	if facts.PodReady(culprit) {
		counts = append(counts, "readyReplicas", "availableReplicas")
	}
	scale := func(name string) func(jsonObject) []jsonObject {
		return func(object jsonObject) []jsonObject {
			if isNamed(object, ref.Namespace, name) {
				c.increment(object, "spec", "replicas")
				c.increment(object, "status", counts...)
			}
			return nil
		}
	}
	c.editList("deployments", scale(ref.Name))
	c.editList("replicasets", scale(metav1.GetControllerOf(culprit).Name))
	runs := facts.IsActivePod(culprit)
	c.editList("pods", func(pod jsonObject) []jsonObject {
		if !isNamed(pod, culprit.Namespace, culprit.Name) {
			return nil
		}
		copied := renamedCopy(pod, suffix)
		if runs {
			c.set(copied, node+suffix, "spec", "nodeName")
		}
		return []jsonObject{copied}
	})
	c.editList("nodes", func(object jsonObject) []jsonObject {
		if !runs || object.GetName() != node {
			return nil
		}
		copied := renamedCopy(object, suffix)
		c.set(copied, node+suffix, "metadata", "labels", corev1.LabelHostname)
		return []jsonObject{copied}
	})
}

// podsOfCulprit returns the pods that a PDB selects, or that a workload or pod stands for.
func podsOfCulprit(s *snapshot.Snapshot, culprit change.Object) (pods []*corev1.Pod) {
	selector := labels.Nothing()
	if pdb := facts.FindNamed(s.PodDisruptionBudgets, culprit.Namespace, culprit.Name); pdb != nil && culprit.Kind == "PodDisruptionBudget" {
		if parsed, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector); err == nil {
			selector = parsed
		}
	}
	all, _ := s.Pods()
	for i := range all {
		pod := &all[i]
		owner := workload.SubjectOf(&pod.ObjectMeta)
		isNamedPod := culprit.Kind == "Pod" && pod.Name == culprit.Name
		isOwned := owner.Kind == culprit.Kind && owner.Name == culprit.Name
		if pod.Namespace == culprit.Namespace && (isNamedPod || isOwned || selector.Matches(labels.Set(pod.Labels))) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// addToOtherNamespace copies a culprit, its pods and their controllers. The pods stay on their nodes, and request nothing, so that the
// same nodes can go.
func (c *clusterCopy) addToOtherNamespace(culprit change.Object, pods []*corev1.Pod) {
	const suffix = "-more"
	wanted := map[string]bool{culprit.Kind + "/" + culprit.Name: true}
	for _, pod := range pods {
		owner := workload.SubjectOf(&pod.ObjectMeta)
		wanted["Pod/"+pod.Name] = true
		wanted[owner.Kind+"/"+owner.Name] = true
		if controller := metav1.GetControllerOf(pod); controller != nil {
			wanted[controller.Kind+"/"+controller.Name] = true
		}
	}
	for kind, list := range listOfKind {
		c.editList(list, func(object jsonObject) []jsonObject {
			if object.GetNamespace() != culprit.Namespace || !wanted[kind+"/"+object.GetName()] {
				return nil
			}
			copied := renamedCopy(object, suffix)
			copied.SetName(object.GetName())
			copied.SetNamespace(culprit.Namespace + suffix)
			owners := copied.GetOwnerReferences()
			for i := range owners {
				owners[i].UID += suffix
			}
			copied.SetOwnerReferences(owners)
			dropDemands(copied.Object)
			return []jsonObject{copied}
		})
	}
}

// dropDemands removes what the pods of an object need of a node.
func dropDemands(value any) {
	switch value := value.(type) {
	case map[string]any:
		for _, field := range []string{"resources", "allocatedResources", "ports", "persistentVolumeClaim", "volumeClaimTemplates"} {
			delete(value, field)
		}
		for _, child := range value {
			dropDemands(child)
		}
	case []any:
		for _, child := range value {
			dropDemands(child)
		}
	}
}
