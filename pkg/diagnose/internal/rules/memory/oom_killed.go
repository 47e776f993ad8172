package memory

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(oomKilled, report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.NodeAllocatableOOM, report.NodeOOM,
		report.NUMAConstrainedOOM, report.InitContainerOOM, report.OOMCauseUnproven)
}

// oomLimit is the limit that an OOM kill met.
type oomLimit int

const (
	limitUnknown oomLimit = iota
	limitContainer
	limitPod
	limitAllocatable // kubepods or a QoS slice
	limitNode        // none: the node's memory
	limitNUMA        // cpuset.mems or a memory policy
	limitNested      // a group inside the container
	limitAbovePods   // a cgroup above kubepods
)

// oomVerdict is why one container's processes were killed for memory.
type oomVerdict struct {
	container  facts.Container
	limit      oomLimit
	confidence report.Confidence
	// why is the rule that told the limit, in a few words.
	why     string
	because []report.Evidence
	kills   []podKill
	// line is the kill where the log has no more of it than a line without a cgroup.
	line *kernlog.Kill
	// earlier: it ended a run before the last one, whose end is another matter.
	earlier bool
}

// oomKilled tells container, pod, allocatable and node OOM apart, from the
// kernel log where it has the kill, else from the memory events of every
// level, else it says that the cause is unproven. OOMKilled in the status
// alone proves no limit: any rise of oom_kill sets it.
func oomKilled(c *facts.Pod) []check.Finding {
	var out []check.Finding
	all := oomVerdicts(c)
	for _, v := range all {
		f, ok := oomFinding(c, v)
		if !ok {
			continue
		}
		if f.Code == report.ContainerMemoryLimitOOM && !f.Past { // a kill between two samples leaves the first one near the limit
			f.Explains = append(f.Explains, report.MemoryNearLimit)
		}
		if others, ok := othersKilledFigure(c, v, all); ok {
			f.Figures = append(f.Figures, others)
		} else {
			diagnosis.CountOtherFailures(c, &f)
		}
		if c.Object.Status.Phase == corev1.PodSucceeded && !v.container.Init && len(f.Remedies) > 0 {
			f.Explains = append(f.Explains, report.OOMReasonStale)
			f.Headline = check.Headline(f.Headline + ", but exited with code 0")
			f.Remedies[0].Warn(report.CautionPrecondition, "The pod completed without that process, so check whether its result is complete.")
		}
		out = append(out, f)
	}
	if len(all) == 0 {
		return replacedAfterKill(c)
	}
	return out
}

// oomVerdicts gives one verdict for each container with a sign of an OOM kill.
func oomVerdicts(c *facts.Pod) []oomVerdict {
	e := oomOf(c)
	var out []oomVerdict
	for _, k := range oomVictims(c, e) {
		v := oomVerdict{container: k, kills: e.of(k.Name)}
		if !limitFromLog(c, &v) {
			limitFromCounters(c, e, &v)
			if len(v.because) > 0 && v.limit != limitUnknown {
				v.because[0].Means += ": " + v.why
			}
		}
		out = append(out, v)
	}
	// A kill in a container that the API no longer shows, which several could
	// have been: the pod is known, and the limit.
	if v := (oomVerdict{kills: e.of("")}); len(out) == 0 && len(v.kills) > 0 && limitFromLog(c, &v) {
		if v.limit == limitPod || v.limit > limitPod {
			v.confidence = report.Proven
		}
		out = append(out, v)
	}
	return out
}

// oomVictims are the containers with a sign of an OOM kill: in the kernel log,
// in their own cgroup, in their status; else, where the pod's cgroup counts
// kills that none of these explain, the container that ended by SIGKILL.
func oomVictims(c *facts.Pod, e oomEvidence) []facts.Container {
	var out []facts.Container
	for _, k := range c.Containers() {
		if exits.StartFailed(c, k) {
			continue // its present trouble is container-start-oom
		}
		kills, _ := e.Scopes[k.Name].SubtreeCount("oom_kill")
		ended := k.End()
		if _, spared := e.spared(ended); spared {
			continue // its reason is oom-reason-stale
		}
		_, _, earlier := killOfEarlierRun(c, k)
		if earlier || len(e.of(k.Name)) > 0 || kills > nestedKills(c, e, k.Name) || ended != nil && (ended.Reason == facts.ReasonOOMKilled || exitedAtNodeOOM(c, k, ended) || exitedByUnattributedKill(c, k, ended) || sigkilledAtPeak(c, k, ended)) {
			out = append(out, k)
		}
	}
	if len(out) > 0 {
		return out
	}
	if counted, ok := e.Slice.SubtreeCount("oom_kill"); !ok || counted == 0 || counted <= nestedKills(c, e, "") {
		return nil
	}
	var killed []facts.Container
	for _, k := range c.Containers() {
		end := k.End()
		if !exits.BySIGKILL(end) || exits.StartFailed(c, k) {
			continue
		}
		if cause, found := findSIGKILLSender(c, k, end); !found || !cause.duringThisRun {
			killed = append(killed, k)
		}
	}
	if len(killed) == 1 {
		return killed
	}
	if gone := killedInSample(c); len(gone) == 1 {
		return gone
	}
	if all := c.Containers(); len(all) == 1 && !exits.StartFailed(c, all[0]) {
		return all
	}
	return nil
}

// killedInSample are the containers whose cgroup was removed between the two samples, if the pod counted a kill in that time. Their
// status was read before, and does not show it yet.
func killedInSample(c *facts.Pod) (out []facts.Container) {
	if c.First == nil || c.Last == nil {
		return nil
	}
	kills := func(files fs.FS) (uint64, bool) {
		events, err := cgroup.Group{FS: files, Path: c.Groups.Pod.Path}.MemoryEvents()
		n, counted := events.Get("oom_kill")
		return n, err == nil && counted
	}
	before, okBefore := kills(c.First.Files)
	if after, okAfter := kills(c.Last.Files); !okBefore || !okAfter || after <= before {
		return nil
	}
	for _, k := range c.Containers() {
		if c.ExitedInSample(k.Name) {
			out = append(out, k)
		}
	}
	return out
}

// nestedKills are the kills in groups that the application made: inside one
// container, or in all of them for "".
func nestedKills(c *facts.Pod, e oomEvidence, name string) uint64 {
	var sum uint64
	for _, n := range e.Nested {
		if name != "" {
			if g, ok := c.ContainerGroup(name); !ok || !below(n.Group.Path, g.Path) {
				continue
			}
		}
		if oom, _ := n.LocalCount("oom"); oom > 0 {
			kills, _ := n.LocalCount("oom_kill")
			sum += kills
		}
	}
	return sum
}

// limitFromLog takes the limit from the newest kill of the container that the
// kernel log has whole.
func limitFromLog(c *facts.Pod, v *oomVerdict) bool {
	for _, kill := range slices.Backward(v.kills) {
		limit, why := limitOfKill(c, kill, v.container)
		if limit == limitUnknown {
			continue
		}
		v.limit, v.why, v.confidence = limit, why, report.Proven
		if kill.container == "" || kill.TaskMemcg == "" || kill.OOMMemcg == "" && limit == limitContainer {
			v.confidence = report.Likely
		}
		v.because = append(v.because, killEvidence(kill, why))
		return true
	}
	return false
}

func limitOfKill(c *facts.Pod, kill podKill, k facts.Container) (oomLimit, string) {
	switch kill.Constraint {
	case kernlog.ConstraintCpuset:
		return limitNUMA, "restricted to NUMA " + nodesText(kill.MemsAllowed) + " (cpuset.mems)"
	case kernlog.ConstraintMemoryPolicy:
		return limitNUMA, "restricted to NUMA " + nodesText(kill.Nodemask) + " (memory policy)"
	}
	if kill.OOMMemcg == "" {
		if kill.Constraint == kernlog.ConstraintMemcg && len(memcg.ContainerLimits(k)) > 0 {
			return limitContainer, "the kernel reports a cgroup limit, and the container's limit is the closest"
		}
		if kill.Global || kill.Constraint == kernlog.ConstraintNone {
			return limitNode, "the kernel names no cgroup: the whole node was out of memory"
		}
		return limitUnknown, ""
	}
	switch kill.limit.Level {
	case cgroup.Container:
		if kill.limit.Nested != "" && kill.limit.Nested != crunSubgroup {
			return limitNested, "the limit belongs to a nested cgroup in the container"
		}
		return limitContainer, "the kernel names the container's cgroup"
	case cgroup.Pod:
		if memcg.LimitMirrorsContainer(c, k, kill.limitBytes()) || kill.limitBytes() == 0 && memcg.PodLimitMirrorsContainer(c, k) {
			return limitContainer, "the kernel names the pod's cgroup, which has the same limit but fills first because it also contains the sandbox"
		}
		return limitPod, "the kernel names the pod's cgroup"
	case cgroup.QOS, cgroup.Kubepods:
		return limitAllocatable, "the kernel names " + kill.OOMMemcg
	default:
		return limitAbovePods, "the kernel names " + kill.OOMMemcg + ", above all pods"
	}
}

// nodesText names NUMA nodes of the kernel's list.
func nodesText(list string) string {
	switch {
	case list == "" || list == "(null)":
		return "nodes not named in the log"
	case strings.ContainsAny(list, ",-"):
		return "nodes " + list
	}
	return "node " + list
}

// beyondNode says whether the container's own limit is more than its node has, so that it can never be met.
func beyondNode(c *facts.Pod, k facts.Container) bool {
	own := memcg.ContainerLimits(k)
	return len(own) > 0 && c.Node.Object != nil && !c.Node.Object.Status.Capacity.Memory().IsZero() && slices.Min(own) > uint64(c.Node.Object.Status.Capacity.Memory().Value())
}

// hasNoLimit says whether nothing in the pod's spec limits the container's memory.
func hasNoLimit(c *facts.Pod, k facts.Container) bool {
	limit, limited := c.MemoryLimit()
	return k.Name != "" && len(memcg.ContainerLimits(k)) == 0 && (!limited || limit == 0)
}

// boundByPodLimit reports whether the container's only memory limit is a pod-level one that fits on its node.
func boundByPodLimit(c *facts.Pod, k facts.Container) bool {
	_, whose := c.LimitField(k.Name, corev1.ResourceMemory)
	limit, _ := c.MemoryLimit()
	node := nodeMemory(c)
	return whose == facts.PodLimit && (node == 0 || limit <= node)
}

// podUnlimited says whether the pod's cgroup was read to have no limit.
func podUnlimited(c *facts.Pod) bool {
	l, err := c.Groups.Pod.MemoryMax()
	return err == nil && l.Max
}

// crunSubgroup is the group that crun puts a container's processes in, below
// the scope that carries the limits.
const crunSubgroup = "container"

// limitFromCounters applies the table of memory.events.local: the level whose
// own oom counter moved is the level whose limit could not be met. The pod's
// slice outlives its containers and keeps their totals.
func limitFromCounters(c *facts.Pod, e oomEvidence, v *oomVerdict) {
	k := v.container
	scope := e.Scopes[k.Name]
	ended := k.End()
	v.confidence = report.Proven
	note := func(ev ...report.Evidence) { v.because = append(v.because, ev...) }

	if oom, ok := scope.LocalCount("oom"); ok && oom > 0 {
		v.limit, v.why = limitContainer, "the container's oom counter increased"
		note(eventsEvidence(c.Node, scope, true, "container "+k.Name, "oom", "oom_kill")...)
		return
	}
	if oom, ok := scope.SubtreeCount("oom"); ok && oom > 0 && scope.LocalErr != nil {
		// Without memory.events.local the count may be that of a group below.
		v.limit, v.why = limitContainer, "the container's oom counter increased, and it has no nested cgroups"
		if hasNested(c, k.Name) {
			v.confidence, v.why = report.Likely, "the oom counter of the container or of a nested cgroup increased"
		}
		note(eventsEvidence(c.Node, scope, false, "container "+k.Name, "oom", "oom_kill")...)
		return
	}
	sliceOOM, hasLocal := e.Slice.LocalCount("oom")
	treeOOM, hasTree := e.Slice.SubtreeCount("oom")
	treeKills, _ := e.Slice.SubtreeCount("oom_kill")
	// OOMs of containers that stand are told by their own counters: this one's
	// has not moved.
	standing := e.standingOOMs()
	switch {
	case !hasTree && !hasLocal && ended != nil && len(systemOOMNear(c, ended.FinishedAt.Time)) > 0:
		limitFromSystemOOM(c, v)
	case !hasTree && !hasLocal && (limitFromUnattributedKill(c, e, v) || limitFromPeak(c, v) || limitFromSimultaneousKills(c, v)):
	case !hasTree && !hasLocal && ended != nil && ended.Reason == facts.ReasonOOMKilled && len(memcg.ContainerLimits(k)) > 0 && !beyondNode(c, k) && !e.covers(ended):
		// The limits above it are the sum of such limits, or all that pods may have.
		v.limit, v.confidence, v.why = limitContainer, report.Likely, "the runtime reported an OOM kill, and the container's limit is the first that applies"
	case !hasTree && !hasLocal && ended != nil && ended.Reason == facts.ReasonOOMKilled && boundByPodLimit(c, k) && !e.covers(ended):
		v.limit, v.confidence, v.why = limitPod, report.Likely, "the runtime reported an OOM kill, and the pod-level limit is the first that applies"
	case !hasTree && !hasLocal && ended != nil && ended.Reason == facts.ReasonOOMKilled && (hasNoLimit(c, k) || beyondNode(c, k)) && !e.covers(ended):
		v.limit, v.confidence, v.why = limitNode, report.Likely, "neither the container nor the pod has a reachable limit"
		if beyondNode(c, k) {
			v.why = "the container's limit exceeds the node's memory"
			note(c.APIEvidence("status.capacity.memory", c.Node.Object.Status.Capacity.Memory().String(), v.why))
		}
	case !hasTree && !hasLocal:
		v.limit, v.confidence, v.why = limitUnknown, report.Proven, "neither cgroup counters nor a kernel log line for the kill were read"
		if kill, ok := lastUnattributedKill(e); ok {
			v.why = "no cgroup counters were read, and the kills in the kernel log name no cgroup"
			note(kill)
		}
	case hasLocal && sliceOOM > 0 && podUnlimited(c):
		v.limit, v.why = limitUnknown, "the pod's cgroup counts an OOM at a limit that is no longer set"
		note(eventsEvidence(c.Node, e.Slice, true, "the pod's cgroup", "oom")...)
		note(c.FileEvidence(e.Slice.Group.File("memory.max"), "", "max", "no limit"))
	case hasLocal && sliceOOM > 0:
		note(eventsEvidence(c.Node, e.Slice, true, "the pod's cgroup", "oom", "oom_kill")...)
		if memcg.PodLimitMirrorsContainer(c, k) {
			v.limit, v.why = limitContainer, "the OOM is counted in the pod's cgroup, which has the same limit but fills first because it also contains the sandbox"
			return
		}
		v.limit, v.why = limitPod, "the pod's oom counter increased, but the container's did not"
		if hasTree && treeOOM > sliceOOM {
			v.confidence = report.Likely // some OOMs were at limits of containers
		}
	case treeOOM > standing && hasTree:
		// The group that counted it is gone, or the slice's own counter was not read.
		note(eventsEvidence(c.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill")...)
		limit, limited := c.MemoryLimit()
		switch {
		case hasLocal:
			v.limit, v.why = limitContainer, "the OOM was counted in a deleted container cgroup, not at the pod level"
		case memcg.PodLimitMirrorsContainer(c, k):
			v.limit, v.why = limitContainer, fmt.Sprintf("the OOM was counted in the pod, whose only limit is the container's %s", check.Bytes(limit))
		case !limited:
			v.limit, v.why = limitContainer, "the OOM was counted in the pod, whose cgroup has no limit"
		default:
			v.limit, v.confidence, v.why = limitContainer, report.Likely, "the OOM was counted in the pod; memory.events.local would show whether the container or the pod limit was reached"
			c.Gaps.AddFailure(c.FilePath(e.Slice.Group.File("memory.events.local")), report.FailureNotCollected, "", "whether the container limit or the pod limit was reached", "the debug pod")
			return
		}
		if otherVictimsOf(c, e, k) {
			v.confidence = report.Likely
		}
	case treeKills > 0:
		note(eventsEvidence(c.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill")...)
		limitAbove(c, e, v)
	default:
		v.limit, v.why = limitUnknown, "the pod's cgroup counts no kill: it was created after the reported kill, or the status reason is wrong"
		note(eventsEvidence(c.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill")...)
	}
	if ended != nil {
		note(c.EndEvidence(k, "the last exit"))
	}
}

// hasNested says whether the application made groups inside its container, as
// far as the tree could be read.
func hasNested(c *facts.Pod, name string) bool {
	for _, g := range c.Groups.Containers {
		if g.Name == name {
			return len(g.Nested) > 0 || g.NestedErr != nil
		}
	}
	return false
}

// otherVictimsOf says whether another container shows a sign of an OOM kill too,
// so that a counter of the pod may be about that one.
func otherVictimsOf(c *facts.Pod, e oomEvidence, k facts.Container) bool {
	return slices.ContainsFunc(oomVictims(c, e), func(o facts.Container) bool { return o.Name != k.Name })
}

// limitAbove tells kubepods' limit from the node's memory: kills in the pod
// that no oom in the pod explains.
func limitAbove(c *facts.Pod, e oomEvidence, v *oomVerdict) {
	v.confidence = report.Likely
	for _, g := range e.Above {
		if oom, ok := g.LocalCount("oom"); ok && oom > 0 {
			v.limit, v.why = limitAllocatable, "the pod counts kills but no OOM at its own levels, and the oom counter of "+g.Group.Path+" increased"
			if level := cgroup.ParsePath(g.Group.Path).Level; level != cgroup.QOS && level != cgroup.Kubepods {
				v.limit = limitAbovePods // the kubelet sets no limit there
			}
			v.because = append(v.because, eventsEvidence(c.Node, g, true, g.Group.Path, "oom")...)
			return
		}
	}
	v.limit, v.why = limitNode, "the pod counts kills but no cgroup counts an OOM, so the node or the pod's NUMA nodes ran out of memory"
	for _, ev := range systemOOMEvents(c) {
		v.because = append(v.because, facts.EventEvidence(ev, "the kubelet reported an OOM kill outside any cgroup limit"))
	}
}
