package snapshot

import (
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/fragment"
)

// An API server fills in what objects leave out. Those of old Kubernetes did not do that for all that rules go by.

// withAllocatable gives nodes that report only their capacity the allocatable that the API server of later versions writes.
func withAllocatable(read func() ([]corev1.Node, error)) func() ([]corev1.Node, error) {
	return sync.OnceValues(func() ([]corev1.Node, error) {
		nodes, err := read()
		for i := range nodes {
			if s := &nodes[i].Status; len(s.Allocatable) == 0 {
				s.Allocatable = s.Capacity.DeepCopy()
			}
		}
		return nodes, err
	})
}

// withRequests gives containers that have a limit alone a request of the same amount: so they count.
func withRequests(read func() ([]corev1.Pod, error)) func() ([]corev1.Pod, error) {
	return sync.OnceValues(func() ([]corev1.Pod, error) {
		pods, err := read()
		for i := range pods {
			if pods[i].Status.QOSClass != "" { // it was seen by an API server that has done so
				continue
			}
			spec := &pods[i].Spec
			if slices.ContainsFunc(spec.Containers, func(c corev1.Container) bool { return fragment.Unseen(&pods[i].ObjectMeta, fragment.Requests(c.Name)) }) {
				continue
			}
			spec.InitContainers, spec.Containers = requestLimits(spec.InitContainers), requestLimits(spec.Containers)
		}
		return pods, err
	})
}

// requestLimits copies what it changes, which other pods may share.
func requestLimits(containers []corev1.Container) []corev1.Container {
	out := containers
	for i := range containers {
		r := containers[i].Resources
		if len(r.Limits) == 0 {
			continue
		}
		requests := maps.Clone(r.Limits)
		if maps.Copy(requests, r.Requests); len(requests) == len(r.Requests) {
			continue
		}
		if &out[0] == &containers[0] {
			out = slices.Clone(containers)
		}
		out[i].Resources.Requests = requests
	}
	return out
}
