package cputime

import (
	"math"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// ProcStat is the file with the CPU times of the whole node.
const ProcStat = "proc/stat"

// NodeUsage returns the CPUs that a node used between its two samples, without steal time, or nil. It reads the root's cpu.stat, or else
// [ProcStat]. The error is that of the latter.
func NodeUsage(n *facts.Node) (cpus *float64, source string, err error) {
	if n.First == nil {
		return nil, "", nil
	}
	root := cgroup.Group{FS: n.FS, Path: "/"}
	if usec, ok := n.Grown(root, UserAndSystemUsec); ok {
		return new(facts.TimeFraction(usec, n.WallUsec)), n.Source(root.File("cpu.stat")), nil
	}
	before, errBefore := cgroup.ReadCPUTimes(n.First.Files)
	after, err := cgroup.ReadCPUTimes(n.Last.Files)
	usage, known := before.Usage(after, after.CPUs())
	if errBefore != nil || err != nil || !known || usage.Busy > math.MaxUint64/UsecPerTick {
		return nil, "", err
	}
	return new(facts.TimeFraction(usage.Busy*UsecPerTick, n.WallUsec)), n.Source(ProcStat), nil
}
