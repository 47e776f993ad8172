//go:build unix

package growth

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// largeNode writes the bundle of a node with 8 NUMA nodes, 256 CPUs and 250 pods. The 40 oldest pods have 4 exclusive CPUs each, where
// single-numa-node puts them.
func largeNode(t testing.TB) string {
	t.Helper()
	const (
		pods   = 250
		pinned = 40
		shared = "0-1,30-31,164-255"
	)
	b := largeBundle{t, t.TempDir()}
	b.write("bundle.json", `{"formatVersion":1,"capturedAt":"2026-11-30T10:00:00Z"}`)
	b.write("cluster/events.json", `{"apiVersion":"v1","kind":"EventList","items":[]}`)
	b.write("cluster/nodes.json", `{"apiVersion":"v1","kind":"NodeList","items":[{"metadata":{"name":"large"},"status":{
		"nodeInfo":{"kubeletVersion":"v1.37.2"},"conditions":[{"type":"Ready","status":"True"}],
		"capacity":{"cpu":"256","memory":"1Ti","pods":"300"},"allocatable":{"cpu":"254","memory":"1Ti","pods":"300"}}}]}`)
	b.write("nodes/large/configz.json", `{"kubeletconfig":{"cgroupDriver":"cgroupfs","cpuManagerPolicy":"static","reservedSystemCPUs":"0-1",
		"memoryManagerPolicy":"None","topologyManagerPolicy":"single-numa-node","topologyManagerScope":"container"}}`)
	table := "# CPU,Core,Socket,Node"
	for cpu := range 256 {
		table += fmt.Sprintf("\n%d,%d,%d,%d", cpu, cpu/2, cpu/128, cpu/32)
	}
	b.write("nodes/large/lscpu.txt", table)
	b.write("nodes/large/root/sys/fs/cgroup/cgroup.controllers", "cpuset cpu memory pids")
	b.cgroup("system.slice", "0-255", "max", 100, 4)
	b.cgroup("kubepods", "0-255", fmt.Sprint(int64(1)<<40), 9921, pods)
	b.cgroup("kubepods/burstable", "0-255", "max", 821, pods-pinned)

	var items, entries []string
	for i := range pods {
		pod := largePod{name: fmt.Sprintf("web-%d", i), class: "Burstable", parent: "kubepods/burstable", cpus: shared, weight: 4,
			resources: `{"requests":{"cpu":"100m","memory":"256Mi"},"limits":{"memory":"1Gi"}}`}
		uid := fmt.Sprintf("00000000-0000-4000-8000-%012d", i)
		if i < pinned {
			first := 2 + 4*i
			if first >= 30 { // the last core of NUMA node 0 is too small
				first += 2
			}
			pod = largePod{name: fmt.Sprintf("pinned-%d", i), class: "Guaranteed", parent: "kubepods", cpus: fmt.Sprintf("%d-%d", first, first+3), weight: 157,
				resources: `{"requests":{"cpu":"4","memory":"1Gi"},"limits":{"cpu":"4","memory":"1Gi"}}`}
			entries = append(entries, fmt.Sprintf(`%q:{"app":%q}`, uid, pod.cpus))
		}
		id := fmt.Sprintf("%064x", i+1)
		started := time.Date(2026, 11, 30, 8, 0, i, 0, time.UTC).Format(time.RFC3339)
		items = append(items, fmt.Sprintf(`{"metadata":{"namespace":"shop","name":%q,"uid":%q,"creationTimestamp":%q},
			"spec":{"nodeName":"large","containers":[{"name":"app","image":"app","resources":%s}]},
			"status":{"phase":"Running","qosClass":%q,"conditions":[{"type":"Ready","status":"True"}],
			"containerStatuses":[{"name":"app","ready":true,"containerID":"containerd://%s","state":{"running":{"startedAt":%[3]q}}}],"startTime":%[3]q}}`,
			pod.name, uid, started, pod.resources, pod.class, id))
		b.cgroup(pod.parent+"/pod"+uid, "0-255", fmt.Sprint(1<<30), pod.weight, 1)
		b.cgroup(pod.parent+"/pod"+uid+"/"+id, pod.cpus, fmt.Sprint(1<<30), pod.weight, 1)
	}
	b.write(fmt.Sprintf("nodes/large/root/sys/fs/cgroup/kubepods/burstable/pod00000000-0000-4000-8000-%012d/memory.events", pods-1), "max 9\noom 1\noom_kill 1")
	b.write("cluster/pods.json", `{"apiVersion":"v1","kind":"PodList","items":[`+strings.Join(items, ",")+"]}")
	b.write("nodes/large/root/var/lib/kubelet/cpu_manager_state", fmt.Sprintf(`{"policyName":"static","defaultCpuSet":%q,"entries":{%s}}`, shared, strings.Join(entries, ",")))
	return b.directory
}

type largePod struct {
	name, class, parent, cpus, resources string
	weight                               int
}

type largeBundle struct {
	t         testing.TB
	directory string
}

func (b largeBundle) write(name, content string) {
	file := filepath.Join(b.directory, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content+"\n"), 0o600)); err != nil {
		b.t.Fatal(err)
	}
}

// cgroup writes the files of a cgroup that uses as much as the given number of pods.
func (b largeBundle) cgroup(path, cpus, memoryMax string, weight int, pods int64) {
	used := pods * (200 << 20)
	for name, content := range map[string]string{
		"cpu.max":               "max 100000",
		"cpu.weight":            fmt.Sprint(weight),
		"cpu.stat":              fmt.Sprintf("usage_usec %d\nnr_periods 0\nnr_throttled 0\nthrottled_usec 0", pods*600e6),
		"cpuset.cpus.effective": cpus,
		"memory.max":            memoryMax,
		"memory.current":        fmt.Sprint(used),
		"memory.stat":           fmt.Sprintf("anon %d\nfile 0\nshmem 0\nkernel 0\ninactive_file 0\nactive_file 0", used),
		"memory.events":         "low 0\nhigh 0\nmax 0\noom 0\noom_kill 0",
	} {
		b.write("nodes/large/root/sys/fs/cgroup/"+path+"/"+name, content)
	}
}
