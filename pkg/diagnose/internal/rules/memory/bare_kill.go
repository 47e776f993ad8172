package memory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/procs"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// limitFromUnattributedKill sets in v which limit was hit, from a "Killed process" line that lacks its OOM report, as left by grep or the
// kernel's rate limit. Such a line shows only whether a cgroup or the node ran out of memory. It returns false if no line matches.
func limitFromUnattributedKill(pod *facts.Pod, e oomEvidence, v *oomVerdict) bool {
	end := v.container.End()
	if end == nil {
		return false
	}
	match, matchConfidence, ambiguous := unattributedKillOfLastExit(pod, e.lone, v.container, end)
	if ambiguous {
		return false
	}
	if match == nil {
		earlier, confidence, ok := killOfEarlierRun(pod, v.container)
		if !ok {
			return false
		}
		match = &earlier
		matchConfidence = confidence
		v.earlier = true
	}
	switch {
	case match.Global:
		v.limit = limitNode
		v.why = "the log line names no cgroup limit"
	case match.Constraint == kernlog.ConstraintMemcg && len(memcg.ContainerLimits(v.container)) > 0:
		v.limit = limitContainer
		v.why = "the log line reports a cgroup limit, and the container's limit is the closest"
	default:
		return false
	}
	v.confidence = matchConfidence
	v.line = &match.Kill
	v.because = append(v.because, match.evidence("the only record of the kill"))
	return true
}

// unattributedKillOfLastExit returns the kill that most likely caused the container's last exit, or nil. It prefers the last kill that
// matches the exit, and otherwise takes one that can have had no other victim. ambiguous is set if both a node OOM and a cgroup OOM match.
func unattributedKillOfLastExit(pod *facts.Pod, kills []unattributedKill, container facts.Container, end *corev1.ContainerStateTerminated) (match *unattributedKill, confidence report.Confidence, ambiguous bool) {
	for i := range kills {
		k := &kills[i]
		if !killMatchesExit(pod, k.Kill, container, end) {
			continue
		}
		if match != nil && match.Global != k.Global {
			return nil, "", true
		}
		match = k
	}
	i := slices.IndexFunc(kills, func(kill unattributedKill) bool { return isOnlyPossibleVictim(pod, kill.Kill, container, end) })
	if match != nil || i < 0 {
		return match, report.Likely, false
	}
	if end.Reason == facts.ReasonOOMKilled && !kills[i].Global { // the status alone would make that likely
		return &kills[i], report.Likely, false
	}
	return &kills[i], report.Possible, false
}

// killOfEarlierRun returns the last logged kill without a cgroup that probably terminated an earlier run of the container, one that its
// status no longer shows. It applies only if the pod's cgroups were not read, and the last run did not end by SIGKILL.
func killOfEarlierRun(pod *facts.Pod, container facts.Container) (unattributedKill, report.Confidence, bool) {
	end := container.End()
	if pod.GroupsErr == nil || end == nil || container.Status.RestartCount == 0 {
		return unattributedKill{}, "", false
	}
	if end.Reason == facts.ReasonOOMKilled || exits.BySIGKILL(end) {
		return unattributedKill{}, "", false
	}
	for _, kill := range slices.Backward(oomOf(pod).lone) {
		at := kill.Time
		afterLastRun := !end.StartedAt.IsZero() && at.Wall.After(end.FinishedAt.Time)
		outsideRuns := at.HasWall && (at.Wall.Before(pod.Object.CreationTimestamp.Time) || afterLastRun)
		if outsideRuns || !victimFitsLimit(pod, kill.Kill, container) {
			continue
		}
		match := matchKill(pod.Object, pod.Node, container, kill.Kill)
		if !match.isStrong() || match.sameScoreAdj == facts.No {
			continue
		}
		if matchesOtherPod(pod, kill.Kill, match) {
			return kill, report.Possible, true
		}
		return kill, report.Likely, true
	}
	return unattributedKill{}, "", false
}

// victimFitsLimit reports whether the victim's memory fits in the container's limit. It is always true for a node OOM.
func victimFitsLimit(pod *facts.Pod, kill kernlog.Kill, container facts.Container) bool {
	if kill.Global {
		return true
	}
	limit, limited := pod.MemoryLimit()
	if own := memcg.ContainerLimits(container); len(own) > 0 {
		limit = own[0]
		limited = true
	}
	return limited && (len(kill.Victims) == 0 || kill.Victims[0].AnonRSSKB <= limit>>10)
}

// unattributedKill is a kill whose victim's cgroup is unknown: a single line of the kernel log, or an event of node-problem-detector.
type unattributedKill struct {
	kernlog.Kill
	event *corev1.Event
}

// lacksVictimCgroup reports whether the kernel log does not name the cgroup of a kill's victim.
func lacksVictimCgroup(k kernlog.Kill) bool { return victimCgroup(k) == "" }

// victimCgroup returns the victim's cgroup or one of its ancestors, or "" if the log has none. If the line with the victim's cgroup is
// truncated, it returns the cgroup whose limit was hit.
func victimCgroup(k kernlog.Kill) string {
	for _, group := range []string{k.TaskMemcg, k.GroupKill, k.OOMMemcg} {
		if cgroup.ParsePath(group).PodUID != "" {
			return group
		}
	}
	return cmp.Or(k.TaskMemcg, k.GroupKill)
}

// evidence quotes the log line or event of the kill. means explains it to the user.
func (k unattributedKill) evidence(means string) report.Evidence {
	if k.event != nil {
		return facts.EventEvidence(*k.event, means)
	}
	ev := killEvidence(podKill{Kill: k.Kill}, means)
	ev.Value = fmt.Sprintf("Killed process %d (%s)", k.PID, quoteName(k.Task))
	if k.Task == "" {
		ev.Value = "truncated OOM killer report"
	}
	return ev
}

// unattributedKills returns the kills without a cgroup in the kernel log or, if there is no log, in events.
var unattributedKills = facts.MemoizePerNode(func(n *facts.Node) []unattributedKill {
	var out []unattributedKill
	if log, err := n.KernelLog(); err == nil {
		for _, k := range log.Kills {
			if lacksVictimCgroup(k) {
				out = append(out, unattributedKill{Kill: k})
			}
		}
		return out
	}
	return killsFromEvents(n)
})

// killsFromEvents parses the kernel lines in node-problem-detector's events, under its default reason and a common custom one.
func killsFromEvents(n *facts.Node) []unattributedKill {
	var out []unattributedKill
	for _, e := range n.EventsOf(n.IsNodeEvent, "OOMKilling", "PodOOMKilling") {
		head := fmt.Sprintf("%s %s kernel: ", facts.LastSeen(e).UTC().Format(time.RFC3339), n.Name)
		line := head + strings.Replace(strings.ReplaceAll(e.Message, "\n", " "), "sacrifice child Killed", "sacrifice child\n"+head+"Killed", 1) + "\n"
		if log, err := kernlog.Parse(strings.NewReader(line), kernlog.Clock{}); err == nil && len(log.Kills) == 1 {
			out = append(out, unattributedKill{Kill: log.Kills[0], event: &e})
		}
	}
	return out
}

// lastUnattributedKill quotes the last kill whose victim may have been in any pod.
func lastUnattributedKill(e oomEvidence) (report.Evidence, bool) {
	if len(e.lone) == 0 {
		return report.Evidence{}, false
	}
	last := e.lone[len(e.lone)-1]
	if last.Global {
		return last.evidence("latest kill: no cgroup limit was reached; the log does not name the pod"), true
	}
	return last.evidence("latest kill: a cgroup limit was reached; the log does not name the pod"), true
}

// PossibleOOMKill returns the last kill that the log attributes to no pod, if it may have been in this pod and no counter excludes that.
func PossibleOOMKill(pod *facts.Pod) (report.Figure, report.Evidence, bool) {
	if pod.GroupsErr == nil || pod.Node.Name == "" {
		return report.Figure{}, report.Evidence{}, false
	}
	kills := oomOf(pod).lone
	for _, k := range slices.Backward(kills[max(0, len(kills)-maxAttributed):]) {
		fits := slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
			return (k.Constraint != kernlog.ConstraintMemcg || victimFitsLimit(pod, k.Kill, container)) && matchKill(pod.Object, pod.Node, container, k.Kill).sameScoreAdj != facts.No
		})
		tooOld := k.Time.HasWall && (k.Time.Wall.Before(pod.Object.CreationTimestamp.Time) || pod.At.Sub(k.Time.Wall) > 24*time.Hour)
		if !fits || tooOld || matchesOtherExit(pod, k.Kill) {
			continue
		}
		text := "the kernel OOM-killed " + victimName(k.Kill)
		if k.Global {
			text += " when the node ran out of memory"
		}
		return report.FigureNote.Row(text + "; the log does not name the pod"), k.evidence("the process may have belonged to this pod"), true
	}
	return report.Figure{}, report.Evidence{}, false
}

// killMatchesExit reports whether a kill without a cgroup matches a container's exit. It matches by time, by process name if it has no
// timestamp, or by the oom_score_adj that the kubelet assigned.
func killMatchesExit(pod *facts.Pod, kill kernlog.Kill, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	if kill.Time.HasWall && !end.FinishedAt.IsZero() {
		apart := end.FinishedAt.Sub(kill.Time.Wall).Abs()
		// Only a very close or a distant time decides. In between, the oom_score_adj must match too.
		if apart <= 2*time.Second || apart > killLag {
			return apart <= killLag
		}
	}
	if !kill.Time.HasWall && matchKill(pod.Object, pod.Node, container, kill).sameName && victimFitsLimit(pod, kill, container) {
		return end.Reason == facts.ReasonOOMKilled || exits.BySIGKILL(end)
	}
	if len(kill.Victims) == 0 || !kill.Victims[0].HasOOMScoreAdj || pod.Node.Object == nil {
		return false
	}
	capacity := pod.Node.Object.Status.Capacity.Memory().Value()
	adj, _, err := cgroup.OOMScoreAdj(pod.Object, container.Name, capacity, pod.KubeletMinor())
	return err == nil && adj == kill.Victims[0].OOMScoreAdj
}

// isOnlyPossibleVictim reports whether a kill without a timestamp fits this container, and no other on the node exited by SIGKILL.
func isOnlyPossibleVictim(pod *facts.Pod, kill kernlog.Kill, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	if kill.Time.HasWall || !exits.BySIGKILL(end) {
		return false
	}
	if !victimFitsLimit(pod, kill, container) || matchKill(pod.Object, pod.Node, container, kill).sameScoreAdj == facts.No {
		return false
	}
	for i := range pod.Pods {
		for _, other := range facts.ContainersOf(&pod.Pods[i]) {
			itself := pod.Pods[i].UID == pod.Object.UID && other.Name == container.Name
			if last := other.End(); exits.BySIGKILL(last) && !itself {
				return false
			}
		}
	}
	return true
}

// exitedByUnattributedKill reports whether a container's SIGKILL matches a kill without a cgroup, and has no other known cause. It is false
// if the pod's counters were read, because they decide.
func exitedByUnattributedKill(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	e := oomOf(pod)
	if _, counted := e.Slice.SubtreeCount("oom_kill"); counted || !exits.BySIGKILL(end) {
		return false
	}
	fits := slices.ContainsFunc(e.lone, func(kill unattributedKill) bool {
		match := matchKill(pod.Object, pod.Node, container, kill.Kill)
		if isOnlyPossibleVictim(pod, kill.Kill, container, end) {
			return true
		}
		corroborated := kill.Time.HasWall || match.isStrong()
		return killMatchesExit(pod, kill.Kill, container, end) && match.sameScoreAdj != facts.No && corroborated
	})
	if !fits {
		return false
	}
	cause, found := findSIGKILLSender(pod, container, end)
	return !found || !cause.duringThisRun
}

// unattributedKillWhileRunning returns the last kill without a cgroup that may have been in a container that is still running, with the
// reason and the confidence.
func unattributedKillWhileRunning(pod *facts.Pod, container facts.Container) (unattributedKill, string, report.Confidence, bool) {
	e := oomOf(pod)
	if pod.GroupsErr == nil || !container.Running() {
		return unattributedKill{}, "", "", false
	}
	var last unattributedKill
	var why string
	confidence := report.Confidence("")
	for _, kill := range slices.Backward(e.lone) {
		// Of processes that were killed together, the largest is the best evidence.
		if confidence != "" && (!killedWithin(kill.Kill, last.Kill, 2*time.Second) || victimBytes(kill.Kill) <= victimBytes(last.Kill)) {
			continue
		}
		if !mayBeInCurrentRun(pod, kill.Kill, container) {
			continue
		}
		if reason, rating, ok := rateKillInRunningContainer(pod, kill, container); ok {
			last = kill
			why = reason
			confidence = rating
		}
	}
	return last, why, confidence, confidence != ""
}

// rateKillInRunningContainer returns why the victim of a kill may have been a process of the container, and how likely that is. ok is false
// if nothing supports that, or if the evidence points to another container.
func rateKillInRunningContainer(pod *facts.Pod, kill unattributedKill, container facts.Container) (why string, confidence report.Confidence, ok bool) {
	match := matchKill(pod.Object, pod.Node, container, kill.Kill)
	match.sameName = match.sameName || slices.ContainsFunc(procs.Of(pod, container), func(p cgroup.Process) bool { return p.Name == kill.Task })
	unsupported := !match.isStrong() && !match.nearLimit
	contradicted := match.sameScoreAdj == facts.No && !match.sameName
	if unsupported || contradicted || matchesOtherExit(pod, kill.Kill) {
		return "", "", false
	}
	why = "the process name matches the container's program"
	confidence = report.Possible
	switch {
	case !match.isStrong():
		why = "the process used almost as much memory as the container's limit"
	case !match.sameName:
		why = "the process had the oom_score_adj that the kubelet assigned to the container"
	}
	// At a limit the kernel kills the largest process, so a victim below 2% of this limit probably belonged to another container.
	small := !kill.Global && victimBytes(kill.Kill) > 0 && victimBytes(kill.Kill) < uint64(container.Resources.Limits.Memory().Value())/50
	wellMatched := match.isStrong() && kill.Time.HasWall && !small
	if wellMatched && !matchesOtherPod(pod, kill.Kill, match) {
		confidence = report.Likely
	}
	return why, confidence, true
}

// mayBeInCurrentRun reports whether the size of the victim and the time of a kill fit the current run of a running container.
func mayBeInCurrentRun(pod *facts.Pod, kill kernlog.Kill, container facts.Container) bool {
	if !victimFitsLimit(pod, kill, container) {
		return false
	}
	if !kill.Time.HasWall { // after a restart, it may have been of an earlier run
		return container.Status.RestartCount <= 0
	}
	return !kill.Time.Wall.Before(container.Status.State.Running.StartedAt.Time) && !kill.Time.Wall.After(pod.At)
}

// victimBytes is the resident memory of the processes that were killed, in bytes.
func victimBytes(k kernlog.Kill) uint64 {
	var kb uint64
	for _, victim := range k.Victims {
		// The log is untrusted, so cap the values to prevent an overflow.
		kb += min(victim.AnonRSSKB, 1<<40) + min(victim.ShmemRSSKB, 1<<40)
	}
	return min(kb, 1<<50) << 10
}

// killedWithin reports whether two kills have timestamps that are at most d apart.
func killedWithin(left, right kernlog.Kill, d time.Duration) bool {
	return left.Time.HasWall && right.Time.HasWall && left.Time.Wall.Sub(right.Time.Wall).Abs() <= d
}

// childKillFromLogLine reports a running container that most likely lost a process, judging by a log line without a cgroup.
func childKillFromLogLine(pod *facts.Pod, container facts.Container) (check.Finding, bool) {
	kill, why, confidence, ok := unattributedKillWhileRunning(pod, container)
	if !ok {
		return check.Finding{}, false
	}
	where := "at a memory limit"
	remedies := []check.Remedy(nil)
	if raise, ok := memsize.RaiseLimit(pod, container, false, memsize.Need{}); ok {
		remedies = []check.Remedy{raise}
	}
	if kill.Global {
		where = "when the node ran out of memory"
		remedies = nodeOOMFixes(pod.Node)
	}
	likely := "most likely"
	if confidence == report.Possible {
		likely = "possibly"
	}
	f := check.NewFinding(report.OOMVictimChild, confidence, pod.Subject(container.Name), fmt.Sprintf(
		"The kernel killed process %d (%s) %s. The log does not name the container. The process %s belonged to container %s, which is still running: %s.", kill.PID, quoteName(kill.Task), where, likely, container.Name, why))
	f.Headline = fmt.Sprintf("still running, but %s lost its process %s %s", likely, quoteName(kill.Task), where)
	f.Because = []report.Evidence{kill.evidence(why), pod.PodField(container.Field("status")+".state.running.startedAt", check.UTC(container.Status.State.Running.StartedAt.Time), "start of the running container")}
	if kill.Time.HasWall {
		f.Figures = []report.Figure{{Kind: report.FigureKilled, Name: "killed", Label: screen.When, Text: pod.Clocks([]time.Time{kill.Time.Wall})}}
	}
	f.Remedies = remedies
	return f, true
}
