package memcg

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Facts returns a cgroup's memory limits and usage, without its events.
func Facts(group cgroup.Group) report.MemoryFacts {
	memory := Usage(group)
	memory.High = facts.LimitOrNil(group.MemoryHigh())
	memory.Low = facts.LimitOrNil(group.MemoryLow())
	memory.Min = facts.LimitOrNil(group.MemoryMin())
	memory.Peak = facts.ValueOrNil(group.MemoryPeak())
	return memory
}

// Usage returns only a cgroup's memory.max and its present usage, by kind.
func Usage(group cgroup.Group) report.MemoryFacts {
	memory := report.MemoryFacts{Max: facts.LimitOrNil(group.MemoryMax()), Current: facts.ValueOrNil(group.MemoryCurrent())}
	stat, err := group.MemoryStat()
	if err != nil {
		return memory
	}
	ifKnown := func(bytes uint64, known bool) *uint64 {
		if !known {
			return nil
		}
		return &bytes
	}
	memory.Anon = ifKnown(stat.Anon())
	memory.File = ifKnown(stat.File())
	memory.Shmem = ifKnown(stat.Shmem())
	if bytes, _, known := stat.Kernel(); known {
		memory.Kernel = &bytes
	}
	if memory.Current != nil {
		memory.WorkingSet = ifKnown(cgroup.WorkingSet(*memory.Current, stat))
	}
	return memory
}
