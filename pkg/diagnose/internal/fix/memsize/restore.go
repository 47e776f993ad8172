package memsize

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// RestoreHeap reverts a heap cap in the pod spec that made the program run out of heap. before is the earlier heap, 0 if the image set it. With
// raise, the limit rises too, because the earlier heap alone would bring back the OOM kill.
func RestoreHeap(p *profile.Profile, now profile.Heap, before uint64, raise bool) check.Remedy {
	limit, raised := Bytes(p.Container.Resources.Limits), uint64(0)
	heap, goal := before, fmt.Sprintf("Restore the heap of %s.", Text(before))
	switch {
	case before == 0:
		raised = NextLimitOnNode(p.Pod, limit)
		heap = p.HeapFor(raised)
		goal = fmt.Sprintf("Raise the heap to %s, and limits.memory to %s to hold it. The pod spec does not show the earlier heap.", Text(heap), Quantity(raised))
	case raise && limit > 0 && LimitForHeap(p, before) > limit:
		raised = LimitForHeap(p, before)
		goal = fmt.Sprintf("Restore the heap of %s, and raise limits.memory to %s to hold it.", Text(heap), Quantity(raised))
	}
	// The failure shows that the cap is in effect where it is, whether or not the command line was read.
	edit := setHeap(p, now, heap, true)
	if f := now.Flag; f.Source == profile.Env && f.Form != program.Variable {
		s := heapSetting(p, f)
		edit = setting.InVariable(p, f.Variable, heapRoles(), append(dependentOptions(p, s, now.Bytes, heap), setting.Sized(s, heap))...)
	}
	r := SettingRemedy(p, edit.AsIncrease(), goal, raised)
	r.Guessed = before == 0
	return r
}
