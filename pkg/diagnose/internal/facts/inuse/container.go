// Package inuse measures the usage of a container or a node from whichever source was read: cgroup files, the kubelet, the Metrics API or
// history.
package inuse

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// MemoryOf returns the current memory of a running container, from the most detailed source.
func MemoryOf(pod *facts.Pod, container facts.Container) (Memory, bool) {
	if !container.Running() || pod.Node.Name == "" {
		return Memory{}, false
	}
	var best Memory
	for _, read := range []func(*facts.Pod, facts.Container) Memory{memoryFromCgroupV2, memoryFromCgroupV1, memoryFromCadvisor, memoryFromStatsSummary, memoryFromMetricsAPI} {
		if m := read(pod, container); m.Basis > best.Basis {
			best = m
		}
		if best.Basis >= Anonymous { // it excludes page cache, which is precise enough
			break
		}
	}
	if best.LimitEvidence == nil {
		best.setLimitFromSpec(pod, container)
	}
	best.LimitUnknown = pod.LimitUnknown(container, corev1.ResourceMemory)
	best.Total = max(best.Total, best.Anon+best.Cache+best.Slab) // a source may have the parts, but no total
	best.Cache -= min(best.Cache, best.Shared)                   // the kernel counts tmpfs as page cache too
	return best, best.Total > 0
}

// setLimitFromSpec sets the limit from the spec instead of memory.max. It caps the confidence at Likely, because a resize may not have
// reached the cgroup.
func (m *Memory) setLimitFromSpec(pod *facts.Pod, container facts.Container) {
	if limits := memcg.ContainerLimits(container); len(limits) > 0 {
		m.Limit = limits[0]
		m.LimitEvidence = []report.Evidence{pod.PodField(container.Field("spec")+".resources.limits.memory", container.Resources.Limits.Memory().String(), "")}
	}
	if m.MaxConfidence == report.Proven {
		m.MaxConfidence = report.Likely
	}
}

const (
	totalLabel  = "total usage, including page cache"
	anonLabel   = "anonymous memory"
	sharedLabel = "tmpfs and shared memory"
	cacheLabel  = "page cache"
	slabLabel   = "kernel caches"

	workingSetLabel = "the working set, which includes active page cache"
)

// setFromStat sets the anonymous, cache, shared and slab amounts from memory.stat. cgroup v1 has other names for anon and file, and
// prefixes hierarchical sums with total_.
func (m *Memory) setFromStat(pod *facts.Pod, file string, stat cgroup.MemoryStat) {
	for _, part := range []struct {
		to    *uint64
		means string
		keys  []string
	}{
		{&m.Anon, anonLabel, []string{"anon", "total_rss", "rss"}},
		{&m.Cache, cacheLabel + ", including tmpfs", []string{"file", "total_cache", "cache"}},
		{&m.Shared, sharedLabel, []string{"total_shmem", "shmem"}},
		{&m.Slab, slabLabel, []string{"slab_reclaimable"}},
	} {
		for _, key := range part.keys {
			if amount, ok := stat.Get(key); ok {
				m.setAmount(part.to, amount, pod.FileEvidence(file, key, "", part.means))
				break
			}
		}
	}
	// Kernels before 4.12 count tmpfs as cache, and keep it on the lists of anonymous memory.
	active, _ := stat.Get("active_anon")
	inactive, _ := stat.Get("inactive_anon")
	if _, hasShmem := stat.Get("shmem"); !hasShmem && m.Shared == 0 && active+inactive > m.Anon {
		m.setAmount(&m.Shared, min(active+inactive-m.Anon, m.Cache), pod.FileEvidence(file, "active_anon + inactive_anon − rss", "", sharedLabel))
	}
}

// memoryFromCgroupV2 returns a container's memory usage from its cgroup v2 files, or the zero value if its cgroup was not found.
func memoryFromCgroupV2(pod *facts.Pod, container facts.Container) Memory {
	g, ok := pod.ContainerGroup(container.Name)
	if !ok {
		return Memory{}
	}
	return MemoryOfCgroup(pod, memcg.ReadGroup(pod, g, "container "+container.Name, container.Name, memcg.Events{}))
}

// MemoryOfCgroup returns the memory usage of a container's or pod's cgroup v2. Only this source shows all unreclaimable memory, and swap.
func MemoryOfCgroup(pod *facts.Pod, g memcg.Group) (m Memory) {
	if g.CurrentErr == nil {
		m.setAmount(&m.Total, g.Current, pod.FileEvidence(g.Group.File("memory.current"), "", "", totalLabel))
	}
	if g.LimitErr == nil {
		m.LimitEvidence = []report.Evidence{pod.FileEvidence(g.Group.File("memory.max"), "", g.Limit.String(), g.Who)}
	}
	if g.HasLimit() {
		m.Limit = g.Limit.Bytes
	}
	unreclaimable, ok := g.Stat.Held()
	if g.StatErr == nil {
		m.setFromStat(pod, g.Group.File("memory.stat"), g.Stat)
	}
	if g.StatErr != nil || !ok {
		return m.withEstimatedUnreclaimable(Usage)
	}
	m.UnreclaimableBytes = unreclaimable.Bytes
	m.Basis = Unreclaimable
	m.MaxConfidence = report.Proven
	m.Arithmetic = unreclaimable.Arithmetic
	if unreclaimable.Floor { // memory.stat is incomplete, so the sum is a lower bound
		m.Basis = PartlyUnreclaimable
	}
	m.UnreclaimableEvidence = g.StatEvidence(pod, "anon", memcg.AnonMeans, "shmem", sharedLabel, "kernel", "kernel memory",
		"slab_reclaimable", "the reclaimable part of kernel memory", "sock", "socket buffers")
	switch freeSwap, known := memcg.AvailableSwap(pod, g); {
	case !known: // some of the memory might still be swapped out
		m.MaxConfidence = report.Likely
	case freeSwap > 0:
		m.Swappable = min(freeSwap, m.Anon+m.Shared, m.UnreclaimableBytes)
		m.Arithmetic += fmt.Sprintf("; minus %d that fit in swap = %d", m.Swappable, m.UnreclaimableBytes-m.Swappable)
	}
	return m
}

// findV1MemoryCgroup returns the cgroup that shows a container's memory on a cgroup v1 node. isContainer is true if that is the
// container's own cgroup. Otherwise it is the pod's cgroup, which is usable (ok) only if the pod has no other container.
func findV1MemoryCgroup(podFacts *facts.Pod, container facts.Container) (g cgroup.V1Group, isContainer, ok bool) {
	if podFacts.Mode != cgroup.V1 && podFacts.Mode != cgroup.Hybrid {
		return g, false, false
	}
	tree, ok := cgroup.FindV1(podFacts.FS, "memory")
	if !ok {
		return g, false, false
	}
	pod, containers, ok := tree.Pod(podFacts.Object)
	g, isContainer = containers[container.Name]
	if isContainer {
		return g, true, true
	}
	return pod, false, ok && podFacts.OnlyContainerName() == container.Name
}

// OOMKillCount counts the OOM-killed processes of a container that is still running, from cgroup v1 or the kubelet.
func OOMKillCount(pod *facts.Pod, container facts.Container) (uint64, report.Evidence) {
	const means = "of the current container"
	if !container.Running() || container.Status.ContainerID == "" {
		return 0, report.Evidence{}
	}
	if g, isContainer, _ := findV1MemoryCgroup(pod, container); isContainer {
		if kills, ok := g.OOMKills(); ok {
			return kills, pod.FileEvidence(g.File("memory.oom_control"), "oom_kill", fmt.Sprint(kills), means)
		}
	}
	counters, _ := CadvisorCounters(pod, container.Status.ContainerID)
	kills, _ := kubeletstats.Whole(counters.OOMKills)
	return kills, report.Evidence{Source: facts.CadvisorSource, Field: "container_oom_events_total", Value: fmt.Sprint(kills), Means: means}
}

// memoryFromCgroupV1 returns a container's memory usage from its cgroup v1 files, or the zero value if its cgroup was not found.
func memoryFromCgroupV1(pod *facts.Pod, container facts.Container) (m Memory) {
	g, _, ok := findV1MemoryCgroup(pod, container)
	if !ok {
		return m
	}
	if total, err := g.MemoryUsage(); err == nil {
		m.setAmount(&m.Total, total, pod.FileEvidence(g.File("memory.usage_in_bytes"), "", "", totalLabel))
	}
	if stat, err := g.MemoryStat(); err == nil {
		m.setFromStat(pod, g.File("memory.stat"), stat)
	}
	return m.withEstimatedUnreclaimable(Usage)
}

// CadvisorCounters returns the kubelet's cAdvisor counters for a container ID, or for the pod's cgroup if id is "".
func CadvisorCounters(pod *facts.Pod, id string) (kubeletstats.Counters, bool) {
	if pod.Node.Name == "" || pod.UID == "" {
		return kubeletstats.Counters{}, false
	}
	groups, _ := pod.OwnCadvisor()
	for _, path := range slices.Sorted(maps.Keys(groups)) {
		if parsed := cgroup.ParsePath(path); parsed.PodUID == pod.UID && parsed.Nested == "" && parsed.ContainerID == cgroup.ContainerID(id) {
			return groups[path], true
		}
	}
	return kubeletstats.Counters{}, false
}

// memoryFromCadvisor returns a container's memory usage from the kubelet's cAdvisor metrics, or the zero value if they lack it.
func memoryFromCadvisor(pod *facts.Pod, container facts.Container) (m Memory) {
	counters, ok := CadvisorCounters(pod, container.Status.ContainerID)
	if !ok || container.Status.ContainerID == "" {
		return m
	}
	if rss, ok := kubeletstats.Whole(counters.Anon); ok && rss > 0 {
		total, _ := kubeletstats.Whole(counters.Memory)
		m.setAmount(&m.Anon, rss, report.Evidence{Source: facts.CadvisorSource, Field: "container_memory_rss", Means: anonLabel + " of container " + container.Name})
		m.setAmount(&m.Total, total, report.Evidence{Source: facts.CadvisorSource, Field: "container_memory_usage_bytes", Means: totalLabel})
	}
	return m.withEstimatedUnreclaimable(Usage)
}

// memoryFromStatsSummary returns a container's memory usage from the kubelet's /stats/summary, or the zero value if that lacks it.
func memoryFromStatsSummary(podFacts *facts.Pod, container facts.Container) (m Memory) {
	stats, _ := podFacts.Stats()
	pod, _ := stats.Pod(podFacts.UID)
	for _, containerStats := range pod.Containers {
		if containerStats.Name != container.Name || containerStats.Memory == nil {
			continue
		}
		setIfPresent := func(to, amount *uint64, field, means string) {
			if amount != nil {
				m.setAmount(to, *amount, report.Evidence{Source: nodepressure.StatsSource, Field: fmt.Sprintf("pods[%s].containers[%s].memory.%s", podFacts.Object.Name, container.Name, field), Means: means})
			}
		}
		setIfPresent(&m.Anon, containerStats.Memory.RSS, "rssBytes", anonLabel)
		setIfPresent(&m.Total, containerStats.Memory.WorkingSet, "workingSetBytes", "includes active page cache")
	}
	return m.withEstimatedUnreclaimable(WorkingSet)
}

// Text describes the total usage, the limit if it is not 0, and the significant parts of the usage.
func (m Memory) Text(limit uint64) string {
	text := check.Bytes(m.Total) + ", no limit"
	if limit > 0 {
		text = check.Bytes(m.Total) + " of " + check.Bytes(limit)
	} else if m.LimitUnknown {
		text = check.Bytes(m.Total) + ", limit unknown"
	}
	var parts []string
	for _, part := range []struct {
		bytes uint64
		what  string
		above uint64 // the size from which it matters
	}{{m.Anon, anonLabel, 0}, {m.Shared, sharedLabel, m.Total / 10}, {m.Cache, cacheLabel, m.Total / 10}, {m.Slab, slabLabel, m.Total / 10}} {
		if part.bytes > part.above {
			parts = append(parts, check.Bytes(part.bytes)+" "+part.what)
		}
	}
	if len(parts) == 0 {
		return text
	}
	text += ": " + strings.Join(parts, ", ")
	if max(m.Cache, m.Slab) > m.Total/10 {
		text += ", which is reclaimable"
	}
	return text
}

// PodUsageFigures returns report rows with the CPU and memory usage of up to two containers. If only is set, it names the one to show.
func PodUsageFigures(pod *facts.Pod, only string) (figures []report.Figure, evidence []report.Evidence) {
	const maxContainers = 2
	var memory, cpu []string
	for _, container := range pod.Containers() {
		if only != "" && container.Name != only {
			continue
		}
		namePrefix := ""
		if len(pod.Object.Spec.Containers) > 1 || container.Init {
			namePrefix = container.Name + " "
		}
		if m, ok := MemoryOf(pod, container); ok && len(memory) < maxContainers {
			memory = append(memory, namePrefix+m.Text(uint64(max(container.Resources.Limits.Memory().Value(), 0)))+requestSuffix(container, corev1.ResourceMemory))
			evidence = append(evidence, m.Evidence...)
		}
		if used, e, ok := CPUUsageOf(pod, container); ok && len(cpu) < maxContainers {
			text := namePrefix + check.Cores(used) + ", no limit"
			if limit := container.Resources.Limits.Cpu(); limit.Sign() > 0 {
				text = fmt.Sprintf("%s%s, %s of its limit", namePrefix, check.Cores(used), check.Percent(used/limit.AsApproximateFloat64()))
			} else if pod.LimitUnknown(container, corev1.ResourceCPU) {
				text = namePrefix + check.Cores(used) + ", limit unknown"
			}
			cpu = append(cpu, text+requestSuffix(container, corev1.ResourceCPU))
			evidence = append(evidence, e)
		}
	}
	figures = []report.Figure{report.FigureMemory.Row(strings.Join(memory, "; ")), {Name: "cpu", Label: screen.CPU, Text: strings.Join(cpu, "; ")}}
	return slices.DeleteFunc(figures, func(f report.Figure) bool { return f.Text == "" }), evidence
}

// requestSuffix returns a container's request, to follow its usage.
func requestSuffix(container facts.Container, name corev1.ResourceName) string {
	if request := container.Resources.Requests[name]; request.Sign() > 0 {
		return "; requests " + request.String()
	}
	return ""
}

// CPUUsageOf returns a running container's usage in CPUs: the kubelet's average of the last 10 to 15 seconds, or else the Metrics API's.
// It returns false if that average may include the time before a resize of the CPU limit.
func CPUUsageOf(podFacts *facts.Pod, container facts.Container) (float64, report.Evidence, bool) {
	if !container.Running() || podFacts.Node.Name == "" {
		return 0, report.Evidence{}, false
	}
	stats, _ := podFacts.Stats()
	pod, _ := stats.Pod(podFacts.UID)
	for _, containerStats := range pod.Containers {
		if containerStats.Name == container.Name && containerStats.CPU != nil && containerStats.CPU.NanoCores != nil {
			if mayPredateResize(podFacts, container, containerStats.CPU.Time, kubeletStatsWindow) {
				return 0, report.Evidence{}, false
			}
			return float64(*containerStats.CPU.NanoCores) / 1e9, report.Evidence{Source: nodepressure.StatsSource, Field: "cpu.usageNanoCores", Value: fmt.Sprint(*containerStats.CPU.NanoCores), Means: "the average of the last 10 to 15 seconds"}, true
		}
	}
	if mayPredateResize(podFacts, container, time.Time{}, metricsAPIWindow) {
		return 0, report.Evidence{}, false
	}
	return cpuFromMetricsAPI(podFacts, container)
}

// How far before its time a CPU average can begin. metrics-server gives the last two scrapes, by default a minute apart.
const (
	kubeletStatsWindow = 30 * time.Second
	metricsAPIWindow   = 2 * time.Minute
)

// mayPredateResize reports whether the container's CPU limit was resized after an average began. end is zero if the average has no time.
func mayPredateResize(pod *facts.Pod, container facts.Container, end time.Time, window time.Duration) bool {
	if end.IsZero() {
		end = pod.Snap.Manifest().CapturedAt
	}
	return pod.Resize(container.Name, corev1.ResourceCPU).AppliedAfter(end.Add(-window))
}
