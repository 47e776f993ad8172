package evictions

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// SizeAfterEvictions adds a size to the finding about a workload whose earlier pods the kubelet evicted.
var SizeAfterEvictions = check.Combiner[*facts.Pod]{Combine: func(pod *facts.Pod, findings []check.Finding) []check.Finding {
	i := slices.IndexFunc(findings, func(f check.Finding) bool { return diagnosis.CodeOfEvictedPods(f.Finding) != "" })
	if i < 0 {
		return findings
	}
	code := diagnosis.CodeOfEvictedPods(findings[i].Finding)
	if own := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == code }); own >= 0 { // it has the size already
		findings[own].Explains = append(findings[own].Explains, report.WorkloadEvicted)
	} else if code == report.EvictedLocalStorage {
		findings[i].Remedies = withStorageLimitFix(pod, findings[i].Remedies)
	} else if eviction, ok := largestEviction(pod, ""); ok {
		findings[i].Remedies = withUsageFix(pod, eviction, findings[i].Remedies)
	}
	return findings
}}

// withStorageLimitFix returns a fix that raises the storage limit for which a replica of the pod's workload was last evicted. It returns
// advice unchanged if the eviction message names a volume or container that this pod lacks.
func withStorageLimitFix(pod *facts.Pod, advice []check.Remedy) []check.Remedy {
	log := removals.Read(pod.Snap, pod.At)
	for _, r := range slices.Backward(log.PodRemovalsOfWorkload(log.WorkloadOf(pod.Object))) {
		if r.Cause != trace.StorageLimit || r.PodTrace == nil {
			continue
		}
		if r.RaisedSince != "" {
			break
		}
		message := eviction.ParseMessage(r.PodTrace.Event.Message)
		isGone := message.Volume != "" && emptyDirIn(&pod.Object.Spec, message.Volume) == nil
		isGone = isGone || (message.Container != "" && !facts.HasContainer(pod.Object, message.Container))
		if fixes := storageLimitFixes(pod, message); len(fixes) > 0 && !isGone {
			return fixes
		}
		break
	}
	return advice
}

// largestEviction returns the node-pressure eviction of a replica with the highest usage, among those whose usage exceeds this pod's
// request. starved is the resource that the node was low on, or "" for any.
func largestEviction(pod *facts.Pod, starved string) (largest nodepressure.Eviction, ok bool) {
	var maxUsed int64
	for _, eviction := range evictionsOfReplicas(pod) {
		consumer, used, _ := usageToRequest(eviction)
		container, exists := pod.ContainerNamed(consumer.Name)
		if !exists || cmp.Or(starved, eviction.Resource) != eviction.Resource {
			continue
		}
		if request := container.Resources.Requests[corev1.ResourceName(eviction.Resource)]; used > max(maxUsed, request.Value()) {
			largest = eviction
			maxUsed = used
		}
	}
	return largest, maxUsed > 0
}

// sizeFromEvictedReplica returns the fixes that an evicted replica gets, if their request also covers what this pod uses now. The
// workload then has one size.
func sizeFromEvictedReplica(pod *facts.Pod, usage int64) ([]check.Remedy, bool) {
	largest, found := largestEviction(pod, string(corev1.ResourceMemory))
	_, used, _ := usageToRequest(largest)
	if !found || int64(memsize.WithHeadroom(uint64(used))) < usage {
		return nil, false
	}
	return requestAboveUsageFixes(pod, largest)
}

// evictionsOfReplicas returns the node-pressure evictions of a pod's workload. An evicted pod keeps its message after its event has expired.
func evictionsOfReplicas(pod *facts.Pod) (all []nodepressure.Eviction) {
	log := removals.Read(pod.Snap, pod.At)
	for _, r := range log.PodRemovalsOfWorkload(log.WorkloadOf(pod.Object)) {
		if recorded := cmp.Or(r.PodTrace, r.Status); r.Cause == trace.NodePressure && recorded != nil {
			all = append(all, nodepressure.Eviction{Message: eviction.ParseMessage(recorded.Event.Message), At: r.At.Time})
		}
	}
	for _, replica := range pod.Snap.Replicas(workload.SubjectOf(&pod.Object.ObjectMeta)) {
		if replica.Status.Reason == "Evicted" {
			all = append(all, nodepressure.Eviction{Message: eviction.ParseMessage(replica.Status.Message)})
		}
	}
	return all
}
