package managers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
)

// Possibility is an admission replayed with one possible NUMA layout of the devices whose position is unknown.
type Possibility struct {
	DeviceLayout
	*Replay
}

// Possibilities are the replays of a pod whose admission depends on unknown NUMA nodes of its devices.
type Possibilities struct {
	Resources          []string
	Admitted, Rejected []Possibility
}

// MayReject reports whether the pod could be rejected for devices that were not located.
func (p Possibilities) MayReject() bool {
	return len(p.Resources) > 0 && (len(p.Rejected) > 0 || len(p.Admitted) == 0)
}

// ReplayDeviceLayouts replays a pod's admission with each possible NUMA layout of its unlocated devices. The result has no replays unless
// all of them could be run.
func (n *Node) ReplayDeviceLayouts(m ReplayInput, pod *corev1.Pod, gone ...types.UID) Possibilities {
	p := Possibilities{Resources: slices.DeleteFunc(n.UnknownDevices(pod), n.LacksResource)}
	if policy := m.Config.Kubelet.TopologyManagerPolicy; len(p.Resources) == 0 || policy == "none" || policy == "" {
		return Possibilities{}
	}
	for _, layout := range n.DeviceLayouts(pod) {
		if !m.Budget.Spend(m.Config) {
			return Possibilities{Resources: p.Resources}
		}
		r, err := m.Try(layout.NewPodDevices(node.Pod{Pod: pod}, gone...))
		switch {
		case err != nil || r.Crash != nil:
			return Possibilities{Resources: p.Resources}
		case r.Result.Admit:
			p.Admitted = append(p.Admitted, Possibility{layout, r})
		default:
			p.Rejected = append(p.Rejected, Possibility{layout, r})
		}
	}
	return p
}

// DependsOnUnlocatedDevices reports whether the admission of a pod cannot be decided, because the NUMA nodes of devices are unknown.
func (n *Node) DependsOnUnlocatedDevices(m ReplayInput, pod *corev1.Pod, gone ...types.UID) bool {
	return m.Config.Kubelet.TopologyManagerPolicy != "best-effort" && n.ReplayDeviceLayouts(m, pod, gone...).MayReject()
}

// LacksResource reports whether the Node does not advertise an extended resource. The kubelet then ignores it, but the scheduler does not.
func (n *Node) LacksResource(name string) bool {
	if n.Object == nil || len(n.Object.Status.Allocatable) == 0 {
		return false
	}
	_, advertised := n.Object.Status.Allocatable[corev1.ResourceName(name)]
	return !advertised
}
