package top

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// containersOnly reports whether the cgroups that a node has were read from inside containers, which do not see their pod's.
func (n *tableNode) containersOnly() bool {
	_, err := fs.Stat(n.FS, "sys/fs/cgroup/cgroup.controllers")
	var unread *snapshot.GapError
	return n.TreeErr == nil && errors.As(err, &unread)
}

// completeFromKubelet fills what a container cannot see of itself: rates, and the figures of its pod.
func (n *topNode) completeFromKubelet(r *report.TopPod, c *tablePod) {
	var fromKubelet report.TopPod
	n.use.fill(&fromKubelet, c, r.Container)
	if r.CPU.Used == nil {
		r.CPU.Used, r.CPU.Over = fromKubelet.CPU.Used, fromKubelet.CPU.Over
	}
	r.CPU.Waiting, r.CPU.Throttled = cmp.Or(r.CPU.Waiting, fromKubelet.CPU.Waiting), cmp.Or(r.CPU.Throttled, fromKubelet.CPU.Throttled)
	if r.Memory.Current == nil {
		fromKubelet.Memory.NonReclaimable = cmp.Or(r.Memory.NonReclaimable, fromKubelet.Memory.NonReclaimable)
		r.Memory = fromKubelet.Memory
	}
	if r.Memory.Current != nil || r.Container != "" {
		return
	}
	sum, rows := uint64(0), n.containerRows(c)
	for _, row := range rows {
		if row.Memory.Current == nil {
			return
		}
		sum += *row.Memory.Current
	}
	if len(rows) > 0 {
		setMemory(r, c.Object, sum)
	}
}

// metricsAPI is the usage that metrics.k8s.io served, read when a row first needs it.
type metricsAPI func() map[kubeletstats.Cgroup]corev1.ResourceList

func readMetricsAPI(s *snapshot.Snapshot, resource string, gaps *gap.Log) metricsAPI {
	return sync.OnceValue(func() map[kubeletstats.Cgroup]corev1.ResourceList {
		file := "cluster/" + resource + ".json"
		data, err := s.CustomList(resource)
		if err != nil {
			gaps.AddError(file, s.Partial(file), "CPU and memory usage", "list "+resource) // only if it was tried
			return nil
		}
		usage, err := kubeletstats.ParseMetrics(data)
		gaps.AddError(file, err, "CPU and memory usage", "")
		return usage
	})
}

// fill sets the CPU and memory of a row that has no other source.
func (m metricsAPI) fill(r *report.TopPod, pod *corev1.Pod) {
	complete := r.CPU.Used != nil && r.Memory.Current != nil
	if complete || pod.Status.Phase != corev1.PodRunning {
		return
	}
	usage := m()[kubeletstats.Cgroup{Namespace: r.Namespace, Pod: r.Name, Container: r.Container}]
	if cpu, ok := usage[corev1.ResourceCPU]; ok && cpu.Sign() >= 0 && r.CPU.Used == nil {
		cpus := cpu.AsApproximateFloat64()
		r.CPU.Used, r.CPU.Over, r.CPU.Source = &cpus, report.OverKubelet, "api:"+kubeletstats.PodMetrics
	}
	if memory, ok := usage[corev1.ResourceMemory]; ok && memory.Value() >= 0 && r.Memory.Current == nil {
		setMemory(r, pod, uint64(memory.Value()))
	}
}

// fillNode is fill for a node.
func (m metricsAPI) fillNode(r *report.TopNode, node *corev1.Node) {
	if r.CPU.Used != nil && r.Memory.WorkingSet != nil {
		return
	}
	const source = "api:" + kubeletstats.NodeMetrics
	usage := m()[kubeletstats.Cgroup{Pod: r.Name}]
	var capacity corev1.ResourceList
	if node != nil {
		capacity = node.Status.Capacity
	}
	if cpu, ok := usage[corev1.ResourceCPU]; ok && cpu.Sign() >= 0 && r.CPU.Used == nil {
		cpus := cpu.AsApproximateFloat64()
		r.CPU.Used, r.CPU.Over, r.CPU.Source = &cpus, report.OverKubelet, source
		if count := int(capacity.Cpu().Value()); count > 0 && r.CPU.Online == nil {
			r.CPU.Online = &count
		}
	}
	if memory, ok := usage[corev1.ResourceMemory]; ok && memory.Value() >= 0 && r.Memory.WorkingSet == nil {
		working := uint64(memory.Value())
		r.Memory = report.TopNodeMemory{WorkingSet: &working, Source: source}
		if all := capacity.Memory().Value(); all >= memory.Value() {
			available := uint64(all) - working
			r.Memory.Available = &available
		}
	}
}

// setMemory sets a row's memory, against the limit in the pod's spec.
func setMemory(r *report.TopPod, pod *corev1.Pod, current uint64) {
	limit := memoryLimit(pod, r.Container)
	r.Memory.Current, r.Memory.Max = &current, &report.Limit{Value: limit, Unlimited: limit == 0}
	if limit > 0 {
		share := float64(current) / float64(limit)
		r.Memory.Share = &share
	}
}

// memoryLimit is that of a container, or for "" of a running pod; 0 is none.
func memoryLimit(pod *corev1.Pod, container string) uint64 {
	var shared, sum int64
	if pod.Spec.Resources != nil {
		shared = max(pod.Spec.Resources.Limits.Memory().Value(), 0)
	}
	if container == "" && shared > 0 {
		return uint64(shared)
	}
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	for i, k := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		sidecar := k.RestartPolicy != nil && *k.RestartPolicy == corev1.ContainerRestartPolicyAlways
		counts := k.Name == container
		if container == "" {
			counts = sidecar || i >= len(pod.Spec.InitContainers)
		}
		if !counts {
			continue
		}
		limits := k.Resources.Limits
		if j := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == k.Name }); j >= 0 && statuses[j].Resources != nil {
			limits = statuses[j].Resources.Limits // in force during a resize
		}
		if limits.Memory().Value() <= 0 {
			return uint64(shared)
		}
		sum += limits.Memory().Value()
	}
	return uint64(max(sum, 0))
}
