package fix

import (
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// CreatePDB returns the steps that create a PodDisruptionBudget with maxUnavailable: 1, which does not block draining a healthy workload.
func CreatePDB(namespace, name string, selector map[string]string) change.Steps {
	target := change.PodDisruptionBudget(namespace, name)
	pdb := map[string]any{"apiVersion": target.APIVersion, "kind": target.Kind, "metadata": map[string]string{"namespace": namespace, "name": name},
		"spec": map[string]any{"maxUnavailable": 1, "selector": change.Field(selector, "matchLabels")}}
	return change.Kubectl(change.Modifies, namespace, "create", "poddisruptionbudget", name, "--selector="+labels.FormatLabels(selector), "--max-unavailable=1").
		Making(change.Modifies, change.Creation(target, pdb))
}

// HasOnlyMatchLabels reports whether a selector has matchLabels and no matchExpressions, so that [CreatePDB] can express it.
func HasOnlyMatchLabels(s *metav1.LabelSelector) bool {
	return s != nil && len(s.MatchLabels) > 0 && len(s.MatchExpressions) == 0
}

// PDBFor returns the name of the PodDisruptionBudget that selects a workload's pod, or else the steps that create one. It returns neither
// if a new one could block drains: a pod under two budgets cannot be evicted, and an unready replica uses up the budget.
func PDBFor(pod *facts.Pod, w *facts.Workload) (existing string, create change.Steps) {
	inScope, listErr := pod.Snap.PodDisruptionBudgets()
	inScope = inNamespace(inScope, w.Namespace)
	pdbs, parseErr := disruption.NewPDBs(inScope)
	if matching := pdbs.Matching(pod.Object); len(matching) > 0 {
		return matching[0].Name, nil
	}
	known := listErr == nil && parseErr == nil && recordedAsListed(pod, "poddisruptionbudgets", len(inScope))
	ready, _ := w.ReadyPods()
	replicas, _ := w.Replicas()
	if byOperator := facts.CustomResourceOwner(w.Meta) != nil; !known || byOperator || int(ready) < replicas || !HasOnlyMatchLabels(w.Selector) {
		return "", nil
	}
	if newPDBConflicts(pod, w, inScope, pdbs) {
		return "", nil
	}
	return "", CreatePDB(w.Namespace, w.Name, w.Selector.MatchLabels)
}

// newPDBConflicts reports whether a PodDisruptionBudget with the workload's name and selector would overlap an existing one, or select a
// pod of another workload. inScope are the budgets of the namespace, and pdbs is their parsed form.
func newPDBConflicts(pod *facts.Pod, w *facts.Workload, inScope []policyv1.PodDisruptionBudget, pdbs disruption.PDBs) bool {
	selector := labels.SelectorFromSet(w.Selector.MatchLabels)
	conflicts := slices.ContainsFunc(inScope, func(other policyv1.PodDisruptionBudget) bool {
		return other.Name == w.Name || (other.Spec.Selector != nil && selector.Matches(labels.Set(other.Spec.Selector.MatchLabels)))
	})
	pods, _ := pod.Snap.Pods()
	subject := workload.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
	for i := range pods {
		if p := &pods[i]; p.Namespace == w.Namespace && selector.Matches(labels.Set(p.Labels)) {
			conflicts = conflicts || workload.SubjectOf(&p.ObjectMeta) != subject || len(pdbs.Matching(p)) > 0
		}
	}
	return conflicts
}
