package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// world is a variant of the cluster. A copy shares every object that is not edited, which lets the simulator reuse what it knows of
// each pod; an overlay of the snapshot would copy all pods for each edit, and leave the statuses as they were.
type world struct {
	cluster disruption.Cluster
	known   placement.Known
	pdbs    []policyv1.PodDisruptionBudget
	// rolled are the workloads whose pods got another spec.
	rolled []change.Object
}

// with returns the world after the edits, once the controllers have reacted. The pods of a workload stay on their nodes. They get a
// strategic patch of its template; a fix that changes its annotations edits the pods too.
func (w world) with(edits []change.Edit) (world, error) {
	pods, templates := map[change.Object]change.Edit{}, map[change.Object][]change.Edit{}
	var err error
	for _, e := range edits {
		switch e.Kind {
		case "NodePool":
			err = w.editPool(e)
		case "PodDisruptionBudget":
			err = w.editPDB(e)
		case "Node":
			err = w.editNode(e)
		case "Pod":
			pods[e.Object] = e
		case workload.Deployment.Kind, workload.StatefulSet.Kind:
			if e.Type == change.TypeStrategic {
				templates[e.Object], w.rolled = append(templates[e.Object], e), append(slices.Clip(w.rolled), e.Object)
			}
		}
		if err != nil {
			return w, fmt.Errorf("%s: %w", e.Object, err)
		}
	}
	if len(pods) > 0 {
		w.mapPods(func(pod *corev1.Pod) *corev1.Pod {
			if e, edited := pods[change.Pod(pod.Namespace, pod.Name)]; edited && err == nil {
				pod, err = patched(pod, e)
			}
			return pod
		})
	}
	if len(templates) > 0 && err == nil {
		err = w.editTemplates(templates)
	}
	return w, err
}

func (w *world) editTemplates(edits map[change.Object][]change.Edit) (err error) {
	w.mapPods(func(pod *corev1.Pod) *corev1.Pod {
		ref, _ := workload.Of(&pod.ObjectMeta)
		for _, e := range edits[facts.ObjectOf(ref)] {
			// A Deployment and a StatefulSet have their template at the same path.
			d := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: corev1.PodTemplateSpec{Spec: pod.Spec}}}
			d, failed := patched(d, e)
			rolled := *pod
			rolled.Spec, rolled.Status.ContainerStatuses = d.Spec.Template.Spec, nil // they have the old requests
			rolled.Status.Resources, rolled.Status.AllocatedResources = nil, nil
			pod, err = &rolled, cmp.Or(err, failed)
		}
		return pod
	})
	return err
}

func patched[T any](object *T, e change.Edit) (*T, error) {
	out := new(T)
	data, err := json.Marshal(object)
	if err == nil {
		data, err = e.Apply(data, out)
	}
	if err == nil {
		err = json.Unmarshal(data, out)
	}
	return out, err
}

func (w *world) editPool(e change.Edit) error {
	data, err := e.Apply(w.cluster.Pools[e.Name].Raw, nil)
	if err != nil {
		return err
	}
	pool, err := karpenter.DecodeNodePool(data)
	w.setPool(&pool)
	return err
}

func (w *world) setPool(pool *karpenter.NodePool) {
	w.cluster.Pools = maps.Clone(w.cluster.Pools)
	w.cluster.Pools[pool.Name] = pool
}

func (w *world) editNode(e change.Edit) (err error) {
	w.mapNodes(func(n *disruption.Node) *disruption.Node {
		if n.Node == nil || n.Node.Name != e.Name {
			return n
		}
		edited := *n
		edited.Node, err = patched(n.Node, e)
		return &edited
	})
	return err
}

func (w *world) mapNodes(edit func(*disruption.Node) *disruption.Node) {
	w.cluster.Nodes = slices.Clone(w.cluster.Nodes)
	for i, n := range w.cluster.Nodes {
		w.cluster.Nodes[i] = edit(n)
	}
}

// mapPods replaces each pod on a node by what edit returns: itself, a changed copy, or nil to remove it.
func (w *world) mapPods(edit func(*corev1.Pod) *corev1.Pod) {
	var pods []*corev1.Pod
	w.mapNodes(func(n *disruption.Node) *disruption.Node {
		pods = pods[:0]
		for _, pod := range n.Pods {
			if pod = edit(pod); pod != nil {
				pods = append(pods, pod)
			}
		}
		if slices.Equal(pods, n.Pods) {
			return n
		}
		edited := *n
		edited.Pods = slices.Clone(pods)
		return &edited
	})
}

// pods are all that have not ended.
func (w *world) pods(yield func(*corev1.Pod) bool) {
	for _, n := range w.cluster.Nodes {
		for _, pod := range n.Pods {
			if facts.Active(pod) && !yield(pod) {
				return
			}
		}
	}
	for _, pod := range w.known.Pending {
		if facts.Active(pod) && !yield(pod) {
			return
		}
	}
}

// pdbIndex is -1 where there is no such budget.
func (w *world) pdbIndex(namespace, name string) int {
	for i := range w.pdbs {
		if w.pdbs[i].Name == name && w.pdbs[i].Namespace == namespace {
			return i
		}
	}
	return -1
}

func (w *world) editPDB(e change.Edit) error {
	i := w.pdbIndex(e.Namespace, e.Name)
	switch {
	case e.Type == change.TypeCreate && i >= 0:
		return errors.New("it exists")
	case e.Type == change.TypeCreate:
		var pdb policyv1.PodDisruptionBudget
		if err := json.Unmarshal(e.Patch, &pdb); err != nil {
			return err
		}
		return w.putPDB(pdb)
	case i < 0:
		return errors.New("an earlier step deleted it")
	case e.Type == change.TypeDelete:
		return w.setPDBs(slices.Delete(slices.Clone(w.pdbs), i, i+1))
	}
	pdb, err := patched(&w.pdbs[i], e)
	if err != nil {
		return err
	}
	return w.putPDB(*pdb)
}

// putPDB stores a budget with the status that its controller would give it.
func (w *world) putPDB(pdb policyv1.PodDisruptionBudget) error {
	pods, err := w.selected(&pdb)
	if err != nil {
		return err
	}
	s := policyv1.PodDisruptionBudgetStatus{ExpectedPods: int32(len(pods))}
	for _, pod := range pods {
		unready := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue })
		if !unready && pod.Status.Phase != corev1.PodPending {
			s.CurrentHealthy++
		}
	}
	var n int
	switch spec := pdb.Spec; {
	case spec.MaxUnavailable != nil:
		n, err = intstr.GetScaledValueFromIntOrPercent(spec.MaxUnavailable, len(pods), true)
		n = max(0, len(pods)-n)
	case spec.MinAvailable != nil:
		n, err = intstr.GetScaledValueFromIntOrPercent(spec.MinAvailable, len(pods), true)
	}
	if err != nil {
		return err
	}
	s.DesiredHealthy = int32(n)
	s.DisruptionsAllowed = max(0, s.CurrentHealthy-s.DesiredHealthy)
	pdb.Status = s
	all := slices.Clone(w.pdbs)
	if i := w.pdbIndex(pdb.Namespace, pdb.Name); i >= 0 {
		all[i] = pdb
	} else {
		all = append(all, pdb)
	}
	return w.setPDBs(all)
}

func (w *world) setPDBs(all []policyv1.PodDisruptionBudget) (err error) {
	w.pdbs = all
	w.cluster.PDBs, err = disruption.NewPDBs(all)
	return err
}

func (w *world) selected(pdb *policyv1.PodDisruptionBudget) ([]*corev1.Pod, error) {
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	if err != nil {
		return nil, err
	}
	var out []*corev1.Pod
	for pod := range w.pods {
		if pod.Namespace == pdb.Namespace && selector.Matches(labels.Set(pod.Labels)) {
			out = append(out, pod)
		}
	}
	return out, nil
}
