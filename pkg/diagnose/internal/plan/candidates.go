package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// tier says how readily the search makes a change.
type tier int

const (
	// routine changes are those that the table of blockers marks as planned, and lower requests.
	routine tier = iota
	// unusual ones are right only for some workloads, such as another replica of a StatefulSet.
	unusual
	// lastResort ones lift a protection that may have a good reason, or only shorten a wait. A plan has them only if it has no other step.
	lastResort
)

// candidateFix is one fix that the search may use.
type candidateFix struct {
	// key identifies the fix by its edits.
	key string
	// target names the object, and action says what is done to it.
	target, action string
	// advice is the sentence of explain, if it has one.
	advice   string
	risk     report.Risk
	tier     tier
	cautions report.Cautions
	// setting marks a change of a NodePool or an autoscaler that needs no workload's owner.
	setting bool
	// irreplaceable marks one that lets the autoscaler evict a pod with data, of a Job, of an operator or without a controller.
	irreplaceable bool
	// harm is set if the fix may not lead. Its step then has no edit.
	harm report.FixHarm
	// steps are built for the world that they apply to, since an earlier fix may have changed the same list; none where there is
	// nothing to change.
	steps func(*editedCluster) change.Steps

	// removes is the blocker that the candidate fix was made for or, if forNeed is set, the reason why a node is needed. A candidate fix
	// that lowers requests has sizing instead.
	removes scaledown.Cause
	forNeed bool
	sizing  *rightsizing
	// fallback is the fix to use instead if this one does not help.
	fallback *candidateFix
}

// editsKey returns a string that is equal for equal lists of edits. Keys sort by the object of the last edit, which is the
// workload if a fix edits both a pod and its template.
func editsKey(edits []change.Edit) string {
	var key strings.Builder
	for _, edit := range slices.Backward(edits) {
		fmt.Fprintln(&key, edit.Kind, edit.Namespace, edit.Name, edit.APIVersion, edit.Subresource, edit.Type, edit.CopyOf, string(edit.Patch))
	}
	return key.String()
}

// summary returns "target: action".
func (f *candidateFix) summary() string { return f.target + ": " + f.action }

// candidates turns the fixes in the table of blockers into candidate fixes for one world, each once.
type candidates struct {
	cluster *scaledown.Cluster
	fixer   *scaledown.Fixer
	byBlock map[scaledown.BlockID][]*candidateFix
	byEdits map[string]*candidateFix
}

// newCandidates returns a builder of proposed fixes for the simulated cluster state in f.
func (s *search) newCandidates(f *forecast) *candidates {
	fixer := scaledown.NewFixer(&f.cluster.Overlay)
	fixer.PoolSizes = map[string]int{}
	fixer.Windows = s.Windows
	for _, pool := range f.Pools {
		fixer.PoolSizes[pool.Name] = pool.Settled.Nodes
	}
	if s.node == "" { // one node is no reason for a flag that exposes the pods of all
		_, fixer.Groups = f.verdicts()
	}
	return &candidates{cluster: s.cluster, fixer: fixer, byBlock: map[scaledown.BlockID][]*candidateFix{}, byEdits: map[string]*candidateFix{}}
}

// fixesFor returns the proposed fixes for a scale-down blocker, the most routine first, and caches them. A blocker that expires by
// itself has none. isNeed means that b is a reason why the node's capacity is needed, rather than a protection of the node.
func (c *candidates) fixesFor(b scaledown.Block, isNeed bool) []*candidateFix {
	if !b.Until.IsZero() || b.Blocker().Fixes == nil {
		return nil
	}
	id := c.fixer.ID(b)
	all, known := c.byBlock[id]
	if known {
		return all
	}
	for _, option := range c.fixer.Options(c.fixer.ExpandToWorkload(b)) {
		if candidate := c.newCandidateFix(option); candidate != nil {
			candidate.removes = b.Cause()
			candidate.forNeed = isNeed
			if option.CoversAll { // the fix is not specific to this blocker's object
				candidate.removes.Object = candidate.target
				candidate.removes.Key = ""
			}
			all = append(all, candidate)
		}
	}
	slices.SortStableFunc(all, func(left, right *candidateFix) int { return cmp.Compare(left.tier, right.tier) })
	c.linkAndShareFixes(all)
	c.byBlock[id] = all
	return all
}

// linkAndShareFixes makes each fix the fallback of the one before it, if both are in the same tier. It also replaces each fix in the slice
// with the known one that has the same edits, so that equal fixes are the same pointer. The fixes must be sorted by tier.
func (c *candidates) linkAndShareFixes(fixes []*candidateFix) {
	for i, candidate := range slices.Backward(fixes) { // backward, so that a fallback is already the shared one
		if i+1 < len(fixes) && fixes[i+1].tier == candidate.tier {
			candidate.fallback = fixes[i+1]
		}
		fixes[i] = cmp.Or(c.byEdits[candidate.key], candidate)
		c.byEdits[candidate.key] = fixes[i]
	}
}

// newCandidateFix converts a fix from the table of blockers to a candidate for the search, and rates it as routine, unusual or a last
// resort. It returns nil for a fix that has no edits, deletes a pod, failed its check, or edits an add-on that the cluster's provider would
// revert.
func (c *candidates) newCandidateFix(option scaledown.FixOption) *candidateFix {
	edits := option.Steps.Edits()
	deletesPod := slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Kind == "Pod" && e.Type == change.TypeDelete })
	rejected := option.Check != nil && option.Check.Outcome != report.Clears && option.Check.Outcome != report.Admissible
	if len(edits) == 0 || deletesPod || rejected || scaledown.EditsAddon(c.cluster, option.Steps) {
		return nil
	}
	r := scaledown.RedirectToSource(c.cluster, option.Remedy)
	candidate := &candidateFix{key: editsKey(edits), advice: r.Summary, risk: cmp.Or(r.Risk, report.Protection), cautions: r.Cautions,
		target: cmp.Or(option.Target, edits[len(edits)-1].Object.String()), action: cmp.Or(option.Action, r.Short, strings.TrimSuffix(r.Summary, ".")),
		steps: func(*editedCluster) change.Steps { return r.Steps }}
	candidate.setting = candidate.risk.Rank() <= report.ClusterSetting.Rank() && scaledown.EditsOnlyAutoscalerSettings(c.cluster, edits)
	if option.Rebuild != nil {
		candidate.steps = func(cluster *editedCluster) change.Steps {
			return scaledown.RedirectToSource(c.cluster, check.Remedy{Steps: option.Rebuild(&cluster.Overlay)}).Steps
		}
	}
	if editsOnePod := len(edits) == 1 && edits[0].Kind == "Pod"; editsOnePod { // the workload's other pods get fixes of their own
		candidate.target = edits[0].Object.String()
	}
	candidate.irreplaceable = !option.Planned && (c.fixer.ExposesIrreplaceable(edits) || r.Cautions.Has(report.CautionDataLoss))
	candidate.harm = cmp.Or(r.AnyHarm(), c.fixer.Guard().AtRisk(report.Subject{}, check.Remedy{Steps: r.Steps}, nil).UnavoidableHarm())
	candidate.tier = tierOfFix(option, candidate)
	return candidate
}

// tierOfFix rates the candidate that was made from option. A fix is routine if the table of blockers marks it as planned. It is a last
// resort if it can lose a pod or its data, or is at least as risky as a weaker PodDisruptionBudget.
func tierOfFix(option scaledown.FixOption, candidate *candidateFix) tier {
	switch {
	case candidate.harm != "":
		return lastResort
	case option.Planned:
		return routine
	case candidate.irreplaceable, candidate.risk.Rank() >= report.WeakerPDB.Rank():
		return lastResort
	}
	return unusual
}

// appendUnique appends the candidate fixes that are not in fixes yet.
func appendUnique(fixes []*candidateFix, more ...*candidateFix) []*candidateFix {
	fixes = slices.Clip(fixes)
	for _, proposed := range more {
		if !slices.ContainsFunc(fixes, func(have *candidateFix) bool { return have.key == proposed.key }) {
			fixes = append(fixes, proposed)
		}
	}
	return fixes
}
