package top

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cgroupfiles"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// treeReader builds the tree from a node's cgroup files.
type treeReader struct {
	node *topNode
	// whole is false if only the way to the pods is wanted.
	whole bool
	// podPaths are the cgroups of the known pods.
	podPaths map[string]bool
	pods     []*tablePod
	// serviceScores has the oom_score_adj of the first process in each cgroup, by its path without leading "/..".
	serviceScores map[string]*int
}

func readTree(n *topNode, pods []*tablePod, whole bool) branch {
	reader := treeReader{node: n, whole: whole, pods: pods, podPaths: map[string]bool{}, serviceScores: map[string]*int{}}
	for _, pod := range pods {
		reader.podPaths[pod.Groups.Pod.Path] = true
	}
	processes, _ := n.Processes()
	for _, process := range slices.Backward(processes) {
		if process.HasOOMScoreAdj {
			reader.serviceScores[path.Clean(process.Cgroup)] = new(process.OOMScoreAdj)
		}
	}
	return reader.root()
}

func (r treeReader) root() branch {
	group := cgroup.Group{FS: r.node.FS, Path: "/"}
	row := newBranch("/", cgroup.Root)
	row.Path = group.Path
	if cpu := r.node.topNodeCPU(); cpu.Over == "" { // the other rows are of the sample
		row.CPU.Used = cpu.Used
	}
	row.Memory = memcg.Usage(group)
	// The kernel's own root has no memory.current. That of a node in a container has.
	memory, _ := cgroup.ReadMeminfo(r.node.FS)
	if free, known := memory["MemFree"]; known && group.IsRoot() && free <= memory["MemTotal"] {
		row.Memory.Current = new(memory["MemTotal"] - free)
		row.Memory.Max = &report.Limit{Value: memory["MemTotal"]}
	}
	r.addChildren(&row, group)
	return row
}

// addChildren adds the cgroups below the root, a slice of services, or an ancestor of kubepods.
func (r treeReader) addChildren(parent *branch, group cgroup.Group) {
	for _, child := range r.childrenOf(group) {
		leadsToPods := strings.HasPrefix(r.node.Tree.Kubepods, child.Path+"/")
		switch {
		case child.Path == r.node.Tree.Kubepods:
			parent.children = append(parent.children, r.class(newBranch("kubepods", cgroup.Kubepods), child, corev1.PodQOSGuaranteed))
		case leadsToPods || r.whole:
			parent.children = append(parent.children, r.service(child, leadsToPods || group.Path == "/"))
		}
	}
	if r.whole {
		parent.addRest()
	}
}

// childrenOf leaves out the cgroups that were removed between the samples.
func (r treeReader) childrenOf(group cgroup.Group) (children []cgroup.Group) {
	names, err := group.Children()
	r.node.Gaps.AddError(r.node.FilePath(group.File("")), err, "the cgroups below "+group.Path, "the debug pod")
	for _, name := range names {
		if child := group.Child(name); !r.podPaths[child.Path] && !r.wasRemoved(child) {
			children = append(children, child)
		}
	}
	return children
}

func (r treeReader) wasRemoved(group cgroup.Group) bool {
	if r.node.First == nil {
		return false
	}
	_, errFirst := fs.Stat(r.node.First.Files, group.File(""))
	_, errLast := fs.Stat(r.node.Last.Files, group.File(""))
	return errFirst == nil && errors.Is(errLast, fs.ErrNotExist)
}

var longID = lazyregexp.New(`([0-9a-f]{12})[0-9a-f]{20,}`)

// service returns the rows of a cgroup that is no pod's.
func (r treeReader) service(group cgroup.Group, withChildren bool) branch {
	name := strings.TrimSuffix(path.Base(group.Path), ".service")
	row := newBranch(longID().ReplaceAllString(name, "$1"), cgroup.Other)
	row.read(r.node, group, group)
	for _, file := range limitFiles { // systemd enables a controller only where a unit needs it
		if _, err := group.Text(file); errors.Is(err, fs.ErrNotExist) {
			row.Without = append(row.Without, file)
		}
	}
	if withChildren {
		r.addChildren(&row, group)
	}
	row.OOMScoreAdj = r.serviceScore(group)
	hasNoProcesses := len(row.children) > 0 || slices.Contains([]string{".slice", ".mount"}, path.Ext(name))
	if row.OOMScoreAdj == nil && hasNoProcesses {
		row.Without = append(row.Without, cgroupfiles.OOMScoreAdj)
	}
	isIdle := row.CPU.Used == nil || *row.CPU.Used < notableCPUs
	isEmpty := row.Memory.Current != nil && *row.Memory.Current < notableBytes
	row.Wide = isIdle && isEmpty && len(row.children) == 0
	return row
}

// serviceScore allows for the debug pod's cgroup namespace, in which a path lacks the part that it shares with kubepods.
func (r treeReader) serviceScore(group cgroup.Group) *int {
	kubepods, _ := r.node.Kubepods()
	for _, ancestor := range kubepods.Ancestors() {
		if below, ok := strings.CutPrefix(group.Path, ancestor.Path+"/"); ok && r.serviceScores["/"+below] != nil {
			return r.serviceScores["/"+below]
		}
	}
	return r.serviceScores[group.Path]
}

// class completes the row of the cgroup that holds the pods of a QoS class. For Guaranteed pods that is kubepods.
func (r treeReader) class(row branch, group cgroup.Group, class corev1.PodQOSClass) branch {
	row.read(r.node, group, group)
	var subclasses []corev1.PodQOSClass
	for _, child := range r.childrenOf(group) {
		switch info := cgroup.ParsePath(child.Path); {
		case info.Level == cgroup.QOS && info.Nested == "":
			subclasses = append(subclasses, info.QOS)
			if below := r.class(classBranch(info.QOS), child, info.QOS); r.whole || len(below.children) > 0 {
				row.children = append(row.children, below)
			}
		case r.whole && info.Level == cgroup.Pod: // its Pod was deleted, or not read
			firstPart, _, _ := strings.Cut(info.PodUID, "-")
			unnamed := newBranch("pod"+firstPart, cgroup.Pod)
			unnamed.read(r.node, child, child)
			row.children = append(row.children, unnamed)
		case r.whole:
			row.children = append(row.children, r.service(child, false))
		}
	}
	for _, pod := range r.pods {
		own := classOf(pod)
		lacksParent := class == corev1.PodQOSGuaranteed && !slices.Contains(subclasses, own)
		if own == class || lacksParent {
			row.children = append(row.children, r.pod(pod))
		}
	}
	if r.whole {
		row.addRest()
	}
	return row
}

func classBranch(class corev1.PodQOSClass) branch {
	return newBranch(strings.ToLower(string(class)), cgroup.QOS)
}

func classOf(pod *tablePod) corev1.PodQOSClass {
	if pod.GroupsErr == nil {
		return pod.Groups.QOS
	}
	return cgroupfiles.QOSClass(pod.Pod)
}

func (r treeReader) pod(pod *tablePod) branch {
	row := podBranch(pod, func(row *branch) {
		switch {
		case row.Container != "":
			row.readContainer(r.node, pod)
		case pod.GroupsErr == nil:
			row.read(r.node, pod.Groups.Pod, pod.Groups.Pod)
		}
	})
	for i := range row.children { // the kernel counts a throttled period at only one of two levels with the same quota
		if child := &row.children[i]; child.CPU.Throttled == nil && !pod.Sandboxed {
			row.CPU.Throttled = nil
		} else if row.CPU.Throttled != nil && higher(throttledShare(child), throttledShare(&row)) {
			row.CPU.Throttled = child.CPU.Throttled
		}
	}
	row.addRest()
	return row
}

// readContainer sets the values of a container's row. Its oom_score_adj is the expected one if no process of the node was read.
func (b *branch) readContainer(n *topNode, pod *tablePod) {
	if groups, found := pod.GroupsOf(b.Container); found {
		b.read(n, groups.Binding("cpu.max"), groups.Binding("memory.max"))
	}
	if processes, _ := n.Processes(); len(processes) > 0 {
		if adj, ok := cgroupfiles.HighestOOMScoreAdj(pod.Pod, b.Container); ok {
			b.OOMScoreAdj = &adj
		}
	} else if adj, _, err := pod.OOMScoreAdj(b.Container); err == nil {
		b.OOMScoreAdj = &adj
		b.Expected = append(b.Expected, cgroupfiles.OOMScoreAdj)
	}
}

// read sets the row's values from the files of a cgroup. The groups for CPU and memory differ only under crun.
func (b *branch) read(n *topNode, cpu, memory cgroup.Group) {
	b.Path = memory.Path
	level := cputime.ReadLevel(n.Node, cgroup.Level(b.Level), b.Name, cpu, nil)
	if level.Rate.HasUsage {
		b.CPU.Used = new(level.Rate.UsedCPUs)
	}
	if level.MaxErr == nil {
		b.CPU.Quota = &report.Limit{Value: level.Max.Quota, Unlimited: level.Max.Max}
		b.CPU.Period = new(level.Max.Period)
		if level.Max.Max {
			b.CPU.Throttled = &report.TopThrottled{Unlimited: true}
		} else if measured := level.Measure(); measured.HasBandwidth {
			b.CPU.Throttled = new(throttledCell(measured, level.Kind, b.Container, cpu.Path, false))
		}
	}
	b.Weight = facts.ValueOrNil(cpu.CPUWeight())
	b.Memory = memcg.Usage(memory)

	addGap := func(group cgroup.Group, file string, err error) {
		n.Gaps.AddError(n.FilePath(group.File(file)), err, file+" of "+b.Name, "")
	}
	if b.Weight == nil {
		_, err := cpu.CPUWeight()
		addGap(cpu, "cpu.weight", err)
	}
	if b.Memory.Max == nil {
		_, err := memory.MemoryMax()
		addGap(memory, "memory.max", err)
	}
	if b.Memory.Current == nil {
		_, err := memory.MemoryCurrent()
		addGap(memory, "memory.current", err)
	}
}
