package scaledown

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// After returns the cluster as it would be once the edits are applied and Kubernetes' controllers have reacted:
// pods follow their template, PodDisruptionBudgets are counted again, and outdated events are gone.
// The pods stay on their nodes, and new replicas are taken to become ready.
//
// The result shares every object that is not edited, so that nothing is decoded again. Edited pods are in Nodes, not in Pods.
func (c *Cluster) After(edits []change.Edit) (*Cluster, error) {
	after := *c
	after.Gaps, after.base, after.nodes = &gap.Log{}, c, map[*disruption.Node]*Node{}
	after.planner, after.settlement, after.topology, after.bars = nil, nil, nil, 0
	after.groups = nil
	after.Nodes, after.PDBs, after.Karpenter.Pools = slices.Clone(c.Nodes), slices.Clone(c.PDBs), maps.Clone(c.Karpenter.Pools)
	after.Karpenter.Nodes = after.Nodes

	ofPods := map[change.Object][]change.Edit{} // by pod, or by the workload of the pods
	for _, e := range edits {
		var err error
		template, ofTemplate := templateEdit(e)
		switch {
		case e.Kind == "Pod":
			ofPods[e.Object] = append(ofPods[e.Object], e)
		case e.Subresource == "scale":
			after.scale(e)
		case ofTemplate: // only its pods matter, so the workload need not have been read
			ofPods[e.Object] = append(ofPods[e.Object], template)
			err = after.editController(e)
		case e.Kind == "NodePool":
			err = after.editPool(e)
		case e.Kind == "Node", e.Kind == "NodeClaim":
			err = after.editNode(e)
		case e.Kind == "PodDisruptionBudget":
			err = after.editPDB(e)
		default:
			after.Snap, err = after.Snap.With(e)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Object, err)
		}
		after.rescheduled = after.rescheduled || e.Type == change.TypeStrategic || e.Kind == "NodePool"
	}
	err := after.editPods(ofPods)
	if err == nil && c.PDBsErr == nil {
		after.Matching, err = disruption.NewPDBs(after.PDBs)
		after.Karpenter.PDBs = after.Matching
	}
	return &after, err
}

// outdated reports whether an event is Karpenter's report of a blocker, which the objects of a variant show again if it remains, or
// a scheduling result that the edits can change.
func (c *Cluster) outdated(e *corev1.Event) bool {
	return c.base != nil && e.Reason == "DisruptionBlocked" || c.rescheduled && e.Reason == "Unconsolidatable"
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

// Patched is a NodePool after an edit.
func Patched(pool *karpenter.NodePool, e change.Edit) (karpenter.NodePool, error) {
	data, err := []byte(pool.Raw), error(nil)
	if len(data) == 0 {
		data, err = json.Marshal(pool)
	}
	if err == nil {
		data, err = e.Apply(data, nil)
	}
	if err != nil {
		return karpenter.NodePool{}, fmt.Errorf("%s: %w", e.Object, err)
	}
	return karpenter.DecodeNodePool(data)
}

func (c *Cluster) editPool(e change.Edit) error {
	if c.Karpenter.Pools[e.Name] == nil {
		return snapshot.ErrNoTarget
	}
	pool, err := Patched(c.Karpenter.Pools[e.Name], e)
	c.Karpenter.Pools[e.Name] = &pool
	return err
}

func (c *Cluster) editNode(e change.Edit) (err error) {
	for i, n := range c.Nodes {
		edited := *n
		switch {
		case e.Kind == "Node" && n.Node != nil && n.Node.Name == e.Name:
			edited.Node, err = patched(n.Node, e)
		case e.Kind == "NodeClaim" && n.NodeClaim != nil && n.NodeClaim.Name == e.Name:
			edited.NodeClaim, err = patched(n.NodeClaim, e)
		default:
			continue
		}
		c.Nodes[i] = &edited
		return err
	}
	return snapshot.ErrNoTarget
}

// editController takes Karpenter's settings from its edited Deployment.
func (c *Cluster) editController(e change.Edit) error {
	d, _ := c.KarpenterDeployment()
	if d == nil || e.Kind != "Deployment" || e.Namespace != d.Namespace || e.Name != d.Name {
		return nil
	}
	d, err := patched(d, e)
	if container, ok := controllerContainer(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers); ok {
		c.karpenters = []Controller{{Source: "api:deployments/" + d.Namespace + "/" + d.Name, Container: container}}
	}
	return err
}

// templateEdit is what a patch of a workload's template does to each of its pods, which have the same shape.
func templateEdit(e change.Edit) (change.Edit, bool) {
	var patch struct {
		Spec struct{ Template json.RawMessage }
	}
	if e.APIVersion != "apps/v1" || json.Unmarshal(e.Patch, &patch) != nil || patch.Spec.Template == nil {
		return e, false
	}
	e.Patch = patch.Spec.Template
	return e, true
}

// editPods applies the edits of pods and of their workloads' templates to copies of the pods.
func (c *Cluster) editPods(edits map[change.Object][]change.Edit) (err error) {
	namespaces := map[string]bool{}
	for target := range edits {
		namespaces[target.Namespace] = true
	}
	for i, n := range c.Nodes {
		for k, pod := range n.Pods {
			if !namespaces[pod.Namespace] {
				continue
			}
			name := change.Pod(pod.Namespace, pod.Name)
			w, _ := c.base.workloadOf(pod)
			for _, e := range slices.Concat(edits[name], edits[w.Object]) {
				if pod, err = patched(pod, e); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
			if delete(edits, name); pod == n.Pods[k] {
				continue
			}
			if c.Nodes[i] == n {
				edited := *n
				edited.Pods, c.Nodes[i] = slices.Clone(n.Pods), &edited
			}
			c.Nodes[i].Pods[k] = pod
		}
	}
	for target := range edits {
		if target.Kind == "Pod" {
			return fmt.Errorf("a pod to change: %w", snapshot.ErrNoTarget)
		}
	}
	return nil
}
