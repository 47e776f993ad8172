package watch

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// regression says how the subject did better before the latest change, "" if nothing shows that. A failure alone is no reason to undo
// a fix that may have been too small.
func (v *Verdict) regression() string {
	l, before := v.log, v.before
	var memory, cpu limits
	if v.Container != nil {
		memory, cpu = l.limitsOf(v.Container)
	}
	ofMemory := slices.Contains([]report.Reason{OOMKilled, ProcessOOMKilled, Thrashing, MemoryLeak}, v.Reason)
	ended := v.end != nil && v.Container != nil
	switch {
	case memory.lowered() && (ofMemory || ended):
		return lowered("limits.memory", memory.before > 0, check.Bytes(memory.before))
	case cpu.lowered() && !ofMemory:
		return lowered("limits.cpu", cpu.before > 0, check.Cores(float64(cpu.before)/1000))
	case v.Reason == RolloutStuck && (before.healthy() || before.ran() && (v.Pod == nil || !v.Pod.Ran)):
		return "the pods of the previous revision ran"
	case v.Reason == RolloutStuck && len(before.old) == 0 && l.Previous != nil && (v.Pod == nil || !v.Pod.Scheduled) && l.Workload.RequestsMoreThan(l.Previous):
		return "the previous revision requested less"
	case !ended || ofMemory && memory.raised():
	case before.healthy():
		return "the pods of the previous revision were Ready, without a restart"
	case before.replaced && before.lasted() > 2*v.end.Lasted()+grace/2:
		return fmt.Sprintf("it used to run for %s, and now failed after %s", check.Lasted(before.lasted()), check.Lasted(v.end.Lasted().Round(time.Second)))
	}
	return ""
}

func lowered(field string, wasSet bool, was string) string {
	if !wasSet {
		return "the previous revision had no " + field
	}
	return fmt.Sprintf("the previous revision had %s: %s", field, was)
}
