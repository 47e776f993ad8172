package scaledown

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var pdbOwners = signatures.Load("pdb-owners")

// ofOwner puts first how the owner of a budget lets a pod go: what is changed in the
// budget itself an operator or a Helm chart writes anew.
func ofOwner(pdb *policyv1.PodDisruptionBudget, remedies []report.Remedy) []report.Remedy {
	name := pdb.Namespace + "/" + pdb.Name
	owner, keys := "", []string{name}
	for _, o := range pdb.OwnerReferences {
		owner = o.Kind + " " + check.Cut(o.Name, 80)
		keys = append(keys, o.APIVersion+"/"+o.Kind)
	}
	for _, key := range keys {
		if known, ok := pdbOwners.Match(key); ok {
			return append([]report.Remedy{{Summary: known.Fix, Steps: change.Describe(PDBObject(pdb))}}, ofPods(remedies)...)
		}
	}
	reverts := facts.ManagerOf(&pdb.ObjectMeta, nil).Warning("this PodDisruptionBudget")
	if owner != "" { // it need not be the controller
		reverts = report.Warn(report.CautionReverted, owner+" manages this PodDisruptionBudget and reverts direct changes: change it there.")
	}
	for i := range remedies {
		if edits := remedies[i].Steps.Edits(); len(edits) > 0 && edits[0].Object == PDBObject(pdb) {
			remedies[i].Cautions = remedies[i].Cautions.And(reverts)
		}
	}
	return remedies
}

// ofPods are the remedies that leave the budget as it is, and its pods' number too.
func ofPods(remedies []report.Remedy) []report.Remedy {
	var out []report.Remedy
	for _, r := range remedies {
		if r.Steps.Runs("kubectl", "noderes") {
			out = append(out, r)
		}
	}
	return out
}

// PDBName is how a list of causes calls the PodDisruptionBudget with a key. Those that an operator writes go by the kind of their owner.
func PDBName(key string, pdb *policyv1.PodDisruptionBudget) string {
	if pdb != nil && len(pdb.OwnerReferences) > 0 {
		owner := pdb.OwnerReferences[0]
		group, _, _ := strings.Cut(owner.APIVersion, "/")
		return check.Cut(fmt.Sprintf("PDBs of %s.%s objects", owner.Kind, group), 120)
	}
	return "PDB " + key
}

// DropDuplicates keeps the strictest of PodDisruptionBudgets with the same selector. There is no such fix where the selectors differ,
// or where an operator would recreate one.
func DropDuplicates(ofPods ...[]*policyv1.PodDisruptionBudget) []report.Remedy {
	var steps change.Steps
	var dropped, kept []string
	for _, all := range ofPods {
		for _, pdb := range all {
			if pdb == nil || len(pdb.OwnerReferences) > 0 || !equality.Semantic.DeepEqual(pdb.Spec.Selector, all[0].Spec.Selector) {
				return nil
			}
		}
		all = slices.Clone(all)
		slices.SortStableFunc(all, func(a, b *policyv1.PodDisruptionBudget) int {
			return cmp.Compare(b.Status.DesiredHealthy, a.Status.DesiredHealthy)
		})
		if name := all[0].Namespace + "/" + all[0].Name; !slices.Contains(kept, name) {
			kept = append(kept, name)
			for _, pdb := range all[1:] {
				steps, dropped = steps.Then(change.Delete(PDBObject(pdb))), append(dropped, pdb.Namespace+"/"+pdb.Name)
			}
		}
	}
	return []report.Remedy{{Summary: fmt.Sprintf("Delete the duplicate %s %s.", check.Noun(len(dropped), "PodDisruptionBudget"), Some(dropped)), Steps: steps,
		Cautions: report.Warn(report.CautionSideEffect, fmt.Sprintf("Only %s then protects the pods, with the same selector and at least as strictly.", Some(kept)))}}
}
