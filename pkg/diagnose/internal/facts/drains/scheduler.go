package drains

import (
	"encoding/json"
	"maps"
	"math"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file keeps the scheduler's view of a trial. What a pod's template needs is computed once for all trials, so that draining each node
// of a large cluster does not count its pods again and again.

// scheduling is what all trials share.
type scheduling struct {
	view  *podfit.Cluster
	rooms []room
	// eligible has the indexes of the nodes whose labels and taints allow a pod, by [nodeConstraintsOf].
	eligible map[string][]int
	// filters count the pods of view, by [podConstraintsOf].
	filters map[string]*podfit.Filter
}

// room is the part of a host that rules out most nodes at little cost, and that ranks the others.
type room struct {
	free, allocatable amounts
	// lowestPriority is that of the pods that could be preempted.
	lowestPriority int32
}

type amounts struct{ cpu, memory, pods int64 }

func amountsOf(pod *corev1.Pod) amounts {
	requests := podfit.Requests(pod)
	return amounts{cpu: requests.Cpu().MilliValue(), memory: requests.Memory().Value(), pods: 1}
}

func roomOf(host *podfit.Host) room {
	r := room{lowestPriority: math.MaxInt32}
	r.allocatable = amounts{cpu: host.Allocatable(corev1.ResourceCPU), memory: host.Allocatable(corev1.ResourceMemory)}
	r.free = amounts{cpu: host.Free(corev1.ResourceCPU), memory: host.Free(corev1.ResourceMemory), pods: math.MaxInt64}
	if limit, found := host.Node.Status.Allocatable[corev1.ResourcePods]; found {
		r.free.pods = limit.Value() - int64(len(host.Pods))
	}
	if host.Unread { // the filter doubts it
		r.free = amounts{cpu: math.MaxInt64, memory: math.MaxInt64, pods: math.MaxInt64}
	}
	for _, pod := range host.Pods {
		r.lowestPriority = min(r.lowestPriority, schedulinghelpers.PodPriority(pod))
	}
	return r
}

func (r room) holds(need amounts) bool {
	return need.cpu <= max(r.free.cpu, 0) && need.memory <= max(r.free.memory, 0) && need.pods <= r.free.pods
}

// shareLeft is the scheduler's LeastAllocated score, from 0 to 1.
func (r room) shareLeft(need amounts) float64 {
	share := func(left, all int64) float64 { return min(float64(left)/float64(max(all, 1)), 1) }
	return (share(r.free.cpu-need.cpu, r.allocatable.cpu) + share(r.free.memory-need.memory, r.allocatable.memory)) / 2
}

func newScheduling(view *podfit.Cluster) *scheduling {
	s := &scheduling{view: view, eligible: map[string][]int{}, filters: map[string]*podfit.Filter{}}
	for i := range view.Hosts {
		s.rooms = append(s.rooms, roomOf(&view.Hosts[i]))
	}
	return s
}

// nodeConstraintsOf is equal for pods that may use the same nodes.
func nodeConstraintsOf(pod *corev1.Pod) string {
	var affinity *corev1.NodeAffinity
	if pod.Spec.Affinity != nil {
		affinity = pod.Spec.Affinity.NodeAffinity
	}
	return keyOf(pod.Spec.NodeSelector, affinity, pod.Spec.Tolerations)
}

// podConstraintsOf is equal for pods that count the same other pods. It ignores the labels that only number replicas.
func podConstraintsOf(pod *corev1.Pod) string {
	shared := maps.Clone(pod.Labels)
	for _, key := range []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation} {
		delete(shared, key)
	}
	return keyOf(pod.Namespace, shared, pod.Spec.Affinity, pod.Spec.TopologySpreadConstraints, pod.Spec.NodeSelector, pod.Spec.Tolerations)
}

func keyOf(fields ...any) string {
	data, _ := json.Marshal(fields) // API types always encode
	return string(data)
}

// scheduler is the cluster of one trial.
type scheduler struct {
	shared  *scheduling
	cluster *podfit.Cluster
	rooms   []room
	supply  *rollout.Supply
	// newNodes has the pool of each added node.
	newNodes []string
	// log has every change of cluster, which each filter reads when it is next used.
	log     []change
	filters map[string]*followingFilter
	replays map[string]*managers.Replacement
	// podsToMove is how many pods may compete for the same room.
	podsToMove int
	// queue is reused for each pod.
	queue candidates
}

// change is a pod that came or left, or else a node that is new or cordoned.
type change struct {
	node  *corev1.Node
	pod   *corev1.Pod
	delta int
	// pods are those of a node that changed.
	pods []*corev1.Pod
}

type followingFilter struct {
	*podfit.Filter
	read int
}

func (s *scheduling) start(snap *snapshot.Snapshot) *scheduler {
	return &scheduler{
		shared: s, cluster: s.view.Clone(), rooms: slices.Clone(s.rooms), supply: rollout.NewSupply(snap),
		filters: map[string]*followingFilter{}, replays: map[string]*managers.Replacement{},
	}
}

// filterFor returns a pod's filter for the present state.
func (s *scheduler) filterFor(pod *corev1.Pod) *podfit.Filter {
	key := podConstraintsOf(pod)
	if s.shared.filters[key] == nil {
		s.shared.filters[key] = s.shared.view.FilterFor(new(*pod))
	}
	filter := s.filters[key]
	if filter == nil {
		filter = &followingFilter{Filter: s.shared.filters[key].Fork(s.cluster)}
		s.filters[key] = filter
	}
	for _, next := range s.log[filter.read:] {
		if next.pod == nil {
			filter.CountNode(next.node, next.pods)
		} else {
			filter.CountPod(next.pod, next.node, next.delta)
		}
	}
	filter.read = len(s.log)
	return filter.ForReplica(pod)
}

// eligibleFor returns the indexes of the nodes that a pod could use before the cordon, and of the new nodes.
func (s *scheduler) eligibleFor(pod *corev1.Pod) []int {
	key := nodeConstraintsOf(pod)
	present := s.shared.view.Hosts
	eligible, known := s.shared.eligible[key]
	if !known {
		for i := range present {
			if podfit.IsNodeEligible(pod, present[i].Node) {
				eligible = append(eligible, i)
			}
		}
		eligible = slices.Clip(eligible)
		s.shared.eligible[key] = eligible
	}
	for i := len(present); i < len(s.cluster.Hosts); i++ {
		eligible = append(eligible, i)
	}
	return eligible
}

func (s *scheduler) cordon(name string, byKarpenter bool) {
	host := s.cluster.Host(name)
	if host == nil {
		return
	}
	node := *host.Node
	if byKarpenter {
		node.Spec.Taints = append(slices.Clip(node.Spec.Taints), corev1.Taint{Key: karpenter.DisruptedTaint, Effect: corev1.TaintEffectNoSchedule})
	} else {
		node.Spec.Unschedulable = true
	}
	host.Node = &node
	s.log = append(s.log, change{node: host.Node, pods: host.Pods})
}

// addNode takes a node of an offer, and returns its index.
func (s *scheduler) addNode(node rollout.NewNode) int {
	s.supply.Take(node)
	s.newNodes = append(s.newNodes, node.Pool)
	s.rooms = append(s.rooms, roomOf(&node.Host))
	s.log = append(s.log, change{node: node.Node})
	for _, daemon := range node.Pods {
		s.log = append(s.log, change{node: node.Node, pod: daemon, delta: 1})
	}
	return s.cluster.AddHost(node.Host)
}

func (s *scheduler) bind(pod *corev1.Pod, index int) {
	host := &s.cluster.Hosts[index]
	pod.Spec.NodeName = host.Node.Name
	host.Add(pod)
	s.rooms[index] = roomOf(host)
	s.log = append(s.log, change{node: host.Node, pod: pod, delta: 1})
}

func (s *scheduler) remove(pod *corev1.Pod) {
	index, found := s.cluster.Index(pod.Spec.NodeName)
	if !found || !s.cluster.Hosts[index].Remove(pod) {
		return
	}
	host := &s.cluster.Hosts[index]
	s.rooms[index] = roomOf(host)
	s.log = append(s.log, change{node: host.Node, pod: pod, delta: -1})
}
