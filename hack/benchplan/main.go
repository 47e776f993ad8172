//go:build linux

// Benchplan runs plan on a generated cluster and on one of a tenth of its size. It fails if a search is cut short, or if the
// larger takes too much CPU time or memory. explain nodepool and scan show the same search, so on the larger they may take little more.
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
	// mostOfPlan bounds the CPU time and the memory of the other commands, as a multiple of plan's.
	mostOfPlan = 1.1
)

func main() {
	binary := flag.String("bin", "bin/kubectl-noderes", "the plugin")
	nodes := flag.Int("nodes", 1000, "nodes of the larger cluster, with 30 pods each")
	write := flag.String("write", "", "only write the larger cluster, as a bundle in this folder")
	flag.Parse()
	log.SetFlags(0)
	if *write != "" {
		if err := generate(*nodes).write(*write); err != nil {
			log.Fatal(err)
		}
		return
	}
	if err := bench(*binary, *nodes); err != nil {
		log.Fatal(err)
	}
}

// cost is what one command took.
type cost struct {
	cpu    time.Duration
	memory float64
}

func bench(binary string, nodes int) error {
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
	growth := large.cpu.Seconds() / small.cpu.Seconds()
	fmt.Printf("ten times the cluster takes %.1f times the CPU time\n", growth)
	if (nodes <= 1000 && (large.memory > mostMemory || growth > mostGrowth)) || large.memory > mostMemoryAbove {
		err = fmt.Errorf("the bounds are %.0f MB and %d times for up to 1,000 nodes, and %.0f MB for more", mostMemory/1e6, mostGrowth, mostMemoryAbove/1e6)
	}
	for _, command := range []string{"explain nodepool", "scan -A"} {
		err = errors.Join(err, besidePlan(binary, filepath.Join(dir, "large"), command, large))
	}
	return err
}

func besidePlan(binary, dir, command string, ofPlan cost) error {
	_, took, err := run(binary, dir, strings.Fields(command)...)
	if err != nil {
		return err
	}
	cpu := took.cpu.Seconds() / ofPlan.cpu.Seconds()
	memory := took.memory / ofPlan.memory
	fmt.Printf("%s takes %.2f times the CPU time and %.2f times the memory of plan\n", command, cpu, memory)
	if max(cpu, memory) > mostOfPlan {
		return fmt.Errorf("the bound of %s is %.1f times", command, mostOfPlan)
	}
	return nil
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
