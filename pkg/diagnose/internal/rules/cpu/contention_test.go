package cpu

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// wholeNode adds to a pod and its node what bears on the CPUs of a recording's
// other pods, for questions about neighbours.
func wholeNode(archive, namespace, name string) func(testing.TB) *bundletest.Bundle {
	cut := bundletest.Recorded(archive, namespace, name)
	whole := sync.OnceValues(func() (*bundletest.Bundle, error) {
		all, err := bundletest.ArchiveFiles(archive)
		if err != nil {
			return nil, err
		}
		b := &bundletest.Bundle{Files: map[string]string{}}
		b.Pods, err = bundletest.ItemsOf[corev1.Pod](all["cluster/pods.json"])
		if err != nil {
			return nil, err
		}
		b.Pods = slices.DeleteFunc(b.Pods, func(p corev1.Pod) bool { return p.Namespace == namespace && p.Name == name })
		for file, text := range all {
			if strings.HasPrefix(path.Base(file), "cpu") || path.Base(file) == "stat" {
				b.Files[file] = text
			}
		}
		return b, nil
	})
	return func(t testing.TB) *bundletest.Bundle {
		t.Helper()
		b := cut(t)
		others, err := whole()
		if err != nil {
			t.Fatal(err)
		}
		others = others.Clone()
		b.Pods = append(b.Pods, others.Pods...)
		maps.Copy(b.Files, others.Files)
		b.Events = nil
		return b
	}
}

// other is the pod of that name beside the one that is asked about.
func other(b *bundletest.Bundle, name string) *corev1.Pod {
	b.T.Helper()
	i := slices.IndexFunc(b.Pods, func(p corev1.Pod) bool { return p.Name == name })
	if i < 0 {
		b.T.Fatalf("no pod %q", name)
	}
	return &b.Pods[i]
}

// otherDir is the cgroup of another pod, or of its first container.
func otherDir(b *bundletest.Bundle, name, container string) string {
	b.T.Helper()
	p := other(b, name)
	dir, err := cgroup.PodPath(b.Driver, "", p.Status.QOSClass, cgroup.PodUID(p))
	if err != nil {
		b.T.Fatal(err)
	}
	if container == "" {
		return dir
	}
	return dir + "/" + b.ScopeName(cgroup.ContainerID(facts.StatusOf(p.Status.ContainerStatuses, container).ContainerID))
}

// write puts a file of any cgroup into every sample.
func write(b *bundletest.Bundle, dir, name, text string) {
	b.T.Helper()
	for _, k := range b.Samples() {
		b.Files[b.File(k, dir, name)] = text + "\n"
	}
}

// usesCPUs makes a cgroup use CPUs in the sample of 38.294 s.
func usesCPUs(b *bundletest.Bundle, cpus float64, dirs ...string) {
	b.T.Helper()
	for _, dir := range dirs {
		for k, usec := range map[int]int64{0: 1000, 1: 1000 + int64(cpus*38.294e6)} {
			file := b.File(k, dir, "cpu.stat")
			text, ok := b.Files[file]
			if !ok {
				b.T.Fatalf("no cpu.stat in %s", dir)
			}
			b.Files[file] = bundletest.WithKeys(b.T, text, map[string]int64{"usage_usec": usec})
		}
	}
}

// idle makes the CPUs of a node of 8 idle for a share of the sample; the others
// are busy all the time.
func idle(b *bundletest.Bundle, percent int, cpus ...int) {
	b.T.Helper()
	for k := range 2 {
		text := "cpu  0 0 0 0 0 0 0 0 0 0\n"
		for cpu := range 8 {
			busy := 1000 + 3800*k
			idle := 1000
			if slices.Contains(cpus, cpu) {
				busy = 1000 + 38*(100-percent)*k
				idle = 1000 + 38*percent*k
			}
			text += fmt.Sprintf("cpu%d %d 0 0 %d 0 0 0 0 0 0\n", cpu, busy, idle)
		}
		b.Files[fmt.Sprintf("nodes/%s/samples/%d/root/proc/stat", b.Node, k)] = text
	}
}

var (
	starvedPod = wholeNode("recordings/numa4-k61/bundle", "mill", "starved") // BestEffort, two busy threads on 0,4-5
	noLimitPod = wholeNode("recordings/numa4-k61/bundle", "mill", "nolimit") // Burstable 100m, one busy thread
	widePod    = wholeNode("recordings/numa4-k61/bundle", "mill", "wide")    // owns 2-3,6-7
)

// alone takes away what competes with the starved pod.
func alone(b *bundletest.Bundle) {
	usesCPUs(b, 0, "/system.slice", "/kubepods.slice/kubepods-burstable.slice", otherDir(b, "two-app", ""))
}

// evenly gives the starved pod and its only rival the same weight and use.
func evenly(b *bundletest.Bundle) {
	alone(b)
	usesCPUs(b, 1.4, "/system.slice")
	usesCPUs(b, 1.4, "/kubepods.slice", b.Dir(bundletest.QosGroup), b.Dir(bundletest.PodGroup), b.Dir("app"))
	write(b, "/system.slice", "cpu.weight", "235")
}

// besideDebugPod makes the container wait for a share of the sample, while a pod that is not listed uses some CPUs.
func besideDebugPod(cpus, waited float64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pods = []corev1.Pod{*b.Pod(), *other(b, "nolimit")}
		usesCPUs(b, 0.65, b.Dir(bundletest.PodGroup))
		usesCPUs(b, 2, otherDir(b, "nolimit", ""))
		usesCPUs(b, 2.65+cpus, "/kubepods.slice")
		b.SetCPUPressure("app", int64(waited*38.294e6))
	}
}

func contentionFamily() bundletest.Family {
	weight := "cpu-starved-by-weight@app "
	crowded := "cpu-shared-pool-crowded@app "
	return bundletest.Family{Name: "contention", Codes: []report.Code{report.CPUStarvedByWeight, report.CPUSharedPoolCrowded}, Cases: []bundletest.RuleCase{
		{Name: "BestEffort in a busy pool, exclusive CPUs idle", On: starvedPod, Want: []string{weight + "likely", crowded + "likely"},
			CauseConfidence: report.Likely, Edits: []string{"requests.cpu=1500m"},
			Has: details{Values: []string{"77.3%", "150m", "654m", "mill/nolimit", "mill/two-app", "0 4-5"}, Arithmetic: []string{"1 / 1 + 5 + 8 = 7.1%", "235 / 235 + 100 = 70.1%", "8 − 5 = 3"}}},
		{Name: "the exclusive CPUs are busy too", On: starvedPod, Edit: func(b *bundletest.Bundle) { idle(b, 0) }, Want: []string{weight + "proven"}},
		{Name: "the container's CPUs are not busy", On: starvedPod, Edit: func(b *bundletest.Bundle) { idle(b, 40, 0, 4, 5) }, Want: nil},
		{Name: "busy enough", On: starvedPod, Edit: func(b *bundletest.Bundle) { idle(b, 10, 0, 4, 5) }, Want: []string{weight + "proven"}},
		{Name: "9.9% of the time", On: starvedPod, Edit: func(b *bundletest.Bundle) { b.SetCPUPressure("app", 3_791_000) }, Want: nil},
		{Name: "10% of the time", On: starvedPod, Edit: func(b *bundletest.Bundle) { b.SetCPUPressure("app", 3_830_000) }, Want: []string{weight + "likely", crowded + "likely"}},
		{Name: "15% of the time", On: starvedPod, Edit: besideDebugPod(0, 0.15), Want: []string{weight + "likely", crowded + "likely"}},
		{Name: "15% of the time, behind a debug pod", On: starvedPod, Edit: besideDebugPod(0.1, 0.15), Want: nil},
		{Name: "longer than a debug pod explains", On: starvedPod, Edit: besideDebugPod(0.1, 0.3), Want: []string{weight + "likely", crowded + "likely"}},
		{Name: "a busy thread that gets its CPU", On: noLimitPod, Want: nil},
		{Name: "more than its weight is sure of was all it wanted", On: noLimitPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			usesCPUs(b, 0.02, "/system.slice", otherDir(b, "two-app", ""), "/kubepods.slice/kubepods-besteffort.slice")
			b.SetCPUPressure("app", 5_000_000)
		}, Want: nil},
		{Name: "alone on its CPUs", On: starvedPod, Edit: alone, Want: nil},
		{Name: "most of its CPUs, and only system services compete", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			evenly(b)
			idle(b, 0)
			usesCPUs(b, 1.8, "/kubepods.slice", b.Dir(bundletest.QosGroup), b.Dir(bundletest.PodGroup), b.Dir("app"))
			usesCPUs(b, 1.2, "/system.slice")
			b.SetCPUPressure("app", 13_000_000)
		}, Want: nil},

		{Name: "throttled by its own quota", On: wholeNode("recordings/numa4-k61/bundle", "mill", "throttled"), Want: nil},
		{Name: "throttled by the pod's quota", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "cpu.max", "60000 100000")
			b.CPU(bundletest.PodGroup, bundletest.CPUCounts{}, bundletest.Counts(380, 300, 20_000_000, 25_000_000))
		}, Want: nil},
		{Name: "cpu.stat.local moves", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			b.PutAt(0, "app", "cpu.stat.local", "throttled_usec 1000")
			b.PutAt(1, "app", "cpu.stat.local", "throttled_usec 9001000")
		}, Want: nil},
		{Name: "throttled a little, and waits for others", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Put("app", "cpu.max", "300000 100000")
			b.CPU("app", bundletest.CPUCounts{}, bundletest.Counts(380, 30, 2_000_000, 25_000_000))
			b.Put("app", "cpu.stat.local", "throttled_usec 1000")
			b.SetLocalThrottling("app", 2_000_000)
		}, Want: []string{weight + "proven"}, CauseConfidence: report.Proven, Edits: []string{"requests.cpu=1400m"}, Has: details{Values: []string{"5.2%", "+30"}}},
		{Name: "throttled longer than it waits for others", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Put("app", "cpu.max", "300000 100000")
			b.CPU("app", bundletest.CPUCounts{}, bundletest.Counts(380, 300, 20_000_000, 25_000_000))
			b.Put("app", "cpu.stat.local", "throttled_usec 1000")
			b.SetLocalThrottling("app", 20_000_000)
		}, Want: nil},
		{Name: "cpu.stat.local stands still", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Put("app", "cpu.stat.local", "throttled_usec 1000")
		}, Want: []string{weight + "proven"}},
		{Name: "a quota that does nothing", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Put("app", "cpu.max", "300000 100000")
			b.CPU("app", bundletest.CPUCounts{}, bundletest.Counts(380, 1, 1_000, 25_000_000))
		}, Want: []string{weight + "proven"}},
		{Name: "a quota whose counters went down", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "300000 100000")
			b.CPU("app", bundletest.Counts(400, 1, 1_000, 45_000_000), bundletest.Counts(-380, -1, -1_000, -25_000_000))
		}, Want: nil},
		{Name: "the pod's cgroup was not read", On: starvedPod, Edit: func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "cpu.max", "cpu.stat") }, Want: []string{weight + "likely", crowded + "likely"}},
		{Name: "the pod's cgroup was not read, and has no quota by the spec", On: noLimitPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.SetCPUPressure("app", 20_000_000)
			b.Drop(bundletest.PodGroup, "cpu.max", "cpu.stat")
		}, Want: []string{weight + "likely"}},
		{Name: "the pod's cgroup was not read, and has a quota by the spec", On: noLimitPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.SetCPUPressure("app", 20_000_000)
			b.Container("app").Resources.Limits = bundletest.Amounts("cpu", "2")
			b.Drop(bundletest.PodGroup, "cpu.max", "cpu.stat")
		}, Want: nil},
		{Name: "the pod's cgroup was not read, but cpu.stat.local", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Drop(bundletest.PodGroup, "cpu.max", "cpu.stat")
			b.Put("app", "cpu.stat.local", "throttled_usec 1000")
		}, Want: []string{weight + "proven"}},

		{Name: "no PSI", On: starvedPod, Edit: func(b *bundletest.Bundle) { b.Drop("app", "cpu.pressure") }, Want: nil},
		{Name: "PSI went down", On: starvedPod, Edit: func(b *bundletest.Bundle) { b.SetCPUPressure("app", -500) }, Want: nil},
		{Name: "a broken cpu.pressure", On: starvedPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.pressure", "some avg10=x") }, Want: nil},
		{Name: "no /proc/stat", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			for k := range 2 {
				delete(b.Files, fmt.Sprintf("nodes/numa4/samples/%d/root/proc/stat", k))
			}
		}, Want: []string{weight + "likely"}},
		{Name: "a sibling's use is not known", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			for k := range 2 {
				delete(b.Files, b.File(k, "/system.slice", "cpu.stat"))
			}
		}, Want: []string{weight + "likely"}, CauseConfidence: report.Likely, Edits: []string{"requests.cpu=1500m"},
			Has: details{Values: []string{"5%"}, Arithmetic: []string{"235 / 235 + 100 = 70.1%"}, Evidence: []string{"cpu0,4-5"}}},
		{Name: "a sibling's weight is not known", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			for k := range 2 {
				delete(b.Files, b.File(k, "/system.slice", "cpu.weight"))
			}
		}, Want: []string{weight + "likely"}, CauseConfidence: report.Likely, Edits: []string{"requests.cpu=1500m"}, HasNot: details{Values: []string{"system.slice"}}},
		{Name: "a bug report's files: its own counters and the weights", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			delete(b.Files, "gaps.json")
			maps.DeleteFunc(b.Files, func(file, _ string) bool {
				return strings.Contains(file, "/sys/fs/cgroup/") && !strings.Contains(file, b.Dir("app")) && path.Base(file) != "cpu.weight"
			})
		}, Want: []string{weight + "likely", crowded + "likely"}, CauseConfidence: report.Possible, Edits: []string{"requests.cpu=1500m"},
			Has: details{Arithmetic: []string{"1 / 1 + 5 + 8 + 8 = 4.5%"}}, Wording: bundletest.InSummary},
		{Name: "its own weight was not read", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Drop(bundletest.QosGroup, "cpu.weight")
		}, Want: []string{weight + "likely"}},
		{Name: "cpu.idle", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Put(bundletest.QosGroup, "cpu.idle", "1")
			b.Put(bundletest.QosGroup, "cpu.weight", "0")
		}, Want: []string{weight + "proven"}, CauseConfidence: report.Proven, Has: details{Parts: []string{"cpu.idle"}, Arithmetic: []string{"0 / 0 + 5 + 8 = 0%"}}},
		{Name: "a heavy neighbour on CPUs of its own does not count", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			usesCPUs(b, 4, otherDir(b, "wide", ""), otherDir(b, "wide", "app"))
		}, Want: []string{weight + "proven"}, CauseConfidence: report.Proven, Edits: []string{"requests.cpu=1500m"}, Has: details{Values: []string{"1 1 5 8", "5%"}},
			HasNot: details{Parts: []string{"mill/wide"}}},
		{Name: "a heavy neighbour on the same CPUs", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			usesCPUs(b, 1, otherDir(b, "huge", ""), otherDir(b, "huge", "app"))
			write(b, otherDir(b, "huge", ""), "cpu.weight", "157")
		}, Want: []string{weight + "proven"}, CauseConfidence: report.Proven, Edits: []string{"requests.cpu=1500m"}, Has: details{Values: []string{"1 1 5 157 8", "mill/huge"}}},
		{Name: "it fills its CPUs itself", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			usesCPUs(b, 2.8, "/kubepods.slice", b.Dir(bundletest.QosGroup), b.Dir(bundletest.PodGroup), b.Dir("app"))
		}, Want: nil},
		{Name: "owned CPUs with more threads than that", On: widePod, Edit: func(b *bundletest.Bundle) {
			b.SetCPUPressure("app", 30_000_000)
			usesCPUs(b, 3.9, b.Dir(bundletest.PodGroup), b.Dir("app"))
			idle(b, 0)
		}, Want: nil},
		{Name: "policy none", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			idle(b, 0)
			b.Put("app", "cpuset.cpus.effective", "0-7")
			b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"})
			b.ForgetKnown(b.Root("var/lib/kubelet/cpu_manager_state"))
		}, Want: []string{weight + "proven"}, CauseConfidence: report.Proven, Edits: []string{"requests.cpu=1500m"},
			Has: details{Values: []string{"8"}, Evidence: []string{"cpu0-7"}}, Wording: bundletest.InArithmetic},

		{Name: "one reading, long pressure", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.pressure", "some avg10=70.00 avg60=65.00 avg300=60.00 total=100\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0")
			b.OneReading()
		}, Want: []string{weight + "likely"}, CauseConfidence: report.Possible, Has: details{Values: []string{"65%"}}, Wording: bundletest.InSummary},
		{Name: "one reading, a short peak", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.pressure", "some avg10=70.00 avg60=65.00 avg300=6.00 total=100\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0")
			b.OneReading()
		}, Want: nil},
		{Name: "one reading of a throttled life", On: wholeNode("recordings/numa4-k61/bundle", "mill", "throttled"), Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.pressure", "some avg10=70.00 avg60=65.00 avg300=60.00 total=100\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0")
			b.OneReading()
		}, Want: nil},

		{Name: "equals on a pool that is too small", On: starvedPod, Edit: evenly, Want: []string{crowded + "proven"}, Has: details{Values: []string{"4189m 5", "1-3"}}},
		{Name: "equals, and no CPU idle", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			evenly(b)
			idle(b, 0)
		}, Want: []string{weight + "proven"}, CauseConfidence: report.Proven, Edits: []string{"requests.cpu=2200m"}, Has: details{Arithmetic: []string{"235 / 235 + 235 = 50%"}}},
		{Name: "it fills the pool, exclusive CPUs idle", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			alone(b)
			usesCPUs(b, 2.9, "/kubepods.slice", b.Dir(bundletest.QosGroup), b.Dir(bundletest.PodGroup), b.Dir("app"))
		}, Want: []string{crowded + "likely"}},
		{Name: "it has most of the pool and wants more than all of it", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			alone(b)
			usesCPUs(b, 2.5, "/kubepods.slice", b.Dir(bundletest.QosGroup), b.Dir(bundletest.PodGroup), b.Dir("app"))
		}, Want: []string{crowded + "likely"}},
		{Name: "requests beyond the pool", On: starvedPod, Edit: overbooked, Want: []string{crowded + "proven"},
			Has: details{Values: []string{"4 200m"}, Arithmetic: []string{"8 − 5 = 3", "= 4430m 3"}}},
		{Name: "requests of just the pool", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			other(b, "nolimit").Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = resource.MustParse("2570m")
			other(b, "nolimit").Status.ContainerStatuses[0].AllocatedResources = nil
			idle(b, 0)
		}, Want: []string{weight + "proven"}},
		{Name: "requests beyond the pool, nobody waits", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			overbooked(b)
			b.SetCPUPressure("app", 0)
		}, Want: nil},
		{Name: "requests beyond the pool, no PSI", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			overbooked(b)
			b.Drop("app", "cpu.pressure")
		}, Want: []string{crowded + "likely"}},
		{Name: "requests beyond the pool, no cgroup read", On: starvedPod, Edit: func(b *bundletest.Bundle) {
			overbooked(b)
			delete(b.Files, "gaps.json")
			maps.DeleteFunc(b.Files, func(file, _ string) bool { return strings.Contains(file, "/sys/fs/cgroup/") })
		}, Want: []string{crowded + "likely"}},
		{Name: "requests beyond the pool, throttled", On: wholeNode("recordings/numa4-k61/bundle", "mill", "throttled"), Edit: func(b *bundletest.Bundle) {
			overbooked(b)
			b.Drop("app", "cpu.pressure")
		}, Want: nil},
		{Name: "requests beyond the pool of others, owned CPUs", On: widePod, Edit: overbooked, Want: nil},
		{Name: "requests beyond the pool: the node", On: starvedPod, Node: true, Edit: overbooked, Want: []string{"cpu-shared-pool-crowded@ proven"},
			Has: details{Values: []string{"4430m"}}},
		{Name: "a pod-level request beyond the pool", On: starvedPod, Node: true, Edit: func(b *bundletest.Bundle) {
			other(b, "nolimit").Spec.Resources = &corev1.ResourceRequirements{Requests: bundletest.Amounts("cpu", "3")}
		}, Want: []string{"cpu-shared-pool-crowded@ proven"}, Has: details{Values: []string{"3", "3430m"}, Evidence: []string{"resources.requests.cpu"}}, Wording: bundletest.InEvidence},
		{Name: "requests within the pool: the node", On: starvedPod, Node: true, Want: nil},
		{Name: "requests of refused and finished pods do not count", On: starvedPod, Node: true, Edit: func(b *bundletest.Bundle) {
			other(b, "four").Spec.Containers[0].Resources.Requests = bundletest.Amounts("cpu", "64")
		}, Want: nil},
		{Name: "a corrupt checkpoint", On: starvedPod, Node: true, Edit: func(b *bundletest.Bundle) {
			overbooked(b)
			bundletest.SpoilChecksum(b, "cpu_manager_state")
		}, Want: nil},
		{Name: "absurd requests", On: starvedPod, Node: true, Edit: func(b *bundletest.Bundle) {
			for _, name := range []string{"nolimit", "huge", "child-oom"} {
				other(b, name).Spec.Containers[0].Resources.Requests = bundletest.Amounts("cpu", "9223372036854775807")
				other(b, name).Status.ContainerStatuses[0].AllocatedResources = nil
			}
		}, Want: []string{"cpu-shared-pool-crowded@ proven"}},
	}}
}

// overbooked makes a pod that shares the pool request more than that has.
func overbooked(b *bundletest.Bundle) {
	p := other(b, "nolimit")
	p.Spec.Containers[0].Resources.Requests = bundletest.Amounts("cpu", "4")
	p.Status.ContainerStatuses[0].AllocatedResources = bundletest.Amounts("cpu", "4")
}

// Whatever the tree holds, a pod's report comes out, and no group is its own
// rival.
func TestRivalsAreOthers(t *testing.T) {
	b := starvedPod(t)
	s := b.Open()
	pods, err := s.Pods()
	if err != nil {
		t.Fatal(err)
	}
	pod := podIn(s, b.Node, &pods[0])
	waiting := pod.Contended()
	if len(waiting) != 1 {
		t.Fatalf("%d containers wait", len(waiting))
	}
	for _, level := range waiting[0].rungs {
		for _, rival := range level.rivals {
			if rival.group.Path == level.level.Group.Path || path.Dir(rival.group.Path) != path.Dir(level.level.Group.Path) {
				t.Errorf("%s competes with %s", level.level.Group.Path, rival.group.Path)
			}
		}
	}
}
