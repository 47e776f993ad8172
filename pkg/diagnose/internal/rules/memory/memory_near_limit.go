package memory

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(memoryNearLimit, report.MemoryNearLimit) }

// memoryNearLimit reports a container or pod whose next growth is an OOM kill. A finding about a kill, memory.high or thrashing
// says more, and replaces it.
func memoryNearLimit(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	covered := map[string]bool{} // containers whose limit another finding is about
	for _, container := range pod.Containers() {
		if m, ok := usageWithoutCgroupLimit(pod, container); ok {
			if f, near := nearLimitWithCause(pod, m, container.Name, "container "+container.Name); near && !pod.KilledSinceStatus(container) {
				covered[container.Name] = true
				out = append(out, f)
			}
		}
	}
	for _, f := range memoryReclaimThrash(pod) { // the pod's cgroup may count it for its only container
		covered[f.Subject.Container] = true
	}
	for _, g := range memoryGroups(pod) {
		if f, ok := oomWithoutKill(pod, g); ok {
			covered[g.Container] = true
			out = append(out, f)
		}
		// The pod's cgroup repeats what holds for its only container.
		if !g.HasLimit() || hasRecordedOOM(pod, g) || (g.Container != "" && covered[g.Container]) {
			continue
		}
		_, throttled := memoryHighFinding(pod, g)
		if _, thrashing := thrashFinding(pod, g); throttled || thrashing {
			covered[g.Container] = true
		} else if f, ok := groupNearLimit(pod, g); ok {
			covered[g.Container] = true
			out = append(out, f)
		}
	}
	return out
}

// usageWithoutCgroupLimit measures a container whose memory.max was not read, unless its last run ended in an OOM kill.
func usageWithoutCgroupLimit(pod *facts.Pod, container facts.Container) (inuse.Memory, bool) {
	if g, exists := pod.ContainerGroup(container.Name); exists {
		if _, err := g.MemoryMax(); err == nil {
			return inuse.Memory{}, false
		}
	}
	killed := (container.End() != nil && container.End().Reason == facts.ReasonOOMKilled) || (pod.ExitedInSample(container.Name) && len(killedInSample(pod)) == 1)
	if killed || pod.Ended() {
		return inuse.Memory{}, false
	}
	return inuse.MemoryOf(pod, container)
}

func nearLimitWithCause(pod *facts.Pod, m inuse.Memory, container, who string) (check.Finding, bool) {
	f, near := diagnosis.NearLimitFinding(m, pod.Subject(container), who)
	if near {
		exhaustedLimitNow(pod, container, m.Limit).diagnose().addTo(&f)
	}
	return f, near
}

// groupNearLimit reports a cgroup that is near its memory limit, with its event counters, or one that is growing toward it. Usage that is
// flat near the limit is not reported.
func groupNearLimit(pod *facts.Pod, g memcg.Group) (check.Finding, bool) {
	m := inuse.MemoryOfCgroup(pod, g)
	if m.Basis == inuse.Usage && m.NearLimit() == facts.Unknown {
		pod.Gaps.AddError(pod.FilePath(g.Group.File("memory.stat")), g.StatErr, "whether the memory usage of "+g.Who+" is harmless page cache", "")
	}
	f, near := nearLimitWithCause(pod, m, g.Container, g.Who)
	if !near {
		return growthFinding(pod, g)
	}
	// A container's flat usage says nothing about files that an earlier run left in a volume.
	if leftBehind := g.IsPod(pod) && f.Reason == reasonVolumeFull; !leftBehind && isUsageFlat(pod, g.Container, m.Limit) {
		return check.Finding{}, false
	}
	if _, known := memcg.AvailableSwap(pod, g); !known {
		pod.Gaps.AddFailure(pod.FilePath(g.Group.File("memory.swap.max")), report.FailureNotCollected, "", "whether part of the memory can be swapped out", "")
	}
	usage := usageOfGroup(pod, g)
	f.Because = check.DedupeEvidence(slices.Concat(f.Because, memoryEventEvidence(pod, g, "max", "times the limit was reached and reclaim succeeded"), memoryEventEvidence(pod, g, "oom", "OOMs"), usage.because))
	f.Arithmetic += usage.arithmetic
	return f, true
}

// oomWithoutKill reports a container that hit its limit many times without losing a process. A few such OOMs are normal if a process was
// exiting anyway.
func oomWithoutKill(pod *facts.Pod, group memcg.Group) (check.Finding, bool) {
	const minOOMs = 100
	ooms, _, _ := group.EventCount("oom")
	if kills, known := group.Events.SubtreeCount("oom_kill"); !group.HasLimit() || group.IsPod(pod) || !known || kills > 0 ||
		ooms < minOOMs {
		return check.Finding{}, false
	}
	headline := fmt.Sprintf("%s at the %s limit, with no OOM kill", check.Times(ooms), check.Bytes(group.Limit.Bytes))
	f := check.NewFinding(report.MemoryNearLimit, report.Likely, pod.Subject(group.Container), check.Capitalize(group.Who)+" ran out of memory "+headline+".",
		append(memoryEventEvidence(pod, group, "oom", "OOMs"), memoryEventEvidence(pod, group, "oom_kill", "kills")...)...)
	f.Reason = "OOMWithoutKill"
	f.State = "out of memory"
	f.Headline = "ran out of memory " + headline
	f.Figures = []report.Figure{report.FigureCause.Row("most likely oom_score_adj is -1000, so processes hang or allocations fail")}
	f.Harm = float64(ooms)
	f.CapCause(report.Likely)
	if raise, ok := raiseCgroupLimitFix(pod, group, memsize.Need{}); ok {
		f.Remedies = []check.Remedy{raise}
	}
	return f, true
}

// hasRecordedOOM reports whether the counters or the kernel log show an OOM of the cgroup or of its container.
func hasRecordedOOM(pod *facts.Pod, group memcg.Group) bool {
	for _, key := range []string{"oom", "oom_kill"} {
		if n, ok := group.Events.SubtreeCount(key); ok && n > 0 {
			return true
		}
	}
	e := oomOf(pod)
	if group.IsPod(pod) && len(e.kills) > 0 {
		return true
	}
	if group.Container == "" {
		return false
	}
	isOfGroup := func(container facts.Container) bool { return container.Name == group.Container }
	return len(e.of(group.Container)) > 0 || slices.ContainsFunc(oomVictims(pod, e), isOfGroup)
}
