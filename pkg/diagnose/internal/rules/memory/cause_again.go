package memory

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
)

// weighEarlierRaise revises the cause of a kill under a limit that was recently doubled or more. That raise was the test for a leak, so steady
// growth gets no second one. Without measured growth, the raise may also have been too small.
func (e exhaustedLimit) weighEarlierRaise(why *cause) {
	unexplained := why.reason == "" && why.shortFix == ""
	hasOtherLimit := e.podLevel && !e.Container.Resources.Limits.Memory().IsZero()
	if !e.killed || hasOtherLimit || !(unexplained || why.reason == reasonUnboundedGrowth) {
		return
	}
	before := e.limitBeforeRaise()
	if setting, sized := e.memorySetting(); before == 0 || before > e.limit/2 || (sized && setting.FillsByDesign) {
		return
	}
	if unexplained {
		if why.undetermined { // the step that decides has been taken
			why.text = check.NotDetermined
		}
		why.addSettingNote(fmt.Sprintf("The limit was already raised from %s, so this may be a leak, or a program that fills any limit", memsize.FormatSize(before)))
		return
	}
	why.text = fmt.Sprintf("Most likely a leak: usage still grows steadily after the limit was raised from %s", memsize.FormatSize(before))
	why.recordingWouldShow = ""
	why.shortFix = "find the memory leak"
	why.fixes = append([]check.Remedy{profileMemoryFix(cmp.Or(e.Runtime.Profiler, "a heap profiler"))},
		e.raiseLimitFixes(memsize.Need{Condition: "To make the kills rarer meanwhile"})...)
}

// preferRestoredLimit replaces the first fix of a cause that blames a setting, if the program ran with that setting until its limit was
// lowered. The alternatives stay.
func (e exhaustedLimit) preferRestoredLimit(why *cause) {
	blamesSetting := why.reason != "" && why.reason != reasonUnboundedGrowth
	if !e.killed || e.podLevel || !blamesSetting || !memsize.SufficedBeforeCut(e.Profile) {
		return
	}
	others := slices.DeleteFunc(slices.Clone(why.fixes), func(r check.Remedy) bool { return !r.Alternative })
	why.fixes = e.raiseLimitFixes(memsize.Need{}, others...)
	why.shortFix = "restore the memory limit"
}

// limitBeforeRaise returns the limit that the container had before a rollout, a copy or a resize, or 0 if none is known.
func (e exhaustedLimit) limitBeforeRaise() uint64 {
	if limit := memsize.LimitBeforeRecentChange(e.Pod, e.Container.Name); limit > 0 {
		return limit
	}
	change := changed.Limit(e.Pod, e.Container.Name, corev1.ResourceMemory)
	if kills := oomOf(e.Pod).of(e.Container.Name); len(kills) > 0 && change.Resize != facts.NotResized {
		return kills[0].limitBytes()
	}
	return 0
}
