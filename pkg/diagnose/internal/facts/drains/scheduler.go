package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// scheduler is the cluster of one trial. It passes each change only to the filters that it concerns, so the move of a pod costs the same
// however many came before it.
type scheduler struct {
	shared  *scheduling
	cluster *podfit.Cluster
	rooms   []room
	supply  *supply.Supply
	// newNodes has the pool of each node that an autoscaler has added.
	newNodes []string
	// filters follow cluster, which is that of fork. audiences caches those that count the pods of a shape.
	fork       *podfit.Fork
	filters    map[*shape]*podfit.Filter
	audiences  map[*shape][]*podfit.Filter
	selections map[*selection]*selection
	replays    map[string]*kubelet.Replacement
	// podsToMove is how many pods may compete for the same room.
	podsToMove int
	// queue and peers are reused for each pod.
	queue candidates
	peers []int
}

// start returns a scheduler that has the filters for the pods of the drained nodes.
func (s *scheduling) start(request Request) *scheduler {
	fork := s.index.Fork()
	started := &scheduler{
		shared: s, fork: fork, cluster: fork.Cluster, rooms: slices.Clone(s.rooms), supply: supply.NewSupply(s.snap, request.Autoscaler),
		filters: map[*shape]*podfit.Filter{}, audiences: map[*shape][]*podfit.Filter{}, selections: map[*selection]*selection{},
		replays: map[string]*kubelet.Replacement{},
	}
	for _, name := range request.Nodes {
		if host := s.view.Host(name); host != nil {
			started.forkFilters(host.Pods)
		}
	}
	return started
}

// forkFilters saves counting the cluster for each of the pods. It must precede every change.
func (s *scheduler) forkFilters(pods []*corev1.Pod) {
	for _, pod := range pods {
		own := s.shared.demandOf(pod).shape
		if s.filters[own] != nil || podfit.IsDaemon(pod) {
			continue
		}
		if own.filter == nil {
			own.filter = s.shared.index.FilterFor(own.sample)
		}
		s.filters[own] = s.fork.Copy(own.filter)
	}
}

// filterFor returns the filter of a replica that has no node.
func (s *scheduler) filterFor(r *replica) *podfit.Filter {
	if s.filters[r.shape] == nil {
		s.filters[r.shape] = s.fork.FilterFor(r.sample)
		clear(s.audiences)
	}
	return s.filters[r.shape].ForReplica(r.now)
}

// eligibleFor returns the indexes of the nodes whose labels and taints allow a replica. They may be cordoned or deleted.
func (s *scheduler) eligibleFor(r *replica) []int {
	own := s.selections[r.selection]
	if own == nil {
		own = new(*r.selection)
		own.eligible = slices.Clip(own.eligible)
		s.selections[r.selection] = own
	}
	own.extend(s.cluster.Hosts)
	return own.eligible
}

func (s *scheduler) countPod(pod *corev1.Pod, of *shape, index, delta int) {
	if _, known := s.audiences[of]; !known {
		s.audiences[of] = s.fork.Counting(of.sample, of.repels)
	}
	host := &s.cluster.Hosts[index]
	for _, filter := range s.audiences[of] {
		filter.CountPod(pod, host.Node, delta)
	}
	s.rooms[index].free = freeOn(host)
	s.rooms[index].count(pod, int64(delta))
}

func (s *scheduler) bind(pod *corev1.Pod, of *shape, index int) {
	s.cluster.Hosts[index].Add(pod)
	s.countPod(pod, of, index, 1)
}

func (s *scheduler) unbind(pod *corev1.Pod, of *shape, index int) {
	if s.cluster.Hosts[index].Remove(pod) {
		s.countPod(pod, of, index, -1)
	}
}

func (s *scheduler) setNode(index int, node *corev1.Node) {
	host := &s.cluster.Hosts[index]
	host.Node = node
	s.rooms[index].isCordoned = node.Spec.Unschedulable
	s.fork.CountNode(node, host.Pods)
}

var karpenterTaint = corev1.Taint{Key: karpenter.DisruptedTaint, Effect: corev1.TaintEffectNoSchedule}

func (s *scheduler) cordon(index int, byKarpenter bool) {
	node := *s.cluster.Hosts[index].Node
	if byKarpenter {
		node.Spec.Taints = append(slices.Clip(node.Spec.Taints), karpenterTaint)
	} else {
		node.Spec.Unschedulable = true
	}
	s.setNode(index, &node)
	s.rooms[index].isDrained = true
}

func (s *scheduler) uncordon(index int) {
	s.setNode(index, uncordoned(s.cluster.Hosts[index].Node))
	s.rooms[index].isDrained = false
}

func (s *scheduler) isDrained(name string) bool {
	index, found := s.cluster.Index(name)
	return found && s.rooms[index].isDrained
}

// addHost adds a node with its daemons, and returns its index.
func (s *scheduler) addHost(host podfit.Host) int {
	empty := podfit.SchedulerHost(host.Node, nil)
	empty.Unread = host.Unread
	index := s.cluster.AddHost(empty)
	s.rooms = append(s.rooms, s.shared.roomOf(&empty))
	s.setNode(index, host.Node)
	for _, daemon := range host.Pods {
		s.bind(daemon, s.shared.demandOf(daemon).shape, index)
	}
	return index
}

// addNode takes a node of an offer, and returns its index.
func (s *scheduler) addNode(node supply.NewNode) int {
	s.supply.Take(node)
	s.newNodes = append(s.newNodes, node.Pool)
	return s.addHost(node.Host)
}

// deleteNode removes a node that has only daemons left. Its host keeps its index, but has no labels, and so is in no topology domain.
func (s *scheduler) deleteNode(index int) {
	host := s.cluster.Hosts[index]
	for _, daemon := range host.Pods {
		s.unbind(daemon, s.shared.demandOf(daemon).shape, index)
	}
	s.setNode(index, &corev1.Node{Name: host.Node.Name})
	s.rooms[index].isDrained = false
	s.rooms[index].isDeleted = true
}
