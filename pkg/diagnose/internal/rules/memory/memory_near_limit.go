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
func memoryNearLimit(c *facts.Pod) []check.Finding {
	var out []check.Finding
	covered := map[string]bool{} // containers whose limit another finding is about
	for _, k := range c.Containers() {
		if m, ok := withoutCgroupLimit(c, k); ok {
			if f, near := nearLimitWithCause(c, m, k.Name, "container "+k.Name); near && !c.KilledSinceStatus(k) {
				covered[k.Name], out = true, append(out, f)
			}
		}
	}
	for _, f := range memoryReclaimThrash(c) { // the pod's cgroup may count it for its only container
		covered[f.Subject.Container] = true
	}
	for _, g := range memoryGroups(c) {
		if f, ok := oomWithoutKill(c, g); ok {
			covered[g.Container], out = true, append(out, f)
		}
		// The pod's cgroup repeats what holds for its only container.
		if !g.HasLimit() || oomKnown(c, g) || g.Container != "" && covered[g.Container] {
			continue
		}
		_, throttled := highThrottled(c, g)
		if _, thrashing := thrash(c, g); throttled || thrashing {
			covered[g.Container] = true
		} else if f, ok := groupNearLimit(c, g); ok {
			covered[g.Container], out = true, append(out, f)
		}
	}
	return out
}

// withoutCgroupLimit measures a container whose memory.max was not read, unless its last run ended in an OOM kill.
func withoutCgroupLimit(c *facts.Pod, k facts.Container) (inuse.Memory, bool) {
	if g, exists := c.ContainerGroup(k.Name); exists {
		if _, err := g.MemoryMax(); err == nil {
			return inuse.Memory{}, false
		}
	}
	killed := k.End() != nil && k.End().Reason == facts.ReasonOOMKilled || c.ExitedInSample(k.Name) && len(killedInSample(c)) == 1
	if killed || c.Ended() {
		return inuse.Memory{}, false
	}
	return inuse.MemoryOf(c, k)
}

func nearLimitWithCause(c *facts.Pod, m inuse.Memory, container, who string) (check.Finding, bool) {
	f, near := diagnosis.NearLimitFinding(m, c.Subject(container), who)
	if near {
		fullNow(c, container, m.Limit).cause().describe(&f)
	}
	return f, near
}

// groupNearLimit adds what only a cgroup shows: its trend and its events.
func groupNearLimit(c *facts.Pod, g memcg.Group) (check.Finding, bool) {
	m := inuse.MemoryOfCgroup(c, g)
	if m.Basis == inuse.Usage && m.NearLimit() == facts.Unknown {
		c.Gaps.AddError(c.FilePath(g.Group.File("memory.stat")), g.StatErr, "whether the memory usage of "+g.Who+" is harmless page cache", "")
	}
	f, near := nearLimitWithCause(c, m, g.Container, g.Who)
	if !near {
		return growing(c, g)
	}
	// A container's flat usage says nothing about files that an earlier run left in a volume.
	if leftBehind := g.IsPod(c) && f.Reason == reasonVolumeFull; !leftBehind && flat(c, g.Container, m.Limit) {
		return check.Finding{}, false
	}
	if _, known := memcg.AvailableSwap(c, g); !known {
		c.Gaps.AddFailure(c.FilePath(g.Group.File("memory.swap.max")), report.FailureNotCollected, "", "whether part of the memory can be swapped out", "")
	}
	usage := usageOfGroup(c, g)
	f.Because = check.DedupeEvidence(slices.Concat(f.Because, memoryCount(c, g, "max", "times the limit was reached and reclaim succeeded"), memoryCount(c, g, "oom", "OOMs"), usage.because))
	f.Arithmetic += usage.arithmetic
	return f, true
}

// oomWithoutKill speaks of a container that met its limit again and again, and lost no process. A few such are usual where a process
// was ending anyway.
func oomWithoutKill(c *facts.Pod, m memcg.Group) (check.Finding, bool) {
	const often = 100
	ooms, _, _ := m.EventCount("oom")
	if kills, known := m.Events.SubtreeCount("oom_kill"); !m.HasLimit() || m.IsPod(c) || !known || kills > 0 || ooms < often {
		return check.Finding{}, false
	}
	headline := fmt.Sprintf("%s at the %s limit, with no OOM kill", check.Times(ooms), check.Bytes(m.Limit.Bytes))
	f := check.NewFinding(report.MemoryNearLimit, report.Likely, c.Subject(m.Container), check.Capitalize(m.Who)+" ran out of memory "+headline+".",
		append(memoryCount(c, m, "oom", "OOMs"), memoryCount(c, m, "oom_kill", "kills")...)...)
	f.Reason = "OOMWithoutKill"
	f.State, f.Headline = "out of memory", "ran out of memory "+headline
	f.Figures = []report.Figure{report.FigureCause.Row("most likely oom_score_adj is -1000, so processes hang or allocations fail")}
	f.Harm = float64(ooms)
	f.CapCause(report.Likely)
	if more, ok := limitOfGroup(c, m, memsize.Need{}); ok {
		f.Remedies = []check.Remedy{more}
	}
	return f, true
}

// oomKnown says whether an OOM of the group, or of its container, is counted or
// in the kernel log.
func oomKnown(c *facts.Pod, m memcg.Group) bool {
	for _, key := range []string{"oom", "oom_kill"} {
		if n, ok := m.Events.SubtreeCount(key); ok && n > 0 {
			return true
		}
	}
	e := oomOf(c)
	return m.IsPod(c) && len(e.kills) > 0 || m.Container != "" && (len(e.of(m.Container)) > 0 ||
		slices.ContainsFunc(oomVictims(c, e), func(k facts.Container) bool { return k.Name == m.Container }))
}
