package reader

import (
	"bytes"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// samples starts the script, and ends it with the test.
func (s shell) samples(t *testing.T, o Options) *Samples {
	t.Helper()
	cmd := exec.Command(s.argv[0], append(s.argv[1:], o.Command()[1:]...)...)
	var errs bytes.Buffer
	cmd.Env = []string{"PATH=" + s.path}
	cmd.Stderr = &errs
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil || errs.Len() > 0 {
			t.Errorf("%v: %s", err, errs.Bytes())
		}
	})
	_, _ = io.WriteString(in, o.Script())
	samples, err := NewSamples(out, in, o, atNoon)
	if err != nil {
		t.Fatal(err)
	}
	return samples
}

// A container appears and vanishes between samples. Only its pod is sent, and of its command line only the sizing flags.
func TestRecordFollowsAChangingTree(t *testing.T) {
	const scope = group + "cri-containerd-1.scope/"
	pods := []string{"00000000-aaaa-bbbb-cccc-000000000001"}
	for _, s := range shells(t) {
		t.Run(s.name, func(t *testing.T) {
			root := tree(t, map[string]string{
				"sys/fs/cgroup/cgroup.controllers": "memory\n", "proc/uptime": "100.25 1\n", own + "memory.current": "9\n",
				"proc/9/cgroup": "0::/" + strings.TrimPrefix(own, "sys/fs/cgroup/") + "x\n", "proc/9/status": "Name:\tother\n",
			})
			add := func(files map[string]string) {
				if err := os.CopyFS(root, os.DirFS(tree(t, files))); err != nil {
					t.Fatal(err)
				}
			}
			samples := s.samples(t, Options{Root: root, Scope: Table, Records: true, Programs: Programs{CommandLines: true}, Mark: 0x5eed})
			expect := func(d Detail, want ...string) map[string]string {
				t.Helper()
				r, err := samples.Record(pods, d)
				if err != nil {
					t.Fatal(err)
				}
				files := texts(r.Samples[0].Files)
				got := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return name == "proc/7/cmdline" })
				slices.Sort(want)
				if !slices.Equal(got, want) || !r.Samples[0].Begin.HasUptime {
					t.Fatalf("%+v: %q, want %q", d, got, want)
				}
				return files
			}
			expect(Detail{Locate: true, Find: true})
			add(map[string]string{group + "memory.current": "1\n", group + "io.stat": "not read\n"})
			expect(Detail{Locate: true}, group+"memory.current")
			add(map[string]string{
				scope + "memory.peak": "2\n", scope + "container/cpu.stat": "nr_periods 1\n", "proc/7/status": "Name:\tjava\n",
				"proc/7/cgroup": "0::/" + strings.TrimPrefix(scope, "sys/fs/cgroup/") + "container\n", "proc/7/cmdline": "java\x00-Dsecret=x\x00-Xmx1g\x00",
			})
			groups := []string{group + "memory.current", scope + "memory.peak", scope + "container/cpu.stat"}
			expect(Detail{Status: true}, groups...)
			if s.name == "without head and xargs" { // nor grep, which finds the processes
				expect(Detail{Find: true}, groups...)
				return
			}
			all := append([]string{"proc/7/cgroup", "proc/7/status"}, groups...)
			line := expect(Detail{Find: true}, all...)["proc/7/cmdline"]
			if hasAwk := s.name != "toybox tools"; hasAwk && strings.TrimSpace(line) != "java -Xmx1g" {
				t.Errorf("the command line is %q", line)
			}
			if _, err := samples.Next(pods); err != nil { // a table shares the stream
				t.Fatal(err)
			}
			expect(Detail{Status: true}, all...)
			for _, dir := range []string{scope, "proc/7"} {
				_ = os.RemoveAll(filepath.Join(root, dir))
			}
			expect(Detail{Status: true}, group+"memory.current")
		})
	}
}
