package memsize

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SettingFix returns a fix that applies e to the program's settings. Unless limit is 0, the fix also sets the container's memory limit.
// goal is the summary of the fix.
func SettingFix(p *profile.Profile, e setting.Edit, goal string, limit uint64) check.Remedy {
	var resources corev1.ResourceRequirements
	if limit > 0 {
		resources = ResourcesForLimit(p.Container.Resources, limit)
	}
	return e.Remedy(goal, resources)
}

// Choice is an edit of a setting at the present limit, with a higher limit as the alternative.
type Choice struct {
	Edit setting.Edit
	// Goal is the edit's summary.
	Goal string
	// PreferEdit is set if the edit may be the first fix: the setting or its effect was observed, and the program keeps serving at the new
	// value.
	PreferEdit bool
	// Need is the higher limit, nil if none would help.
	Need *Need
	// Condition says when to prefer the higher limit to the edit, such as "If the app needs all 512Mi".
	Condition string
}

// Fixes returns the fix that edits the program's setting and, if possible, a fix that raises the memory limit. The edit comes first if
// ch.PreferEdit is set and the edit is known to take effect.
func (ch Choice) Fixes(p *profile.Profile) []check.Remedy {
	pod := p.Pod
	container := p.Container
	edit := SettingFix(p, ch.Edit, ch.Goal, 0)
	if allocatable := Allocatable(pod); ch.Need == nil || (allocatable > 0 && ch.Need.Limit > allocatable) {
		return []check.Remedy{edit}
	}
	need := *ch.Need
	editFirst := ch.PreferEdit && ch.Edit.Reliable()
	if editFirst {
		need.Condition = ch.Condition
	}
	raise, ok := RaiseLimit(pod, container, false, need)
	if need.Heap > 0 { // a heap that is up to 10% too large is not reported as a cause
		raise = fix.NotBelow(raise, int64(LimitForHeap(p, need.Heap/11*10)))
	}
	switch {
	case !ok:
		return []check.Remedy{edit}
	case editFirst:
		return []check.Remedy{edit, raise}
	}
	raise.Short = cmp.Or(raise.Short, "raise the memory limit")
	return []check.Remedy{raise, ch.Edit.AsAlternative(StayAtText(CurrentLimit(p, Bytes(container.Resources.Limits))))}
}

// StayAtText returns a phrase such as "To stay at 1Gi", which introduces an alternative to a higher limit.
func StayAtText(limit uint64) string { return fmt.Sprintf("To stay at %s", FormatSize(limit)) }

// WithSideEffect returns r with a formatted warning about a side effect.
func WithSideEffect(r check.Remedy, format string, args ...any) check.Remedy {
	r.Warn(report.CautionSideEffect, fmt.Sprintf(format, args...))
	return r
}
