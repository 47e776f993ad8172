package top

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var topPodColumns = []column[report.TopPod]{
	{"throttled", func(row *report.TopPod) sortValue {
		value := sortValue{order: isUnknown}
		if t := row.CPU.Throttled; t != nil {
			value = sortShare(t.Share, t.Unlimited)
		}
		// A pod in a crash loop has no throttling to measure, but belongs before the healthy ones.
		if kills := ptr.Deref(row.OOMKills, 0); kills > 0 {
			value.order = isNumber
			value.tieBreak = kills
		}
		return value
	}},
	{"wait", func(row *report.TopPod) sortValue { return sortWaiting(row.CPU.Waiting) }},
	{"cpu", func(row *report.TopPod) sortValue { return sortKey(row.CPU.Used) }},
	{"memory", func(row *report.TopPod) sortValue { return sortKey(row.Memory.Current) }},
	{"memory%", func(row *report.TopPod) sortValue {
		if topClosest := row.Memory.Closest; topClosest != nil {
			return sortKey(&topClosest.Share)
		}
		return sortShare(row.Memory.Share, row.Memory.Max != nil && row.Memory.Max.Unlimited)
	}},
	{"nonreclaimable", func(row *report.TopPod) sortValue {
		n := row.Memory.NonReclaimable
		if n == nil {
			return sortValue{order: isUnknown}
		}
		return sortShare(n.Share, n.Max != nil && n.Max.Unlimited)
	}},
	{"oom", func(row *report.TopPod) sortValue { return sortKey(row.OOMKills) }},
	{"cpus", func(row *report.TopPod) sortValue {
		if row.CPUs == nil {
			return sortValue{order: isUnknown}
		}
		set, _ := cpuset.Parse(row.CPUs.Exclusive)
		return sortValue{number: float64(set.Size())}
	}},
	{"restarts", func(row *report.TopPod) sortValue { return sortKey(row.Restarts) }},
	{"cpu-req", func(row *report.TopPod) sortValue {
		if row.Requests == nil {
			return sortValue{order: isUnknown}
		}
		return sortKey(&row.Requests.CPU)
	}},
	{"mem-req", func(row *report.TopPod) sortValue {
		if row.Requests == nil {
			return sortValue{order: isUnknown}
		}
		return sortKey(&row.Requests.Memory)
	}},
	{"name", nil},
}

func sortWaiting(w *report.TopWaiting) sortValue {
	if w == nil {
		return sortValue{order: isUnknown}
	}
	return sortKey(&w.Share)
}

// PodColumns are the columns that Pods can sort by, the default first.
func PodColumns() []string { return columnNames(topPodColumns) }

// Pods returns the table of the selected pods, or of their containers. If some requested names are not found, it returns the other rows
// together with the joined *NotFoundErrors. Any other error comes with an empty report.
func Pods(s *snapshot.Snapshot, o Options) (report.Top, error) {
	table := podTable{options: o, wanted: newWantedNames(o.Names), rows: []report.TopPod{}, demands: capacity.Demands{}}
	table.metrics = readMetricsAPI(s, &table.gaps)
	parts := s.SplitByNode()
	if o.Node != "" || o.Usage != nil { // the caller has already decoded all pods, so splitting saves nothing
		parts = slices.Values([]*snapshot.Snapshot{s})
	}
	for part := range parts {
		if err := table.addPods(part); err != nil {
			return report.Top{}, facts.NoPodsError{Err: err}
		}
	}
	if known := s.NodeNames(); o.Node != "" && !slices.Contains(known, o.Node) {
		return report.Top{}, &facts.NotFoundError{What: "nodes", Name: o.Node, Known: known}
	}
	sortedBy, err := sortRows(table.rows, topPodColumns, o.SortBy, byPodName)
	if err != nil {
		return report.Top{}, err
	}
	top := newTop(s)
	top.Pods = table.rows
	top.SortBy = sortedBy
	top.Gaps = table.gaps.List()
	return top, table.wanted.missing("pods", o.searchScope(), table.known)
}

// searchScope describes where pods were searched for, for an error message. It returns "" if no namespace or node was selected.
func (o Options) searchScope() string {
	switch {
	case o.Namespace != "" && o.Node != "":
		return fmt.Sprintf("namespace %q on node %q of the bundle", o.Namespace, o.Node)
	case o.Namespace != "":
		return fmt.Sprintf("namespace %q of the bundle", o.Namespace)
	case o.Node != "":
		return fmt.Sprintf("node %q of the bundle", o.Node)
	}
	return ""
}

func (o Options) selects(pod *corev1.Pod) bool {
	return (o.Namespace == "" || pod.Namespace == o.Namespace) && (o.Node == "" || pod.Spec.NodeName == o.Node) &&
		(o.Labels == nil || o.Labels.Matches(labels.Set(pod.Labels)))
}

func byPodName(left, right *report.TopPod) int {
	return cmp.Or(strings.Compare(left.Namespace, right.Namespace), strings.Compare(left.Name, right.Name), strings.Compare(left.Container, right.Container))
}

// topNode is a node with what its pods share.
type topNode struct {
	*tableNode
	// kubeletUsage stands in for cgroups that were not read.
	kubeletUsage kubeletUse
	// onlyContainerCgroups says that only containers' own cgroups were read.
	onlyContainerCgroups bool
}

func newTopNode(s *snapshot.Snapshot, name string, known Usage) *topNode {
	n := &topNode{tableNode: read(s, name, s.Manifest().CapturedAt)}
	n.Only = nil // the kubelet's stats are read through Usage instead
	n.onlyContainerCgroups = n.containersOnly()
	if n.onlyContainerCgroups || n.TreeErr != nil {
		n.kubeletUsage = n.readUse(known)
	}
	return n
}

// topRow returns a row with the name, phase, restarts and OOM kills of the named container, or of the whole pod if container is empty.
func (p *tablePod) topRow(container string) report.TopPod {
	row := report.TopPod{
		Namespace: p.Object.Namespace, Name: p.Object.Name, Container: container,
		Node: p.Object.Spec.NodeName, Phase: string(p.Object.Status.Phase), SampleSeconds: p.Host.sampleSeconds(),
	}
	if p.GroupsErr == nil {
		row.OOMKills = memcg.ReadEvents(p.Host.Node, p.Groups.Pod).OOMKilledProcesses()
		row.OOMKillsOfPod = container != "" && len(p.Containers()) > 1 && ptr.Deref(row.OOMKills, 0) > 0
	}
	for _, containerFacts := range p.Containers() {
		if containerFacts.Status != nil && (container == "" || containerFacts.Name == container) {
			row.Restarts = new(ptr.Deref(row.Restarts, 0) + uint64(max(containerFacts.Status.RestartCount, 0)))
		}
	}
	return row
}

// fillKillsFromStatus raises a row's kills to a lower bound: its containers whose last termination was OOMKilled.
func (p *tablePod) fillKillsFromStatus(row *report.TopPod) {
	var killed uint64
	for _, container := range p.Containers() {
		inRow := row.Container == "" || row.Container == container.Name
		if end := container.End(); inRow && end != nil && end.Reason == facts.ReasonOOMKilled {
			killed++
		}
	}
	if killed > ptr.Deref(row.OOMKills, 0) {
		row.OOMKills = &killed
		row.OOMKillsAtLeast = true
	}
}

// closestToMemoryLimit returns the container that uses the largest share of its memory limit, if that share is above the whole pod's.
// Otherwise it returns nil.
func (n *topNode) closestToMemoryLimit(tablePod *tablePod, podMemory report.TopMemory, metrics metricsAPI, o Options) *report.TopClosest {
	share := podMemory.Share
	unlimited := podMemory.Max != nil && podMemory.Max.Unlimited
	if podShareUnknown := share == nil && !unlimited; podShareUnknown {
		return nil
	}
	running := slices.DeleteFunc(slices.Clone(tablePod.Containers()), func(container facts.Container) bool { return !container.Running() })
	if len(running) < 2 {
		return nil
	}
	var out *report.TopClosest
	for _, container := range running {
		row := report.TopPod{Namespace: tablePod.Object.Namespace, Name: tablePod.Object.Name, Container: container.Name}
		if g, ok := tablePod.ContainerGroup(container.Name); ok {
			row.Memory = memoryUsageOf(memcg.ReadGroup(tablePod.Pod, g, "", container.Name, memcg.Events{}))
		} else {
			n.kubeletUsage.fill(&row, tablePod, container.Name)
			if row.Memory.Current == nil && !o.NoMetricsAPI {
				metrics.fill(&row, tablePod.Object)
			}
		}
		if own := row.Memory.Share; own != nil && *own > ptr.Deref(share, 0) {
			out = &report.TopClosest{Container: container.Name, Share: *own}
			share = own
		}
	}
	return out
}

// topPod returns a pod's row. It has the usage of the pod's cgroup, and the worst throttling and unreclaimable memory among its containers.
func (n *topNode) topPod(pod *tablePod) report.TopPod {
	row := pod.topRow("")
	row.CPUs = pod.topCPUs(pod.Containers())
	if pod.GroupsErr != nil {
		n.kubeletUsage.fill(&row, pod, "")
		return row
	}
	row.CPU = pod.topCPU(cputime.PodAndAncestorLevels(pod.Pod)[0])
	row.CPU.Throttled = pod.topThrottled()
	own := memcg.ReadGroup(pod.Pod, pod.Groups.Pod, "", "", memcg.Events{})
	groups := []memcg.Group{own}
	for _, container := range cputime.Containers(pod.Pod) {
		groups = append(groups, memcg.ReadGroup(pod.Pod, container.OwnLevel().Group, "", container.Name, memcg.Events{}))
	}
	row.Memory = pod.topMemory(own, groups)
	// If the pod's limit only mirrors that of one container, attribute the unreclaimable memory to that container.
	if cell := row.Memory.NonReclaimable; cell != nil && cell.Level == string(cgroup.Pod) {
		if name, ok := pod.containerWithPodLimit(); ok {
			cell.Level = string(cgroup.Container)
			cell.Container = name
		}
	}
	return row
}

// containerRows returns a row for each of the pod's containers, except those that have finished and will not restart.
func (n *topNode) containerRows(tablePod *tablePod) []report.TopPod {
	podGroup := memcg.Group{}
	if tablePod.GroupsErr == nil {
		podGroup = memcg.ReadGroup(tablePod.Pod, tablePod.Groups.Pod, "", "", memcg.Events{})
	}
	var out []report.TopPod
	for _, container := range tablePod.Containers() {
		if container.Finished() {
			continue
		}
		row := tablePod.topRow(container.Name)
		row.CPUs = tablePod.topCPUs([]facts.Container{container})
		if i := slices.IndexFunc(cputime.Containers(tablePod.Pod), func(cpuContainer cputime.Container) bool { return cpuContainer.Name == container.Name }); i >= 0 {
			cpuContainer := cputime.Containers(tablePod.Pod)[i]
			row.CPU = tablePod.topCPU(cpuContainer.OwnLevel())
			row.CPU.Throttled = tablePod.worstThrottling(cpuContainer)
			own := memcg.ReadGroup(tablePod.Pod, cpuContainer.OwnLevel().Group, "", container.Name, memcg.Events{})
			row.Memory = tablePod.topMemory(own, []memcg.Group{own, podGroup})
		} else if tablePod.GroupsErr != nil {
			n.kubeletUsage.fill(&row, tablePod, container.Name)
		}
		out = append(out, row)
	}
	return out
}
