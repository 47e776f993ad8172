package evictions

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// An eviction frees the disk, and the pod's replacement fills it again. This file finds that pod between two pressures.

const (
	// recentDiskPressure is how long a cleared pressure counts as a sign of the next one.
	recentDiskPressure = 24 * time.Hour
	// maxWriterReplicas bounds the replicas whose nodes are compared.
	maxWriterReplicas = 20
)

// largestRunningWriter is largestWriter, unless that pod has ended. The kubelet then deletes its files, and kubectl exec cannot reach it.
func largestRunningWriter(n *facts.Node) (kubeletstats.PodStats, uint64, bool) {
	writer, used, large := largestWriter(n)
	hasEnded := func(pod corev1.Pod) bool { return string(pod.UID) == writer.PodRef.UID && !facts.IsActivePod(&pod) }
	return writer, used, large && !slices.ContainsFunc(n.Pods, hasEnded)
}

// diskWriter is a running pod that uses more of its node's disk than any other pod, and than the files outside pods.
type diskWriter struct {
	kubeletstats.PodStats
	node string
	used uint64
}

// diskWriterOn returns the zero value if no pod stands out.
func diskWriterOn(n *facts.Node) diskWriter {
	writer, used, large := largestRunningWriter(n)
	if _, byImages := dominantImageUsage(n); !large || byImages || usageOutsidePods(n).bytes > used {
		return diskWriter{}
	}
	return diskWriter{PodStats: writer, node: n.Name, used: used}
}

// writerNearsThreshold reports whether a pod is likely to take a disk signal below its threshold. It has to grow by only a tenth for that,
// or to double on a node that was recently under DiskPressure.
func writerNearsThreshold(n *facts.Node, p nodepressure.Pressure) bool {
	if nodepressure.ConditionOf(p.Name) != corev1.NodeDiskPressure || p.CountsInodes() || onImageDisk(n, p) {
		return false
	}
	growth := diskWriterOn(n).used
	if cleared := clearedAt(n, corev1.NodeDiskPressure); n.At.Sub(cleared) > recentDiskPressure {
		growth /= 10
	}
	return growth > 0 && p.Available-p.Level < int64(min(growth, maxSummand))
}

// largestWritingReplica returns the largest replica of the pod's workload that fills a disk, or the zero value.
func largestWritingReplica(pod *facts.Pod) (largest diskWriter) {
	running := slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(replica *corev1.Pod) bool { return replica.Status.Phase != corev1.PodRunning })
	for _, replica := range running[:min(len(running), maxWriterReplicas)] {
		if writer := diskWriterOn(pod.Replica(replica).Node); writer.PodRef.UID == string(replica.UID) && writer.used > largest.used {
			largest = writer
		}
	}
	return largest
}

// blameRunningWriter gives a pod that was rejected under DiskPressure the fix of that pressure, although it has cleared. The cause is the
// pod that fills this node's disk now, or else a replica that fills another.
func blameRunningWriter(pod *facts.Pod, evicted nodepressure.Eviction, f *check.Finding) {
	_, underPressure := nodepressure.ConditionEvidence(pod.Node, "nodefs.available")
	if underPressure || !strings.Contains(evicted.Conditions, string(corev1.NodeDiskPressure)) {
		return
	}
	writer := diskWriterOn(pod.Node)
	if writer.used == 0 {
		writer = largestWritingReplica(pod)
	}
	if writer.used == 0 {
		return
	}
	name := writer.PodRef.Namespace + "/" + writer.PodRef.Name
	usage := fmt.Sprintf("pod %s uses %s on node %s", name, check.Bytes(writer.used), writer.node)
	f.CauseConfidence = report.Likely
	f.Figures = append(f.Figures, report.Figure{Name: "writer", Label: screen.Usage, Prefix: "disk: ", Text: usage})
	f.Because = append(f.Because, report.Evidence{Source: nodepressure.StatsSource, Field: "ephemeral-storage.usedBytes", Value: fmt.Sprint(writer.used), Means: usage})
	f.Remedies = largestWriterFixes(writer.PodStats, writer.used)
}
