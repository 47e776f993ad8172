package memory

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(systemdOOMDKill, report.SystemdOOMDKill) }

// oomdKill is a kill in this pod by systemd-oomd or another user-space OOM killer.
type oomdKill struct {
	facts.UserKill
	container string // "" for the whole pod, or if the status no longer has the container's ID
}

// oomdSlack is the largest delay between the log line and the container's exit. The runtime reports the exit when the last process is gone.
const oomdSlack = 10 * time.Second

// systemdOOMDKill reports containers that systemd-oomd or a similar daemon killed for memory pressure or swap usage. oom_kill does not
// count a signal from user space, so the status says Error with exit code 137. The evidence is a line in the node's log that names a cgroup
// of this pod.
func systemdOOMDKill(pod *facts.Pod) []check.Finding {
	last := map[string]oomdKill{}
	for _, k := range oomdKills(pod) {
		if old, ok := last[k.container]; !ok || k.Cause != "" || old.Cause == "" { // keep the latest, but prefer one that has a cause
			last[k.container] = k
		}
	}
	var out []check.Finding
	for _, name := range append([]string{""}, facts.ContainerNames(pod.Object)...) {
		if k, ok := last[name]; ok {
			out = append(out, oomdFinding(pod, k))
		}
	}
	return out
}

// oomdKills returns the user-space kills of this pod, oldest first.
func oomdKills(pod *facts.Pod) []oomdKill {
	if pod.Node.Name == "" {
		return nil
	}
	var out []oomdKill
	for _, k := range pod.UserKills() {
		for _, name := range containersHitByUserKill(pod, k) {
			out = append(out, oomdKill{UserKill: k, container: name})
		}
	}
	slices.SortStableFunc(out, func(left, right oomdKill) int { return left.Time.Wall.Compare(right.Time.Wall) })
	return out
}

// containersHitByUserKill returns the names of the pod's containers that a user-space kill ended. The name "" stands for the pod, if the
// killed cgroup belongs to it but to no known container.
func containersHitByUserKill(pod *facts.Pod, k facts.UserKill) []string {
	if k.Killer == kernlog.EarlyOOM {
		if name, ok := containerKilledByEarlyOOM(pod, k); ok {
			return []string{name}
		}
		return nil
	}
	killedAbovePod := (k.Killer == kernlog.UnitOOM && unitContainsNode(pod, k.Cgroup)) || isAncestorCgroup(pod, k.Cgroup)
	if killedAbovePod {
		return containersSIGKILLedWith(pod, k)
	}
	info := cgroup.ParsePath(k.Cgroup)
	id := info.ContainerID
	if id == "" {
		id, _, _ = cgroup.ParseContainerDir(path.Base(k.Cgroup)) // systemd logs the unit without its path
	}
	name, known := pod.ContainerOfID(id)
	if info.PodUID != pod.UID && !known {
		return nil
	}
	return []string{name}
}

// containersSIGKILLedWith returns the names of the containers that exited by SIGKILL at the time of a user-space kill, and are not reported
// as OOMKilled.
func containersSIGKILLedWith(pod *facts.Pod, k facts.UserKill) []string {
	var names []string
	for _, container := range pod.Containers() {
		end := container.End()
		if !exits.BySIGKILL(end) || end.Reason == facts.ReasonOOMKilled {
			continue
		}
		if exitedAtUserKill(end, k) {
			names = append(names, container.Name)
		}
	}
	return names
}

// exitedAtUserKill reports whether a kill has a time, and an exit is within [oomdSlack] of it.
func exitedAtUserKill(end *corev1.ContainerStateTerminated, k facts.UserKill) bool {
	return k.Time.HasWall && end.FinishedAt.Sub(k.Time.Wall).Abs() <= oomdSlack
}

// isAncestorCgroup reports whether group is the kubepods cgroup, or that of the pod's QoS class.
func isAncestorCgroup(pod *facts.Pod, group string) bool {
	at := cgroup.ParsePath(group)
	return at.Nested == "" && (at.Level == cgroup.Kubepods || (at.Level == cgroup.QOS && at.QOS == pod.Object.Status.QOSClass))
}

// unitContainsNode reports whether the whole node runs in a systemd unit, as a kind or k3d node runs in a container. The evidence is a
// pod's process that was killed below that unit.
func unitContainsNode(pod *facts.Pod, unit string) bool {
	log, err := pod.KernelLog()
	return err == nil && slices.ContainsFunc(log.Kills, func(k kernlog.Kill) bool {
		above, _, ok := strings.Cut(k.TaskMemcg, "/"+unit+"/")
		return ok && cgroup.ParsePath(above).PodUID == "" && cgroup.ParsePath(k.TaskMemcg).PodUID != ""
	})
}

// containerKilledByEarlyOOM returns the container that exited by a signal when earlyoom killed a process, if nothing else explains the
// exit. The log line of earlyoom names no cgroup.
func containerKilledByEarlyOOM(pod *facts.Pod, kill facts.UserKill) (string, bool) {
	for _, container := range pod.Containers() {
		end := container.End()
		if end == nil || end.Reason == facts.ReasonOOMKilled {
			continue
		}
		bySignal := exits.BySIGKILL(end) || end.ExitCode == exits.SIGTERM
		if !bySignal || !exitedAtUserKill(end, kill) {
			continue
		}
		if _, explained := findSIGKILLSender(pod, container, end); !explained {
			return container.Name, true
		}
	}
	return "", false
}

// oomdFinding reports a kill in the pod by systemd-oomd or another user-space OOM killer. It is proven only if the exit matches the kill
// and the kernel counted no OOM kill.
func oomdFinding(pod *facts.Pod, kill oomdKill) check.Finding {
	what := "A cgroup of the pod"
	if kill.container != "" {
		what = "Container " + kill.container
	}
	at := ""
	if kill.Time.HasWall {
		at = " at " + check.UTC(kill.Time.Wall)
	}
	cause := kill.Cause
	if cause == "" {
		cause = "memory pressure or swap usage (the daemon's log would show which)"
	}
	f := check.NewFinding(report.SystemdOOMDKill, report.Proven, pod.Subject(kill.container),
		fmt.Sprintf("%s was killed by %s%s because of %s. The killer runs in user space: no pod memory limit was reached, and oom_kill does not count the kill.", what, kill.Killer, at, cause))
	f.Reason = userKillers[kill.Killer].reason
	if kill.Killer == kernlog.EarlyOOM {
		f.Cap(report.Possible)
		f.Summary = fmt.Sprintf("%s exited when earlyoom killed process %d (%s)%s because of %s. The log line does not name the container, but nothing else explains the exit.", what, kill.PID, quoteName(kill.Task), at, cause)
	}
	f.Headline = fmt.Sprintf("killed by %s, not at a pod memory limit", kill.Killer)
	if kill.Cause != "" {
		f.Figures = append(f.Figures, report.FigureCause.Row(userKillCause(kill.Killer, kill.Cause)))
		f.CapCause(report.Proven) // the killer logged it
	}
	if kill.Time.HasWall {
		f.Figures = append(f.Figures, report.Figure{Kind: report.FigureKilled, Name: "killed", Label: screen.When, Text: pod.Clocks([]time.Time{kill.Time.Wall})})
	}
	f.Because = append(f.Because, userKillLineEvidence(kill.UserKill))
	confirmUserKill(pod, kill, &f)
	f.Remedies = userKillerFixes(pod.Node, kill.Killer)
	adaptFixToTalos(pod, kill.Killer, &f)
	return f
}

// userKillLineEvidence quotes the log line of a user-space kill.
func userKillLineEvidence(kill facts.UserKill) report.Evidence {
	lineMeaning := "the daemon's log line"
	if kill.Killer == kernlog.SystemdOOMD {
		lineMeaning = "systemd's log line"
	}
	line := report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("line %d", kill.Line), Value: check.Clip(kill.Text), Means: lineMeaning}
	if kill.File == "kubelet.log" {
		line.Source = "kubelet:log"
	}
	if kill.Time.HasWall {
		line.At = metav1.NewTime(kill.Time.Wall)
	}
	return line
}

// confirmUserKill adds the pod's OOM kill counter and the killed containers' exits to a finding. It lowers the confidence to Likely, unless
// the log names the container, its exit matches the kill, and the kernel counted no OOM kill.
func confirmUserKill(pod *facts.Pod, kill oomdKill, f *check.Finding) {
	confidence := report.Likely
	e := oomOf(pod)
	kills, counted := e.Slice.SubtreeCount("oom_kill")
	f.Because = append(f.Because, eventsEvidence(pod.Node, e.Slice, false, "kernel OOM kills in the pod's cgroup", "oom_kill")...)
	for _, container := range pod.Containers() {
		if end := container.End(); end != nil && (container.Name == kill.container || (kill.container == "" && exitMatchesUserKill(end, kill))) {
			f.Because = append(f.Because, pod.EndEvidence(container, "SIGKILL gives exit code 137"))
			if container.Name == kill.container && kill.Killer != kernlog.EarlyOOM && exitMatchesUserKill(end, kill) && counted && kills == 0 {
				confidence = report.Proven
			}
		}
	}
	f.Cap(confidence)
}

// adaptFixToTalos rewords the first fix for a kill by Talos, depending on whether the pod already has a memory limit.
func adaptFixToTalos(pod *facts.Pod, killer kernlog.Killer, f *check.Finding) {
	if limit, limited := pod.MemoryLimit(); killer == kernlog.TalosOOM && limited && limit > 0 {
		f.Remedies[0].Summary = "Find the source of memory pressure on the node. An OOMConfig document in the machine configuration controls when and what Talos kills."
	} else if names := containersWithoutLimit(pod); killer == kernlog.TalosOOM && len(names) > 0 {
		f.ShortFix = "set limits.memory"
		f.Remedies[0].Summary = fmt.Sprintf("Set limits.memory on %s %s. By default Talos kills only pods in which a container or init container has no memory limit.", check.Noun(len(names), "container"), check.Join(names))
	}
}

// userKillerFixes returns the fixes that stop a user-space OOM killer from killing the node's pods.
func userKillerFixes(n *facts.Node, killer kernlog.Killer) []check.Remedy {
	remedy := check.Remedy{Summary: userKillers[killer].fix}
	if script := userKillers[killer].script; script != "" {
		remedy.Steps = nodefix.Shell(n, change.Modifies, script).UndoneBy(nodefix.Shell(n, change.Modifies, userKillers[killer].undo...))
	}
	remedy.Effect = "Kubelet eviction and kernel limits then apply, and both record a reason in the pod's status."
	remedy.Warn(report.CautionSideEffect, "This does not remove the memory pressure. Find the workload that causes it, and raise its limit or add node memory.")
	return remedy.WithInstead(userKillers[killer].instead)
}

// userKillers are the userspace OOM killers, each with the fix that keeps it from pods.
var userKillers = map[kernlog.Killer]struct {
	reason               report.Reason
	fix, instead, script string
	undo                 []string
}{
	kernlog.SystemdOOMD: {
		reason: "SystemdOOMD", fix: "Stop systemd-oomd on the node.", instead: "To keep systemd-oomd, unset ManagedOOMSwap and ManagedOOMMemoryPressure on kubepods.slice and its parents.",
		script: "systemctl mask --now systemd-oomd", undo: []string{"systemctl unmask systemd-oomd", "systemctl start systemd-oomd"},
	},
	kernlog.MetaOOMD: {reason: "MetaOOMD", fix: "Remove the pod cgroups from oomd's rulesets on the node.", instead: "Stop oomd on the node."},
	kernlog.TalosOOM: {reason: "TalosOOM", fix: "Set limits.memory on the node's pods: Talos kills pods without a limit first. To change the threshold, edit OOMConfig in the machine configuration."},
	kernlog.UnitOOM:  {reason: "UnitOOM", fix: "Set limits.memory on every pod of the node. On the host, set DefaultOOMPolicy=continue in systemd's system.conf so that one OOM kill does not stop the rest."},
	kernlog.EarlyOOM: {
		reason: "EarlyOOM", fix: "Stop earlyoom on the node.", instead: "To keep earlyoom, exclude pod processes with --avoid.",
		script: "systemctl disable --now earlyoom", undo: []string{"systemctl enable --now earlyoom"},
	},
}

// userKillCause returns the text of the Cause row for a user-space kill. For Talos, it adds that the killer is the equivalent of
// systemd-oomd.
func userKillCause(killer kernlog.Killer, cause string) string {
	if killer == kernlog.TalosOOM {
		return check.Clip("Talos' equivalent of systemd-oomd reacted to " + cause)
	}
	return check.Clip(cause)
}

// exitMatchesUserKill reports whether a user-space kill explains an exit.
func exitMatchesUserKill(end *corev1.ContainerStateTerminated, kill oomdKill) bool {
	if kill.Killer == kernlog.EarlyOOM {
		return kill.container != "" && end.FinishedAt.Sub(kill.Time.Wall).Abs() <= oomdSlack
	}
	if !exits.BySIGKILL(end) {
		return false
	}
	namesContainer := strings.Contains(kill.Cgroup, cgroup.ContainerID(end.ContainerID))
	undatedKillOfPod := !kill.Time.HasWall && cgroup.ParsePath(kill.Cgroup).Level == cgroup.Pod
	return namesContainer || undatedKillOfPod || exitedAtUserKill(end, kill.UserKill)
}

// killedByOOMD reports whether systemd-oomd or another user-space OOM killer caused an exit.
func killedByOOMD(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	return slices.ContainsFunc(oomdKills(pod), func(kill oomdKill) bool {
		if !kill.Time.HasWall && kill.container == "" {
			if _, found := findSIGKILLSender(pod, container, end); found {
				return false // a line without a time or a container may be about any run
			}
		}
		return (kill.container == container.Name || kill.container == "") && exitMatchesUserKill(end, kill)
	})
}

// containersWithoutLimit names the containers and init containers that set no memory limit.
func containersWithoutLimit(pod *facts.Pod) []string {
	var names []string
	for _, container := range pod.Containers() {
		if len(memcg.ContainerLimits(container)) == 0 {
			names = append(names, container.Name)
		}
	}
	return names
}
