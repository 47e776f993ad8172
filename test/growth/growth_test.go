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
	"slices"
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

func TestMain(m *testing.M) {
	if os.Getenv(asPlugin) != "" {
		os.Exit(cli.Main(context.Background(), os.Args[1:], genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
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

// sideBySide returns the mean CPU time of both commands. CPU time depends on what else the machine runs, by a factor of up to two
// where CPUs share a core, so the small command is repeated for as long as the large one runs.
func sideBySide(t *testing.T, small, large command) (ofSmall, ofLarge time.Duration) {
	t.Helper()
	const largeRuns = 2
	var largeErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range largeRuns {
			took, err := large.cpuTime(t.Context())
			ofLarge += took
			largeErr = errors.Join(largeErr, err)
		}
	}()
	for runs := time.Duration(1); ; runs++ {
		took, err := small.cpuTime(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		ofSmall += took
		select {
		case <-done:
			if largeErr != nil {
				t.Fatal(largeErr)
			}
			return ofSmall / runs, ofLarge / largeRuns
		default:
		}
	}
}

func (c command) cpuTime(ctx context.Context) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, os.Args[0], slices.Concat(c.args, []string{"--from", c.bundle, "-o", "json"})...)
	// With more than one thread, the garbage collector uses as much CPU as happens to be idle.
	cmd.Env = append(os.Environ(), asPlugin+"=1", "GOMAXPROCS=1")
	name := c.args[:min(len(c.args), 3)]
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("%v: %w", name, err)
	}
	if len(out) < 1000 {
		return 0, fmt.Errorf("%v: only %d bytes of output", name, len(out))
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}
