package revert

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A lower limit need not show as a kill or as throttling. A start may outlast its probe, or a program may exit. This file decides from the
// pods whether such a failure followed a cut.

// cutBefore returns the rollout that cut a limit of a failing pod, for a finding that describes the failure.
func cutBefore(pod *facts.Pod, f check.Finding) (changed.Change, bool) {
	isOfPod := f.Subject.Kind == "Pod" && f.Subject.Name == pod.Object.Name && !f.OfWorkload
	isAboutNode := f.Code.Has(report.SharedByNode) || f.Code.Group() == report.GroupPlacement || f.Code.Group() == report.GroupAdmission
	if !isOfPod || isAboutNode || pod.Snap == nil || f.Severity == report.Info || f.Plays() != report.RoleCause {
		return changed.Change{}, false
	}
	since := pod.Object.CreationTimestamp.Time
	for _, container := range pod.Containers() {
		isMeant := f.Subject.Container == "" || f.Subject.Container == container.Name
		if isMeant && failsSince(container, since) {
			c, found := changed.Last(pod, anyFailureOf(container, since))
			return c, found && len(c.CutLimits()) > 0
		}
	}
	return changed.Change{}, false
}

// failsSince reports whether a container runs without being ready, or has failed after a time. One that never ran has not met its limits.
func failsSince(container facts.Container, since time.Time) bool {
	end := container.End()
	hasCompleted := end != nil && end.ExitCode == 0 && container.Status.State.Terminated != nil
	hasFailed := end != nil && !hasCompleted && !end.FinishedAt.Time.Before(since)
	return hasFailed || (container.Running() && !container.RunsToCompletion() && !container.Status.Ready)
}

// anyFailureOf describes a failure of any kind. An older pod shares it only if it has failed since the failing pod was created.
func anyFailureOf(failing facts.Container, since time.Time) changed.Failure {
	return changed.Failure{Container: failing.Name, InStatus: true, In: func(replica *corev1.Pod) (facts.Answer, time.Time) {
		fails := slices.ContainsFunc(facts.ContainersOf(replica), func(container facts.Container) bool {
			return container.Name == failing.Name && failsSince(container, since)
		})
		if fails && replica.DeletionTimestamp == nil { // the rollout stops older pods
			return facts.Yes, time.Time{}
		}
		return facts.No, time.Time{}
	}}
}

// withCutTakenBack returns the fixes of a finding with the way back from a cut. That leads while the older pods work, unless the finding
// has an edit of its own for a rollout that changed more than amounts.
func (w WayBack) withCutTakenBack(f check.Finding) []check.Remedy {
	c, wasCut := cutBefore(w.Pod, f)
	first, hasFix := check.LeadingRemedy(f.Remedies)
	if !wasCut || !hasFix || c.Old || first.GoesBack || editsCutLimit(first, c) {
		return f.Remedies
	}
	back, possible := w.goBack(f.Subject, c)
	switch {
	case !possible:
		return f.Remedies
	case c.Reversible && (c.OnlyOfAmounts() || !changesValues(first)):
		return ledBy(back, f.Remedies)
	}
	back.Alternative = true
	return slices.Insert(slices.Clone(f.Remedies), firstAlternative(f.Remedies), back)
}

// editsCutLimit reports whether a fix already changes a limit that was cut.
func editsCutLimit(r check.Remedy, c changed.Change) bool {
	return slices.ContainsFunc(c.CutLimits(), func(cut facts.Difference) bool {
		return slices.ContainsFunc(r.Changes, func(edit change.FieldChange) bool {
			return edit.Field == cut.Field || edit.Field == "resources."+cut.Field
		})
	})
}
