package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxNodesForPoolFixes is the largest cluster in which a question about one node also diagnoses the NodePools.
const maxNodesForPoolFixes = 50

// pathTo is a checked fix for a node that its own fixes do not free: the steps of a plan, or else the fix of a NodePool's answer.
// The fix is the last remedy, after any advice to wait. There are none without a fix.
func (r *Removal) pathTo(node string) []check.Remedy {
	own := r.poolOf(node)
	if step := r.advisor.PathTo(node, own); step != nil {
		return []check.Remedy{r.checked(step)}
	}
	if !r.Managed(node) || len(r.Nodes) > maxNodesForPoolFixes || scaledown.Churns(r.Cluster, own) {
		return nil
	}
	for _, pool := range append([]string{own}, r.NodePools()...) {
		lead := r.poolLead(pool)
		if c := check.ShownCheck(lead); c != nil && slices.Contains(c.Frees, node) {
			path := slices.DeleteFunc(slices.Clone(lead.Remedies[:shownRemedy(lead)+1]), check.Failed)
			// The remaining blockers are those of another node.
			path[len(path)-1].Check = &report.Check{Outcome: c.Outcome, Detail: c.Detail, Frees: c.Frees, HourlySaving: c.HourlySaving, MayStay: c.MayStay}
			return path
		}
	}
	return nil
}

// poolLead is the finding that explain nodepool answers with. Its fixes are checked, but not delivered yet.
func (r *Removal) poolLead(name string) (lead check.Finding) {
	if known, ok := r.poolLeads[name]; ok {
		return known
	}
	defer r.Aside()()
	aside := removalOf(r.Cluster) // with its own limit of variants
	aside.advisor = r.advisor
	if pool, ok := aside.ofNodePool(name); ok {
		if findings, i := aside.poolQuestion(r.Snap, report.NodePoolReport, name, pool, r.Gaps).Ranked(); i >= 0 {
			lead = findings[i]
		}
	}
	r.poolLeads[name] = lead
	return lead
}

// shownRemedy is the index of the remedy that [check.ShownCheck] belongs to.
func shownRemedy(f check.Finding) int {
	return slices.IndexFunc(f.Remedies, func(r check.Remedy) bool { return r.Check == check.ShownCheck(f) })
}

// addPathIfKept is for a node that can be removed alone, but that the forecast keeps. Karpenter may choose another order, so
// waiting comes before a fix that changes more than settings.
func (r *Removal) addPathIfKept(node string, f *check.Finding) {
	if s := r.Settlement(); !s.Complete() || s.Removed(node) {
		return
	}
	path := r.pathTo(node)
	if len(path) == 0 {
		return
	}
	fix := path[len(path)-1]
	mild := fix.Risk != "" && fix.Risk.Rank() <= report.ClusterSetting.Rank()
	if !mild && !scaledown.OnlyNodePools(fix.Steps.Edits()) {
		fix.Cautions = slices.Clone(fix.Cautions).Warn(report.CautionSideEffect, "This change is needed only if the node stays.")
		path = []check.Remedy{{Summary: "Wait until Karpenter has removed the other nodes. It may remove this one instead."}, fix}
	}
	putFirst(f, path...)
}
