package evictions

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nameCulprit adds the pod that caused the pressure to the finding of another pod's eviction. If no eviction shows one, a neighbor that is
// further above its request now is named as a candidate.
func nameCulprit(pod *facts.Pod, evicted nodepressure.Eviction, f *check.Finding) {
	if culprit, found := nodepressure.OtherCulpritOf(pod, evicted); found {
		showCulprit(pod.Node, culprit, f)
		return
	}
	neighbors := nodepressure.NeighborsAboveRequest(pod)
	if evicted.Resource != string(corev1.ResourceMemory) || len(neighbors) == 0 || evicted.Excess() == 0 {
		return
	}
	largest := slices.MaxFunc(neighbors, func(left, right eviction.Candidate) int { return cmp.Compare(left.Excess(), right.Excess()) })
	if largest.Excess() > evicted.Excess() {
		addCause(f, fmt.Sprintf("Probably pod %s/%s, which now uses %s more than it requests", largest.Pod.Namespace, largest.Pod.Name, check.Bytes(uint64(largest.Excess()))))
		f.CapCause(report.Possible)
	}
}

// showCulprit adds the victim that was furthest above its request. A pod that was not evicted may have been further.
func showCulprit(node *facts.Node, culprit nodepressure.Victim, f *check.Finding) {
	consumer, _ := culprit.LargestConsumer()
	addCause(f, fmt.Sprintf("Pod %s used %s and requested %s. It was evicted at %s", culprit.Pod,
		culprit.FormatAmount(consumer.Usage), culprit.FormatAmount(consumer.Request), node.Clocks([]time.Time{culprit.At})))
	f.Because = check.DedupeEvidence(append(f.Because, culprit.Evidence))
	f.CapCause(report.Likely)
}

func addCause(f *check.Finding, text string) {
	f.Figures = append(report.Figures{report.FigureCause.Row(text)}, f.Figures...).Top(report.MaxFigures)
}
