package capacity

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Usage is one sample of what containers use, by pod.
type Usage map[types.NamespacedName][]containerUsage

// containerUsage has nanocores and the bytes of the working set. A negative value is unknown.
type containerUsage struct {
	name        string
	cpu, memory int64
}

// Sample is the usage in a snapshot, from the Metrics API or else from the kubelets.
type Sample struct {
	Usage
	FromKubelets bool
	// Err says why the Metrics API has no usage.
	Err error
}

// SampleOf returns the usage in a snapshot, which is parsed once.
func SampleOf(s *snapshot.Snapshot) *Sample {
	type key struct{}
	return s.Derived(key{}, func() *Sample {
		usage, err := ReadMetricsAPI(s)
		if len(usage) > 0 {
			return &Sample{Usage: usage}
		}
		return &Sample{Usage: readSummaries(s), FromKubelets: true, Err: err}
	})
}

// ReadMetricsAPI returns the usage that metrics.k8s.io served.
func ReadMetricsAPI(s *snapshot.Snapshot) (Usage, error) {
	data, err := s.CustomList(kubeletstats.PodMetrics)
	if err != nil {
		return nil, err
	}
	var list struct {
		Items []struct {
			Metadata struct {
				Namespace string `json:"namespace"`
				Name      string `json:"name"`
			} `json:"metadata"`
			Containers []struct {
				Name  string `json:"name"`
				Usage struct {
					CPU    *resource.Quantity `json:"cpu"`
					Memory *resource.Quantity `json:"memory"`
				} `json:"usage"`
			} `json:"containers"`
		} `json:"items"`
	}
	if err := json.Unmarshal(data, &list); err != nil {
		return nil, fmt.Errorf("metrics.k8s.io: %w", err)
	}
	usage := make(Usage, len(list.Items))
	for _, item := range list.Items {
		containers := make([]containerUsage, len(item.Containers))
		for i, container := range item.Containers {
			containers[i] = containerUsage{container.Name, scaled(container.Usage.CPU, resource.Nano), scaled(container.Usage.Memory, 0)}
		}
		usage[types.NamespacedName(item.Metadata)] = containers
	}
	return usage, nil
}

func scaled(quantity *resource.Quantity, scale resource.Scale) int64 {
	if quantity == nil {
		return -1
	}
	return quantity.ScaledValue(scale)
}

// readSummaries returns the usage in the kubelets' stats. The pods of a node without readable stats are not measured.
func readSummaries(s *snapshot.Snapshot) Usage {
	signed := func(value *uint64) int64 {
		if value == nil {
			return -1
		}
		return int64(min(*value, math.MaxInt64))
	}
	usage := Usage{}
	for _, node := range s.ReadNodes() {
		data, err := s.Node(node).File("stats-summary.json")
		if err != nil {
			continue
		}
		summary, _ := kubeletstats.ParseSummary(data)
		for at, recent := range summary.Recent() {
			if at.Container != "" {
				pod := types.NamespacedName{Namespace: at.Namespace, Name: at.Pod}
				usage[pod] = append(usage[pod], containerUsage{at.Container, signed(recent.NanoCores), signed(recent.WorkingSet)})
			}
		}
	}
	return usage
}

// Of returns a container's CPU usage in cores, or its memory usage in bytes. Without a container, it adds up those that have a sample.
func (u Usage) Of(pod *corev1.Pod, container string, name corev1.ResourceName) (used float64, measured bool) {
	for _, sample := range u[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}] {
		if container != "" && sample.name != container {
			continue
		}
		if name == corev1.ResourceCPU && sample.cpu >= 0 {
			used += float64(sample.cpu)
			measured = true
		}
		if name == corev1.ResourceMemory && sample.memory >= 0 {
			used += float64(sample.memory)
			measured = true
		}
	}
	if name == corev1.ResourceCPU {
		used /= 1e9
	}
	return used, measured
}

// ofWholePod returns a pod's usage in millicores and bytes, if each of its containers and sidecars has a sample.
func (u Usage) ofWholePod(pod *corev1.Pod, containers []string) (cpu, memory int64, measured bool) {
	const nanoPerMilli = 1_000_000
	samples := u[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}]
	for _, name := range containers {
		i := slices.IndexFunc(samples, func(sample containerUsage) bool { return sample.name == name })
		if i < 0 || samples[i].cpu < 0 || samples[i].memory < 0 {
			return 0, 0, false
		}
		add(&cpu, samples[i].cpu)
		add(&memory, samples[i].memory)
	}
	add(&cpu, nanoPerMilli-1) // kubectl top rounds up too
	return cpu / nanoPerMilli, memory, len(containers) > 0
}

// SetUsage replaces the sum of a pod's containers with a measurement of the whole pod.
func (p *Pod) SetUsage(cpus float64, workingSet uint64) {
	p.cpu = int64(math.Round(min(cpus, math.MaxInt32) * 1000))
	p.memory = int64(min(workingSet, math.MaxInt64))
	p.measured = true
}
