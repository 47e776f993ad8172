package evictions

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
)

// filledDisk reports whether an evicted pod's own files account for the lack of disk space.
func filledDisk(pod *facts.Pod, evicted nodepressure.Eviction) bool {
	_, used, _ := usageToRequest(evicted)
	return evicted.Resource == string(corev1.ResourceEphemeralStorage) && used > 0 && mayHaveFilledDisk(pod, evicted)
}

// ownFilesFixes returns the fixes for a pod that filled the disk. Its files went with it, so only a running replica can show them.
func ownFilesFixes(pod *facts.Pod, evicted nodepressure.Eviction) []check.Remedy {
	const moveData = "Write the data to a persistent volume."
	if writer := largestWritingReplica(pod); writer.used > 0 {
		return append(largestWriterFixes(writer.PodStats, writer.used), check.Instead(moveData))
	}
	consumer, used, usedBy := usageToRequest(evicted)
	r := check.Next(fmt.Sprintf("Find and clean up the %s of files that %s wrote, and set limits.ephemeral-storage.", check.Bytes(uint64(used)), usedBy), nil)
	r.Short = "clean up its files"
	if replica := pod.NewestReplica(); replica != nil && replica.Status.Phase == corev1.PodRunning && facts.HasContainer(replica, consumer.Name) {
		r.Summary += " List the largest directories of a running pod:"
		r.Steps = change.Inspect(replica.Namespace, "exec", replica.Name, "-c", consumer.Name, "--", "sh", "-c", largestDirectories)
	}
	return r.WithInstead(moveData)
}
