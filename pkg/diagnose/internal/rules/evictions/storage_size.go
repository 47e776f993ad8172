package evictions

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
)

// This file sizes the storage limit for which a pod was evicted. The kubelet does not say how much the pod had written.

const sizeIsAGuess = "The size is a guess, so check usage afterwards."

func storageFixesOrAdvice(pod *facts.Pod, message eviction.Message, advice string) []check.Remedy {
	if fixes := storageLimitFixes(pod, message); len(fixes) > 0 {
		return fixes
	}
	return check.Remedy{Summary: advice}.WithInstead("Keep fewer temporary files and logs in the container.")
}

// storageLimitFixes raises the limit that an eviction message names. It returns nothing if the message does not show which that is.
func storageLimitFixes(pod *facts.Pod, message eviction.Message) []check.Remedy {
	limit, err := resource.ParseQuantity(message.Limit)
	switch {
	case err != nil || limit.Sign() <= 0:
		return nil
	case message.Volume != "":
		return sizeLimitFixes(pod, message.Volume, bytesOf(&limit))
	case message.Container != "":
		return []check.Remedy{containerStorageFix(pod, message.Container, bytesOf(&limit))}
	case message.Kind != eviction.PodStorageLimit:
		return nil
	case pod.OnlyContainerName() != "":
		return []check.Remedy{containerStorageFix(pod, pod.OnlyContainerName(), bytesOf(&limit))}
	}
	var fixes []check.Remedy
	for _, name := range containersWithStorageLimit(pod) {
		fixes = append(fixes, containerStorageFix(pod, name, storageLimitIn(&pod.Object.Spec, name)))
	}
	return fix.Together("Raise limits.ephemeral-storage of each container, because any may be the writer. "+sizeIsAGuess, fixes...)
}

func containerStorageFix(pod *facts.Pod, container string, limit uint64) check.Remedy {
	if earlier := memsize.LoweredFrom(pod, container, corev1.ResourceEphemeralStorage); earlier.Bytes > limit && !earlier.Failed {
		return fix.Change(pod, container, "Restore limits.ephemeral-storage, which was lowered recently.", nil, storage(earlier.Bytes))
	}
	size := nextStorageLimit(pod, limit, storageLimitIn(presentSpec(pod), container), requestFollowsLimit(pod, container, limit))
	return fix.Change(pod, container, "Raise limits.ephemeral-storage. "+sizeIsAGuess, nil, storage(size))
}

// sizeLimitFixes raises the sizeLimit of an emptyDir volume, and with it the pod's storage limit if that would evict the pod next.
func sizeLimitFixes(pod *facts.Pod, volume string, limit uint64) []check.Remedy {
	present := presentSpec(pod)
	var inTemplate uint64
	onDisk := false
	if dir := emptyDirIn(present, volume); dir != nil {
		inTemplate = bytesOf(dir.SizeLimit)
		onDisk = dir.Medium == corev1.StorageMediumDefault
	}
	limited := containersWithStorageLimit(pod)
	reserves := !onDisk || (len(limited) > 0 && requestFollowsLimit(pod, limited[0], limit))
	size := nextStorageLimit(pod, limit, inTemplate, reserves)
	raise := fix.ChangeVolume(pod, volume, fmt.Sprintf("Raise sizeLimit to %s. %s", memsize.Quantity(size), sizeIsAGuess), *memsize.Quantity(size))
	podLimits := resourcehelper.PodLimits(pod.Object, resourcehelper.PodResourcesOptions{})
	if !onDisk || len(limited) == 0 || size == inTemplate || bytesOf(podLimits.StorageEphemeral()) > size {
		return []check.Remedy{raise}
	}
	room := storage(storageLimitIn(&pod.Object.Spec, limited[0]) + size - limit)
	summary := fmt.Sprintf("Raise sizeLimit, and limits.ephemeral-storage (%s), which includes the volume. %s", podLimits.StorageEphemeral(), sizeIsAGuess)
	return fix.Together(summary, raise, fix.Change(pod, limited[0], "Raise limits.ephemeral-storage, which includes the volume.", nil, room))
}

// nextStorageLimit returns the limit to try. Each miss is an eviction, so it grows as a memory limit does, up to half of the node's disk.
// A limit that reserves disk or takes memory only doubles.
func nextStorageLimit(pod *facts.Pod, limit, inTemplate uint64, reserves bool) uint64 {
	next := memsize.NextLimit(limit)
	if node := pod.Node.Object; node != nil && !node.Status.Allocatable.StorageEphemeral().IsZero() {
		next = min(next, memsize.RoundDown(bytesOf(node.Status.Allocatable.StorageEphemeral())/2))
	}
	if reserves || next < 2*limit {
		next = 2 * limit
	}
	if inTemplate > limit && inTemplate >= limit/2*3 { // a guess is no better than the higher limit that someone has already chosen
		return inTemplate
	}
	return next
}

func requestFollowsLimit(pod *facts.Pod, container string, limit uint64) bool {
	return fix.RequestFollowsLimit(pod, container, corev1.ResourceEphemeralStorage, *memsize.Quantity(memsize.NextLimit(limit)))
}

// presentSpec returns the spec from which the next pod comes.
func presentSpec(pod *facts.Pod) *corev1.PodSpec {
	if owner := pod.Workload(); owner != nil && owner.Spec != nil {
		return owner.Spec
	}
	return &pod.Object.Spec
}

func emptyDirIn(spec *corev1.PodSpec, name string) *corev1.EmptyDirVolumeSource {
	for _, volume := range spec.Volumes {
		if volume.Name == name {
			return volume.EmptyDir
		}
	}
	return nil
}

func storageLimitIn(spec *corev1.PodSpec, container string) uint64 {
	limits := facts.EffectiveLimits(spec, container)
	return bytesOf(limits.StorageEphemeral())
}

func storage(bytes uint64) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceEphemeralStorage: *memsize.Quantity(bytes)}
}

func bytesOf(amount *resource.Quantity) uint64 {
	if amount == nil {
		return 0
	}
	return uint64(max(amount.Value(), 0))
}
