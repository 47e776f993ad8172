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

// execFields names the probes and hooks that run a command in the container, and so in its cgroup. atOnce is how many can overlap.
func execFields(k facts.Container) (fields []string, atOnce uint64) {
	for _, p := range []struct {
		field string
		probe *corev1.Probe
	}{{"livenessProbe", k.LivenessProbe}, {"readinessProbe", k.ReadinessProbe}} {
		if p.probe != nil && p.probe.Exec != nil {
			fields, atOnce = append(fields, p.field), atOnce+1
		}
	}
	if k.StartupProbe != nil && k.StartupProbe.Exec != nil {
		fields = append(fields, "startupProbe")
	}
	if l := k.Lifecycle; l != nil && l.PostStart != nil && l.PostStart.Exec != nil {
		fields = append(fields, "postStart hook")
	}
	if l := k.Lifecycle; l != nil && l.PreStop != nil && l.PreStop.Exec != nil {
		fields = append(fields, "preStop hook")
	}
	return fields, max(atOnce, 1)
}

// execCopy: the command of an exec probe or hook is a large program, often a second copy of the application.
func execCopy(u full) (cause, bool) {
	fields, atOnce := execFields(u.Container)
	large := slices.DeleteFunc(slices.Clone(u.processes), func(p profile.Process) bool { return p.PrivateMemory() < u.limit/8 })
	severalProcesses := len(large) > 0 && len(u.processes) >= 2
	if len(fields) == 0 || !severalProcesses || !u.fill.mayBeAnon() {
		return cause{}, false
	}
	slices.SortFunc(large, func(a, b profile.Process) int { return a.PID - b.PID })
	entered, because := u.enteredByExec(large)
	if len(entered) == 0 || len(entered) == len(u.processes) {
		return cause{}, false
	}
	var application, original uint64
	second := slices.MaxFunc(entered, func(a, b profile.Process) int { return cmp.Compare(a.PrivateMemory(), b.PrivateMemory()) })
	for _, p := range u.processes {
		if slices.ContainsFunc(entered, func(e profile.Process) bool { return e.PID == p.PID }) {
			continue
		}
		if application = saturated(application, p.PrivateMemory()); p.Name == second.Name {
			original = max(original, p.PrivateMemory())
		}
	}
	by := "exec " + strings.Join(fields, " or ")
	why := cause{reason: reasonExecProbeCopy, shortFix: "raise the memory limit", confidence: report.Likely, because: because,
		text: fmt.Sprintf("The %s most likely starts %s, which held %s beside the application's %s", by, quoteName(second.Name), memsize.FormatSize(second.PrivateMemory()), memsize.FormatSize(application))}
	need := u.more()
	if original > 0 {
		why.text = fmt.Sprintf("The %s most likely starts a second %s, which held %s beside the first one's %s", by, quoteName(second.Name), memsize.FormatSize(second.PrivateMemory()), memsize.FormatSize(original))
	}
	// The copy was still loading, so the original is the better measure, unless that may have been loading too.
	if copies := max(atOnce, uint64(len(entered))); original > second.PrivateMemory()/4*5 && !u.neverReady() && original < u.limit {
		need.Limit = min(memsize.WithHeadroom(saturated(application, copies*original)), memsize.NextLimitOnNode(u.Pod, u.limit))
		need.Why = "it has to hold the application and its copies."
		why.arithmetic = fmt.Sprintf("%s + %d × %s + 25%% ≈ %s", memsize.FormatSize(application), copies, memsize.FormatSize(original), memsize.FormatSize(need.Limit))
	}
	why.remedies = u.raise(need, u.toStay(fmt.Sprintf("replace the %s with a check that starts no large program, such as an httpGet probe", by)))
	return why, true
}

// enteredByExec picks, of some processes in the order of their PIDs, those that the container's main process did not start.
func (u full) enteredByExec(large []profile.Process) ([]profile.Process, []report.Evidence) {
	if !u.killed {
		return u.withoutMainAncestor(large)
	}
	// Some runtimes leave an exec'd process the oom_score_adj of their shim. A program can raise its children's, but not lower it.
	const unkillable = -1000
	adj := map[int]int{}
	for _, t := range u.kill.Tasks {
		adj[int(t.PID)] = t.OOMScoreAdj
	}
	own, _, err := u.Pod.OOMScoreAdj(u.Container.Name)
	entered := slices.DeleteFunc(slices.Clone(large), func(p profile.Process) bool { return adj[p.PID] >= min(own, 0) || adj[p.PID] == unkillable })
	if err == nil && u.kill.Complete && len(entered) > 0 {
		return entered, []report.Evidence{{Source: "kernel:log", Field: fmt.Sprintf("line %d", u.kill.Line), Value: fmt.Sprintf("pid=%d oom_score_adj=%d", entered[0].PID, adj[entered[0].PID]),
			Means: fmt.Sprintf("the container's own processes have %d, so the runtime started this one", own)}}
	}
	// Otherwise: a probe failed at the kill, and the youngest process shares no pages with the others, as a forked worker would.
	var sum uint64
	for _, p := range u.processes {
		sum = saturated(sum, p.PrivateMemory())
	}
	if _, atOnce := execFields(u.Container); !u.kill.Complete || uint64(len(large)) > 1+atOnce || sum > u.limit+u.limit/20 {
		return nil, nil
	}
	failed, ok := u.execFailedAtKill()
	if !ok {
		return nil, nil
	}
	return large[1:], []report.Evidence{facts.EventEvidence(failed, "its command was running at the kill")}
}

// execFailedAtKill finds the event of a probe or hook that failed within seconds of the kill.
func (u full) execFailedAtKill() (corev1.Event, bool) {
	const near = 3 * time.Second
	var at []time.Time
	if u.kill.Time.HasWall {
		at = append(at, u.kill.Time.Wall)
	}
	if end := u.Container.End(); end != nil && u.life > 0 {
		at = append(at, end.FinishedAt.Time)
	}
	for _, reason := range []string{"Unhealthy", "FailedPostStartHook", "FailedPreStopHook"} {
		for _, e := range exits.ContainerEvents(u.Pod, u.Container, reason) {
			if slices.ContainsFunc(at, func(t time.Time) bool {
				return facts.LastSeen(e).Sub(t).Abs() <= near || facts.FirstSeen(e).Sub(t).Abs() <= near
			}) {
				return e, true
			}
		}
	}
	return corev1.Event{}, false
}

// withoutMainAncestor picks the running processes that do not descend from the container's first process.
func (u full) withoutMainAncestor(large []profile.Process) ([]profile.Process, []report.Evidence) {
	parents := map[int]int{}
	for _, p := range u.processes {
		parents[p.PID] = p.Parent
	}
	root := func(pid int) int {
		for range len(parents) {
			if _, inside := parents[parents[pid]]; inside {
				pid = parents[pid]
			}
		}
		return pid
	}
	oldest := slices.MinFunc(u.processes, func(a, b profile.Process) int { return a.PID - b.PID })
	first := root(oldest.PID)
	entered := slices.DeleteFunc(slices.Clone(large), func(p profile.Process) bool { return root(p.PID) == first })
	// Without parents, or with the pod's PID namespace adopting orphans, every worker looks like this.
	if _, atOnce := execFields(u.Container); uint64(len(entered)) > atOnce || oldest.Parent == 0 || ptr.Deref(u.Pod.Object.Spec.ShareProcessNamespace, false) {
		return nil, nil
	}
	return entered, u.Because
}
