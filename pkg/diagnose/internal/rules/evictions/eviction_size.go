package evictions

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// repeatedEvictions is the number of evictions from which they are a pattern.
const repeatedEvictions = 3

// maxUsage bounds the figures in an untrusted message.
const maxUsage = 1 << 56

// maxSummand caps each untrusted amount that is added to a total, so that the total cannot overflow.
const maxSummand = 1 << 50

// usageToRequest returns the container that used the most at an eviction, and the usage that its request must cover. used is 0 if that is
// unknown, or if the resource cannot be requested. usedBy is "the container" or "the pod".
func usageToRequest(eviction nodepressure.Eviction) (consumer eviction.Consumer, used int64, usedBy string) {
	name := corev1.ResourceName(eviction.Resource)
	consumer, found := eviction.LargestConsumer()
	usage, err := resource.ParseQuantity(consumer.Usage)
	requestable := name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage
	if !found || err != nil || !requestable {
		return consumer, 0, ""
	}
	used = min(usage.Value(), maxUsage)
	usedBy = "the container"
	if excess := othersExcess(eviction, consumer.Name); excess > 0 || consumer.Pod { // the kubelet ranks the pod as a whole
		used += excess
		usedBy = "the pod"
	}
	return consumer, used, usedBy
}

// diskRequestAlternative returns a fix that requests ephemeral storage for a pod that did not fill the disk itself. It is an alternative to
// freeing the disk.
func diskRequestAlternative(pod *facts.Pod, eviction nodepressure.Eviction) []check.Remedy {
	consumer, used, _ := usageToRequest(eviction)
	suffix := ""
	if hasDiskEmptyDir(pod) {
		suffix = ", plus what its emptyDir holds"
	}
	return storageRequestAlternative(pod, consumer.Name, used, suffix)
}

// storageRequestAlternative returns an alternative fix that sets a container's ephemeral-storage request to its usage plus headroom, or nil
// if the request would not rise. suffix is appended to the summary.
func storageRequestAlternative(pod *facts.Pod, container string, used int64, suffix string) []check.Remedy {
	const name = corev1.ResourceEphemeralStorage
	containerFacts, _ := pod.ContainerNamed(container)
	want := memsize.Quantity(memsize.WithHeadroom(uint64(max(used, 0))))
	if limit, ok := containerFacts.Resources.Limits[name]; ok && want.Cmp(limit) > 0 {
		want = &limit
	}
	summary := fmt.Sprintf("To have other pods evicted first, set requests.%s of container %s to %s%s.", name, container, want, suffix)
	r, ok := containerRequestFix(pod, container, name, used, want.Value(), summary)
	r.Alternative = true
	if !ok {
		return nil
	}
	return []check.Remedy{r}
}

// requestAboveUsageFixes returns fixes that raise the memory request of the largest consumer above its highest usage at an eviction of
// any replica, a lower bound of its demand. If the node cannot hold that, they advise a larger node. It returns false if no request helps.
func requestAboveUsageFixes(pod *facts.Pod, eviction nodepressure.Eviction) ([]check.Remedy, bool) {
	name := corev1.ResourceName(eviction.Resource)
	consumer, used, usedBy := usageToRequest(eviction)
	if used <= 0 || name != corev1.ResourceMemory {
		return nil, false
	}
	if largest, found := largestEviction(pod, eviction.Resource); found {
		if other, usedByOther, _ := usageToRequest(largest); other.Name == consumer.Name && usedByOther > used {
			eviction = largest
			used = usedByOther
			usedBy = "another replica"
		}
	}
	want := int64(memsize.WithHeadroom(uint64(used)))
	why := fmt.Sprintf("Raise requests.%s above the %s that %s used, because pods below their request are evicted last.", name, check.Bytes(uint64(used)), usedBy)
	return memoryRequestFixes(pod, eviction, consumer, used, want, why)
}

// memoryRequestFixes returns fixes that raise the memory request of consumer to want, as far as the node can hold it, or else advise a
// larger node. used is the usage at the eviction, and why is the summary of the fix. It returns false if the request would not rise.
func memoryRequestFixes(pod *facts.Pod, evicted nodepressure.Eviction, consumer eviction.Consumer, used, want int64, why string) ([]check.Remedy, bool) {
	if reason := whyLargerNodeIsNeeded(pod, consumer.Name, used); reason != "" {
		r := check.Remedy{Short: "use a larger node", Summary: fmt.Sprintf("Run the pod on a larger node, with requests.memory of %s: %s.", memsize.Quantity(uint64(want)), reason)}
		return r.WithInstead(limitAlternativeText(pod, consumer.Name)), true
	}
	maxRequest, known := maxMemoryRequest(pod, consumer.Name)
	fillsNode := known && want > maxRequest
	if fillsNode {
		const reserveDivisor = 50                                                       // keep 2% free, in case a daemon's request grows
		want = (maxRequest - maxRequest/reserveDivisor) &^ (fix.MemoryRoundingUnit - 1) // rounded down
		why += " The new request is the most that this type of node can hold."
	}
	if consumer.Pod {
		r, ok := podRequestFix(pod, want, why)
		return []check.Remedy{fix.NotBelow(r, used)}, ok
	}
	r, ok := containerRequestFix(pod, consumer.Name, corev1.ResourceMemory, used, want, why)
	if fillsNode {
		r.Warn(report.CautionSideEffect, "If its usage grows further, the pod needs a larger node.")
	}
	if next, found := nodepressure.NextVictimInsteadOf(pod, evicted); found {
		r.Warn(report.CautionSideEffect, fmt.Sprintf("The kubelet then evicts %s first. Size that pod too.", next))
	} else if usedLittleMemory(pod, withUnlistedContainers(pod, evicted)) {
		r.Warn(report.CautionSideEffect, "The kubelet then evicts other pods first: limit those that are far above their requests.")
	}
	if exceedsHalfOfNodeMemory(pod, used) {
		return r.WithInstead(check.Sentences("If it keeps growing, run it on a larger node.", limitAlternativeText(pod, consumer.Name))), ok
	}
	return []check.Remedy{r}, ok
}

// othersExcess returns by how much the pod's other containers exceeded their requests at the eviction, in total.
func othersExcess(eviction nodepressure.Eviction, container string) (excess int64) {
	for _, other := range eviction.Consumers {
		usage, errUsage := resource.ParseQuantity(other.Usage)
		request, errRequest := resource.ParseQuantity(other.Request)
		if parsed := errUsage == nil && errRequest == nil; parsed && other.Name != container && !other.Pod {
			excess = min(excess+min(max(usage.Value()-request.Value(), 0), maxUsage), maxUsage)
		}
	}
	return excess
}

// limitAlternativeText returns advice to set a memory limit in case the container's usage is unintended, or "" if it already has a limit.
func limitAlternativeText(pod *facts.Pod, container string) string {
	if !lacksMemoryLimit(pod, container) {
		return ""
	}
	return fmt.Sprintf("If %s should not use so much, set limits.memory to what it should use.", container)
}

// maxMemoryRequest returns the most memory that a container can request on this type of node, after the requests of daemons and of its
// pod's other containers.
func maxMemoryRequest(pod *facts.Pod, container string) (available int64, known bool) {
	if pod.Node.Object == nil || pod.Node.Object.Status.Allocatable.Memory().Sign() <= 0 {
		return 0, false
	}
	available = pod.Node.Object.Status.Allocatable.Memory().Value()
	if fit, known := pod.FitOn(pod.Node.Object, pod.Object); known {
		available = fit.Emptied().Free(corev1.ResourceMemory)
	}
	for _, containerFacts := range pod.Containers() {
		if longRunning := !containerFacts.Init || containerFacts.Sidecar; longRunning && containerFacts.Name != container && pod.Object.Spec.Resources == nil {
			available -= containerFacts.Resources.Requests.Memory().Value()
		}
	}
	own, _ := pod.ContainerNamed(container)
	return available, available >= own.Resources.Requests.Memory().Value() // otherwise the node has changed since it admitted the pod
}

// whyLargerNodeIsNeeded returns the reason why no memory request that fits this type of node would prevent the eviction, or "" if one may.
func whyLargerNodeIsNeeded(pod *facts.Pod, container string, used int64) string {
	available, known := maxMemoryRequest(pod, container)
	const headroomDivisor = 20 // 5% of the usage
	switch count := evictionCount(pod); {
	case !known:
		return ""
	case used+used/headroomDivisor > available:
		return fmt.Sprintf("it used %s, and this type of node has %s for it", check.Bytes(uint64(used)), check.Bytes(uint64(max(available, 0))))
	case count >= repeatedEvictions && int64(memsize.WithHeadroom(uint64(used))) > available:
		return fmt.Sprintf("it was evicted %d times, and this type of node has only %s for it", count, check.Bytes(uint64(available)))
	}
	return ""
}

// evictionEventsByPodName returns the node-pressure eviction events of this pod, and of earlier pods with the same name, such as those of a
// StatefulSet.
func evictionEventsByPodName(pod *facts.Pod) []corev1.Event {
	events := pod.EventsOf(func(e *corev1.Event) bool {
		return e.InvolvedObject.Kind == "Pod" && e.InvolvedObject.Namespace == pod.Object.Namespace && e.InvolvedObject.Name == pod.Object.Name
	}, facts.ReasonEvicted)
	return slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool { return eviction.ParseMessage(e.Message).Kind != eviction.NodeLow })
}

// evictionCount counts the pods of this name, and the other pods of the workload on this node, that node pressure evicted.
func evictionCount(pod *facts.Pod) int {
	evicted := map[types.UID]bool{}
	for _, e := range evictionEventsByPodName(pod) {
		evicted[e.InvolvedObject.UID] = true
	}
	for _, p := range append([]*corev1.Pod{pod.Object}, facts.ReplicasOf(pod)...) {
		if p.Status.Reason == facts.ReasonEvicted && p.Spec.NodeName == pod.Node.Name {
			evicted[p.UID] = true
		}
	}
	return len(evicted)
}

// podRequestFix raises the pod-level memory request, up to the pod's limit. It is false if the pod has no pod-level resources, or if the
// request would not rise.
func podRequestFix(pod *facts.Pod, bytes int64, why string) (check.Remedy, bool) {
	podResources := pod.Object.Spec.Resources
	if podResources == nil {
		return check.Remedy{}, false
	}
	want := *resource.NewQuantity(bytes, resource.BinarySI)
	if limit := podResources.Limits.Memory(); !limit.IsZero() && want.Cmp(*limit) > 0 {
		want = *limit
	}
	return fix.ChangePod(pod, why, corev1.ResourceList{corev1.ResourceMemory: want}, nil), want.Cmp(*podResources.Requests.Memory()) > 0
}

// containerRequestFix raises a container's request to bytes, rounded up and capped at its limit. It is false if the request would not rise.
func containerRequestFix(pod *facts.Pod, container string, name corev1.ResourceName, used, bytes int64, why string) (check.Remedy, bool) {
	containerFacts, ok := pod.ContainerNamed(container)
	if !ok || bytes <= 0 || bytes > 1<<60 {
		return check.Remedy{}, false
	}
	want := *resource.NewQuantity((bytes+fix.MemoryRoundingUnit-1)&^(fix.MemoryRoundingUnit-1), resource.BinarySI)
	if limit, ok := containerFacts.Resources.Limits[name]; ok && want.Cmp(limit) > 0 {
		want = limit
		if used > limit.Value()+fix.MemoryRoundingUnit {
			why += " This container's limit caps the request, so request the rest on the other containers."
		}
	}
	if want.Cmp(containerFacts.Resources.Requests[name]) <= 0 {
		return check.Remedy{}, false
	}
	return fix.NotBelow(fix.Change(pod, container, why, corev1.ResourceList{name: want}, nil), used), true
}
