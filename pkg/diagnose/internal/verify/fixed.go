package verify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file compares a fixed workload with its state before the fix.

// title returns the title of the answer. It is "Fixed" only if the data show that something was wrong before, as a rollback does.
func (v *Verdict) title() string {
	switch {
	case v.State != report.StateFixed, v.before.failure != nil, v.isAboutEviction(), v.outgrewOldLimit(), v.log.Target != "", v.log.earlierRejection() != "":
		return check.Capitalize(strings.ReplaceAll(v.State, "-", " "))
	case v.Reason == Completed:
		return "Completed"
	}
	if _, measured := v.throttledAfterRaise(); measured || v.starvationEnded() || v.wentBack() {
		return "Fixed"
	}
	return "No failure in " + v.coveredTimeText()
}

// wentBack reports whether the latest change returned to an earlier template, from a revision that was new or never reached all pods. That
// revision's pods are gone, and their failures with them.
func (v *Verdict) wentBack() bool {
	l := v.log
	if l.Previous == nil || l.isCronJob() || (len(v.changes) == 0 && !l.changedMetadata()) {
		return false
	}
	returned := l.Previous.Created.After(l.revisionCreated) || l.repeatsOlderRevision()
	outlived := slices.ContainsFunc(l.podsByRevision(true), func(p *Pod) bool { return p.Live && p.Created.Before(l.Previous.Created) })
	return returned && (outlived || l.Now.Sub(l.Previous.Created) < changed.Recent)
}

// outgrewOldLimit reports whether a container has used more memory than its old limit allowed.
func (v *Verdict) outgrewOldLimit() bool {
	return slices.ContainsFunc(v.Containers(), func(container report.WatchedContainer) bool {
		memory, _ := v.limitChanges(&Container{Name: container.Name, MemoryLimit: container.LimitBytes})
		return memory.raised() && container.PeakBytes != nil && *container.PeakBytes > memory.before
	})
}

// throttledAfterRaise returns the highest share of throttled CFS periods among the containers. measured is false unless the fix raised a
// CPU limit and throttling was measured.
func (v *Verdict) throttledAfterRaise() (share float64, measured bool) {
	for _, container := range v.Containers() {
		if container.Throttled != nil {
			share = max(share, *container.Throttled)
			measured = true
		}
	}
	return share, measured && v.RaisedCPU()
}

// fixedHeadline returns the headline of a "fixed" verdict, which names the symptoms that were not seen.
func (v *Verdict) fixedHeadline() string {
	failure := v.before.failure
	if share, measured := v.throttledAfterRaise(); measured && failure == nil {
		return fmt.Sprintf("throttled in %s of CFS periods", check.Percent(share))
	}
	if worst, measured := v.waitAfterRaise(); measured && failure == nil {
		return worst.waitText()
	}
	text := "no restart, memory growth or throttling"
	if slices.ContainsFunc(v.runs(), run.grows) {
		text = "no restart or throttling"
	}
	if v.fixedConfidence() == report.Possible || v.toleratedBurstsFigure() != nil {
		text = "no restart"
	}
	if v.isAboutEviction() || (failure != nil && failure.Reason == reasonEvicted) {
		return "no eviction or restart in " + v.coveredTimeText()
	}
	if failure == nil && !v.outgrewOldLimit() && !v.wentBack() { // the title already shows the watched time
		return text
	}
	return text + " in " + v.coveredTimeText()
}

// Conclusion returns the closing message for a fixed workload, as a remedy that changes nothing.
func (v *Verdict) Conclusion() check.Remedy {
	_, cpuFix := v.throttledAfterRaise()
	summary := "If it has failed before, watch twice as long as that took, with --for."
	switch failure := v.before.failure; {
	case v.log.Target != "":
		summary = v.targetConclusion()
	case v.Reason == Completed:
		summary = "It runs to completion."
	case v.isAboutEviction():
		summary = v.evictionConclusion()
	case failure != nil && failure.OOM():
		summary = "The OOM kills have stopped."
	case failure != nil && failure.Reason == reasonEvicted:
		summary = "The evictions have stopped."
	case failure != nil:
		summary = "The restarts have stopped."
	case v.log.earlierRejection() != "":
		summary = "The rejections have stopped."
	case cpuFix:
		summary = "The throttling has stopped."
	case v.starvationEnded():
		summary = "It is not starved of CPU time."
	case v.outgrewOldLimit():
		summary = "The new limit holds what the old one did not."
	case v.wentBack():
		summary = "The rollback is complete, and its pods run without a failure."
	}
	return check.Remedy{Summary: summary, NoChange: true, Action: report.ActionOK}
}

// timesOldLimit compares a usage with the limit before the fix. It is "" unless the fix raised that limit and the usage exceeds it.
func timesOldLimit(usage float64, limit limitChange) string {
	if !limit.raised() || usage <= float64(limit.before) {
		return ""
	}
	times := strings.TrimSuffix(fmt.Sprintf("%.1f", usage/float64(limit.before)), ".0")
	if times == "1" {
		return ", above the old limit"
	}
	return ", " + times + " times the old limit"
}
