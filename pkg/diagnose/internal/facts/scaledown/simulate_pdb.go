package scaledown

import (
	"cmp"
	"encoding/json"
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
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func (c *Cluster) pdbIndex(o change.Object) int {
	for i := range c.PDBs {
		if c.PDBs[i].Name == o.Name && c.PDBs[i].Namespace == o.Namespace {
			return i
		}
	}
	return -1
}

// editPDB gives a PodDisruptionBudget whose numbers change the status that its controller would.
func (c *Cluster) editPDB(e change.Edit) error {
	i := c.pdbIndex(e.Object)
	switch {
	case e.Type == change.TypeCreate && i < 0:
		var pdb policyv1.PodDisruptionBudget
		err := json.Unmarshal(e.Patch, &pdb)
		pdb.Namespace, pdb.Name = e.Namespace, e.Name
		c.recount(&pdb, 0)
		c.PDBs = append(c.PDBs, pdb)
		return err
	case i < 0:
		return snapshot.ErrNoTarget
	case e.Type == change.TypeDelete:
		c.PDBs = slices.Delete(c.PDBs, i, i+1)
		return nil
	}
	pdb, err := patched(&c.PDBs[i], e)
	if was := c.PDBs[i].Spec; pdb.Spec.MinAvailable.String() != was.MinAvailable.String() || pdb.Spec.MaxUnavailable.String() != was.MaxUnavailable.String() {
		c.recount(pdb, 0)
	}
	c.PDBs[i] = *pdb
	return err
}

// scale counts the new replicas of a workload as healthy, and as pods that need a node.
func (c *Cluster) scale(e change.Edit) {
	var patch struct{ Spec struct{ Replicas int32 } }
	if json.Unmarshal(e.Patch, &patch) != nil {
		return
	}
	var pods []*corev1.Pod
	for i := range c.Pods {
		if pod := &c.Pods[i]; pod.Namespace == e.Namespace && facts.Active(pod) {
			if w, _ := c.base.workloadOf(pod); w.Object == e.Object {
				pods = append(pods, pod)
			}
		}
	}
	if len(pods) == 0 {
		return
	}
	for _, pdb := range c.base.Matching.Matching(pods[0]) {
		if i := c.pdbIndex(PDBObject(pdb)); i >= 0 {
			c.recount(&c.PDBs[i], patch.Spec.Replicas)
		}
	}
	const mostAdded = 10 // a fix adds one, unless the status is of other pods than those that were read
	for i := range min(int(patch.Spec.Replicas)-len(pods), mostAdded) {
		pod := *pods[0]
		pod.Name, pod.UID = fmt.Sprintf("%s-new-%d", e.Name, i+1), ""
		pod.Spec.NodeName, pod.Spec.Volumes, pod.Status = "", nil, corev1.PodStatus{Phase: corev1.PodPending}
		c.added = append(slices.Clip(c.added), &pod)
	}
}

// recount computes the status of a PodDisruptionBudget, with at least so many replicas.
func (c *Cluster) recount(pdb *policyv1.PodDisruptionBudget, replicas int32) {
	expected, healthy, scalable := pdb.Status.ExpectedPods, pdb.Status.CurrentHealthy, true
	if expected == 0 || syncFailed(pdb) != nil {
		expected, healthy, scalable = c.countSelected(pdb)
	}
	if replicas > expected {
		expected, healthy = replicas, healthy+replicas-expected
	}
	pdb.Status = statusOf(pdb, expected, healthy, scalable)
}

// countSelected counts the pods of a PodDisruptionBudget. scalable is false if the controller of one has no scale.
func (c *Cluster) countSelected(pdb *policyv1.PodDisruptionBudget) (expected, healthy int32, scalable bool) {
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	if err != nil {
		return 0, 0, false
	}
	scalable = true
	for i := range c.Pods {
		if p := &c.Pods[i]; p.Namespace == pdb.Namespace && facts.Active(p) && selector.Matches(labels.Set(p.Labels)) {
			expected++
			scalable = scalable && hasScale(p)
			if HasReady(p, corev1.ConditionTrue) {
				healthy++
			}
		}
	}
	return expected, healthy, scalable
}

// statusOf is what the disruption controller writes (Kubernetes 1.37, pkg/controller/disruption).
// It allows nothing where it needs a number of replicas and has none.
func statusOf(pdb *policyv1.PodDisruptionBudget, expected, healthy int32, scalable bool) policyv1.PodDisruptionBudgetStatus {
	status := policyv1.PodDisruptionBudgetStatus{ObservedGeneration: max(1, pdb.Generation), ExpectedPods: expected, CurrentHealthy: healthy}
	value := cmp.Or(pdb.Spec.MaxUnavailable, pdb.Spec.MinAvailable)
	n, err := intstr.GetScaledValueFromIntOrPercent(value, int(expected), true)
	if err != nil || expected <= 0 || !scalable && (pdb.Spec.MaxUnavailable != nil || value.Type == intstr.String) {
		return status
	}
	status.DesiredHealthy = int32(min(max(n, 0), math.MaxInt32))
	if pdb.Spec.MaxUnavailable != nil {
		status.DesiredHealthy = max(0, expected-status.DesiredHealthy)
	}
	status.DisruptionsAllowed = max(0, healthy-status.DesiredHealthy)
	return status
}
