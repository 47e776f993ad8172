package memory

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// podKill is an OOM kill of the kernel log whose victim was in this pod.
type podKill struct {
	kernlog.Kill
	// container is the victim's, "" where the log's id is of an exit that the
	// API no longer shows and several containers could have been it.
	container string
	id        string // the runtime's container id in the victim's cgroup path
	limit     cgroup.PathInfo
}

// oomEvidence is everything that speaks of OOM kills in this pod.
type oomEvidence struct {
	memcg.PodEvents
	kills  []podKill // oldest first
	log    kernlog.Log
	logErr error
	lone   []unattributedKill // oldest first; each may have been in any pod of the node
	// noVictimCgroup are the node's kills whose report does not name the victim's cgroup.
	noVictimCgroup []kernlog.Kill
}

var oomOf = facts.MemoizePerPod(gatherOOM)

func gatherOOM(c *facts.Pod) oomEvidence {
	e := oomEvidence{PodEvents: memcg.EventsOf(c), logErr: facts.ErrNoNode}
	if c.Node.Name == "" {
		return e
	}
	e.lone = unattributedKills(c.Node)
	if e.log, e.logErr = c.KernelLog(); e.logErr != nil {
		return e
	}
	index := killIndexOf(c.Node)
	e.noVictimCgroup = index.noVictimCgroup
	for _, i := range index.positionsFor(c) {
		kill := e.log.Kills[i]
		victim := cgroup.ParsePath(victimCgroup(kill))
		if id, ok := invokingContainerID(kill); ok {
			victim.ContainerID = id
		}
		e.kills = append(e.kills, podKill{Kill: kill, id: victim.ContainerID, container: containerOfKill(c, victim.ContainerID, kill), limit: cgroup.ParsePath(kill.OOMMemcg)})
	}
	return e
}

// containerOfKill maps a runtime id to a container: by the ids the API shows,
// by the groups that stand, else by the victim's oom_score_adj if only one
// container has that value, else the only container there is.
func containerOfKill(c *facts.Pod, id string, kill kernlog.Kill) string {
	all := c.Containers()
	for _, k := range all {
		if slices.Contains(k.IDs(), id) {
			return k.Name
		}
	}
	if len(all) == 1 {
		return all[0].Name
	}
	if len(kill.Victims) == 0 || !kill.Victims[0].HasOOMScoreAdj || c.Node.Object == nil {
		return ""
	}
	capacity := c.Node.Object.Status.Capacity.Memory().Value()
	match := ""
	for _, k := range all {
		adj, _, err := cgroup.OOMScoreAdj(c.Object, k.Name, capacity, c.KubeletMinor())
		if err != nil || adj != kill.Victims[0].OOMScoreAdj {
			continue
		}
		if match != "" {
			return ""
		}
		match = k.Name
	}
	return match
}

// limitBytes is the limit that was met, as the kernel printed it at the kill; 0
// if it did not.
func (k podKill) limitBytes() uint64 {
	if !k.HasLimit || k.LimitKB >= kernlog.UnlimitedKB {
		return 0
	}
	return k.LimitKB * 1024
}

// of are the kills of one container.
func (e oomEvidence) of(container string) []podKill {
	var out []podKill
	for _, k := range e.kills {
		if k.container == container {
			out = append(out, k)
		}
	}
	return out
}

// ofID says whether the log has a kill of this very container.
func (e oomEvidence) ofID(id string) bool {
	return id != "" && slices.ContainsFunc(e.kills, func(k podKill) bool { return k.id == id })
}

// killLag is how long after an OOM kill a container's end may be booked: clocks
// of log and runtime differ, and a thrashing node is slow.
const killLag = time.Minute

// killsBefore says whether the log's kills of this very container all happened well
// before its end, so that the end is not theirs: a child was killed, and the
// container lived on.
func (e oomEvidence) killsBefore(end *corev1.ContainerStateTerminated) (last podKill, ok bool) {
	id := cgroup.ContainerID(end.ContainerID)
	for _, k := range e.kills {
		if id == "" || k.id != id {
			continue
		}
		if !k.Time.HasWall || end.FinishedAt.IsZero() || end.FinishedAt.Sub(k.Time.Wall) < killLag {
			return podKill{}, false
		}
		if end.StartedAt.Sub(k.Time.Wall) > killLag {
			return podKill{}, false // killed before it was started: the clocks cannot be compared
		}
		last, ok = k, true
	}
	return last, ok && !e.log.Sifted && !e.hasUnattributedKillDuring(end)
}

// covers says whether the kernel log has all that happened around a container's end.
func (e oomEvidence) covers(end *corev1.ContainerStateTerminated) bool {
	return e.logErr == nil && !e.log.Sifted && e.log.First.HasWall && e.log.Last.HasWall &&
		e.log.First.Wall.Before(end.FinishedAt.Add(-killLag)) && e.log.Last.Wall.After(end.FinishedAt.Time)
}

// spared says that a container ended by itself though its reason is OOMKilled: a limit
// of the pod was met so many times, and nothing was killed. CRI-O gives that reason for
// both (conmon, check_cgroup2_oom).
func (e oomEvidence) spared(end *corev1.ContainerStateTerminated) (met uint64, ok bool) {
	kills, counted := e.Slice.SubtreeCount("oom_kill")
	met, _ = e.Slice.SubtreeCount("oom")
	return met, counted && kills == 0 && met > 0 && end != nil && end.Reason == facts.ReasonOOMKilled && len(e.kills) == 0
}

// standingOOMs counts the OOMs that containers which still stand met.
func (e oomEvidence) standingOOMs() uint64 {
	var sum uint64
	for _, s := range e.Scopes {
		n, _ := s.SubtreeCount("oom")
		sum += n
	}
	return sum
}

// killEvidence quotes one kill of the kernel log.
func killEvidence(k podKill, means string) report.Evidence {
	e := report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("line %d", k.Line), Means: means}
	limit := k.OOMMemcg
	switch {
	case limit != "":
	case k.Global:
		limit = "none (global)"
	default:
		limit = "not logged"
	}
	e.Value = "oom_memcg=" + limit
	if k.Task != "" || k.PID != 0 {
		e.Value += fmt.Sprintf(" task=%s pid=%d", k.Task, k.PID)
	}
	if k.Time.HasWall {
		e.At = metav1.NewTime(k.Time.Wall)
	}
	return e
}

// eventsEvidence quotes counters of a group's memory.events.
func eventsEvidence(n *facts.Node, e memcg.Events, local bool, who string, keys ...string) []report.Evidence {
	var out []report.Evidence
	file, get := "memory.events", e.SubtreeCount
	if local {
		file, get = "memory.events.local", e.LocalCount
	}
	for _, key := range keys {
		v, ok := get(key)
		if !ok {
			continue
		}
		means := who + ", including descendants"
		if local {
			means = who + " only"
		}
		out = append(out, n.FileEvidence(e.Group.File(file), key, fmt.Sprint(v), means))
	}
	return out
}
