package facts

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topologymanager"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/input/machinefile"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// IsPlanned reports whether a node stands for the files of a machine, and nothing in the snapshot shows that a kubelet ran there.
func IsPlanned(s *snapshot.Snapshot, name string) bool {
	if name != fragment.Unknown || HasPastedCheckpoints(s) {
		return false
	}
	files := s.Node(name)
	_, numaErr := fs.Stat(files.Files(), sysNode)
	_, lscpuErr := files.File(machinefile.LscpuPath)
	_, configErr := files.File(machinefile.ConfigPath)
	object, _ := s.NodeNamed(name)
	pods, podsErr := s.Pods()
	hasRun := object != nil || slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return pod.Spec.NodeName != "" })
	return podsErr == nil && !hasRun && (numaErr == nil || lscpuErr == nil || configErr == nil)
}

// plannedObject returns the Node that the kubelet would register, with the resources that are known. It is nil without the CPUs.
func (n *Node) plannedObject() *corev1.Node {
	machine, err := n.Topology()
	if err != nil {
		return nil
	}
	maxPods := n.Config.MaxPods
	if n.Config.PodsPerCore > 0 {
		maxPods = min(maxPods, n.Config.PodsPerCore*int64(machine.NumCPUs))
	}
	capacity := corev1.ResourceList{
		corev1.ResourceCPU:  *resource.NewQuantity(int64(machine.NumCPUs), resource.DecimalSI),
		corev1.ResourcePods: *resource.NewQuantity(maxPods, resource.DecimalSI),
	}
	if memory := numaMemory(machine); memory > 0 {
		capacity[corev1.ResourceMemory] = *resource.NewQuantity(memory, resource.BinarySI)
	}
	reserved, _ := n.Config.Reservation(capacity, n.Rules.Minor) // an invalid amount is a finding
	allocatable := corev1.ResourceList{}
	for name, amount := range capacity.DeepCopy() {
		amount.Sub(reserved[name].Quantity)
		if amount.Sign() < 0 {
			amount.Set(0)
		}
		allocatable[name] = amount
	}
	return &corev1.Node{Name: n.Name, Status: corev1.NodeStatus{Capacity: capacity, Allocatable: allocatable}}
}

// numaMemory returns the memory of all NUMA nodes, or 0 if it is not known.
func numaMemory(machine *topology.Topology) (total int64) {
	for _, numa := range machine.NUMANodes {
		total += int64(numa.MemTotal)
	}
	return total
}

// MissingOutputError names a command whose output a simulation needs.
type MissingOutputError struct {
	// Command prints Data.
	Command, Data string
	// Settings are the kubelet's fields that --set can give instead.
	Settings []string
}

func (e *MissingOutputError) Error() string { return e.Data + " are not known without " + e.Command }

const (
	lscpuCommand   = "lscpu -p"
	numactlCommand = "numactl -H"
)

// SettingsNotes say how the configuration of a planned node was put together. The fields of --set are not missing from it.
func (n *Node) SettingsNotes() machinefile.Notes {
	if !n.Planned {
		return machinefile.Notes{}
	}
	data, _ := n.Files.File(machinefile.NotesPath) // a plain configuration has none
	notes := machinefile.DecodeNotes(data)
	for _, setting := range n.Supposed {
		name := setting.Field + "." + setting.Key
		reservesCPU := strings.HasSuffix(name, "Reserved.cpu")
		isGiven := func(field string) bool {
			return field == setting.Field || field == name || (reservesCPU && field == "reservedSystemCPUs")
		}
		notes.Unknown = slices.DeleteFunc(notes.Unknown, isGiven)
		notes.Omitted = slices.DeleteFunc(notes.Omitted, isGiven)
	}
	return notes
}

// UnknownSettings returns a [MissingOutputError] if the user's files have settings that were not read, or omit some without which the
// kubelet may not start.
func (n *Node) UnknownSettings() error {
	notes := n.SettingsNotes()
	unknown := notes.Unknown
	if len(unknown) == 0 {
		unknown = notes.NeededToStart(n.Config)
	}
	if len(unknown) == 0 {
		return nil
	}
	return &MissingOutputError{Command: topic.KubeletSettings().Steps.String(), Data: "the kubelet settings that result from " + cmp.Or(notes.File, notes.Partial), Settings: unknown}
}

// OmittedReservations returns the fields in which the node may reserve more CPU or memory than the user's files show.
func (n *Node) OmittedReservations(name corev1.ResourceName) []string {
	if name == corev1.ResourceCPU {
		return n.SettingsNotes().OmittedAmong(machinefile.CPUReservations, n.Config)
	}
	return n.SettingsNotes().OmittedAmong(machinefile.MemoryReservations, n.Config)
}

// readLscpu returns nil if the node has no saved output of lscpu.
func (n *Node) readLscpu() (lscpu *machinefile.Lscpu, err error) {
	if text, readErr := n.Files.File(machinefile.LscpuPath); readErr == nil {
		lscpu, err = machinefile.ReadLscpu(text)
	}
	return lscpu, err
}

// lscpuTable returns the node's CPUs as lscpu -p prints them. An inferred layout serves only a node without pods, because findings about
// the CPUs of a pod must not rest on a guess.
func (n *Node) lscpuTable() ([]byte, error) {
	lscpu, err := n.lscpu()
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", machinefile.LscpuPath, err)
	case lscpu == nil && n.Planned:
		return nil, &MissingOutputError{Command: lscpuCommand, Data: "the CPUs"}
	case lscpu == nil:
		return nil, nil
	case lscpu.Table == nil, lscpu.IsSummary && len(n.Pods) > 0:
		return nil, &MissingOutputError{Command: lscpuCommand, Data: "the cores and sockets"}
	}
	return lscpu.Table, nil
}

// MissingOutput returns a [MissingOutputError] if the kubelet's settings make placement depend on something that lscpu left open.
func (n *Node) MissingOutput(machine *topology.Topology) error {
	lscpu, _ := n.lscpu()
	if machine.Source != topology.Lscpu || !(n.Planned || lscpu.IsSummary) {
		return nil
	}
	switch {
	case n.HasCPUOption(cpumanager.PreferAlignUncoreCache) && !lscpu.HasCaches:
		return &MissingOutputError{Command: lscpuCommand, Data: "the caches for " + cpumanager.PreferAlignUncoreCache}
	case n.HasCPUOption(cpumanager.AlignBySocket) && !lscpu.AssumedSocket.IsEmpty():
		return &MissingOutputError{Command: lscpuCommand, Data: "the sockets for " + cpumanager.AlignBySocket}
	case n.Config.MemoryManagerPolicy == "Static" && numaMemory(machine) == 0:
		return &MissingOutputError{Command: numactlCommand, Data: "the NUMA nodes' sizes for the Memory Manager"}
	case n.DistancesDoubt(machine) != nil:
		return &MissingOutputError{Command: numactlCommand, Data: "the distances for " + topologymanager.PreferClosestNUMANodes}
	}
	return nil
}

// HasCPUOption reports whether an option of the CPU Manager's policy is on.
func (n *Node) HasCPUOption(option string) bool {
	on, _ := strconv.ParseBool(n.Config.CPUManagerPolicyOptions[option]) // an absent option is off
	return on
}

// AssumedLayout lists what was inferred about the machine's cores, sockets and NUMA nodes.
func (n *Node) AssumedLayout() (assumed []string) {
	lscpu, _ := n.lscpu()
	if lscpu == nil || !(n.Planned || lscpu.IsSummary) {
		return nil
	}
	machine, err := n.Topology()
	if err != nil || machine.Source != topology.Lscpu {
		return nil
	}
	if !lscpu.AssumedCore.IsEmpty() {
		assumed = append(assumed, fmt.Sprintf("sibling threads such as %s (%s shows them)", lscpu.AssumedCore, lscpuCommand))
	}
	if !lscpu.AssumedSocket.IsEmpty() && n.Config.TopologyManagerPolicy != topologymanager.SingleNUMANode {
		assumed = append(assumed, fmt.Sprintf("NUMA %s on one socket", lscpu.AssumedSocket))
	}
	if !lscpu.NamesNUMANodes() && !n.exists(sysNode) {
		assumed = append(assumed, check.Plural(machine.NumNUMANodes, "NUMA node"))
	}
	return assumed
}
