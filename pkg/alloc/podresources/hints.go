package podresources

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
)

// Machine is what hints about devices depend on beside the devices.
type Machine struct {
	NUMANodes []int // of the machine, ascending
	// HostingNodesOnly: masks are made of the nodes that have a device of the resource (from 1.37 on), not of all nodes.
	HostingNodesOnly bool
	// ScoreHints: hints tell how many of the devices are in use (from 1.38 on).
	ScoreHints bool
}

// Hints are the device manager's hints for a pod that is admitted while the devices of the pods that holds reports are in use
// (devicemanager/topology_hints.go, kubelet 1.37), and these besides. Resources that no device is known of are left out.
func (r *Resources) Hints(pod *corev1.Pod, m Machine, holds func(namespace, name string) bool, besides ...Device) (node.DeviceHints, error) {
	used := r.heldDevices(holds)
	for _, d := range besides {
		used[deviceID{d.Resource, d.ID}] = true
	}
	var out node.DeviceHints
	add := func(c *corev1.Container) error {
		hints, err := r.hintsFor(c.Resources.Limits, m, used, nil)
		if len(hints) > 0 {
			if out.Containers == nil {
				out.Containers = map[string][]hint.Resource{}
			}
			out.Containers[c.Name] = hints
		}
		return err
	}
	for i := range pod.Spec.InitContainers {
		if err := add(&pod.Spec.InitContainers[i]); err != nil {
			return out, err
		}
	}
	for i := range pod.Spec.Containers {
		if err := add(&pod.Spec.Containers[i]); err != nil {
			return out, err
		}
	}
	var err error
	out.Pod, err = r.hintsFor(resourcehelper.PodLimits(pod, resourcehelper.PodResourcesOptions{ExcludeOverhead: true}), m, used, nil)
	if err == nil && len(out.Containers) > 1 {
		out.After = func(placed []hint.Hint) []hint.Resource { return r.hintsAfter(pod, placed, m, maps.Clone(used)) }
	}
	return out, err
}

// hintsAfter are those of the container that follows the placed ones. Each of them has taken the devices of earlier init containers
// first, then those on its NUMA nodes, then others. Within these groups the plugin chooses, so the lowest IDs stand in.
func (r *Resources) hintsAfter(pod *corev1.Pod, placed []hint.Hint, m Machine, used map[deviceID]bool) []hint.Resource {
	next := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)[len(placed)]
	hints, _ := r.hintsFor(next.Resources.Limits, m, used, r.take(pod, placed, used)) // Hints has met any error
	return hints
}

// Allocate returns the devices that a new pod takes of those that no pod has. placed are the merged hints of its containers.
func (r *Resources) Allocate(pod *corev1.Pod, placed []hint.Hint) []Device {
	taken := r.take(pod, placed, r.heldDevices(func(string, string) bool { return true }))
	return slices.DeleteFunc(slices.Clone(r.Devices), func(d Device) bool {
		_, isTaken := taken[deviceID{d.Resource, d.ID}]
		return !isTaken
	})
}

// take marks the devices of the placed containers as used, and returns for each whether a later container may reuse it.
func (r *Resources) take(pod *corev1.Pod, placed []hint.Hint, used map[deviceID]bool) map[deviceID]bool {
	containers := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
	reusable := map[deviceID]bool{}
	for i, near := range placed {
		c := &containers[i]
		completes := i < len(pod.Spec.InitContainers) && (c.RestartPolicy == nil || *c.RestartPolicy != corev1.ContainerRestartPolicyAlways)
		taken, count := map[deviceID]bool{}, map[string]int64{}
		for pass := range 3 {
			for _, d := range r.Devices {
				id, limit := deviceID{d.Resource, d.ID}, c.Resources.Limits[corev1.ResourceName(d.Resource)]
				mask, _ := hint.MaskOf(d.Nodes...)
				eligible := [3]bool{reusable[id], !used[id] && mask&near.Mask != 0, !used[id]}[pass]
				if eligible && !taken[id] && count[d.Resource] < limit.Value() {
					taken[id], used[id], reusable[id] = true, true, completes
					count[d.Resource]++
				}
			}
		}
	}
	return reusable
}

type deviceID struct{ Resource, ID string }

func (r *Resources) hintsFor(limits corev1.ResourceList, m Machine, used, reusable map[deviceID]bool) ([]hint.Resource, error) {
	var out []hint.Resource
	for _, name := range r.resourceNames() {
		q, asked := limits[corev1.ResourceName(name)]
		if !asked || q.Value() <= 0 {
			continue
		}
		hints, err := r.hintsOf(name, q.Value(), m, used, reusable)
		if err != nil {
			return nil, err
		}
		out = append(out, hint.Resource{Name: name, Hints: hints, Requested: uint64(q.Value()), Free: r.freeByNode(name, used, reusable)})
	}
	return out, nil
}

// freeByNode counts the available devices of a resource on each NUMA node. It returns nil unless each device is on exactly one.
func (r *Resources) freeByNode(name string, used, reusable map[deviceID]bool) map[int]uint64 {
	free := map[int]uint64{}
	for _, d := range r.Devices {
		if d.Resource != name {
			continue
		}
		if len(d.Nodes) != 1 {
			return nil
		}
		if id := (deviceID{d.Resource, d.ID}); !used[id] || reusable[id] {
			free[d.Nodes[0]]++
		}
	}
	return free
}

func (r *Resources) resourceNames() []string {
	var names []string
	for _, d := range r.Devices {
		names = append(names, d.Resource)
	}
	return slices.Compact(names)
}

// hintsOf gives an empty list where there are too few devices: no set of nodes would do.
func (r *Resources) hintsOf(name string, request int64, m Machine, used, reusable map[deviceID]bool) ([]hint.Hint, error) {
	type place struct {
		mask           hint.Mask
		free, reusable bool
	}
	var places []place
	var hosts hint.Mask
	free := int64(0)
	for _, d := range r.Devices {
		if d.Resource != name {
			continue
		}
		mask, _ := hint.MaskOf(d.Nodes...)
		id := deviceID{d.Resource, d.ID}
		p := place{mask, !used[id] || reusable[id], reusable[id]}
		hosts |= mask
		places = append(places, p)
		if p.free {
			free++
		}
	}
	if hosts == 0 {
		return []hint.Hint{{Preferred: true}}, nil
	}
	if free < request {
		return []hint.Hint{}, nil
	}
	ids := m.NUMANodes
	if m.HostingNodesOnly {
		ids = hosts.IDs()
	}
	masks, err := hint.Subsets(ids)
	if err != nil {
		return nil, err
	}
	least := len(ids)
	hints := []hint.Hint{}
	for _, mask := range masks {
		all, available := int64(0), int64(0)
		for _, p := range places {
			if p.mask&mask != 0 {
				all++
				if p.free {
					available++
				}
			}
		}
		if all >= request {
			least = min(least, mask.Count())
		}
		if available >= request && !slices.ContainsFunc(places, func(p place) bool { return p.reusable && p.mask != 0 && p.mask&mask == 0 }) {
			h := hint.Hint{Mask: mask, Aligned: true}
			if m.ScoreHints {
				h.Score = hint.ScoreOf(uint64(all), uint64(available))
			}
			hints = append(hints, h)
		}
	}
	for i := range hints {
		hints[i].Preferred = hints[i].Mask.Count() == least
	}
	return hints, nil
}

func (r *Resources) heldDevices(holds func(namespace, name string) bool) map[deviceID]bool {
	used := map[deviceID]bool{}
	for _, p := range r.Pods {
		if !holds(p.Namespace, p.Name) {
			continue
		}
		for _, c := range p.Containers {
			for _, d := range c.Devices {
				used[deviceID{d.Resource, d.ID}] = true
			}
		}
	}
	return used
}
