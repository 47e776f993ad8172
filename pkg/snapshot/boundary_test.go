package snapshot

import (
	"fmt"
	"io"
	"io/fs"
	"strings"
	"testing"
)

func TestDamagedKernelFiles(t *testing.T) {
	const group = "sys/fs/cgroup/pod/"
	for name, c := range map[string]struct {
		file, content, sibling string
		damaged                bool
	}{
		"whole":                  {group + "cpu.max", "5000 100000\n", "1\n", false},
		"cut":                    {group + "cpu.max", "5000 1000", "1\n", true},
		"cut and alone":          {"sys/devices/system/cpu/online", "0-1", "", true},
		"all newlines stripped":  {group + "cpu.max", "5000 100000", "1", false},
		"empty":                  {group + "cpuset.cpus", "", "1\n", false},
		"a NUL at the end":       {"sys/devices/system/node/online", "0\n\x00", "1\n", false},
		"pages":                  {group + "memory.max", "134217728\n", "1\n", false},
		"no whole pages":         {group + "memory.max", "13421\n", "1\n", true},
		"copied from a manifest": {group + "memory.max", "500000000\n", "1\n", false},
		"a command line":         {"proc/7/cmdline", "java\x00", "1\n", false},
		"a checkpoint":           {"var/lib/kubelet/cpu_manager_state", "{}", "1\n", false},
	} {
		const root = "nodes/n/samples/0/root/"
		folder := c.file[:strings.LastIndex(c.file, "/")]
		n := bundleOf(t, map[string]string{root + c.file: c.content, root + folder + "/other": c.sibling}).Node("n")
		for _, files := range []fs.FS{n.Files(), n.Samples()[0].Files} {
			data, err := fs.ReadFile(files, c.file)
			if (c.damaged && Reason(err) != ReasonUnreadable) || (!c.damaged && (err != nil || string(data) != c.content)) {
				t.Errorf("%s: %q, %v", name, data, err)
			}
		}
	}
}

func TestLogsAreCheckedAndMasked(t *testing.T) {
	for content, want := range map[string]string{
		"": "", "\n": "", "\xff\xfe": "", "-- No entries --\n": "",
		"dmesg: read kernel buffer failed: Operation not permitted\n": "",
		"[1.0] up\n":                 "[1.0] up\n",
		"[1.0] DB_PASS=hush\r\nlast": "[1.0] DB_PASS=xxxxx\r\nlast",
	} {
		n := bundleOf(t, map[string]string{"nodes/n/kernel.log": content}).Node("n")
		whole, errWhole := n.File("kernel.log")
		log, err := n.Log("kernel.log")
		if want == "" {
			if Reason(err) != ReasonUnreadable || Reason(errWhole) != ReasonUnreadable {
				t.Errorf("%q: %v, %v", content, err, errWhole)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if streamed, err := io.ReadAll(log); err != nil || string(streamed) != want || string(whole) != want {
			t.Errorf("%q: %q, %q, %v", content, whole, streamed, err)
		}
	}
}

func TestLscpuAgainstTheNode(t *testing.T) {
	for _, c := range []struct {
		cpus, ready string
		damaged     bool
	}{{"2", "True", false}, {"3", "True", true}, {"3", "Unknown", false}} {
		n := bundleOf(t, map[string]string{
			"nodes/n/lscpu.txt": "# CPU,Core,Socket,Node\n0,0,0,0\n1,1,0,0\n",
			"cluster/nodes.json": fmt.Sprintf(`{"items":[{"metadata":{"name":"n"},"status":{"capacity":{"cpu":%q},"conditions":[{"type":"Ready","status":%q}]}}]}`,
				c.cpus, c.ready),
		}).Node("n")
		_, err := n.File("lscpu.txt")
		_, errFolder := fs.ReadDir(n.Files(), cpuFolder)
		if (err != nil) != c.damaged || strings.Contains(errFolder.Error(), "lists 2 CPUs, but the Node has 3") != c.damaged {
			t.Errorf("%+v: %v; %v", c, err, errFolder)
		}
	}
}

func TestNamesThatAreFlags(t *testing.T) {
	s := bundleOf(t, map[string]string{
		"cluster/pods.json":                   `{"items":[{"metadata":{"name":"--all"}},{"metadata":{"name":"web"}}]}`,
		"cluster/nodepools.karpenter.sh.json": `{"items":[{"metadata":{"name":"--all"}}]}`,
		"nodes/--all/kernel.log":              "[1.0] up\n",
	})
	if pods, err := s.Pods(); err != nil || len(pods) != 1 || pods[0].Name != "web" || s.Partial("cluster/pods.json") == nil {
		t.Errorf("pods %v, %v", pods, err)
	}
	if _, err := s.CustomList("nodepools.karpenter.sh"); err == nil || len(s.NodeNames()) > 0 {
		t.Errorf("NodePools: %v; nodes %v", err, s.NodeNames())
	}
}

func TestCoverageOfSavedLists(t *testing.T) {
	const (
		web   = `{"kind":"Pod","metadata":{"namespace":"shop","name":"web"},"spec":{"nodeName":"n"}}`
		proxy = `{"kind":"Pod","metadata":{"namespace":"kube-system","name":"proxy-1","ownerReferences":[{"kind":"DaemonSet","name":"proxy","controller":true}]},"spec":{"nodeName":"n"}}`
		set   = `{"kind":"DaemonSet","metadata":{"namespace":"kube-system","name":"proxy"},"status":{"currentNumberScheduled":%d}}`
	)
	for name, c := range map[string]struct {
		text          string
		cluster, node bool
	}{
		"one namespace":              {web, false, false},
		"kube-system alone":          {proxy + fmt.Sprintf(set, 1), false, false},
		"a pod of kube-system":       {web + proxy, false, true},
		"a DaemonSet lacks a pod":    {web + proxy + fmt.Sprintf(set, 2), false, true},
		"all pods of the DaemonSets": {web + proxy + fmt.Sprintf(set, 1), true, true},
	} {
		s, err := Read(strings.NewReader(c.text), "saved.json")
		if err != nil {
			t.Fatal(err)
		}
		cluster := s.Partial("cluster/pods.json")
		node := s.Partial("nodes/n/pods.json")
		if (cluster == nil) != c.cluster || (node == nil) != c.node {
			t.Errorf("%s: cluster %v, node %v", name, cluster, node)
		}
	}
}
