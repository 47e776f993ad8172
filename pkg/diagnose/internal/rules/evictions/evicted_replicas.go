package evictions

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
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
		findings[i].Remedies = withRequestFix(pod, eviction, findings[i].Remedies)
	}
	return findings
}}

// withStorageLimitFix returns a fix that doubles the storage limit for which a replica of the pod's workload was last evicted. It returns
// advice unchanged if the eviction message names no volume or container of this pod.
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
		limit := formatLimit(message.Limit)
		size, known := parseAndDouble(limit)
		hasVolume := slices.ContainsFunc(pod.Object.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == message.Volume && v.EmptyDir != nil })
		_, hasContainer := pod.ContainerNamed(message.Container)
		switch {
		case known && hasVolume:
			return []check.Remedy{raiseSizeLimitFix(pod, message.Volume, size)}
		case known && hasContainer:
			return doubleStorageLimitFixes(pod, message.Container, limit, advice[0].Summary)
		}
		break
	}
	return advice
}

// raiseSizeLimitFix raises the sizeLimit of an emptyDir volume to size.
func raiseSizeLimitFix(pod *facts.Pod, volume string, size resource.Quantity) check.Remedy {
	remedy := fix.ChangeVolume(pod, volume, fmt.Sprintf("Raise sizeLimit to %s. The size is a guess, so check usage afterwards.", size.String()), size)
	if podLimit := resourcehelper.PodLimits(pod.Object, resourcehelper.PodResourcesOptions{})[corev1.ResourceEphemeralStorage]; !podLimit.IsZero() && podLimit.Cmp(size) <= 0 {
		remedy.Summary += fmt.Sprintf(" Also raise limits.ephemeral-storage (%s), which includes the volume.", podLimit.String())
	}
	return remedy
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
