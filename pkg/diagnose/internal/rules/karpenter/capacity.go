package karpenter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/floor"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// mostFloors is how many lower bounds of a kind are told of a pool, the highest
// first.
const mostFloors = 3

// capacityFacts are how many nodes the pool has and its pods need at least. Nil
// where nodes or pods are not all known.
func (p *Pool) capacityFacts() []report.NodePoolCapacity {
	p.Gaps.AddError("cluster/pods.json", p.PodsErr, "the number of nodes that the pods need, and pod-level blockers, are unknown", "collect pods (list) of all namespaces")
	if !p.NodesKnown() || p.PodsErr != nil {
		return nil
	}
	pool := floor.Of(p.Members)
	out := report.NodePoolCapacity{NodePool: p.Object.Name, Nodes: len(pool.Nodes), Leaving: len(pool.Leaving), Starting: len(pool.Starting), Sizes: sizesOf(pool.Nodes), Pods: len(pool.Pods)}
	told := map[floor.Kind]int{}
	for i, f := range pool.Floors() {
		out.Needed = max(out.Needed, f.Nodes)
		told[f.By]++
		if i == 0 || f.Nodes > 1 && told[f.By] <= mostFloors {
			out.Floors = append(out.Floors, floorFact(pool, f))
		}
	}
	if n := p.pendingPods; n > 0 {
		p.Gaps.AddText("placement of pending pods", check.Plural(n, "pod")+" pending", "NodePool "+p.Object.Name+" may need more nodes than its running pods do", "")
	}
	return []report.NodePoolCapacity{out}
}

// pending counts pods that need a node and have none yet.
func pending(pods []corev1.Pod) int {
	n := 0
	for i := range pods {
		if p := &pods[i]; p.Spec.NodeName == "" && disruption.IsReschedulable(p) && p.DeletionTimestamp == nil {
			n++
		}
	}
	return n
}

// mostSizes is how many instance types are told of one by one.
const mostSizes = 12

// sizesOf are the instance types of nodes, the most frequent first.
func sizesOf(nodes []*disruption.Node) []report.NodeSize {
	count := map[string]int{}
	for _, n := range nodes {
		count[n.Node.Labels[corev1.LabelInstanceTypeStable]]++
	}
	var out []report.NodeSize
	for name, n := range count {
		out = append(out, report.NodeSize{InstanceType: name, Nodes: n})
	}
	slices.SortFunc(out, func(a, b report.NodeSize) int {
		return cmp.Or(cmp.Compare(b.Nodes, a.Nodes), cmp.Compare(a.InstanceType, b.InstanceType))
	})
	if len(out) > mostSizes {
		rest := report.NodeSize{InstanceType: "of other types"}
		for _, s := range out[mostSizes:] {
			rest.Nodes += s.Nodes
		}
		out = append(out[:mostSizes], rest)
	}
	return out
}

func floorFact(pool *floor.Pool, f floor.Floor) report.NodeFloor {
	fact := report.NodeFloor{Nodes: f.Nodes, By: string(f.By)}
	first := f.Pods[0]
	switch f.By {
	case floor.Requests:
		fact.Of = string(f.Resource)
		need := scaledown.FormatMilliRounded(f.Resource, f.Need)
		if f.Resource == corev1.ResourcePods {
			fact.Arithmetic = check.Plural(len(f.Pods), "pod") + holding(f.Bound, "take", func(n int64) string { return scaledown.FormatMilli(f.Resource, n) })
			fact.Because = largest(pool, f.Resource)
			break
		}
		fact.Arithmetic = fmt.Sprintf("%s requested by %s%s", need, check.Plural(len(f.Pods), "pod"), holding(f.Bound, "leave", func(n int64) string { return scaledown.FormatMilliRounded(f.Resource, n) }))
		fact.Because = append(fact.Because, report.Evidence{Source: "api:pods", Field: "spec.containers[].resources.requests." + string(f.Resource), Value: need,
			Means: "total requests of the pods on the NodePool's nodes that would need rescheduling"})
		fact.Because = append(fact.Because, largest(pool, f.Resource)...)
	case floor.LargePods:
		fact.Of = string(f.Resource)
		each := scaledown.FormatMilliRounded(f.Resource, f.Each)
		fact.Arithmetic = fmt.Sprintf("%s request %s or more each%s", check.Plural(len(f.Pods), "pod"), each, holding(f.Bound, "take", plainCount))
		fact.Because = append(fact.Because, scaledown.PodFieldEvidence(first, "spec.containers[].resources.requests."+string(f.Resource), each, "one of them"))
		fact.Because = append(fact.Because, largest(pool, f.Resource)...)
	case floor.NodeSelection:
		fact.Of = f.Label
		var parts []string
		for _, v := range f.Values[:min(len(f.Values), scaledown.MaxNamed)] {
			parts = append(parts, fmt.Sprintf("%d for %s (%s)", v.Nodes, check.Truncate(v.Value, 100), check.Plural(v.Pods, "pod")))
		}
		if n := len(f.Values) - scaledown.MaxNamed; n > 0 {
			parts = append(parts, check.Plural(n, "other value"))
		}
		fact.Arithmetic = fmt.Sprintf("%s = %d: pods that select different values cannot share a node", strings.Join(parts, " + "), f.Nodes)
		fact.Because = append(fact.Because, scaledown.PodFieldEvidence(first, "spec.nodeSelector or required node affinity", f.Label, "one of the pods that select a value"))
	default:
		fact.Of = workloads(f.Pods)
		fact.Arithmetic = fmt.Sprintf("%s, at most %d per node%s", check.Plural(len(f.Pods), "pod"), f.Constraint.MaxSkew, holding(f.Bound, "hold", plainCount))
		fact.Because = append(fact.Because, scaledown.PodFieldEvidence(first, f.Constraint.Path, fmt.Sprintf("%s, selects %s", f.Constraint.Key, check.Truncate(f.Constraint.Selector(), 200)), "the same for all of these pods"))
	}
	return fact
}

// holding tells what the largest nodes hold, one fewer than needed and all that are.
func holding(b floor.Bound, verb string, write func(int64) string) string {
	switch {
	case b.Nodes <= 1 && b.Endless():
		return ""
	case b.Nodes <= 1:
		return fmt.Sprintf("; the largest node %ss %s", verb, write(b.Held))
	}
	text := fmt.Sprintf("; the %d largest nodes %s %s", b.Nodes-1, verb, write(b.Fewer))
	if b.Nodes == 2 {
		text = fmt.Sprintf("; the largest node %ss %s", verb, write(b.Fewer))
	}
	if !b.Endless() {
		text += fmt.Sprintf(", the %d largest %s", b.Nodes, write(b.Held))
	}
	return text
}

func largest(pool *floor.Pool, name corev1.ResourceName) []report.Evidence {
	node, room := pool.Largest(name)
	if node == nil {
		return nil
	}
	return []report.Evidence{{Source: "api:nodes/" + node.Node.Name, Field: "status.allocatable." + string(name), Value: check.QuantityOrNone(node.Node.Status.Allocatable, name),
		Means: fmt.Sprintf("the largest; its DaemonSet and static pods leave %s", scaledown.FormatMilliRounded(name, room))}}
}

func plainCount(n int64) string { return fmt.Sprint(n) }

// workloads are the controllers of pods, by name.
func workloads(pods []*corev1.Pod) string {
	var names []string
	seen := map[string]bool{}
	for _, pod := range pods {
		if name := scaledown.WorkloadName(pod); !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return check.JoinFirstFew(names)
}
