package managers

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/alloc/memorymanager"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// ReplayInput is what a replay of the node's CPU, memory and topology manager
// starts from.
type ReplayInput struct {
	Config node.Config
	// Recorded is the content of the checkpoints.
	Recorded node.State
	// Pods are the active ones as the kubelet sees them, in the order of their
	// creation, which is that of admission after a restart. Equal times, of one
	// second's resolution, have no order.
	Pods []node.Pod
	// running: a kubelet answers for the node, which a state that the next start
	// refuses does not stop.
	running bool
	// Budget is what may be run beside the question itself. Nil: as much as wanted.
	Budget *SearchBudget
}

// readReplayInput gathers it. The error says what a replay lacks; it is not the
// kubelet's.
func (n *Node) readReplayInput() (ReplayInput, error) {
	m := ReplayInput{Budget: &SearchBudget{}}
	var err error
	if m.Config, err = n.ManagerConfig(); err != nil {
		return m, err
	}
	if m.Recorded, err = n.recordedState(); err != nil {
		return m, err
	}
	if _, up, known := n.Ready(); known {
		m.running = up
	}
	for i := range n.Pods {
		if facts.Active(&n.Pods[i]) {
			m.Pods = append(m.Pods, KubeletPod(&n.Pods[i]))
		}
	}
	slices.SortStableFunc(m.Pods, func(a, b node.Pod) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.UID, b.UID))
	})
	return m, nil
}

// EmptyInput is the node without any pod, which needs no checkpoint.
func (n *Node) EmptyInput() (ReplayInput, error) {
	config, err := n.ManagerConfig()
	return ReplayInput{Config: config, Budget: &SearchBudget{}}, err
}

// ManagerConfig is what decides about the managers, without their state.
func (n *Node) ManagerConfig() (node.Config, error) {
	if n.Name == "" {
		return node.Config{}, facts.ErrNoNode
	}
	if n.ConfigErr != nil {
		return node.Config{}, fmt.Errorf("the kubelet's configuration: %w", n.ConfigErr)
	}
	topo, err := n.Topology()
	if err != nil {
		return node.Config{}, fmt.Errorf("the machine's topology: %w", err)
	}
	if err := n.DistancesDoubt(topo); err != nil {
		return node.Config{}, fmt.Errorf("the machine's topology: %w", err)
	}
	reserved, err := n.Config.Reservation(n.Capacity(), n.Rules.Minor)
	if err != nil {
		return node.Config{}, fmt.Errorf("the kubelet's reservation: %w", err)
	}
	c := node.Config{Topology: n.withRecordedMemory(topo), Kubelet: n.Config, Reservation: corev1.ResourceList{}, Rules: n.Rules}
	for name, r := range reserved {
		c.Reservation[name] = r.Quantity
	}
	return c, nil
}

// readRecordedState reads the checkpoints; a manager whose policy is none needs
// no file.
func (n *Node) readRecordedState() (node.State, error) {
	var s node.State
	cpu, err := n.CPUState()
	switch {
	case err == nil:
		state := cpumanager.StateOf(cpu)
		s.CPU, s.CPUPolicy = &state, cpu.PolicyName
	case n.Config.CPUManagerPolicy == "static" || !facts.IsAbsent(err):
		return s, fmt.Errorf("/%s: %w", facts.CPUStatePath, err)
	}
	memory, err := n.MemoryState()
	switch {
	case err == nil:
		state, err := memorymanager.StateOf(memory)
		if err != nil {
			return s, fmt.Errorf("/%s: %w", facts.MemoryStatePath, err)
		}
		s.Memory, s.MemoryPolicy = &state, memory.PolicyName
	case n.Config.MemoryManagerPolicy == "Static" || !facts.IsAbsent(err):
		return s, fmt.Errorf("/%s: %w", facts.MemoryStatePath, err)
	}
	return s, nil
}

// Capacity is the node's; without a node object what its files tell.
func (n *Node) Capacity() corev1.ResourceList {
	if n.Object != nil && len(n.Object.Status.Capacity) > 0 {
		return n.Object.Status.Capacity
	}
	list := corev1.ResourceList{}
	if topo, err := n.Topology(); err == nil {
		list[corev1.ResourceCPU] = *resource.NewQuantity(int64(topo.NumCPUs), resource.DecimalSI)
		if topo.HasMemTotal {
			list[corev1.ResourceMemory] = *resource.NewQuantity(int64(min(topo.MemTotal, 1<<62)), resource.BinarySI)
		}
	}
	return list
}

// KubeletPod is a pod as the kubelet's managers see it: by the kubelet's UID,
// and with what is allocated to it where a resize asks for something else
// (allocation_manager.go).
func KubeletPod(pod *corev1.Pod) node.Pod {
	p := pod.DeepCopy()
	p.UID = types.UID(cgroup.PodUID(pod))
	for _, list := range []struct {
		specs    []corev1.Container
		statuses []corev1.ContainerStatus
	}{{p.Spec.InitContainers, p.Status.InitContainerStatuses}, {p.Spec.Containers, p.Status.ContainerStatuses}} {
		for i := range list.specs {
			for j := range list.statuses {
				if list.statuses[j].Name == list.specs[i].Name {
					AsAllocated(&list.specs[i].Resources, list.statuses[j].AllocatedResources)
				}
			}
		}
	}
	return node.Pod{Pod: p}
}

// AsAllocated puts the allocated requests in the place of the desired ones;
// a limit that equals its request goes along.
func AsAllocated(r *corev1.ResourceRequirements, allocated corev1.ResourceList) {
	for name, q := range allocated {
		desired, ok := r.Requests[name]
		if !ok || desired.Cmp(q) == 0 {
			continue
		}
		if limit, ok := r.Limits[name]; ok && limit.Cmp(desired) == 0 {
			r.Limits[name] = q
		}
		r.Requests[name] = q
	}
}

// Start is the node as it is now, with what pods held that are gone, finished
// or refused collected first. The error is a *node.StartError or a crash.
func (m ReplayInput) Start() (*node.Node, error) {
	n, err := node.Start(m.Config, m.Recorded, m.Pods...)
	if err != nil && !node.MayStart(err) && m.running {
		n, err = node.Resume(m.Config, m.Recorded, m.Pods...)
	}
	if err != nil && !node.MayStart(err) {
		return nil, err
	}
	return n, n.Collect()
}

// Without is the managers' world with one pod less.
func (m ReplayInput) Without(uid string) ReplayInput {
	pods := make([]node.Pod, 0, len(m.Pods))
	for _, p := range m.Pods {
		if string(p.UID) != uid {
			pods = append(pods, p)
		}
	}
	m.Pods = pods
	return m
}
