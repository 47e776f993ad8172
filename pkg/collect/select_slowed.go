package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// maxRankingKubelets bounds the kubelets that are queried to rank pods, as in top.
	maxRankingKubelets = 50
	// rankingTimeout is short, because the ranking works without an unreachable kubelet.
	rankingTimeout = 5 * time.Second
	// A share is ignored below minPeriods CFS periods, or below a container age of minAge.
	minPeriods = 100
	minAge     = time.Minute
)

// rankBySlowness sorts pods by how urgent their problems are, including CPU throttling and CPU wait time, which only kubelet metrics show.
// The Metrics API is the fallback. The measurements are stored in the snapshot, so that a bundle gives the same order.
func (c *collector) rankBySlowness(ctx context.Context, pods []selectedPod) {
	nodes := nodesByActivePodCount(pods)
	countersByNode := c.fetchCountersForRanking(ctx, nodes)
	found := workload.Slowed{Pods: map[string]workload.Slowness{}}
	var withoutCounters []selectedPod
	for _, pod := range pods {
		i := slices.Index(nodes, pod.node)
		if i < 0 {
			continue
		}
		wasQueried := i < len(countersByNode)
		if !wasQueried || countersByNode[i] == nil {
			found.Unknown++
			// A node beyond the limit on kubelets falls back to the Metrics API only if the first kubelet failed too.
			if wasQueried || countersByNode[0] == nil {
				withoutCounters = append(withoutCounters, pod)
			}
			continue
		}
		if s := worstSlowness(countersByNode[i], pod.pod); s.Share > 0 {
			found.Pods[pod.name.String()] = s
		}
	}
	maps.Copy(found.Pods, c.findPodsNearLimits(ctx, withoutCounters))
	if data, err := json.Marshal(found); err == nil {
		_ = c.builder.Add(workload.SlowedFile, data)
	}
	for i := range pods {
		pods[i].look = pods[i].look.With(found.Pods[pods[i].name.String()])
	}
	slices.SortFunc(pods, func(left, right selectedPod) int { return left.look.Compare(right.look) })
}

// fetchCountersForRanking reads the cAdvisor counters of the first maxRankingKubelets nodes concurrently, and returns them in the order of
// nodes. An entry is nil if the kubelet could not be read.
func (c *collector) fetchCountersForRanking(ctx context.Context, nodes []string) []map[kubeletstats.Cgroup]kubeletstats.Counters {
	countersByNode := make([]map[kubeletstats.Cgroup]kubeletstats.Counters, min(len(nodes), maxRankingKubelets))
	kubeletCtx, cancel := context.WithTimeout(apiclient.WithoutObserver(ctx), rankingTimeout) // the ranking counts the unknown pods
	defer cancel()
	kubeletCtx = apiclient.WithoutNarrowPolicy(kubeletCtx) // each response has megabytes
	var wg sync.WaitGroup
	for i := range countersByNode {
		wg.Go(func() {
			data, err := c.kubelets.fetchMetricsEarly(kubeletCtx, nodes[i])
			if err != nil {
				return // a report of the node will say why
			}
			countersByNode[i], _ = kubeletstats.Read(string(data))
		})
	}
	wg.Wait()
	return countersByNode
}

// nodesByActivePodCount returns the nodes of the pods that have not terminated, those with the most such pods first.
func nodesByActivePodCount(pods []selectedPod) []string {
	podsPerNode := map[string]int{}
	for _, pod := range pods {
		if pod.node != "" && apiclient.ValidatePathSegments(pod.node) == nil && !isTerminalPhase(pod.pod.Status.Phase) {
			podsPerNode[pod.node]++
		}
	}
	return slices.SortedFunc(maps.Keys(podsPerNode), func(a, b string) int { return cmp.Or(cmp.Compare(podsPerNode[b], podsPerNode[a]), cmp.Compare(a, b)) })
}

// findPodsNearLimits returns the pods with a container at 90% or more of its CPU or memory limit, according to the Metrics API.
func (c *collector) findPodsNearLimits(ctx context.Context, pods []selectedPod) map[string]workload.Slowness {
	const nearLimit = 0.9
	names := make([]types.NamespacedName, len(pods))
	for i, pod := range pods {
		names[i] = pod.name
	}
	c.usage.read(ctx, names)
	usage := storedPodMetrics(c.store)
	found := map[string]workload.Slowness{}
	for _, pod := range pods {
		switch cpu, memory, _ := kubeletstats.SharesOfLimits(usage, pod.pod); {
		case memory >= nearLimit:
			found[pod.name.String()] = workload.Slowness{State: "NearMemoryLimit", Share: min(memory, 1)}
		case cpu >= nearLimit:
			found[pod.name.String()] = workload.Slowness{State: "NearCPULimit", Share: min(cpu, 1)}
		}
	}
	return found
}

// worstSlowness returns the highest ratio of throttled CFS periods, or of time spent waiting for a CPU, among the cgroups of a pod and
// its containers. The ratios cover the whole lifetime of each cgroup.
func worstSlowness(byCgroup map[kubeletstats.Cgroup]kubeletstats.Counters, pod *corev1.Pod) workload.Slowness {
	var worst workload.Slowness
	keepIfWorse := func(state string, part, total float64) {
		if share := part / total; share > worst.Share { // false for NaN, an unknown counter
			worst = workload.Slowness{State: state, Share: min(share, 1)}
		}
	}
	// The start time of each container, or zero if it is not running. The empty name stands for the pod's own cgroup.
	started := map[string]time.Time{"": {}}
	for _, s := range pod.Status.ContainerStatuses {
		started[s.Name] = time.Time{}
		if s.State.Running != nil {
			started[s.Name] = s.State.Running.StartedAt.Time
		}
	}
	for name, start := range started {
		counters, ok := byCgroup[kubeletstats.Cgroup{Namespace: pod.Namespace, Pod: pod.Name, Container: name}]
		if !ok || !counters.IsOf(cgroup.PodUID(pod)) {
			continue
		}
		if counters.Periods >= minPeriods {
			keepIfWorse("Throttled", counters.Throttled, counters.Periods)
		}
		if age := counters.At.Sub(start); !start.IsZero() && age >= minAge {
			keepIfWorse("WaitsForCPU", counters.CPUWaiting, age.Seconds())
		}
	}
	return worst
}
