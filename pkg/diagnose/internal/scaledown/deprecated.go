package scaledown

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Go callers can reach these methods through diagnose.Removal.

// InTemplate adds a patch of the pod's template to a remedy.
//
// Deprecated: Use the remedies of a report, which are checked.
func (c *Cluster) InTemplate(pod *corev1.Pod, spec any, r report.Remedy) report.Remedy {
	out := c.PatchTemplate(pod, spec, check.RemedyFromReport(r)).Output()
	out.Instead = r.Instead
	return out
}

// Annotate adds the edits of pod annotations to a remedy.
//
// Deprecated: Use the remedies of a report, which are checked.
func (c *Cluster) Annotate(all []PodAnnotation, r report.Remedy) report.Remedy {
	out := c.AnnotatePods(all, check.RemedyFromReport(r)).Output()
	out.Instead = r.Instead
	return out
}

// FitFixes returns the changes that would let a pod fit on another node.
//
// Deprecated: Use the remedies of a report, which are checked.
func (n *Node) FitFixes(pod placement.Pod) []report.Remedy {
	return check.Finding{Remedies: n.FitRemedies(pod)}.Output().Remedies
}

// OnlyFinalizer returns the finding for a Node object that a finalizer keeps after its instance is gone.
//
// Deprecated: Use the findings of a report.
func (n *Node) OnlyFinalizer(finalizer string) (report.Finding, bool) {
	f, ok := n.FinalizerFinding(finalizer)
	return f.Output(), ok
}

// Blocks returns the finding for a PodDisruptionBudget that allows no eviction of the pods.
//
// Deprecated: Use the findings of a report.
func (n *Node) Blocks(pdb *policyv1.PodDisruptionBudget, pods []string, besides string) report.Finding {
	return n.PDBFinding(pdb, pods, besides).Output()
}

// Aside stops recording missing data in the cluster's gap log until restore is called.
//
// Deprecated: Use NoteIn.
func (c *Cluster) Aside() (restore func()) {
	gaps := c.Gaps
	c.Gaps = &gap.Log{}
	return func() { c.Gaps = gaps }
}

// SetKarpenterVariable returns the steps that set an environment variable of Karpenter's controller, or nil.
//
// Deprecated: Use the remedies of a report, which are checked.
func (c *Cluster) SetKarpenterVariable(name, flag, value string) change.Steps {
	return c.setKarpenterVariable(name, flag, value, check.Remedy{}).Steps
}
