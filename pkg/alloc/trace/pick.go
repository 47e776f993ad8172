package trace

import (
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
)

// Pick is one step in which the CPU Manager took CPUs: some units of one size.
type Pick struct {
	// Container is empty for the CPUs of a pod with pod-level resources.
	Container string `json:"container,omitempty"`
	Unit      Level  `json:"unit"`
	Count     int    `json:"count"`
	CPUs      string `json:"cpus"`
	// SpreadOver are the NUMA nodes that distribute-cpus-across-numa chose, if they are several.
	SpreadOver []int `json:"spreadOver,omitempty"`
}

// Picks returns the steps of each successful allocation, in their order.
func (t *Trace) Picks() (picks []Pick) {
	if t == nil {
		return nil
	}
	var pending []Pick
	var taken cpuset.Set
	var spread []int
	for _, step := range t.Steps {
		switch {
		case step.Spread != nil && len(step.Spread.Nodes) > 1:
			spread = step.Spread.Nodes
		case step.Take != nil:
			if len(pending) == 0 || pending[len(pending)-1].Unit != step.Take.Level {
				pending = append(pending, Pick{Unit: step.Take.Level, SpreadOver: spread})
				taken = cpuset.Set{}
			}
			taken = taken.Union(step.Take.CPUs)
			last := &pending[len(pending)-1]
			last.Count++
			last.CPUs = taken.String()
		case step.Allocate != nil && step.Allocate.Err != nil:
			return picks
		case step.Allocate != nil:
			for _, pick := range pending {
				pick.Container = step.Container
				picks = append(picks, pick)
			}
			pending = nil
			spread = nil
		}
	}
	return picks
}
