package evictions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(evictedNodePressure, report.EvictedNodePressure) }

// evictedNodePressure reports a pod that the kubelet evicted or rejected because the node was low on memory, disk space, inodes or PIDs
// (kubelet 1.34 to 1.37, eviction manager). Only a terminated pod counts as evicted; the event alone is an attempt.
func evictedNodePressure(pod *facts.Pod) []check.Finding {
	evicted, ok := nodepressure.LastEviction(pod)
	if !ok {
		return predecessorEvicted(pod)
	}
	if !evicted.Completed {
		return nil
	}
	switch evicted.Kind {
	case eviction.NodeLow, eviction.NodeCondition, eviction.Unknown:
		return []check.Finding{evictedFinding(pod, evicted)}
	}
	return nil
}

// evictedFinding returns the finding for a pod that the kubelet evicted or rejected under node pressure, with the fixes that suit the
// resource and the node's current state.
func evictedFinding(pod *facts.Pod, evicted nodepressure.Eviction) check.Finding {
	summary := nodePressureSummary(evicted)
	rank, because := explainEvictionRank(pod, evicted)
	if rank != "" {
		summary += "; " + rank
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Proven, pod.Subject(""), summary+". This was not an OOM kill.")
	signal := nodepressure.IdentifySignal(pod.Node, evicted).Signal()
	f.Reason = facts.ReasonEvicted
	f.Key = cmp.Or(evicted.Resource, evicted.Conditions)
	if evicted.Kind == eviction.Unknown {
		f.Cap(report.Likely)
	}
	f.Headline, _ = describeShortage(pod.Node, evicted)
	f.Figures = evictionFigures(pod, evicted)
	f.Because = append(evictionEvidence(pod, evicted), because...)
	addSignal(pod.Node, &f, evicted)
	f.Because = append(f.Because, oomKillEvidence(pod)...)
	// Start with the general fixes. Each of the following steps replaces or precedes them if it knows a more specific cause.
	f.Remedies = evictionFixes(pod.Node, evicted)
	if disk, ok := diskFreedSince(pod.Node, evicted); ok {
		disk.addTo(pod, evicted, &f)
	}
	nodeMemoryWasLow := evicted.Resource == string(corev1.ResourceMemory) && signal != nodepressure.SignalAllocatable
	stayedWithinRequests := len(evicted.Consumers) == 0 && evicted.Threshold != "" // the message names no container above its request
	if nodeMemoryWasLow && stayedWithinRequests && alloc.QOSClass(pod.Object, pod.Rules) == corev1.PodQOSGuaranteed {
		f.Remedies = []check.Remedy{{Summary: "Free memory on the node. A Guaranteed pod is evicted only because of other usage, such as system services."}, check.Instead("To have other pods evicted first, raise the pod's priority."),
			check.Instead("If the eviction threshold is higher than the node needs, lower it.").With(nodefix.RelaxKubelet(pod.Node.Name, nodefix.MemoryThreshold))}
	}
	noteClearedPressure(pod, evicted, &f)
	blameRunningWriter(pod, evicted, &f)
	if _, stillUnderPressure := nodepressure.ConditionEvidence(pod.Node, nodepressure.SignalMemory); stillUnderPressure && nodeMemoryWasLow {
		if outside, ok := memoryOutsidePods(pod.Node); ok {
			f.Figures = append(f.Figures, outside.figure)
			f.Because = append(f.Because, outside.evidence)
			f.Remedies = append(outside.fixes(), f.Remedies...)
		}
	}
	preferLowerThreshold(pod, evicted, &f)
	if culpritFixes, ok := fixesForCulpritPod(pod.Node, evicted); ok {
		f.Remedies = culpritFixes
	}
	f.Remedies = withUsageFix(pod, evicted, f.Remedies)
	if n := evictionCount(pod); n > 1 && len(evictionEventsByPodName(pod)) > 1 {
		f.Headline = check.Headline(fmt.Sprintf("evicted %d times: %s", n, f.Headline))
	}
	nameCulprit(pod, evicted, &f)
	diagnosis.CountOtherFailures(pod, &f)
	return f
}

// noteClearedPressure replaces the fixes of f with recreating the pod, if the condition for which it was rejected has cleared since its
// creation and the node is under no other pressure.
func noteClearedPressure(pod *facts.Pod, evicted nodepressure.Eviction, f *check.Finding) {
	if since := clearedAt(pod.Node, corev1.NodeConditionType(evicted.Conditions)); since.After(pod.Object.CreationTimestamp.Time) && len(nodepressure.ActiveConditions(pod.Node)) == 0 {
		f.Figures = append(f.Figures, report.FigureNote.Row("the pressure cleared at "+pod.Clocks([]time.Time{since})))
		f.Remedies = []check.Remedy{{Summary: "Delete this pod and recreate it, unless its controller already has. The node accepts pods again; if the pressure returns, check what fills the node.", Steps: change.Delete(change.Pod(pod.Object.Namespace, pod.Object.Name))}}
		if metav1.GetControllerOfNoCopy(pod.Object) == nil { // deleting it would lose its spec
			f.Remedies[0] = fix.RestartPod(pod, "Recreate this pod: the node accepts pods again. If the pressure returns, check what fills the node.")
		}
	}
}

// preferLowerThreshold puts a lower eviction threshold first. It is only an alternative if a higher request keeps the pod.
func preferLowerThreshold(pod *facts.Pod, evicted nodepressure.Eviction, f *check.Finding) {
	if leadWithLowerThreshold(pod.Node, f, nodepressure.SuspectSignals(pod.Node, evicted)...) {
		_, hasRequestFix := requestAboveUsageFixes(pod, evicted)
		f.Remedies[0].Alternative = hasRequestFix
	}
}

// nodePressureSummary says when and why the kubelet evicted or rejected a pod, and what the pod used. It has no final period.
func nodePressureSummary(evicted nodepressure.Eviction) string {
	action := "evicted the pod"
	if evicted.Kind == eviction.NodeCondition {
		action = "rejected the pod at admission"
	}
	summary := "The kubelet " + action
	if !evicted.At.IsZero() {
		summary += " at " + check.UTC(evicted.At)
	}
	summary += ": " + evicted.CauseText()
	if consumers := evicted.ConsumersText(); consumers != "" {
		summary += "; " + consumers
	}
	return summary
}

// withUsageFix adds the fix for the usage for which the kubelet chose this pod. For memory, that is a higher request. A request frees no
// disk, so it suits only a pod that did not fill the disk itself, and only as an alternative.
func withUsageFix(pod *facts.Pod, eviction nodepressure.Eviction, remedies []check.Remedy) []check.Remedy {
	if eviction.Resource == string(corev1.ResourceEphemeralStorage) {
		if filledDisk(pod, eviction) {
			return append(ownFilesFixes(pod, eviction), slices.DeleteFunc(remedies, func(r check.Remedy) bool { return r.Does() == report.ActionNext })...)
		}
		return append(remedies, diskRequestAlternative(pod, eviction)...)
	}
	request, ok := requestAboveUsageFixes(pod, eviction)
	if !ok {
		return remedies
	}
	// The request replaces the general advice. Commands and alternatives stay.
	return append(request, slices.DeleteFunc(remedies, func(r check.Remedy) bool { return check.IsAdvice(r) && !r.Alternative })...)
}

// usedMuchDisk reports whether the pod's largest consumer used at least 1Gi and 1% of the disk. It is for old kubelets, which do not report
// how much space was missing.
func usedMuchDisk(pod *facts.Pod, eviction nodepressure.Eviction) bool {
	disk, _ := nodepressure.Capacity(pod.Node, "nodefs.available")
	threshold := max(1<<30, disk/100)
	consumer, ok := eviction.LargestConsumer()
	used, err := resource.ParseQuantity(consumer.Usage)
	return ok && err == nil && used.Value() >= threshold
}

// evictionFigures shows when the eviction happened, how little the node had left, and what the pod used.
func evictionFigures(pod *facts.Pod, eviction nodepressure.Eviction) []report.Figure {
	var out []report.Figure
	if !eviction.At.IsZero() {
		out = append(out, report.Figure{Name: "time", Label: screen.When, Text: pod.Clocks([]time.Time{eviction.At})})
	}
	if free, ok := signalFigure(pod.Node, eviction); ok {
		out = append(out, free)
	}
	if consumer, ok := eviction.LargestConsumer(); ok {
		out = append(out, evictedUsageFigure(pod, eviction, consumer))
	}
	if grace := pod.Object.Spec.TerminationGracePeriodSeconds; atHardThreshold(pod, eviction) && grace != nil && *grace > 1 {
		out = append(out, report.Figure{Name: "grace", Label: screen.Detail, Prefix: "grace: ", Text: fmt.Sprintf("1s instead of the pod's %ds, because the threshold is hard", *grace)})
	}
	return out
}

// evictedUsageFigure shows what the largest consumer used at an eviction, another container that used at least 256Mi, and whether the pod
// can have filled the node itself.
func evictedUsageFigure(pod *facts.Pod, evicted nodepressure.Eviction, consumer eviction.Consumer) report.Figure {
	text := fmt.Sprintf("%s by %s, which requested %s", evicted.FormatAmount(consumer.Usage), consumer.Name, evicted.FormatAmount(consumer.Request))
	if consumer.Pod {
		text = fmt.Sprintf("%s, with a request of %s", evicted.FormatAmount(consumer.Usage), evicted.FormatAmount(consumer.Request))
	}
	if unit := countedResources[evicted.Resource]; unit != "" {
		text = fmt.Sprintf("%s %s by %s", evicted.FormatAmount(consumer.Usage), unit, consumer.Name)
	}
	for _, other := range evicted.Consumers {
		if size, err := resource.ParseQuantity(other.Usage); err == nil && other.Name != consumer.Name && size.Value() >= 256<<20 {
			text += fmt.Sprintf("; %s by %s, which requested %s", evicted.FormatAmount(other.Usage), other.Name, evicted.FormatAmount(other.Request))
			break
		}
	}
	return report.Figure{Name: "usage", Label: screen.Usage, Text: text + otherUsageRemark(pod, evicted, consumer)}
}

// hasDiskEmptyDir reports whether the pod has an emptyDir on the node's disk. The kubelet's eviction message attributes its usage to no
// container.
func hasDiskEmptyDir(pod *facts.Pod) bool {
	return slices.ContainsFunc(pod.Object.Spec.Volumes, func(v corev1.Volume) bool {
		return v.EmptyDir != nil && v.EmptyDir.Medium == corev1.StorageMediumDefault
	})
}

// countedResources are the resources that are counts instead of sizes, and that a pod cannot request.
var countedResources = map[string]string{"pids": "processes", "inodes": "files"}

// withUnlistedContainers adds the containers that the kubelet does not list because they stayed below their requests. Each may have used up
// to its request.
func withUnlistedContainers(pod *facts.Pod, evicted nodepressure.Eviction) nodepressure.Eviction {
	listed := evicted.Consumers
	evicted.Consumers = slices.Clone(listed)
	for _, container := range pod.Containers() {
		request, ok := container.Resources.Requests[corev1.ResourceName(evicted.Resource)]
		if ok && !slices.ContainsFunc(listed, func(consumer eviction.Consumer) bool { return consumer.Pod || consumer.Name == container.Name }) {
			evicted.Consumers = append(evicted.Consumers, eviction.Consumer{Name: container.Name, Usage: request.String(), Request: request.String()})
		}
	}
	return evicted
}

// usedLittleMemory reports whether the pod used less than 5% of the node's memory, so that other pods must have filled the node.
func usedLittleMemory(pod *facts.Pod, eviction nodepressure.Eviction) bool {
	nodeMemory := int64(2 << 30) // assumed if the node's capacity is unknown
	if pod.Node.Object != nil && !pod.Node.Object.Status.Capacity.Memory().IsZero() {
		nodeMemory = pod.Node.Object.Status.Capacity.Memory().Value()
	}
	var used int64
	for _, consumer := range eviction.Consumers {
		if q, err := resource.ParseQuantity(consumer.Usage); err == nil {
			used += min(q.Value(), maxSummand)
		}
	}
	return used > 0 && used < nodeMemory/20
}

// exceedsHalfOfNodeMemory reports whether bytes is more than half of the node's memory.
func exceedsHalfOfNodeMemory(pod *facts.Pod, bytes int64) bool {
	return pod.Node.Object != nil && !pod.Node.Object.Status.Capacity.Memory().IsZero() && bytes > pod.Node.Object.Status.Capacity.Memory().Value()/2
}

func lacksMemoryLimit(pod *facts.Pod, container string) bool {
	return slices.ContainsFunc(pod.Containers(), func(containerFacts facts.Container) bool {
		return containerFacts.Name == container && containerFacts.Resources.Limits.Memory().IsZero()
	})
}

// findProcessLeakFix is the fix for a node that runs out of PIDs.
// culprit names the container or pod that uses them, or is empty.
func findProcessLeakFix(n *facts.Node, culprit string) check.Remedy {
	search := "Find the pod that leaks processes or threads."
	if culprit != "" {
		search = "Find what starts so many processes or threads in " + culprit + "."
	}
	return check.Next(search+" Set podPidsLimit so that one pod cannot use all PIDs.", nodefix.SetKubelet(n.Name, "podPidsLimit"))
}

// evictionFixes returns the general fixes for an eviction or rejection under node pressure, depending on the resource that was low.
func evictionFixes(n *facts.Node, evicted nodepressure.Eviction) []check.Remedy {
	switch {
	case evicted.Kind == eviction.NodeCondition:
		const effect = "The condition remains for evictionPressureTransitionPeriod (5m by default) after the pressure clears."
		switch {
		case strings.Contains(evicted.Conditions, string(corev1.NodeDiskPressure)):
			remedies := fullDiskFixes(n, false)
			r := &remedies[0]
			r.Summary = "Free disk space on the node, which admits only critical pods until then. " + r.Summary
			r.Effect = effect
			return remedies
		case strings.Contains(evicted.Conditions, string(corev1.NodePIDPressure)):
			return []check.Remedy{{Action: report.ActionNext, Summary: "Find the pod that leaks processes or threads. Until then, the node admits only critical pods.", Effect: effect}}
		}
		return []check.Remedy{{
			Summary: "Set requests.memory on the pod. Under MemoryPressure, the node rejects only BestEffort pods.",
			Effect:  effect,
		}, check.Instead("Recreate the pod after the pressure has cleared.")}
	case evicted.Resource == "memory":
		out := []check.Remedy{{
			Summary:  "Set requests.memory close to actual usage, and set limits on workloads that can grow. Look for pods on the node that are far above their requests.",
			Effect:   "Pods below their request are evicted only after all pods above theirs.",
			Cautions: report.Warn(report.CautionSideEffect, "The evicted pod may not be the one that filled the node: the kubelet ranks by priority and usage above the request, not by size."),
		}}
		if lower, ok := lowerReservationFix(n); ok && nodepressure.IdentifySignal(n, evicted).Signal() == nodepressure.SignalAllocatable {
			out = append(out, lower)
		}
		return out
	case isSeparateImageFsSignal(n, nodepressure.IdentifySignal(n, evicted)):
		return imageDiskFixes(n)
	case evicted.IsForDisk():
		if disk, freed := diskFreedSince(n, evicted); freed {
			return disk.fixes()
		}
		return fullDiskFixes(n, evicted.Resource == "inodes")
	}
	if evicted.Resource == "pids" {
		return []check.Remedy{findProcessLeakFix(n, "")}
	}
	return []check.Remedy{{Action: report.ActionNext, Summary: "Find what uses the resource on the node, and raise the priority of pods that must not be evicted."}}
}

// podWithoutCgroups returns the facts of a pod from the API alone.
func podWithoutCgroups(n *facts.Node, pod *corev1.Pod) *facts.Pod {
	return facts.NewPodWithoutCgroups(n, pod)
}

// evictionGrace is how long after its event an eviction may still be under way:
// the kubelet waits that long for the pod to be gone (podCleanupTimeout).
const evictionGrace = 30 * time.Second

// fixesForCulpritPod returns the fixes for a pod that itself caused a shortage of PIDs or inodes, which cannot be requested.
func fixesForCulpritPod(n *facts.Node, eviction nodepressure.Eviction) ([]check.Remedy, bool) {
	consumer, ok := eviction.LargestConsumer()
	if !ok || !eviction.PodCausedPressure() {
		return nil, false
	}
	switch eviction.Resource {
	case "pids":
		return []check.Remedy{findProcessLeakFix(n, consumer.Name)}, true
	case "inodes":
		return check.Remedy{Summary: fmt.Sprintf("Make %s keep fewer files on the node's disk.", consumer.Name)}.WithInstead("Move the files to a dedicated volume."), true
	}
	return nil, false
}

// otherUsageRemark returns a remark that the reported usage is incomplete, or that it was too low to have filled the node. It returns "" if
// neither applies. consumer is the pod's largest consumer.
func otherUsageRemark(pod *facts.Pod, evicted nodepressure.Eviction, consumer eviction.Consumer) string {
	upperBound := withUnlistedContainers(pod, evicted)
	var remark string
	if evicted.IsForDisk() {
		remark = otherDiskUsageRemark(pod, upperBound, consumer)
	}
	if evicted.Resource == string(corev1.ResourceMemory) && usedLittleMemory(pod, upperBound) {
		remark += ": too little to have filled the node"
	}
	return remark
}

// otherDiskUsageRemark returns a remark that the reported disk usage omits an emptyDir, or that the pod did not fill the disk alone. It
// returns "" if neither applies. upperBound is the eviction with the most that each container can have used.
func otherDiskUsageRemark(pod *facts.Pod, upperBound nodepressure.Eviction, consumer eviction.Consumer) string {
	const negligibleBytes = 10 << 20
	if !consumer.Pod && hasDiskEmptyDir(pod) {
		return "; emptyDir usage is additional and not reported"
	}
	if mayHaveFilledDisk(pod, upperBound) {
		return ""
	}
	if used, _ := resource.ParseQuantity(consumer.Usage); used.Value() < negligibleBytes && upperBound.Resource != "inodes" {
		return ": too little to have filled the disk"
	}
	return ": other usage also filled the disk"
}

// mayHaveFilledDisk reports whether the pod used enough disk to have caused its eviction. Old kubelets do not report the threshold, so for
// them only the size of the usage counts.
func mayHaveFilledDisk(pod *facts.Pod, evicted nodepressure.Eviction) bool {
	if evicted.Threshold == "" {
		return usedMuchDisk(pod, evicted)
	}
	return evicted.PodCausedPressure()
}
