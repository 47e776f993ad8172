package diagnose

import (
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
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
	saves := unpriced == 0 && saving*report.HoursPerMonth >= 1
	switch {
	case len(freed) > 0 && nodes > 0 && (saves || unpriced > 0):
		out.Detail = "removes " + check.Plural(nodes, "node")
	case len(freed) > 0 && (saves || nodes == 0):
		out.Detail = "replaces " + check.Plural(len(freed), "node")
	case len(freed) > 0, len(is.Doubts) > 0:
		return
	default:
		if len(out.Frees) == 0 {
			out.Reason = scaledown.ReasonFreesNothing
			if !slices.ContainsFunc(out.Remaining, scaledown.IsNeed) {
				out.Detail += " That alone removes no node now."
			}
		}
		return
	}
	if out.Frees, out.HourlySaving = freed, nil; saves {
		out.HourlySaving = new(scaledown.Rounded(saving))
		out.Detail += ", saves about " + scaledown.Monthly(saving)
	}
	out.Detail += "."
}

// tryForGroup gives a finding of a node group the fixes that the report of its node has, which lift all of that node's blockers.
func (r *Removal) tryForGroup(f *report.Finding) {
	found := r.Node(f.Subject.Name)
	check.Order(found)
	i := slices.IndexFunc(found, func(own report.Finding) bool { return scaledown.Persists(*f, own) })
	if i < 0 {
		return
	}
	r.tryForNode(f.Subject, r.verdictOf(f.Subject.Name, found), found, i)
	f.Remedies = found[i].Remedies
	if c := check.ShownCheck(*f); c != nil && len(c.Remaining) > 0 {
		c.Reason = scaledown.ReasonFreesNothing
	}
}
