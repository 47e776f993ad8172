// Command benchreader times the reader of a node's files on nodes of many pods, made
// from an embedded recording, under the CPU limit of the pod that it runs in.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/demo"
)

// quota is the part of a CPU that the node pod may use.
const quota = 0.2

// bounds are the longest that a reading may take, by the pods of the node.
var bounds = []struct {
	pods  int
	scope map[reader.Scope]time.Duration
}{
	{19, map[reader.Scope]time.Duration{reader.Pods: 5 * time.Second, reader.Node: 10 * time.Second}},
	{110, map[reader.Scope]time.Duration{reader.Pods: 5 * time.Second, reader.Node: 10 * time.Second}},
	{250, map[reader.Scope]time.Duration{reader.Pods: 10 * time.Second, reader.Node: 20 * time.Second}},
}

func main() {
	runs := flag.Int("runs", 3, "readings of each node, of which the fastest counts")
	flag.Parse()
	if err := run(*runs); err != nil {
		fmt.Fprintln(os.Stderr, "benchreader:", err)
		os.Exit(1)
	}
}

func run(runs int) error {
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		return fmt.Errorf("nothing was measured: %w", err)
	}
	dir, err := os.MkdirTemp("", "benchreader-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b := bench{busybox: busybox, tools: filepath.Join(dir, "bin")}
	if err := b.link(); err != nil {
		return err
	}
	limited, remove := limit()
	defer remove()
	b.limited = limited
	how := fmt.Sprintf("CPU time / %g, for no cgroup can be made here", quota)
	if limited != "" {
		how = fmt.Sprintf("wall time with %g CPUs", quota)
	}
	fmt.Printf("one reading by busybox, %s, the fastest of %d\n", how, runs)
	var slow []error
	for _, c := range bounds {
		root := filepath.Join(dir, fmt.Sprint(c.pods))
		files, err := makeNode(root, c.pods)
		if err != nil {
			return err
		}
		for _, scope := range []reader.Scope{reader.Pods, reader.Node, reader.Whole} {
			best := time.Duration(0)
			var read int
			for range runs {
				took, n, err := b.read(root, scope)
				if err != nil {
					return fmt.Errorf("%d pods, %s: %w", c.pods, scope, err)
				}
				if best == 0 || took < best {
					best = took
					read = n
				}
			}
			most := c.scope[scope]
			bound := "no bound"
			if most > 0 {
				bound = fmt.Sprintf("at most %s", most)
			}
			fmt.Printf("%4d pods  %-6s %6.2f s  %6d of %d files  %s\n", c.pods, scope, best.Seconds(), read, files, bound)
			if most > 0 && best > most {
				slow = append(slow, fmt.Errorf("%d pods, %s: %.1f s, at most %s are wanted", c.pods, scope, best.Seconds(), most))
			}
		}
		tooSlow, err := b.benchRecorder(root, c.pods)
		if err != nil {
			return fmt.Errorf("%d pods, recorder: %w", c.pods, err)
		}
		slow = append(slow, tooSlow...)
		if err := os.RemoveAll(root); err != nil {
			return err
		}
	}
	return errors.Join(slow...)
}

type bench struct {
	busybox, tools string
	limited        string // file that a process enters the limited cgroup by, "" for none
}

func (b bench) link() error {
	if err := os.Mkdir(b.tools, 0o755); err != nil {
		return err
	}
	for _, tool := range []string{"sh", "awk", "cat", "date", "dmesg", "grep", "head", "sleep", "tail", "timeout", "tr", "xargs"} {
		if err := os.Symlink(b.busybox, filepath.Join(b.tools, tool)); err != nil {
			return err
		}
	}
	return nil
}

// read is one reading of a node: how long it took, and of how many files.
func (b bench) read(root string, scope reader.Scope) (time.Duration, int, error) {
	o := reader.Options{Root: root, Scope: scope, Pods: []string{podUID(0)}, Mark: 0x5eed5eed}
	if scope != reader.Node {
		o.SkipPod = podUID(1 << 20)
		o.Programs = reader.Programs{IDs: o.Pods, CommandLines: true}
	}
	args := o.Command()
	if b.limited != "" {
		args = append([]string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, b.limited}, args...)
	}
	cmd := exec.Command(filepath.Join(b.tools, args[0]), args[1:]...)
	cmd.Env = []string{"PATH=" + b.tools}
	cmd.Stdin = strings.NewReader(o.Script())
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = os.Stderr
	begin := time.Now()
	if err := cmd.Run(); err != nil {
		return 0, 0, err
	}
	took := time.Since(begin)
	if b.limited == "" {
		took = time.Duration(float64(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()) / quota)
	}
	r, err := reader.Read(&out, o, time.Now)
	if err != nil {
		return 0, 0, err
	}
	return took, len(r.Once) + len(r.Samples[0].Files), nil
}

// limit makes a cgroup with the quota, of version 2 or 1.
func limit() (enter string, remove func()) {
	const name = "noderes-benchreader"
	for _, c := range []struct{ parent, file, value string }{
		{"/sys/fs/cgroup", "cpu.max", "20000 100000"},
		{"/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "20000"},
	} {
		group := filepath.Join(c.parent, name)
		if os.Mkdir(group, 0o755) != nil {
			continue
		}
		if os.WriteFile(filepath.Join(group, c.file), []byte(c.value), 0) == nil {
			return filepath.Join(group, "cgroup.procs"), func() { os.Remove(group) }
		}
		os.Remove(group)
	}
	return "", func() {}
}

// others are the files of a cgroup of Linux 6.12 that a recording lacks.
const others = `cgroup.events cgroup.freeze cgroup.kill cgroup.max.depth cgroup.max.descendants cgroup.pressure cgroup.procs cgroup.stat
cgroup.subtree_control cgroup.threads cgroup.type cpu.idle cpu.max.burst cpu.uclamp.max cpu.uclamp.min cpu.weight.nice
cpuset.cpus.exclusive cpuset.cpus.exclusive.effective hugetlb.1GB.current hugetlb.1GB.events hugetlb.1GB.events.local hugetlb.1GB.max
hugetlb.1GB.numa_stat hugetlb.1GB.rsvd.current hugetlb.1GB.rsvd.max hugetlb.2MB.current hugetlb.2MB.events hugetlb.2MB.events.local
hugetlb.2MB.max hugetlb.2MB.numa_stat hugetlb.2MB.rsvd.current hugetlb.2MB.rsvd.max io.max io.pressure io.prio.class io.stat io.weight
memory.reclaim memory.swap.high memory.swap.peak memory.zswap.current memory.zswap.max memory.zswap.writeback
misc.current misc.events misc.max misc.peak rdma.current rdma.max`

// podUID must not end in zeros only: the reader finds a pod by that last part, which would match every container ID.
func podUID(i int) string { return fmt.Sprintf("11112222-3333-4444-5555-abcd%08x", i) }

// makeNode lays out a node: the recorded one with other pods, each with two containers
// and a sandbox, one process in each, and 300 processes of the node's own. Those of the first pod have 50 threads each.
func makeNode(root string, pods int) (files int, err error) {
	recorded, err := demo.Open(demo.Default)
	if err != nil {
		return 0, err
	}
	write := func(name string, data []byte) {
		name = filepath.Join(root, name)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(name), 0o755)
		}
		if err == nil {
			err = os.WriteFile(name, data, 0o644)
			files++
		}
	}
	const class = "sys/fs/cgroup/kubepods.slice/kubepods-burstable.slice"
	node := recorded.Node(demo.Default).Files()
	group := map[string][]byte{}
	process := map[string][]byte{}
	walkErr := fs.WalkDir(node, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(node, name)
		switch folder, file := path.Split(name); {
		case strings.Contains(folder, "-pod"):
			if strings.HasPrefix(folder, class) && strings.HasSuffix(folder, ".scope/") {
				group[file] = data
			}
		case strings.HasPrefix(folder, "proc/") && strings.Trim(folder[5:], "0123456789/") == "" && folder != "proc/":
			process[file] = data
		default:
			write(name, data)
		}
		return err
	})
	for file := range strings.FieldsSeq(others) {
		if group[file] == nil {
			group[file] = []byte("0\n")
		}
	}
	pid := 0
	add := func(name string) {
		pid++
		for file, data := range process {
			if file == "cgroup" {
				data = []byte("0::/" + name + "\n")
			}
			write(fmt.Sprintf("proc/%d/%s", pid, file), data)
		}
		if strings.Contains(name, strings.ReplaceAll(podUID(0), "-", "_")) { // only these are read
			write(fmt.Sprintf("proc/%d/cmdline", pid), []byte("java\x00-Xmx1g\x00"+strings.Repeat("-Dsome.property=value\x00", 100)))
			for thread := range 50 {
				write(fmt.Sprintf("proc/%d/task/%d/schedstat", pid, pid*100+thread), []byte("1000 2000 3\n"))
			}
		}
	}
	for range 300 {
		add("system.slice/x.service")
	}
	for i := range pods {
		slice := class + "/kubepods-burstable-pod" + strings.ReplaceAll(podUID(i), "-", "_") + ".slice"
		groups := []string{slice}
		for k := range 3 {
			groups = append(groups, fmt.Sprintf("%s/cri-containerd-%064x.scope", slice, i*3+k))
			add(strings.TrimPrefix(groups[k+1], "sys/fs/cgroup/"))
		}
		for _, name := range groups {
			for file, data := range group {
				write(name+"/"+file, data)
			}
		}
	}
	return files, errors.Join(walkErr, err)
}
