package bundletest

import (
	"fmt"
	"maps"
	"path"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// Dir returns the cgroup path of target, which is a container's name, [PodGroup], [QosGroup] or [KubepodsGroup].
func (b *Bundle) Dir(target string) string {
	qos := b.Pod().Status.QOSClass
	pod, err := cgroup.PodPath(b.Driver, "", qos, cgroup.PodUID(b.Pod()))
	if err != nil {
		b.T.Fatal(err)
	}
	switch {
	case target == PodGroup:
		return pod
	case target == QosGroup, target == KubepodsGroup && qos == corev1.PodQOSGuaranteed: // Guaranteed pods have no QoS cgroup
		return path.Dir(pod)
	case target == KubepodsGroup:
		return path.Dir(path.Dir(pod))
	}
	return pod + "/" + b.ScopeName(cgroup.ContainerID(b.Status(target).ContainerID))
}

// ScopeName returns the name of a container's cgroup under the bundle's cgroup driver.
func (b *Bundle) ScopeName(id string) string {
	if b.Driver == cgroup.Cgroupfs {
		return id
	}
	return "cri-containerd-" + id + ".scope"
}

// Samples returns the indexes of the samples that the bundle has.
func (b *Bundle) Samples() []int {
	var out []int
	for k := range 3 {
		if _, ok := b.Files[fmt.Sprintf("nodes/%s/samples/%d/at.json", b.Node, k)]; ok {
			out = append(out, k)
		}
	}
	return out
}

// File returns the bundle path of a cgroup file in sample k.
func (b *Bundle) File(k int, dir, name string) string {
	return fmt.Sprintf("nodes/%s/samples/%d/root/sys/fs/cgroup%s", b.Node, k, path.Join(dir, name))
}

// Root returns the bundle path of a node file that is read only once.
func (b *Bundle) Root(file string) string { return "nodes/" + b.Node + "/root/" + file }

// Put writes a file of target's cgroup in every sample. See [Bundle.Dir] for target.
func (b *Bundle) Put(target, name, text string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		b.PutAt(k, target, name, text)
	}
}

func (b *Bundle) PutAt(k int, target, name, text string) {
	b.T.Helper()
	b.Files[b.File(k, b.Dir(target), name)] = text + "\n"
}

// Get returns the content of a file of target's cgroup in sample k, and fails the test if the file is missing.
func (b *Bundle) Get(k int, target, name string) string {
	b.T.Helper()
	text, ok := b.Files[b.File(k, b.Dir(target), name)]
	if !ok {
		b.T.Fatalf("no %s of %s in sample %d", name, target, k)
	}
	return text
}

// Drop deletes files of target's cgroup from every sample, and fails the test if one is missing.
func (b *Bundle) Drop(target string, names ...string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		for _, name := range names {
			b.Get(k, target, name)
			delete(b.Files, b.File(k, b.Dir(target), name))
		}
	}
}

// Set sets keys of a flat-keyed file of target's cgroup, such as cpu.stat, in every sample.
func (b *Bundle) Set(target, name string, values map[string]int64) {
	b.T.Helper()
	for _, k := range b.Samples() {
		b.SetAt(k, target, name, values)
	}
}

func (b *Bundle) SetAt(k int, target, name string, values map[string]int64) {
	b.T.Helper()
	b.Files[b.File(k, b.Dir(target), name)] = WithKeys(b.T, b.Get(k, target, name), values)
}

// WithKeys returns the text of a flat-keyed cgroup file with the given values replaced. It fails the test if a key is missing.
func WithKeys(t testing.TB, text string, values map[string]int64) string {
	t.Helper()
	lines := strings.Split(text, "\n")
	for key, value := range values {
		found := false
		for i, line := range lines {
			if strings.HasPrefix(line, key+" ") {
				lines[i] = key + " " + strconv.FormatInt(value, 10)
				found = true
			}
		}
		if !found {
			t.Fatalf("no key %q", key)
		}
	}
	return strings.Join(lines, "\n")
}

// CPUCounts are the counters of cpu.stat that the throttling rules use.
type CPUCounts struct{ Periods, Throttled, ThrottledUsec, UsageUsec int64 }

func (c CPUCounts) Keys() map[string]int64 {
	return map[string]int64{"nr_periods": c.Periods, "nr_throttled": c.Throttled, "throttled_usec": c.ThrottledUsec, "usage_usec": c.UsageUsec}
}

// Counts returns the CPUCounts with the given values.
func Counts(periods, throttled, throttledUsec, usageUsec int64) CPUCounts {
	return CPUCounts{periods, throttled, throttledUsec, usageUsec}
}

// CPU sets the cpu.stat counters of target's cgroup to start in the first sample, and to start plus increase in the second.
func (b *Bundle) CPU(target string, start, increase CPUCounts) {
	b.T.Helper()
	b.SetAt(0, target, "cpu.stat", start.Keys())
	b.SetAt(1, target, "cpu.stat", CPUCounts{start.Periods + increase.Periods, start.Throttled + increase.Throttled, start.ThrottledUsec + increase.ThrottledUsec, start.UsageUsec + increase.UsageUsec}.Keys())
}

// SetLocalThrottling makes throttled_usec in cpu.stat.local of target's cgroup grow by usec between the two samples.
func (b *Bundle) SetLocalThrottling(target string, usec int64) {
	b.T.Helper()
	b.SetAt(0, target, "cpu.stat.local", map[string]int64{"throttled_usec": 1000})
	b.SetAt(1, target, "cpu.stat.local", map[string]int64{"throttled_usec": 1000 + usec})
}

// SetCPUPressure makes the stall time in cpu.pressure of target's cgroup grow by usec between the two samples.
func (b *Bundle) SetCPUPressure(target string, usec int64) {
	b.T.Helper()
	line := "some avg10=0.00 avg60=0.00 avg300=0.00 total=%[1]d\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=%[1]d"
	b.PutAt(0, target, "cpu.pressure", fmt.Sprintf(line, 1000))
	b.PutAt(1, target, "cpu.pressure", fmt.Sprintf(line, 1000+usec))
}

// MemEvents sets the counters in memory.events and memory.events.local of target's cgroup. Counters that are not given become zero.
func (b *Bundle) MemEvents(target string, hierarchical, local map[string]int64) {
	b.T.Helper()
	zero := map[string]int64{"low": 0, "high": 0, "max": 0, "oom": 0, "oom_kill": 0, "oom_group_kill": 0}
	for name, values := range map[string]map[string]int64{"memory.events": hierarchical, "memory.events.local": local} {
		b.Set(target, name, zero)
		b.Set(target, name, values)
	}
}

// CopyCgroup creates the cgroup of the named container as a copy of the source container's. It restores a cgroup that was gone when the
// node was read.
func (b *Bundle) CopyCgroup(name, source string) {
	b.T.Helper()
	from := b.Dir(source) + "/"
	to := b.Dir(name) + "/"
	for file, text := range maps.Clone(b.Files) {
		if strings.Contains(file, from) {
			b.Files[strings.Replace(file, from, to, 1)] = text
		}
	}
}

// AddChildCgroup creates a cgroup with the given files below a container's cgroup, in every sample.
func (b *Bundle) AddChildCgroup(container, name string, files map[string]string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		for file, text := range files {
			b.Files[b.File(k, b.Dir(container)+"/"+name, file)] = text
		}
	}
}

// Forget deletes the file or folder at prefix from the bundle. It also deletes gaps.json, so that the bundle gives no reason why data is
// missing.
func (b *Bundle) Forget(prefix string) {
	delete(b.Files, "gaps.json")
	maps.DeleteFunc(b.Files, func(file, _ string) bool { return file == prefix || strings.HasPrefix(file, prefix+"/") })
}

// ForgetTree deletes the cgroup files of every sample.
func (b *Bundle) ForgetTree() {
	for _, k := range b.Samples() {
		b.Forget(fmt.Sprintf("nodes/%s/samples/%d/root", b.Node, k))
	}
}

// KeepOnlyCgroupOf deletes all cgroup files except those of the named container, which are what a process inside it can read.
func (b *Bundle) KeepOnlyCgroupOf(container string) {
	delete(b.Files, "gaps.json")
	scope := b.Dir(container) + "/"
	maps.DeleteFunc(b.Files, func(file, _ string) bool {
		return strings.Contains(file, "/sys/fs/cgroup/") && !strings.Contains(file, scope)
	})
}

// OneReading deletes the first sample, so that only the last remains.
func (b *Bundle) OneReading() { b.ForgetKnown(fmt.Sprintf("nodes/%s/samples/0", b.Node)) }

// ForgetKnown deletes the file or folder at prefix but keeps gaps.json, so that the files count as absent on the node.
func (b *Bundle) ForgetKnown(prefix string) {
	gaps, ok := b.Files["gaps.json"]
	b.Forget(prefix)
	if ok {
		b.Files["gaps.json"] = gaps
	}
}

// SetSwap sets the swap limit and usage of target's cgroup, and gives the node 2Gi of swap, of which free bytes are unused.
func (b *Bundle) SetSwap(target, limit string, used, free int64) {
	b.T.Helper()
	b.Put(target, "memory.swap.max", limit)
	b.Put(target, "memory.swap.current", fmt.Sprint(used))
	b.Files[b.Root("proc/meminfo")] = fmt.Sprintf("MemTotal:        6084868 kB\nSwapTotal:       2097152 kB\nSwapFree:        %d kB\n", free>>10)
}
