package facts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const kernelLogPurpose = "which limit an OOM kill hit, when, and what used the memory"

// readKernelLog parses the OOM kills in the node's kernel log. It records in n.Gaps if the log is missing, incomplete or has an unreliable
// clock.
func (n *Node) readKernelLog() (kernlog.Log, error) {
	log, err := n.parseOOMLog("kernel.log")
	path := "nodes/" + n.Name + "/kernel.log"
	if why := whyLogIsInconclusive(log); err == nil && why != "" {
		err = &snapshot.GapError{Path: path, Reason: snapshot.ReasonUnreadable, Detail: why}
	}
	if err != nil {
		n.recordKernelLogGap(path, err)
		return kernlog.Log{}, err
	}
	if limitations := logLimitations(log); len(limitations) > 0 {
		n.Gaps.AddText(path, strings.Join(limitations, "; "), kernelLogPurpose, "the whole output of dmesg, or of journalctl -k -o short-iso-precise")
	}
	if log.ClockJumped {
		n.Gaps.AddText(path, describeClockJump(log), "when the kills happened that have no date", "nothing: the node was suspended or paused, or its time was set")
	}
	return log, nil
}

// whyLogIsInconclusive returns why a log without OOM kills does not prove that there were none, or "" if the log is usable.
func whyLogIsInconclusive(log kernlog.Log) string {
	switch {
	case len(log.Kills)+len(log.NoKillable)+len(log.Notes)+len(log.UserKills)+log.Missed > 0: // it has relevant lines
		return ""
	case log.Lines > 0 && log.Unread == log.Lines:
		return "it has no line of a kernel log"
	case log.Cut:
		return "truncated: it does not end in a newline"
	}
	return ""
}

// describeClockJump describes a mismatch between the log's clock and the containers' timestamps.
func describeClockJump(log kernlog.Log) string {
	if log.ClockError == 0 {
		return "it dates a kill outside its container's run, so its dates are not used"
	}
	return fmt.Sprintf("its clock is off by %s, so kills are dated by their containers' ends", check.Duration(log.ClockError.Abs()))
}

// logLimitations returns the reasons why a parsed kernel log may miss or misdate OOM kills, as phrases for the user.
func logLimitations(log kernlog.Log) []string {
	var limitations []string
	switch {
	case log.Missed == 1:
		limitations = append(limitations, "one line mentions an OOM kill and could not be parsed")
	case log.Missed > 1:
		limitations = append(limitations, fmt.Sprintf("%d lines mention OOM kills and could not be parsed", log.Missed))
	}
	if log.Sifted {
		limitations = append(limitations, "lines were removed or truncated, so other kills may be missing")
	}
	if len(log.Kills) > 0 && log.Last.HasLocal {
		limitations = append(limitations, "its timestamps have no time zone, and the node's is unknown")
	}
	return limitations
}

// KilledSinceStatus reports whether the kernel log shows that a container was OOM-killed as a group, although the pod status, which is
// older, still shows it as running.
func (p *Pod) KilledSinceStatus(container Container) bool {
	if !container.Running() || container.Status.ContainerID == "" {
		return false
	}
	log, err := p.KernelLog()
	id := cgroup.ContainerID(container.Status.ContainerID)
	return err == nil && slices.ContainsFunc(log.Kills, func(kill kernlog.Kill) bool { return strings.Contains(kill.GroupKill, id) })
}

// UserKill is a kill by a userspace OOM killer, with the log that recorded it.
type UserKill struct {
	kernlog.UserKill
	File string // kernel.log or kubelet.log
}

// readUserKills returns the kills by userspace OOM killers in the kernel and kubelet logs.
func (n *Node) readUserKills() []UserKill {
	var out []UserKill
	if log, err := n.KernelLog(); err == nil {
		for _, k := range log.UserKills {
			out = append(out, UserKill{k, "kernel.log"})
		}
	}
	if log, err := n.parseOOMLog("kubelet.log"); err == nil {
		for _, k := range log.UserKills {
			out = append(out, UserKill{k, "kubelet.log"})
		}
	}
	return out
}

// parseOOMLog parses the OOM kills in the node's log file with that name.
func (n *Node) parseOOMLog(name string) (kernlog.Log, error) {
	return parseOnce(n, name, func() (kernlog.Log, error) {
		file, err := n.Files.Log(name)
		if err != nil {
			return kernlog.Log{}, err
		}
		defer file.Close()
		return kernlog.Parse(file, n.kernelLogClock())
	})
}

// noPodKilled reports whether the kubepods cgroup's OOM kill counter is known to be zero. That counter includes deleted pods.
func (n *Node) noPodKilled() bool {
	pods, ok := n.Kubepods()
	if !ok {
		return false
	}
	events, err := pods.MemoryEvents()
	kills, counted := events.OOMKill()
	return err == nil && counted && kills == 0
}

// kernelLogClock returns the reference times, from samples and container statuses, that convert kernel log timestamps to wall time.
func (n *Node) kernelLogClock() kernlog.Clock {
	c := kernlog.Clock{Captured: n.Snap.Manifest().CapturedAt, NoPodKilled: n.noPodKilled()}
	samples := n.Files.Samples()
	for i := len(samples) - 1; i >= 0 && c.Wall.IsZero(); i-- {
		if samples[i].HasTime && samples[i].Uptime > 0 {
			c.Wall = samples[i].Time
			c.Uptime = samples[i].Uptime
		}
	}
	for _, t := range []time.Time{c.Wall, c.Captured} {
		// Only a time with an offset shows the node's time zone, because tools may print UTC whatever that zone is.
		if _, offset := t.Zone(); offset != 0 && c.Zone == nil {
			c.Zone = time.FixedZone("", offset)
		}
	}
	runs, killTimes := containerRunsForKernelLog(n.Pods)
	c.OOMKilled = killTimes
	c.Run = func(container string) (kernlog.Run, bool) {
		run, ok := runs[container]
		return run, ok
	}
	c.Ended = func(container string) (time.Time, bool) {
		end := runs[container].Finished
		return end, !end.IsZero()
	}
	return c
}

// containerRunsForKernelLog returns the runs in the pods' container statuses, by container ID. killTimes are the end times of the runs that
// may have been OOM-killed: those with the reason OOMKilled or the exit code of SIGKILL.
func containerRunsForKernelLog(pods []corev1.Pod) (runs map[string]kernlog.Run, killTimes []time.Time) {
	runs = map[string]kernlog.Run{}
	for i := range pods {
		status := &pods[i].Status
		for _, s := range slices.Concat(status.InitContainerStatuses, status.ContainerStatuses, status.EphemeralContainerStatuses) {
			if running := s.State.Running; running != nil {
				runs[cgroup.ContainerID(s.ContainerID)] = kernlog.Run{Started: running.StartedAt.Time}
			}
			for _, end := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
				if end == nil || end.FinishedAt.IsZero() {
					continue
				}
				oom := end.Reason == ReasonOOMKilled
				killed := end.ExitCode == 128+9 // SIGKILL
				runs[cgroup.ContainerID(end.ContainerID)] = kernlog.Run{Started: end.StartedAt.Time, Finished: end.FinishedAt.Time, OOMKilled: oom && killed}
				if oom || killed {
					killTimes = append(killTimes, end.FinishedAt.Time)
				}
			}
		}
	}
	delete(runs, "") // statuses without a container ID
	return runs, killTimes
}
