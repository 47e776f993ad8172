package admission

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// largeCut is the share of a request above which a workload is unlikely to run as before.
const largeCut = 0.25

// withRequestCut sets r.Cut to the fraction by which q lowers a container's request, and adds a warning if that is large. It ignores init
// containers that are not sidecars.
func withRequestCut(r check.Remedy, pod *corev1.Pod, container string, name corev1.ResourceName, q resource.Quantity) check.Remedy {
	for _, containerFacts := range facts.ContainersOf(pod) {
		current := containerFacts.Resources.Requests[name]
		runsOnce := containerFacts.Init && !containerFacts.Sidecar
		if containerFacts.Name != container || runsOnce || current.Cmp(q) <= 0 {
			continue
		}
		r.Cut = 1 - q.AsApproximateFloat64()/current.AsApproximateFloat64()
		r.CutsCPU = name == corev1.ResourceCPU
		if r.Cut > largeCut {
			r.Summary = check.Sentences(r.Summary, fmt.Sprintf("That is %.0f%% less than %s.", 100*r.Cut, &current))
			r.Warn(report.CautionSideEffect, fmt.Sprintf("Container %s may not work with so much less.", container))
		}
	}
	return r
}

// fixCost orders the fixes of a rejected pod by what its workload gives up. A change of the kubelet reaches every pod of the node, so it
// follows each fix for the pod alone that is likely to cure it.
type fixCost int

const (
	podKeepsSize fixCost = iota
	podsMove
	smallCPUCut
	kubeletSetting
	smallRequestCut
	adviceOnly
	anotherNode
	largeRequestCut
	sizeNeedsNode
)

// costOf classifies a fix by what the workload loses with it.
func costOf(r check.Remedy) fixCost {
	switch {
	case needsAnotherNode(r):
		return sizeNeedsNode
	case r.Cut > largeCut:
		return largeRequestCut
	case r.Cut > 0 && r.CutsCPU:
		return smallCPUCut
	case r.Cut > 0:
		return smallRequestCut
	case check.ChangesKubelet(r), addsHugePages(r):
		return kubeletSetting
	case r.Relocates:
		return podsMove
	case check.IsNodeSearch(r):
		return anotherNode
	case len(r.Steps) == 0 && r.Intent == nil:
		return adviceOnly
	}
	return podKeepsSize
}

// rankByCost removes duplicate fixes, and sorts the rest by their cost to the workload. A fix that lowers a request, moves pods or changes
// the kubelet becomes an alternative if a usable fix costs less.
func rankByCost(remedies []check.Remedy) []check.Remedy {
	var ranked []check.Remedy
	for _, r := range remedies { // several causes can propose the same fix
		if len(r.Steps) == 0 || !slices.ContainsFunc(ranked, func(other check.Remedy) bool { return other.Steps.Equal(r.Steps) }) {
			ranked = append(ranked, r)
		}
	}
	slices.SortStableFunc(ranked, func(left, right check.Remedy) int { return int(costOf(left) - costOf(right)) })
	first := slices.IndexFunc(ranked, func(r check.Remedy) bool { return !check.Failed(r) && !r.Alternative })
	if first < 0 {
		return ranked
	}
	lowestCost := costOf(ranked[first])
	if lowestCost == anotherNode && slices.ContainsFunc(ranked, needsAnotherNode) { // that size outranks a search, so one that fits has to stay
		lowestCost = largeRequestCut
	}
	for i, r := range ranked {
		cost := costOf(r)
		isFurtherChange := i > first && (cost == kubeletSetting || cost == podsMove)
		if isFurtherChange || (cost > lowestCost && r.Cut > 0) {
			ranked[i].Alternative = true
		}
	}
	return withUnreadNodesNoted(ranked)
}

// reorderContainersFixes proposes to list the rejected container first, if the node then admits the pod.
func (a *admissionReplay) reorderContainersFixes(n *nodeView, container string) []check.Remedy {
	i := slices.IndexFunc(a.pod.Spec.Containers, func(spec corev1.Container) bool { return spec.Name == container })
	if i <= 0 {
		return nil
	}
	pod := a.pod.DeepCopy()
	all := pod.Spec.Containers
	pod.Spec.Containers = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	if !n.wouldAdmit(a.remedied(), node.Pod{Pod: pod}) {
		return nil
	}
	names := func(containers []corev1.Container) (out []string) {
		for _, spec := range containers {
			out = append(out, spec.Name)
		}
		return out
	}
	r := fix.ReorderContainers(a.object, fmt.Sprintf("List container %s first, so that the kubelet places it before %s.", container, check.Join(names(all[:i]))), names(all), names(pod.Spec.Containers))
	r.Effect = replayedEffect
	r.Check = a.admittedCheck()
	return []check.Remedy{r}
}
