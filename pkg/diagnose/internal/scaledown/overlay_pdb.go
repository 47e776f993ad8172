package scaledown

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PDB returns the PodDisruptionBudget with the namespace and name, or nil.
func (o *Overlay) PDB(namespace, name string) *policyv1.PodDisruptionBudget {
	for i := range o.PDBs {
		if o.PDBs[i].Name == name && o.PDBs[i].Namespace == namespace {
			return &o.PDBs[i]
		}
	}
	return nil
}

// editPDB creates, deletes or patches a PodDisruptionBudget in the overlay, and recomputes its status if minAvailable or maxUnavailable
// changes.
func (o *Overlay) editPDB(e change.Edit) error {
	original := o.PDB(e.Namespace, e.Name)
	switch {
	case e.Type == change.TypeCreate && original != nil:
		return errors.New("it exists")
	case e.Type == change.TypeCreate:
		var pdb policyv1.PodDisruptionBudget
		if err := json.Unmarshal(e.Patch, &pdb); err != nil {
			return err
		}
		pdb.Namespace = e.Namespace
		pdb.Name = e.Name
		return o.PutPDB(pdb)
	case original == nil:
		return snapshot.ErrNoTarget
	case e.Type == change.TypeDelete:
		o.copyPDBsOnWrite()
		o.PDBs = slices.DeleteFunc(o.PDBs, func(pdb policyv1.PodDisruptionBudget) bool { return pdb.Name == e.Name && pdb.Namespace == e.Namespace })
		return nil
	}
	pdb, err := patchedCopy(original, e)
	if err != nil {
		return err
	}
	if pdb.Spec.MinAvailable.String() != original.Spec.MinAvailable.String() || pdb.Spec.MaxUnavailable.String() != original.Spec.MaxUnavailable.String() {
		o.updatePDBStatus(pdb, 0)
	}
	o.storePDB(*pdb)
	return nil
}

// PutPDB adds or replaces a PodDisruptionBudget, with a status that counts the overlay's pods.
func (o *Overlay) PutPDB(pdb policyv1.PodDisruptionBudget) error {
	if value := cmp.Or(pdb.Spec.MaxUnavailable, pdb.Spec.MinAvailable); value != nil {
		// The call only validates that value is a number or a percentage.
		if _, err := intstr.GetScaledValueFromIntOrPercent(value, 1, true); err != nil {
			return err
		}
	}
	pdb.Status = policyv1.PodDisruptionBudgetStatus{}
	o.updatePDBStatus(&pdb, 0)
	o.storePDB(pdb)
	return o.indexPDBs()
}

// copyPDBsOnWrite clones o.PDBs before its first change since it was indexed, because other copies of the Overlay share the slice.
func (o *Overlay) copyPDBsOnWrite() {
	if !o.pdbsEdited {
		o.PDBs = slices.Clone(o.PDBs)
		o.pdbsEdited = true
	}
}

// storePDB adds or replaces a PodDisruptionBudget in o.PDBs, without updating its status or the simulator's index.
func (o *Overlay) storePDB(pdb policyv1.PodDisruptionBudget) {
	o.copyPDBsOnWrite()
	if stored := o.PDB(pdb.Namespace, pdb.Name); stored != nil {
		*stored = pdb
	} else {
		o.PDBs = append(o.PDBs, pdb)
	}
}

// indexPDBs rebuilds the simulator's index of PodDisruptionBudgets if any were edited.
func (o *Overlay) indexPDBs() (err error) {
	isIndexed := o.origin.PDBsErr == nil || len(o.origin.Matching) > 0 // a partial list is indexed too
	if o.pdbsEdited && isIndexed {
		o.Cluster.PDBs, err = disruption.NewPDBs(o.PDBs)
	}
	o.pdbsEdited = false
	return err
}

// editHPA simulates an edit of a HorizontalPodAutoscaler: if the edit raises minReplicas, it scales the target workload up to that number.
func (o *Overlay) editHPA(e change.Edit) error {
	original := o.origin.findHPA(e.Object)
	if original == nil {
		return snapshot.ErrNoTarget
	}
	hpa, err := patchedCopy(original, e)
	if err != nil || hpa.Spec.MinReplicas == nil {
		return err
	}
	if minReplicas := hpa.Spec.MinReplicas; original.Spec.MinReplicas == nil || *minReplicas > *original.Spec.MinReplicas {
		target := hpa.Spec.ScaleTargetRef
		o.scaleUp(change.Object{Kind: target.Kind, Namespace: e.Namespace, Name: target.Name}, int64(*minReplicas))
	}
	return nil
}

// scaleUp simulates scaling a workload up: it adds the new replicas as pending pods, and counts them as healthy in their
// PodDisruptionBudgets.
func (o *Overlay) scaleUp(target change.Object, to int64) {
	replicas := int32(min(to, math.MaxInt32))
	pods := o.podsOfWorkload(target)
	if len(pods) == 0 {
		return
	}
	for _, matching := range o.Cluster.PDBs.Matching(pods[0]) {
		o.copyPDBsOnWrite()
		if pdb := o.PDB(matching.Namespace, matching.Name); pdb != nil {
			o.updatePDBStatus(pdb, replicas)
		}
	}
	const maxAdded = 10 // a fix adds one replica, unless the PDB's status counts pods that were not read
	for range min(int(replicas)-len(pods), maxAdded) {
		pod := *pods[0]
		pod.Name = fmt.Sprintf("%s-new-%d", target.Name, len(o.addedPods)+1)
		pod.UID = ""
		pod.Spec.NodeName = ""
		pod.Spec.Volumes = nil
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
		o.addedPods = append(slices.Clip(o.addedPods), &pod)
		o.Known.Pending = append(slices.Clip(o.Known.Pending), &pod)
	}
}

// podsOfWorkload returns the active pods of the target workload, both scheduled and pending.
func (o *Overlay) podsOfWorkload(target change.Object) (pods []*corev1.Pod) {
	for _, pod := range o.podsInNamespace(target.Namespace) {
		if w, _ := o.origin.workloadOf(pod); w.Kind == target.Kind && w.Name == target.Name {
			pods = append(pods, pod)
		}
	}
	return pods
}

// podsInNamespace returns the pods in a namespace that have not terminated, both scheduled and pending.
func (o *Overlay) podsInNamespace(namespace string) []*corev1.Pod {
	if o.podsByNamespace == nil {
		o.podsByNamespace = map[string][]*corev1.Pod{}
		for _, n := range o.Cluster.Nodes {
			for _, pod := range n.Pods {
				o.podsByNamespace[pod.Namespace] = append(o.podsByNamespace[pod.Namespace], pod)
			}
		}
	}
	return slices.DeleteFunc(slices.Concat(o.podsByNamespace[namespace], o.podsOnUnreadNodes, o.Known.Pending), func(pod *corev1.Pod) bool {
		return pod.Namespace != namespace || !facts.IsActivePod(pod)
	})
}

// updatePDBStatus recomputes pdb.Status. If replicas exceeds the expected pods, the additional ones count as healthy.
func (o *Overlay) updatePDBStatus(pdb *policyv1.PodDisruptionBudget, replicas int32) {
	expected := pdb.Status.ExpectedPods
	healthy := pdb.Status.CurrentHealthy
	scalable := true
	// Count the pods only if the disruption controller has left no usable counts in the status.
	if expected == 0 || facts.SyncFailedCondition(pdb) != nil {
		expected, healthy, scalable = o.countSelected(pdb)
	}
	if replicas > expected {
		healthy = healthy + replicas - expected
		expected = replicas
	}
	pdb.Status = facts.PDBStatus(pdb, expected, healthy, scalable)
}

// Selected returns the active pods that match a PodDisruptionBudget's selector.
func (o *Overlay) Selected(pdb *policyv1.PodDisruptionBudget) (pods []*corev1.Pod) {
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	if err != nil {
		return nil
	}
	for _, pod := range o.podsInNamespace(pdb.Namespace) {
		if selector.Matches(labels.Set(pod.Labels)) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// countSelected counts the pods that a PodDisruptionBudget selects, and how many of them are healthy. scalable is false if any of them
// lacks a controller with a scale subresource.
func (o *Overlay) countSelected(pdb *policyv1.PodDisruptionBudget) (expected, healthy int32, scalable bool) {
	scalable = true
	for _, pod := range o.Selected(pdb) {
		expected++
		scalable = scalable && facts.HasScalableController(pod)
		if o.isHealthy(pod) {
			healthy++
		}
	}
	return expected, healthy, scalable
}

// isHealthy reports whether a pod counts as healthy for a PodDisruptionBudget. The pods that a simulation creates have no conditions.
func (o *Overlay) isHealthy(pod *corev1.Pod) bool {
	simulated := len(pod.Status.Conditions) == 0 && pod.Status.Phase == corev1.PodRunning
	return HasReadyStatus(pod, corev1.ConditionTrue) || simulated || slices.Contains(o.addedPods, pod)
}

// IsAddedReplica reports whether a pod exists only because an edit has raised its workload's replicas.
func (o *Overlay) IsAddedReplica(pod *corev1.Pod) bool {
	return slices.ContainsFunc(o.addedPods, func(added *corev1.Pod) bool { return added.Namespace == pod.Namespace && added.Name == pod.Name })
}
