package karpenter

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(ofPool(nodePoolLimitReached), report.NodePoolLimitReached)
	poolRule(nodePoolLimitReached, report.NodePoolLimitReached)
}

// nodePoolLimitReached reports a pool that has reached a limit, so that Karpenter launches no further node for it (Karpenter 1.14,
// pkg/controllers/provisioning/scheduling and pkg/apis/v1/nodepool.go: ExceededBy). A limit never removes a node.
func nodePoolLimitReached(p *Pool) []check.Finding {
	var resources, reached, sums []string
	var because []report.Evidence
	exceeded := false
	for _, name := range sortedResources(p.Object.Spec.Limits) {
		limit := p.Object.Spec.Limits[name]
		used, ok := usedByPool(p.Object, name)
		if !ok {
			p.Gaps.AddText("status.resources of NodePool "+p.Object.Name, "no "+string(name)+" in it", "whether spec.limits."+string(name)+" is reached is not known", "collect nodepools.karpenter.sh with its status")
			continue
		}
		if used.Cmp(limit) < 0 {
			continue
		}
		exceeded = exceeded || used.Cmp(limit) > 0
		resources = append(resources, string(name))
		left := limit.DeepCopy()
		left.Sub(used)
		if left.Sign() < 0 {
			left = resource.Quantity{}
		}
		reached = append(reached, fmt.Sprintf("%s %s of %s", name, used.String(), limit.String()))
		sums = append(sums, fmt.Sprintf("%s: %s used, limit %s: remaining %s", name, used.String(), limit.String(), left.String()))
		because = append(because, p.Field("status.resources."+string(name), used.String(), "total capacity of the NodePool's nodes"),
			p.Field("spec.limits."+string(name), limit.String(), "Karpenter launches no node that would exceed this limit"))
	}
	if len(reached) == 0 {
		return nil
	}
	means := "Karpenter launches no additional node, and a replacement only if it fits the limit once the replaced nodes are removed"
	if exceeded {
		means = "Karpenter launches no node, not even a replacement, until usage drops to the limit; a limit never removes nodes"
	}
	f := check.NewFinding(report.NodePoolLimitReached, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s has reached spec.limits (%s): %s.", p.Object.Name, strings.Join(reached, ", "), means), because...)
	f.Arithmetic = strings.Join(sums, "; ")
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
	if r, ok := p.raiseLimitsFix(); ok {
		f.Remedies[0] = r
	}
	return []check.Finding{f}
}

// usedByPool is what the pool's status counts of a resource.
func usedByPool(pool *karpenter.NodePool, name corev1.ResourceName) (resource.Quantity, bool) {
	if q, ok := pool.Status.Resources[name]; ok {
		return q, true
	}
	if name == "nodes" && pool.Status.Nodes != nil {
		return *resource.NewQuantity(*pool.Status.Nodes, resource.DecimalSI), true
	}
	return resource.Quantity{}, false
}

func sortedResources(list corev1.ResourceList) []corev1.ResourceName {
	var names []corev1.ResourceName
	for name := range list {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// raiseLimitsFix leaves room for one more node as small as the smallest of the pool.
func (p *Pool) raiseLimitsFix() (check.Remedy, bool) {
	limits := map[corev1.ResourceName]string{}
	for _, name := range sortedResources(p.Object.Spec.Limits) {
		used, ok := usedByPool(p.Object, name)
		if !ok || used.Cmp(p.Object.Spec.Limits[name]) < 0 {
			continue
		}
		var least resource.Quantity
		for _, n := range p.Members {
			if n.Node == nil {
				continue
			}
			size := n.Node.Status.Capacity[name]
			if name == "nodes" {
				size = resource.MustParse("1")
			}
			if size.Sign() > 0 && (least.IsZero() || size.Cmp(least) < 0) {
				least = size
			}
		}
		if least.IsZero() {
			return check.Remedy{}, false
		}
		used.Add(least)
		limits[name] = used.String()
	}
	return check.Remedy{Summary: "To let the NodePool grow, raise spec.limits by the size of its smallest node.", Steps: p.editor.patchSpec(limits, "limits"),
		Effect: "one more node can be launched; a limit never removes nodes, so lowering it does not scale down"}, len(limits) > 0
}
