package memory

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	nodeRule(nodeOOM, report.NodeOOM, report.NodeAllocatableOOM, report.NUMAConstrainedOOM, report.ServiceMemoryLimitOOM)
}

// nodeOOM reports OOMs above the pod level: of the whole node, or at the limit of kubepods, a QoS class or a service. A kill in the kernel
// log counts only if it belongs to this node: the victim's pod is known here, the kubelet's event names the process, or the log has the
// node's name or a kill in one of its pods. A log that identifies no machine is likely to be this node's.
func nodeOOM(n *facts.Node) []check.Finding {
	if n.Name == "" {
		return nil
	}
	kills := killsAbovePods(n)
	eventsExplained := len(kills.nodeContainer)+len(kills.numa) > 0 // these kills can also cause SystemOOM events
	return slices.Concat(
		withLastKillTime(n, kills.nodeContainer, nodeContainerOOM(n, kills.nodeContainer)...),
		withLastKillTime(n, kills.global, globalOOM(n, kills.global, eventsExplained)...),
		withLastKillTime(n, kills.allocatable, allocatableOOM(n, kills.allocatable)...),
		withLastKillTime(n, kills.numa, numaOOMOfNode(n, kills.numa)...),
		serviceOOM(n, kills.services),
	)
}

// withLastKillTime adds the time of the last kill to each finding. It also marks the finding's age, unless events show a later OOM of the
// node.
func withLastKillTime(n *facts.Node, kills []nodeKill, findings ...check.Finding) []check.Finding {
	if len(kills) == 0 || !kills[len(kills)-1].Time.HasWall {
		return findings
	}
	at := kills[len(kills)-1].Time.Wall
	for i := range findings {
		f := &findings[i]
		f.Figures = append(f.Figures, report.Figure{Name: "last", Label: screen.When, Prefix: "last: ", Text: n.Clocks([]time.Time{at})})
		if !hasLaterNodeOOMEvent(n, at) {
			diagnosis.MarkAge(n, f, at)
		}
	}
	return findings
}

// hasLaterNodeOOMEvent reports whether an event shows that the node ran out of memory an hour or more after the given time.
func hasLaterNodeOOMEvent(n *facts.Node, at time.Time) bool {
	outsideCgroupLimits := func(e *corev1.Event) bool { return n.IsNodeEvent(e) && !strings.Contains(e.Message, "Memory cgroup") }
	events := n.EventsOf(outsideCgroupLimits, "SystemOOM", "OOMKilling")
	return len(events) > 0 && facts.LastSeen(events[len(events)-1]).Sub(at) >= time.Hour
}

// largestOfBurst returns the last kill, unless a kill within a minute of it freed more than twice as much memory. The kernel keeps killing
// until enough is free, so the last victim is not always the large one.
func largestOfBurst(kills []nodeKill) nodeKill {
	last := kills[len(kills)-1]
	out := last
	for _, k := range kills {
		if killedWithin(k.Kill, last.Kill, time.Minute) && victimBytes(k.Kill) > 2*victimBytes(out.Kill) {
			out = k
		}
	}
	return out
}

// limitLargestProcessFixes returns the fixes for a program that used more than a third of the node's memory.
func limitLargestProcessFixes(n *facts.Node, k kernlog.Kill) []check.Remedy {
	name, held := largestProcess(k)
	if n.Object == nil || n.Object.Status.Capacity.Memory().Sign() <= 0 || held <= uint64(n.Object.Status.Capacity.Memory().Value())/3 {
		return nil
	}
	return []check.Remedy{{Summary: fmt.Sprintf("Limit the memory usage of %s, the largest consumer, to what fits the node.", quoteName(name))}, check.Instead("If it needs that much, use a larger node.")}
}

// nodeKill is a kill in the kernel log that belongs to this node.
type nodeKill struct {
	kernlog.Kill
	victim owner
	event  *corev1.Event // SystemOOM of this very process
	// likelyContainer names the container that a victim without a cgroup most likely ran in, or is "" if none stands out.
	likelyContainer string
	// uncertain is set if nothing proves that the log is this node's, or if the line does not name the cgroup.
	uncertain bool
}

// confidenceOf returns Proven if any of the kills certainly belongs to this node, and its report names the victim and what ran out.
func confidenceOf(kills []nodeKill) report.Confidence {
	if slices.ContainsFunc(kills, func(k nodeKill) bool {
		return !k.uncertain && k.Task != "" && (k.Global || k.HasLimit || k.TaskMemcg != "")
	}) {
		return report.Proven
	}
	return report.Likely
}

// nodeLevelKills groups the kills that no pod's limit explains by what ran out: the whole node, the node's own container, the kubepods or a
// QoS cgroup, a service, or some NUMA nodes.
type nodeLevelKills struct{ global, nodeContainer, allocatable, services, numa []nodeKill }

// killsAbovePods classifies the kills in the node's kernel log that no pod or container limit explains. It skips kills that belong to
// another machine or node, and records a gap if all of them do.
func killsAbovePods(n *facts.Node) (out nodeLevelKills) {
	log, err := n.KernelLog()
	if err != nil {
		return out
	}
	classifier := nodeKillClassifier{
		node:        n,
		log:         log,
		ownLog:      isLogOfNode(n, log),
		events:      n.EventsOf(n.IsNodeEvent, "SystemOOM"),
		podOnNode:   map[string]bool{},
		nodeCgroups: cgroupsContainingPods(n, log),
	}
	ownCount := 0
	foreignCount := 0
	for i, k := range log.Kills {
		if group, ok := reservedCgroupThatWasHit(n, k); ok && (classifier.ownLog || mayBeLogOfNode(n, log)) {
			k.OOMMemcg = group
			out.services = append(out.services, nodeKill{Kill: k, uncertain: true})
			continue
		}
		if !isKillAbovePods(k) {
			continue
		}
		isRecent := i >= len(log.Kills)-maxAttributed
		kill, origin := classifier.locate(k, isRecent)
		if origin == killOnOtherNode {
			foreignCount++
		}
		if origin == killOnThisNode {
			ownCount++
			out.add(kill, classifier.isAtServiceLimit(k))
		}
	}
	if foreignCount > 0 && ownCount == 0 {
		n.Gaps.AddText("nodes/"+n.Name+"/kernel.log", fmt.Sprintf("%s above the pod level, none naming a pod on this node", check.Plural(foreignCount, "OOM kill")),
			"the log covers deleted pods or another machine, so it was not used for this node", "provide this node's kernel log and the pods from that time")
	}
	return out
}

// isKillOutsideCgroupLimits reports whether the log shows that no cgroup limit caused a kill.
func isKillOutsideCgroupLimits(k kernlog.Kill) bool {
	return k.OOMMemcg == "" && (k.Global || k.Constraint == kernlog.ConstraintNone)
}

// isKillAbovePods reports whether a kill happened outside any cgroup limit, or at a limit that is neither a pod's nor a container's.
func isKillAbovePods(k kernlog.Kill) bool {
	if k.OOMMemcg == "" {
		return isKillOutsideCgroupLimits(k)
	}
	level := cgroup.ParsePath(k.OOMMemcg).Level
	return level != cgroup.Pod && level != cgroup.Container
}

// add appends a kill to the group for what ran out of memory.
func (k *nodeLevelKills) add(kill nodeKill, atServiceLimit bool) {
	level := cgroup.ParsePath(kill.OOMMemcg).Level
	isGlobal := isKillOutsideCgroupLimits(kill.Kill)
	switch {
	case isNUMAConstrained(kill.Kill):
		k.numa = append(k.numa, kill)
	case atServiceLimit:
		k.services = append(k.services, kill)
	case isGlobal || level == cgroup.Root:
		k.global = append(k.global, kill)
	case level == cgroup.Other:
		k.nodeContainer = append(k.nodeContainer, kill)
	default:
		k.allocatable = append(k.allocatable, kill)
	}
}

// killOrigin is where a kill in a kernel log happened, relative to the diagnosed node.
type killOrigin int

const (
	killOnThisNode killOrigin = iota
	killOnOtherNode
	// killOnSharedHost is a kill in a container or service of the host whose kernel the node shares.
	killOnSharedHost
)

// nodeKillClassifier decides which kills in a kernel log belong to a node.
type nodeKillClassifier struct {
	node        *facts.Node
	log         kernlog.Log
	ownLog      bool            // the log is known to be this node's
	events      []corev1.Event  // the node's SystemOOM events
	podOnNode   map[string]bool // caches isPodOnNode
	nodeCgroups map[string]bool // the result of cgroupsContainingPods
}

// locate returns a kill with what is known about its victim, and where it happened. The container of an unknown victim is guessed only for
// a recent kill, because that searches all pods.
func (c nodeKillClassifier) locate(k kernlog.Kill, isRecent bool) (nodeKill, killOrigin) {
	n := c.node
	kill := nodeKill{Kill: k, victim: ownerOf(n, victimCgroup(k)), event: eventOfPID(c.events, k.PID)}
	mayBeThisNode := mayBeLogOfNode(n, c.log) && !isPodOnOtherNode(n, kill.victim.PodUID)
	if kill.victim.Unknown && isRecent {
		if o, ok := likelyVictimContainer(n, k); ok {
			kill.likelyContainer = ", most likely in " + o.Whose()
			mayBeThisNode = mayBeThisNode || (isKillOutsideCgroupLimits(k) && exitedBySIGKILL(o))
		}
	}
	kill.uncertain = !c.isProvenOnNode(kill)
	switch {
	case c.isAtOtherNodeLimit(kill):
		return kill, killOnOtherNode
	case c.isAtHostServiceLimit(k):
		return kill, killOnSharedHost
	case kill.uncertain && !mayBeThisNode:
		return kill, killOnOtherNode
	}
	return kill, killOnThisNode
}

// isProvenOnNode reports whether the victim's pod, a SystemOOM event, the log itself or the killed service ties a kill to this node.
func (c nodeKillClassifier) isProvenOnNode(kill nodeKill) bool {
	if c.isPodOnNode(kill.victim) || kill.event != nil || c.ownLog {
		return true
	}
	return c.isAtServiceLimit(kill.Kill) && isServiceOfNode(c.node, kill.OOMMemcg)
}

// isPodOnNode reports whether the API or the cgroup tree shows the victim's pod on this node.
func (c nodeKillClassifier) isPodOnNode(victim owner) bool {
	if _, checked := c.podOnNode[victim.PodUID]; !checked {
		c.podOnNode[victim.PodUID] = victim.Pod != nil || hasPodCgroup(c.node, victim.PodUID)
	}
	return c.podOnNode[victim.PodUID]
}

// isAtServiceLimit reports whether both the limit and the victim of a kill are outside the Kubernetes cgroups, and the limit is not that of
// a node's container.
func (c nodeKillClassifier) isAtServiceLimit(k kernlog.Kill) bool {
	if _, isNodeContainer := c.nodeCgroups[k.OOMMemcg]; isNodeContainer || isKillOutsideCgroupLimits(k) {
		return false
	}
	return cgroup.ParsePath(k.OOMMemcg).Level == cgroup.Other && cgroup.ParsePath(victimCgroup(k)).Level == cgroup.Other
}

// isAtOtherNodeLimit reports whether a kill hit the limit of another node's container on the same machine. That container must have no pod
// of this node, and either the log shows several nodes or the victim's pod is known to run elsewhere.
func (c nodeKillClassifier) isAtOtherNodeLimit(kill nodeKill) bool {
	isThisNode, isNodeContainer := c.nodeCgroups[kill.OOMMemcg]
	if !isNodeContainer || isThisNode {
		return false
	}
	return len(c.nodeCgroups) > 1 || isPodOnOtherNode(c.node, kill.victim.PodUID)
}

// isAtHostServiceLimit reports whether a kill hit the limit of a container or service of the host whose kernel the node shares.
func (c nodeKillClassifier) isAtHostServiceLimit(k kernlog.Kill) bool {
	return c.isAtServiceLimit(k) && c.node.Platform().SharedKernel && c.log.NodeCgroup == "" && !isServiceOfNode(c.node, k.OOMMemcg)
}

var eventPID = lazyregexp.New(`pid: ([0-9]{1,10})`)

// eventOfPID returns the first event whose message names the process ID, or nil.
func eventOfPID(events []corev1.Event, pid int64) *corev1.Event {
	for i := range events {
		if m := eventPID().FindStringSubmatch(events[i].Message); m != nil && pid > 0 && m[1] == strconv.FormatInt(pid, 10) {
			return &events[i]
		}
	}
	return nil
}

// hasPodCgroup reports whether a pod's cgroup exists on this node, even if the API no longer has the pod.
func hasPodCgroup(n *facts.Node, uid string) bool {
	if uid == "" || n.TreeErr != nil || n.Mode != cgroup.V2 {
		return false
	}
	_, err := n.Tree.Pod(&corev1.Pod{UID: types.UID(uid)})
	return err == nil
}

var eventVictim = lazyregexp.New(`(?:victim process: |Kill(?:ed)? process [0-9]+ \()(.{1,15}?)(?:, pid: [0-9]|\))`)

// victimNamesFromEvents names the processes of the kubelet's events, each once.
func victimNamesFromEvents(events []corev1.Event) string {
	const maxNames = 4
	var names []string
	for _, e := range events {
		if m := eventVictim().FindStringSubmatch(e.Message); m != nil && !slices.Contains(names, quoteName(m[1])) {
			names = append(names, quoteName(m[1]))
		}
	}
	if len(names) > maxNames {
		names = append(names[:maxNames], fmt.Sprintf("%d more", len(names)-maxNames))
	}
	return strings.Join(names, ", ")
}

// globalOOM reports a node that ran out of memory as a whole, from the kills in the kernel log or else from events. If explained is set,
// the log has another cause for the events, so events alone give no finding.
func globalOOM(n *facts.Node, kills []nodeKill, explained bool) []check.Finding {
	events := n.EventsOf(n.IsNodeEvent, "SystemOOM")
	if len(kills) == 0 && len(events) == 0 {
		for _, k := range killsFromEvents(n) {
			if k.Global {
				events = append(events, *k.event)
			}
		}
	}
	if len(kills) == 0 && (len(events) == 0 || explained) {
		return nil
	}
	if len(kills) == 0 {
		return []check.Finding{globalOOMFromEvents(n, events)}
	}
	return []check.Finding{globalOOMFromLog(n, kills, events)}
}

// globalOOMFromEvents returns the finding for a node OOM that only events show. Without the kernel's report, the cause is not proven.
func globalOOMFromEvents(n *facts.Node, events []corev1.Event) check.Finding {
	const maxEvidence = 4
	f := check.NewFinding(report.NodeOOM, report.Proven, n.Subject(), "")
	last := events[len(events)-1]
	f.Cap(report.Likely)
	f.Reason = "SystemOOM"
	count := 0
	for _, e := range events {
		count += int(max(e.Count, 1))
	}
	f.Headline = fmt.Sprintf("the node ran out of memory: %s", check.Plural(count, "OOM kill"))
	f.Summary = fmt.Sprintf("Events report an OOM kill outside any cgroup limit, most recently at %s. Either the node or the NUMA nodes of one process ran out of memory; the kernel log would show which.", check.UTC(facts.LastSeen(last)))
	for _, e := range events[max(0, len(events)-maxEvidence):] {
		f.Because = append(f.Because, facts.EventEvidence(e, "the victim's name and PID"))
	}
	n.Gaps.AddText("nodes/"+n.Name+"/kernel.log", "the log has no report of this OOM kill", "whether the whole node or one NUMA node ran out of memory, and why this victim was chosen", "")
	if last.Reason == "SystemOOM" && overreportsSystemOOM(n) {
		f.Cap(report.Possible)
		f.Headline = fmt.Sprintf("%s, either at pod limits or because the node ran out of memory", check.Plural(count, "OOM kill"))
		f.Summary = fmt.Sprintf("Events report OOM kills, most recently at %s. This kubelet version reports every kill as SystemOOM, including kills at pod limits; the kernel log distinguishes them.", check.UTC(facts.LastSeen(last)))
	}
	if n.Replayed(last) {
		f.Figures = []report.Figure{{Name: "time", Label: screen.When, Text: "unknown: the kubelet reported it at startup, when it reread the kernel log"}}
	}
	if victims := victimNamesFromEvents(events); victims != "" {
		f.Figures = append(f.Figures, report.Figure{Name: "victims", Label: screen.Detail, Prefix: "victims: ", Text: victims})
	}
	f.Remedies = append([]check.Remedy{{Summary: "Check the kernel's OOM reports to find which processes used the memory.", Steps: nodefix.ReadOOMKills(n)}}, nodeOOMFixes(n)...)
	return f
}

// globalOOMFromLog returns the finding for a node OOM whose kills are in the kernel log. The events are added as evidence.
func globalOOMFromLog(n *facts.Node, kills []nodeKill, events []corev1.Event) check.Finding {
	const maxEvidence = 4
	f := check.NewFinding(report.NodeOOM, report.Proven, n.Subject(), "")
	last := kills[len(kills)-1]
	f.Reason = reasonNodeMemory
	f.Cap(confidenceOf(kills))
	when := ""
	if last.Time.HasWall {
		when = ", most recently at " + check.UTC(last.Time.Wall)
	}
	f.Summary = fmt.Sprintf("The node ran out of memory (%s in the kernel log%s). The latest victim was %s of %s", check.Plural(len(kills), "OOM"), when, last.processText(), last.victim.Whose())
	f.Headline = fmt.Sprintf("the node ran out of memory: %s", check.Plural(len(kills), "OOM kill"))
	largest := largestOfBurst(kills)
	f.Figures = append(last.figures()[:1], largest.figures()[1:]...) // the last kill's victim, and the largest kill's usage
	for _, k := range kills[max(0, len(kills)-maxEvidence):] {
		f.Because = append(f.Because, killEvidence(podKill{Kill: k.Kill}, "no cgroup limit; the victim belonged to "+k.victim.Whose()))
	}
	f.Because = append(f.Because, explainVictimChoice(n, &f, kills)...)
	for _, e := range events[max(0, len(events)-maxEvidence):] {
		f.Because = append(f.Because, facts.EventEvidence(e, "the kubelet reports OOM kills outside any cgroup limit"))
	}
	f.Summary += "."
	f.Remedies = append(limitLargestProcessFixes(n, largest.Kill), nodeOOMFixes(n)...)
	if low, ok := exhaustedLowMemory(last.Kill); ok {
		f.Reason = reasonLowMemory
		f.Headline = lowMemoryHeadline("the node's", low)
		f.Summary += " Other memory was free: a 32-bit kernel can use only " + low + " for its own data."
		f.Remedies = []check.Remedy{lowMemoryFix(low)}
		return f
	}
	if protected, ok := protectedTasksUsedMost(last.Kill); ok {
		f.Remedies = append([]check.Remedy{{
			Summary: fmt.Sprintf("Run fewer OOM-protected pods on the node: processes with oom_score_adj %d (Guaranteed and critical pods) used %s. Check that their pods still exist.", protected.adj, check.Bytes(protected.bytes)),
		}}, f.Remedies...)
	}
	if needsFullOOMReport(n, last.Kill, largest.Kill) {
		f.Remedies = slices.Insert(f.Remedies, 0, check.Remedy{Summary: "Find the largest consumer in the kernel's full OOM report and limit it.", Steps: nodefix.ReadOOMKills(n)},
			check.Instead("If no process is too large, add node memory and set systemReserved.").With(nodefix.SetKubelet(n.Name, nodefix.SystemReservedMemory)))
	}
	describeNonProcessMemory(n, last.Kill, &f)
	return f
}

// needsFullOOMReport reports whether the first fix must be to read the kernel's full report. That is so if the log names no victim, or if
// it lacks the process list and no specific fix applies: no process is too large, and the kubelet can already evict for memory.
func needsFullOOMReport(n *facts.Node, last, largest kernlog.Kill) bool {
	if last.Task == "" {
		return true
	}
	return len(last.Tasks) == 0 && len(limitLargestProcessFixes(n, largest)) == 0 && nodepressure.MayEvictOn(n, nodepressure.SignalMemory)
}

// figures shows which process was killed, and which used the memory.
func (k nodeKill) figures() []report.Figure {
	out := []report.Figure{{Name: "victim", Label: screen.Detail, Prefix: "victim: ", Text: k.victimText()}}
	if text := largestPrograms(k.Kill); text != "" {
		return append(out, report.Figure{Name: "usage", Label: screen.Usage, Text: text})
	}
	if held := victimBytes(k.Kill); held > 0 {
		return append(out, report.Figure{Name: "usage", Label: screen.Usage, Text: check.Bytes(held) + " by " + quoteName(k.Task) + " at the kill"})
	}
	return out
}

// victimName returns the name of the killed process, or what is known about it if the log lacks that line.
func victimName(k kernlog.Kill) string {
	switch {
	case len(k.Victims) > 0 && k.Victims[0].Comm != "": // old kernels choose a thread or a parent, and name another
		return quoteName(k.Victims[0].Comm)
	case k.Task != "":
		return quoteName(k.Task)
	case k.InvokedBy != "":
		return "a process (" + quoteName(k.InvokedBy) + " triggered the OOM killer)"
	}
	return "a process (name not logged)"
}

// processText names the victim, unless the log lacks that line.
func (k nodeKill) processText() string {
	if k.Task == "" {
		return "a process"
	}
	return fmt.Sprintf("process %d (%s)", k.PID, quoteName(k.Task))
}

// victimText names the victim and, if it ran outside all pods, its service.
func (k nodeKill) victimText() string {
	if k.victim.PodUID != "" {
		return k.victim.Whose()
	}
	if k.Task == "" {
		return victimName(k.Kill)
	}
	if k.victim.Unknown {
		return quoteName(k.Task) + k.likelyContainer
	}
	if strings.HasPrefix(k.TaskMemcg, "/user.slice/") {
		return quoteName(k.Task) + ", in a user session on the node"
	}
	if unit := path.Base(k.TaskMemcg); k.TaskMemcg != "" && unit != "/" {
		return fmt.Sprintf("%s in node service %s", quoteName(k.Task), unit)
	}
	return quoteName(k.Task) + " on the host"
}

// protectedTasks are processes that the kernel kills last of all.
type protectedTasks struct {
	adj   int
	bytes uint64
}

// guaranteedAdj is the oom_score_adj that the kubelet gives Guaranteed and critical pods.
const guaranteedAdj = -997

// protectedTasksUsedMost reports whether the processes of Guaranteed and critical pods used more than half of the memory of all processes.
func protectedTasksUsedMost(k kernlog.Kill) (protectedTasks, bool) {
	out := protectedTasks{adj: guaranteedAdj}
	var total uint64
	for _, t := range k.Tasks {
		bytes := min(t.RSS, 1<<40) * k.PageKB() * 1024 // RSS is in pages, and is capped against overflow
		total += bytes
		if t.OOMScoreAdj == guaranteedAdj {
			out.bytes += bytes
		}
	}
	return out, out.bytes > total/2
}

// explainVictimChoice adds to a finding why the kernel chose its victim, and returns the evidence. It uses the latest kill whose report has
// enough data to recompute that choice.
func explainVictimChoice(n *facts.Node, f *check.Finding, kills []nodeKill) []report.Evidence {
	for _, k := range slices.Backward(kills) {
		choice, ok := choiceOf(n, k.Kill)
		if !ok {
			continue
		}
		why := choice.Why()
		if why == "" {
			return nil
		}
		f.Summary += "; " + why
		f.Arithmetic = joinText(f.Arithmetic, choice.Points())
		return choice.Evidence(k.Kill)
	}
	return nil
}

func nodeOOMFixes(n *facts.Node) []check.Remedy {
	return append(evictionThresholdFixes(n), check.Remedy{
		Summary: "Set limits on the largest consumers and requests close to actual usage.",
		Effect:  "The kubelet checks every 10s and does not count kernel memory. Faster growth, or growth in the kernel, causes an OOM kill instead of an eviction.",
	}, raiseReservationFix(n))
}

// raiseReservationFix returns the alternative that leaves more of a node's memory to the system.
func raiseReservationFix(n *facts.Node) check.Remedy {
	return check.Instead("To keep more memory for the system, raise systemReserved.").With(nodefix.SetKubelet(n.Name, nodefix.SystemReservedMemory))
}

// evictionThresholdFixes proposes a memory eviction threshold for a kubelet that has none. evictionHard replaces all defaults, and K3s sets
// only the disk thresholds in it.
func evictionThresholdFixes(n *facts.Node) []check.Remedy {
	if nodepressure.MayEvictOn(n, nodepressure.SignalMemory) {
		return nil
	}
	return []check.Remedy{{
		Summary: "Set a memory eviction threshold, such as evictionHard memory.available: 500Mi. Without one, the kubelet evicts nothing before an OOM kill.",
		Steps:   nodefix.SetKubelet(n.Name, nodefix.MemoryThreshold),
		Effect:  "Setting evictionHard replaces all defaults, so include the disk thresholds too.",
	}}
}
