package memsize

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SettingFix returns a fix that makes an edit of the program's settings, and sets the container's memory limit too unless limit is 0.
// goal is its summary.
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
	// Leads is set if the edit may be the fix: the setting or its effect was seen, and the program keeps serving at the new value.
	Leads bool
	// Need is the higher limit, nil if none would help.
	Need *Need
	// If is when to prefer that limit to the edit: "If the app needs all 512Mi".
	If string
}

// Fixes returns the fix that edits the program's setting and, if possible, a fix that raises the memory limit. The edit comes first
// if ch.Leads is set and the edit is known to take effect.
func (ch Choice) Fixes(p *profile.Profile) []check.Remedy {
	pod := p.Pod
	container := p.Container
	edit := SettingFix(p, ch.Edit, ch.Goal, 0)
	if node := Allocatable(pod); ch.Need == nil || (node > 0 && ch.Need.Limit > node) {
		return []check.Remedy{edit}
	}
	need := *ch.Need
	editLeads := ch.Leads && ch.Edit.Reliable()
	if editLeads {
		need.If = ch.If
	}
	raise, ok := RaiseLimit(pod, container, false, need)
	switch {
	case !ok:
		return []check.Remedy{edit}
	case editLeads:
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
