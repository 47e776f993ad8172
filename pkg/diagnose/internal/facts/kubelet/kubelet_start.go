package kubelet

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// FaultKind is why the kubelet does not start.
type FaultKind int

// Kinds of faults.
const (
	InvalidConfig FaultKind = iota + 1
	InvalidCheckpoint
	TooManyNUMANodes
	WouldHang
	ReservedMemoryMismatch
)

// StartFault is an error that makes the kubelet's next start fail.
type StartFault struct {
	Kind FaultKind
	// Stage is where the start fails; "" before the managers.
	Stage node.Stage
	// Field and Value name the configuration setting at fault. They are "" if no single setting is.
	Field, Value string
	Message      string // the kubelet's error message
	// Nondeterministic is set if the error depends on map iteration order, so that the kubelet may also start successfully.
	Nondeterministic bool
}

// findStartFaults returns the errors on which the kubelet's next start would fail. The kubelet stops at its first error, but this goes on
// where it can, as if that error were fixed. It checks the content of checkpoints; [Node.CheckpointFaults] covers unreadable ones.
func (n *Node) findStartFaults() []StartFault {
	if n.Name == "" {
		return nil
	}
	if fields, ok := errors.AsType[*kubeletconfig.FieldsError](n.ConfigErr); ok {
		return fieldFaults(fields)
	}
	if n.ConfigErr != nil || len(n.SettingsNotes().Unknown) > 0 {
		return nil
	}
	var faults []StartFault
	minor := n.Rules.Minor
	if !n.RulesExact {
		minor = 0 // The feature gates of this kubelet version are unknown.
	}
	for _, invalid := range n.Config.Invalid(minor) {
		faults = append(faults, StartFault{Kind: InvalidConfig, Field: invalid.Field, Value: invalid.Value, Message: invalid.Message})
	}
	topo, topoErr := n.Topology()
	if reserved := n.Config.ReservedSystemCPUs; topoErr == nil && !reserved.IsSubsetOf(topo.AllCPUs()) {
		return append(faults, StartFault{Kind: InvalidConfig, Field: "reservedSystemCPUs", Value: reserved.String(),
			Message: fmt.Sprintf("reserved-cpus: %s is not a subset of online-cpus: %s", reserved, topo.AllCPUs())})
	}
	capacity := n.Capacity()
	reservation, err := n.Config.Reservation(capacity, n.Rules.Minor)
	if err != nil {
		return append(faults, reservationFaults(err)...)
	}
	if n.UnknownSettings() != nil && len(faults) == 0 { // only reservations are unknown
		return n.faultsOnAnyMachine()
	}
	if n.Planned && topoErr != nil && len(faults) == 0 {
		return append(n.faultsOnAnyMachine(), n.reservedMemoryFaults()...)
	}
	// The start of the managers can be simulated only with a known topology and a valid configuration.
	if topoErr != nil || len(faults) > 0 {
		return faults
	}
	list := corev1.ResourceList{}
	for name, r := range reservation {
		list[name] = r.Quantity
	}
	if _, known := capacity[corev1.ResourceMemory]; !known && n.Config.MemoryManagerPolicy == "Static" {
		if mismatches := n.reservedMemoryFaults(); len(mismatches) > 0 {
			return mismatches
		}
		n.Gaps.AddText("cluster/nodes.json", "the node's memory capacity is unknown", "whether reservedMemory matches the node's reservation", "get nodes")
		return faults
	}
	return n.managerFaults(node.Config{Topology: n.withMemoryFromCheckpoint(topo), Kubelet: n.Config, Reservation: list, Rules: n.Rules})
}

// fieldFaults returns a kubelet start error for each configuration field whose value has the wrong type.
func fieldFaults(fields *kubeletconfig.FieldsError) []StartFault {
	var faults []StartFault
	for _, err := range fields.Fields {
		if errors.Is(err, kubeletconfig.ErrTwice) {
			continue
		}
		field, _, _ := strings.Cut(err.Error(), ": ")
		faults = append(faults, StartFault{Kind: InvalidConfig, Field: field, Message: "failed to load kubelet config file: " + err.Error()})
	}
	return faults
}

// reservationFaults returns a kubelet start error for each reserved amount or eviction threshold that err reports as unparsable.
func reservationFaults(err error) []StartFault {
	errs := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		errs = joined.Unwrap()
	}
	var faults []StartFault
	for _, e := range errs {
		field, detail, _ := strings.Cut(e.Error(), ": ")
		message := detail
		switch {
		case strings.HasPrefix(field, "kubeReserved"):
			message = "--kube-reserved value failed to parse: " + detail
		case strings.HasPrefix(field, "systemReserved"):
			message = "--system-reserved value failed to parse: " + detail
		}
		faults = append(faults, StartFault{Kind: InvalidConfig, Field: field, Message: message})
	}
	return faults
}

var startErrors = signatures.Load("resource-managers-start")

// managerFaults returns the errors on which the Topology, CPU and Memory Manager would fail to start. After each failure it disables the
// manager or drops the checkpoint at fault and simulates the start again, to find further errors.
func (n *Node) managerFaults(c node.Config) []StartFault {
	var faults []StartFault
	state, readable := n.readableCheckpointState()
	kubelet := &c.Kubelet
	for range 8 { // Each round disables one manager or drops one checkpoint.
		_, err := node.Start(c, state)
		var startErr *node.StartError
		if !errors.As(err, &startErr) {
			return faults
		}
		fault := StartFault{Kind: InvalidCheckpoint, Stage: startErr.Stage, Nondeterministic: node.MayStart(err)}
		fault.Message = firstStartErrorMessage(startErr)
		match, _ := startErrors.Match(fault.Message)
		switch startErr.Stage {
		case node.TopologyManager:
			fault.Kind, fault.Field, fault.Value = topologyManagerSettingAtFault(kubelet, match.Reason)
			kubelet.TopologyManagerPolicy = "none"
			if match.Reason == "NUMADistancesMissing" && !n.numaDistancesKnown(c.Topology) {
				n.Gaps.AddText(n.FilePath("sys/devices/system/node/node*/distance"), "not collected",
					"whether the kubelet finds the distances that prefer-closest-numa-nodes needs", "the debug pod")
				continue
			}
		case node.CPUManager:
			fault.Kind, fault.Field, fault.Value = cpuManagerSettingAtFault(kubelet, match.Reason, err)
			kubelet.CPUManagerPolicy = "none"
			kubelet.CPUManagerPolicyOptions = nil
			state.CPU = nil
		case node.MemoryManager:
			fault.Kind, fault.Field, fault.Value = memoryManagerSettingAtFault(kubelet, match.Reason)
			kubelet.MemoryManagerPolicy = "None"
			state.Memory = nil
		case node.CPUManagerStart:
			fault.Field = "cpu_manager_state"
			if state.CPUPolicy != kubelet.CPUManagerPolicy {
				readable.cpu = false // CheckpointFaults already reports a changed policy.
			}
			state.CPU = nil
			if !readable.cpu {
				continue
			}
		case node.MemoryManagerStart:
			fault.Field = "memory_manager_state"
			verifiable := readable.memory && state.MemoryPolicy == kubelet.MemoryManagerPolicy && n.numaMemoryKnown(c.Topology)
			state.Memory = nil
			if !verifiable {
				continue
			}
		}
		faults = append(faults, fault)
	}
	return faults
}

// firstStartErrorMessage returns the first message among the errors with which the start can fail.
func firstStartErrorMessage(startErr *node.StartError) string {
	for _, err := range startErr.Possible {
		if err != nil && err.Error() != "" {
			return err.Error()
		}
	}
	return ""
}

// topologyManagerSettingAtFault returns the kind of fault and the kubelet setting that explain why the Topology Manager does not start.
func topologyManagerSettingAtFault(config *kubeletconfig.Config, reason report.Reason) (kind FaultKind, field, value string) {
	if reason == "TooManyNUMANodes" {
		return TooManyNUMANodes, "topologyManagerPolicy", config.TopologyManagerPolicy
	}
	return InvalidConfig, "topologyManagerPolicyOptions", FormatOptions(config.TopologyManagerPolicyOptions)
}

// cpuManagerSettingAtFault returns the kind of fault and the kubelet setting that explain why the CPU Manager does not start.
func cpuManagerSettingAtFault(config *kubeletconfig.Config, reason report.Reason, err error) (kind FaultKind, field, value string) {
	switch {
	case errors.Is(err, hint.ErrWouldHang):
		return WouldHang, "cpuManagerPolicyOptions", FormatOptions(config.CPUManagerPolicyOptions)
	case reason == "UnknownPolicy":
		return InvalidConfig, "cpuManagerPolicy", config.CPUManagerPolicy
	case reason == "InvalidReservation":
		field, value = CPUReservationField(config)
		return InvalidConfig, field, value
	}
	return InvalidConfig, "cpuManagerPolicyOptions", FormatOptions(config.CPUManagerPolicyOptions)
}

// memoryManagerSettingAtFault returns the kind of fault and the kubelet setting that explain why the Memory Manager does not start.
func memoryManagerSettingAtFault(config *kubeletconfig.Config, reason report.Reason) (kind FaultKind, field, value string) {
	switch {
	case reason == "InvalidReservedMemory":
		return InvalidConfig, "reservedMemory", reservedMemoryText(config.ReservedMemory)
	case config.MemoryManagerPolicy == "Static":
		return ReservedMemoryMismatch, "reservedMemory", reservedMemoryText(config.ReservedMemory)
	}
	return InvalidConfig, "memoryManagerPolicy", config.MemoryManagerPolicy
}

type readableStates struct{ cpu, memory bool }

// readableCheckpointState returns the managers' state from the checkpoints that can be read, and which ones those are. An unreadable
// checkpoint is treated as absent.
func (n *Node) readableCheckpointState() (node.State, readableStates) {
	var result node.State
	state, err := n.recordedState()
	var readable readableStates
	if _, e := n.CPUState(); e == nil && state.CPU != nil {
		result.CPU = state.CPU
		result.CPUPolicy = state.CPUPolicy
		readable.cpu = true
	}
	if _, e := n.MemoryState(); e == nil && err == nil && state.Memory != nil {
		result.Memory = state.Memory
		result.MemoryPolicy = state.MemoryPolicy
		readable.memory = true
	}
	return result, readable
}

// CPUReservationField returns the kubelet configuration field that reserves CPUs and its value, for display: reservedSystemCPUs if that
// is set, and otherwise kubeReserved.cpu and systemReserved.cpu.
func CPUReservationField(config *kubeletconfig.Config) (field, value string) {
	if !config.ReservedSystemCPUs.IsEmpty() {
		return "reservedSystemCPUs", config.ReservedSystemCPUs.String()
	}
	value = "none"
	var parts []string
	if v, ok := config.KubeReserved["cpu"]; ok {
		parts = append(parts, "kubeReserved "+v)
	}
	if v, ok := config.SystemReserved["cpu"]; ok {
		parts = append(parts, "systemReserved "+v)
	}
	if len(parts) > 0 {
		value = check.Join(parts)
	}
	return "kubeReserved.cpu, systemReserved.cpu", value
}

// numaDistancesKnown reports whether, for every NUMA node, the distances were read or the sysfs file is known not to exist.
func (n *Node) numaDistancesKnown(t *topology.Topology) bool {
	for _, node := range t.NUMANodes {
		if node.HasDistances {
			continue
		}
		_, err := fs.Stat(n.FS, fmt.Sprintf("sys/devices/system/node/node%d/distance", node.ID))
		if !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	return t.Source == topology.Sysfs || len(t.NUMANodes) > 0
}

// FormatOptions formats a map of options as "a=true, b=false", sorted by name.
func FormatOptions(m map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, name+"="+m[name])
	}
	return strings.Join(parts, ", ")
}
