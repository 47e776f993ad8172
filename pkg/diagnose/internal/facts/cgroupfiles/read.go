// Package cgroupfiles compares the files of a pod's cgroups with the values that its spec gives.
package cgroupfiles

import (
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// Match returns the accepted value that has the same effect as a file's content.
func Match(want cgroup.FileValues, text string) (cgroup.Value, bool) {
	for _, value := range want.Accept {
		if haveSameEffect(want.File, value.Text, text) {
			return value, true
		}
	}
	return cgroup.Value{}, false
}

// haveSameEffect reports whether two contents of a cgroup file have the same effect. Without a quota, the period in cpu.max
// is irrelevant, and systemd writes its own of 100 ms.
func haveSameEffect(file, a, b string) bool {
	bothUnlimited := file == "cpu.max" && strings.HasPrefix(a, "max ") && strings.HasPrefix(b, "max ")
	return a == b || bothUnlimited
}

// Text returns a cgroup file's content in the kernel's format, or an error if it cannot be parsed.
func Text(g cgroup.Group, file string) (string, error) {
	switch file {
	case "cpu.max":
		cpuMax, err := g.CPUMax()
		return cpuMax.String(), err
	case "cpu.weight":
		v, err := g.CPUWeight()
		return strconv.FormatUint(v, 10), err
	case "memory.oom.group":
		v, err := g.MemoryOOMGroup()
		if v {
			return "1", err
		}
		return "0", err
	}
	read, ok := map[string]func() (cgroup.Limit, error){
		"memory.max": g.MemoryMax, "memory.high": g.MemoryHigh, "memory.low": g.MemoryLow, "memory.min": g.MemoryMin,
		"memory.swap.max": g.MemorySwapMax,
	}[file]
	if !ok {
		return g.Text(file)
	}
	limit, err := read()
	return limit.String(), err
}
