package karpenter

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(ofPool(driftLoop), report.DriftLoop)
	poolRule(driftLoop, report.DriftLoop)
}

const (
	// quickDriftAge is the highest age at which the drift of a replacement node counts as a loop.
	quickDriftAge = 2 * time.Hour
	// immediateDriftAge is the age within which a node must have drifted from its launch. Karpenter checks for drift every 5 minutes, and
	// drift of a node that is still starting may clear.
	immediateDriftAge = 5 * time.Minute
	minDriftDuration  = 10 * time.Minute
)

// driftedNode is a node of the pool that Karpenter has marked as drifted.
type driftedNode struct {
	claim  *karpenter.NodeClaim
	reason string
	at     metav1.Time
}

func (d driftedNode) ageAtDrift() time.Duration { return d.at.Sub(d.claim.CreationTimestamp.Time) }

// driftLoop reports nodes that drift soon after their creation, so that replacing them does not end the drift.
func driftLoop(p *Pool) []check.Finding {
	var drifted []driftedNode
	for _, n := range p.Members {
		if n.NodeClaim == nil {
			continue
		}
		if c := n.NodeClaim.Condition(karpenter.ConditionDrifted); c != nil && c.Status == metav1.ConditionTrue && !c.LastTransitionTime.After(p.At) {
			drifted = append(drifted, driftedNode{n.NodeClaim, c.Reason, c.LastTransitionTime})
		}
	}
	slices.SortStableFunc(drifted, func(left, right driftedNode) int {
		return left.claim.CreationTimestamp.Compare(right.claim.CreationTimestamp.Time)
	})
	for _, recent := range slices.Backward(drifted) {
		if recent.ageAtDrift() < 0 || recent.ageAtDrift() > quickDriftAge {
			continue
		}
		// It is a loop if an older node had drifted for the same reason before this one was created, or if this one drifted at launch.
		earlier := slices.IndexFunc(drifted, func(d driftedNode) bool {
			return d.reason == recent.reason && d.at.Before(&recent.claim.CreationTimestamp)
		})
		driftedAtLaunch := recent.ageAtDrift() <= immediateDriftAge && p.At.Sub(recent.at.Time) >= minDriftDuration && isProviderDrift(recent.reason)
		if earlier < 0 && !driftedAtLaunch {
			continue
		}
		because := []report.Evidence{driftConditionEvidence(recent)}
		how := "it was drifted from the start"
		if earlier >= 0 {
			because = append(because, driftConditionEvidence(drifted[earlier]))
			how = fmt.Sprintf("it was created after %s had drifted for the same reason", drifted[earlier].claim.Name)
		}
		f := check.NewFinding(report.DriftLoop, report.Likely, p.Subject(),
			fmt.Sprintf("New nodes of NodePool %s drift again quickly: NodeClaim %s drifted %s after creation (%s), and %s. Replacing the nodes does not stop the drift.",
				p.Object.Name, recent.claim.Name, check.FormatDuration(recent.ageAtDrift()), check.Truncate(recent.reason, 60), how), because...)
		f.Headline = fmt.Sprintf("new nodes drift %s after creation (%s)", check.FormatDuration(recent.ageAtDrift()), check.Truncate(recent.reason, 40))
		f.Key = check.Truncate(recent.reason, 60)
		f.Remedies = []check.Remedy{{
			Summary: "Compare the NodeClass with the new NodeClaim and fix the mismatch. Until then, a disruption budget of 0 for Drifted stops the replacements.",
			Steps:   change.Describe(change.NodeClaim(recent.claim.Name)),
		}}
		return []check.Finding{f}
	}
	return nil
}

func driftConditionEvidence(d driftedNode) report.Evidence {
	return report.Evidence{Source: "api:nodeclaims.karpenter.sh/" + d.claim.Name, Field: "status.conditions[" + karpenter.ConditionDrifted + "]", Value: cmp.Or(d.reason, "True"),
		Means: fmt.Sprintf("created at %s, drifted %s later", check.UTC(d.claim.CreationTimestamp.Time), check.FormatDuration(d.ageAtDrift())), At: d.at}
}

// isProviderDrift reports whether a drift reason comes from the cloud provider and not from a change of the NodePool.
func isProviderDrift(reason string) bool {
	return !slices.Contains([]disruption.DriftReason{disruption.NodePoolDrifted, disruption.RequirementsDrifted}, disruption.DriftReason(reason))
}
