package memory

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// limitDuringPendingResize returns the limit that is still in force while a resize to a higher one is pending, or 0 if none is pending.
func limitDuringPendingResize(container facts.Container) uint64 {
	limits := memcg.ContainerLimits(container)
	if len(limits) < 2 {
		return 0
	}
	inSpec := limits[0]
	inForce := limits[1]
	if inForce < inSpec {
		return inForce
	}
	return 0
}

// resizeOrder is how a container's last OOM kill relates to an in-place resize of its memory limit.
type resizeOrder int

const (
	// killedAtPresentLimit includes a container that was never resized.
	killedAtPresentLimit resizeOrder = iota
	// killedBeforeResize: the new limit has not failed.
	killedBeforeResize
	// resizeMissed: the kubelet reports the new limit, but left the old one on the pod's cgroup. See [facts.MissesResize].
	resizeMissed
)

// resizeOrderOf orders the last kill and the last resize by their times. Where a time is missing, it uses the limit in the kernel log.
func resizeOrderOf(pod *facts.Pod, v oomVerdict) resizeOrder {
	own := memcg.ContainerLimits(v.container)
	if (v.limit != limitContainer && v.limit != limitPod) || len(own) == 0 {
		return killedAtPresentLimit
	}
	pending := limitDuringPendingResize(v.container) > 0
	if !pending && podKeptOldLimit(pod, v) {
		return resizeMissed
	}
	if v.limit == limitPod {
		return killedAtPresentLimit
	}
	resize := pod.Resize(v.container.Name, corev1.ResourceMemory)
	end := terminationOrEmpty(v.container.End())
	endedByKill := end.Reason == facts.ReasonOOMKilled && !end.FinishedAt.IsZero()
	before := pending || (endedByKill && resize.At.After(end.FinishedAt.Time) && !pod.KilledSinceStatus(v.container))
	if n := len(v.kills); n > 0 && v.kills[n-1].limitBytes() > 0 {
		logged := v.kills[n-1]
		logLacksLastKill := endedByKill && logged.Time.HasWall && end.FinishedAt.Sub(logged.Time.Wall) >= killLag
		isLastExit := end.FinishedAt.IsZero() || (logged.Time.HasWall && end.FinishedAt.Sub(logged.Time.Wall) < killLag)
		resized := resize.Resize != facts.NotResized || (isLastExit && len(own) > 1 && isBelow(logged.limitBytes(), own[1]))
		before = resized && isBelow(logged.limitBytes(), own[0]) && (before || !logLacksLastKill)
	}
	if before {
		return killedBeforeResize
	}
	return killedAtPresentLimit
}

// isBelow reports whether a cgroup's limit is lower than one in a spec by more than the rounding to pages of any size.
func isBelow(limit, inSpec uint64) bool { return saturated(limit, 64<<10) < inSpec }

// podKeptOldLimit reports whether a finished resize has left the pod's cgroup with less than its containers' limits. Without the cgroup,
// it infers that from a kubelet with the bug, and a container that crash-looped both before and after the resize.
func podKeptOldLimit(pod *facts.Pod, v oomVerdict) bool {
	resize := pod.Resize(v.container.Name, corev1.ResourceMemory)
	if resize.Resize == facts.NotResized || facts.RolloutOfPod(pod.Object).Updated == 0 || facts.HasFixFor(pod.Node, facts.MissesResize) {
		return false
	}
	wanted := memsize.Bytes(cgroup.SumOfLimits(pod.Object, resourcehelper.PodResourcesOptions{}))
	limit, limited := pod.MemoryLimit()
	if !limited || pod.GroupsErr == nil {
		return limited && isBelow(limit, wanted)
	}
	if resize.At.IsZero() || !terminationOrEmpty(v.container.End()).StartedAt.After(resize.At) {
		return false
	}
	if n := len(v.kills); n > 0 && v.kills[n-1].Time.Wall.After(resize.At) && v.kills[n-1].limitBytes() > 0 {
		return v.kills[n-1].limit.Level == cgroup.Pod && isBelow(v.kills[n-1].limitBytes(), wanted)
	}
	loopedBefore := slices.ContainsFunc(exits.ContainerEvents(pod, v.container, "BackOff"), func(e corev1.Event) bool { return facts.FirstSeen(e).Before(resize.At) })
	return loopedBefore && facts.MayMissResize(pod, v.container)
}

// limitBeforeResize returns the limit at which a resized container was killed, or 0 if neither its status nor its pod's cgroup still has it.
func limitBeforeResize(pod *facts.Pod, v oomVerdict) uint64 {
	if pod.GroupsErr == nil && resizeOrderOf(pod, v) == resizeMissed {
		limit, _ := pod.MemoryLimit()
		return limit
	}
	return limitDuringPendingResize(v.container)
}

// missedResizeCause is the cause of kills at a limit that a resize should have replaced. Only a new pod gets a new cgroup.
func missedResizeCause(pod *facts.Pod, v oomVerdict) cause {
	amounts := v.container.Resources
	const summary = "Recreate the pod, so that the new limit applies."
	recreate := fix.RestartPod(pod, summary)
	if !facts.IsBare(pod.Object) { // the resize did not change the template
		recreate = fix.Recreate(pod, v.container.Name, summary, corev1.ResourceList{corev1.ResourceMemory: *amounts.Requests.Memory()}, corev1.ResourceList{corev1.ResourceMemory: *amounts.Limits.Memory()})
	}
	recreate.Effect = check.Capitalize(cmp.Or(pod.Fault(facts.MissesResize), "this is a bug of older kubelets")) + "."
	measured := pod.GroupsErr == nil || len(v.kills) > 0
	text := fmt.Sprintf("the resize to %s did not reach the pod's cgroup (kubernetes#138760)", amounts.Limits.Memory())
	if !measured {
		text = "most likely " + text
	}
	return cause{reason: "ResizeNotApplied", shortFix: "recreate the pod", text: check.Capitalize(text), confidence: provenIf(measured), fixes: []check.Remedy{recreate}}
}

// describeResized updates a finding for a container that was resized after its kill. It suggests no further change, because the new limit
// has not failed, unless the resize is infeasible.
func describeResized(pod *facts.Pod, v oomVerdict, f *check.Finding) {
	limit := v.container.Resources.Limits.Memory()
	if limitDuringPendingResize(v.container) > 0 && fix.ResizeInfeasible(pod) {
		why := fmt.Sprintf("the resize to %s is infeasible, and demand above %s is unknown.", limit, memsize.FormatSize(limitDuringPendingResize(v.container)))
		if raise, ok := memsize.RaiseLimit(pod, v.container, false, memsize.Need{Why: why}); ok {
			f.Remedies = []check.Remedy{raise}
			return
		}
	}
	f.Headline = check.Headline(fmt.Sprintf("%s before the resize to %s", f.Headline, limit))
	f.ShortFix = "verify the resize"
	if limitDuringPendingResize(v.container) > 0 {
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Check the resize to %s, which the kubelet has not applied yet.", limit),
			Steps: change.Describe(change.Pod(pod.Object.Namespace, pod.Object.Name))}}
		return
	}
	killedAt := reachedLimitBytes(pod, v)
	changed := "set"
	if killedAt > 0 && v.container.Resources.Limits.Memory().CmpInt64(int64(killedAt)) > 0 {
		changed = "raised"
	}
	f.Remedies = []check.Remedy{check.NoChange(fmt.Sprintf("Monitor the container. It has not been killed since its limit was %s to %s.", changed, limit))}
	if s, runs := measureLimitSizing(pod, v.container); runs && killedAt > 0 && s.limit/3*2 >= killedAt { // 50% more ends the warning
		f.Severity = report.Info
		f.Past = true
		f.Figures = nil
		s.addTo(pod, f)
	}
}
