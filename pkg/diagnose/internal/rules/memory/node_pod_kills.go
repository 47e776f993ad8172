package memory

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { nodeRule(nodePodKills, report.PodsOOMKilled) }

// limitKill is an OOM kill at a container's or a pod's limit, from the kernel log or an event of node-problem-detector.
type limitKill struct {
	task             string
	at               time.Time
	victimOwner      string       // the container, "" where it is not known
	explain          change.Steps // a command that explains its pod
	uncertain        bool         // the log may be another machine's
	evidence         report.Evidence
	count            int  // an event may count many
	atPodLimit       bool // the limit is known to be a pod's or a container's
	usedBytes, limit uint64
	deletedPodUID    string // the UID of its pod, which the API no longer has
}

// nodePodKills reports kills at container and pod limits in the node's report. They are easily mistaken for a node memory shortage.
func nodePodKills(n *facts.Node) []check.Finding {
	if n.Name == "" {
		return nil
	}
	kills := limitKills(n)
	if len(kills) == 0 {
		return nil
	}
	last := kills[len(kills)-1]
	count := 0
	for _, k := range kills {
		count += max(k.count, 1)
	}
	owners := "containers or pods"
	hasUnknownOwner := slices.ContainsFunc(kills, func(k limitKill) bool { return !k.atPodLimit && k.victimOwner == "" })
	if hasUnknownOwner {
		owners = "containers, pods or services"
	}
	f := check.NewFinding(report.PodsOOMKilled, report.Proven, n.Subject(), fmt.Sprintf(
		"The kernel reports %s at memory limits of %s on this node, independent of free node memory. The latest victim was %s", check.Plural(count, "kill"), owners, last.task))
	if last.uncertain {
		f.Cap(report.Likely)
	}
	f.Headline = limitKillsHeadline(n, kills, count)
	if hasUnknownOwner {
		f.State = "OOM-killed"
		f.Headline = check.Plural(count, "OOM kill") + " at memory limits, not from a node memory shortage"
		if count == 1 && !strings.Contains(last.task, " ") {
			f.Headline = check.Headline(last.task + " hit a memory limit; the node did not run out of memory")
		}
	}
	if last.victimOwner != "" {
		f.Summary += " in " + last.victimOwner
	}
	if !last.at.IsZero() {
		f.Summary += ", at " + check.UTC(last.at)
	}
	f.Summary += "."
	f.Figures = limitKillFigures(kills)
	const maxEvidence = 4
	for _, k := range kills[max(0, len(kills)-maxEvidence):] {
		f.Because = append(f.Because, k.evidence)
	}
	f.Remedies = limitKillFixes(n, last)
	return []check.Finding{f}
}

// limitKillsHeadline returns a headline with the number of kills at memory limits and, if it is known, the time of the first.
func limitKillsHeadline(n *facts.Node, kills []limitKill, count int) string {
	limits := "pod memory limits"
	if slices.ContainsFunc(kills, func(k limitKill) bool { return !k.atPodLimit }) {
		limits = "memory limits"
	}
	headline := "the kernel logged " + check.Plural(count, "OOM kill") + " at " + limits
	if first := kills[0]; count > 1 && first.count <= 1 && !first.at.IsZero() { // the log may have lost earlier ones
		headline += " since " + n.Clocks([]time.Time{first.at})
	}
	return headline
}

// limitKillFigures shows the victim, usage and limit of the last kill, and the programs that were killed earlier.
func limitKillFigures(kills []limitKill) []report.Figure {
	last := kills[len(kills)-1]
	text := last.task
	if last.victimOwner != "" {
		text += " in " + last.victimOwner
	}
	if !last.at.IsZero() {
		text += ", " + last.at.UTC().Format("2006-01-02 15:04") + " UTC"
	}
	figures := []report.Figure{{Name: "last kill", Label: screen.Detail, Prefix: "last kill: ", Text: text}}
	if last.usedBytes > 0 {
		figures = append(figures, report.Figure{Name: "usage", Label: screen.Usage, Text: check.Bytes(last.usedBytes) + " at the kill"})
	}
	if last.limit > 0 {
		figures = append(figures, report.Figure{Name: "limit", Label: screen.Limits, Text: check.Bytes(last.limit)})
	}
	if others := otherVictims(kills); others != "" {
		figures = append(figures, report.Figure{Name: "earlier", Label: screen.Detail, Prefix: "earlier: ", Text: others})
	}
	return figures
}

// limitKillFixes returns the fix that raises the limit that a kill hit, with a way to find the pod if it is deleted or unknown.
func limitKillFixes(n *facts.Node, last limitKill) []check.Remedy {
	if last.deletedPodUID != "" {
		return []check.Remedy{{Summary: "Raise limits.memory in that pod's workload. To find the pod's name, search the kubelet log for its UID, " + last.deletedPodUID + "."}}
	}
	if last.explain == nil {
		return []check.Remedy{{Summary: "Find the cgroup in the kernel's full OOM report and raise its limit. The cgroup path contains a pod UID or a service name.", Steps: nodefix.ReadOOMKills(n)}}
	}
	return []check.Remedy{{Summary: "Raise the pod's memory limit or reduce its usage. Explain the pod to see which limit it hit.", Steps: last.explain}}
}

// otherVictims lists up to three killed programs other than the last victim, each with its number of kills.
func otherVictims(kills []limitKill) string {
	const maxShown = 3
	var names []string
	times := map[string]uint64{}
	for _, k := range kills {
		if times[k.task] == 0 && len(names) < maxShown && k.task != kills[len(kills)-1].task {
			names = append(names, k.task)
		}
		times[k.task] += uint64(max(k.count, 1))
	}
	for i, name := range names {
		names[i] += " " + check.Times(times[name])
	}
	return strings.Join(names, ", ")
}

// maxAttributed bounds the kills for which all pods are searched for the owner.
const maxAttributed = 50

// limitKills returns the kills at container and pod limits, from the kernel log or else from node-problem-detector's events.
func limitKills(n *facts.Node) []limitKill {
	var out []limitKill
	if log, err := n.KernelLog(); err == nil {
		out = limitKillsInLog(n, log)
	}
	if len(out) > 0 {
		return out
	}
	for _, k := range killsFromEvents(n) {
		if k.Constraint != kernlog.ConstraintMemcg {
			continue
		}
		kill := limitKill{task: victimName(k.Kill), at: k.Time.Wall, usedBytes: victimBytes(k.Kill), count: int(k.event.Count), evidence: k.evidence("kernel log line: a memory limit was reached")}
		attributeVictim(n, &kill, k.Kill)
		out = append(out, kill)
	}
	return out
}

// limitKillsInLog returns the kills at container and pod limits in a kernel log. A kill whose victim is in no known pod of this node is
// skipped if the log or the pod belongs to another node.
func limitKillsInLog(n *facts.Node, log kernlog.Log) []limitKill {
	var out []limitKill
	isOwnLog := isLogOfNode(n, log)
	for i, k := range log.Kills {
		if !mayBeAtPodLimit(n, k) {
			continue
		}
		victim := ownerOf(n, victimCgroup(k))
		foreignLog := !isOwnLog && !mayBeLogOfNode(n, log)
		if victim.Pod == nil && (foreignLog || isPodOnOtherNode(n, victim.PodUID)) {
			continue
		}
		unsure := (victim.Pod == nil && !isOwnLog) || k.Task == ""
		kill := limitKill{task: victimName(k), atPodLimit: k.OOMMemcg != "", usedBytes: victimBytes(k), limit: podKill{Kill: k}.limitBytes(), uncertain: unsure, evidence: killEvidence(podKill{Kill: k}, "a memory limit was reached")}
		if k.Time.HasWall {
			kill.at = k.Time.Wall
		}
		if victim.Pod != nil {
			kill.victimOwner = victim.Whose()
			kill.explain = change.ExplainPod(victim.Pod.Namespace, victim.Pod.Name)
		} else if i >= len(log.Kills)-maxAttributed {
			attributeVictim(n, &kill, k)
		}
		out = append(out, kill)
	}
	return out
}

// mayBeAtPodLimit reports whether a kill hit a cgroup limit that is, or may be, a pod's or a container's. If the log does not name the
// cgroup, the kill counts unless it most likely hit a reservation that the kubelet enforces.
func mayBeAtPodLimit(n *facts.Node, k kernlog.Kill) bool {
	level := cgroup.ParsePath(k.OOMMemcg).Level
	otherLimit := k.OOMMemcg != "" && level != cgroup.Container && level != cgroup.Pod
	if k.Constraint != kernlog.ConstraintMemcg || otherLimit {
		return false
	}
	_, atReservation := reservedCgroupThatWasHit(n, k)
	return !atReservation
}

// attributeVictim fills in the owner of a kill whose cgroup belongs to no known pod. It uses the pod UID in the cgroup path, a container
// that was OOM-killed at that time, or the best matching container.
func attributeVictim(n *facts.Node, kill *limitKill, k kernlog.Kill) {
	if uid := cgroup.ParsePath(victimCgroup(k)).PodUID; uid != "" {
		kill.victimOwner = "the pod with UID " + uid
		kill.explain = change.Inspect("", "get", "pods", "-A", "--field-selector", "spec.nodeName="+n.Name, "-o", "custom-columns=UID:.metadata.uid,NAMESPACE:.metadata.namespace,NAME:.metadata.name")
		if n.PodsErr == nil && len(n.Pods) > 0 {
			kill.victimOwner = "a deleted pod"
			kill.deletedPodUID = uid
		}
		return
	}
	if ended := containersOOMKilledAt(n, kill.at); len(ended) > 0 {
		kill.victimOwner = ended[0].Whose()
		kill.explain = change.ExplainPod(ended[0].Pod.Namespace, ended[0].Pod.Name)
		return
	}
	if o, ok := likelyVictimContainer(n, k); ok {
		kill.victimOwner = o.Whose() + " (most likely)"
		kill.explain = change.ExplainPod(o.Pod.Namespace, o.Pod.Name)
	}
}

// containersOOMKilledAt returns the containers that were OOM-killed at a given time, one for each pod.
func containersOOMKilledAt(n *facts.Node, at time.Time) []owner {
	var out []owner
	for i := 0; i < len(n.Pods) && !at.IsZero(); i++ {
		pod := &n.Pods[i]
		for _, c := range facts.ContainersOf(pod) {
			if end := c.End(); end != nil && end.Reason == facts.ReasonOOMKilled && end.FinishedAt.Sub(at).Abs() <= 2*time.Second {
				out = append(out, owner{Pod: pod, PodUID: string(pod.UID), Container: c.Name})
				break
			}
		}
	}
	return out
}
