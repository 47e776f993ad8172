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

// Dir is the cgroup path of a container, or of one of the groups above.
func (b *Bundle) Dir(who string) string {
	qos := b.Pod().Status.QOSClass
	pod, err := cgroup.PodPath(b.Driver, "", qos, cgroup.PodUID(b.Pod()))
	if err != nil {
		b.T.Fatal(err)
	}
	switch {
	case who == PodGroup:
		return pod
	case who == QosGroup, who == KubepodsGroup && qos == corev1.PodQOSGuaranteed: // Guaranteed pods have no QoS cgroup
		return path.Dir(pod)
	case who == KubepodsGroup:
		return path.Dir(path.Dir(pod))
	}
	return pod + "/" + b.ScopeName(cgroup.ContainerID(b.Status(who).ContainerID))
}

func (b *Bundle) ScopeName(id string) string {
	if b.Driver == cgroup.Cgroupfs {
		return id
	}
	return "cri-containerd-" + id + ".scope"
}

// Samples are the indexes of the samples that the bundle has.
func (b *Bundle) Samples() []int {
	var out []int
	for k := range 3 {
		if _, ok := b.Files[fmt.Sprintf("nodes/%s/samples/%d/at.json", b.Node, k)]; ok {
			out = append(out, k)
		}
	}
	return out
}

// File is where a cgroup file of sample k stands in the bundle.
func (b *Bundle) File(k int, dir, name string) string {
	return fmt.Sprintf("nodes/%s/samples/%d/root/sys/fs/cgroup%s", b.Node, k, path.Join(dir, name))
}

// Root is where a file that was read once stands in the bundle.
func (b *Bundle) Root(file string) string { return "nodes/" + b.Node + "/root/" + file }

// Put writes a cgroup file in every sample.
func (b *Bundle) Put(who, name, text string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		b.PutAt(k, who, name, text)
	}
}

func (b *Bundle) PutAt(k int, who, name, text string) {
	b.T.Helper()
	b.Files[b.File(k, b.Dir(who), name)] = text + "\n"
}

// Get is what a cgroup file of sample k holds.
func (b *Bundle) Get(k int, who, name string) string {
	b.T.Helper()
	text, ok := b.Files[b.File(k, b.Dir(who), name)]
	if !ok {
		b.T.Fatalf("no %s of %s in sample %d", name, who, k)
	}
	return text
}

// Drop takes cgroup files out of every sample.
func (b *Bundle) Drop(who string, names ...string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		for _, name := range names {
			b.Get(k, who, name)
			delete(b.Files, b.File(k, b.Dir(who), name))
		}
	}
}

// Set gives keys of a flat-keyed file other values in every sample.
func (b *Bundle) Set(who, name string, values map[string]int64) {
	b.T.Helper()
	for _, k := range b.Samples() {
		b.SetAt(k, who, name, values)
	}
}

func (b *Bundle) SetAt(k int, who, name string, values map[string]int64) {
	b.T.Helper()
	b.Files[b.File(k, b.Dir(who), name)] = WithKeys(b.T, b.Get(k, who, name), values)
}

// WithKeys changes values of a flat-keyed text, which has to have the keys.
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

// CPUCounts are what of cpu.stat the rules of throttling go by.
type CPUCounts struct{ Periods, Throttled, ThrottledUsec, UsageUsec int64 }

func (c CPUCounts) Keys() map[string]int64 {
	return map[string]int64{"nr_periods": c.Periods, "nr_throttled": c.Throttled, "throttled_usec": c.ThrottledUsec, "usage_usec": c.UsageUsec}
}

// Counts are those in the order of cpu.stat's growth: periods, throttled ones, µs of throttling, µs used.
func Counts(periods, throttled, throttledUsec, usageUsec int64) CPUCounts {
	return CPUCounts{periods, throttled, throttledUsec, usageUsec}
}

// CPU makes a group's cpu.stat start at from and grow by by between the samples.
func (b *Bundle) CPU(who string, from, by CPUCounts) {
	b.T.Helper()
	b.SetAt(0, who, "cpu.stat", from.Keys())
	b.SetAt(1, who, "cpu.stat", CPUCounts{from.Periods + by.Periods, from.Throttled + by.Throttled, from.ThrottledUsec + by.ThrottledUsec, from.UsageUsec + by.UsageUsec}.Keys())
}

// Inherits makes cpu.stat.local of a group grow by usec between the samples.
func (b *Bundle) Inherits(who string, usec int64) {
	b.T.Helper()
	b.SetAt(0, who, "cpu.stat.local", map[string]int64{"throttled_usec": 1000})
	b.SetAt(1, who, "cpu.stat.local", map[string]int64{"throttled_usec": 1000 + usec})
}

// Waits makes cpu.pressure of a group grow by usec between the samples.
func (b *Bundle) Waits(who string, usec int64) {
	b.T.Helper()
	line := "some avg10=0.00 avg60=0.00 avg300=0.00 total=%[1]d\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=%[1]d"
	b.PutAt(0, who, "cpu.pressure", fmt.Sprintf(line, 1000))
	b.PutAt(1, who, "cpu.pressure", fmt.Sprintf(line, 1000+usec))
}

// MemEvents counts memory events of a group, in memory.events and in
// memory.events.local.
func (b *Bundle) MemEvents(who string, tree, local map[string]int64) {
	b.T.Helper()
	zero := map[string]int64{"low": 0, "high": 0, "max": 0, "oom": 0, "oom_kill": 0, "oom_group_kill": 0}
	for name, values := range map[string]map[string]int64{"memory.events": tree, "memory.events.local": local} {
		b.Set(who, name, zero)
		b.Set(who, name, values)
	}
}

// Stand puts a container's cgroup back that was gone when the node was read: a
// copy of another one's files.
func (b *Bundle) Stand(name, like string) {
	b.T.Helper()
	from := b.Dir(like) + "/"
	to := b.Dir(name) + "/"
	for file, text := range maps.Clone(b.Files) {
		if strings.Contains(file, from) {
			b.Files[strings.Replace(file, from, to, 1)] = text
		}
	}
}

// Nested makes a group below a container's.
func (b *Bundle) Nested(container, name string, files map[string]string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		for file, text := range files {
			b.Files[b.File(k, b.Dir(container)+"/"+name, file)] = text
		}
	}
}

// Forget takes away everything below one of the bundle's folders, and says
// nothing of why it is gone.
func (b *Bundle) Forget(prefix string) {
	delete(b.Files, "gaps.json")
	maps.DeleteFunc(b.Files, func(file, _ string) bool { return file == prefix || strings.HasPrefix(file, prefix+"/") })
}

// ForgetTree takes away the cgroups.
func (b *Bundle) ForgetTree() {
	for _, k := range b.Samples() {
		b.Forget(fmt.Sprintf("nodes/%s/samples/%d/root", b.Node, k))
	}
}

// OnlyScope leaves of the cgroups what a person sees who runs cat inside the
// container.
func (b *Bundle) OnlyScope(container string) {
	delete(b.Files, "gaps.json")
	scope := b.Dir(container) + "/"
	maps.DeleteFunc(b.Files, func(file, _ string) bool {
		return strings.Contains(file, "/sys/fs/cgroup/") && !strings.Contains(file, scope)
	})
}

// OneReading leaves the last sample only.
func (b *Bundle) OneReading() { b.ForgetKnown(fmt.Sprintf("nodes/%s/samples/0", b.Node)) }

// ForgetKnown takes away what then is known not to have been there.
func (b *Bundle) ForgetKnown(prefix string) {
	gaps, ok := b.Files["gaps.json"]
	b.Forget(prefix)
	if ok {
		b.Files["gaps.json"] = gaps
	}
}

// Swaps gives a container of the bundle swap, of a node that has free of 2Gi.
func (b *Bundle) Swaps(who, limit string, used, free int64) {
	b.T.Helper()
	b.Put(who, "memory.swap.max", limit)
	b.Put(who, "memory.swap.current", fmt.Sprint(used))
	b.Files[b.Root("proc/meminfo")] = fmt.Sprintf("MemTotal:        6084868 kB\nSwapTotal:       2097152 kB\nSwapFree:        %d kB\n", free>>10)
}
