package karpenter

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(nodeUnsynced, report.KarpenterUnsynced)
	poolRule(poolUnsynced, report.KarpenterUnsynced)
}

// karpenterUnsynced: while a NodeClaim has no instance Karpenter takes its view
// of the cluster for incomplete and disrupts nothing at all, in no pool
// (Karpenter 1.14, pkg/controllers/state/cluster.go: Synced). It is told
// where a launch takes longer than it should.
func karpenterUnsynced(c *Cluster) []check.Finding {
	hanging := c.hangingClaims()
	if len(hanging) == 0 {
		return nil
	}
	var names []string
	var because []report.Evidence
	oldest := hanging[0]
	for _, claim := range hanging {
		if claim.CreationTimestamp.Before(&oldest.CreationTimestamp) {
			oldest = claim
		}
		names = append(names, claim.Name)
		if len(because) >= scaledown.MaxQuotedPods {
			continue
		}
		source := "api:nodeclaims.karpenter.sh/" + claim.Name
		e := report.Evidence{Source: source, Field: "status.providerID", Value: "(absent)", Means: "no instance, " + c.Since(claim.CreationTimestamp)}
		e.At = metav1.NewTime(claim.CreationTimestamp.Time)
		because = append(because, e)
		if l := claim.Condition(karpenter.ConditionLaunched); l != nil && l.Status != "True" {
			because = append(because, report.Evidence{Source: source, Field: "status.conditions[Launched]", Value: check.Truncate(fmt.Sprintf("%s %s: %s", l.Status, l.Reason, l.Message), 300), Means: "the launch status", At: l.LastTransitionTime})
		}
	}
	f := check.NewFinding(report.KarpenterUnsynced, report.Proven, report.Subject{Kind: "NodeClaim", Name: oldest.Name},
		fmt.Sprintf("Karpenter pauses disruption in all NodePools until %s has an instance or is deleted: %s without providerID, the oldest %s.", check.Verb(len(hanging), "NodeClaim "+oldest.Name, "every NodeClaim"), check.JoinFirstFew(names), c.Since(oldest.CreationTimestamp)), because...)
	if c.Metrics.Synced != nil {
		f.Because = append(f.Because, report.Evidence{Source: scaledown.MetricsSource, Field: price.StateSynced, Value: c.Metrics.SyncedText, Means: "0 means that the cluster state was not synced"})
	}
	f.Headline = "the NodeClaim has had no instance for " + check.FormatDuration(c.At.Sub(oldest.CreationTimestamp.Time))
	f.Remedies = []check.Remedy{{Summary: "Find out why the launch is stuck.", Steps: change.Describe(change.NodeClaim(oldest.Name))}, {Summary: "If the NodeClaim cannot launch, delete it.", Steps: change.Delete(change.NodeClaim(oldest.Name)),
		Effect: "the cluster state syncs once every NodeClaim has a providerID", Cautions: report.Warn(report.CautionNote, "Karpenter provisions again for the pods that were waiting for it.")}}
	c.explainLaunchFailure(&f, oldest)
	return []check.Finding{f}
}

// hangingClaims have been without an instance for longer than a launch takes.
func (c *Cluster) hangingClaims() (hanging []*karpenter.NodeClaim) {
	for _, claim := range c.Unlaunched {
		if supply.IsLaunchOverdue(claim, c.At) {
			hanging = append(hanging, claim)
		}
	}
	return hanging
}

func poolUnsynced(p *Pool) []check.Finding { return karpenterUnsynced(p.Cluster) }

func nodeUnsynced(n *nodeCase) []check.Finding {
	if !n.State.Managed() {
		return nil
	}
	return karpenterUnsynced(n.Cluster)
}
