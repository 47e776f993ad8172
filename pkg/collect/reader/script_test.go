package reader

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// shell is a shell with the tools that the script uses.
type shell struct {
	name string
	argv []string
	path string // $PATH
}

// tools are what the script uses, and fewest what it cannot do without.
var (
	tools  = []string{"awk", "cat", "date", "dmesg", "grep", "head", "sleep", "tail", "timeout", "tr", "xargs"}
	fewest = []string{"cat", "date", "sleep"}
)

// shells are those that this machine has. The tools of busybox and toybox are
// reached by links, as in their images.
func shells(t *testing.T) []shell {
	t.Helper()
	prerequisite.NodeTools(t)
	var found []shell
	for _, name := range []string{"dash", "bash", "mksh"} {
		if program, err := exec.LookPath(name); err == nil {
			found = append(found, shell{name, []string{program}, os.Getenv("PATH")})
		}
	}
	links := func(box string) string {
		dir := t.TempDir()
		for _, tool := range tools {
			if err := os.Symlink(box, filepath.Join(dir, tool)); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	if box, err := exec.LookPath("busybox"); err == nil {
		found = append(found, shell{"busybox", []string{box, "sh"}, links(box)})
	}
	if box, err := exec.LookPath("toybox"); err == nil && len(found) > 0 {
		found = append(found, shell{"toybox tools", found[0].argv, links(box)})
	}
	if len(found) > 0 {
		dir := t.TempDir()
		for _, tool := range fewest {
			program, err := exec.LookPath(tool)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.Symlink(program, filepath.Join(dir, tool)); err != nil {
				t.Fatal(err)
			}
		}
		found = append(found, shell{"without head and xargs", found[0].argv, dir})
	}
	if len(found) == 0 {
		prerequisite.Missing(t, "neither dash, bash, mksh nor busybox is here")
	}
	return found
}

// The other tests use the shells that they find, so this one says if that of the debug pod's image is not among them.
func TestShellOfTheDebugPodIsTested(t *testing.T) {
	prerequisite.NodeTools(t)
	prerequisite.Program(t, "busybox", "sh", "-c", ":")
}

// run gives what the script writes.
func (s shell) run(t *testing.T, o Options) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), s.argv[0], append(s.argv[1:], o.Command()[1:]...)...)
	cmd.Env = []string{"PATH=" + s.path}
	cmd.Stdin = strings.NewReader(o.Script())
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil || errs.Len() > 0 {
		t.Fatalf("%v: %s", err, errs.Bytes())
	}
	return out.Bytes()
}

func (s shell) read(t *testing.T, o Options) Reading {
	t.Helper()
	r, err := Read(bytes.NewReader(s.run(t, o)), o, atNoon)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// tree writes files below a folder.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func texts(files []File) map[string]string {
	m := map[string]string{}
	for _, f := range files {
		if f.Path != KernelLog { // this machine's
			m[f.Path] = string(f.Data)
		}
	}
	return m
}

const (
	group = "sys/fs/cgroup/kubepods.slice/kubepods-pod00000000_aaaa_bbbb_cccc_000000000001.slice/"
	own   = "sys/fs/cgroup/kubepods.slice/kubepods-pod00000000_aaaa_bbbb_cccc_000000000002.slice/"
)

// What is read, to the byte, and what is not.
func TestScript(t *testing.T) {
	const uptime = "100.25 700.00\n"
	counters := map[string]string{
		group + "cpu.stat":                                    "usage_usec 1\n",
		group + "cri.scope/memory.events":                     "oom 0\n가\n",
		group + "cri.scope/deep er/x\\x2dy/cpu.stat":          "no newline at the end",
		group + "cri.scope/memory.current":                    "",
		group + "cri.scope/memory.stat":                       "a separator \x1e inside\n\n\n",
		"sys/fs/cgroup/cpu.stat":                              "usage_usec 9\n",
		"sys/fs/cgroup/system.slice/cpu.stat":                 "usage_usec 2\n",
		"sys/fs/cgroup/system.slice/kubelet.service/cpu.stat": "usage_usec 3\n",
		"proc/uptime":                                         uptime,
		"proc/stat":                                           "cpu 1\n",
		"proc/pressure/cpu":                                   "some\n",
		group + "cpu.max":                                     "max 100000\n", // what a rate of throttling is compared with
		group + "dir/memory.stat":                             "anon 1\n",
	}
	states := map[string]string{
		"sys/fs/cgroup/cgroup.controllers": "cpu memory\n",
		group + "hugetlb.2MB.max":          "0\n",
	}
	once := map[string]string{
		"sys/devices/system/cpu/online":                          "0-1\n",
		"sys/devices/system/cpu/cpu1/topology/core_id":           "1\n",
		"sys/devices/system/cpu/cpu1/topology/core_cpus_list":    "0-1\n",
		"sys/devices/system/cpu/cpu1/cache/index3/size":          "16K\n",
		"sys/devices/system/node/node0/meminfo":                  "MemTotal\n",
		"sys/devices/system/node/node0/hugepages/h/nr_hugepages": "0\n",
		"sys/kernel/mm/transparent_hugepage/enabled":             "always\n",
		"proc/cmdline":                         "quiet\n",
		"proc/sys/kernel/pid_max":              "4194304\n",
		"proc/7/cgroup":                        "0::/../../kubepods-pod00000000_aaaa_bbbb_cccc_000000000001.slice/cri.scope\n",
		"proc/7/status":                        "Name:\tapp\n",
		"proc/8/cgroup":                        "0::/../../burstable/pod00000000-aaaa-bbbb-cccc-000000000003/1\n",
		"proc/8/oom_score_adj":                 "5\n",
		"var/lib/kubelet/cpu_manager_state":    `{"no newline":1}`,
		"var/lib/kubelet/memory_manager_state": "",
	}
	unread := map[string]string{
		own + "cpu.stat":               "own\n",
		"proc/9/cgroup":                "0::/../../kubepods-pod00000000_aaaa_bbbb_cccc_000000000002.slice/own.scope\n",
		"proc/9/status":                "own\n",
		"proc/1/cgroup":                "0::/../../../init.scope\n",
		"proc/1/status":                "Name:\tinit\n",
		"proc/7/cmdline":               "secret",
		"proc/7/environ":               "secret",
		group + "memory.reclaim":       "",
		group + "hugetlb.2MB.rsvd.max": "0\n",
		"sys/fs/cgroup/system.slice/other.service/cpu.stat": "",
		"sys/devices/system/cpu/cpu1/topology/ppin":         "1",
		"var/lib/kubelet/pki/kubelet.key":                   "secret",
		group + "new\nline/cpu.stat":                        "",
	}
	all := map[string]string{}
	for _, files := range []map[string]string{counters, states, once, unread} {
		maps.Copy(all, files)
	}
	root := tree(t, all)
	if err := os.MkdirAll(filepath.Join(root, group, "dir", "cpu.max"), 0o755); err != nil { // cannot be read
		t.Fatal(err)
	}
	last := maps.Clone(counters)
	maps.Copy(last, states)
	o := Options{Root: root, Scope: Whole, SkipPod: "00000000-aaaa-bbbb-cccc-000000000002", Mark: 0xbadcafe}
	for _, s := range shells(t) {
		t.Run(s.name, func(t *testing.T) {
			r := s.read(t, o)
			same(t, "once", texts(r.Once), once)
			if len(r.Samples) != 1 {
				t.Fatalf("%d samples", len(r.Samples))
			}
			same(t, "sample", texts(r.Samples[0].Files), last)
			if begin := r.Samples[0].Begin; begin.Uptime != 100250*time.Millisecond || time.Since(begin.Node).Abs() > time.Minute {
				t.Errorf("clock %+v", begin)
			}
			failed := slices.DeleteFunc(r.Failed, func(f Failure) bool { return f.Path == KernelLog })
			if s.path != os.Getenv("PATH") && len(failed) == 0 && strings.HasPrefix(s.name, "without") {
				return // it does not try
			}
			if len(failed) != 1 || failed[0].Path != group+"dir/cpu.max" || !strings.Contains(failed[0].Message, "directory") && failed[0].Message != "Input/output error" {
				t.Errorf("failed: %+v", failed)
			}
		})
	}
	o.Sample = time.Second
	begin := time.Now()
	r := shells(t)[0].read(t, o)
	if len(r.Samples) != 2 || time.Since(begin) < time.Second {
		t.Fatalf("%d samples after %s", len(r.Samples), time.Since(begin))
	}
	o.Sample, o.Within = time.Minute, time.Second
	if r := shells(t)[0].read(t, o); len(r.Samples) != 2 {
		t.Errorf("%d samples in a short time", len(r.Samples))
	}
	counters["sys/fs/cgroup/cgroup.controllers"] = "cpu memory\n" // of what is above all pods, all is read each time
	same(t, "first sample", texts(r.Samples[0].Files), counters)
	same(t, "last sample", texts(r.Samples[1].Files), last)
}

func same(t *testing.T, what string, got, want map[string]string) {
	t.Helper()
	for path, text := range want {
		if data, ok := got[path]; !ok || data != text {
			t.Errorf("%s: %s is %q, %v, want %q", what, path, data, ok, text)
		}
	}
	for path := range got {
		if _, ok := want[path]; !ok {
			t.Errorf("%s: %s was read", what, path)
		}
	}
}

// What tables show is read each time that it is asked for, of the pods that were
// named; the end of the input is the end.
func TestScriptTable(t *testing.T) {
	const uptime, other = "100.25 700.00\n", "sys/fs/cgroup/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-podffffffff_aaaa_bbbb_cccc_00000000000%d.slice/"
	above := map[string]string{
		"sys/fs/cgroup/cgroup.controllers":                               "cpu memory\n",
		"sys/fs/cgroup/cpu.stat":                                         "usage_usec 9\n",
		"sys/fs/cgroup/kubepods.slice/memory.events":                     "oom 0\n",
		"sys/fs/cgroup/kubepods.slice/kubepods-besteffort.slice/cpu.max": "max 100000\n",
		"proc/meminfo":                      "MemTotal: 1 kB\n",
		"proc/stat":                         "cpu 1\n",
		"proc/pressure/io":                  "some\n",
		"sys/devices/system/cpu/online":     "0-1\n",
		"var/lib/kubelet/cpu_manager_state": "{}",
	}
	wanted := map[string]string{
		group + "cpu.max":                   "max 100000\n",
		group + "cri.scope/cpu.stat":        "usage_usec 1\n",
		group + "cri.scope/cpu.stat.local":  "throttled_usec 1\n",
		group + "cri.scope/memory.max":      "max\n",
		group + "cri.scope/memory.pressure": "some\n",
	}
	shows := map[string]string{fmt.Sprintf(other, 3) + "cpu.max": "max 100000\n", fmt.Sprintf(other, 4) + "cpu.max": "max 100000\n"}
	unread := map[string]string{
		"proc/uptime":                      uptime,
		"proc/7/cgroup":                    "0::/\n",
		"proc/cmdline":                     "quiet\n",
		own + "cpu.max":                    "max 100000\n",
		group + "cri.scope/memory.high":    "max\n",
		fmt.Sprintf(other, 3) + "cpu.stat": "usage_usec 1\n",
	}
	all := map[string]string{}
	for _, files := range []map[string]string{above, wanted, shows, unread} {
		maps.Copy(all, files)
	}
	root := tree(t, all)
	o := Options{Root: root, SkipPod: "00000000-aaaa-bbbb-cccc-000000000002", Scope: Table}
	for _, s := range shells(t) {
		t.Run(s.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), s.argv[0], append(s.argv[1:], o.Command()[1:]...)...)
			cmd.Env = []string{"PATH=" + s.path}
			in, err := cmd.StdinPipe()
			if err != nil {
				t.Fatal(err)
			}
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			if _, err := io.WriteString(in, o.Script()); err != nil {
				t.Fatal(err)
			}
			samples, err := NewSamples(out, in, o, atNoon)
			if err != nil {
				t.Fatal(err)
			}
			for n, pods := range [][]string{{"00000000-aaaa-bbbb-cccc-000000000001", "x; exit\n", o.SkipPod}, nil, {"00000000-aaaa-bbbb-cccc-000000000001"}} {
				r, err := samples.Next(pods)
				if err != nil || len(r.Failed) > 0 || !r.Samples[0].Whole || r.Samples[0].End.Uptime != 100250*time.Millisecond {
					t.Fatalf("sample %d: %+v, %v", n, r, err)
				}
				want := maps.Clone(above)
				maps.Copy(want, shows)
				want[group+"cpu.max"] = wanted[group+"cpu.max"]
				if len(pods) > 0 {
					maps.Copy(want, wanted)
				}
				same(t, fmt.Sprint("sample ", n), texts(r.Samples[0].Files), want)
			}
			in.Close()
			if rest, err := io.ReadAll(out); err != nil || string(rest) != "==> "+o.mark()+"end <==\n" {
				t.Errorf("%q, %v", rest, err)
			}
			if err := cmd.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Who may make cgroups in a pod gives them any name. One that no bundle can hold is
// left out, and a link that leads back is not followed; the rest is read.
func TestScriptHostileNames(t *testing.T) {
	const pods = "sys/fs/cgroup/kubepods.slice/"
	want := map[string]string{
		"sys/fs/cgroup/cgroup.controllers": "cpu\n", pods + "z/cpu.stat": "z\n", pods + "-rf * $(exit)/cpu.stat": "==> /x <==\n",
		pods + `it's "quoted" \x2d %s [a] ${x}/cpu.stat`: "x",
	}
	root := tree(t, want)
	for _, name := range []string{"a\tb", "a\x1b[31m", "a\xff", "a\nF 5 x", "a\x1eb"} {
		path := filepath.Join(root, pods, name)
		if err := errors.Join(os.Mkdir(path, 0o755), os.WriteFile(filepath.Join(path, "cpu.stat"), []byte("a\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(".", filepath.Join(root, pods, "loop")); err != nil {
		t.Fatal(err)
	}
	for _, s := range shells(t) {
		got := texts(s.read(t, Options{Root: root, Scope: Whole}).Samples[0].Files)
		if !maps.Equal(got, want) {
			t.Errorf("%s: %q", s.name, got)
		}
	}
}

// Who has no time for all has what was asked for, before all that others may have many of.
// A file without end does not keep the rest away.
func TestScriptOrder(t *testing.T) {
	files := map[string]string{
		"sys/fs/cgroup/cgroup.controllers": "cpu\n", "sys/devices/system/cpu/online": "0\n", "proc/7/status": "x", "proc/7/cgroup": "0::/kubepods/x\n",
		group + "cri.scope/cpu.stat": "a\n", group + "cri.scope/memory.stat": "a\n",
	}
	for i := range 300 {
		files[fmt.Sprintf("sys/fs/cgroup/kubepods.slice/%03d/cpu.stat", i)] = "b\n"
	}
	root := tree(t, files)
	if err := os.Truncate(filepath.Join(root, group, "cri.scope/memory.stat"), 3*maxFileBytes); err != nil {
		t.Fatal(err)
	}
	o := Options{Root: root, Scope: Pods, Pods: []string{"00000000-aaaa-bbbb-cccc-000000000001"}}
	for _, s := range shells(t) {
		out := s.run(t, o)
		last := -1
		for _, part := range []string{"/cpu/online <==", "==> " + o.mark() + "kernel.log", group + "cri.scope/cpu.stat <==", "/000/cpu.stat <==", "/299/cpu.stat <==", "/proc/7/status <=="} {
			at := bytes.Index(out, []byte(part))
			if at <= last {
				t.Errorf("%s: %s is out of order", s.name, part)
			}
			last = at
		}
		r, err := Read(bytes.NewReader(out), o, atNoon)
		failed := slices.DeleteFunc(r.Failed, func(f Failure) bool { return f.Path == KernelLog })
		if err != nil || len(failed) != 1 || !failed[0].TooLarge || failed[0].Path != group+"cri.scope/memory.stat" || len(r.Samples[0].Files) != 302 {
			t.Errorf("%s: %v, %v, %d files", s.name, err, failed, len(r.Samples[0].Files))
		}
		// All that is lost with the connection is what would have come after.
		r, err = Read(bytes.NewReader(out[:bytes.Index(out, []byte("/000/cpu.stat"))]), o, atNoon)
		if !errors.Is(err, ErrEnd) || !r.OnceWhole || len(r.Samples) != 1 || len(r.Samples[0].Files) != 2 || r.Samples[0].End.Received.IsZero() {
			t.Errorf("%s: cut: %v, %+v", s.name, err, r.Samples)
		}
	}
}

// A container reads its own cgroup: what is mounted if it has a cgroup namespace,
// else the one it is in.
func TestScriptInContainer(t *testing.T) {
	for own, folder := range map[string]string{"0::/\n": "sys/fs/cgroup/", "0::/kubepods/pod1/c\n": "sys/fs/cgroup/kubepods/pod1/c/"} {
		root := tree(t, map[string]string{
			"proc/self/cgroup": own, "proc/uptime": "1.5 1\n", "proc/meminfo": "x", "proc/7/status": "x",
			folder + "cgroup.controllers": "cpu\n", folder + "cpu.max": "max 100000\n", folder + "a/cpu.stat": "usage_usec 1\n",
		})
		for _, s := range shells(t) {
			r := s.read(t, Options{Root: root, Scope: Container})
			same(t, "once", texts(r.Once), map[string]string{"proc/self/cgroup": own})
			same(t, "sample", texts(r.Samples[0].Files), map[string]string{
				folder + "cgroup.controllers": "cpu\n", folder + "cpu.max": "max 100000\n", folder + "a/cpu.stat": "usage_usec 1\n",
			})
		}
	}
}

// TestScriptOnRecording: of a recorded node it reads what was recorded, and
// starts a handful of processes for that.
func TestScriptOnRecording(t *testing.T) {
	snap, err := demo.Open(demo.Default)
	if err != nil {
		t.Fatal(err)
	}
	node := snap.Node(demo.Default).Files()
	root := t.TempDir()
	recorded := map[string]bool{}
	err = fs.WalkDir(node, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(node, path)
		if err != nil {
			return err
		}
		recorded[path] = true
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, path)), 0o755); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(root, path), data, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
	s := shells(t)[0]
	counting := t.TempDir()
	for _, tool := range tools {
		program, err := exec.LookPath(tool)
		if err != nil {
			continue
		}
		script := fmt.Sprintf("#!/bin/sh\necho >>%s/calls\nexec %s \"$@\"\n", counting, program)
		if err := os.WriteFile(filepath.Join(counting, tool), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s.path = counting
	r := s.read(t, Options{Root: root, Scope: Whole})
	got := texts(append(r.Once, r.Samples[0].Files...))
	var missed []string
	for path := range recorded {
		if _, ok := got[path]; !ok && !slices.Contains(notRead, filepath.Base(path)) && !strings.HasSuffix(path, "_map") && !strings.HasSuffix(path, "_cpus") {
			missed = append(missed, path)
		}
		if data, err := fs.ReadFile(node, path); got[path] != "" && (err != nil || got[path] != string(data)) {
			t.Errorf("%s differs from what was recorded", path)
		}
	}
	slices.Sort(missed)
	if len(missed) > 0 || len(got) < 1000 {
		t.Errorf("of %d read %d, without %d: %v", len(recorded), len(got), len(missed), missed[:min(len(missed), 40)])
	}
	calls, err := os.ReadFile(filepath.Join(counting, "calls"))
	if n := len(calls); err != nil || n > len(got)/200+30 {
		t.Errorf("%d processes for %d files, %v", n, len(got), err)
	}
}

// notRead are recorded files that no finding needs.
var notRead = []string{
	"cgroup.procs", "cgroup.threads", "mounts", "modalias", "crash_hotplug", "cpumap", "thread_siblings", "core_siblings", "zoneinfo",
	"actuated_pods_state", "allocated_pods_state", "dra_manager_state", "ignored", "delayed", "failed", "recovered", "total",
}
