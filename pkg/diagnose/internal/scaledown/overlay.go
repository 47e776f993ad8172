package scaledown

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/nodepoolfile"
)

// Overlay is a view of the cluster with edits applied, which the simulator takes as input. It is a value: a changed copy shares every
// object that is not edited, so nothing is decoded again and the simulator reuses its cached data about each pod.
type Overlay struct {
	Cluster disruption.Cluster
	Known   placement.Known
	PDBs    []policyv1.PodDisruptionBudget
	// Rolled are the workloads whose pods got another spec.
	Rolled []change.Object

	origin *Cluster
	// podsOnUnreadNodes are the pods on nodes that were not read. addedPods are the simulated new replicas, which are also in
	// Known.Pending.
	podsOnUnreadNodes, addedPods []*corev1.Pod
	// podsByNamespace indexes the pods on Cluster.Nodes; nil until it is needed.
	podsByNamespace map[string][]*corev1.Pod
	// controller is Karpenter's Deployment, if it was edited.
	controller *appsv1.Deployment
	// autoscaler is Cluster Autoscaler, if its flags were edited.
	autoscaler *Autoscaler
	// otherEdits are the edits of objects that the simulator does not read.
	otherEdits []change.Edit
	// pdbsEdited is true if PDBs is a copy that Cluster.PDBs does not index yet.
	pdbsEdited bool
	// scalesUp is true if a forecast adds nodes to Cluster Autoscaler's groups.
	scalesUp bool
	// timersElapsed is set by [Overlay.AfterTimers].
	timersElapsed bool
}

// OverlayOf returns a copy of the simulator's view of c, to which edits can be applied with [Overlay.With].
func OverlayOf(c *Cluster) Overlay {
	if c.overlay == nil {
		c.overlay = &Overlay{Cluster: c.Karpenter, Known: c.PlacementInputs(), PDBs: c.PDBs, origin: c}
		for i := range c.Pods {
			if pod := &c.Pods[i]; pod.Spec.NodeName != "" && c.NodeNamed(pod.Spec.NodeName) == nil {
				c.overlay.podsOnUnreadNodes = append(c.overlay.podsOnUnreadNodes, pod)
			}
		}
	}
	return *c.overlay
}

// With returns a copy of o after the edits are applied and Kubernetes' controllers have reacted: pods follow their template if its rollout
// reaches them, and PodDisruptionBudgets are recomputed. Pods stay on their nodes, and new replicas are assumed to become ready.
func (o Overlay) With(edits []change.Edit) (Overlay, error) {
	podEdits := map[change.Object][]podEdit{} // by pod, or by the workload of the pods
	// Other overlays share these lists, so the first append must copy them.
	o.Rolled = slices.Clip(o.Rolled)
	o.otherEdits = slices.Clip(o.otherEdits)
	for _, e := range edits {
		var err error
		template, editsTemplate := podEditFromTemplate(e)
		flag := fix.AppendedArgument(e)
		switch replicas, scales := e.Replicas(); {
		case e.Kind == "Pod":
			podEdits[e.Object] = append(podEdits[e.Object], podEdit{Edit: e})
		case scales:
			o.scaleUp(e.Object, replicas)
		case e.Kind == hpaKind:
			err = o.editHPA(e)
		case (editsTemplate || flag != "") && !fix.ReachesPods(o.origin.allWorkloads()[e.Object], edits):
			continue // no rollout brings the changed template to the pods
		case flag != "":
			o.addAutoscalerFlag(e.Object, flag)
		case editsTemplate: // only its pods matter, so the workload need not have been read
			podEdits[e.Object] = append(podEdits[e.Object], podEdit{Edit: template, amounts: amountsOf(template)})
			if patchesSpec(template) {
				o.Rolled = append(o.Rolled, e.Object)
			}
			err = o.editKarpenterDeployment(e)
		case e.Kind == "NodePool":
			err = o.editPool(e)
		case e.Kind == "Node", e.Kind == "NodeClaim":
			err = o.editNode(e)
		case e.Kind == "PodDisruptionBudget":
			err = o.editPDB(e)
		default:
			o.otherEdits = append(o.otherEdits, e)
		}
		if err != nil {
			return o, fmt.Errorf("%s: %w", e.Object, err)
		}
	}
	err := errors.Join(o.editPods(podEdits), o.indexPDBs())
	return o, err
}

// patchedCopy returns a copy of an API object with the edit applied.
func patchedCopy[T any](object *T, e change.Edit) (*T, error) {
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

// PatchedNodePool returns a copy of the NodePool with the edit and the CRD's defaults applied.
func PatchedNodePool(pool *karpenter.NodePool, rules karpenter.Rules, e change.Edit) (karpenter.NodePool, error) {
	data := []byte(pool.Raw)
	err := error(nil)
	if len(data) == 0 {
		data, err = json.Marshal(pool)
	}
	if err == nil {
		data, err = e.Apply(data, nil)
	}
	if err != nil {
		return karpenter.NodePool{}, fmt.Errorf("%s: %w", e.Object, err)
	}
	return nodepoolfile.Defaulted(data, rules)
}

// editPool applies an edit to a NodePool. If the edit opens a future window in disruption budgets that never allowed a disruption reason,
// the simulation evaluates that pool's budgets at the start of the window.
func (o *Overlay) editPool(e change.Edit) error {
	if o.Cluster.Pools[e.Name] == nil {
		return snapshot.ErrNoTarget
	}
	original := o.Cluster.Pools[e.Name]
	pool, err := PatchedNodePool(original, o.Cluster.Rules, e)
	if err != nil {
		return err
	}
	o.SetPool(&pool)
	if at, opened := newlyOpenedBudgetWindow(original, &pool, o.Known.Now); opened {
		budgetsAt := map[string]time.Time{} // a copy, because other overlays share the map
		maps.Copy(budgetsAt, o.Known.BudgetsAt)
		budgetsAt[e.Name] = at
		o.Known.BudgetsAt = budgetsAt
	}
	return nil
}

// newlyOpenedBudgetWindow returns the start of a future window in which the edited NodePool's budgets allow a disruption reason that the
// original's never allowed. It returns false if there is none.
func newlyOpenedBudgetWindow(original, edited *karpenter.NodePool, now time.Time) (time.Time, bool) {
	for _, reason := range []karpenter.Reason{karpenter.Underutilized, karpenter.Empty, karpenter.Drifted} {
		at, _ := NextAllowedDisruption(edited, reason, 1, now)
		if !at.After(now) {
			continue
		}
		if _, allowedBefore := NextAllowedDisruption(original, reason, 1, now); allowedBefore == 0 {
			return at, true
		}
	}
	return time.Time{}, false
}

// Starts returns when the applied edits take full effect: the start of the last disruption budget window that they opened. It is
// zero if they take effect immediately.
func (o *Overlay) Starts() (last time.Time) {
	for _, at := range o.Known.BudgetsAt {
		if at.After(last) {
			last = at
		}
	}
	return last
}

// SetPool adds or replaces a NodePool.
func (o *Overlay) SetPool(pool *karpenter.NodePool) {
	o.Cluster.Pools = maps.Clone(o.Cluster.Pools)
	o.Cluster.Pools[pool.Name] = pool
}

// editNode patches a Node or NodeClaim, or marks the node for deletion if e deletes its NodeClaim. It returns snapshot.ErrNoTarget if no
// node matches.
func (o *Overlay) editNode(e change.Edit) error {
	err := snapshot.ErrNoTarget
	o.MapNodes(func(n *disruption.Node) *disruption.Node {
		edited := *n
		switch {
		case e.Type == change.TypeDelete:
			if e.Kind != "NodeClaim" || n.NodeClaim == nil || n.NodeClaim.Name != e.Name {
				return n
			}
			edited.Marked = true
			err = nil
		case e.Kind == "Node" && n.Node != nil && n.Node.Name == e.Name:
			edited.Node, err = patchedCopy(n.Node, e)
		case e.Kind == "NodeClaim" && n.NodeClaim != nil && n.NodeClaim.Name == e.Name:
			edited.NodeClaim, err = patchedCopy(n.NodeClaim, e)
		default:
			return n
		}
		return new(edited)
	})
	return err
}

// MapNodes replaces each node with the result of edit, which must return the node itself or a changed copy.
func (o *Overlay) MapNodes(edit func(*disruption.Node) *disruption.Node) {
	o.Cluster.Nodes = slices.Clone(o.Cluster.Nodes)
	o.podsByNamespace = nil
	for i, n := range o.Cluster.Nodes {
		o.Cluster.Nodes[i] = edit(n)
	}
}

// MapPods replaces each scheduled pod with the result of edit, which must return the pod itself, a changed copy, or nil to remove the pod.
func (o *Overlay) MapPods(edit func(*corev1.Pod) *corev1.Pod) {
	var pods []*corev1.Pod
	o.MapNodes(func(n *disruption.Node) *disruption.Node {
		pods = pods[:0]
		for _, pod := range n.Pods {
			pod = edit(pod)
			if pod != nil {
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

// Pods yields the pods that have not terminated, both scheduled and pending.
func (o *Overlay) Pods(yield func(*corev1.Pod) bool) {
	yieldActive := func(pods []*corev1.Pod) (more bool) {
		for _, pod := range pods {
			if facts.IsActivePod(pod) && !yield(pod) {
				return false
			}
		}
		return true
	}
	for _, n := range o.Cluster.Nodes {
		if !yieldActive(n.Pods) {
			return
		}
	}
	if yieldActive(o.podsOnUnreadNodes) {
		yieldActive(o.Known.Pending)
	}
}

// editKarpenterDeployment applies e if it targets Karpenter's Deployment, and reads Karpenter's settings from the result.
func (o *Overlay) editKarpenterDeployment(e change.Edit) (err error) {
	d, _ := o.origin.KarpenterDeployment()
	if d == nil || e.Kind != "Deployment" {
		return nil
	}
	if e.Namespace != d.Namespace || e.Name != d.Name {
		return nil
	}
	o.controller, err = patchedCopy(cmp.Or(o.controller, d), e)
	if err == nil {
		o.clusterWithEditedController().readKarpenterSettings(&o.Known)
	}
	return err
}

// addAutoscalerFlag adds a flag to the simulated settings of Cluster Autoscaler, if target is its Deployment.
func (o *Overlay) addAutoscalerFlag(target change.Object, flag string) {
	if w, _, _ := o.origin.autoscalerDeployment(); w != nil && w.Object == target {
		edited := *cmp.Or(o.autoscaler, o.origin.Autoscaler())
		edited.args = append(slices.Clip(edited.args), flag)
		edited.Settings = autoscaler.ParseArgs(edited.args, edited.Settings.Version)
		o.autoscaler = &edited
	}
}

// clusterWithEditedController returns a copy of the cluster that reads Karpenter's settings from its edited Deployment, if there is one.
func (o *Overlay) clusterWithEditedController() *Cluster {
	c := *o.origin
	if d := o.controller; d != nil {
		if container, ok := controllerContainer(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers); ok {
			c.karpenterControllers = []Controller{{Source: "api:deployments/" + d.Namespace + "/" + d.Name, Container: container}}
		}
	}
	return &c
}
