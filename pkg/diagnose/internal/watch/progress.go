package watch

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// Plan states the bound of a watch.
func (l *Log) Plan() string {
	watch := "the watch (--for)"
	if l.Rollout.Batch {
		watch = "completion (--for)"
	}
	sync := ""
	if l.SyncTimeout > 0 {
		sync = "up to " + Duration(l.SyncTimeout) + " for a sync, "
	}
	return fmt.Sprintf("Watching %s for at most %s: %sup to %s for the rollout (--rollout-timeout), then up to %s for %s.",
		l.Ref, Duration(l.Bound()), sync, Duration(l.RolloutBudget()), Duration(l.Budget()), watch)
}

// Progress is a line for someone who waits. phase is that line without the time, so it changes only when something happens.
func (v *Verdict) Progress() (line, phase string) {
	l := v.log
	if v.awaitsSync {
		phase = "waiting for the sync: " + v.noChangeArrived()
		return fmt.Sprintf("%s (%s of %s)", phase, Duration(l.Elapsed()), Duration(l.SyncTimeout)), phase
	}
	switch v.Reason {
	case RolloutIncomplete:
		phase = "waiting for the rollout: " + v.progress()
	case NotRunYet:
		phase = "waiting for the next Job"
	case TooFewRuns:
		phase = "waiting for the next Job: " + v.runsText()
	case StillRunning:
		phase = "waiting for completion"
	case StillGrowing:
		return fmt.Sprintf("watched %s of up to %s: %s", Duration(v.Watched), Duration(l.Budget()), v.headline()), string(v.Reason)
	default:
		goal := Duration(min(v.Needed, v.earlier()+l.Budget()))
		return fmt.Sprintf("watched %s of %s: no failure", Duration(v.Watched+v.earlier()), goal), goal
	}
	return fmt.Sprintf("%s (%s)", phase, Duration(l.Elapsed())), phase
}

// Extension says why the watch takes longer than usual, or why it will be too short. It is "" otherwise.
func (v *Verdict) Extension() string {
	l := v.log
	switch {
	case v.awaitsSync:
		return "The template has not changed yet, so the watch waits for the sync. Ctrl-C prints the answer for the present pods."
	case v.Reason == RolloutIncomplete && l.RolledOut.IsZero() && l.Now.Sub(l.RolloutStarted) > l.RolloutTimeout:
		return fmt.Sprintf("The rollout has not exceeded its progress deadline, so the wait is extended to at most %s.", Duration(l.RolloutBudget()))
	case v.Reason == StillGrowing:
		return fmt.Sprintf("Memory is still growing, so the watch is extended until it levels off, to at most %s.", Duration(l.Budget()))
	case v.Reason != TooShort, v.Needed-v.earlier() <= cmp.Or(l.For, Usual):
		return ""
	}
	why := "the usage that can be read shows no trend sooner"
	if v.Needed == neededAfter(v.before.lasted()) {
		why = "it used to fail after " + check.Duration(v.before.lasted())
	}
	if v.Needed-v.earlier() > l.Budget() {
		return fmt.Sprintf("A watch of %s can show a failure, but no fix. That takes --for %s, because %s.", Duration(l.Budget()), Duration(roundUp(v.Needed)), why)
	}
	return fmt.Sprintf("The watch is extended to %s, because %s.", Duration(v.Needed), why)
}

func (v *Verdict) progress() string {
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

// Duration is as a flag takes it: "45s", "2m" or "1h30m".
func Duration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.Round(time.Second).String())
}
