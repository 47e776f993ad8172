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

// observeSync reads the state of the GitOps tool that applies the workload. At the first reading it decides whether a commit may still be
// on its way: that is so unless the tool is stopped, or has just changed the template.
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
	changes, _ := l.differences()
	justChanged := l.Previous != nil && len(changes) > 0 && l.Started.Sub(l.changed) < timeout
	if l.trouble.Stops || (justChanged && !l.isFixUnapplied()) {
		return
	}
	l.SyncTimeout = timeout
	if chosen := l.RolloutLimit == 0 && l.RolloutTimeout > 0; chosen {
		l.SyncTimeout = min(timeout, l.RolloutTimeout)
	}
}

// isFixUnapplied reports whether the deployer has a higher limit than the workload.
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

// awaitSync keeps the failures of a template from ending the watch while its successor may still arrive.
func (v *Verdict) awaitSync() {
	l := v.log
	unapplied := !l.Synced && l.isFixUnapplied()
	if unapplied {
		*v = Verdict{State: report.StateTooEarly, Reason: NotSynced, Final: true, Needed: v.Needed, Remaining: v.Needed, log: l, before: v.before}
	}
	needsChange := unapplied || v.failed() || slices.ContainsFunc(l.pods(true), (*Pod).hasFailed)
	if v.Final && needsChange && l.expectsSync() && l.Elapsed() < l.SyncTimeout {
		v.Final = false
		v.awaitsSync = true
	}
}

// noChangeArrived is the text for a watch that saw no sync change the workload, or "".
func (v *Verdict) noChangeArrived() string {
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

// afterSync is the next step for a fix that the deployer has and the workload lacks.
func (v *Verdict) afterSync() check.Remedy {
	l := v.log
	r := check.Remedy{Summary: "Verify again after the sync.", Steps: v.command(0)}
	if l.trouble.Stops {
		r = check.Remedy{Summary: check.Sentences(l.trouble.State, l.trouble.Advice), Steps: l.trouble.Look}
	} else if l.origin.Sync().Manual {
		r.Summary = fmt.Sprintf("Sync %s as you usually do, and verify again.", l.origin.Manager.Release())
	}
	r.Warn(report.CautionSideEffect, l.trouble.RollsOut)
	return r
}
