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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// codeOf names the cause of a verdict.
func (v oomVerdict) code() report.Code {
	switch {
	case v.limit == limitUnknown && v.container.Init && !v.container.Sidecar:
		return report.InitContainerOOM // failed by the kill, whatever its exit code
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

// oomFinding writes a verdict down. A verdict on a nested group is left to the
// rule that knows the group.
func oomFinding(pod *facts.Pod, v oomVerdict) (check.Finding, bool) {
	if f, unseen := killWithUnseenLimit(pod, v); unseen {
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
	f.Harm = float64(timesKilled(pod, v))
	what := "Container " + container.Name
	if container.Name == "" {
		what = "A container of the pod"
	}
	if container.Init {
		what = "Init container " + container.Name
	}
	limit, source := limitText(pod, v)
	counts := killCounts(e, container)
	when := lastKill(pod, v)
	switch v.limit {
	case limitUnknown:
		if code == report.InitContainerOOM {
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
			f.Remedies = []check.Remedy{lowMemoryRemedy(low)}
		}
		if l, ok := findOwnLimit(pod, v); ok {
			f.Summary = fmt.Sprintf("%s was OOM-killed because its node %s, which all pods and services share%s%s. No pod or container limit was reached.", what, l.met(), counts, when)
		}
	case limitNUMA:
		o := numaOOMOf(pod.Node, v.last())
		f.Summary = fmt.Sprintf("%s was OOM-killed because %s%s%s. %s.", what, o.headline(), counts, when, o.cause())
	}
	f.Because = append(f.Because, v.because...)
	f.Because = append(f.Because, source...)
	f.Because = append(f.Because, countEvidence(pod, e, container)...)
	if end := container.End(); end != nil && !slices.ContainsFunc(f.Because, func(evidence report.Evidence) bool { return evidence.Field == container.EndField() }) {
		f.Because = append(f.Because, pod.EndEvidence(container, endMeans(container, e)))
	}
	f.Arithmetic = killArithmetic(e)
	f.Headline = oomHeadline(pod, v)
	f.Figures = oomFigures(pod, v)
	f.Course = killCourse(pod, v)
	f.KillsInHeadline = killsInHeadline(pod, v)
	explainVictim(pod, &f, v)
	f.Because = append(f.Because, apartFromEviction(pod, v)...)
	f.Past = runningSinceKill(pod, v) != ""
	if len(f.Remedies) == 0 {
		switch {
		case raisedSince(v):
			describeRaised(pod, v, &f)
		case resizedSinceKill(pod, v):
			describeResized(pod, v, &f)
		case v.limit == limitContainer || v.limit == limitPod:
			fullAtKill(pod, v).cause().describe(&f)
			if v.limit == limitPod {
				f.Remedies = append(f.Remedies, check.Remedy{
					Summary: "Set per-container memory limits that add up to no more than the pod's limit.",
					Effect:  "The kernel picks the victim from all containers in the pod by usage and oom_score_adj, so the killed container may not be the one that grew.",
				})
			}
		case v.limit == limitNUMA:
			o := numaOOMOf(pod.Node, v.last())
			f.Figures = append(report.Figures{report.FigureCause.Row(o.cause())}, f.Figures...).Top(report.MaxFigures)
			f.Remedies = o.remedies()
		default:
			f.Remedies = oomRemedies(pod, v)
		}
	}
	tellOthers(pod, &f, v)
	return f, true
}

// endMeans explains a status that does not say OOMKilled.
func endMeans(container facts.Container, e oomEvidence) string {
	if end := container.End(); end.Reason == facts.ReasonOOMKilled {
		return "the runtime reported the kill"
	}
	if _, stale := e.killsBefore(container.End()); stale {
		return "the last exit, long after the kill"
	}
	if e.ofID(cgroup.ContainerID(container.End().ContainerID)) {
		return "the runtime missed the kill, but the kernel log names this container"
	}
	return "the last exit"
}

// limitText is the limit that was met and where it was read.
func limitText(pod *facts.Pod, v oomVerdict) (string, []report.Evidence) {
	switch v.limit {
	case limitContainer, limitPod:
		text := "unknown size"
		because := []report.Evidence(nil)
		readings := limitReadings(pod, v)
		if i := slices.IndexFunc(readings, func(r limitReading) bool { return r.met }); i >= 0 {
			text = check.BytesWithExact(readings[i].bytes)
		}
		if resizedSinceKill(pod, v) {
			text = "unknown size"
			if metLimit(pod, v) > 0 {
				text = check.BytesWithExact(metLimit(pod, v))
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

// limitReading is one place that tells of a memory limit.
type limitReading struct {
	bytes uint64
	// met: this is the limit that was met, not one beside it.
	met      bool
	evidence report.Evidence
}

// limitReadings are the places that tell of the container's and the pod's limit, the most
// trusted first.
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

// allocatableLimit is that of the group above the pods whose limit was met.
func allocatableLimit(pod *facts.Pod, v oomVerdict) (string, []report.Evidence) {
	for _, e := range oomOf(pod).Above {
		if met, known := metGroup(pod, v); known && !sameGroup(met, e.Group.Path) {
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

// killCounts are the pod's totals, which outlive its containers.
func killCounts(e oomEvidence, container facts.Container) string {
	var parts []string
	ooms, okO := e.Slice.SubtreeCount("oom")
	kills, okK := e.Slice.SubtreeCount("oom_kill")
	switch {
	case okO && okK && (kills > 0 || len(e.of(container.Name)) == 0):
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

// lastKill is when it last happened, by the status and by the kernel log.
func lastKill(pod *facts.Pod, v oomVerdict) string {
	end := v.container.End()
	var parts []string
	if _, stale := oomOf(pod).killsBefore(orNoEnd(end)); stale {
		end = nil // that end is not the kill's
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

// countEvidence are the counters that the summary sums up.
func countEvidence(pod *facts.Pod, e oomEvidence, container facts.Container) []report.Evidence {
	out := eventsEvidence(pod.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill", "oom_group_kill")
	if e.Slice.LocalErr == nil {
		out = append(out, eventsEvidence(pod.Node, e.Slice, true, "the pod's cgroup", "oom")...)
	}
	if scope, ok := e.Scopes[container.Name]; ok {
		out = append(out, eventsEvidence(pod.Node, scope, true, "container "+container.Name, "oom", "oom_kill")...)
	}
	return check.DedupeEvidence(out)
}

// killArithmetic takes the double count of group kills apart.
func killArithmetic(e oomEvidence) string {
	kills, ok := e.Slice.SubtreeCount("oom_kill")
	groups, okG := e.Slice.SubtreeCount("oom_group_kill")
	if !ok || !okG || groups == 0 || groups > kills {
		return ""
	}
	if least := memcg.MinOOMVictims(kills, groups); least > kills-groups {
		return fmt.Sprintf("oom_kill %d, oom_group_kill %d: at least %s (one per group kill; the kernel counts the first victim twice only if it is still alive when its cgroup is killed)", kills, groups, check.Plural(least, "process"))
	}
	return fmt.Sprintf("oom_kill %d − oom_group_kill %d = %s (the kernel counts the first victim of a group kill twice)", kills, groups, check.Plural(kills-groups, "process"))
}

// oomRemedies are those for a kill above the pod.
func oomRemedies(pod *facts.Pod, v oomVerdict) []check.Remedy {
	switch v.limit {
	case limitAllocatable:
		return append(requestHeld(pod, v), check.Remedy{
			Summary: "Raise the memory requests of this node's pods to their peak usage, so that the scheduler puts fewer of them on one node.",
			Effect:  "The kubepods limit is capacity minus kubeReserved and systemReserved. The kubelet did not evict in time.",
		}, check.Instead("Move some pods to other nodes."))
	default:
		if l, ok := findOwnLimit(pod, v); ok {
			return slices.Concat(limitFirst(pod, v), ownLimitRemedies(pod.Node, l))
		}
		return append(slices.Concat(requestHeld(pod, v), limitFirst(pod, v), evictForMemory(pod.Node)), check.Remedy{
			Summary: "Set requests.memory close to actual usage. On the node, raise systemReserved, kubeReserved or evictionHard memory.available.",
			Effect:  "The kernel picks the victim by usage above the request, so an accurate request protects the pod.",
		})
	}
}

// requestHeld has a container that held much of the node's memory ask for it.
func requestHeld(pod *facts.Pod, v oomVerdict) []check.Remedy {
	const much = 0.2 // of the node's memory
	held := v.held()
	asked := v.container.Resources.Requests.Memory()
	node := nodeMemory(pod)
	if held < uint64(max(asked.Value(), 0)) || node == 0 || float64(held) < much*float64(node) || float64(held) > 0.9*float64(node) {
		return nil
	}
	amount := memsize.Quantity(memsize.RoundUp(held))
	// A resize in place, or a request that is cut to fit this node, would leave the pod where the memory ran out.
	return []check.Remedy{fix.Recreate(pod, v.container.Name, fmt.Sprintf("Raise requests.memory to cover the %s that the container used, so that it is scheduled on a node with enough memory.", check.Bytes(held)),
		corev1.ResourceList{corev1.ResourceMemory: *amount}, nil)}
}

// limitFirst speaks of a container without a memory limit, which can fill the node.
func limitFirst(pod *facts.Pod, v oomVerdict) []check.Remedy {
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

// held is the resident memory of the processes that were killed at once, as the kernel's lines have it.
func (v oomVerdict) held() uint64 { return victimBytes(v.last()) }

// last is the last kill that the kernel tells of, empty for none.
func (v oomVerdict) last() kernlog.Kill {
	switch {
	case len(v.kills) > 0:
		return v.kills[len(v.kills)-1].Kill
	case v.line != nil:
		return *v.line
	}
	return kernlog.Kill{}
}

func orNoEnd(end *corev1.ContainerStateTerminated) *corev1.ContainerStateTerminated {
	if end == nil {
		return &corev1.ContainerStateTerminated{}
	}
	return end
}
