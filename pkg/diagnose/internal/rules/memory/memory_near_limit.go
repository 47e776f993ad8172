package memory

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// memoryNearLimit speaks of a group whose memory that cannot be taken back is
// close to its limit: the next growth is an OOM kill. Page cache does not
// count, nor what could still be swapped out. Where an OOM kill has come
// already, its own finding says more, and so do memory-high-throttled and memory-reclaim-thrash.
func memoryNearLimit(c *facts.Pod) []report.Finding {
	out := nearLimitByCounters(c)
	said := map[string]bool{} // containers of whose limit enough is said
	for _, m := range memoryGroups(c) {
		if f, ok := oomWithoutKill(c, m); ok {
			said[m.Container], out = true, append(out, f)
		}
		// The pod's group repeats what holds for its only container.
		if !m.Limited() || oomKnown(c, m) || m.Container != "" && said[m.Container] {
			continue
		}
		_, throttled := highThrottled(c, m)
		if _, thrashing := thrash(c, m); throttled || thrashing {
			said[m.Container] = true
			continue
		}
		f, ok := nearLimitFinding(c, m)
		if ok && flat(c, m.Container, m.Limit.Bytes) && (!m.IsPod(c) || f.Reason != reasonVolumeFull) {
			continue
		}
		if !ok {
			f, ok = growing(c, m)
		}
		if ok {
			said[m.Container], out = true, append(out, f)
		}
	}
	return out
}

// oomWithoutKill speaks of a container that met its limit again and again, and lost no process. A few such are usual where a process
// was ending anyway.
func oomWithoutKill(c *facts.Pod, m memcg.Group) (report.Finding, bool) {
	const often = 100
	ooms, _, _ := m.Count("oom")
	if kills, known := m.Events.InTree("oom_kill"); !m.Limited() || m.IsPod(c) || !known || kills > 0 || ooms < often {
		return report.Finding{}, false
	}
	headline := fmt.Sprintf("%s at the %s limit, with no OOM kill", check.Times(ooms), check.Bytes(m.Limit.Bytes))
	f := report.NewFinding(report.MemoryNearLimit, report.Likely, c.Subject(m.Container), check.Sentence(m.Who)+" ran out of memory "+headline+".",
		append(memoryCount(c, m, "oom", "OOMs"), memoryCount(c, m, "oom_kill", "kills")...)...)
	f.Reason = "OOMWithoutKill"
	f.State, f.Headline = "out of memory", headline
	f.Figures = []report.Figure{report.FigureCause.Row("most likely oom_score_adj is -1000, so processes hang or allocations fail")}
	if more, ok := limitOfGroup(c, m, 0, neverSeen); ok {
		f.Remedies = []report.Remedy{more}
	}
	return f, true
}

// oomKnown says whether an OOM of the group, or of its container, is counted or
// in the kernel log.
func oomKnown(c *facts.Pod, m memcg.Group) bool {
	for _, key := range []string{"oom", "oom_kill"} {
		if n, ok := m.Events.InTree(key); ok && n > 0 {
			return true
		}
	}
	e := oomOf(c)
	return m.IsPod(c) && len(e.kills) > 0 || m.Container != "" && (len(e.of(m.Container)) > 0 ||
		slices.ContainsFunc(oomVictims(c, e), func(k facts.Container) bool { return k.Name == m.Container }))
}

func nearLimitFinding(c *facts.Pod, m memcg.Group) (report.Finding, bool) {
	if m.StatErr != nil {
		if m.CurrentErr == nil && float64(m.Current) >= memcg.NearLimitShare*float64(m.Limit.Bytes) {
			c.Gaps.AddError(c.FilePath(m.Group.File("memory.stat")), m.StatErr, "whether the memory usage of "+m.Who+" is harmless page cache", "")
		}
		return report.Finding{}, false
	}
	held, ok := m.Stat.Held()
	if !ok {
		return report.Finding{}, false
	}
	stuck, arithmetic := held.Bytes, held.Arithmetic
	swap, swapKnown := swapRoom(c, m)
	if swapKnown && swap > 0 {
		anon, _ := m.Stat.Anon()
		shmem, _ := m.Stat.Shmem()
		swap = min(swap, min(anon+shmem, stuck))
		stuck -= swap
		arithmetic = fmt.Sprintf("%s; minus %d that fit in swap = %d", arithmetic, swap, stuck)
	}
	share := float64(stuck) / float64(m.Limit.Bytes)
	if share < memcg.NearLimitShare {
		return report.Finding{}, false
	}
	atLeast := ""
	if held.Floor {
		atLeast = "at least "
	}
	f := report.NewFinding(report.MemoryNearLimit, report.Proven, c.Subject(m.Container),
		fmt.Sprintf("%s uses %s%s of unreclaimable memory, %s of its limit of %s. %s remains before an OOM kill.",
			check.Sentence(m.Who), atLeast, check.BothBytes(stuck), check.Percent(share), check.BothBytes(m.Limit.Bytes), check.Bytes(m.Limit.Bytes-min(stuck, m.Limit.Bytes))))
	if !swapKnown {
		f.Cap(report.Likely)
		c.Gaps.AddFailure(c.FilePath(m.Group.File("memory.swap.max")), report.FailureNotCollected, "", "whether part of the memory can be swapped out", "")
	}
	f.Because = append(f.Because, c.FileEvidence(m.Group.File("memory.max"), "", m.Limit.String(), m.Who))
	f.Because = append(f.Because, statEvidence(c, m, "anon", anonMeans, "shmem", "tmpfs and shared memory", "kernel", "kernel memory",
		"slab_reclaimable", "the reclaimable part of kernel memory", "sock", "socket buffers")...)
	f.Because = append(f.Because, memoryCount(c, m, "max", "times the limit was reached and reclaim succeeded")...)
	f.Because = append(f.Because, memoryCount(c, m, "oom", "OOMs")...)
	f.Arithmetic = fmt.Sprintf("%s; %d / %d = %s", arithmetic, stuck, m.Limit.Bytes, check.Percent(share))
	usage := usageOfGroup(c, m)
	f.Because = check.Dedupe(append(f.Because, usage.because...))
	f.Arithmetic += usage.arithmetic
	f.Headline = fmt.Sprintf("%s of memory remains before an OOM kill", check.Bytes(m.Limit.Bytes-min(stuck, m.Limit.Bytes)))
	f.Figures = []report.Figure{{Name: "memory", Share: &share, Text: ofSize(stuck, m.Limit.Bytes) + " is unreclaimable"}}
	fullNow(c, m.Container, m.Limit.Bytes).cause().describe(&f)
	return f, true
}
