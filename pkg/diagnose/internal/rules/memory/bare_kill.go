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
)

// limitFromBareKill takes the limit from a "Killed process" line without its OOM report, as left by grep or by the kernel's rate
// limit. The line names no cgroup, but shows whether a cgroup's limit was hit or the node ran out of memory.
func limitFromBareKill(pod *facts.Pod, e oomEvidence, v *oomVerdict) bool {
	end := v.container.End()
	if end == nil {
		return false
	}
	var of *loneKill
	for i := range e.lone {
		k := &e.lone[i]
		if !mayHaveEnded(pod, k.Kill, v.container, end) {
			continue
		}
		if of != nil && of.Global != k.Global {
			return false
		}
		of = k
	}
	sure := report.Likely
	if i := slices.IndexFunc(e.lone, func(kill loneKill) bool { return onlyCandidate(pod, kill.Kill, v.container, end) }); of == nil && i >= 0 {
		of = &e.lone[i]
		sure = report.Possible
		if end.Reason == facts.ReasonOOMKilled && !of.Global { // the status alone would make that likely
			sure = report.Likely
		}
	}
	if of == nil {
		earlier, confidence, ok := killedEarlier(pod, v.container)
		if !ok {
			return false
		}
		of = &earlier
		sure = confidence
		v.earlier = true
	}
	switch {
	case of.Global:
		v.limit = limitNode
		v.why = "the log line names no cgroup limit"
	case of.Constraint == kernlog.ConstraintMemcg && len(memcg.ContainerLimits(v.container)) > 0:
		v.limit = limitContainer
		v.why = "the log line reports a cgroup limit, and the container's limit is the closest"
	default:
		return false
	}
	v.confidence = sure
	v.line = &of.Kill
	v.because = append(v.because, of.quote("the only record of the kill"))
	return true
}

// killedEarlier returns the last kill without a cgroup that most likely terminated an earlier run, which the status no longer shows.
func killedEarlier(pod *facts.Pod, container facts.Container) (loneKill, report.Confidence, bool) {
	end := container.End()
	if pod.GroupsErr == nil || end == nil || container.Status.RestartCount == 0 {
		return loneKill{}, "", false
	}
	if end.Reason == facts.ReasonOOMKilled || end.ExitCode == exits.SIGKILL {
		return loneKill{}, "", false
	}
	for _, kill := range slices.Backward(oomOf(pod).lone) {
		at := kill.Time
		afterLastRun := !end.StartedAt.IsZero() && at.Wall.After(end.FinishedAt.Time)
		outsideRuns := at.HasWall && (at.Wall.Before(pod.Object.CreationTimestamp.Time) || afterLastRun)
		if outsideRuns || !mayHaveFilled(pod, kill.Kill, container) {
			continue
		}
		s := signsOf(pod.Object, pod.Node, container, kill.Kill)
		if !s.strong() || s.scored == facts.No {
			continue
		}
		if othersFit(pod, kill.Kill, s) {
			return kill, report.Possible, true
		}
		return kill, report.Likely, true
	}
	return loneKill{}, "", false
}

// mayHaveFilled reports whether the victim's memory fits in the container's limit. It is always true for a node OOM.
func mayHaveFilled(pod *facts.Pod, kill kernlog.Kill, container facts.Container) bool {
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

// loneKill is a kill whose victim's cgroup is unknown: a single line of the kernel log, or an event of node-problem-detector.
type loneKill struct {
	kernlog.Kill
	event *corev1.Event
}

func isBare(k kernlog.Kill) bool { return victimGroup(k) == "" }

// victimGroup is the victim's cgroup or one of its ancestors, "" if the log has none. The cgroup of the limit serves where the line
// with the victim's own is truncated.
func victimGroup(k kernlog.Kill) string {
	for _, group := range []string{k.TaskMemcg, k.GroupKill, k.OOMMemcg} {
		if cgroup.ParsePath(group).PodUID != "" {
			return group
		}
	}
	return cmp.Or(k.TaskMemcg, k.GroupKill)
}

func (k loneKill) quote(means string) report.Evidence {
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

// loneKills are those of the kernel log, and those of events where there is no log.
var loneKills = facts.MemoizePerNode(func(n *facts.Node) []loneKill {
	var out []loneKill
	if log, err := n.KernelLog(); err == nil {
		for _, k := range log.Kills {
			if isBare(k) {
				out = append(out, loneKill{Kill: k})
			}
		}
		return out
	}
	return eventKills(n)
})

// eventKills parses the kernel lines in node-problem-detector's events, under its default reason and a common custom one.
func eventKills(n *facts.Node) []loneKill {
	var out []loneKill
	for _, e := range n.EventsOf(n.IsNodeEvent, "OOMKilling", "PodOOMKilling") {
		head := fmt.Sprintf("%s %s kernel: ", facts.LastSeen(e).UTC().Format(time.RFC3339), n.Name)
		line := head + strings.Replace(strings.ReplaceAll(e.Message, "\n", " "), "sacrifice child Killed", "sacrifice child\n"+head+"Killed", 1) + "\n"
		if log, err := kernlog.Parse(strings.NewReader(line), kernlog.Clock{}); err == nil && len(log.Kills) == 1 {
			out = append(out, loneKill{Kill: log.Kills[0], event: &e})
		}
	}
	return out
}

// lastBareKill quotes the last kill whose victim may have been in any pod.
func lastBareKill(e oomEvidence) (report.Evidence, bool) {
	if len(e.lone) == 0 {
		return report.Evidence{}, false
	}
	last := e.lone[len(e.lone)-1]
	if last.Global {
		return last.quote("latest kill: no cgroup limit was reached; the log does not name the pod"), true
	}
	return last.quote("latest kill: a cgroup limit was reached; the log does not name the pod"), true
}

// UntiedKill returns the last kill that the log attributes to no pod, if it may have been in this pod and no counter excludes that.
func UntiedKill(pod *facts.Pod) (report.Figure, report.Evidence, bool) {
	if pod.GroupsErr == nil || pod.Node.Name == "" {
		return report.Figure{}, report.Evidence{}, false
	}
	lone := oomOf(pod).lone
	for _, k := range slices.Backward(lone[max(0, len(lone)-maxAttributed):]) {
		fits := slices.ContainsFunc(pod.Containers(), func(in facts.Container) bool {
			return (k.Constraint != kernlog.ConstraintMemcg || mayHaveFilled(pod, k.Kill, in)) && signsOf(pod.Object, pod.Node, in, k.Kill).scored != facts.No
		})
		tooOld := k.Time.HasWall && (k.Time.Wall.Before(pod.Object.CreationTimestamp.Time) || pod.At.Sub(k.Time.Wall) > 24*time.Hour)
		if !fits || tooOld || matchesOtherExit(pod, k.Kill) {
			continue
		}
		text := "the kernel OOM-killed " + victimName(k.Kill)
		if k.Global {
			text += " when the node ran out of memory"
		}
		return report.FigureNote.Row(text + "; the log does not name the pod"), k.quote("the process may have belonged to this pod"), true
	}
	return report.Figure{}, report.Evidence{}, false
}

// mayHaveEnded reports whether a kill without a cgroup matches a container's exit: within two seconds, or less closely but with the
// oom_score_adj that the kubelet assigned.
func mayHaveEnded(pod *facts.Pod, kill kernlog.Kill, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	if kill.Time.HasWall && !end.FinishedAt.IsZero() {
		apart := check.AbsDuration(end.FinishedAt.Sub(kill.Time.Wall))
		if apart <= 2*time.Second || apart > killLag {
			return apart <= killLag
		}
	}
	if !kill.Time.HasWall && signsOf(pod.Object, pod.Node, container, kill).named && mayHaveFilled(pod, kill, container) {
		return end.Reason == facts.ReasonOOMKilled || end.ExitCode == exits.SIGKILL
	}
	if len(kill.Victims) == 0 || !kill.Victims[0].HasOOMScoreAdj || pod.Node.Object == nil {
		return false
	}
	capacity := pod.Node.Object.Status.Capacity.Memory().Value()
	adj, _, err := cgroup.OOMScoreAdj(pod.Object, container.Name, capacity, pod.KubeletMinor())
	return err == nil && adj == kill.Victims[0].OOMScoreAdj
}

// onlyCandidate reports whether a kill without a timestamp fits this container, and no other on the node exited by SIGKILL.
func onlyCandidate(pod *facts.Pod, kill kernlog.Kill, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	if kill.Time.HasWall || end.ExitCode != exits.SIGKILL {
		return false
	}
	if !mayHaveFilled(pod, kill, container) || signsOf(pod.Object, pod.Node, container, kill).scored == facts.No {
		return false
	}
	for i := range pod.Pods {
		for _, other := range facts.ContainersOf(&pod.Pods[i]) {
			itself := pod.Pods[i].UID == pod.Object.UID && other.Name == container.Name
			if last := other.End(); last != nil && last.ExitCode == exits.SIGKILL && !itself {
				return false
			}
		}
	}
	return true
}

// endedWithBareKill reports whether a container's SIGKILL matches a kill without a cgroup, and has no other known cause. It is false
// if the pod's counters were read, because they decide.
func endedWithBareKill(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	e := oomOf(pod)
	if _, counted := e.Slice.SubtreeCount("oom_kill"); counted || end.ExitCode != exits.SIGKILL {
		return false
	}
	fits := slices.ContainsFunc(e.lone, func(kill loneKill) bool {
		s := signsOf(pod.Object, pod.Node, container, kill.Kill)
		if onlyCandidate(pod, kill.Kill, container, end) {
			return true
		}
		corroborated := kill.Time.HasWall || s.strong()
		return mayHaveEnded(pod, kill.Kill, container, end) && s.scored != facts.No && corroborated
	})
	if !fits {
		return false
	}
	cause, found := whoKilled(pod, container, end)
	return !found || !cause.sure
}

// ownBareKill returns the last kill without a cgroup that may have been in a container that is still running, with the reason and
// the confidence.
func ownBareKill(pod *facts.Pod, container facts.Container) (loneKill, string, report.Confidence, bool) {
	e := oomOf(pod)
	if pod.GroupsErr == nil || !container.Running() {
		return loneKill{}, "", "", false
	}
	var last loneKill
	var why string
	sure := report.Confidence("")
	for _, kill := range slices.Backward(e.lone) {
		// Of processes that were killed together, the largest is the best evidence.
		if sure != "" && (!within(kill.Kill, last.Kill, 2*time.Second) || victimBytes(kill.Kill) <= victimBytes(last.Kill)) {
			continue
		}
		switch {
		case !mayHaveFilled(pod, kill.Kill, container):
			continue
		case !kill.Time.HasWall && container.Status.RestartCount > 0:
			continue // it may have been of an earlier run
		case kill.Time.HasWall && (kill.Time.Wall.Before(container.Status.State.Running.StartedAt.Time) || kill.Time.Wall.After(pod.At)):
			continue
		}
		s := signsOf(pod.Object, pod.Node, container, kill.Kill)
		s.named = s.named || slices.ContainsFunc(procs.Of(pod, container), func(p cgroup.Process) bool { return p.Name == kill.Task })
		unsupported := !s.strong() && !s.sized
		contradicted := s.scored == facts.No && !s.named
		if unsupported || contradicted || matchesOtherExit(pod, kill.Kill) {
			continue
		}
		last = kill
		why = "the process name matches the container's program"
		sure = report.Possible
		switch {
		case !s.strong():
			why = "the process used almost as much memory as the container's limit"
		case !s.named:
			why = "the process had the oom_score_adj that the kubelet assigned to the container"
		}
		// At a limit the largest process dies: a small one is of this container only if it has very many.
		small := !kill.Global && victimBytes(kill.Kill) > 0 && victimBytes(kill.Kill) < uint64(container.Resources.Limits.Memory().Value())/50
		wellMatched := s.strong() && kill.Time.HasWall && !small
		if wellMatched && !othersFit(pod, kill.Kill, s) {
			sure = report.Likely
		}
	}
	return last, why, sure, sure != ""
}

// victimBytes is the resident memory of the processes that were killed, in bytes.
func victimBytes(k kernlog.Kill) uint64 {
	var kb uint64
	for _, victim := range k.Victims {
		kb += min(victim.AnonRSSKB, 1<<40) + min(victim.ShmemRSSKB, 1<<40)
	}
	return min(kb, 1<<50) << 10
}

func within(left, right kernlog.Kill, d time.Duration) bool {
	return left.Time.HasWall && right.Time.HasWall && check.AbsDuration(left.Time.Wall.Sub(right.Time.Wall)) <= d
}

// victimByLine reports a running container that most likely lost a process, judging by a log line without a cgroup.
func victimByLine(pod *facts.Pod, container facts.Container) (check.Finding, bool) {
	kill, why, sure, ok := ownBareKill(pod, container)
	if !ok {
		return check.Finding{}, false
	}
	where := "at a memory limit"
	remedies := []check.Remedy(nil)
	if more, ok := memsize.RaiseLimit(pod, container, false, memsize.Need{}); ok {
		remedies = []check.Remedy{more}
	}
	if kill.Global {
		where = "when the node ran out of memory"
		remedies = nodeOOMRemedies(pod.Node)
	}
	likely := "most likely"
	if sure == report.Possible {
		likely = "possibly"
	}
	f := check.NewFinding(report.OOMVictimChild, sure, pod.Subject(container.Name), fmt.Sprintf(
		"The kernel killed process %d (%s) %s. The log does not name the container. The process %s belonged to container %s, which is still running: %s.", kill.PID, quoteName(kill.Task), where, likely, container.Name, why))
	f.Headline = fmt.Sprintf("still running, but %s lost its process %s %s", likely, quoteName(kill.Task), where)
	f.Because = []report.Evidence{kill.quote(why), pod.PodField(container.Field("status")+".state.running.startedAt", check.UTC(container.Status.State.Running.StartedAt.Time), "start of the running container")}
	if kill.Time.HasWall {
		f.Figures = []report.Figure{{Kind: report.FigureKilled, Name: "killed", Text: pod.Clocks([]time.Time{kill.Time.Wall})}}
	}
	f.Remedies = remedies
	return f, true
}
