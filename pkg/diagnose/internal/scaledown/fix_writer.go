package scaledown

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// RedirectToSource returns r with each command that Helm, GitOps or an operator would revert replaced by a manual edit of the object's
// source, and with a warning that names the managing tool.
func RedirectToSource(c *Cluster, r check.Remedy) check.Remedy {
	r.Steps = slices.Clone(r.Steps)
	for i, step := range r.Steps {
		if len(step.Edits) == 0 || step.Edits[0].Type == change.TypeCreate {
			continue
		}
		target := step.Edits[0].Object
		if m := c.managerOf(target); m.Known() {
			manualEdit := change.Steps{step}.InSource().In(m.EditedIn(target.String()))
			r.Steps[i] = manualEdit.UndoneBy(step.Undo.Manual())[0]
			r.Cautions = r.Cautions.And(m.Redirect(target.String()))
		}
	}
	return r
}

// managerOf returns the tool that manages an object, such as Helm, GitOps or an operator. It supports the kinds that scale-down fixes edit,
// except pods: see [Cluster.AnnotatePods].
func (c *Cluster) managerOf(o change.Object) facts.Manager {
	switch o.Kind {
	case "NodePool":
		if pool := c.Karpenter.Pools[o.Name]; pool != nil && !c.Stated(o.Name) { // skip a NodePool from the user's own file
			return facts.ManagerOf(&pool.ObjectMeta, nil)
		}
	case "PodDisruptionBudget":
		if pdb := BaseOverlay(c).PDB(o.Namespace, o.Name); pdb != nil {
			return facts.ManagerOf(&pdb.ObjectMeta, nil)
		}
	case hpaKind:
		if hpa := c.findHPA(o); hpa != nil {
			return facts.ManagerOf(&hpa.ObjectMeta, nil)
		}
	case workload.Deployment.Kind, workload.StatefulSet.Kind, workload.DaemonSet.Kind:
		var meta *metav1.ObjectMeta
		if w := c.allWorkloads()[o]; w != nil {
			meta = w.Meta
		}
		firstPod := cmp.Or(c.replicasOf(o)...) // nil if the workload has no pods
		return facts.ManagerOf(meta, firstPod)
	}
	return facts.Manager{}
}
