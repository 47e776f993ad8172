package main

import (
	"context"
	"maps"
	"slices"

	cadvisor "github.com/google/cadvisor/info/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/kubernetes/pkg/kubelet/apis/config"
	"k8s.io/kubernetes/pkg/kubelet/cm/containermap"
	"k8s.io/kubernetes/pkg/kubelet/cm/cpumanager"
	"k8s.io/kubernetes/pkg/kubelet/cm/cpumanager/topology"
	"k8s.io/kubernetes/pkg/kubelet/cm/memorymanager"
	"k8s.io/kubernetes/pkg/kubelet/cm/topologymanager"
	"k8s.io/kubernetes/pkg/kubelet/lifecycle"

	"github.com/noderes/kubectl-noderes/test/conformance"
	"github.com/noderes/kubectl-noderes/test/scenario"
)

type managers struct {
	topology topologymanager.Manager
	cpu      cpumanager.Manager
	memory   memorymanager.Manager
}

// What the managers need of the rest of the kubelet.
type (
	allReady  struct{}
	noStatus  struct{}
	noRuntime struct{}
)

func (allReady) AddSource(string) {}
func (allReady) AllReady() bool   { return true }

func (noStatus) GetPodStatus(types.UID) (corev1.PodStatus, bool) { return corev1.PodStatus{}, false }

func (noRuntime) UpdateContainerResources(context.Context, string, *cri.ContainerResources) error {
	return nil
}

func start(n *conformance.Node) (conformance.Managers, scenario.SetupResult, error) {
	failed := func(stage string, err error) (conformance.Managers, scenario.SetupResult, error) {
		return nil, scenario.SetupResult{Stage: stage, Error: err.Error()}, nil
	}
	info := &cadvisor.MachineInfo{}
	if err := n.MachineInfo(info); err != nil {
		return nil, scenario.SetupResult{}, err
	}
	k := &n.Kubelet
	var memory []config.MemoryReservation
	for _, r := range k.ReservedMemory {
		memory = append(memory, config.MemoryReservation{NumaNode: r.NUMANode, Limits: conformance.Quantities(r.Limits)})
	}

	m := &managers{}
	var err error
	m.topology, err = topologymanager.NewManager(info.Topology, k.TopologyManagerPolicy, k.TopologyManagerScope,
		k.TopologyManagerPolicyOptions)
	if err != nil {
		return failed("topology", err)
	}
	m.cpu, err = cpumanager.NewManager(k.CPUManagerPolicy, k.CPUManagerPolicyOptions, conformance.Never, info, n.Reserved,
		n.Reservation, n.Folder, m.topology)
	if err != nil {
		return failed("cpu", err)
	}
	m.memory, err = memorymanager.NewManager(k.MemoryManagerPolicy, info, n.Reservation, memory, n.Folder, m.topology)
	if err != nil {
		return failed("memory", err)
	}
	m.topology.AddHintProvider(devices{n})
	m.topology.AddHintProvider(m.cpu)
	m.topology.AddHintProvider(m.memory)

	if err := m.cpu.Start(n.ActivePods, allReady{}, noStatus{}, noRuntime{}, containermap.NewContainerMap()); err != nil {
		return failed("cpuStart", err)
	}
	n.Repaired()
	if err := m.memory.Start(n.ActivePods, allReady{}, noStatus{}, noRuntime{}, containermap.NewContainerMap()); err != nil {
		return failed("memoryStart", err)
	}
	// The CPU manager reports all CPUs only from 1.32.
	machine, err := topology.Discover(info)
	if err != nil {
		return failed("cpu", err)
	}
	return m, scenario.SetupResult{OK: true, AllCPUs: machine.CPUDetails.CPUs().String(), Allocatable: m.cpu.GetAllocatableCPUs().String()}, nil
}

func (m *managers) Admit(pod *corev1.Pod) conformance.Answer {
	return conformance.Answer(m.topology.Admit(&lifecycle.PodAdmitAttributes{Pod: pod}))
}

func (m *managers) AddContainer(pod *corev1.Pod, c *corev1.Container, id string) {
	m.cpu.AddContainer(pod, c, id)
	m.memory.AddContainer(pod, c, id)
	m.topology.AddContainer(pod, c, id)
}

func (m *managers) Collect(nobody *corev1.Pod) {
	m.cpu.GetTopologyHints(nobody, &nobody.Spec.Containers[0])
	m.memory.GetTopologyHints(nobody, &nobody.Spec.Containers[0])
}

func (m *managers) Container(pod *corev1.Pod, c *corev1.Container) scenario.ContainerResult {
	uid := string(pod.UID)
	_, own := m.cpu.State().GetCPUSet(uid, c.Name)
	hint := m.topology.GetAffinity(uid, c.Name)
	merged := &scenario.Hint{Preferred: hint.Preferred}
	if hint.NUMANodeAffinity != nil {
		merged.NUMA = append([]int{}, hint.NUMANodeAffinity.GetBits()...)
	}
	return scenario.ContainerResult{
		Assigned:   own,
		CPUs:       m.cpu.GetCPUAffinity(uid, c.Name).String(),
		Memory:     conformance.Blocks(m.memory.GetMemory(uid, c.Name)),
		MemNodes:   slices.Sorted(maps.Keys(m.memory.GetMemoryNUMANodes(pod, c))),
		MergedHint: merged,
	}
}

func (m *managers) State() *scenario.State {
	cpu := m.cpu.State()
	memory := m.memory.State()
	s := conformance.CPUState(cpu.GetDefaultCPUSet(), cpu.GetCPUAssignments())
	conformance.SetMemory(s, memory.GetMachineState(), memory.GetMemoryAssignments())
	return s
}
