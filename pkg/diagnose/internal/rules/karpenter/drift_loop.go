package karpenter

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(ofPool(driftLoop), report.DriftLoop)
	poolRule(driftLoop, report.DriftLoop)
}

const (
	// soonDrifted is how long a successor lives at most before it is drifted again.
	soonDrifted = 2 * time.Hour
	// bornDrifted is that of a node which nothing can have overtaken. Karpenter looks
	// for drift every 5 min, and what it finds of a node that is just starting may
	// pass.
	bornDrifted  = 5 * time.Minute
	staysDrifted = 10 * time.Minute
)

// drifted is a node of the pool that Karpenter has marked.
type drifted struct {
	claim  *karpenter.NodeClaim
	reason string
	at     metav1.Time
}

func (d drifted) age() time.Duration { return d.at.Sub(d.claim.CreationTimestamp.Time) }

// driftLoop reports nodes that drift soon after their creation, so that replacing them does not end the drift.
func driftLoop(p *Pool) []check.Finding {
	var marked []drifted
	for _, n := range p.Members {
		if n.NodeClaim == nil {
			continue
		}
		if c := n.NodeClaim.Condition(karpenter.ConditionDrifted); c != nil && c.Status == metav1.ConditionTrue && !c.LastTransitionTime.After(p.At) {
			marked = append(marked, drifted{n.NodeClaim, c.Reason, c.LastTransitionTime})
		}
	}
	slices.SortStableFunc(marked, func(left, right drifted) int {
		return left.claim.CreationTimestamp.Compare(right.claim.CreationTimestamp.Time)
	})
	for _, late := range slices.Backward(marked) {
		if late.age() < 0 || late.age() > soonDrifted {
			continue
		}
		before := slices.IndexFunc(marked, func(d drifted) bool {
			return d.reason == late.reason && d.at.Before(&late.claim.CreationTimestamp)
		})
		born := late.age() <= bornDrifted && p.At.Sub(late.at.Time) >= staysDrifted && ofProvider(late.reason)
		if before < 0 && !born {
			continue
		}
		because := []report.Evidence{driftedAt(late)}
		how := "it was drifted from the start"
		if before >= 0 {
			because = append(because, driftedAt(marked[before]))
			how = fmt.Sprintf("it was created after %s had drifted for the same reason", marked[before].claim.Name)
		}
		f := check.NewFinding(report.DriftLoop, report.Likely, p.Subject(),
			fmt.Sprintf("New nodes of NodePool %s drift again quickly: NodeClaim %s drifted %s after creation (%s), and %s. Replacing the nodes does not stop the drift.",
				p.Object.Name, late.claim.Name, scaledown.FormatDuration(late.age()), check.Truncate(late.reason, 60), how), because...)
		f.Headline = fmt.Sprintf("new nodes drift %s after creation (%s)", scaledown.FormatDuration(late.age()), check.Truncate(late.reason, 40))
		f.Key = check.Truncate(late.reason, 60)
		f.Remedies = []check.Remedy{{
			Summary: "Compare the NodeClass with the new NodeClaim and fix the mismatch. Until then, a disruption budget of 0 for Drifted stops the replacements.",
			Steps:   change.Describe(change.NodeClaim(late.claim.Name)),
		}}
		return []check.Finding{f}
	}
	return nil
}

func driftedAt(d drifted) report.Evidence {
	return report.Evidence{Source: "api:nodeclaims.karpenter.sh/" + d.claim.Name, Field: "status.conditions[" + karpenter.ConditionDrifted + "]", Value: cmp.Or(d.reason, "True"),
		Means: fmt.Sprintf("created at %s, drifted %s later", check.UTC(d.claim.CreationTimestamp.Time), scaledown.FormatDuration(d.age())), At: d.at}
}

// ofProvider reports whether a drift reason comes from the cloud provider and not from a change of the NodePool.
func ofProvider(reason string) bool {
	return !slices.Contains([]disruption.DriftReason{disruption.NodePoolDrifted, disruption.RequirementsDrifted}, disruption.DriftReason(reason))
}
