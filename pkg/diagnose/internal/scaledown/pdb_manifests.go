package scaledown

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// manifestPDBs are the PodDisruptionBudgets of an input of manifests, with the pods that each would select.
type manifestPDBs struct {
	disruption.PDBs
	selected map[*policyv1.PodDisruptionBudget]selectedReplicas
}

type selectedReplicas struct {
	count int32
	// uncounted is set if a manifest does not say how many pods it has, and unscalable if a pod has no controller with replicas.
	uncounted, unscalable bool
}

var readManifestPDBs = facts.MemoizePerSnapshot(func(s *snapshot.Snapshot) manifestPDBs {
	objects, _ := s.PodDisruptionBudgets()
	pdbs, _ := disruption.NewPDBs(objects) // the API server rejects an invalid selector
	if len(pdbs) == 0 {
		return manifestPDBs{}
	}
	all := manifestPDBs{PDBs: pdbs, selected: map[*policyv1.PodDisruptionBudget]selectedReplicas{}}
	workloads := facts.ReadWorkloads(s)
	hpas, _ := facts.ReadHPAs(s)
	templates, _ := s.Templates()
	pods, _ := s.Pods()
	for _, pod := range slices.Concat(templates, pods) {
		replicas, counted := fewestReplicas(&pod, workloads, hpas)
		for _, pdb := range pdbs.Matching(&pod) {
			sum := all.selected[pdb]
			sum.count += int32(replicas)
			sum.uncounted = sum.uncounted || !counted
			sum.unscalable = sum.unscalable || !facts.HasScalableController(&pod)
			all.selected[pdb] = sum
		}
	}
	return all
})

// fewestReplicas returns how many pods a manifest has at least, and whether that is known.
func fewestReplicas(pod *corev1.Pod, workloads facts.Workloads, hpas facts.HPAs) (int, bool) {
	owner := workloads.Of(pod)
	if owner == nil {
		return 1, len(pod.OwnerReferences) == 0
	}
	if hpa := hpas.Of(owner.Object); hpa != nil {
		minReplicas, _, _ := hpa.Bounds()
		return minReplicas, true
	}
	return owner.Replicas()
}

// BlockingPDBsOfManifest returns the budgets of the same input that allow no eviction of a manifest's pod, even while all pods are Ready.
// There are several if their number is what blocks. replicas counts the pods under a single budget, and is 0 if their number does not matter.
func BlockingPDBsOfManifest(pod *facts.Pod) (names []string, replicas int) {
	all := readManifestPDBs(pod.Snap)
	matching := all.Matching(pod.Object)
	for _, pdb := range matching {
		names = append(names, pdb.Name)
	}
	if len(matching) != 1 || disruption.FullyBlocks(matching[0]) {
		return names, 0
	}
	selected := all.selected[matching[0]]
	status := facts.PDBStatus(matching[0], selected.count, selected.count, !selected.unscalable)
	if selected.uncounted || selected.count == 0 || status.DisruptionsAllowed > 0 {
		return nil, 0
	}
	return names, int(selected.count)
}
