package kubelet

import (
	"cmp"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/podresources"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/deviceplugin"
)

// Device is a device of a device plugin or a DRA driver. If Nodes is empty and NUMAUnknown is false, it has no NUMA affinity.
type Device struct {
	podresources.Device
	// NUMAUnknown is set if the device's NUMA node is unknown.
	NUMAUnknown bool
	// Inferred is set if the position comes from sysfs, and no allocated device shows that the plugin reports the same.
	Inferred bool
	// DRA is set if Resource is a DRA driver. The Topology Manager does not align such a device.
	DRA     bool
	Holders []DeviceHolder
	Source  string
}

// DeviceHolder is a container of an active pod. Container is "" for a claim of the whole pod.
type DeviceHolder struct{ Namespace, Pod, Container string }

// Evidence quotes the device's ID and NUMA nodes as evidence.
func (d Device) Evidence() report.Evidence {
	means := "no NUMA affinity"
	if len(d.Nodes) > 0 {
		means = "NUMA node " + facts.FormatIDList(d.Nodes)
	}
	return report.Evidence{Source: d.Source, Field: check.Clip(d.Resource), Value: check.Clip(d.ID), Means: means}
}

// pluginDevices are the devices of the node's device plugins, sorted by resource and ID.
type pluginDevices struct {
	all []Device
	// includesFree is set if all also lists the devices that are not allocated.
	includesFree bool
	// podResources is the response of the PodResources API, which a hand-made bundle can include.
	podResources *podresources.Resources
	err          error
}

// readPluginDevices reads the devices of device plugins from a saved PodResources response, or else from the device manager's checkpoint.
func (n *Node) readPluginDevices() pluginDevices {
	if data, err := n.Files.File("podresources.json"); err == nil {
		r, err := podresources.Read(data)
		if err == nil {
			return devicesFromPodResources(r)
		}
		n.Gaps.AddError("nodes/"+n.Name+"/podresources.json", err, "the NUMA affinity of the node's devices", "")
	}
	data, err := fs.ReadFile(n.FS, deviceplugin.CheckpointPath)
	if err != nil {
		return pluginDevices{err: err}
	}
	state, err := deviceplugin.Read(data)
	if err != nil {
		return pluginDevices{err: err}
	}
	return pluginDevices{all: n.devicesFromCheckpoint(state), includesFree: true}
}

type deviceKey struct{ resource, id string }

// devicesFromPodResources lists the allocatable and allocated devices of a PodResources response, each with the containers that use it.
func devicesFromPodResources(r *podresources.Resources) pluginDevices {
	devices := map[deviceKey]*Device{}
	for _, d := range r.Devices {
		devices[deviceKey{d.Resource, d.ID}] = &Device{Device: d, Source: PodResourcesSource}
	}
	for _, p := range r.Pods {
		for _, container := range p.Containers {
			for _, d := range container.Devices {
				key := deviceKey{d.Resource, d.ID}
				devices[key] = cmp.Or(devices[key], &Device{Device: d, Source: PodResourcesSource})
				devices[key].Holders = append(devices[key].Holders, DeviceHolder{p.Namespace, p.Name, container.Name})
			}
		}
	}
	return pluginDevices{all: sortedDevices(devices), includesFree: r.HasAllocatable, podResources: r}
}

func sortedDevices(devices map[deviceKey]*Device) []Device {
	keys := slices.SortedFunc(maps.Keys(devices), func(left, right deviceKey) int {
		return cmp.Or(cmp.Compare(left.resource, right.resource), cmp.Compare(left.id, right.id))
	})
	out := make([]Device, len(keys))
	for i, key := range keys {
		out[i] = *devices[key]
	}
	return out
}

// devicesFromCheckpoint lists the healthy and the allocated devices in the Device Manager's checkpoint. That has the NUMA nodes only of
// allocated devices, so the free ones are looked up in sysfs.
func (n *Node) devicesFromCheckpoint(state deviceplugin.Checkpoint) []Device {
	pods := map[string]*corev1.Pod{}
	for i := range n.Pods {
		pods[cgroup.PodUID(&n.Pods[i])] = &n.Pods[i]
	}
	_, listErr := n.Snap.Pods()
	source := n.Source(deviceplugin.CheckpointPath)
	devices := map[deviceKey]*Device{}
	for name, ids := range state.RegisteredDevices {
		for _, id := range ids {
			devices[deviceKey{name, id}] = &Device{Resource: name, ID: id, NUMAUnknown: true, Source: source}
		}
	}
	for _, e := range state.PodDeviceEntries {
		// The kubelet releases the devices of terminated and deleted pods before it admits the next.
		var holders []DeviceHolder
		if pod := pods[e.PodUID]; pod != nil && facts.IsActivePod(pod) {
			holders = []DeviceHolder{{pod.Namespace, pod.Name, e.ContainerName}}
		} else if pod == nil && (n.PodsErr != nil || listErr != nil) {
			// The pods could not be listed, so this one may still be active.
			holders = []DeviceHolder{{Pod: "UID " + check.Truncate(e.PodUID, 9), Container: e.ContainerName}}
		}
		for _, node := range slices.Sorted(maps.Keys(e.DeviceIDs)) {
			for _, id := range e.DeviceIDs[node] {
				key := deviceKey{e.ResourceName, id}
				if devices[key] == nil && holders == nil {
					continue // The device is neither healthy nor in use.
				}
				devices[key] = cmp.Or(devices[key], &Device{Resource: e.ResourceName, ID: id, Source: source})
				devices[key].addAllocation(node, holders)
			}
		}
	}
	all := sortedDevices(devices)
	for group := range byResource(all) {
		n.locateFreeDevices(group)
	}
	return all
}

// addAllocation adds the NUMA node and the owning containers of a checkpoint entry to the device, and marks its NUMA affinity as known.
func (d *Device) addAllocation(node int, holders []DeviceHolder) {
	d.NUMAUnknown = false
	if node != deviceplugin.NoAffinity && !slices.Contains(d.Nodes, node) {
		d.Nodes = append(d.Nodes, node)
	}
	if len(holders) > 0 && !slices.Contains(d.Holders, holders[0]) {
		d.Holders = append(d.Holders, holders...)
	}
}

// byResource groups sorted devices by resource name.
func byResource(all []Device) iter.Seq[[]Device] {
	return func(yield func([]Device) bool) {
		for len(all) > 0 {
			end := slices.IndexFunc(all, func(d Device) bool { return d.Resource != all[0].Resource })
			if end < 0 {
				end = len(all)
			}
			if !yield(all[:end]) {
				return
			}
			all = all[end:]
		}
	}
}

// locateFreeDevices sets the NUMA nodes of one resource's free devices from sysfs, unless the allocated devices show that the device
// plugin disagrees with sysfs.
func (n *Node) locateFreeDevices(devices []Device) {
	confirmed, contradicted := compareDevicesWithSysfs(n, devices)
	noTopology := pluginReportsNoTopology(devices)
	for i := range devices {
		d := &devices[i]
		if !d.NUMAUnknown {
			continue
		}
		switch nodes, file, inSysfs := n.pciNUMANodes(d.ID); {
		case inSysfs && !contradicted:
			d.Nodes = nodes
			d.NUMAUnknown = false
			d.Inferred = !confirmed
			d.Source = n.Source(file)
		case noTopology:
			d.NUMAUnknown = false // The device has no NUMA affinity, like the allocated ones.
		}
	}
}

// compareDevicesWithSysfs compares the NUMA nodes that the device plugin reported with those in sysfs. confirmed is true if they are the
// same for any device, and contradicted is true if they differ for any.
func compareDevicesWithSysfs(n *Node, devices []Device) (confirmed, contradicted bool) {
	for _, d := range devices {
		if d.NUMAUnknown {
			continue
		}
		if nodes, _, ok := n.pciNUMANodes(d.ID); ok && slices.Equal(nodes, d.Nodes) {
			confirmed = true
		} else if ok {
			contradicted = true
		}
	}
	return confirmed, contradicted
}

// pluginReportsNoTopology reports whether the NUMA affinity of some devices is known, and none of those has a NUMA node.
func pluginReportsNoTopology(devices []Device) bool {
	known := func(d Device) bool { return !d.NUMAUnknown }
	onNUMANode := func(d Device) bool { return known(d) && len(d.Nodes) > 0 }
	return slices.ContainsFunc(devices, known) && !slices.ContainsFunc(devices, onNUMANode)
}

// maxNUMANodeID is the highest NUMA node ID that fits the bit mask of the Topology Manager.
const maxNUMANodeID = 63

// pciNUMANodes reads numa_node of a device whose ID is a PCI address, as with SR-IOV, or the UUID of an NVIDIA GPU. Replicas of a
// shared GPU have the suffix ::N.
func (n *Node) pciNUMANodes(id string) (nodes []int, file string, ok bool) {
	address := strings.ToLower(id)
	if uuid, _, _ := strings.Cut(id, "::"); strings.HasPrefix(uuid, "GPU-") {
		address = n.gpus()[uuid]
	}
	if !pciAddress().MatchString(address) {
		return nil, "", false
	}
	file = deviceplugin.PCIDevices + "/" + address + "/numa_node"
	text, read := n.OneLine(file)
	node, err := strconv.Atoi(text)
	if !read || err != nil || node > maxNUMANodeID {
		return nil, "", false
	}
	// The kernel writes -1 for a device without NUMA affinity.
	if node >= 0 {
		nodes = []int{node}
	}
	return nodes, file, true
}

var pciAddress = lazyregexp.New(`^[0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]$`)

// readGPUAddresses returns the PCI addresses of the node's NVIDIA GPUs by UUID.
func (n *Node) readGPUAddresses() map[string]string {
	out := map[string]string{}
	entries, _ := fs.ReadDir(n.FS, deviceplugin.NVIDIAGPUs)
	for _, e := range entries {
		data, _ := fs.ReadFile(n.FS, deviceplugin.NVIDIAGPUs+"/"+e.Name()+"/information")
		for line := range strings.Lines(string(data)) {
			if uuid, ok := strings.CutPrefix(line, "GPU UUID:"); ok {
				out[strings.TrimSpace(uuid)] = strings.ToLower(e.Name())
			}
		}
	}
	return out
}

// draDevices returns the devices that the node's DRA drivers publish or have allocated, except CPUs, with the containers that use them.
func (n *Node) draDevices() []Device {
	published := draOf(n.Node).devices
	devices := map[deviceKey]*Device{}
	getOrCreate := func(id draDeviceID) *Device {
		key := deviceKey{id.driver, id.pool + "/" + id.name}
		if devices[key] == nil {
			d := &Device{Resource: id.driver, ID: id.name, DRA: true, Source: "api:resourceslices"}
			node, known := published[id].intAttribute("numaNode", "numaNodeID", "numa")
			d.NUMAUnknown = !known || node > maxNUMANodeID
			if !d.NUMAUnknown && node >= 0 {
				d.Nodes = []int{node}
			}
			devices[key] = d
		}
		return devices[key]
	}
	for id := range published {
		getOrCreate(id)
	}
	for i := range n.Pods {
		pod := &n.Pods[i]
		if !facts.IsActivePod(pod) {
			continue
		}
		addHolder := func(claims []Claim, container string) {
			for _, claim := range claims {
				for _, device := range claim.results {
					d := getOrCreate(draDeviceID{device.Driver, device.Pool, device.Device})
					// The pod as a whole is listed only if none of its containers is.
					if container != "" || !d.allocatedTo(pod, "") {
						d.Holders = append(d.Holders, DeviceHolder{pod.Namespace, pod.Name, container})
					}
				}
			}
		}
		for _, container := range facts.ContainersOf(pod) {
			addHolder(ClaimsOf(n.Node, pod, container), container.Name)
		}
		addHolder(PodClaims(n.Node, pod), "")
	}
	maps.DeleteFunc(devices, func(key deviceKey, _ *Device) bool { return key.resource == cpuDriver })
	return sortedDevices(devices)
}

// allocatedTo reports whether the device is allocated to the named container of the pod, or to any of its containers if container is "".
func (d Device) allocatedTo(pod *corev1.Pod, container string) bool {
	return slices.ContainsFunc(d.Holders, func(h DeviceHolder) bool {
		sameContainer := container == "" || h.Container == "" || h.Container == container
		return h.Namespace == pod.Namespace && h.Pod == pod.Name && sameContainer
	})
}

// DevicesOf returns the devices allocated to the named container of the pod, or to the whole pod if container is "".
func (n *Node) DevicesOf(pod *corev1.Pod, container string) []Device {
	var out []Device
	for _, d := range n.AllDevices() {
		if d.allocatedTo(pod, container) {
			out = append(out, d)
		}
	}
	return out
}
