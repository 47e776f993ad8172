package diagnose

import (
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// poolEffect compares where the cluster settles with and without a fix. Pods move between NodePools, so all of them count.
func (r *Removal) poolEffect(after *Removal, out *report.Check) {
	was, is := r.Settlement(), after.Settlement()
	if !was.Complete() || !is.Complete() {
		return
	}
	var nodes, unpriced int
	var saving float64
	for i, pool := range was.Pools {
		then := is.Pools[i].Settled
		nodes, saving, unpriced = nodes+pool.Settled.Nodes-then.Nodes, saving+pool.Settled.Cost-then.Cost, unpriced+pool.Settled.Unpriced+then.Unpriced
	}
	var freed []string
	for _, name := range slices.Sorted(maps.Keys(is.Removes)) {
		if _, anyway := was.Removes[name]; !anyway && r.Managed(name) {
			freed = append(freed, name)
		}
	}
	saved := report.PlanSize{Nodes: nodes}
	if unpriced == 0 {
		saved.HourlyCost = new(scaledown.Rounded(saving))
	}
	savesUnpriced := nodes > 0 && unpriced > 0
	worthwhile := savesMoney(saved) || nodes == 0 || savesUnpriced
	changesOnlyOrder := len(was.Removes) > 0 && nodes <= 0 && !savesMoney(saved)
	switch {
	case len(freed) > 0 && worthwhile:
		describeSaving(out, freed, saved)
	case out.HourlySaving != nil && changesOnlyOrder: // the saving of one node, taken alone
		out.ShrinksAnyway, out.HourlySaving = true, nil
		out.Detail = "the change removes this blocker, but the cluster shrinks as much without it."
	case len(freed)+len(is.Doubts)+len(out.Frees) == 0:
		out.Reason = scaledown.ReasonFreesNothing
		if !slices.ContainsFunc(out.Remaining, scaledown.IsNeed) {
			out.Detail += " That alone removes no node now."
		}
	}
}

func savesMoney(saved report.PlanSize) bool {
	return saved.HourlyCost != nil && *saved.HourlyCost*report.HoursPerMonth >= 1
}

// describeSaving says what the cluster saves by a fix that removes or replaces the freed nodes.
func describeSaving(out *report.Check, freed []string, saved report.PlanSize) {
	out.Frees, out.HourlySaving, out.Detail = freed, nil, "replaces "+check.Plural(max(len(freed), 1), "node")
	out.MayStay = false // the forecast itself removes these nodes
	if saved.Nodes > 0 {
		out.Detail = "removes " + check.Plural(saved.Nodes, "node")
	}
	if savesMoney(saved) {
		out.HourlySaving = saved.HourlyCost
		out.Detail += ", saves about " + scaledown.Monthly(*saved.HourlyCost)
	}
	out.Detail += "."
}

// tryForGroup gives a finding of a node group the fixes that the report of its node has, which lift all of that node's blockers.
func (r *Removal) tryForGroup(f *check.Finding) {
	found := r.ofNode(f.Subject.Name)
	check.Order(found)
	i := slices.IndexFunc(found, func(own check.Finding) bool { return scaledown.Persists(*f, own) })
	if i < 0 {
		return
	}
	r.tryForNode(f.Subject, r.verdictOf(f.Subject.Name, found), found, i)
	f.Remedies = found[i].Remedies
	if c := check.ShownCheck(*f); c != nil && len(c.Remaining) > 0 {
		c.Reason = scaledown.ReasonFreesNothing
	}
}
