package memory

import (
	"fmt"
	"math"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(memoryReclaimThrash, report.MemoryReclaimThrash) }

// memoryReclaimThrash speaks of a limit that is too small for the page cache
// (or, with swap, for the heap) that the container works on: it is full again
// and again, no OOM comes because there is always a page to take, and the pages
// taken are the ones needed next, so that they are read back (workingset_refault).
// A limit full of cache that is read once does no harm, and has no refaults.
func memoryReclaimThrash(c *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, m := range memoryGroups(c) {
		f, ok := thrash(c, m)
		repeats := slices.ContainsFunc(out, func(o check.Finding) bool { return m.Container != "" && o.Subject.Container == m.Container })
		if ok && !repeats {
			out = append(out, f)
		}
	}
	return out
}

func thrash(c *facts.Pod, m memcg.Group) (check.Finding, bool) {
	if m.StatErr != nil || !m.HasLimit() {
		return check.Finding{}, false
	}
	if _, throttled := highThrottled(c, m); throttled {
		return check.Finding{}, false
	}
	met, local, ok := m.EventCount("max")
	if !ok || met == 0 || !local && m.IsPod(c) && m.Container == "" {
		return check.Finding{}, false // or it was a container's limit
	}
	r := refaultsOf(c, m)
	if r.count == 0 {
		return thrashBetweenSamples(c, m, r)
	}
	psi, psiKnown := memoryStall(c, m.Group)
	f := check.NewFinding(report.MemoryReclaimThrash, report.Proven, c.Subject(m.Container), "")
	f.Harm = psi.some
	if psiKnown && (psi.most() < memcg.StalledShare || occasional(m, psi)) {
		slowed, ok := slowedWhileBusy(c, m, r)
		if !ok {
			return check.Finding{}, false // reclaim keeps up
		}
		f.Cap(report.Likely)
		psi.evidence = append(psi.evidence, slowed)
	}
	// Reclaim and refaults run on the CPU quota of the container.
	f.Explains = []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled, report.CPUInitThrottled}
	grown, sampled := grownEvent(c, m, "max")
	switch {
	case sampled && r.sampled:
		ooms, counted := grownEvent(c, m, "oom")
		if grown == 0 || ooms > 0 {
			return check.Finding{}, false
		}
		if !psiKnown && float64(r.bytes) < 0.1*float64(m.Limit.Bytes) {
			return check.Finding{}, false
		}
		if !psiKnown || !counted {
			f.Cap(report.Likely)
		}
	default:
		// One reading: the counters are a life's totals, only PSI is of now.
		if ooms, _, ok := m.EventCount("oom"); !ok || ooms > 0 || !psiKnown || psi.most() < 0.05 ||
			m.CurrentErr != nil || float64(m.Current) < memcg.NearLimitShare*float64(m.Limit.Bytes) || r.bytes < m.Limit.Bytes {
			return check.Finding{}, false
		}
		f.Cap(report.Likely)
		c.Gaps.AddText("nodes/"+c.Node.Name+"/samples", "no second sample", "whether reclaim and refaults continue", "collect with two samples")
	}
	what, remedy := "page cache", "the files in active use, including program code, do not fit in the limit"
	if r.anon > r.file {
		what, remedy = "swapped memory", "the heap does not fit in the limit, so pages are repeatedly swapped out and in"
	}
	over, times := "since the cgroup was created", met
	if sampled && r.sampled {
		over, times = "during a sample of "+check.Usec(float64(c.WallUsec)), grown
	}
	f.Summary = fmt.Sprintf("%s reached its limit of %s %s %s without an OOM kill, and %s of reclaimed %s was read again",
		check.Capitalize(m.Who), check.BytesWithExact(m.Limit.Bytes), check.Plural(times, "time"), over, check.Bytes(r.bytes), what)
	if psiKnown {
		f.Summary += fmt.Sprintf("; for %s %s at least one thread waited for memory", check.Percent(psi.some), psi.over)
	}
	f.Summary += ": " + remedy + "."
	f.Because = append(f.Because, memoryCount(c, m, "max", "times the limit was reached")...)
	f.Because = append(f.Because, memoryCount(c, m, "oom", "OOMs")...)
	f.Because = append(f.Because, r.evidence...)
	f.Because = append(f.Because, psi.evidence...)
	f.Because = append(f.Because, c.FileEvidence(m.Group.File("memory.max"), "", m.Limit.String(), m.Who))
	f.Because = append(f.Because, m.StatEvidence(c, "anon", memcg.AnonMeans, "file", "page cache, including tmpfs", "pgmajfault", "major faults, which read from disk")...)
	f.Arithmetic = fmt.Sprintf("%d pages × %d bytes = %d bytes read again", r.count, memcg.PageSize, r.bytes)
	f.Headline = fmt.Sprintf("thrashing at the %s memory limit: reread %s from disk", check.Bytes(m.Limit.Bytes), check.Bytes(r.bytes))
	f.Figures = psi.figures()
	thrashCause(c, m, r).describe(&f)
	return f, true
}

// thrashCause tells files that do not fit from a program whose own memory leaves no room for them.
func thrashCause(c *facts.Pod, m memcg.Group, r refaults) cause {
	more, ok := limitOfGroup(c, m, memsize.Need{Why: "the pages in active use do not fit in the current limit."})
	var instead string
	if !ok {
		more.Summary = "Raise limits.memory to fit the pages in active use."
		instead = "To keep the limit, process less data at a time."
	}
	more.Effect = "The counters do not show how much more memory is needed."
	why := cause{remedies: more.WithInstead(instead)}
	u := fullNow(c, m.Container, m.Limit.Bytes)
	u.stalled = true
	now, read := fillNow(c, m.Container, m)
	switch {
	case r.anon > 0 || !read:
	case mostlyFull(m):
		// Such a program can thrash on its own code for minutes before the OOM kill. The causes are those of a kill.
		if why = u.cause(); why.text == "" && why.reason == "" {
			why.confidence, why.text = report.Likely, fmt.Sprintf("%s holds %s of anonymous memory, which leaves %s for its code and files. An OOM kill may follow", u.name(), memsize.FormatSize(now.anon), memsize.FormatSize(now.file))
		}
	default:
		why.reason, why.shortFix = reasonFilesInUse, "raise the memory limit"
		why.text = fmt.Sprintf("The files in use need more than the %s of page cache that fits beside %s of anonymous memory", memsize.FormatSize(now.file), memsize.FormatSize(now.anon))
		if instead := u.settingInstead(); len(instead) > 0 && now.anon > now.file {
			why.remedies = u.raise(u.more(), instead...)
		}
		if mapped := now.stat("file_mapped"); mapped > now.file/2 {
			why.text += fmt.Sprintf("; %s of the cache is memory-mapped", memsize.FormatSize(mapped))
		}
	}
	return why
}

// needsPagesAgain tells thrashing from passes over a large file by counters of memory.stat, or their growth: sequential reads
// cause no major faults, and their pages were not in active use when they were reclaimed. Random reads lose few such pages, but
// nearly all that they read again was reclaimed only just before, so that the kernel activates it.
func needsPagesAgain(stat func(key string) (uint64, bool)) bool {
	const leastFaults, leastShare, leastRandomShare = 100, 4, 100
	faults, _ := stat("pgmajfault")
	restored, _ := stat("workingset_restore_file")
	reread, _ := stat("workingset_refault_file")
	activated, _ := stat("workingset_activate_file")
	random := restored > 0 && restored >= reread/leastRandomShare && activated >= reread-reread/10
	return faults >= leastFaults || random || restored >= leastFaults && restored >= reread/leastShare
}

// stalledOfBusy is the least time spent waiting for memory, as a share of CPU time, that slows a program.
const stalledOfBusy = 0.1

func usedUsec(g cgroup.Group) (uint64, bool) {
	stat, err := g.CPUStat()
	usage, ok := stat.UsageUsec()
	return usage, err == nil && ok
}

// slowedWhileBusy finds thrashing in a program that is mostly idle, so that its stalls are a small share of the sample but not of
// its work.
func slowedWhileBusy(c *facts.Pod, m memcg.Group, r refaults) (report.Evidence, bool) {
	stalled, _ := c.Node.Grown(m.Group, stalledUsec("some"))
	busy, measured := c.Node.Grown(m.Group, usedUsec)
	again := needsPagesAgain(func(key string) (uint64, bool) { return grownStat(c, m, key) })
	if !measured || busy == 0 || !again || !r.recur(m) || float64(stalled) < stalledOfBusy*float64(busy) {
		return report.Evidence{}, false
	}
	return c.FileEvidence(m.Group.File("cpu.stat"), "usage_usec", fmt.Sprintf("+%d", busy),
		fmt.Sprintf("CPU time during the sample; waiting for memory added %s to it", check.Percent(float64(stalled)/float64(busy)))), true
}

// thrashBetweenSamples judges by the lifetime counters where the sample fell between two bursts of work.
func thrashBetweenSamples(c *facts.Pod, m memcg.Group, r refaults) (check.Finding, bool) {
	const recently, faultShare = 0.1, 100 // percent of the last minute; refaults for each major fault, given readahead
	psi, err := m.Group.Pressure("memory")
	busy, measured := usedUsec(m.Group)
	if err != nil || psi.Some == nil || psi.Some.Avg60 < recently || !measured || busy == 0 || float64(psi.Some.Total) < stalledOfBusy*float64(busy) {
		return check.Finding{}, false
	}
	worked, sampled := c.Node.Grown(m.Group, usedUsec)
	faults, _ := m.Stat.Get("pgmajfault")
	ooms, _, _ := m.EventCount("oom")
	idle, atLimit := sampled && worked < c.WallUsec/100, m.CurrentErr == nil && float64(m.Current) >= memcg.NearLimitShare*float64(m.Limit.Bytes)
	if !idle || !atLimit || ooms > 0 || !r.recur(m) || faults < r.lifetime/faultShare {
		return check.Finding{}, false
	}
	reread, share := min(r.lifetime, math.MaxUint64/memcg.PageSize)*memcg.PageSize, float64(psi.Some.Total)/float64(busy)
	f := check.NewFinding(report.MemoryReclaimThrash, report.Likely, c.Subject(m.Container), fmt.Sprintf(
		"%s was idle during the sample. Since its start it has read %s again after reclaim at its limit of %s, and waiting for memory added %s to its CPU time.",
		check.Capitalize(m.Who), check.Bytes(reread), check.BytesWithExact(m.Limit.Bytes), check.Percent(share)),
		c.FileEvidence(m.Group.File("memory.pressure"), "some total", fmt.Sprint(psi.Some.Total), "µs spent waiting for memory since the cgroup was created"),
		c.FileEvidence(m.Group.File("cpu.stat"), "usage_usec", fmt.Sprint(busy), "µs of CPU used since then"))
	f.Because = append(f.Because, m.StatEvidence(c, "workingset_refault_file", "pages read again after reclaim", "pgmajfault", "major faults, which read from disk")...)
	f.Headline = fmt.Sprintf("thrashing at the %s memory limit: reread %s since start", check.Bytes(m.Limit.Bytes), check.Bytes(reread))
	f.Harm, f.Arithmetic = min(psi.Some.Avg60/100, 1), fmt.Sprintf("%d µs / %d µs = %s", psi.Some.Total, busy, check.Percent(share))
	thrashCause(c, m, r).describe(&f)
	return f, true
}

// mayThrash reports a container without a finding for which thrashing is not excluded: it has reached its limit, and its refaults
// are unknown, or recur and were not seen to be free.
func mayThrash(c *facts.Pod, m memcg.Group) bool {
	if reached, _, counted := m.EventCount("max"); !m.HasLimit() || counted && reached == 0 {
		return false
	}
	r := refaultsOf(c, m)
	if !r.known {
		return m.CurrentErr != nil || float64(m.Current) >= memcg.NearLimitShare*float64(m.Limit.Bytes)
	}
	_, err := m.Group.Pressure("memory")
	return r.recur(m) && err != nil && !r.sampled
}

// occasional reports whether the sample caught one pass over a large file: the stall is moderate, and the kernel's averages over
// 1 and 5 minutes show that it does not last.
func occasional(m memcg.Group, now stall) bool {
	const moderate, lasting = 0.5, 10.0 // a share, and a percentage
	p, err := m.Group.Pressure("memory")
	return err == nil && p.Some != nil && now.most() < moderate && p.Some.Avg300 > 0 && max(p.Some.Avg60, p.Some.Avg300) < lasting
}

// refaults are pages that had been taken back and were needed again.
type refaults struct {
	file, anon, count, bytes uint64
	// lifetime is the number of pages since the cgroup was created.
	lifetime       uint64
	known, sampled bool
	evidence       []report.Evidence
}

// recur reports whether the cgroup has reread its whole limit several times.
func (r refaults) recur(m memcg.Group) bool { return r.lifetime/3 >= m.Limit.Bytes/memcg.PageSize }

// refaultsOf reads workingset_refault_file and _anon, between the samples where
// there are two. Kernels before 5.9 have one key for both.
func refaultsOf(c *facts.Pod, m memcg.Group) refaults {
	r := refaults{sampled: true}
	for _, key := range []string{"workingset_refault_file", "workingset_refault_anon", "workingset_refault"} {
		total, ok := m.Stat.Get(key)
		if !ok {
			continue
		}
		r.known, r.lifetime = true, saturated(r.lifetime, total)
		pages, means := total, "pages read again after reclaim since the cgroup was created"
		if grown, ok := grownStat(c, m, key); ok {
			pages, means = grown, fmt.Sprintf("+%d during the sample: pages read again after reclaim", grown)
		} else {
			r.sampled = false
		}
		if key == "workingset_refault_anon" {
			r.anon = pages
		} else {
			r.file += min(pages, math.MaxUint64-r.file)
		}
		if pages > 0 {
			r.evidence = append(r.evidence, c.FileEvidence(m.Group.File("memory.stat"), key, fmt.Sprint(total), means))
		}
	}
	r.count = r.file + min(r.anon, math.MaxUint64-r.file)
	r.bytes = min(r.count, math.MaxUint64/memcg.PageSize) * memcg.PageSize
	return r
}
