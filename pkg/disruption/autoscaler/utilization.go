package autoscaler

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/resource"
)

// Utilization is what the pods of a node request, as a share of what can be requested there. Use plays no part
// (simulator/utilization/info.go).
type Utilization struct {
	// Resource is the one that counts: the greater of CPU and memory, on a GPU node the GPU alone.
	Resource corev1.ResourceName
	Ratio    float64
	// Threshold is the ratio from which on the node stays.
	Threshold     float64
	ThresholdFlag string
	Parts         []Part
	// GPULabel is the label by which the node counts as a GPU node, "" where it does not, or by its allocatable GPUs alone.
	GPULabel string
	// GoesAtThreshold: only a ratio above the threshold keeps the node.
	GoesAtThreshold bool
}

// Part is the share of one resource, in thousandths of its unit.
type Part struct {
	Resource    corev1.ResourceName
	Requested   int64
	Allocatable int64
	Excluded    int64 // requests of DaemonSet and mirror pods that were taken off both sides
	Pods        int
	Ratio       float64
	// OfNode is what of the requested belongs to pods that every node has, of DaemonSets and static ones.
	OfNode int64
}

// Stays reports whether the node is used too much to be removed.
func (u Utilization) Stays() bool {
	return u.Ratio > u.Threshold || u.Ratio == u.Threshold && !u.GoesAtThreshold
}

// DevicePool counts the devices of one pool in a node's ResourceSlices.
type DevicePool struct {
	// Name is DRIVER/POOL.
	Name             string
	Allocated, Total int64
}

// OfDevices is the utilization of a node with ResourceSlices: that of its most allocated pool. GPUs of a device plugin take precedence.
func (u Utilization) OfDevices(node *corev1.Node, pools []DevicePool) Utilization {
	if _, hasGPUs := gpuResourceOf(node); hasGPUs || len(pools) == 0 {
		return u
	}
	u.Parts, u.Ratio = nil, 0
	for _, pool := range pools {
		part := Part{Resource: corev1.ResourceName(pool.Name), Requested: pool.Allocated * 1000, Allocatable: pool.Total * 1000, Ratio: float64(pool.Allocated) / float64(max(pool.Total, 1))}
		if u.Parts = append(u.Parts, part); part.Ratio >= u.Ratio {
			u.Resource, u.Ratio = part.Resource, part.Ratio
		}
	}
	return u
}

// gpuLabels are those by which the node's cloud provider marks a GPU node (cloudprovider: GPULabel).
func gpuLabels(node *corev1.Node) []string {
	const aws, azure, google = "k8s.amazonaws.com/accelerator", "kubernetes.azure.com/accelerator", "cloud.google.com/gke-accelerator"
	switch provider, _, _ := strings.Cut(node.Spec.ProviderID, ":"); provider {
	case "aws":
		return []string{aws}
	case "azure":
		return []string{azure, "accelerator"}
	case "gce":
		return []string{google}
	}
	return []string{google, aws, azure}
}

// gpuResources are those that make a node a GPU node if it has any (utils/gpu/gpu.go: NodeHasGpu). The first that it has counts there
// alone.
var gpuResources = []corev1.ResourceName{"nvidia.com/gpu", "habana.ai/gaudi", "gpu.intel.com/xe", "amd.com/gpu", "microsoft.com/directx"}

// GPUResources returns the names of the resources that count as GPUs. The caller must not change them.
func GPUResources() []corev1.ResourceName { return gpuResources }

func gpuResourceOf(node *corev1.Node) (corev1.ResourceName, bool) {
	for _, name := range gpuResources {
		if q := node.Status.Allocatable[name]; !q.IsZero() {
			return name, true
		}
	}
	return gpuResources[0], false
}

// GPUs are the node's allocatable ones. kind is the value of its provider's GPU label, by which --gpu-total names them.
func GPUs(node *corev1.Node) (kind string, count int64) {
	for _, label := range gpuLabels(node) {
		kind = cmp.Or(kind, node.Labels[label])
	}
	name, _ := gpuResourceOf(node)
	q := node.Status.Allocatable[name]
	return kind, q.Value()
}

// ErrNoAllocatable: nothing can be computed for a node that says nothing of what it has.
var ErrNoAllocatable = errors.New("the node's allocatable CPU or memory is absent or 0")

// UtilizationOf sums the requests of the pods on a node. Pods that are finished do not count, nor those that should long be gone.
func UtilizationOf(node *corev1.Node, pods []*corev1.Pod, s Settings, now time.Time) (Utilization, error) {
	u := Utilization{Threshold: s.Utilization, ThresholdFlag: FlagUtilization, GoesAtThreshold: s.Version.RemovesAtThreshold()}
	resources := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}
	gpu, isGPU := gpuResourceOf(node)
	for _, label := range gpuLabels(node) {
		if _, ok := node.Labels[label]; ok {
			u.GPULabel, isGPU = label, true
			break
		}
	}
	if isGPU {
		u.Threshold, u.ThresholdFlag = s.GPUUtilization, FlagGPUUtilization
		u.Resource, resources = gpu, []corev1.ResourceName{gpu}
	}
	parts := make([]Part, len(resources))
	for i, name := range resources {
		q := node.Status.Allocatable[name]
		parts[i] = Part{Resource: name, Allocatable: q.MilliValue()}
		if parts[i].Allocatable <= 0 {
			if isGPU {
				return u, nil // a GPU that is not ready is used by nobody
			}
			return Utilization{}, ErrNoAllocatable
		}
	}
	for _, pod := range pods {
		if longTerminating(pod, now) || IsExpendable(pod, s) || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		excluded := s.IgnoreDaemonSets && IsDaemonSet(pod) || s.IgnoreMirrorPods && IsMirror(pod)
		requests := resource.PodRequests(pod, resource.PodResourcesOptions{UseStatusResources: true})
		for i := range parts {
			q := requests[parts[i].Resource]
			amount := q.MilliValue()
			if amount <= 0 {
				continue
			}
			if excluded {
				parts[i].Excluded = add(parts[i].Excluded, amount)
				continue
			}
			parts[i].Requested = add(parts[i].Requested, amount)
			parts[i].Pods++
			if IsDaemonSet(pod) || IsMirror(pod) {
				parts[i].OfNode = add(parts[i].OfNode, amount)
			}
		}
	}
	for i := range parts {
		// All of it may be excluded; a ratio over nothing is then as great as can be.
		if left := parts[i].Allocatable - parts[i].Excluded; left > 0 {
			parts[i].Ratio = float64(parts[i].Requested) / float64(left)
		} else if parts[i].Requested > 0 {
			parts[i].Ratio = math.MaxFloat64
		}
	}
	u.Parts = parts
	top := slices.MaxFunc(parts, func(a, b Part) int {
		if a.Ratio > b.Ratio {
			return 1
		}
		return -1
	})
	u.Resource, u.Ratio = top.Resource, top.Ratio
	return u, nil
}

func add(a, b int64) int64 {
	if a > math.MaxInt64-b {
		return math.MaxInt64
	}
	return a + b
}
