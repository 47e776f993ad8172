package facts

import (
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PodMetricsFile is where a bundle has the Metrics API's usage of pods.
const PodMetricsFile = "cluster/" + kubeletstats.PodMetrics + ".json"

// PodMetrics returns the Metrics API's usage by container. It returns nil and no error if that was not collected.
type PodMetrics func() (map[kubeletstats.Cgroup]corev1.ResourceList, error)

// ReadPodMetrics returns a function that parses the snapshot's Metrics API data on first use. The data covers all nodes, so they can
// share the function.
func ReadPodMetrics(s *snapshot.Snapshot) PodMetrics { return readMetrics(s, kubeletstats.PodMetrics) }

// NodeMetricsOf returns a node's usage from the Metrics API, or nil.
func NodeMetricsOf(s *snapshot.Snapshot, node string) (corev1.ResourceList, error) {
	type key struct{}
	usage, err := s.Derived(key{}, func() PodMetrics { return readMetrics(s, kubeletstats.NodeMetrics) })()
	return usage[kubeletstats.Cgroup{Pod: node}], err
}

func readMetrics(s *snapshot.Snapshot, resource string) PodMetrics {
	return sync.OnceValues(func() (map[kubeletstats.Cgroup]corev1.ResourceList, error) {
		data, err := s.CustomList(resource)
		switch {
		case IsAbsent(err):
			return nil, s.Partial("cluster/" + resource + ".json")
		case err != nil:
			return nil, err
		}
		return kubeletstats.ParseMetrics(data)
	})
}
