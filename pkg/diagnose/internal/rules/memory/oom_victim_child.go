package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(oomVictimChild, report.OOMVictimChild) }

// oomVictimChild speaks of containers that live on after an OOM kill in them:
// memory.oom.group is off (kubelet before 1.28, or SingleProcessOOMKill), so
// one process died alone. The container's status may show nothing at all: the
// cgroup of the running container is what tells.
func oomVictimChild(pod *facts.Pod) []check.Finding {
	e := oomOf(pod)
	var out []check.Finding
	for _, container := range pod.Containers() {
		kills := lostProcesses(pod, container)
		if kills == 0 {
			if f, ok := victimByLine(pod, container); ok {
				out = append(out, f)
			} else if f, ok := victimByCounter(pod, container); ok {
				out = append(out, f)
			}
			continue
		}
		scope := e.Scopes[container.Name]
		f := check.NewFinding(report.OOMVictimChild, report.Proven, pod.Subject(container.Name),
			fmt.Sprintf("%s OOM-killed in container %s, which has kept running since %s (%s). The container status does not show the kill.",
				was(kills), container.Name, check.UTC(container.Status.State.Running.StartedAt.Time), check.Plural(int64(container.Status.RestartCount), "restart")))
		f.Harm = float64(kills)
		f.Headline = fmt.Sprintf("the container keeps running without %s that the kernel killed", killsText(kills))
		f.Because = append(eventsEvidence(pod.Node, scope, false, "the running container's cgroup", "oom_kill", "oom_group_kill"),
			pod.PodField(container.Field("status")+".state.running.startedAt", check.UTC(container.Status.State.Running.StartedAt.Time), "the cgroup belongs to the running container"))
		for _, kill := range e.of(container.Name)[max(0, len(e.of(container.Name))-1):] {
			f.Because = append(f.Because, killEvidence(kill, "the latest kill"))
		}
		if group, err := scope.Group.MemoryOOMGroup(); scope.Group.FS != nil && err == nil && !group {
			f.Because = append(f.Because, pod.FileEvidence(scope.Group.File("memory.oom.group"), "", "0", "only one process is killed per OOM"))
		}
		if pod.ConfigErr == nil && pod.SingleProcessOOMKill() {
			f.Because = append(f.Because, pod.ConfigEvidence("singleProcessOOMKill", "true", "the kubelet leaves memory.oom.group at 0"))
		}
		f.Remedies = []check.Remedy{{
			Summary: "Make the main process handle a child's SIGKILL.",
			Effect:  "With memory.oom.group, the whole container is killed and restarted, and its status shows OOMKilled.",
		}, check.Instead("Set singleProcessOOMKill: false, so that the kubelet enables memory.oom.group.")}
		out = append(out, f)
	}
	return out
}

// lostProcesses counts those that were killed for memory in a container that still runs.
func lostProcesses(pod *facts.Pod, container facts.Container) uint64 {
	e := oomOf(pod)
	scope, stands := e.Scopes[container.Name]
	kills, ok := scope.SubtreeCount("oom_kill")
	if !container.Running() {
		return 0
	}
	if pod.GroupsErr != nil {
		return lostInLog(pod, cgroup.ContainerID(container.Status.ContainerID))
	}
	if !stands || !ok {
		return 0
	}
	if groups, known := scope.SubtreeCount("oom_group_kill"); known && groups > 0 {
		return 0 // the whole container died: this cgroup is not of a survivor
	}
	return kills - min(kills, nestedKills(pod, e, container.Name))
}

// lostInLog counts by the kernel log the processes that were killed one by one in a container,
// where no cgroup was read. The status may not show an end of the last few seconds.
func lostInLog(pod *facts.Pod, id string) uint64 {
	var lost uint64
	for _, k := range oomOf(pod).kills {
		if k.Time.HasWall && pod.At.Sub(k.Time.Wall) < killLag {
			return 0
		}
		if k.id == id && id != "" && k.GroupKill == "" && (k.TaskMemcg != "" || len(k.Victims) > 0) {
			lost += uint64(max(len(k.Victims), 1))
		}
	}
	return lost
}

// livesOn says whether all kills of the pod that a verdict can speak of left its container
// running.
func livesOn(pod *facts.Pod, v oomVerdict) bool {
	if v.last().GroupKill != "" {
		return false // the status lags behind the log
	}
	lost := lostProcesses(pod, v.container)
	all, known := oomOf(pod).Slice.SubtreeCount("oom_kill")
	return lost > 0 && v.limit != limitNested && (!known || all == lost)
}

func was(n uint64) string {
	if n == 1 {
		return "1 process was"
	}
	return fmt.Sprintf("%d processes were", n)
}

// victimByCounter speaks of processes that were killed in a container which runs on, where no counter of cgroup v2 was read.
func victimByCounter(pod *facts.Pod, container facts.Container) (check.Finding, bool) {
	if pod.GroupsErr == nil {
		return check.Finding{}, false
	}
	kills, counted := inuse.OOMKillCount(pod, container)
	if kills == 0 {
		return check.Finding{}, false
	}
	f := check.NewFinding(report.OOMVictimChild, report.Likely, pod.Subject(container.Name), fmt.Sprintf("%s OOM-killed in container %s, which has kept running since %s.",
		was(kills), container.Name, check.UTC(container.Status.State.Running.StartedAt.Time)),
		counted)
	f.Harm = float64(kills)
	f.Headline = killsText(kills) + " OOM-killed; the container is still running"
	if own := memcg.ContainerLimits(container); len(own) > 0 {
		f.Headline = fmt.Sprintf("still running, but lost %s, most likely at its %s memory limit", killsText(kills), asWritten(pod, container, own[0]))
		if more, ok := memsize.RaiseLimit(pod, container, false, memsize.Need{}); ok {
			f.Remedies = []check.Remedy{more}
		}
	}
	return f, true
}
