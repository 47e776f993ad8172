//go:build unix

package growth

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"unicode/utf8"
)

var rounds = flag.Int("rounds", 0, "compare the cost of each view of the large node with that of explain node, in so many rounds")

// largeNodeViews are the commands to run on [largeNode], with the most rows of their screens and some of their content.
var largeNodeViews = []struct {
	command string
	maxRows int
	has     []string
}{
	{"placement pod/pinned-20", 24, []string{"84-87", "NUMA 2", "12 free", "NUMA 3", "32 free"}},
	{"explain pod pinned-20", 24, []string{"84-87", "NUMA 2"}},
	{"whatif pod/pinned-20 --node large", 24, []string{"164-167", "NUMA 5", "28 free"}},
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
				compareCost(t, view.command, bundle)
			}
		})
	}
}

func compareCost(t *testing.T, command, bundle string) {
	const maxRatio = 1.2
	var view, explain cost
	for range *rounds {
		explain.run(t, "explain node large", bundle)
		view.run(t, command, bundle)
	}
	cpu := view.seconds / explain.seconds
	memory := view.peakMemory / explain.peakMemory
	t.Logf("%.2f times the CPU time and %.2f times the memory of explain node", cpu, memory)
	if max(cpu, memory) > maxRatio {
		t.Errorf("want at most %.1f times", maxRatio)
	}
}

// cost is the sum over several runs.
type cost struct{ seconds, peakMemory float64 }

// run adds the cost of a command, and returns its screen.
func (c *cost) run(t *testing.T, command, bundle string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], append(strings.Fields(command), "--from", bundle)...)
	cmd.Env = []string{asPlugin + "=1", "GOMAXPROCS=1", "COLUMNS=80"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	c.seconds += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	c.peakMemory += float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	return string(out)
}
