package diagnose

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// In a scale-up that exceeds a NodePool's limits, the replicas that get a node have the same status as those that get none. A choice of
// examples by their status could miss the second part.

func replicasOf(s *snapshot.Snapshot, pod *corev1.Pod, at time.Time) supply.Replicas {
	if pod.Spec.NodeName != "" {
		return supply.Replicas{}
	}
	return supply.ReplicasOf(facts.NewPodWithoutCgroups(facts.NewNode(s, "", at), pod))
}

// includeReplicaOverLimit puts a replica that gets no node in the place of the first of some pods that gets one, unless one is among the
// first most.
func includeReplicaOverLimit(s *snapshot.Snapshot, pods []corev1.Pod, most int) {
	if len(pods) <= most {
		return
	}
	for i := range pods[:most] {
		overLimit := replicasOf(s, &pods[i], time.Time{}).OverLimit
		if len(overLimit) == 0 {
			continue
		}
		names := map[types.NamespacedName]bool{}
		for _, replica := range overLimit {
			names[nameOf(replica)] = true
		}
		if j := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return names[nameOf(&pod)] }); j >= most {
			pods[i], pods[j] = pods[j], pods[i]
		}
	}
}

// explainGroupOrParts diagnoses both parts of such a group of a scan.
func (s *scanner) explainGroupOrParts(group *workload.Look, examples []*corev1.Pod) {
	replicas := replicasOf(s.snap, examples[0], s.options.At)
	isMixed := len(replicas.Served) > 0 && len(replicas.OverLimit) > 0
	if !isMixed || len(replicas.Served)+len(replicas.OverLimit) != group.Pods {
		s.explainGroup(group, examples)
		return
	}
	for _, pods := range [][]*corev1.Pod{replicas.OverLimit, replicas.Served} {
		part := *group
		part.Pods = len(pods)
		part.Down = min(group.Down, len(pods))
		s.explainGroup(&part, pods[:1])
	}
}
