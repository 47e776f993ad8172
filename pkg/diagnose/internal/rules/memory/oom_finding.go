package memory

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// code returns the finding code of a verdict.
func (v oomVerdict) code() report.Code {
	switch {
	case v.limit == limitUnknown && v.container.Init && !v.container.Sidecar:
		return report.InitContainerOOM // an OOM kill fails an init container regardless of its exit code
	case v.limit == limitUnknown:
		return report.OOMCauseUnproven
	case v.limit == limitNested:
		return report.NestedCgroupOOM
	case v.container.Init && !v.container.Sidecar && (v.limit == limitContainer || v.limit == limitPod):
		return report.InitContainerOOM
	}
	return map[oomLimit]report.Code{
		limitContainer:   report.ContainerMemoryLimitOOM,
		limitPod:         report.PodMemoryLimitOOM,
		limitAllocatable: report.NodeAllocatableOOM,
		limitNode:        report.NodeOOM,
		limitNUMA:        report.NUMAConstrainedOOM,
		limitAbovePods:   report.NodeOOM,
	}[v.limit]
}

// oomFinding turns a verdict into a finding. It is false for a nested cgroup, which has its own rule.
func oomFinding(pod *facts.Pod, v oomVerdict) (check.Finding, bool) {
	if f, ok := killWithUnknownLimit(pod, v); ok {
		return f, true
	}
	code := v.code()
	if code == report.NestedCgroupOOM {
		return check.Finding{}, false
	}
	e := oomOf(pod)
	container := v.container
	f := check.NewFinding(code, v.confidence, pod.Subject(container.Name), "")
	f.Reason = oomReason(pod, v)
	f.Harm = float64(estimatedKillCount(pod, v))
	limit, limitEvidence := limitText(pod, v)
	summarizeOOMKill(pod, v, limit, &f)
	f.Because = append(f.Because, v.because...)
	f.Because = append(f.Because, limitEvidence...)
	f.Because = append(f.Because, oomCounterEvidence(pod, e, container)...)
	if end := container.End(); end != nil && !slices.ContainsFunc(f.Because, func(evidence report.Evidence) bool { return evidence.Field == container.EndField() }) {
		f.Because = append(f.Because, pod.EndEvidence(container, explainExitReason(container, e)))
	}
	f.Arithmetic = killArithmetic(e)
	f.Headline = oomHeadline(pod, v)
	f.Figures = oomFigures(pod, v)
	f.Course = killTimeline(pod, v)
	f.Occurred = &report.Occurrences{Count: killsInHeadline(pod, v)}
	if times := knownKillTimes(pod, v); len(times) > 0 {
		f.Occurred.First = times[0]
		f.Occurred.Last = times[len(times)-1]
	}
	explainVictim(pod, &f, v)
	f.Because = append(f.Because, apartFromEviction(pod, v)...)
	f.Past = runningSinceKill(pod, v) != ""
	if len(f.Remedies) == 0 {
		addOOMKillFixes(pod, v, &f)
	}
	describeOtherConsumers(pod, &f, v)
	return f, true
}

// killedContainerText names a killed container at the start of a sentence.
func killedContainerText(container facts.Container) string {
	if container.Init {
		return "Init container " + container.Name
	}
	if container.Name == "" {
		return "A container of the pod"
	}
	return "Container " + container.Name
}

// summarizeOOMKill sets a finding's summary, which names the limit that was hit; limit is its formatted size. If the limit is unknown or is
// the low memory of a 32-bit kernel, it also sets the fixes, because the usual ones do not apply.
func summarizeOOMKill(pod *facts.Pod, v oomVerdict, limit string, f *check.Finding) {
	container := v.container
	what := killedContainerText(container)
	counts := describeKillCounts(oomOf(pod), container)
	when := describeLastKillTime(pod, v)
	switch v.limit {
	case limitUnknown:
		if v.code() == report.InitContainerOOM {
			f.Cap(report.Likely)
		}
		f.Summary = fmt.Sprintf("%s was OOMKilled%s, but the available data does not show which limit it reached: %s. %s", what, when, v.why, remaining(pod, v))
		f.Because = append(f.Because, remainingEvidence(pod, v)...)
		f.Remedies = catchNextOOM(pod)
	case limitContainer:
		_, whose := pod.LimitField(container.Name, corev1.ResourceMemory)
		f.Summary = fmt.Sprintf("%s was OOM-killed at %s memory limit of %s%s%s.", what, whose, limit, counts, when)
	case limitPod:
		f.Summary = fmt.Sprintf("%s was OOM-killed at the pod's memory limit of %s, which its containers share%s%s.", what, limit, counts, when)
	case limitAllocatable:
		f.Summary = fmt.Sprintf("%s was OOM-killed at the node allocatable limit (%s)%s%s. The container's limit was not reached.", what, limit, counts, when)
	case limitNode, limitAbovePods:
		f.Summary = fmt.Sprintf("%s was OOM-killed because the node ran out of memory%s%s. No pod or container limit was reached.", what, counts, when)
		if low, ok := v.lowMemory(); ok {
			f.Summary = fmt.Sprintf("%s was OOM-killed because the node's 32-bit kernel exhausted its %s of low memory%s%s. No pod or container limit was reached.", what, low, counts, when)
			f.Remedies = []check.Remedy{lowMemoryFix(low)}
		}
		if l, ok := findNodeContainerLimit(pod, v); ok {
			f.Summary = fmt.Sprintf("%s was OOM-killed because its node %s, which all pods and services share%s%s. No pod or container limit was reached.", what, l.hitText(), counts, when)
		}
	case limitNUMA:
		o := numaOOMOf(pod.Node, v.lastLoggedKill())
		f.Summary = fmt.Sprintf("%s was OOM-killed because %s%s%s. %s.", what, o.headline(), counts, when, o.cause())
	}
}

// addOOMKillFixes adds the fixes for the limit that was hit. If the container was resized after the kill, it describes that resize instead.
func addOOMKillFixes(pod *facts.Pod, v oomVerdict, f *check.Finding) {
	switch order := resizeOrderOf(pod, v); {
	case order == resizeMissed:
		missedResizeCause(pod, v).addTo(f)
		f.Explains = append(f.Explains, report.MemoryFilesDifferFromSpec)
	case order == killedBeforeResize:
		describeResized(pod, v, f)
	case v.limit == limitContainer || v.limit == limitPod:
		exhaustedLimitAtKill(pod, v).diagnose().addTo(f)
		if v.limit == limitPod {
			f.Remedies = append(f.Remedies, check.Remedy{
				Summary: "Set per-container memory limits that add up to no more than the pod's limit.",
				Effect:  "The kernel picks the victim from all containers in the pod by usage and oom_score_adj, so the killed container may not be the one that grew.",
			})
		}
	case v.limit == limitNUMA:
		o := numaOOMOf(pod.Node, v.lastLoggedKill())
		f.Figures = append(report.Figures{report.FigureCause.Row(o.cause())}, f.Figures...).Top(report.MaxFigures)
		f.Remedies = o.fixes(pod.Node)
	default:
		demand := workloadDemand(pod, v)
		f.Because = append(f.Because, demand.Because...)
		f.Remedies = fixesForKillAbovePod(pod, v, demand.Bytes)
	}
}

// explainExitReason explains a status that does not say OOMKilled.
func explainExitReason(container facts.Container, e oomEvidence) string {
	if end := container.End(); end.Reason == facts.ReasonOOMKilled {
		return "the runtime reported the kill"
	}
	if _, outlivedKills := e.killsBefore(container.End()); outlivedKills {
		return "the last exit, long after the kill"
	}
	if e.ofID(cgroup.ContainerID(container.End().ContainerID)) {
		return "the runtime missed the kill, but the kernel log names this container"
	}
	return "the last exit"
}

// limitText returns the size of the limit that was hit, and the evidence for it.
func limitText(pod *facts.Pod, v oomVerdict) (string, []report.Evidence) {
	switch v.limit {
	case limitContainer, limitPod:
		text := "unknown size"
		because := []report.Evidence(nil)
		readings := limitReadings(pod, v)
		if i := slices.IndexFunc(readings, func(r limitReading) bool { return r.wasHit }); i >= 0 {
			text = check.BytesWithExact(readings[i].bytes)
		}
		if resizeOrderOf(pod, v) != killedAtPresentLimit { // the current limit is not the one that was hit
			text = "unknown size"
			if reachedLimitBytes(pod, v) > 0 {
				text = check.BytesWithExact(reachedLimitBytes(pod, v))
			}
		}
		for _, r := range readings {
			because = append(because, r.evidence)
		}
		return text, because
	case limitAllocatable:
		return allocatableLimit(pod, v)
	}
	return "", nil
}

// limitReading is a memory limit as one source reports it.
type limitReading struct {
	bytes uint64
	// wasHit is set if this is the limit that was hit.
	wasHit   bool
	evidence report.Evidence
}

// limitReadings returns the container's and the pod's limit from each source, the most reliable first.
func limitReadings(pod *facts.Pod, v oomVerdict) []limitReading {
	container := v.container
	var out []limitReading
	if n := len(v.kills); n > 0 {
		if then := v.kills[n-1].limitBytes(); then > 0 { // it may have been resized since
			out = append(out, limitReading{then, true, killLimitEvidence(v.kills[n-1])})
		}
	}
	if g, ok := pod.ContainerGroup(container.Name); ok && v.limit == limitContainer {
		if l, err := g.MemoryMax(); err == nil && !l.Max {
			out = append(out, limitReading{l.Bytes, true, pod.FileEvidence(g.File("memory.max"), "", l.String(), "container "+container.Name)})
		}
	}
	if pod.GroupsErr == nil {
		if l, err := pod.Groups.Pod.MemoryMax(); err == nil {
			out = append(out, limitReading{l.Bytes, !l.Max && (v.limit == limitPod || memcg.PodLimitMirrorsContainer(pod, container)),
				pod.FileEvidence(pod.Groups.Pod.File("memory.max"), "", l.String(), "the pod's cgroup")})
		}
	}
	if q, ok := container.Resources.Limits[corev1.ResourceMemory]; ok {
		out = append(out, limitReading{uint64(q.Value()), v.limit == limitContainer, pod.PodField(container.Field("spec")+".resources.limits.memory", q.String(), "")})
	}
	if pod.Object.Spec.Resources != nil && v.limit == limitPod {
		if q, ok := pod.Object.Spec.Resources.Limits[corev1.ResourceMemory]; ok {
			out = append(out, limitReading{uint64(q.Value()), true, pod.PodField("spec.resources.limits.memory", q.String(), "the pod-level limit")})
		}
	}
	return out
}

// allocatableLimit returns the limit of the cgroup above the pods that was hit, and the evidence for it.
func allocatableLimit(pod *facts.Pod, v oomVerdict) (string, []report.Evidence) {
	for _, e := range oomOf(pod).Above {
		if hitCgroup, known := metGroup(pod, v); known && !isSameCgroup(hitCgroup, e.Group.Path) {
			continue
		}
		if l, err := e.Group.MemoryMax(); err == nil && !l.Max {
			return fmt.Sprintf("%s of %s", check.BytesWithExact(l.Bytes), e.Group.Path),
				[]report.Evidence{pod.FileEvidence(e.Group.File("memory.max"), "", l.String(), "capacity minus kubeReserved and systemReserved")}
		}
	}
	return "of unknown size", nil
}

// killLimitEvidence quotes the limit that the kernel printed with a kill.
func killLimitEvidence(k podKill) report.Evidence {
	e := killEvidence(k, "cgroup usage and limit at the time of the kill")
	e.Field = "memory: usage, limit"
	e.Value = fmt.Sprintf("%dkB, %dkB", k.UsageKB, k.LimitKB)
	return e
}

// describeKillCounts returns a clause with the number of OOM kills and restarts, or "". It prefers the pod's cgroup counters, which outlive
// its containers, unless they are 0 although the kernel log has kills. Next it uses the log, and last the container's counters.
func describeKillCounts(e oomEvidence, container facts.Container) string {
	var parts []string
	ooms, hasOOMCount := e.Slice.SubtreeCount("oom")
	kills, hasKillCount := e.Slice.SubtreeCount("oom_kill")
	switch {
	case hasOOMCount && hasKillCount && (kills > 0 || len(e.of(container.Name)) == 0):
		parts = append(parts, fmt.Sprintf("the pod's cgroup counts %s and %s", check.Plural(ooms, "OOM"), check.Plural(kills, "kill")))
	case len(e.of(container.Name)) > 0:
		parts = append(parts, fmt.Sprintf("the kernel log has %s", check.Plural(len(e.of(container.Name)), "kill")))
	default:
		if o, ok := e.Scopes[container.Name].SubtreeCount("oom"); ok {
			n, _ := e.Scopes[container.Name].SubtreeCount("oom_kill")
			parts = append(parts, fmt.Sprintf("the container's cgroup counts %s and %s", check.Plural(o, "OOM"), check.Plural(n, "kill")))
		}
	}
	if container.Status != nil && container.Status.RestartCount > 0 {
		parts = append(parts, check.Plural(int64(container.Status.RestartCount), "restart"))
	}
	if len(parts) == 0 {
		return ""
	}
	return "; " + strings.Join(parts, ", ")
}

// describeLastKillTime says when the last kill happened, according to the status and the kernel log.
func describeLastKillTime(pod *facts.Pod, v oomVerdict) string {
	end := v.container.End()
	var parts []string
	if _, outlivedKills := oomOf(pod).killsBefore(terminationOrEmpty(end)); outlivedKills {
		end = nil // the last exit came long after the kill
	}
	if end != nil && !end.FinishedAt.IsZero() && (end.Reason == facts.ReasonOOMKilled || oomOf(pod).ofID(cgroup.ContainerID(end.ContainerID))) {
		parts = append(parts, "the last exit was at "+check.UTC(end.FinishedAt.Time))
	}
	if n := len(v.kills); n > 0 && v.kills[n-1].Time.HasWall {
		parts = append(parts, "the latest logged kill at "+check.UTC(v.kills[n-1].Time.Wall))
	}
	if len(parts) == 0 {
		return ""
	}
	return "; " + strings.Join(parts, ", ")
}

// oomCounterEvidence quotes the OOM counters that the summary uses.
func oomCounterEvidence(pod *facts.Pod, e oomEvidence, container facts.Container) []report.Evidence {
	out := eventsEvidence(pod.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill", "oom_group_kill")
	if e.Slice.LocalErr == nil {
		out = append(out, eventsEvidence(pod.Node, e.Slice, true, "the pod's cgroup", "oom")...)
	}
	if scope, ok := e.Scopes[container.Name]; ok {
		out = append(out, eventsEvidence(pod.Node, scope, true, "container "+container.Name, "oom", "oom_kill")...)
	}
	return check.DedupeEvidence(out)
}

// killArithmetic shows how the number of killed processes follows from oom_kill, which counts one process twice in each group kill.
func killArithmetic(e oomEvidence) string {
	kills, ok := e.Slice.SubtreeCount("oom_kill")
	groups, hasGroupCount := e.Slice.SubtreeCount("oom_group_kill")
	if !ok || !hasGroupCount || groups == 0 || groups > kills {
		return ""
	}
	if least := memcg.MinOOMVictims(kills, groups); least > kills-groups {
		return fmt.Sprintf("oom_kill %d, oom_group_kill %d: at least %s (one per group kill; the kernel counts the first victim twice only if it is still alive when its cgroup is killed)", kills, groups, check.Plural(least, "process"))
	}
	return fmt.Sprintf("oom_kill %d − oom_group_kill %d = %s (the kernel counts the first victim of a group kill twice)", kills, groups, check.Plural(kills-groups, "process"))
}

// fixesForKillAbovePod returns the fixes for a kill at a limit above the pod, or for a node OOM. used is the container's demand.
func fixesForKillAbovePod(pod *facts.Pod, v oomVerdict, used uint64) []check.Remedy {
	switch v.limit {
	case limitAllocatable:
		return append(raiseRequestFixes(pod, v, used), check.Remedy{
			Summary: "Raise the memory requests of this node's pods to their peak usage, so that the scheduler puts fewer of them on one node.",
			Effect:  "The kubepods limit is capacity minus kubeReserved and systemReserved. The kubelet did not evict in time.",
		}, check.Instead("Move some pods to other nodes."))
	default:
		if l, ok := findNodeContainerLimit(pod, v); ok {
			return slices.Concat(unlimitedContainerFixes(pod, v), nodeContainerLimitFixes(pod.Node, l))
		}
		return append(slices.Concat(raiseRequestFixes(pod, v, used), unlimitedContainerFixes(pod, v), evictionThresholdFixes(pod.Node)), check.Remedy{
			Summary: "Set requests.memory close to actual usage.",
			Effect:  "The kernel picks the victim by usage above the request, so an accurate request protects the pod.",
		}, raiseReservationFix(pod.Node))
	}
}

// unlimitedContainerFixes returns the fix for a container that can fill the node, because it has no memory limit or one above the node's
// memory.
func unlimitedContainerFixes(pod *facts.Pod, v oomVerdict) []check.Remedy {
	if beyondNode(pod, v.container) {
		return []check.Remedy{{Summary: fmt.Sprintf("Reduce memory usage or use a larger node. limits.memory of %s exceeds this node's memory.", v.container.Resources.Limits.Memory())}}
	}
	if _, limited := pod.MemoryLimit(); limited || v.container.Name == "" || len(memcg.ContainerLimits(v.container)) > 0 {
		return nil
	}
	return []check.Remedy{{
		Summary: "Set limits.memory, and set requests.memory close to actual usage. Without a limit, the container can exhaust the node's memory.",
		Effect:  "With a limit, only this container is killed, and other pods on the node are unaffected.",
	}}
}

// victimRSS returns the resident bytes of the processes of the last kill, from the kernel log.
func (v oomVerdict) victimRSS() uint64 { return victimBytes(v.lastLoggedKill()) }

// lastLoggedKill returns the last kill in the kernel log, or the zero value.
func (v oomVerdict) lastLoggedKill() kernlog.Kill {
	switch {
	case len(v.kills) > 0:
		return v.kills[len(v.kills)-1].Kill
	case v.line != nil:
		return *v.line
	}
	return kernlog.Kill{}
}

func terminationOrEmpty(end *corev1.ContainerStateTerminated) *corev1.ContainerStateTerminated {
	if end == nil {
		return &corev1.ContainerStateTerminated{}
	}
	return end
}
