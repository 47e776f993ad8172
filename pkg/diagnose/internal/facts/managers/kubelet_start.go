package managers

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

// StartFault is one thing on which the kubelet's next start fails.
type StartFault struct {
	Kind FaultKind
	// Stage is where the start fails; "" before the managers.
	Stage node.Stage
	// Field and Value are of the configuration; "" where no single one is at fault.
	Field, Value string
	Message      string // the kubelet's
	// Nondeterministic: by the random order of a map the kubelet can start as well.
	Nondeterministic bool
}

// findStartFaults finds all things on which the kubelet's next start fails: where it
// would stop at the first, the later stages are tried as if that one were
// mended. Checkpoints are judged here only by their content; whether they can
// be read at all is kubelet-checkpoint-invalid's own question.
func (n *Node) findStartFaults() []StartFault {
	if n.Name == "" {
		return nil
	}
	var fields *kubeletconfig.FieldsError
	if errors.As(n.ConfigErr, &fields) {
		return fieldFaults(fields)
	}
	if n.ConfigErr != nil {
		return nil
	}
	var faults []StartFault
	minor := n.Rules.Minor
	if !n.RulesExact {
		minor = 0 // the gates of that version are not known
	}
	for _, i := range n.Config.Invalid(minor) {
		faults = append(faults, StartFault{Kind: InvalidConfig, Field: i.Field, Value: i.Value, Message: i.Message})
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
	if topoErr != nil || len(faults) > 0 {
		return faults
	}
	list := corev1.ResourceList{}
	for name, r := range reservation {
		list[name] = r.Quantity
	}
	if _, known := capacity[corev1.ResourceMemory]; !known && n.Config.MemoryManagerPolicy == "Static" {
		n.Gaps.AddText("cluster/nodes.json", "the node's memory capacity is unknown", "whether reservedMemory matches the node's reservation", "get nodes")
		return faults
	}
	return n.managerFaults(node.Config{Topology: n.withRecordedMemory(topo), Kubelet: n.Config, Reservation: list, Rules: n.Rules})
}

// fieldFaults are values that are not of their field's type.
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

// reservationFaults are amounts and thresholds that the kubelet cannot parse.
func reservationFaults(err error) []StartFault {
	list := []error{err}
	if many, ok := err.(interface{ Unwrap() []error }); ok {
		list = many.Unwrap()
	}
	var faults []StartFault
	for _, e := range list {
		field, why, _ := strings.Cut(e.Error(), ": ")
		message := why
		switch {
		case strings.HasPrefix(field, "kubeReserved"):
			message = "--kube-reserved value failed to parse: " + why
		case strings.HasPrefix(field, "systemReserved"):
			message = "--system-reserved value failed to parse: " + why
		}
		faults = append(faults, StartFault{Kind: InvalidConfig, Field: field, Message: message})
	}
	return faults
}

var startErrors = signatures.Load("resource-managers-start")

// managerFaults starts the managers again and again, without what failed.
func (n *Node) managerFaults(c node.Config) []StartFault {
	var faults []StartFault
	state, readable := n.startState()
	for range 8 { // each round takes one manager, option or state out
		_, err := node.Start(c, state)
		var start *node.StartError
		if !errors.As(err, &start) {
			return faults
		}
		f := StartFault{Kind: InvalidCheckpoint, Stage: start.Stage, Nondeterministic: node.MayStart(err)}
		for _, e := range start.Possible {
			if e != nil && f.Message == "" {
				f.Message = e.Error()
			}
		}
		about, _ := startErrors.Match(f.Message)
		k := &c.Kubelet
		switch start.Stage {
		case node.TopologyManager:
			f.Kind, f.Field, f.Value = InvalidConfig, "topologyManagerPolicyOptions", Options(k.TopologyManagerPolicyOptions)
			if about.Reason == "TooManyNUMANodes" {
				f.Kind, f.Field, f.Value = TooManyNUMANodes, "topologyManagerPolicy", k.TopologyManagerPolicy
			}
			k.TopologyManagerPolicy = "none"
		case node.CPUManager:
			f.Kind, f.Field, f.Value = InvalidConfig, "cpuManagerPolicyOptions", Options(k.CPUManagerPolicyOptions)
			switch {
			case errors.Is(err, hint.ErrWouldHang):
				f.Kind = WouldHang
			case about.Reason == "UnknownPolicy":
				f.Field, f.Value = "cpuManagerPolicy", k.CPUManagerPolicy
			case about.Reason == "InvalidReservation":
				f.Field, f.Value = CPUReservationField(k)
			}
			k.CPUManagerPolicy, k.CPUManagerPolicyOptions, state.CPU = "none", nil, nil
		case node.MemoryManager:
			f.Kind, f.Field, f.Value = InvalidConfig, "memoryManagerPolicy", k.MemoryManagerPolicy
			switch {
			case about.Reason == "InvalidReservedMemory":
				f.Field, f.Value = "reservedMemory", reservedMemoryText(k.ReservedMemory)
			case k.MemoryManagerPolicy == "Static":
				f.Kind, f.Field, f.Value = ReservedMemoryMismatch, "reservedMemory", reservedMemoryText(k.ReservedMemory)
			}
			k.MemoryManagerPolicy, state.Memory = "None", nil
		case node.CPUManagerStart:
			f.Field = "cpu_manager_state"
			if state.CPUPolicy != k.CPUManagerPolicy {
				readable.cpu = false // said by the file's own check
			}
			state.CPU = nil
			if !readable.cpu {
				continue
			}
		case node.MemoryManagerStart:
			f.Field = "memory_manager_state"
			skip := !readable.memory || state.MemoryPolicy != k.MemoryManagerPolicy || !n.memoryKnown(c.Topology)
			state.Memory = nil
			if skip {
				continue
			}
		}
		if start.Stage == node.TopologyManager && about.Reason == "NUMADistancesMissing" && !n.distancesKnown(c.Topology) {
			n.Gaps.AddText(n.FilePath("sys/devices/system/node/node*/distance"), "not collected", "whether the kubelet finds the distances that prefer-closest-numa-nodes needs", "the debug pod")
			continue
		}
		faults = append(faults, f)
	}
	return faults
}

type readableStates struct{ cpu, memory bool }

// startState is what of the checkpoints can be read; the rest is as if there
// were no file.
func (n *Node) startState() (node.State, readableStates) {
	var s node.State
	state, err := n.recordedState()
	var r readableStates
	if _, e := n.CPUState(); e == nil && state.CPU != nil {
		s.CPU, s.CPUPolicy, r.cpu = state.CPU, state.CPUPolicy, true
	}
	if _, e := n.MemoryState(); e == nil && err == nil && state.Memory != nil {
		s.Memory, s.MemoryPolicy, r.memory = state.Memory, state.MemoryPolicy, true
	}
	return s, r
}

func CPUReservationField(k *kubeletconfig.Config) (field, value string) {
	if !k.ReservedSystemCPUs.IsEmpty() {
		return "reservedSystemCPUs", k.ReservedSystemCPUs.String()
	}
	value = "none"
	var parts []string
	if v, ok := k.KubeReserved["cpu"]; ok {
		parts = append(parts, "kubeReserved "+v)
	}
	if v, ok := k.SystemReserved["cpu"]; ok {
		parts = append(parts, "systemReserved "+v)
	}
	if len(parts) > 0 {
		value = check.Join(parts)
	}
	return "kubeReserved.cpu, systemReserved.cpu", value
}

// distancesKnown says whether it is known of every NUMA node without distances
// that it has none.
func (n *Node) distancesKnown(t *topology.Topology) bool {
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

// Options writes a map of options as "a=true, b=false".
func Options(m map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, name+"="+m[name])
	}
	return strings.Join(parts, ", ")
}
