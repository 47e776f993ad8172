package plan

import (
	"fmt"
	"maps"
	"slices"

	podresource "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const spot = "spot"

// filesRisk returns the highest risk of applying the workloads and PodDisruptionBudgets in the manifests of -f.
func (s *search) filesRisk(after *outcome) report.Risk {
	risk := report.PodsMove
	for i := range s.Files.Workloads {
		risk = higherRisk(risk, s.rolloutRisk(&s.Files.Workloads[i]))
	}
	for _, pdb := range s.Files.PDBs {
		was := s.start.world.PDB(pdb.Namespace, pdb.Name)
		now := after.world.PDB(pdb.Namespace, pdb.Name)
		if was == nil || now.Status.DisruptionsAllowed <= was.Status.DisruptionsAllowed {
			continue
		}
		risk = higherRisk(risk, report.WeakerPDB)
		if now.Status.DesiredHealthy == 0 {
			risk = higherRisk(risk, report.Downtime)
		}
	}
	return risk
}

// rolloutRisk returns the risk of rolling out a workload's new template: a removed do-not-disrupt annotation, downtime, lower requests,
// or only that pods move.
func (s *search) rolloutRisk(target *Workload) report.Risk {
	pods := s.podsOf[workloadName(target.Ref)]
	stored := s.workloads[workloadName(target.Ref)]
	if len(pods) == 0 {
		return report.PodsMove
	}
	pod := s.podWithInjectedContainers(target, pods)
	before := amountsOf(podresource.PodRequests(pods[0], podresource.PodResourcesOptions{}))
	after := amountsOf(podresource.PodRequests(pod, podresource.PodResourcesOptions{}))
	switch {
	case stored != nil && stored.Template.Annotations[karpenter.DoNotDisruptAnnotation] != "" && pod.Annotations[karpenter.DoNotDisruptAnnotation] == "":
		return report.Protection
	case stored != nil && stored.RolloutCausesDowntime() && after != before:
		return report.Downtime
	case after[0] < before[0] || after[1] < before[1]:
		return report.LowerRequests
	}
	return report.PodsMove
}

func higherRisk(left, right report.Risk) report.Risk {
	if right.Rank() > left.Rank() {
		return right
	}
	return left
}

// spotWarning returns a warning that names the NodePools and workloads that the files newly allow on spot nodes, or "" if there are none.
func (s *search) spotWarning(after *outcome) string {
	names := map[string]bool{}
	for i := range s.Files.NodePools {
		pool := &s.Files.NodePools[i]
		old := s.start.world.Cluster.Pools[pool.Name]
		widened := old != nil && allowsSpot(pool) && !allowsSpot(old)
		if newSpotPool := old == nil && after.launchesSpot(pool.Name); widened || newSpotPool {
			names["NodePool "+pool.Name] = true
		}
	}
	for _, workload := range s.Files.Workloads {
		pods := s.podsOf[workloadName(workload.Ref)]
		selected := workload.Template.Spec.NodeSelector[karpenter.CapacityTypeLabel]
		if len(pods) == 0 {
			continue
		}
		was := pods[0].Spec.NodeSelector[karpenter.CapacityTypeLabel]
		unpinned := selected == "" && was != "" && slices.ContainsFunc(slices.Collect(maps.Values(after.world.Cluster.Pools)), allowsSpot)
		if was != spot && (selected == spot || unpinned) {
			names[workloadName(workload.Ref)] = true
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("Allows spot for %s. The provider can interrupt a spot node with 2 minutes' notice or less, whatever PodDisruptionBudgets, budgets and do-not-disrupt say.",
		check.Join(slices.Sorted(maps.Keys(names))))
}

func allowsSpot(pool *karpenter.NodePool) bool {
	return !slices.Contains(disruption.Unsatisfied(map[string]string{karpenter.CapacityTypeLabel: spot}, pool.Spec.Template.Spec.Requirements), karpenter.CapacityTypeLabel)
}

// launchesSpot reports whether Karpenter launches a spot node for the NodePool in this simulation.
func (o *outcome) launchesSpot(pool string) bool {
	for _, c := range o.Commands {
		for _, r := range c.Launched {
			if r.NodePool == pool && r.CapacityType == spot {
				return true
			}
		}
	}
	return false
}
