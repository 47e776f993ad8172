// Package capacity says where a node's CPU, memory and pods went.
package capacity

import (
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Of returns the resources of which the Node has an allocatable amount.
func Of(n *facts.Node) []report.NodeResource {
	if n.Object == nil {
		return nil
	}
	requested := requestsOn(n)
	var resources []report.NodeResource
	for _, name := range resourceNames(n.Object) {
		resource := report.NodeResource{Name: string(name), Allocatable: podfit.Amount(name, n.Object.Status.Allocatable[name])}
		if resource.Allocatable <= 0 {
			continue
		}
		if capacity := podfit.Amount(name, n.Object.Status.Capacity[name]); capacity >= resource.Allocatable {
			resource.Capacity = &capacity
			resource.Reserved = new(capacity - resource.Allocatable)
		}
		if requested != nil {
			resource.Requested = new(requested[name])
		}
		switch {
		case name == corev1.ResourceCPU:
			if cpu := inuse.CPUOfNode(n); cpu.Used != nil {
				resource.Used = new(int64(min(math.Round(1000**cpu.Used), math.MaxInt32)))
				resource.UsedSource = cpu.Source
			}
		case name == corev1.ResourceMemory:
			if memory, _ := inuse.MemoryOfNode(n); memory.WorkingSet != nil {
				resource.Used = new(int64(min(*memory.WorkingSet, math.MaxInt64)))
				resource.UsedSource = memory.Source
			}
		case name == corev1.ResourcePods && requested != nil:
			resource.Used = new(runningPods(n))
		}
		resources = append(resources, resource)
	}
	return resources
}

// resourceNames returns CPU, memory and pods, and then the node's huge pages and devices.
func resourceNames(object *corev1.Node) []corev1.ResourceName {
	names := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourcePods}
	for _, name := range slices.Sorted(maps.Keys(object.Status.Allocatable)) {
		if strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) || podfit.IsExtendedResource(name) {
			names = append(names, name)
		}
	}
	return names
}

// requestsOn returns the requests and the number of a node's pods as the scheduler counts them, or nil if pods may be missing.
func requestsOn(n *facts.Node) map[corev1.ResourceName]int64 {
	if !facts.HasAllPods(n) {
		return nil
	}
	var active []*corev1.Pod
	for i := range n.Pods {
		if facts.IsActivePod(&n.Pods[i]) {
			active = append(active, &n.Pods[i])
		}
	}
	requested := podfit.SchedulerHost(n.Object, active).Used
	requested[corev1.ResourcePods] = int64(len(active))
	return requested
}

func runningPods(n *facts.Node) (count int64) {
	for i := range n.Pods {
		if n.Pods[i].Status.Phase == corev1.PodRunning {
			count++
		}
	}
	return count
}
