package cgroup

import (
	"bytes"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
)

// V1Tree is the hierarchy of one controller of cgroup v1. Its groups are named and nested as those of v2 are; their files are others.
type V1Tree struct{ tree Tree }

// FindV1 finds the cgroup v1 hierarchy of a controller, such as cpu or cpuset, below its own or a shared mount point. It returns false if
// no such hierarchy contains the kubelet's cgroups.
func FindV1(fsys fs.FS, controller string) (V1Tree, bool) {
	names, _ := Group{FS: fsys, Path: "/"}.Children()
	for _, name := range names {
		if !slices.Contains(v1Controllers, name) || !slices.Contains(strings.Split(name, ","), controller) {
			continue
		}
		if tree, err := FindTree(controllerFS{fsys, name}); err == nil {
			return V1Tree{tree}, true
		}
	}
	return V1Tree{}, false
}

// controllerFS presents the hierarchy of one cgroup v1 mount point at the path of the v2 hierarchy.
type controllerFS struct {
	files fs.FS
	name  string
}

func (f controllerFS) Open(name string) (fs.File, error) { return f.files.Open(f.nodePath(name)) }

func (f controllerFS) ReadDir(name string) ([]fs.DirEntry, error) {
	return fs.ReadDir(f.files, f.nodePath(name))
}

// nodePath converts a path below the cgroup v2 mount point to the real path below the v1 controller's directory.
func (f controllerFS) nodePath(name string) string {
	if rest, ok := strings.CutPrefix(name, mountPoint); ok {
		return mountPoint + "/" + f.name + rest
	}
	return name
}

// V1Group is a group of such a hierarchy.
type V1Group struct{ group Group }

// File is the path of one of its files on the node.
func (g V1Group) File(name string) string {
	return g.group.FS.(controllerFS).nodePath(g.group.File(name))
}

// Pod returns the cgroup of a pod, and the existing cgroups of its containers by container name.
func (t V1Tree) Pod(pod *corev1.Pod) (own V1Group, containers map[string]V1Group, ok bool) {
	groups, err := t.tree.Pod(pod)
	if err != nil {
		return V1Group{}, nil, false
	}
	containers = map[string]V1Group{}
	for _, group := range groups.Containers {
		containers[group.Name] = V1Group{group.Group}
	}
	return V1Group{groups.Pod}, containers, true
}

// CPUQuota reads cpu.cfs_quota_us and cpu.cfs_period_us, in microseconds. An unlimited quota, which is -1 in the file, is returned as 0.
func (g V1Group) CPUQuota() (quota, period uint64, err error) {
	data, err := g.group.read("cpu.cfs_quota_us")
	if err != nil {
		return 0, 0, err
	}
	if string(bytes.TrimSpace(data)) != "-1" {
		quota, err = quotaRange.parseFile(data)
		if err != nil {
			return 0, 0, err
		}
	}
	period, err = readFile(g.group, "cpu.cfs_period_us", parseValue)
	if isAbsentOrZero(period, err) {
		return quota, DefaultPeriodUsec, nil
	}
	if err == nil {
		err = periodRange.check(period)
	}
	return quota, period, err
}

// isAbsentOrZero reports whether cpu.cfs_period_us is missing or 0, so that the default applies. Files that were copied by hand often
// include only the quota, and the period is rarely changed.
func isAbsentOrZero(period uint64, err error) bool {
	if err != nil {
		return notAbsence(err) == nil
	}
	return period == 0
}

// CPUStat reads cpu.stat and, if it exists, cpuacct.usage. It converts their nanoseconds to microseconds.
func (g V1Group) CPUStat() (CPUCounters, error) {
	stat, err := readFile(g.group, "cpu.stat", parseV1CPUStat)
	if err != nil {
		return CPUCounters{}, err
	}
	if data, err := g.group.read("cpuacct.usage"); err == nil {
		if ns, err := strconv.ParseUint(string(bytes.TrimSpace(data)), 10, 64); err == nil {
			stat.UsageUsec = ns / 1000
			stat.HasUsage = true
		}
	}
	return stat, nil
}

func parseV1CPUStat(data []byte) (CPUCounters, error) {
	f, err := parseFilledFlatKeyed(data, cpuStatSigned...)
	if err != nil {
		return CPUCounters{}, err
	}
	periods, okPeriods := f.getSigned("nr_periods")
	throttled, okThrottled := f.getSigned("nr_throttled")
	ns, _ := f.Get("throttled_time")
	return CPUCounters{Periods: periods, Throttled: throttled, ThrottledUsec: ns / 1000, HasBandwidth: okPeriods && okThrottled}, nil
}

// CPUs reads cpuset.cpus, which in cgroup v1 is what is in force.
func (g V1Group) CPUs() (cpuset.Set, error) { return g.group.CPUSetCPUs() }

// MemoryUsage reads memory.usage_in_bytes, which includes page cache.
func (g V1Group) MemoryUsage() (uint64, error) {
	return readFile(g.group, "memory.usage_in_bytes", parseValue)
}

// MemoryStat reads memory.stat, which calls anon rss and file cache.
func (g V1Group) MemoryStat() (MemoryStat, error) { return g.group.MemoryStat() }

// OOMKills reads oom_kill of memory.oom_control, which kernels have from 4.13 on.
func (g V1Group) OOMKills() (uint64, bool) {
	data, err := g.group.read("memory.oom_control")
	if err != nil {
		return 0, false
	}
	f, err := parseFilledFlatKeyed(data)
	if err != nil {
		return 0, false
	}
	return f.Get("oom_kill")
}
