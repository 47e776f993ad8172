//go:build unix

package growth

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unicode/utf8"
)

var rounds = flag.Int("rounds", 0, "compare the cost of each view of the large node with that of explain node, in so many rounds")

var baseline = flag.String("baseline", "", "an earlier build of the plugin, for BenchmarkExplainLargeNode")

// largeNodeViews are the commands to run on [largeNode], with the most rows of their screens and some of their content.
var largeNodeViews = []struct {
	command string
	maxRows int
	has     []string
}{
	{"placement pod/pinned-20", 24, []string{"84-87", "NUMA 2", "12 free", "NUMA 3", "32 free"}},
	{"explain pod pinned-20", 24, []string{"84-87", "NUMA 2"}},
	{"whatif pod/pinned-20 --node large", 24, []string{"164-167", "NUMA 5", "28 free"}},
	{"explain node large", 24, []string{"shop/web-249"}},
	{"placement large", 24, []string{"NUMA 7"}},
	{"placement large --set reservedSystemCPUs=0-3", 24, []string{"7 pods", "2-5", "4-7"}},
	{"placement large --set topologyManagerPolicy=none", 24, []string{"33 pods", "30-33"}},
	{"top cgroups large", 270, []string{"shop/pinned-20", "shop/web-249"}},
	{"top cgroups pod/pinned-20", 30, []string{"memory.max"}},
}

// Each view of a large node fits 80 columns. With -rounds, it also costs at most 1.2 times as much as explain node.
func TestLargeNode(t *testing.T) {
	bundle := largeNode(t)
	for _, view := range largeNodeViews {
		t.Run(view.command, func(t *testing.T) {
			screen := new(cost).run(t, view.command, bundle)
			t.Log("\n" + screen)
			if rows := strings.Count(screen, "\n"); rows > view.maxRows {
				t.Errorf("%d rows, want at most %d", rows, view.maxRows)
			}
			for line := range strings.SplitSeq(screen, "\n") {
				if utf8.RuneCountInString(line) > 80 && !strings.Contains(line, "kubepods/") { // a path is never cut
					t.Errorf("wider than 80 columns: %s", line)
				}
			}
			for _, text := range view.has {
				if !strings.Contains(screen, text) {
					t.Errorf("the screen lacks %q", text)
				}
			}
			if *rounds > 0 {
				compareCost(t, view.command, bundle, bundle, 1.2)
			}
		})
	}
}

// Placing 250 pods on the files of the large node's machine costs at most twice as much as explain node with 250 pods there.
func TestLargeNodeFromFiles(t *testing.T) {
	bundle := largeNode(t)
	machine := largeBundle{t, t.TempDir()}
	lscpu, err := os.ReadFile(filepath.Join(bundle, "nodes/large/lscpu.txt"))
	if err != nil {
		t.Fatal(err)
	}
	machine.write("lscpu.txt", string(lscpu))
	machine.write("kubelet.yaml", "cpuManagerPolicy: static\nreservedSystemCPUs: 0-1\ntopologyManagerPolicy: single-numa-node\nmaxPods: 300")
	for name, tc := range map[string]struct{ pinned, cpus, admitted int }{"the node's pods": {40, 4, 250}, "all pinned": {250, 1, 250}, "half rejected": {250, 2, 127}} {
		t.Run(name, func(t *testing.T) {
			var documents []string
			for i := range 250 {
				cpus := "100m"
				if i < tc.pinned {
					cpus = fmt.Sprint(tc.cpus)
				}
				documents = append(documents, fmt.Sprintf("kind: Pod\nmetadata: {name: p%d}\nspec: {containers: [{name: app, resources: {limits: {cpu: %s, memory: 1Gi}}}]}", i, cpus))
			}
			manifests := largeBundle{t, t.TempDir()}
			manifests.write("pods.yaml", strings.Join(documents, "\n---\n"))
			command := "placement -f " + manifests.directory
			if screen := new(cost).run(t, command, machine.directory); !strings.Contains(screen, fmt.Sprint(tc.admitted, " of 250")) || strings.Count(screen, "\n") > 32 {
				t.Errorf("want %d admitted pods in at most 32 rows:\n%s", tc.admitted, screen)
			}
			if *rounds > 0 {
				compareCost(t, command, machine.directory, bundle, 2)
			}
		})
	}
}

// BenchmarkExplainLargeNode measures explain node on 250 pods. It may cost 1.5 times as much as with the build in -baseline.
func BenchmarkExplainLargeNode(b *testing.B) {
	const maxRatio = 1.5
	bundle := largeNode(b)
	var now cost
	before := cost{binary: *baseline}
	for b.Loop() {
		if screen := now.run(b, "explain node large", bundle); !strings.Contains(screen, "shop/web-249") {
			b.Errorf("the killed pod was not diagnosed:\n%s", screen)
		}
		before.run(b, "explain node large", bundle)
	}
	cpu := now.seconds / before.seconds
	memory := now.peakMemory / before.peakMemory
	b.ReportMetric(cpu, "cpu/baseline")
	b.ReportMetric(memory, "memory/baseline")
	if max(cpu, memory) > maxRatio {
		b.Errorf("%.2f times the CPU time and %.2f times the memory, want at most %.1f", cpu, memory, maxRatio)
	}
}

// compareCost compares a command on input with explain node on bundle.
func compareCost(t *testing.T, command, input, bundle string, maxRatio float64) {
	var view, explain cost
	for range *rounds {
		explain.run(t, "explain node large", bundle)
		view.run(t, command, input)
	}
	cpu := view.seconds / explain.seconds
	memory := view.peakMemory / explain.peakMemory
	t.Logf("%.2f times the CPU time and %.2f times the memory of explain node", cpu, memory)
	if max(cpu, memory) > maxRatio {
		t.Errorf("want at most %.1f times", maxRatio)
	}
}

// cost is the sum over several runs.
type cost struct {
	seconds, peakMemory float64
	// binary is "" for this build.
	binary string
}

// run adds the cost of a command, and returns its screen.
func (c *cost) run(t testing.TB, command, bundle string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), cmp.Or(c.binary, os.Args[0]), append(strings.Fields(command), "--from", bundle)...)
	cmd.Env = []string{asPlugin + "=1", "GOMAXPROCS=1", "COLUMNS=80"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	c.seconds += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	c.peakMemory += float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	return string(out)
}
