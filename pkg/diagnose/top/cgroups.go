package top

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cgroupfiles"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// branch is a row of the tree with the rows below it.
type branch struct {
	report.TopCgroup
	children []branch
}

const levelRest = "rest"

// limitFiles are the cgroup files that have a column.
var limitFiles = []string{"cpu.weight", "cpu.max", "memory.max"}

var cgroupColumns = []column[branch]{
	{"memory", func(row *branch) sortValue { return sortKey(row.MemoryUsed()) }},
	{"cpu", func(row *branch) sortValue { return sortKey(row.CPU.Used) }},
	{"weight", func(row *branch) sortValue { return sortKey(row.Weight) }},
	{"throttled", highestBelow(func(row *branch) sortValue { return sortKey(throttledShare(row)) })},
	{"oom-adj", highestBelow(func(row *branch) sortValue { return sortKey(row.OOMScoreAdj) })},
	{"evict", highestBelow(func(row *branch) sortValue {
		if row.Eviction == nil || row.Eviction.Never {
			return sortValue{order: isNone}
		}
		return sortValue{number: -float64(row.Eviction.Rank)}
	})},
	{"name", nil},
}

func throttledShare(row *branch) *float64 {
	return ptr.Deref(row.CPU.Throttled, report.TopThrottled{}).Share
}

// highestBelow sorts a branch by the first of its rows, for a value that a parent does not include.
func highestBelow(value func(*branch) sortValue) func(*branch) sortValue {
	var highest func(*branch) sortValue
	highest = func(row *branch) sortValue {
		best := value(row)
		for i := range row.children {
			if below := highest(&row.children[i]); below.compare(best) < 0 {
				best = below
			}
		}
		return best
	}
	return highest
}

// CgroupColumns are the columns that Cgroups can sort by, the default first.
func CgroupColumns() []string { return columnNames(cgroupColumns) }

// Cgroups returns the cgroup tree of the node Options.Node. If Options.Names has a pod instead, it returns the cgroups from the root to
// that pod's containers, and what its requests and limits became. SortBy orders siblings.
func Cgroups(s *snapshot.Snapshot, o Options) (report.Top, error) {
	var only *corev1.Pod
	if len(o.Names) > 0 {
		var err error
		only, err = podWithCgroup(s, o.Namespace, o.Names[0])
		if err != nil {
			return report.Top{}, err
		}
		o.Node = only.Spec.NodeName
	} else if known := s.NodeNames(); !slices.Contains(known, o.Node) {
		return report.Top{}, &facts.NotFoundError{What: "nodes", Name: o.Node, Known: known}
	}
	n := newTopNode(s, o.Node, o.Usage)
	top := newTop(s)
	top.Tree = describeTree(n)
	var root branch
	if pods := podsOfTree(n, only); top.Tree.Read {
		root = readTree(n, pods, only == nil)
	} else {
		n.kubeletUsage = n.readUse(o.Usage)
		root = expectedTree(n, pods, only == nil)
	}
	root.setEviction(evictionRanks(n.Node))
	var err error
	top.SortBy, err = root.sort(o.SortBy)
	if err != nil {
		return report.Top{}, err
	}
	top.Cgroups = root.flatten(nil, 0)
	for i := range top.Cgroups {
		row := &top.Cgroups[i]
		row.Wide = row.Wide && only == nil
	}
	if only != nil {
		top.Tree.Pod = cgroupfiles.Of(n.pod(only).Pod)
	}
	top.Gaps = n.Gaps.List()
	return top, nil
}

func podWithCgroup(s *snapshot.Snapshot, namespace, name string) (*corev1.Pod, error) {
	pods, err := s.Pods()
	if err != nil {
		return nil, facts.NoPodsError{Err: err}
	}
	pod, err := facts.FindPod(pods, namespace, name)
	switch {
	case err != nil:
		return nil, err
	case pod.Spec.NodeName == "":
		return nil, fmt.Errorf("pod %q has no cgroup, because it is not scheduled: whatif shows the values that it would get", name)
	case !facts.IsActivePod(pod):
		return nil, fmt.Errorf("pod %q has no cgroup, because its phase is %s", name, pod.Status.Phase)
	}
	return pod, nil
}

// podsOfTree returns the only pod, or else those that are active or still have a cgroup.
func podsOfTree(n *topNode, only *corev1.Pod) (pods []*tablePod) {
	if only != nil {
		return []*tablePod{n.pod(only)}
	}
	for i := range n.Pods {
		if pod := n.pod(&n.Pods[i]); !pod.Ended() || pod.GroupsErr == nil {
			pods = append(pods, pod)
		}
	}
	return pods
}

func describeTree(n *topNode) *report.CgroupTree {
	tree := &report.CgroupTree{Node: n.Name, DefaultConfig: n.ConfigErr != nil, SampleSeconds: n.sampleSeconds()}
	tree.SomePods = !facts.HasAllPods(n.Node)
	if _, found := n.Kubepods(); found {
		tree.Version = 2
		tree.Driver = string(n.Tree.Driver)
		tree.Read = !n.onlyContainerCgroups
	} else if n.TreeErr == nil {
		tree.Version = 1
	}
	pressures := slices.DeleteFunc(nodepressure.CompareWithThresholds(n.Node), func(p nodepressure.Pressure) bool {
		return nodepressure.ConditionOf(p.Name) != corev1.NodeMemoryPressure
	})
	if len(pressures) > 0 {
		closest := slices.MinFunc(pressures, func(left, right nodepressure.Pressure) int {
			return cmp.Compare(left.Available-left.Level, right.Available-right.Level)
		})
		tree.Signal = &report.EvictionSignal{Name: closest.Name, Available: uint64(max(closest.Available, 0)), Threshold: uint64(max(closest.Level, 0))}
	}
	return tree
}

func podRowName(pod *corev1.Pod) string { return pod.Namespace + "/" + pod.Name }

// evictionRanks returns the known places of the pods in the kubelet's order for memory, by the name of their row.
func evictionRanks(n *facts.Node) map[string]*report.EvictionRank {
	ranks := map[string]*report.EvictionRank{}
	for i := range n.Pods {
		if eviction.Critical(&n.Pods[i]) {
			ranks[podRowName(&n.Pods[i])] = &report.EvictionRank{Never: true}
		}
	}
	if !facts.HasAllPods(n) {
		return ranks
	}
	queue, _ := nodepressure.RankForEviction(n, nodepressure.Signal{Name: nodepressure.SignalMemory})
	order := slices.DeleteFunc(queue.Order, func(c eviction.Candidate) bool { return eviction.Critical(c.Pod) })
	var rank *report.EvictionRank
	for i, candidate := range order {
		if i > 0 && eviction.Tied(order[i-1], candidate, false) {
			rank.Tied = true
		} else {
			rank = &report.EvictionRank{Rank: i + 1, AtLeast: len(queue.Unknown) > 0}
		}
		ranks[podRowName(candidate.Pod)] = rank
	}
	return ranks
}

func (b *branch) setEviction(ranks map[string]*report.EvictionRank) {
	if b.Level == string(cgroup.Pod) {
		b.Eviction = ranks[b.Name]
	}
	for i := range b.children {
		b.children[i].setEviction(ranks)
	}
}

// newBranch returns a row without values. Only pods, containers and services have an oom_score_adj, and the root has no limits.
func newBranch(name string, level cgroup.Level) branch {
	row := branch{Name: name, Level: string(level)}
	switch level {
	case cgroup.Root, levelRest:
		row.Without = append(slices.Clone(limitFiles), cgroupfiles.OOMScoreAdj)
	case cgroup.Kubepods, cgroup.QOS:
		row.Without = []string{cgroupfiles.OOMScoreAdj}
	}
	return row
}

// podBranch returns the rows of a pod and of its running containers. fill sets the values of each.
func podBranch(pod *tablePod, fill func(*branch)) branch {
	newRow := func(name string, level cgroup.Level, container string) branch {
		row := newBranch(name, level)
		row.Namespace = pod.Object.Namespace
		row.Pod = pod.Object.Name
		row.Container = container
		fill(&row)
		return row
	}
	row := newRow(podRowName(pod.Object), cgroup.Pod, "")
	for _, container := range pod.Containers() {
		if _, hasCgroup := pod.GroupsOf(container.Name); hasCgroup || container.Running() {
			row.children = append(row.children, newRow(container.Name, cgroup.Container, container.Name))
		}
	}
	row.takeHighestOOMScoreAdj()
	if len(row.children) == 1 {
		only := &row.children[0]
		only.Wide = ptr.Equal(only.CPU.Quota, row.CPU.Quota) && ptr.Equal(only.Memory.Max, row.Memory.Max)
	}
	return row
}

// takeHighestOOMScoreAdj gives a pod the highest value of its containers, if all are known.
func (b *branch) takeHighestOOMScoreAdj() {
	if len(b.children) == 0 {
		b.Without = append(b.Without, cgroupfiles.OOMScoreAdj)
		return
	}
	if slices.ContainsFunc(b.children, func(child branch) bool { return child.OOMScoreAdj == nil }) {
		return
	}
	highest := slices.MaxFunc(b.children, func(left, right branch) int { return *left.OOMScoreAdj - *right.OOMScoreAdj })
	b.OOMScoreAdj = highest.OOMScoreAdj
	if slices.Contains(highest.Expected, cgroupfiles.OOMScoreAdj) {
		b.Expected = append(b.Expected, cgroupfiles.OOMScoreAdj)
	}
}

// Usage below these amounts gets no row of its own. Files are read one after the other, so sums are never exact.
const (
	notableBytes = 1 << 20
	notableCPUs  = 0.01
	// sandboxBytes is more than a pod's sandbox uses.
	sandboxBytes = 16 << 20
)

// addRest adds a row for the usage that no child accounts for.
func (b *branch) addRest() {
	if len(b.children) == 0 {
		return
	}
	rest := newBranch("(other)", levelRest)
	rest.CPU.Used = remainder(b, func(row *branch) *float64 { return row.CPU.Used })
	rest.Memory.Current = remainder(b, func(row *branch) *uint64 { return row.Memory.Current })
	rest.Memory.WorkingSet = remainder(b, func(row *branch) *uint64 { return row.Memory.WorkingSet })
	bytes := ptr.Deref(rest.MemoryUsed(), 0)
	if bytes < notableBytes && ptr.Deref(rest.CPU.Used, 0) < notableCPUs {
		return
	}
	if b.Level == string(cgroup.Pod) {
		rest.Wide = bytes < sandboxBytes
		b.children[0].Wide = b.children[0].Wide && rest.Wide
	}
	b.children = append(b.children, rest)
}

// remainder returns a parent's value minus those of its children, or nil if one is unknown or they contradict each other.
func remainder[N uint64 | float64](parent *branch, value func(*branch) *N) *N {
	whole := value(parent)
	sum := sumOf(parent.children, value)
	const tolerance = 1.1
	if whole == nil || sum == nil || float64(*sum) > tolerance*float64(*whole)+notableCPUs {
		return nil
	}
	return new(*whole - min(*whole, *sum))
}

// sumOf returns nil if a value is unknown.
func sumOf[N uint64 | float64](rows []branch, value func(*branch) *N) *N {
	var sum N
	for i := range rows {
		part := value(&rows[i])
		if part == nil {
			return nil
		}
		sum += *part
	}
	return &sum
}

// sort orders the siblings at each level, and returns the column's name. The rest stays last.
func (b *branch) sort(by string) (string, error) {
	siblings := b.children
	for i := range b.children {
		if _, err := b.children[i].sort(by); err != nil {
			return "", err
		}
		if b.children[i].Level == levelRest {
			siblings = b.children[:i]
		}
	}
	return sortRows(siblings, cgroupColumns, by, func(left, right *branch) int { return strings.Compare(left.Name, right.Name) })
}

func (b *branch) flatten(rows []report.TopCgroup, depth int) []report.TopCgroup {
	b.Depth = depth
	rows = append(rows, b.TopCgroup)
	for i := range b.children {
		rows = b.children[i].flatten(rows, depth+1)
	}
	return rows
}
