package evictions

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// FullNode joins the findings of a pod on a node whose memory is full. An OOM kill there and the threat of an eviction have one cause, and a
// pod that is only a bystander is told which workload holds the memory.
var FullNode = check.Combiner[*facts.Pod]{Combine: func(pod *facts.Pod, findings []check.Finding) []check.Finding {
	threatened := slices.ContainsFunc(findings, func(f check.Finding) bool {
		return f.Code == report.EvictionNext && f.Reason == report.Reason(corev1.NodeMemoryPressure)
	})
	for i, f := range findings {
		killed := (f.Code == report.NodeAllocatableOOM || f.Code == report.NodeOOM) && !f.Past
		evicted := f.Code == report.EvictedNodePressure && f.Key == string(corev1.ResourceMemory)
		if killed && threatened {
			findings[i].Explains = append(f.Explains, report.EvictionNext)
		}
		if hasCulprit := evicted && report.Figures(f.Figures).Has(report.FigureCause); (killed || evicted) && !hasCulprit {
			nameLargestWorkload(pod, &findings[i])
		}
	}
	return findings
}}

// nameLargestWorkload adds a figure if another workload exceeds its requests, and holds over half of the node's allocatable memory.
func nameLargestWorkload(pod *facts.Pod, f *check.Finding) {
	largest := largestWorkloadOf(pod.Node)
	if pod.Node.Object == nil || largest.held <= largest.requested || largest.Subject == workload.SubjectOf(&pod.Object.ObjectMeta) {
		return
	}
	if allocatable := memsize.Bytes(pod.Node.Object.Status.Allocatable); allocatable == 0 || largest.held <= allocatable/2 {
		return
	}
	text := fmt.Sprintf("%s now holds %s on this node, and requests %s", facts.KindAndName(largest.Kind, largest.Namespace+"/"+largest.Name), check.Bytes(largest.held), check.Bytes(largest.requested))
	f.Figures = append(report.Figures{{Name: "node", Label: screen.Node, Text: text}}, f.Figures...).Top(report.MaxFigures)
	f.Because = append(f.Because, largest.because...)
}

// workloadMemory is the unreclaimable and the requested memory of a workload's pods on one node.
type workloadMemory struct {
	workload.Subject
	held, requested uint64
	because         []report.Evidence
}

var largestWorkloadOf = facts.MemoizePerNode(func(n *facts.Node) (largest workloadMemory) {
	if n.TreeErr != nil || n.Mode != cgroup.V2 {
		return largest
	}
	totals := map[workload.Subject]workloadMemory{}
	for i := range n.Pods {
		pod := &n.Pods[i]
		groups, err := n.Tree.Pod(pod)
		if err != nil {
			continue
		}
		stat, err := groups.Pod.MemoryStat()
		held, known := stat.Held()
		if err != nil || !known {
			continue
		}
		owner := workload.SubjectOf(&pod.ObjectMeta)
		total := totals[owner]
		total.Subject = owner
		total.held += min(held.Bytes, maxSummand)
		total.requested += min(memsize.Bytes(resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})), maxSummand)
		total.because = append(total.because, n.FileEvidence(groups.Pod.File("memory.stat"), "unreclaimable", fmt.Sprint(held.Bytes), "pod "+pod.Name))
		totals[owner] = total
		if total.held > largest.held {
			largest = total
		}
	}
	return largest
})
