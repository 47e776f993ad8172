// Package growth checks that a larger cluster takes no more time than its size
// explains. It runs the whole plugin on recorded situations of Karpenter, copied.
package growth

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/cli"
	"github.com/noderes/kubectl-noderes/test/isolated"
)

var copies = flag.Int("copies", 1, "compare so many copies of the situations with ten times as many")

// most is how many times the CPU time ten times the input may take.
const most = 12

// A simulated pod is tried on every node and NodePool, so thousands of them miss that goal.
var bound = flag.Float64("bound", most, "fail TestGrowth if ten times the input takes more than so many times the CPU time")

// mostPoolsOfNamedNodes bounds the clusters in which explain node of hundreds of names is measured. With more NodePools it is a documented
// limit, because the drain of each named node is tried on each pool.
const mostPoolsOfNamedNodes = 500

// asPlugin has the test's program be the plugin, whose CPU time can then be told.
const asPlugin = "NODERES_TEST_AS_PLUGIN"

// printsMemory has the plugin end with the most memory that Go has held. On Linux, the peak in a child's rusage includes its parent's.
const printsMemory = "NODERES_TEST_PRINTS_MEMORY"

func TestMain(m *testing.M) {
	if os.Getenv(asPlugin) != "" {
		status := cli.Main(context.Background(), os.Args[1:], genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr})
		if os.Getenv(printsMemory) != "" {
			var stats runtime.MemStats
			runtime.ReadMemStats(&stats)
			fmt.Fprintf(os.Stderr, "%s=%d", printsMemory, stats.Sys)
		}
		os.Exit(status)
	}
	flag.Parse()
	os.Exit(isolated.Tests{Suite: m}.Run())
}

func TestGrowth(t *testing.T) {
	from := situations(t)
	for _, kind := range []struct {
		name       string
		nodesAlone bool
	}{{"pools", false}, {"nodes", true}} {
		few, fewPools, fewNodes := grow(t, from, *copies, kind.nodesAlone)
		many, manyPools, manyNodes := grow(t, from, 10**copies, kind.nodesAlone)
		for _, c := range []struct {
			name       string
			of, ofMany []string
		}{
			{"budgets", []string{"budgets"}, []string{"budgets"}},
			{"explain nodepool", append([]string{"explain", "nodepool"}, fewPools...), append([]string{"explain", "nodepool"}, manyPools...)},
			// Enough nodes for both sizes to reach the bound on the fixes that one command checks.
			{"explain node", append([]string{"explain", "node"}, fewNodes[:1+len(fewNodes)/2]...), append([]string{"explain", "node"}, manyNodes[:1+len(manyNodes)/2]...)},
			{"top pods", []string{"top", "pods"}, []string{"top", "pods"}},
		} {
			if c.name == "explain node" && len(manyPools) > mostPoolsOfNamedNodes {
				continue
			}
			t.Run(kind.name+"/"+c.name, func(t *testing.T) {
				duration, length := sideBySide(t, command{c.of, few}, command{c.ofMany, many})
				ratio := float64(length) / float64(duration)
				t.Logf("%d and %d nodes: %s and %s of CPU time, %.1f times as much", len(fewNodes), len(manyNodes), duration.Round(time.Millisecond), length.Round(time.Millisecond), ratio)
				if ratio > *bound {
					t.Errorf("ten times the input takes %.1f times the CPU time, at most %g are wanted", ratio, *bound)
				}
			})
		}
	}
}

// command is the plugin's arguments and the bundle that it reads.
type command struct {
	args   []string
	bundle string
}

// usage is what one run of the plugin takes.
type usage struct {
	cpu time.Duration
	// peakMemory is in bytes.
	peakMemory int64
}

// sideBySide returns the mean CPU time of both commands.
func sideBySide(t *testing.T, small, large command) (ofSmall, ofLarge time.Duration) {
	t.Helper()
	few, many := usageSideBySide(t, small, large)
	return few.cpu, many.cpu
}

// usageSideBySide returns the mean usage of both commands. CPU time depends on what else runs on the same core, by a factor of up to two.
// So both commands share one CPU, and the small one is repeated for as long as the large one runs.
func usageSideBySide(t *testing.T, small, large command) (ofSmall, ofLarge usage) {
	t.Helper()
	const largeRuns = 2
	var largeErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range largeRuns {
			largeErr = errors.Join(largeErr, large.run(t.Context(), &ofLarge))
		}
	}()
	for runs := 1; ; runs++ {
		if err := small.run(t.Context(), &ofSmall); err != nil {
			t.Fatal(err)
		}
		select {
		case <-done:
			if largeErr != nil {
				t.Fatal(largeErr)
			}
			return ofSmall.meanOf(runs), ofLarge.meanOf(largeRuns)
		default:
		}
	}
}

func (u usage) meanOf(runs int) usage {
	return usage{u.cpu / time.Duration(runs), u.peakMemory / int64(runs)}
}

// run adds the usage of one run to total.
func (c command) run(ctx context.Context, total *usage) error {
	cmd := c.process(ctx)
	cmd.Env = append(cmd.Env, printsMemory+"=1")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	name := c.args[:min(len(c.args), 3)]
	out, err := outputOnOneCPU(cmd)
	if err != nil {
		return fmt.Errorf("%v: %w\n%s", name, err, &stderr)
	}
	if len(out) < 1000 {
		return fmt.Errorf("%v: only %d bytes of output", name, len(out))
	}
	_, printed, _ := strings.Cut(stderr.String(), printsMemory+"=")
	memory, err := strconv.ParseInt(printed, 10, 64)
	total.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	total.peakMemory += memory
	return err
}

func (c command) process(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0], slices.Concat(c.args, []string{"--from", c.bundle, "-o", "json"})...)
	// With more than one thread, the garbage collector uses as much CPU as happens to be idle.
	cmd.Env = append(os.Environ(), asPlugin+"=1", "GOMAXPROCS=1")
	// The collector runs as it does for users, and not as the Makefile sets it for compilers.
	cmd.Env = append(cmd.Env, "GOGC=100", "GOMEMLIMIT=off")
	return cmd
}
