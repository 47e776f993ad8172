package watch

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// observeSync records the state of the GitOps tool that applies the workload. At the first reading it sets how long to wait for a sync,
// unless the tool is stopped or has just changed the template.
func (l *Log) observeSync(s *snapshot.Snapshot, first bool) {
	origin := facts.ReadSources(s).OriginOf(l.Workload.Meta, nil)
	if !origin.Manager.SyncsManifests() || l.Workload.Job != nil {
		return
	}
	if origin.DeployerWasRead() || !l.origin.DeployerWasRead() { // keep the last known state if this reading lacks it
		l.origin = origin
		l.trouble, _ = fix.SyncTroubleOf(s, origin, l.Workload, "")
	}
	if !first {
		return
	}
	timeout := origin.SyncTimeout()
	changes, _ := l.latestChanges()
	justChanged := l.Previous != nil && len(changes) > 0 && l.Started.Sub(l.revisionCreated) < timeout
	if l.trouble.Blocks || (justChanged && !l.isFixUnapplied()) {
		return
	}
	l.SyncTimeout = timeout
	if setByUser := l.RolloutLimit == 0 && l.RolloutTimeout > 0; setByUser {
		l.SyncTimeout = min(timeout, l.RolloutTimeout)
	}
}

// isFixUnapplied reports whether the GitOps tool's object specifies a higher limit than the workload has.
func (l *Log) isFixUnapplied() bool {
	if l.Workload == nil || l.Workload.Spec == nil {
		return false
	}
	return slices.ContainsFunc(slices.Concat(l.Workload.Spec.InitContainers, l.Workload.Spec.Containers), func(container corev1.Container) bool {
		return len(facts.ResourcesAbove(l.origin.UnappliedTo(l.Workload, container.Name).Limits, container.Resources.Limits)) > 0
	})
}

// expectsSync reports whether a change may still be on its way.
func (l *Log) expectsSync() bool { return l.SyncTimeout > 0 && !l.Synced }

// awaitSync keeps the watch running despite a failure while a GitOps sync may still deliver the fix. If the tool has the fix but has not
// applied it, the reason becomes NotSynced.
func (v *Verdict) awaitSync() {
	l := v.log
	unapplied := !l.Synced && l.isFixUnapplied()
	if unapplied {
		*v = Verdict{State: report.StateTooEarly, Reason: NotSynced, Final: true, Needed: v.Needed, Remaining: v.Needed, log: l, before: v.before}
	}
	needsChange := unapplied || v.failed() || (v.Reason != TargetReached && slices.ContainsFunc(l.podsByRevision(true), (*Pod).hasFailed))
	if v.Final && needsChange && l.expectsSync() && l.Elapsed() < l.SyncTimeout {
		v.Final = false
		v.awaitsSync = true
	}
}

// pendingSyncText returns a message that the expected GitOps sync has not changed the workload, or "" if no sync is expected.
func (v *Verdict) pendingSyncText() string {
	l := v.log
	if !l.expectsSync() || !l.origin.Manager.Known() {
		return ""
	}
	text := "no change has arrived from " + l.origin.Manager.Release()
	if l.Elapsed() >= l.SyncTimeout {
		text += " in " + check.Duration(l.Elapsed())
	}
	return text
}

// syncRemedy returns the next step when the GitOps tool has the fix but has not applied it to the workload.
func (v *Verdict) syncRemedy() check.Remedy {
	l := v.log
	r := check.Remedy{Summary: "Verify again after the sync.", Steps: v.verifyCommand(0)}
	if l.trouble.Blocks {
		r = check.Remedy{Summary: check.Sentences(l.trouble.State, l.trouble.Advice), Steps: l.trouble.Inspect}
	} else if l.origin.Sync().Manual {
		r.Summary = fmt.Sprintf("Sync %s as you usually do, and verify again.", l.origin.Manager.Release())
	}
	r.Warn(report.CautionSideEffect, l.trouble.RollsOut)
	return r
}
