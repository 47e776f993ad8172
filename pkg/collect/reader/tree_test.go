package reader

import (
	"io"
	"maps"
	"os/exec"
	"testing"
)

// Both trees read the processes of pods in each sample. Only that of a node reads services, and only that of a pod all of its settings.
func TestScriptTrees(t *testing.T) {
	const services = "sys/fs/cgroup/system.slice/"
	both := map[string]string{
		"sys/fs/cgroup/cgroup.controllers": "cpu memory\n", group + "cri.scope/cpu.weight": "4\n",
		"proc/9/cgroup": "0::/../../kubepods-pod1.slice/cri.scope\n", "proc/9/oom_score_adj": "990\n",
	}
	only := map[Scope]map[string]string{
		NodeTree: {services + "ssh.service/memory.current": "4096\n", "proc/8/cgroup": "0::/../../system.slice/ssh.service\n", "proc/8/oom_score_adj": "-1000\n"},
		PodTree:  {group + "cri.scope/memory.swap.max": "0\n"},
	}
	all := map[string]string{"proc/2/cgroup": "0::/../..\n", "proc/8/cmdline": "sshd", services + "boot.mount/memory.current": "0\n"}
	for _, files := range []map[string]string{both, only[NodeTree], only[PodTree]} {
		maps.Copy(all, files)
	}
	root := tree(t, all)
	for scope, want := range only {
		maps.Copy(want, both)
		for _, shell := range shells(t) {
			t.Run(string(scope)+" "+shell.name, func(t *testing.T) {
				options := Options{Root: root, Scope: scope}
				cmd := exec.CommandContext(t.Context(), shell.argv[0], append(shell.argv[1:], options.Command()[1:]...)...)
				cmd.Env = []string{"PATH=" + shell.path}
				in, _ := cmd.StdinPipe()
				out, _ := cmd.StdoutPipe()
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				defer cmd.Wait()
				defer in.Close()
				io.WriteString(in, options.Script())
				samples, err := NewSamples(out, in, options, atNoon)
				if err != nil {
					t.Fatal(err)
				}
				for range 2 {
					reading, err := samples.Next([]string{"00000000-aaaa-bbbb-cccc-000000000001"})
					if err != nil {
						t.Fatal(err)
					}
					same(t, "sample", texts(reading.Samples[0].Files), want)
				}
			})
		}
	}
}
