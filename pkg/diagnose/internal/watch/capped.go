package watch

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// lostCap is a heap cap of the latest revision that the live data did not fit.
type lostCap struct {
	heap profile.Heap
	// before is the heap of the previous revision, 0 if its spec sets none.
	before uint64
}

// lostCapOf is nil unless a log line reports a full heap that the latest revision made smaller.
func (v *Verdict) lostCapOf(p *profile.Profile, logged program.Match) *lostCap {
	heapFull := logged.Reason == program.JVMHeapFull || logged.Reason == program.NodeJSHeapFull || logged.Reason == program.DotNetHeapFull
	if !heapFull || v.log.Previous == nil || v.log.Workload == nil {
		return nil
	}
	old := facts.ContainerIn(v.log.Previous.Spec, p.Container.Name)
	now, capped := p.HeapInSpec(p.Container.Container)
	if old == nil || !capped {
		return nil
	}
	before, known := p.HeapInSpec(*old)
	switch {
	case known && before.Bytes > now.Bytes && before.Flag.Text() != now.Flag.Text():
		return &lostCap{heap: now, before: before.Bytes}
	case !known && v.before.killed(p.Container.Name) && p.Container.Resources.Limits.Memory().Equal(*old.Resources.Limits.Memory()):
		// The earlier heap filled the same limit without a heap error, so it was larger.
		return &lostCap{heap: now}
	}
	return nil
}
