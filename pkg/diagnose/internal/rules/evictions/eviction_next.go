package evictions

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	podRule(podEvictionNext, report.EvictionNext)
	nodeRule(nodeEvictionNext, report.EvictionNext)
}

// nodeEvictionNext reports the pod that the kubelet would evict next, if a signal is at or near its threshold. The signals, thresholds and
// ranking are those of the eviction manager (kubelet 1.34 to 1.38, pkg/kubelet/eviction).
func nodeEvictionNext(n *facts.Node) []check.Finding {
	if f, _, ok := evictionNext(n); ok {
		return []check.Finding{f}
	}
	return pressureWithoutRanking(n)
}

// podEvictionNext reports that this pod is the one that the kubelet would evict next.
func podEvictionNext(pod *facts.Pod) []check.Finding {
	if f, uid, ok := evictionNext(pod.Node); ok && uid == pod.UID {
		return []check.Finding{f}
	}
	return nil
}

// evictionNext returns the finding about the pod that the kubelet would evict next, and that pod's UID. It returns false if no signal is
// near its threshold, or the order of the pods is unknown.
func evictionNext(n *facts.Node) (check.Finding, string, bool) {
	if n.PodsErr != nil {
		return check.Finding{}, "", false // a pod that was not read may rank first
	}
	for _, pressure := range nodepressure.CompareWithThresholds(n) {
		if !pressure.NearThreshold() && !writerNearsThreshold(n, pressure) {
			continue
		}
		queue, ok := nodepressure.RankForEviction(n, pressure.Signal)
		if !ok {
			continue
		}
		next, rank, ok := queue.Next()
		if !ok {
			continue
		}
		return evictionNextFinding(n, pressure, queue, next, rank), cgroup.PodUID(next.Pod), true
	}
	return check.Finding{}, "", false
}

// evictionNextFinding returns the finding about next, the pod that the kubelet would evict first under the pressure p. rank is its index in
// the queue.
func evictionNextFinding(n *facts.Node, p nodepressure.Pressure, queue nodepressure.Queue, next eviction.Candidate, rank int) check.Finding {
	pod := next.Pod
	intro := "The kubelet would evict this pod next"
	if p.ThresholdMet() && !p.Threshold.Soft {
		intro = "The kubelet evicts this pod next"
	}
	f := check.NewFinding(report.EvictionNext, report.Likely, report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name},
		fmt.Sprintf("%s: %s; pod %s/%s %s, and ranks first of %s%s.", intro, p.Text(), pod.Namespace, pod.Name, describeRank(p, next), check.Plural(len(queue.Order), "pod"), tieText(p, queue, rank)))
	f.Reason = report.Reason(nodepressure.ConditionOf(p.Name))
	if len(queue.Unknown) > 0 {
		f.Cap(report.Possible)
		n.Gaps.AddText("nodes/"+n.Name+"/stats-summary.json", fmt.Sprintf("the usage of %s is unknown, including %s", check.Plural(len(queue.Unknown), "pod"), queue.Unknown[0]),
			"another pod may be evicted before this one", facts.KubeletEndpointAdvice(statsErr(n), "/stats/summary"))
	}
	f.Headline = fmt.Sprintf("the node has %s; it evicts below %s", freeText(n, p), p.FormatAmount(p.Level))
	f.Figures = []report.Figure{{Name: "signal", Label: screen.Usage, Text: fmt.Sprintf("%s: %s of %s", p.Name, p.FormatAmount(p.Available), p.FormatAmount(p.Capacity))}, {Name: "rank", Label: screen.Detail, Text: "this pod is evicted first, because it " + describeRank(p, next)}}
	addNextEvictionEvidence(n, &f, p, queue)
	if !queue.FromKubeletStats {
		n.Gaps.AddError("nodes/"+n.Name+"/stats-summary.json", statsErr(n), "the ranking uses cgroup stats instead of the kubelet's stats", facts.KubeletEndpointAdvice(statsErr(n), "/stats/summary"))
	}
	addNextEvictionFixes(n, &f, p, next)
	return f
}

// addNextEvictionEvidence adds to f the signal with its threshold and calculation, and the order in which pods would be evicted.
func addNextEvictionEvidence(n *facts.Node, f *check.Finding, p nodepressure.Pressure, queue nodepressure.Queue) {
	f.Because = append(f.Because, p.Evidence...)
	f.Because = append(f.Because, n.ConfigEvidence(p.Threshold.Field, p.Threshold.Text, describeThreshold(n, p)))
	if condition, ok := nodepressure.ConditionEvidence(n, p.Name); ok {
		f.Because = append(f.Because, condition)
	}
	f.Because = append(f.Because, rankEvidence(p, queue)...)
	f.Arithmetic = p.Arithmetic
	if s, ok := nodepressure.MemorySignal(n); ok && p.Name == nodepressure.SignalMemory && p.Arithmetic == "" {
		f.Because = append(f.Because, s.Evidence...)
		f.Arithmetic = "from the node's cgroup stats, " + s.Arithmetic
	}
	if p.Threshold.MinReclaim != "" {
		f.Because = append(f.Because, n.ConfigEvidence("evictionMinimumReclaim["+p.Threshold.Signal+"]", p.Threshold.MinReclaim,
			"once met, the threshold stays met until "+p.FormatAmount(p.Threshold.Until(p.Capacity))+" is free"))
	}
}

// addNextEvictionFixes adds to f the fixes for next, the pod that would be evicted first, with their figures and evidence. It starts with
// general advice, and puts each more specific fix in front.
func addNextEvictionFixes(n *facts.Node, f *check.Finding, p nodepressure.Pressure, next eviction.Candidate) {
	pod := next.Pod
	f.Remedies = []check.Remedy{{
		Summary: "Set requests close to actual usage. Pods above their requests are evicted first.",
		Effect:  "The kubelet evicts one pod every 10s: first pods without stats (no running container), then pods above their request, then by lower priority, then by larger excess.",
	}}
	f.Remedies = append(nextVictimRequestFixes(podWithoutCgroups(n, pod), p, next), f.Remedies...)
	if nodepressure.ConditionOf(p.Name) == corev1.NodeDiskPressure && needsCleanup(n, p) {
		f.Remedies = append(diskPressureFixes(n, p), f.Remedies...)
	}
	if breakdown, ok := diskBreakdownFigure(n); ok && resourceOfSignal(p.Name) == string(corev1.ResourceEphemeralStorage) {
		f.Figures = append(f.Figures, breakdown)
	}
	if p.Name == nodepressure.SignalPIDs {
		f.Remedies = append([]check.Remedy{findProcessLeakFix(n, "")}, f.Remedies...)
		if next.Usage > p.Capacity/4 { // this pod alone uses over a quarter of the node's PIDs
			f.Remedies[0] = findProcessLeakFix(n, "pod "+pod.Namespace+"/"+pod.Name)
		}
	}
	metWithRoomLeft := p.ThresholdMet() && p.Available > p.Capacity/5 // with less memory free, a request protects the pod better
	if metWithRoomLeft || nodepressure.ConditionOf(p.Name) == corev1.NodeDiskPressure {
		leadWithLowerThreshold(n, f, p.Name)
	}
	if outside, ok := memoryOutsidePods(n); ok && p.ThresholdMet() && nodepressure.ConditionOf(p.Name) == corev1.NodeMemoryPressure {
		f.Figures = append(f.Figures, outside.figure)
		f.Because = append(f.Because, outside.evidence)
		f.Remedies = append(outside.fixes(), f.Remedies...)
	}
	if !next.Known {
		f.Remedies[len(f.Remedies)-1].Summary = "Get one of the pod's containers running. A pod with no running container is evicted first, regardless of request and priority."
	}
}

// needsCleanup reports whether a disk is full or about to be, so that a higher request would only get another pod evicted.
func needsCleanup(n *facts.Node, p nodepressure.Pressure) bool {
	return p.ThresholdMet() || writerNearsThreshold(n, p)
}

// nextVictimRequestFixes raises the request of a pod that would be evicted next because it exceeds that request. Once a disk is full,
// freeing it comes first, and the pod that fills it gets no request.
func nextVictimRequestFixes(pod *facts.Pod, p nodepressure.Pressure, next eviction.Candidate) []check.Remedy {
	if !next.Exceeds() || len(pod.Object.Spec.Containers) == 0 {
		return nil
	}
	const why = "Raise requests.%s to cover the usage. Pods below their request are evicted last."
	var r check.Remedy
	var ok bool
	switch container := pod.Object.Spec.Containers[0]; {
	case resourceOfSignal(p.Name) == string(corev1.ResourceEphemeralStorage):
		// The kubelet compares the pod's usage with the sum of its requests, so one container can request the excess.
		used := min(next.Excess(), maxUsage) + min(container.Resources.Requests.StorageEphemeral().Value(), maxUsage)
		if fillsDisk := diskWriterOn(pod.Node).PodRef.UID == string(pod.Object.UID); fillsDisk && needsCleanup(pod.Node, p) {
			return nil
		}
		if needsCleanup(pod.Node, p) {
			return storageRequestAlternative(pod, container.Name, used, "")
		}
		r, ok = containerRequestFix(pod, container.Name, corev1.ResourceEphemeralStorage, used, int64(memsize.WithHeadroom(uint64(max(used, 0)))), fmt.Sprintf(why, corev1.ResourceEphemeralStorage))
	case nodepressure.ConditionOf(p.Name) == corev1.NodeMemoryPressure && pod.OnlyContainerName() != "":
		if fixes, found := sizeFromEvictedReplica(pod, next.Usage); found {
			return fixes
		}
		r, ok = containerRequestFix(pod, container.Name, corev1.ResourceMemory, next.Usage, next.Usage, fmt.Sprintf(why, corev1.ResourceMemory))
		if ok && exceedsHalfOfNodeMemory(pod, next.Usage) {
			return r.WithInstead(limitAlternativeText(pod, container.Name))
		}
	}
	if !ok {
		return nil
	}
	return []check.Remedy{r}
}

// topMemoryPodFigure returns a figure with the pod that uses the most memory. It returns false unless that pod has more than a quarter of
// the node's working set.
func topMemoryPodFigure(n *facts.Node) (report.Figure, bool) {
	stats, err := n.Stats()
	if err != nil || stats.Node.Memory == nil || stats.Node.Memory.WorkingSet == nil {
		return report.Figure{}, false
	}
	var largest uint64
	var podName string
	for _, p := range stats.Pods {
		if p.Memory != nil && p.Memory.WorkingSet != nil && *p.Memory.WorkingSet > largest {
			largest = *p.Memory.WorkingSet
			podName = p.PodRef.Namespace + "/" + p.PodRef.Name
		}
	}
	return report.Figure{Name: "largest", Label: screen.Detail, Prefix: "largest: ", Text: fmt.Sprintf("%s by pod %s", check.Bytes(largest), podName)}, largest > *stats.Node.Memory.WorkingSet/4
}

// resourceOfSignal returns the kubelet's name for the resource that a signal measures.
func resourceOfSignal(signal string) string {
	for _, resource := range []string{"memory", "ephemeral-storage", "inodes"} {
		if slices.Contains(eviction.Signals(resource), signal) {
			return resource
		}
	}
	return ""
}

// freeText says how much of a signal's resource is free.
func freeText(n *facts.Node, p nodepressure.Pressure) string {
	free := p.FormatAmount(p.Available)
	switch {
	case p.Name == nodepressure.SignalPIDs || p.CountsInodes():
		return free + " free"
	case p.Name == nodepressure.SignalAllocatable:
		return free + " of allocatable memory free"
	case nodepressure.ConditionOf(p.Name) == corev1.NodeMemoryPressure:
		return free + " of memory free"
	}
	if onImageDisk(n, p) {
		return free + " free on its image filesystem" // not the one that df shows for /
	}
	return free + " of disk free"
}

// tieText notes that the pod shares its rank with the next one, or returns "".
func tieText(p nodepressure.Pressure, q nodepressure.Queue, rank int) string {
	if rank+1 < len(q.Order) && eviction.Tied(q.Order[rank], q.Order[rank+1], p.Name == nodepressure.SignalPIDs) {
		return " (tied with the next pod, so either can be evicted)"
	}
	return ""
}

// describeRank explains a pod's position in the eviction order.
func describeRank(p nodepressure.Pressure, c eviction.Candidate) string {
	running := slices.ContainsFunc(facts.ContainersOf(c.Pod), facts.Container.Running)
	switch {
	case !c.Known && running:
		return fmt.Sprintf("has no stats, and such pods are evicted first (priority %d)", c.Priority())
	case !c.Known:
		return fmt.Sprintf("has no stats because no container is running, and such pods are evicted first (priority %d)", c.Priority())
	case p.Name == nodepressure.SignalPIDs:
		return fmt.Sprintf("has priority %d and %s", c.Priority(), check.Plural(c.Usage, "process"))
	case c.Exceeds() && c.Request == 0:
		return fmt.Sprintf("uses %s and requests none (priority %d)", p.FormatAmount(c.Usage), c.Priority())
	case c.Exceeds():
		return fmt.Sprintf("uses %s, %s above its request of %s (priority %d)", p.FormatAmount(c.Usage), p.FormatAmount(c.Excess()), p.FormatAmount(c.Request), c.Priority())
	default:
		return fmt.Sprintf("uses %s of its request of %s (priority %d)", p.FormatAmount(c.Usage), p.FormatAmount(c.Request), c.Priority())
	}
}

// describeThreshold describes a hard or soft eviction threshold, with its level and grace period.
func describeThreshold(n *facts.Node, p nodepressure.Pressure) string {
	means := fmt.Sprintf("hard threshold of %s, with a 1s grace period", p.FormatAmount(p.Level))
	if p.Threshold.Soft {
		means = fmt.Sprintf("soft threshold of %s, which must be met for %s; the pod's grace period applies, up to evictionMaxPodGracePeriod (%ds)",
			p.FormatAmount(p.Level), p.Threshold.Grace, n.Config.EvictionMaxPodGracePeriod)
	}
	if p.Name == nodepressure.SignalAllocatable {
		means += "; it also applies to the kubepods cgroup"
	}
	return means
}

func statsErr(n *facts.Node) error {
	_, err := n.Stats()
	return err
}

// onImageDisk reports whether a signal measures an image file system that is separate from the node's own.
func onImageDisk(n *facts.Node, p nodepressure.Pressure) bool {
	return slices.ContainsFunc(nodepressure.Signals(n), func(s nodepressure.Signal) bool {
		return s.Name == "nodefs.available" && p.Name != s.Name && s.Capacity != p.Capacity
	})
}

// rankEvidence lists the first pods in the order of eviction.
func rankEvidence(p nodepressure.Pressure, q nodepressure.Queue) (out []report.Evidence) {
	const rows = 6
	for i, c := range q.Order {
		if i == rows {
			break
		}
		e, measured := q.Evidence[cgroup.PodUID(c.Pod)]
		if !measured {
			e = report.Evidence{Source: "api:pods/" + c.Pod.Namespace + "/" + c.Pod.Name, Field: "status.phase", Value: string(c.Pod.Status.Phase)}
			if q.FromKubeletStats {
				e = report.Evidence{Source: nodepressure.StatsSource, Field: "pods[" + c.Pod.Namespace + "/" + c.Pod.Name + "]", Value: "absent"}
			}
		}
		e.Means = fmt.Sprintf("rank %d: pod %s/%s %s", i+1, c.Pod.Namespace, c.Pod.Name, describeRank(p, c))
		if eviction.Critical(c.Pod) {
			e.Means += "; critical, never evicted"
		}
		out = append(out, e)
	}
	return out
}

// diskPressureFixes returns the fixes for a disk whose eviction threshold is met. If a separate image disk is out of space, they are to
// enlarge or replace that disk.
func diskPressureFixes(n *facts.Node, p nodepressure.Pressure) []check.Remedy {
	disk := fullDiskFixes(n, p.CountsInodes())
	if p.CountsInodes() || !onImageDisk(n, p) {
		return disk
	}
	disk[0].Summary = "Enlarge the disk that holds the runtime's root directory. It stores images and writable container layers."
	return disk[0].WithInstead("Move the runtime's root directory to a larger disk.")
}
