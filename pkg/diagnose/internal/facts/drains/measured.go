package drains

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file settles the doubt about an unknown volume by what its kubelet has measured.

// minStoreBytes is more than the settings and state files that a program writes at its start.
const minStoreBytes = 16 << 20

// WithMeasuredFiles gives a harm, in place, to each loss of [UnknownFiles] that the running program has piled up on a disk. A volume that
// an init container mounts is left as it is, because each new pod may get the same files.
func WithMeasuredFiles(s *snapshot.Snapshot, losses []Loss) []Loss {
	for i, loss := range losses {
		if loss.Harm != "" || loss.Volume == nil || IsInMemory(loss.Volume) {
			continue
		}
		isFilledAtStart := slices.ContainsFunc(loss.Pod.Spec.InitContainers, mountsOf(loss.Pod, loss.Volume.Name).includeOneOf)
		if !isFilledAtStart && usedBytesOf(s, loss) >= minStoreBytes {
			losses[i].Harm = report.HarmDeletesData
		}
	}
	return losses
}

type statsKey struct{ node string }

// usedBytesOf returns 0 if the volume was not measured.
func usedBytesOf(s *snapshot.Snapshot, loss Loss) uint64 {
	node := loss.Pod.Spec.NodeName
	summary := s.Derived(statsKey{node}, func() kubeletstats.Summary {
		data, _ := s.Node(node).File("stats-summary.json") // the question about that node reports the gap
		parsed, _ := kubeletstats.ParseSummary(data)
		return parsed
	})
	pod, _ := summary.Pod(string(loss.Pod.UID))
	for _, volume := range pod.Volumes {
		if volume.Name == loss.Volume.Name && volume.Used != nil {
			return *volume.Used
		}
	}
	return 0
}
