package verify

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// DescribeTimeouts returns a sentence that says how long each phase of the watch can take.
func (l *Log) DescribeTimeouts() string {
	if l.onlyTarget() {
		return fmt.Sprintf("Waiting up to %s for the rollout of %s (--rollout-timeout).", check.FormatDuration(l.SyncTimeout+l.MaxRolloutWait()), l.Ref)
	}
	watch := "the watch (--for)"
	if l.Rollout.Batch {
		watch = "completion (--for)"
	}
	sync := ""
	if l.SyncTimeout > 0 {
		sync = "up to " + check.FormatDuration(l.SyncTimeout) + " for a sync, "
	}
	return fmt.Sprintf("Watching %s for at most %s: %sup to %s for the rollout (--rollout-timeout), then up to %s for %s.",
		l.Ref, check.FormatDuration(l.MaxTotalTime()), sync, check.FormatDuration(l.MaxRolloutWait()), check.FormatDuration(l.MaxWatchTime()), watch)
}

// Progress returns a progress line for the waiting user. phase omits the elapsed time, so it changes only when something happens.
func (v *Verdict) Progress() (line, phase string) {
	l := v.log
	if v.awaitsSync {
		phase = "waiting for the sync: " + v.pendingSyncText()
		return fmt.Sprintf("%s (%s of %s)", phase, check.FormatDuration(l.Elapsed()), check.FormatDuration(l.SyncTimeout)), phase
	}
	switch v.Reason {
	case RolloutIncomplete:
		phase = "waiting for the rollout: " + v.rolloutStatus()
	case PodFailed:
		phase = "waiting for the rollout: the kubelet still rejects new pods"
	case NotRunYet:
		phase = "waiting for the next Job"
	case TooFewRuns:
		phase = "waiting for the next Job: " + v.runsText()
	case StillRunning:
		phase = "waiting for completion"
	case StillGrowing:
		return fmt.Sprintf("watched %s of up to %s: %s", check.FormatDuration(v.Watched), check.FormatDuration(l.MaxWatchTime()), v.headline()), string(v.Reason)
	default:
		goal := check.FormatDuration(min(v.Needed, v.timeBeforeWatch()+l.MaxWatchTime()))
		return fmt.Sprintf("watched %s of %s: no failure", check.FormatDuration(v.Watched+v.timeBeforeWatch()), goal), goal
	}
	return fmt.Sprintf("%s (%s)", phase, check.FormatDuration(l.Elapsed())), phase
}

// ExtensionNotice returns a sentence that says why the watch takes longer than usual or will be too short, or "".
func (v *Verdict) ExtensionNotice() string {
	l := v.log
	switch {
	case v.awaitsSync:
		return "The template has not changed yet, so the watch waits for the sync. Ctrl-C prints the answer for the present pods."
	case v.Reason == RolloutIncomplete && l.RolledOut.IsZero() && l.Now.Sub(l.RolloutStarted) > l.RolloutTimeout:
		return fmt.Sprintf("The rollout has not exceeded its progress deadline, so the wait is extended to at most %s.", check.FormatDuration(l.MaxRolloutWait()))
	case v.Reason == StillGrowing:
		return fmt.Sprintf("Memory is still growing, so the watch is extended until it levels off, to at most %s.", check.FormatDuration(l.MaxWatchTime()))
	case v.Reason != TooShort, v.Needed-v.timeBeforeWatch() <= cmp.Or(l.For, DefaultWatchTime):
		return ""
	}
	if v.Needed != requiredWatchTime(v.before.timeToFailure()) && !slices.ContainsFunc(l.podsByRevision(true), (*Pod).sampled) {
		return fmt.Sprintf("No usage has been read yet. If that stays so, confirming a fix takes a watch of %s.", check.FormatDuration(roundUp(v.Needed)))
	}
	why := "the usage that can be read shows no trend sooner"
	if v.Needed == requiredWatchTime(v.before.timeToFailure()) {
		why = "it used to fail after " + check.Duration(v.before.timeToFailure())
	}
	if v.Needed-v.timeBeforeWatch() > l.MaxWatchTime() {
		return fmt.Sprintf("A watch of %s may be too short to confirm a fix. That takes --for %s, because %s.", check.FormatDuration(l.MaxWatchTime()), check.FormatDuration(roundUp(v.Needed)), why)
	}
	return fmt.Sprintf("The watch is extended to %s, because %s.", check.FormatDuration(v.Needed), why)
}

// rolloutStatus describes how far the rollout is, and why a new pod is waiting.
func (v *Verdict) rolloutStatus() string {
	r := v.log.Rollout
	text := fmt.Sprintf("%d of %s updated, %d ready", r.Updated, check.Plural(int64(r.Wanted), "pod"), r.Ready)
	switch {
	case r.Batch:
		text = "no pod is running yet"
	case v.log.Ref.IsPod() && r.Updated == 0:
		text = "the resize is pending"
	}
	if p := v.log.blockingPod(); p != nil && p.Waiting != "" {
		text += ", " + check.Truncate(p.Waiting, 40)
	}
	return text
}

func (v *Verdict) runsText() string {
	return fmt.Sprintf("%d of %d Jobs completed", v.completedRuns, v.neededRuns)
}
