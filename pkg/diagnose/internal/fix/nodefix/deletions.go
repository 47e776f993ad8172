package nodefix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// WithDeletionHarm gives a fix the harm of the pods, nodes and claims that its edits delete, with a warning unless it has one of a loss.
func WithDeletionHarm(s *snapshot.Snapshot, r check.Remedy) check.Remedy {
	for _, edit := range r.Steps.Edits() {
		if edit.Type != change.TypeDelete || r.Harm != "" {
			continue
		}
		harm, warning := harmOfDeleting(s, edit.Object)
		r.Harm = harm
		if !r.Cautions.Has(report.CautionDataLoss) {
			r.Warn(report.CautionDataLoss, warning)
		}
	}
	return r
}

func harmOfDeleting(s *snapshot.Snapshot, object change.Object) (harm report.FixHarm, warning string) {
	switch object.Kind {
	case "PersistentVolumeClaim":
		return report.HarmDeletesData, "The data of PVC " + object.Name + " is lost."
	case "Pod":
		if pod := facts.FindNamed(s.Pods, object.Namespace, object.Name); pod != nil && drains.IsLostIfRemoved(pod) {
			return report.HarmDeletesPod, "Nothing recreates " + podNames([]*corev1.Pod{pod}) + "."
		}
	case "Node":
		return harmOfDeletingNode(s, object.Name)
	case "NodeClaim":
		if node := nodesOfClaims(s)[object.Name]; node != "" {
			return harmOfDeletingNode(s, node)
		}
	}
	return "", ""
}

func harmOfDeletingNode(s *snapshot.Snapshot, node string) (report.FixHarm, string) {
	switch harm, pods := drains.Of(s).HarmedByDeleting(node); harm {
	case report.HarmDeletesPod:
		return harm, "Nothing recreates " + drains.Names(pods) + "."
	case report.HarmDeletesData:
		return harm, "The local data of " + drains.Names(pods) + " is lost."
	}
	return "", ""
}

type claimNodesKey struct{}

// nodesOfClaims returns the name of each NodeClaim's node. It is empty if the NodeClaims were not read.
func nodesOfClaims(s *snapshot.Snapshot) map[string]string {
	nodes := s.Derived(claimNodesKey{}, func() map[string]string {
		data, _ := s.CustomList("nodeclaims.karpenter.sh")
		claims, _ := karpenter.DecodeNodeClaims(data)
		nodes := map[string]string{}
		for _, claim := range claims {
			nodes[claim.Name] = claim.Status.NodeName
		}
		return nodes
	})
	return nodes
}
