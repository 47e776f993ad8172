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

// SettingRemedy returns a fix that makes an edit of the program's settings, and sets the container's memory limit too unless limit is 0.
// goal is its summary.
func SettingRemedy(p *profile.Profile, e setting.Edit, goal string, limit uint64) check.Remedy {
	var resources corev1.ResourceRequirements
	if limit > 0 {
		resources = Resources(p.Container.Resources, limit)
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

// Remedies returns the edit of the setting and, if one is possible, the higher memory limit. The edit comes first if Leads is set and the
// edit is reliable.
func (ch Choice) Remedies(p *profile.Profile) []check.Remedy {
	c, k := p.Pod, p.Container
	edit := SettingRemedy(p, ch.Edit, ch.Goal, 0)
	if node := Allocatable(c); ch.Need == nil || (node > 0 && ch.Need.Limit > node) {
		return []check.Remedy{edit}
	}
	need := *ch.Need
	editLeads := ch.Leads && ch.Edit.Reliable()
	if editLeads {
		need.If = ch.If
	}
	raise, ok := Raise(c, k, false, need)
	switch {
	case !ok:
		return []check.Remedy{edit}
	case editLeads:
		return []check.Remedy{edit, raise}
	}
	raise.Short = cmp.Or(raise.Short, "raise the memory limit")
	return []check.Remedy{raise, ch.Edit.AsAlternative(StayAt(PresentLimit(p, Bytes(k.Resources.Limits))))}
}

// StayAt returns a phrase such as "To stay at 1Gi", which introduces an alternative to a higher limit.
func StayAt(limit uint64) string { return fmt.Sprintf("To stay at %s", Text(limit)) }

// Warn adds a side-effect caution to a remedy.
func Warn(r check.Remedy, format string, args ...any) check.Remedy {
	r.Warn(report.CautionSideEffect, fmt.Sprintf(format, args...))
	return r
}
