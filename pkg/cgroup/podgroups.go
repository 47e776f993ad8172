package cgroup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Bounds of what is listed below one container's group.
const (
	maxNestedLevels  = 8
	maxNestedEntries = 20_000
)

// crunSubgroup is the group below the container's in which crun puts the
// processes with the systemd driver (annotation run.oci.systemd.subgroup).
const crunSubgroup = "container"

// PodGroups is the groups of one pod as they stand in the tree.
type PodGroups struct {
	UID string             // that of PodUID
	QOS corev1.PodQOSClass // by the place where the group stands
	Pod Group
	// Containers are those of the pod's status whose group is there, in the
	// order of the status: init, regular and ephemeral containers. A container
	// without one is not running, or its status is older than the tree.
	Containers []ContainerGroup
	// Unknown are groups of containers that the status does not name, sorted by
	// name: the sandbox, a container that has just exited or just started.
	Unknown []Group
	// Ancestors are the groups above the pod's, from its parent to the root.
	Ancestors []Group
	// Stray: the containers stand outside of the pod's group, which is empty and bounds nothing (PathInfo.Stray).
	Stray bool
}

// ContainerGroup is one container's group, with its limits and counters.
type ContainerGroup struct {
	Name    string // of the container in the pod
	ID      string // without scheme
	Runtime string // prefix of the directory's name, see ParseContainerDir
	Group   Group
	// Subgroup is "container" when the processes are in a group of that name
	// below, as crun arranges it; else "".
	Subgroup string
	// Nested are the groups that the application made below its own, parents
	// before children.
	Nested []Group
	// NestedErr says why Nested may be incomplete; nil if it is complete.
	NestedErr error
}

// Own is the group that the runtime gave the container's limits, and that its processes are counted in. crun writes them to its
// subgroup as they were asked for; the group above has what systemd makes of them, rounded up and without memory.oom.group.
func (c ContainerGroup) Own() Group {
	if c.Subgroup == "" {
		return c.Group
	}
	below := c.Group.Child(c.Subgroup)
	for _, file := range []string{"cpu.max", "memory.max"} {
		if below.stat(file) == nil {
			return below
		}
	}
	return c.Group
}

// Binding is the group whose file binds the container: its own, unless the scope above crun's subgroup has the smaller limit.
func (c ContainerGroup) Binding(file string) Group {
	own := c.Own()
	if own.Path != c.Group.Path && c.Group.allows(file) < own.allows(file) {
		return c.Group
	}
	return own
}

// allows is a limit of CPU or memory as a number to compare. It is NaN, which is less than nothing and more than nothing, for
// other files and those that were not read.
func (g Group) allows(file string) float64 {
	var amount float64
	var none bool
	err := errors.ErrUnsupported
	switch file {
	case "cpu.max":
		var l CPUMax
		l, err = g.CPUMax()
		amount, none = float64(l.Quota)/float64(l.Period), l.Max
	case "memory.max":
		var l Limit
		l, err = g.MemoryMax()
		amount, none = float64(l.Bytes), l.Max
	}
	switch {
	case err != nil:
		return math.NaN()
	case none:
		return math.Inf(1)
	}
	return amount
}

// UnreadSubgroup is where crun would have put the processes of a container of CRI-O, with the reason why it is not known whether
// it has. The error is nil where that is known.
func (c ContainerGroup) UnreadSubgroup() (Group, error) {
	below := c.Group.Child(crunSubgroup)
	if c.Runtime != "crio" || c.Own().Path == below.Path {
		return below, nil
	}
	if procs, err := c.Group.read("cgroup.procs"); err == nil && len(bytes.TrimSpace(procs)) > 0 {
		return below, nil
	}
	if err := below.stat("cpu.max"); !errors.Is(err, fs.ErrNotExist) {
		return below, err
	}
	return below, nil
}

// Container returns the group of a container by its ID, with or without scheme.
func (p PodGroups) Container(id string) (ContainerGroup, bool) {
	id = ContainerID(id)
	i := slices.IndexFunc(p.Containers, func(c ContainerGroup) bool { return c.ID == id })
	if i < 0 {
		return ContainerGroup{}, false
	}
	return p.Containers[i], true
}

// Pod finds the groups of a pod. When its folder is absent, the error is that
// of the file system for the folder's expected place, and so matches
// [fs.ErrNotExist] where the file system's does; a search that could not see
// everything returns the reason instead.
func (t Tree) Pod(pod *corev1.Pod) (PodGroups, error) {
	if pod == nil {
		return PodGroups{}, errors.New("cgroup: no pod given")
	}
	uid := PodUID(pod)
	if err := checkUID(uid); err != nil {
		return PodGroups{}, err
	}
	g, qos, err := t.locate(uid, pod.Status.QOSClass)
	if err != nil {
		return PodGroups{}, fmt.Errorf("pod %s: %w", cut(uid), err)
	}
	names, err := g.Children()
	if err != nil {
		return PodGroups{}, err
	}
	groups := PodGroups{UID: uid, QOS: qos, Pod: g, Ancestors: g.Ancestors()}

	byID := map[string]Group{}
	for _, name := range names {
		id, _, ok := ParseContainerDir(name)
		if !ok {
			continue
		}
		if _, twice := byID[id]; twice {
			groups.Unknown = append(groups.Unknown, g.Child(name))
			continue
		}
		byID[id] = g.Child(name)
	}
	groups.Stray = t.addStrays(pod, byID)
	for status := range containerStatuses(pod) {
		id := ContainerID(status.ContainerID)
		child, ok := byID[id]
		if !ok {
			continue
		}
		delete(byID, id)
		groups.Containers = append(groups.Containers, containerGroup(status.Name, id, child))
	}
	for _, child := range byID {
		groups.Unknown = append(groups.Unknown, child)
	}
	slices.SortFunc(groups.Unknown, func(a, b Group) int { return strings.Compare(a.Path, b.Path) })
	return groups, nil
}

// addStrays adds the groups of a pod's containers that stand outside of it, where none is inside.
func (t Tree) addStrays(pod *corev1.Pod, byID map[string]Group) (found bool) {
	running := false // what has ended has no group anywhere
	for status := range containerStatuses(pod) {
		if _, inside := byID[ContainerID(status.ContainerID)]; inside {
			return false
		}
		running = running || status.State.Running != nil
	}
	if !running {
		return false
	}
	index, _ := t.index()
	for status := range containerStatuses(pod) {
		id := ContainerID(status.ContainerID)
		if dir, ok := index[strayKey+id]; ok {
			byID[id], found = dir.group, true
		}
	}
	return found
}

func containerGroup(name, id string, g Group) ContainerGroup {
	c := ContainerGroup{Name: name, ID: id, Group: g}
	_, c.Runtime, _ = ParseContainerDir(path.Base(g.Path))
	subgroup := g.Child(crunSubgroup).Path
	c.NestedErr = walkGroups(g, maxNestedLevels, maxNestedEntries, func(below Group) step {
		if below.Path == subgroup {
			c.Subgroup = crunSubgroup
		} else {
			c.Nested = append(c.Nested, below)
		}
		return enter
	})
	return c
}

func containerStatuses(pod *corev1.Pod) iter.Seq[corev1.ContainerStatus] {
	return func(yield func(corev1.ContainerStatus) bool) {
		for _, statuses := range [][]corev1.ContainerStatus{
			pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses, pod.Status.EphemeralContainerStatuses,
		} {
			for _, status := range statuses {
				if !yield(status) {
					return
				}
			}
		}
	}
}

// Ancestors are the groups above, from the parent to the root.
func (g Group) Ancestors() []Group {
	var groups []Group
	for p := g.Path; p != "/"; {
		p = path.Dir(p)
		groups = append(groups, Group{FS: g.FS, Path: p})
	}
	return groups
}
