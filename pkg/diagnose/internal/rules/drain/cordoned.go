package drain

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// BlockedDrain is the drain of a cordoned node whose evictions PodDisruptionBudgets refuse.
type BlockedDrain struct {
	simulation Simulation
	// causes has one refused pod for each PodDisruptionBudget, or set of overlapping ones.
	causes []drains.Pod
	// tried caches the fixes of each cause, because each costs a simulation.
	tried map[*corev1.Pod][]check.Remedy
}

// BlockedDrainOf simulates the rest of a node's drain.
func BlockedDrainOf(c *scaledown.Cluster, node string) BlockedDrain {
	blocked := BlockedDrain{simulation: Simulation{Cluster: c, Nodes: []string{node}}, tried: map[*corev1.Pod][]check.Remedy{}}
	for _, pod := range blocked.simulation.simulate(blocked.simulation.Nodes, nil).With(report.DrainBlocked) {
		isRefused := pod.Reason == drains.PDBAllowsNone || pod.Reason == drains.SeveralPDBs
		if isRefused && !slices.ContainsFunc(blocked.causes, func(other drains.Pod) bool { return slices.Equal(other.PDBs, pod.PDBs) }) {
			blocked.causes = append(blocked.causes, pod)
		}
	}
	return blocked
}

// FixesFor returns the checked fixes that plan --drain has for the PodDisruptionBudgets of a finding. It returns nil if those do not block
// the drain for good. If others block it too, the first fix treats all of them where it can.
func (b BlockedDrain) FixesFor(f check.Finding) []check.Remedy {
	i := slices.IndexFunc(b.causes, func(cause drains.Pod) bool {
		return slices.ContainsFunc(pdbNames(cause.PDBs), func(name string) bool { return slices.Contains(strings.Split(f.Key, ","), name) })
	})
	if i < 0 {
		return nil
	}
	remedies := b.triedFixes(b.causes[i])
	if joined, ok := b.joinedFix(slices.Concat(b.causes[i:], b.causes[:i])); ok {
		return slices.Insert(remedies, 0, joined)
	}
	return remedies
}

func (b BlockedDrain) triedFixes(cause drains.Pod) []check.Remedy {
	if b.tried[cause.Pod] == nil {
		group := workloadPods{cause}
		b.tried[cause.Pod] = b.simulation.tried(group, b.simulation.remediesFor(group))
	}
	return slices.Clone(b.tried[cause.Pod])
}

// joinedFix joins the best edits for several causes. ok is false unless each has an edit that clears it.
func (b BlockedDrain) joinedFix(causes []drains.Pod) (joined check.Remedy, ok bool) {
	if len(causes) < 2 || len(causes) > maxFindings {
		return joined, false
	}
	var others []string
	for i, cause := range causes {
		fixes := b.triedFixes(cause)
		best := slices.IndexFunc(fixes, func(fix check.Remedy) bool { return fix.Check != nil && fix.Check.Outcome == report.Clears })
		if best < 0 {
			return joined, false
		}
		fix := fixes[best]
		if i == 0 {
			joined = fix
			continue
		}
		others = append(others, fix.Steps.Edits()[0].Object.String())
		joined.Steps = joined.Steps.Then(fix.Steps)
		joined.Risk = scaledown.HigherRisk(joined.Risk, fix.Risk)
		joined.Cautions = joined.Cautions.And(fix.Cautions)
	}
	after, err := scaledown.OverlayOf(b.simulation.Cluster).With(joined.Steps.Edits())
	if err != nil { // the edits conflict
		return joined, false
	}
	edited := after.ForDrain()
	for _, cause := range causes {
		edited.Recount = append(edited.Recount, staleAfterFix(cause)...)
	}
	result := b.simulation.simulate(b.simulation.Nodes, edited)
	joined.Summary = check.Sentences(joined.Summary, check.JoinFirstFew(others)+check.Verb(len(others), " needs", " need")+" a change too.")
	joined.Check = b.simulation.checkAfterFix(causes[0], result)
	return joined, !check.Failed(joined) && len(result.Stranded) == 0
}
