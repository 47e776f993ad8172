package karpenter

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// drainHold is a PodDisruptionBudget that holds a drain, or the duplicates among several, with its fixes.
type drainHold struct {
	name  string
	fixes []check.Remedy
}

// unblockDrain returns the fixes for a drain whose pods PodDisruptionBudgets hold. The drain ends only once all of them allow it, so the
// first fix has that of each. Deleting the pods is the alternative.
func (n *nodeCase) unblockDrain(pods []*corev1.Pod) []check.Remedy {
	pods = slices.Compact(pods)
	if len(pods) == 0 {
		return nil
	}
	var fixes []check.Remedy
	if holds := n.drainHolds(pods); len(holds) == 1 {
		fixes = holds[0].fixes
	} else if len(holds) > 1 {
		fixes = fixesOfEach(holds)
	}
	deletion := deletePodsFix(pods)
	deletion.Alternative = len(fixes) > 0
	return append(fixes, deletion)
}

// drainHolds groups the pods by their PodDisruptionBudget. The pods that several select are one group, because no budget lets those go.
func (n *nodeCase) drainHolds(pods []*corev1.Pod) (holds []drainHold) {
	var budgets []*policyv1.PodDisruptionBudget
	var duplicates [][]*policyv1.PodDisruptionBudget
	held := map[*policyv1.PodDisruptionBudget][]string{}
	for _, pod := range pods {
		matching := n.Karpenter.PDBs.Matching(pod)
		if len(matching) > 1 {
			duplicates = append(duplicates, matching)
		}
		if len(matching) != 1 {
			continue
		}
		pdb := n.pdbNamed(matching[0].Namespace, matching[0].Name)
		if pdb != nil && held[pdb] == nil {
			budgets = append(budgets, pdb)
		}
		held[pdb] = append(held[pdb], scaledown.PodName(pod))
	}
	for _, pdb := range budgets {
		holds = append(holds, drainHold{"PDB " + pdb.Namespace + "/" + pdb.Name, n.PDBFinding(pdb, held[pdb], "").Remedies})
	}
	if len(duplicates) > 0 {
		holds = append(holds, drainHold{"Overlapping PDBs", scaledown.Remedies(scaledown.BaseOverlay(n.Cluster.Cluster).DropDuplicates(duplicates...)...)})
	}
	return slices.DeleteFunc(holds, func(hold drainHold) bool { return len(hold.fixes) == 0 })
}

// fixesOfEach joins the first fixes of the holds, followed by the alternatives that all of them offer.
func fixesOfEach(holds []drainHold) []check.Remedy {
	joined := check.Remedy{Summary: summaryOfEach(holds), Short: "unblock each PDB", Effect: "the drain ends only once every PodDisruptionBudget allows its eviction"}
	for _, hold := range holds {
		first := hold.fixes[0]
		joined.Steps = joined.Steps.Then(first.Steps)
		joined.Cautions = joined.Cautions.And(first.Cautions)
	}
	fixes := []check.Remedy{joined}
	for _, alternative := range holds[0].fixes[1:] {
		lacksIt := func(hold drainHold) bool {
			return !slices.ContainsFunc(hold.fixes, func(r check.Remedy) bool { return r.Summary == alternative.Summary })
		}
		if len(alternative.Steps) == 0 && !slices.ContainsFunc(holds, lacksIt) {
			fixes = append(fixes, alternative)
		}
	}
	return fixes
}

// summaryOfEach names each hold before its fix. Holds with the same fix share it.
func summaryOfEach(holds []drainHold) (summary string) {
	var texts []string
	names := map[string][]string{}
	for _, hold := range holds {
		text := hold.fixes[0].Summary
		if names[text] == nil {
			texts = append(texts, text)
		}
		names[text] = append(names[text], hold.name)
	}
	if len(texts) == 1 {
		return check.Sentences(fmt.Sprintf("%d PodDisruptionBudgets hold the drain.", len(holds)), texts[0])
	}
	for _, text := range texts {
		summary = check.Sentences(summary, check.JoinFirstFew(names[text])+": "+text)
	}
	return summary
}

func deletePodsFix(pods []*corev1.Pod) check.Remedy {
	var names []string
	var deletions change.Steps
	for _, pod := range pods {
		names = append(names, scaledown.PodName(pod))
		deletions = deletions.Then(change.Delete(change.Pod(pod.Namespace, pod.Name)))
	}
	return check.Remedy{
		Summary:  fmt.Sprintf("Delete %s %s to bypass the PodDisruptionBudget.", check.Noun(len(pods), "pod"), check.JoinFirstFew(names)),
		Steps:    deletions,
		Effect:   "the drain no longer waits for " + check.Verb(len(pods), "this pod", "these pods"),
		Cautions: report.Warn(report.CautionAvailability, "This causes the downtime that the PodDisruptionBudget is meant to prevent."),
	}
}
