package drain

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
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
			out = append(out, scaledown.PodFieldEvidence(pod, "spec.volumes", "emptyDir "+scaledown.JoinFirstFew(truncateAll(drain.EmptyDirs(pod))), "lost with the pod: a drain needs "+p.EmptyDirFlag))
		}
	}
	for i, h := range p.Held {
		if i < scaledown.MaxNamed {
			out = append(out, scaledown.PodFieldEvidence(h.Pod, "metadata.labels", check.Truncate(labelText(h.Pod.Labels), 200), "selected by "+scaledown.JoinFirstFew(pdbNames(h.PDBs))+", so the eviction API rejects it"))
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

// Effect describes what the drain command does with the node's pods: which it evicts, leaves, waits for or fails on.
func (n *Node) Effect(p drain.Plan) string {
	text := fmt.Sprintf("evicts %s", check.Plural(len(p.Evicted), "pod"))
	if len(p.Evicted) > 0 {
		text += ": " + scaledown.JoinFirstFew(namesOf(p.Evicted))
	}
	if kept := append(append([]*corev1.Pod{}, p.KeptDaemonSet...), p.KeptStatic...); len(kept) > 0 {
		text += fmt.Sprintf("; leaves %d DaemonSet and %d static pods on the node: %s", len(p.KeptDaemonSet), len(p.KeptStatic), scaledown.JoinFirstFew(namesOf(kept)))
	}
	var waiting, rejected []string
	for _, h := range p.Held {
		name := h.Pod.Namespace + "/" + h.Pod.Name + " (" + scaledown.JoinFirstFew(pdbNames(h.PDBs)) + ")"
		if h.Several() {
			rejected = append(rejected, name)
		} else {
			waiting = append(waiting, name)
		}
	}
	if len(waiting) > 0 {
		text += fmt.Sprintf("; waits until --timeout for %s whose PodDisruptionBudget allows no eviction: %s", check.Plural(len(waiting), "pod"), scaledown.JoinFirstFew(waiting))
	}
	if len(rejected) > 0 {
		text += fmt.Sprintf("; fails on %s with multiple PodDisruptionBudgets: %s", check.Plural(len(rejected), "pod"), scaledown.JoinFirstFew(rejected))
	}
	for _, pdbText := range n.slowingPDBs(p) {
		text += "; " + pdbText
	}
	if n.PDBsErr != nil {
		text += "; PodDisruptionBudgets were not checked"
	}
	return text
}

// slowingPDBs describes the PodDisruptionBudgets that allow some of the node's pods to be evicted, but not all at once.
func (n *Node) slowingPDBs(p drain.Plan) []string {
	if n.PDBsErr != nil {
		return nil
	}
	count := map[*policyv1.PodDisruptionBudget]int{}
	for _, pod := range p.Evicted {
		if pod.Status.Phase != corev1.PodRunning || pod.DeletionTimestamp != nil {
			continue
		}
		if pdbs := n.Matching.Matching(pod); len(pdbs) == 1 {
			count[pdbs[0]]++
		}
	}
	var out []string
	for i := range n.PDBs {
		pdb := &n.PDBs[i]
		if allowed := int(pdb.Status.DisruptionsAllowed); allowed > 0 && count[pdb] > allowed && len(out) < scaledown.MaxNamed {
			out = append(out, fmt.Sprintf("PodDisruptionBudget %s/%s allows %d of its %d pods on the node; the others wait for replacements", pdb.Namespace, pdb.Name, allowed, count[pdb]))
		}
	}
	return out
}

// Warnings returns a warning for each flag of the drain command about what it deletes or skips.
func Warnings(p drain.Plan) report.Cautions {
	var out report.Cautions
	for _, flag := range p.Flags {
		switch flag {
		case drain.IgnoreDaemonSets:
			out = out.Warn(report.CautionNote, fmt.Sprintf("%s loses nothing: DaemonSets keep %s on the node until it is removed.", flag, check.Plural(len(p.KeptDaemonSet), "pod")))
		case p.EmptyDirFlag:
			var texts []string
			for _, pod := range p.Emptied {
				texts = append(texts, pod.Namespace+"/"+pod.Name+" ("+scaledown.JoinFirstFew(truncateAll(drain.EmptyDirs(pod)))+")")
			}
			out = out.Warn(report.CautionDataLoss, fmt.Sprintf("A drain with %s deletes the emptyDir data of %s: %s.", flag, check.Plural(len(p.Emptied), "pod"), scaledown.JoinFirstFew(texts)))
		case drain.Force:
			out = out.Warn(report.CautionDataLoss, fmt.Sprintf("A drain with %s permanently deletes %s without a controller: %s.", flag, check.Plural(len(p.Lost), "pod"), scaledown.JoinFirstFew(namesOf(p.Lost))))
		}
	}
	return out
}
