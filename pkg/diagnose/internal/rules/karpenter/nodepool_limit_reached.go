package karpenter

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	nodeRule(ofPool(nodePoolLimitReached), report.NodePoolLimitReached)
	poolRule(poolLimits, report.NodePoolLimitReached)
}

// poolLimits reports the limits that keep pods Pending, or else those that are reached.
func poolLimits(p *Pool) []check.Finding {
	if found := limitKeepsPodsPending(p); len(found) > 0 {
		return found
	}
	return nodePoolLimitReached(p)
}

// limitKeepsPodsPending is only likely, because something else may keep a pod Pending too.
func limitKeepsPodsPending(p *Pool) []check.Finding {
	hold := p.limitHold()
	if hold == nil {
		return nil
	}
	usage, because := hold.Usage()
	headline := "spec.limits keeps " + check.Plural(len(hold.Pods), "pod") + " Pending"
	because = append(because, scaledown.PodFieldEvidence(hold.Pods[0], "status.conditions[PodScheduled]", corev1.PodReasonUnschedulable, "it would fit a new node of the NodePool"))
	f := check.NewFinding(report.NodePoolLimitReached, report.Likely, p.Subject(), usage+", so "+headline+".", because...)
	f.Headline = headline
	f.Reason = scaledown.ReasonPodsPending
	f.Key = strings.Join(hold.Resources(), ",")
	f.Figures = []report.Figure{
		report.FigureCause.Row(usage + ", which leaves no room for another node"),
		{Name: "pending", Label: screen.Pods, Text: "the limit affects " + workloads(hold.Pods)},
	}
	f.Remedies = []check.Remedy{hold.Fix()}
	return []check.Finding{f}
}

// nodePoolLimitReached reports a pool that has reached a limit, so that Karpenter launches no further node for it (Karpenter 1.14,
// pkg/controllers/provisioning/scheduling and pkg/apis/v1/nodepool.go: ExceededBy). A limit never removes a node.
func nodePoolLimitReached(p *Pool) []check.Finding {
	var resources, reached, calculations []string
	var because []report.Evidence
	exceeded := false
	for _, name := range sortedResources(p.Object.Spec.Limits) {
		limit := p.Object.Spec.Limits[name]
		used, ok := supply.UsedByPool(p.Object, name)
		if !ok {
			p.Gaps.AddText("status.resources of NodePool "+p.Object.Name, "no "+string(name)+" in it", "whether spec.limits."+string(name)+" is reached is not known", "collect nodepools.karpenter.sh with its status")
			continue
		}
		if used.Cmp(limit) < 0 {
			continue
		}
		exceeded = exceeded || used.Cmp(limit) > 0
		resources = append(resources, string(name))
		remaining := limit.DeepCopy()
		remaining.Sub(used)
		if remaining.Sign() < 0 {
			remaining = resource.Quantity{}
		}
		reached = append(reached, fmt.Sprintf("%s %s of %s", name, used.String(), limit.String()))
		calculations = append(calculations, fmt.Sprintf("%s: %s used, limit %s: remaining %s", name, used.String(), limit.String(), remaining.String()))
		because = append(because, p.Field("status.resources."+string(name), used.String(), "total capacity of the NodePool's nodes"),
			p.Field("spec.limits."+string(name), limit.String(), "Karpenter launches no node that would exceed this limit"))
	}
	if len(reached) == 0 {
		return nil
	}
	consequence := "Karpenter launches no additional node, and a replacement only if it fits the limit once the replaced nodes are removed"
	if exceeded {
		consequence = "Karpenter launches no node, not even a replacement, until usage drops to the limit; a limit never removes nodes"
	}
	f := check.NewFinding(report.NodePoolLimitReached, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s has reached spec.limits (%s): %s.", p.Object.Name, strings.Join(reached, ", "), consequence), because...)
	f.Arithmetic = strings.Join(calculations, "; ")
	f.Key = strings.Join(resources, ",")
	f.Remedies = []check.Remedy{{
		Summary: "Raise spec.limits by at least the smallest allowed node, so that Karpenter can launch replacements.",
		Steps:   p.editor.openEditor(),
		Effect:  "a limit never removes nodes, so lowering it does not scale down",
	}}
	f.Headline = "spec.limits reached: " + check.Join(reached)
	if exceeded {
		f.Headline = "spec.limits exceeded: " + check.Join(reached)
	}
	if hold := p.limitHold(); hold != nil {
		f.Remedies[0] = hold.Fix()
	} else if supply.HasZeroLimit(p.Object, resources) {
		f.Remedies[0] = scaledown.TurnedOffPoolFix(p.Object.Name)
	} else if r, ok := p.raiseLimitsFix(); ok {
		f.Remedies[0] = r
	}
	return []check.Finding{f}
}

func sortedResources(list corev1.ResourceList) []corev1.ResourceName {
	var names []corev1.ResourceName
	for name := range list {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// raiseLimitsFix returns the fix that raises each reached limit to fit one more node of the pool's smallest size. It returns false if no
// limit is reached or that size is unknown.
func (p *Pool) raiseLimitsFix() (check.Remedy, bool) {
	limits := map[corev1.ResourceName]string{}
	for _, name := range sortedResources(p.Object.Spec.Limits) {
		used, ok := supply.UsedByPool(p.Object, name)
		if !ok || used.Cmp(p.Object.Spec.Limits[name]) < 0 {
			continue
		}
		smallest := smallestNodeCapacity(p.Members, name)
		if smallest.IsZero() {
			return check.Remedy{}, false
		}
		used.Add(smallest)
		limits[name] = used.String()
	}
	return check.Remedy{Summary: "To let the NodePool grow, raise spec.limits by the size of its smallest node.", Steps: p.editor.patchSpec(limits, "limits"),
		Effect: "one more node can be launched; a limit never removes nodes, so lowering it does not scale down"}, len(limits) > 0
}

// smallestNodeCapacity returns the smallest capacity above 0 that any of the nodes has of a resource, or 0 if there is none. Each node has
// 1 of the resource "nodes".
func smallestNodeCapacity(nodes []*disruption.Node, name corev1.ResourceName) resource.Quantity {
	var smallest resource.Quantity
	for _, n := range nodes {
		if n.Node == nil {
			continue
		}
		size := n.Node.Status.Capacity[name]
		if name == "nodes" {
			size = resource.MustParse("1")
		}
		if size.Sign() > 0 && (smallest.IsZero() || size.Cmp(smallest) < 0) {
			smallest = size
		}
	}
	return smallest
}
