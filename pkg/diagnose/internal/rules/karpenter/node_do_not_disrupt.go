package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(nodeDoNotDisrupt, report.NodeDoNotDisrupt) }

// nodeDoNotDisrupt reports the do-not-disrupt annotation on the node. With the exact value "true", it blocks every disruption method
// (Karpenter 1.14, pkg/controllers/state/statenode.go: ValidateNodeDisruptable).
func nodeDoNotDisrupt(n *nodeCase) []check.Finding {
	if len(n.blockersOf(disruption.CheckNodeDoNotDisrupt)) == 0 {
		return nil
	}
	key := karpenter.DoNotDisruptAnnotation
	field := "metadata.annotations[" + key + "]"
	from := ""
	evidence := n.Field(field, "true", "blocks all voluntary disruption until it is removed")
	if n.State.Node == nil || !n.State.Registered() {
		evidence = n.claimField(field, "true", evidence.Means)
	}
	f := check.NewFinding(report.NodeDoNotDisrupt, report.Proven, n.Subject(), "", evidence)
	f.Remedies = fixesFor(n, disruption.CheckNodeDoNotDisrupt)
	if n.fixer().InheritsDoNotDisrupt(n.State) {
		from = ", inherited from the template of NodePool " + n.pool.Object.Name
		f.Because = append(f.Because, n.pool.Field("spec.template.metadata.annotations["+key+"]", "true", "every new NodeClaim and node inherits it"))
		f.Reason = "NodePoolTemplate"
	}
	f.Summary = fmt.Sprintf("%s is annotated %s: \"true\"%s, which blocks all voluntary disruption.", n.Title(), key, from)
	f.Because = append(f.Because, n.events.messageEvidence(disruptionBlocked, karpenter.BlockedEvent(karpenter.NodeDoNotDisrupt, n.Release.Rules))...)
	f.Headline = "the node is annotated karpenter.sh/do-not-disrupt"
	return []check.Finding{f}
}
