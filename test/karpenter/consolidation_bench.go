package main

import (
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/noderes/kubectl-noderes/test/consolidation"
)

// cpuTime is that of the process so far.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// benchSettling settles the same clusters with the real methods and with the simulator, whose time includes reading the prices.
func benchSettling(out io.Writer) error {
	r := newRandom(1)
	m := newMarket()
	for _, nodes := range []int{10, 30, 60} {
		f := r.fleet(m, nodes, 0)
		in, err := f.input("bench")
		if err != nil {
			return err
		}
		began := cpuTime()
		planner, _, err := in.Planner(consolidation.Header{Karpenter: version, Metrics: m.metrics})
		if err != nil {
			return err
		}
		commands := len(planner.Settle().Commands)
		ours := cpuTime() - began
		theirs, err := f.settle(in.Cluster.Pods)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "settling %d nodes and %d pods in %d commands: Karpenter %v of CPU, the simulator %v, %.0f times faster\n",
			nodes, len(in.Cluster.Pods), commands, theirs.Round(time.Millisecond), ours.Round(10*time.Microsecond), float64(theirs)/float64(ours))
	}
	return nil
}
