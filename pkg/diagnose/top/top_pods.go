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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var topPodColumns = []column[report.TopPod]{
	{"throttled", func(r *report.TopPod) sortValue {
		value := sortValue{order: isUnknown}
		if t := r.CPU.Throttled; t != nil {
			value = sortShare(t.Share, t.Unlimited)
		}
		// A pod in a crash loop has no throttling to measure, but belongs before the healthy ones.
		if kills := ptr.Deref(r.OOMKills, 0); kills > 0 {
			value.order, value.tieBreak = isNumber, kills
		}
		return value
	}},
	{"wait", func(r *report.TopPod) sortValue { return sortWaiting(r.CPU.Waiting) }},
	{"cpu", func(r *report.TopPod) sortValue { return sortKey(r.CPU.Used) }},
	{"memory", func(r *report.TopPod) sortValue { return sortKey(r.Memory.Current) }},
	{"memory%", func(r *report.TopPod) sortValue {
		if k := r.Memory.Closest; k != nil {
			return sortKey(&k.Share)
		}
		return sortShare(r.Memory.Share, r.Memory.Max != nil && r.Memory.Max.Unlimited)
	}},
	{"nonreclaimable", func(r *report.TopPod) sortValue {
		n := r.Memory.NonReclaimable
		if n == nil {
			return sortValue{order: isUnknown}
		}
		return sortShare(n.Share, n.Max != nil && n.Max.Unlimited)
	}},
	{"oom", func(r *report.TopPod) sortValue { return sortKey(r.OOMKills) }},
	{"cpus", func(r *report.TopPod) sortValue {
		if r.CPUs == nil {
			return sortValue{order: isUnknown}
		}
		set, _ := cpuset.Parse(r.CPUs.Exclusive)
		return sortValue{number: float64(set.Size())}
	}},
	{"restarts", func(r *report.TopPod) sortValue { return sortKey(r.Restarts) }},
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

// Pods compares the pods that are on nodes, or their containers. An error of
// names that were not found (*NotFoundError, joined) comes with the rows of the
// others; any other error without a report.
func Pods(s *snapshot.Snapshot, o Options) (report.Top, error) {
	pods, err := s.Pods()
	if err != nil {
		return report.Top{}, facts.NoPodsError{Err: err}
	}
	if known := s.NodeNames(); o.Node != "" && !slices.Contains(known, o.Node) {
		return report.Top{}, &facts.NotFoundError{What: "nodes", Name: o.Node, Known: known}
	}
	top := newTop(s)
	top.Pods = []report.TopPod{}
	wanted := newWantedNames(o.Names)
	var known []string
	onNode := map[string][]*corev1.Pod{}
	var nodes []string
	for i := range pods {
		pod := &pods[i]
		if !o.selects(pod) {
			continue
		}
		known = append(known, pod.Namespace+"/"+pod.Name)
		if !wanted.take(pod.Name) || pod.Spec.NodeName == "" && !wanted.named(pod.Name) {
			continue
		}
		if onNode[pod.Spec.NodeName] == nil {
			nodes = append(nodes, pod.Spec.NodeName)
		}
		onNode[pod.Spec.NodeName] = append(onNode[pod.Spec.NodeName], pod)
	}
	top.Pods = slices.Grow(top.Pods, min(len(known), cmp.Or(len(o.Names), len(known))))
	var gaps gap.Log
	metrics := readMetricsAPI(s, kubeletstats.PodMetrics, &gaps)
	for _, name := range nodes { // one after the other: what is known of a node is large
		n := newTopNode(s, name, o.Usage)
		for _, pod := range onNode[name] {
			c := n.pod(pod)
			if c.Ended() && c.GroupsErr != nil && !wanted.named(pod.Name) {
				continue
			}
			var rows []report.TopPod
			if o.Containers {
				rows = n.containerRows(c)
			} else {
				rows = append(rows, n.topPod(c))
			}
			for i := range rows {
				if n.exec {
					n.completeFromKubelet(&rows[i], c)
				}
				c.fillKillsFromStatus(&rows[i])
				if !o.NoMetricsAPI {
					metrics.fill(&rows[i], pod)
				}
				if !o.Containers {
					rows[i].Memory.Closest = n.closest(c, rows[i].Memory, metrics, o)
				}
			}
			top.Pods = append(top.Pods, rows...)
		}
		gaps.Join(n.Gaps)
	}
	if top.SortBy, err = sortRows(top.Pods, topPodColumns, o.SortBy, byPodName); err != nil {
		return report.Top{}, err
	}
	top.Gaps = gaps.List()
	return top, wanted.missing("pods", o.searched(), known)
}

// searched names where pods were looked for, "" for everywhere.
func (o Options) searched() string {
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

func byPodName(a, b *report.TopPod) int {
	return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name), strings.Compare(a.Container, b.Container))
}

// topNode is a node with what its pods share.
type topNode struct {
	*tableNode
	// use stands in for cgroups that were not read.
	use kubeletUse
	// exec says that only containers' own cgroups were read.
	exec bool
}

func newTopNode(s *snapshot.Snapshot, name string, known Usage) *topNode {
	n := &topNode{tableNode: read(s, name, s.Manifest().CapturedAt)}
	n.Only = nil // what the kubelet tells is Usage's
	if n.exec = n.containersOnly(); n.exec || n.TreeErr != nil {
		n.use = n.readUse(known)
	}
	return n
}

func (c *tablePod) topRow(container string) report.TopPod {
	r := report.TopPod{
		Namespace: c.Object.Namespace, Name: c.Object.Name, Container: container,
		Node: c.Object.Spec.NodeName, Phase: string(c.Object.Status.Phase), SampleSeconds: c.Host.sampleSeconds(),
	}
	if c.GroupsErr == nil {
		r.OOMKills = memcg.ReadEvents(c.Host.Node, c.Groups.Pod).OOMKilledProcesses()
	}
	for _, k := range c.Containers() {
		if k.Status != nil && (container == "" || k.Name == container) {
			r.Restarts = ptr.To(ptr.Deref(r.Restarts, 0) + uint64(max(k.Status.RestartCount, 0)))
		}
	}
	return r
}

// fillKillsFromStatus gives a row without a kill counter a lower bound: the containers whose last termination was OOMKilled.
func (c *tablePod) fillKillsFromStatus(r *report.TopPod) {
	if r.OOMKills != nil {
		return
	}
	for _, k := range c.Containers() {
		if end := k.End(); end != nil && end.Reason == "OOMKilled" {
			r.OOMKills, r.OOMKillsAtLeast = ptr.To(ptr.Deref(r.OOMKills, 0)+1), true
		}
	}
}

// closest finds the container that a pod's sum hides.
func (n *topNode) closest(c *tablePod, pod report.TopMemory, metrics metricsAPI, o Options) *report.TopClosest {
	running := slices.DeleteFunc(c.Containers(), func(k facts.Container) bool { return !k.Running() })
	share := pod.Share
	if len(running) < 2 || share == nil && (pod.Max == nil || !pod.Max.Unlimited) {
		return nil
	}
	var out *report.TopClosest
	for _, k := range running {
		r := report.TopPod{Namespace: c.Object.Namespace, Name: c.Object.Name, Container: k.Name}
		if g, ok := c.ContainerGroup(k.Name); ok {
			r.Memory = usedOf(memcg.ReadGroup(c.Pod, g, "", k.Name, memcg.Events{}))
		} else if n.use.fill(&r, c, k.Name); r.Memory.Current == nil && !o.NoMetricsAPI {
			metrics.fill(&r, c.Object)
		}
		if own := r.Memory.Share; own != nil && *own > ptr.Deref(share, 0) {
			out, share = &report.TopClosest{Container: k.Name, Share: *own}, own
		}
	}
	return out
}

// topPod is the row of the pod: its cgroup, and of its containers what is worst.
func (n *topNode) topPod(c *tablePod) report.TopPod {
	r := c.topRow("")
	r.CPUs = c.topCPUs(c.Containers())
	if c.GroupsErr != nil {
		n.use.fill(&r, c, "")
		return r
	}
	r.CPU = c.topCPU(cputime.Shared(c.Pod)[0])
	r.CPU.Throttled = c.topThrottled()
	own := memcg.ReadGroup(c.Pod, c.Groups.Pod, "", "", memcg.Events{})
	groups := []memcg.Group{own}
	for _, k := range cputime.Containers(c.Pod) {
		groups = append(groups, memcg.ReadGroup(c.Pod, k.OwnLevel().Group, "", k.Name, memcg.Events{}))
	}
	r.Memory = c.topMemory(own, groups)
	if n := r.Memory.NonReclaimable; n != nil && n.Level == string(cgroup.Pod) {
		if k, ok := c.repeatedBySlice(); ok {
			n.Level, n.Container = string(cgroup.Container), k
		}
	}
	return r
}

// containerRows are the rows of the containers that have not finished for good.
func (n *topNode) containerRows(c *tablePod) []report.TopPod {
	pod := memcg.Group{}
	if c.GroupsErr == nil {
		pod = memcg.ReadGroup(c.Pod, c.Groups.Pod, "", "", memcg.Events{})
	}
	var out []report.TopPod
	for _, k := range c.Containers() {
		if k.Finished() {
			continue
		}
		r := c.topRow(k.Name)
		r.CPUs = c.topCPUs([]facts.Container{k})
		if i := slices.IndexFunc(cputime.Containers(c.Pod), func(stands cputime.Container) bool { return stands.Name == k.Name }); i >= 0 {
			stands := cputime.Containers(c.Pod)[i]
			r.CPU = c.topCPU(stands.OwnLevel())
			r.CPU.Throttled = c.throttledMost(stands)
			own := memcg.ReadGroup(c.Pod, stands.OwnLevel().Group, "", k.Name, memcg.Events{})
			r.Memory = c.topMemory(own, []memcg.Group{own, pod})
		} else if c.GroupsErr != nil {
			n.use.fill(&r, c, k.Name)
		}
		out = append(out, r)
	}
	return out
}
