package memory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// execProbesAndHooks names the probes and hooks that run a command in the container, and so in its cgroup. atOnce is how many can overlap.
func execProbesAndHooks(container facts.Container) (fields []string, atOnce uint64) {
	commands := container.ExecCommands()
	if commands.Liveness {
		fields = append(fields, "livenessProbe")
		atOnce++
	}
	if commands.Readiness {
		fields = append(fields, "readinessProbe")
		atOnce++
	}
	if commands.Startup {
		fields = append(fields, "startupProbe")
	}
	if commands.PostStart {
		fields = append(fields, "postStart hook")
	}
	if commands.PreStop {
		fields = append(fields, "preStop hook")
	}
	return fields, max(atOnce, 1)
}

// execProbeCause finds an exec probe or hook whose command is a large program, often a second copy of the application.
func execProbeCause(exhausted exhaustedLimit) (cause, bool) {
	fields, atOnce := execProbesAndHooks(exhausted.Container)
	large := slices.DeleteFunc(slices.Clone(exhausted.processes), func(p profile.Process) bool { return p.PrivateMemory() < exhausted.limit/8 })
	severalProcesses := len(large) > 0 && len(exhausted.processes) >= 2
	if len(fields) == 0 || !severalProcesses || !exhausted.usage.mayBeAnon() {
		return cause{}, false
	}
	slices.SortFunc(large, func(left, right profile.Process) int { return left.PID - right.PID })
	execProcesses, because := exhausted.processesStartedByExec(large)
	if len(execProcesses) == 0 || len(execProcesses) == len(exhausted.processes) {
		return cause{}, false
	}
	largestExec := slices.MaxFunc(execProcesses, func(left, right profile.Process) int { return cmp.Compare(left.PrivateMemory(), right.PrivateMemory()) })
	application, original := memoryOutsideExec(exhausted.processes, execProcesses, largestExec.Name)
	probeName := "exec " + strings.Join(fields, " or ")
	why := cause{reason: reasonExecProbeCopy, shortFix: "raise the memory limit", confidence: report.Likely, because: because,
		text: fmt.Sprintf("The %s most likely starts %s, which held %s beside the application's %s", probeName, quoteName(largestExec.Name), memsize.FormatSize(largestExec.PrivateMemory()), memsize.FormatSize(application))}
	need := exhausted.estimatedNeed()
	if original > 0 {
		why.text = fmt.Sprintf("The %s most likely starts a second %s, which held %s beside the first one's %s", probeName, quoteName(largestExec.Name), memsize.FormatSize(largestExec.PrivateMemory()), memsize.FormatSize(original))
	}
	// A much smaller copy was still loading, so the original shows its full size, unless the original may have been loading too.
	if copies := max(atOnce, uint64(len(execProcesses))); original > largestExec.PrivateMemory()/4*5 && !exhausted.killedBeforeReady() && original < exhausted.limit {
		need.Limit = min(memsize.WithHeadroom(saturated(application, copies*original)), memsize.NextLimitOnNode(exhausted.Pod, exhausted.limit))
		need.Why = "it has to hold the application and its copies."
		why.arithmetic = fmt.Sprintf("%s + %d × %s + 25%% ≈ %s", memsize.FormatSize(application), copies, memsize.FormatSize(original), memsize.FormatSize(need.Limit))
	}
	why.fixes = exhausted.raiseLimitFixes(need, exhausted.keepLimitAlternative(fmt.Sprintf("replace the %s with a check that starts no large program, such as an httpGet probe", probeName)))
	return why, true
}

// memoryOutsideExec returns the private memory of all processes that no exec probe or hook started. original is that of the largest of them
// with the name execName, of which the probe then runs a copy. It is 0 if there is none.
func memoryOutsideExec(processes, execProcesses []profile.Process, execName string) (application, original uint64) {
	for _, p := range processes {
		if slices.ContainsFunc(execProcesses, func(process profile.Process) bool { return process.PID == p.PID }) {
			continue
		}
		application = saturated(application, p.PrivateMemory())
		if p.Name == execName {
			original = max(original, p.PrivateMemory())
		}
	}
	return application, original
}

// processesStartedByExec returns the processes in large that the container's main process did not start. large is sorted by PID.
func (e exhaustedLimit) processesStartedByExec(large []profile.Process) ([]profile.Process, []report.Evidence) {
	if !e.killed {
		return e.processesOutsideMainTree(large)
	}
	// Some runtimes leave an exec'd process the oom_score_adj of their shim. A program can raise its children's, but not lower it.
	const unkillable = -1000
	adj := map[int]int{}
	for _, t := range e.kill.Tasks {
		adj[int(t.PID)] = t.OOMScoreAdj
	}
	containerAdj, _, err := e.Pod.OOMScoreAdj(e.Container.Name)
	execProcesses := slices.DeleteFunc(slices.Clone(large), func(p profile.Process) bool { return adj[p.PID] >= min(containerAdj, 0) || adj[p.PID] == unkillable })
	if err == nil && e.kill.Complete && len(execProcesses) > 0 {
		return execProcesses, []report.Evidence{{Source: "kernel:log", Field: fmt.Sprintf("line %d", e.kill.Line), Value: fmt.Sprintf("pid=%d oom_score_adj=%d", execProcesses[0].PID, adj[execProcesses[0].PID]),
			Means: fmt.Sprintf("the container's own processes have %d, so the runtime started this one", containerAdj)}}
	}
	return execProcessesByFailedProbe(e, large)
}

// execProcessesByFailedProbe returns all but the oldest of the large processes, if a probe or hook failed at the kill and can have started
// that many. The sizes of all processes must add up to about the limit: forked workers share pages, so their sum would be higher.
func execProcessesByFailedProbe(e exhaustedLimit, large []profile.Process) ([]profile.Process, []report.Evidence) {
	var sum uint64
	for _, p := range e.processes {
		sum = saturated(sum, p.PrivateMemory())
	}
	if _, atOnce := execProbesAndHooks(e.Container); !e.kill.Complete || uint64(len(large)) > 1+atOnce || sum > e.limit+e.limit/20 {
		return nil, nil
	}
	failed, ok := e.execFailedAtKill()
	if !ok {
		return nil, nil
	}
	return large[1:], []report.Evidence{facts.EventEvidence(failed, "its command was running at the kill")}
}

// execFailedAtKill finds the event of a probe or hook that failed within seconds of the kill.
func (e exhaustedLimit) execFailedAtKill() (corev1.Event, bool) {
	const tolerance = 3 * time.Second
	var killTimes []time.Time
	if e.kill.Time.HasWall {
		killTimes = append(killTimes, e.kill.Time.Wall)
	}
	if end := e.Container.End(); end != nil && e.runDuration > 0 {
		killTimes = append(killTimes, end.FinishedAt.Time)
	}
	for _, reason := range []string{"Unhealthy", "FailedPostStartHook", "FailedPreStopHook"} {
		for _, event := range exits.ContainerEvents(e.Pod, e.Container, reason) {
			if slices.ContainsFunc(killTimes, func(t time.Time) bool {
				return facts.LastSeen(event).Sub(t).Abs() <= tolerance || facts.FirstSeen(event).Sub(t).Abs() <= tolerance
			}) {
				return event, true
			}
		}
	}
	return corev1.Event{}, false
}

// processesOutsideMainTree returns the processes in large that do not descend from the container's first process. It returns nil if the
// process tree cannot distinguish them from workers.
func (e exhaustedLimit) processesOutsideMainTree(large []profile.Process) ([]profile.Process, []report.Evidence) {
	parents := map[int]int{}
	for _, p := range e.processes {
		parents[p.PID] = p.Parent
	}
	// root returns the topmost ancestor within the container. The number of steps is bounded, so a cycle cannot make it loop.
	root := func(pid int) int {
		for range len(parents) {
			if _, inside := parents[parents[pid]]; inside {
				pid = parents[pid]
			}
		}
		return pid
	}
	oldest := slices.MinFunc(e.processes, func(left, right profile.Process) int { return left.PID - right.PID })
	mainRoot := root(oldest.PID)
	outside := slices.DeleteFunc(slices.Clone(large), func(p profile.Process) bool { return root(p.PID) == mainRoot })
	// Without parents, or with the pod's PID namespace adopting orphans, every worker looks like this.
	if _, atOnce := execProbesAndHooks(e.Container); uint64(len(outside)) > atOnce || oldest.Parent == 0 || ptr.Deref(e.Pod.Object.Spec.ShareProcessNamespace, false) {
		return nil, nil
	}
	return outside, e.Because
}
