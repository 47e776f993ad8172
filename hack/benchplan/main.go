//go:build linux

// Benchplan runs plan on a generated cluster and on one of a tenth of its size. It fails if a search is cut short, or if the
// larger takes too much CPU time or memory. explain nodepool and scan show the same search, so on the larger they may take little more.
// Simulated drains may take no more, and an upgrade twice the time. The upgrade of a third cluster is compared with top.
// Each figure of the larger cluster is the median of several alternating runs.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// The bounds of memory are for up to 1,000 nodes, and for more.
	mostMemory      = 600e6
	mostMemoryAbove = 3e9
	mostGrowth      = 20 // of the CPU time, for up to 1,000 nodes
)

// rivals are the other commands. Their bounds are multiples of plan's CPU time and memory. The first two do plan's work, and have room for noise.
var rivals = []struct {
	command             string
	mostCPU, mostMemory float64
}{
	{"explain nodepool", 1.3, 1.3},
	{"scan -A", 1.3, 1.3},
	{"plan --drain node-0001", 0.5, 1},
	{"plan --drain-each", 1, 1},
	{"plan --upgrade", 2, 1},
	{"plan --upgrade=in-place", 2, 1},
}

func main() {
	binary := flag.String("bin", "bin/kubectl-noderes", "the plugin")
	nodes := flag.Int("nodes", 1000, "nodes of the larger cluster, with 30 pods each")
	runs := flag.Int("runs", 3, "runs of each command, of which the median counts")
	write := flag.String("write", "", "only write the larger cluster, as a bundle in this folder")
	onlyUpgrade := flag.Bool("upgrade", false, "only measure the upgrade of the cluster with spreads and volumes")
	flag.Parse()
	log.SetFlags(0)
	if *write != "" {
		if err := generate(*nodes).write(*write); err != nil {
			log.Fatal(err)
		}
		return
	}
	err := compareUpgrade(*binary, max(*runs, 1))
	if !*onlyUpgrade {
		err = errors.Join(err, bench(*binary, *nodes, max(*runs, 1)))
	}
	if err != nil {
		log.Fatal(err)
	}
}

// cost is what one command took.
type cost struct {
	cpu    time.Duration
	memory float64
}

func bench(binary string, nodes, runs int) error {
	dir, err := os.MkdirTemp("", "noderes-benchplan-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	small, errSmall := plan(binary, filepath.Join(dir, "small"), nodes/10)
	large, err := plan(binary, filepath.Join(dir, "large"), nodes)
	if err := errors.Join(errSmall, err); err != nil {
		return err
	}
	medians, err := measure(binary, filepath.Join(dir, "large"), runs, large)
	if err != nil {
		return err
	}
	large = medians["plan"]
	growth := large.cpu.Seconds() / small.cpu.Seconds()
	fmt.Printf("ten times the cluster takes %.1f times the CPU time\n", growth)
	if (nodes <= 1000 && (large.memory > mostMemory || growth > mostGrowth)) || large.memory > mostMemoryAbove {
		err = fmt.Errorf("the bounds are %.0f MB and %d times for up to 1,000 nodes, and %.0f MB for more", mostMemory/1e6, mostGrowth, mostMemoryAbove/1e6)
	}
	for _, rival := range rivals {
		cpu := medians[rival.command].cpu.Seconds() / large.cpu.Seconds()
		memory := medians[rival.command].memory / large.memory
		fmt.Printf("%s takes %.2f times the CPU time and %.2f times the memory of plan\n", rival.command, cpu, memory)
		if cpu > rival.mostCPU || memory > rival.mostMemory {
			err = errors.Join(err, fmt.Errorf("the bounds of %s are %.1f and %.1f times", rival.command, rival.mostCPU, rival.mostMemory))
		}
	}
	return errors.Join(err, compareWholeDrains(binary, dir, runs))
}

// compareWholeDrains drains all nodes together, in both clusters.
func compareWholeDrains(binary, dir string, runs int) error {
	const goal = 15
	samples := map[string][]cost{}
	for _, size := range slices.Repeat([]string{"small", "large"}, runs) {
		_, took, err := run(binary, filepath.Join(dir, size), "plan", "--drain", "karpenter.sh/registered=true")
		if err != nil {
			return err
		}
		samples[size] = append(samples[size], took)
	}
	growth := median(samples["large"]).cpu.Seconds() / median(samples["small"]).cpu.Seconds()
	fmt.Printf("a drain of ten times the nodes takes %.1f times the CPU time (goal: %d)\n", growth, goal)
	if growth > mostGrowth {
		return fmt.Errorf("the bound of that drain is %d times", mostGrowth)
	}
	return nil
}

// measure returns the median cost of plan and of each rival, by command. first is a run of plan, which counts too.
func measure(binary, dir string, runs int, first cost) (map[string]cost, error) {
	commands := []string{"plan"}
	for _, rival := range rivals {
		commands = append(commands, rival.command)
	}
	samples := map[string][]cost{"plan": {first}}
	for _, command := range slices.Repeat(commands, runs)[1:] {
		_, took, err := run(binary, dir, strings.Fields(command)...)
		if err != nil {
			return nil, err
		}
		samples[command] = append(samples[command], took)
	}
	medians := map[string]cost{}
	for command, costs := range samples {
		medians[command] = median(costs)
	}
	return medians, nil
}

func median(costs []cost) cost {
	var cpu []time.Duration
	var memory []float64
	for _, one := range costs {
		cpu = append(cpu, one.cpu)
		memory = append(memory, one.memory)
	}
	slices.Sort(cpu)
	slices.Sort(memory)
	return cost{cpu[len(cpu)/2], memory[len(memory)/2]}
}

// run returns the JSON report of a command on a bundle.
func run(binary, dir string, args ...string) ([]byte, cost, error) {
	cmd := exec.Command(binary, append(args, "--from", dir, "-o", "json")...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GOGC=") || strings.HasPrefix(v, "GOMEMLIMIT=") })
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return nil, cost{}, fmt.Errorf("%s: %w", args[0], err)
	}
	state := cmd.ProcessState
	return text, cost{state.UserTime() + state.SystemTime(), float64(state.SysUsage().(*syscall.Rusage).Maxrss << 10)}, nil
}

func plan(binary, dir string, nodes int) (cost, error) {
	if err := generate(nodes).write(dir); err != nil {
		return cost{}, err
	}
	text, took, err := run(binary, dir, "plan")
	if err != nil {
		return cost{}, err
	}
	type size struct{ Nodes int }
	var report struct {
		Plan struct {
			Settled size
			Steps   []struct{ After size }
			Kept    []struct{ Reason string }
			Bounded bool
		}
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return cost{}, err
	}
	p := report.Plan
	if len(p.Steps) == 0 {
		return cost{}, fmt.Errorf("no step was found for %d nodes", nodes)
	}
	fmt.Printf("%5d nodes, %6d pods: %5.1f s of CPU, %4.0f MB of memory; %d nodes with no change, %d after %d steps\n",
		nodes, nodes*podsPerNode, took.cpu.Seconds(), took.memory/1e6, p.Settled.Nodes, p.Steps[len(p.Steps)-1].After.Nodes, len(p.Steps))
	if p.Bounded || slices.ContainsFunc(p.Kept, func(k struct{ Reason string }) bool { return k.Reason == "NotSimulated" }) {
		return cost{}, fmt.Errorf("the search for %d nodes was cut short", nodes)
	}
	return took, nil
}
