package scaledown

import (
	policyv1 "k8s.io/api/policy/v1"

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
