package karpenter

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const nodesResource = "nodes" // of spec.limits

// nodeLimit is the spec.limits.nodes that a static pool has reached, so that no node can be launched to replace another
// (Karpenter 1.8 to 1.15, pkg/controllers/disruption/staticdrift.go).
type nodeLimit struct {
	limit resource.Quantity
	// nodeClaims include those that are terminating.
	nodeClaims int64
}

// reachedNodeLimit returns spec.limits.nodes if the pool is static and known to have reached it, and otherwise nil.
func (p *Pool) reachedNodeLimit() *nodeLimit {
	limit, ok := p.Object.Spec.Limits[nodesResource]
	if !ok || !p.IsStatic() || p.ClaimsErr != nil {
		return nil
	}
	s := disruption.StaticOf(p.Object, p.nodesOf[p.Object.Name])
	nodeClaims := int64(s.Running + s.Pending + s.Deleting)
	if nodeClaims < limit.Value() {
		return nil
	}
	return &nodeLimit{limit: limit, nodeClaims: nodeClaims}
}

func (l *nodeLimit) text() string { return check.Plural(l.limit.Value(), "node") }

// evidence quotes the limit, and Karpenter's event about it.
func (l *nodeLimit) evidence(pool *Pool, events nodeEvents) []report.Evidence {
	limit := pool.Field("spec.limits.nodes", l.limit.String(), fmt.Sprintf("the NodePool has %d, including terminating nodes", l.nodeClaims))
	return append([]report.Evidence{limit}, events.messageEvidence(disruptionBlocked, karpenter.StaticAtLimit)...)
}

// raiseFixes returns the fix that raises spec.limits.nodes by one, so that a replacement can be launched.
func (l *nodeLimit) raiseFixes(editor poolEditor) []check.Remedy {
	return []check.Remedy{{Summary: "Raise spec.limits.nodes by one so that Karpenter can launch the replacement.", Steps: editor.patchSpec(fmt.Sprint(l.nodeClaims+1), "limits", nodesResource),
		Effect: "one node is replaced at a time; spec.replicas does not change"}}
}
