package facts

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxSiblings is enough replicas to estimate what a container needs.
const maxSiblings = 8

// Siblings returns up to maxSiblings other pods of the workload, on any node, whose cgroups were read and in which the container
// has never terminated. Their failed reads are not added to this pod's report.
func (p *Pod) Siblings(container string) []*Pod {
	return otherReplicas(p, container)
}

// MeasuredReplicas is like [Pod.Siblings], but includes the replicas whose containers have failed.
func MeasuredReplicas(pod *Pod) []*Pod { return otherReplicas(pod, "") }

func otherReplicas(p *Pod, healthyContainer string) []*Pod {
	if _, ok := workload.Of(&p.Object.ObjectMeta); !ok || p.Snap == nil {
		return nil
	}
	key := replicaKey{workload.SubjectOf(&p.Object.ObjectMeta), healthyContainer}
	index := replicaIndexOf(p.Node)
	found, ok := index.found[key]
	if !ok {
		found = index.find(p.Node, key)
	}
	out := slices.DeleteFunc(slices.Clone(found), func(pod *Pod) bool { return pod.Object.UID == p.Object.UID })
	return out[:min(len(out), maxSiblings)]
}

// replicaKey selects the replicas of a workload in which a container has never terminated, or all of them if container is "".
type replicaKey struct {
	workload  workload.Subject
	container string
}

// replicaIndex caches the replicas of workloads, and their nodes. All pods of a node share it.
type replicaIndex struct {
	found map[replicaKey][]*Pod // the first replicas whose cgroups were read
	nodes map[string]*Node
}

var replicaIndexOf = MemoizePerNode(func(n *Node) replicaIndex {
	own := *n
	own.Gaps = &gap.Log{}
	own.memo = nil
	return replicaIndex{found: map[replicaKey][]*Pod{}, nodes: map[string]*Node{n.Name: &own}}
})

// neverTerminated reports whether a container is still in its first run.
func neverTerminated(p *corev1.Pod, container string) bool {
	return slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		firstRun := s.RestartCount == 0 && s.LastTerminationState.Terminated == nil
		return s.Name == container && s.State.Running != nil && firstRun
	})
}

// find finds and caches the replicas that key selects and whose cgroups were read. It keeps one more than
// maxSiblings, because the caller's own pod may be among them.
func (r replicaIndex) find(from *Node, key replicaKey) []*Pod {
	var out []*Pod
	for _, p := range from.Snap.Replicas(key.workload) {
		if p.Spec.NodeName == "" || (key.container != "" && !neverTerminated(p, key.container)) {
			continue
		}
		if sibling := r.factsOf(from, p); sibling.GroupsErr == nil && !sibling.Sandboxed {
			out = append(out, sibling)
		}
		if len(out) > maxSiblings {
			break
		}
	}
	r.found[key] = out
	return out
}

func (r replicaIndex) factsOf(from *Node, pod *corev1.Pod) *Pod {
	name := pod.Spec.NodeName
	if r.nodes[name] == nil {
		r.nodes[name] = NewNode(from.Snap, name, from.At)
	}
	return NewPod(r.nodes[name], pod)
}

// Replica returns the facts of a replica on any node. Its failed reads are not added to this pod's report.
func (p *Pod) Replica(replica *corev1.Pod) *Pod {
	return replicaIndexOf(p.Node).factsOf(p.Node, replica)
}

// HealthyReplicasText returns "its healthy replica" or "its N healthy replicas".
func HealthyReplicasText(n int) string {
	if n == 1 {
		return "its healthy replica"
	}
	return fmt.Sprintf("its %d healthy replicas", n)
}
