package drain

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ObstaclesText returns a clause that counts the pods that obstruct a drain, such as ", including 2 without a controller". It returns "" if
// there are none.
func ObstaclesText(p drain.Plan) string {
	var parts []string
	if len(p.Held) > 0 {
		parts = append(parts, fmt.Sprintf("%d blocked by PodDisruptionBudgets", len(p.Held)))
	}
	if len(p.Lost) > 0 {
		parts = append(parts, fmt.Sprintf("%d without a controller", len(p.Lost)))
	}
	if len(p.Emptied) > 0 {
		parts = append(parts, fmt.Sprintf("%d with an emptyDir", len(p.Emptied)))
	}
	if len(parts) == 0 {
		return ""
	}
	return ", including " + check.Join(parts)
}

// Evidence returns, for the first few pods of each kind that obstruct a drain, the field that causes it.
func Evidence(p drain.Plan) []report.Evidence {
	var out []report.Evidence
	for i, pod := range p.Lost {
		if i < scaledown.MaxNamed {
			out = append(out, scaledown.PodFieldEvidence(pod, "metadata.ownerReferences", controllerText(pod), "the pod is not recreated: a drain needs "+drain.Force))
		}
	}
	for i, pod := range p.Emptied {
		if i < scaledown.MaxNamed {
			out = append(out, scaledown.PodFieldEvidence(pod, "spec.volumes", "emptyDir "+check.JoinFirstFew(truncateAll(drain.EmptyDirs(pod))), "lost with the pod: a drain needs "+p.EmptyDirFlag))
		}
	}
	for i, h := range p.Held {
		if i < scaledown.MaxNamed {
			out = append(out, scaledown.PodFieldEvidence(h.Pod, "metadata.labels", check.Truncate(labelText(h.Pod.Labels), 200), "selected by "+check.JoinFirstFew(pdbNames(h.PDBs))+", so the eviction API rejects it"))
		}
	}
	for i, pod := range p.KeptDaemonSet {
		if i < 1 {
			out = append(out, scaledown.PodFieldEvidence(pod, "metadata.ownerReferences", controllerText(pod), fmt.Sprintf("%s of DaemonSets on the node: a drain needs %s", check.Plural(len(p.KeptDaemonSet), "pod"), drain.IgnoreDaemonSets)))
		}
	}
	return out
}

func controllerText(pod *corev1.Pod) string {
	if owner := scaledown.ControllerOf(pod); owner.Exists() {
		return owner.String()
	}
	return "(no controller)"
}

func labelText(labels map[string]string) string {
	if key, value, ok := scaledown.AppLabel(labels); ok {
		return key + "=" + value
	}
	return "(none)"
}

func truncateAll(texts []string) []string {
	for i := range texts {
		texts[i] = check.Truncate(texts[i], 70)
	}
	return texts
}

func pdbNames(pdbs []*policyv1.PodDisruptionBudget) []string {
	var out []string
	for _, pdb := range pdbs {
		out = append(out, pdb.Namespace+"/"+pdb.Name)
	}
	return out
}

func namesOf(pods []*corev1.Pod) []string {
	var out []string
	for _, p := range pods {
		out = append(out, p.Namespace+"/"+p.Name)
	}
	return out
}

// drainAdvice says what a drain of the node would do. If that is any harm, the action is a closer look.
func drainAdvice(n *Node) check.Remedy {
	result := drains.Of(n.Snap).Simulate(drains.Request{Nodes: []string{n.State.Name()}, At: n.At})
	advice := check.NoChange("To remove the node, drain it first.")
	if obstacles := result.Obstacles(); len(obstacles) > 0 {
		advice = check.Next("Do not drain the node yet. "+obstacles.String(), PlanCommand(n.State.Name()))
		advice.NoChange = true
	} else if result.PodsUnread || result.Has(report.DrainUnknown) {
		advice.Summary += " Whether all its pods can move is not known."
	}
	advice.Effect = effectOf(result.Plan)
	if n.PDBsErr != nil {
		advice.Effect += "; PodDisruptionBudgets were not checked"
	}
	advice.Cautions = result.Losses()
	return advice
}

// effectOf names the pods that the drain command evicts, and those that it leaves.
func effectOf(p drain.Plan) string {
	text := "evicts " + check.Plural(len(p.Evicted), "pod")
	if len(p.Evicted) > 0 {
		text += ": " + check.JoinFirstFew(namesOf(p.Evicted))
	}
	if kept := slices.Concat(p.KeptDaemonSet, p.KeptStatic); len(kept) > 0 {
		text += fmt.Sprintf("; leaves %d DaemonSet and %d static pods on the node: %s", len(p.KeptDaemonSet), len(p.KeptStatic), check.JoinFirstFew(namesOf(kept)))
	}
	return text
}
