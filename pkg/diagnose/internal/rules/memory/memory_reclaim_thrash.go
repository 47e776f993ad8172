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

// memoryReclaimThrash reports a limit that is too small for the page cache that the container uses or, with swap, for its heap. No OOM kill
// happens, because the kernel can always reclaim a page, but those pages are needed next and are read back (workingset_refault). A limit
// that is full of cache which is read once does no harm, and has no refaults.
func memoryReclaimThrash(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, group := range memoryGroups(pod) {
		f, ok := thrashFinding(pod, group)
		repeats := slices.ContainsFunc(out, func(finding check.Finding) bool {
			return group.Container != "" && finding.Subject.Container == group.Container
		})
		if ok && !repeats {
			out = append(out, f)
		}
	}
	return out
}

// thrashFinding reports a cgroup that keeps reaching its memory limit and reading reclaimed pages back, without an OOM kill.
func thrashFinding(pod *facts.Pod, group memcg.Group) (check.Finding, bool) {
	if group.StatErr != nil || !group.HasLimit() {
		return check.Finding{}, false
	}
	if _, throttled := memoryHighFinding(pod, group); throttled {
		return check.Finding{}, false
	}
	limitHits, local, ok := group.EventCount("max")
	if !ok || limitHits == 0 || (!local && group.IsPod(pod) && group.Container == "") {
		return check.Finding{}, false // the pod's hierarchical counter may count a container's limit
	}
	r := refaultsOf(pod, group)
	if r.count == 0 {
		return thrashBetweenSamples(pod, group, r)
	}
	psi, psiKnown := memoryStall(pod, group.Group)
	f := check.NewFinding(report.MemoryReclaimThrash, report.Proven, pod.Subject(group.Container), "")
	f.Harm = psi.some
	if psiKnown && (psi.maxShare() < memcg.StalledShare || isTransientStall(group, psi)) {
		slowed, ok := stallsWhileBusy(pod, group, r)
		if !ok {
			return check.Finding{}, false // reclaim keeps up
		}
		f.Cap(report.Likely)
		psi.evidence = append(psi.evidence, slowed)
	}
	// Reclaim and refaults run on the CPU quota of the container.
	f.Explains = []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled, report.CPUInitThrottled}
	hitsInSample, sampled := eventIncrease(pod, group, "max")
	switch {
	case sampled && r.sampled:
		ooms, counted := eventIncrease(pod, group, "oom")
		if hitsInSample == 0 || ooms > 0 {
			return check.Finding{}, false
		}
		if !psiKnown && float64(r.bytes) < 0.1*float64(group.Limit.Bytes) { // without PSI, a tenth of the limit must be reread
			return check.Finding{}, false
		}
		if !psiKnown || !counted {
			f.Cap(report.Likely)
		}
	default:
		if !thrashesByLifetimeCounters(group, r, psi, psiKnown) {
			return check.Finding{}, false
		}
		f.Cap(report.Likely)
		pod.Gaps.AddText("nodes/"+pod.Node.Name+"/samples", "no second sample", "whether reclaim and refaults continue", "collect with two samples")
	}
	period := "since the cgroup was created"
	times := limitHits
	if sampled && r.sampled {
		period = "during a sample of " + check.Usec(float64(pod.WallUsec))
		times = hitsInSample
	}
	f.Summary = thrashSummary(group, r, times, period, psi, psiKnown)
	addThrashMeasurements(&f, pod, group, r, psi)
	thrashCause(pod, group, r).addTo(&f)
	return f, true
}

// thrashesByLifetimeCounters reports whether one sample shows thrashing. Its counters are lifetime totals, and only PSI shows the present.
// The cgroup must have had no OOM, stall for at least 5% of the time, be near its limit, and have reread at least as much as its limit.
func thrashesByLifetimeCounters(group memcg.Group, r refaults, psi stall, psiKnown bool) bool {
	if ooms, _, ok := group.EventCount("oom"); !ok || ooms > 0 {
		return false
	}
	if !psiKnown || psi.maxShare() < 0.05 {
		return false
	}
	atLimit := group.CurrentErr == nil && float64(group.Current) >= memcg.NearLimitShare*float64(group.Limit.Bytes)
	return atLimit && r.bytes >= group.Limit.Bytes
}

// thrashSummary says how many times a cgroup reached its limit in the period, and how much reclaimed memory it read again.
func thrashSummary(group memcg.Group, r refaults, times uint64, period string, psi stall, psiKnown bool) string {
	what := "page cache"
	conclusion := "the files in active use, including program code, do not fit in the limit"
	if r.anon > r.file {
		what = "swapped memory"
		conclusion = "the heap does not fit in the limit, so pages are repeatedly swapped out and in"
	}
	summary := fmt.Sprintf("%s reached its limit of %s %s %s without an OOM kill, and %s of reclaimed %s was read again",
		check.Capitalize(group.Who), check.BytesWithExact(group.Limit.Bytes), check.Plural(times, "time"), period, check.Bytes(r.bytes), what)
	if psiKnown {
		summary += fmt.Sprintf("; for %s %s at least one thread waited for memory", check.Percent(psi.some), psi.period)
	}
	return summary + ": " + conclusion + "."
}

// addThrashMeasurements adds the evidence, arithmetic, headline and figures to the finding of a cgroup that thrashes.
func addThrashMeasurements(f *check.Finding, pod *facts.Pod, group memcg.Group, r refaults, psi stall) {
	f.Because = append(f.Because, memoryEventEvidence(pod, group, "max", "times the limit was reached")...)
	f.Because = append(f.Because, memoryEventEvidence(pod, group, "oom", "OOMs")...)
	f.Because = append(f.Because, r.evidence...)
	f.Because = append(f.Because, psi.evidence...)
	f.Because = append(f.Because, pod.FileEvidence(group.Group.File("memory.max"), "", group.Limit.String(), group.Who))
	f.Because = append(f.Because, group.StatEvidence(pod, "anon", memcg.AnonMeans, "file", "page cache, including tmpfs", "pgmajfault", "major faults, which read from disk")...)
	f.Arithmetic = fmt.Sprintf("%d pages × %d bytes = %d bytes read again", r.count, memcg.PageSize, r.bytes)
	f.Headline = fmt.Sprintf("thrashing at the %s memory limit: reread %s from disk", check.Bytes(group.Limit.Bytes), check.Bytes(r.bytes))
	f.Figures = psi.figures()
}

// thrashCause distinguishes files that do not fit in the limit from a program whose own memory leaves no room for them.
func thrashCause(pod *facts.Pod, group memcg.Group, r refaults) cause {
	raise, ok := raiseCgroupLimitFix(pod, group, memsize.Need{Why: "the pages in active use do not fit in the current limit."})
	var instead string
	if !ok {
		raise.Summary = "Raise limits.memory to fit the pages in active use."
		instead = "To keep the limit, process less data at a time."
	}
	raise.Effect = "The counters do not show how much more memory is needed."
	why := cause{fixes: raise.WithInstead(instead)}
	exhausted := exhaustedLimitNow(pod, group.Container, group.Limit.Bytes)
	exhausted.thrashing = true
	usage, read := fillNow(pod, group.Container, group)
	switch {
	case r.anon > 0 || !read:
		return why
	case mostlyFull(group):
		// Such a program can thrash on its own code for minutes before the OOM kill. The causes are those of a kill.
		why = exhausted.diagnose()
		if why.text == "" && why.reason == "" {
			why.confidence = report.Likely
			why.text = fmt.Sprintf("%s holds %s of anonymous memory, which leaves %s for its code and files. An OOM kill may follow", exhausted.programName(), memsize.FormatSize(usage.anon), memsize.FormatSize(usage.file))
		}
	default:
		why.reason = reasonFilesInUse
		why.shortFix = "raise the memory limit"
		why.text = fmt.Sprintf("The files in use need more than the %s of page cache that fits beside %s of anonymous memory", memsize.FormatSize(usage.file), memsize.FormatSize(usage.anon))
		if instead := exhausted.settingAlternatives(); len(instead) > 0 && usage.anon > usage.file {
			why.fixes = exhausted.raiseLimitFixes(exhausted.estimatedNeed(), instead...)
		}
		if mapped := usage.stat("file_mapped"); mapped > usage.file/2 {
			why.text += fmt.Sprintf("; %s of the cache is memory-mapped", memsize.FormatSize(mapped))
		}
	}
	return why
}

// refaultsShowThrashing distinguishes thrashing from sequential passes over a large file, by the counters of memory.stat or their increase.
// Sequential reads cause no major faults, and their pages were not in active use when they were reclaimed. Random reads lose few active
// pages, but nearly all that they read again was reclaimed just before, so the kernel activates it.
func refaultsShowThrashing(stat func(key string) (uint64, bool)) bool {
	const (
		minFaults                  = 100
		maxRereadsPerRestore       = 4
		maxRandomRereadsPerRestore = 100
	)
	faults, _ := stat("pgmajfault")
	restored, _ := stat("workingset_restore_file")
	reread, _ := stat("workingset_refault_file")
	activated, _ := stat("workingset_activate_file")
	random := restored > 0 && restored >= reread/maxRandomRereadsPerRestore && activated >= reread-reread/10
	return faults >= minFaults || random || (restored >= minFaults && restored >= reread/maxRereadsPerRestore)
}

// minStallPerCPUTime is the least time spent waiting for memory, as a share of CPU time, that slows a program.
const minStallPerCPUTime = 0.1

func cpuUsageUsec(g cgroup.Group) (uint64, bool) {
	stat, err := g.CPUStat()
	usage, ok := stat.UsageUsec()
	return usage, err == nil && ok
}

// stallsWhileBusy reports whether a mostly idle program thrashes while it works, so that its stalls are small relative to the sample but
// large relative to its CPU time.
func stallsWhileBusy(pod *facts.Pod, group memcg.Group, r refaults) (report.Evidence, bool) {
	stalled, _ := pod.Node.Grown(group.Group, stalledUsec("some"))
	busy, measured := pod.Node.Grown(group.Group, cpuUsageUsec)
	thrashing := refaultsShowThrashing(func(key string) (uint64, bool) { return statIncrease(pod, group, key) })
	if !measured || busy == 0 || !thrashing || !r.areFrequent(group) || float64(stalled) < minStallPerCPUTime*float64(busy) {
		return report.Evidence{}, false
	}
	return pod.FileEvidence(group.Group.File("cpu.stat"), "usage_usec", fmt.Sprintf("+%d", busy),
		fmt.Sprintf("CPU time during the sample; waiting for memory added %s to it", check.Percent(float64(stalled)/float64(busy)))), true
}

// thrashBetweenSamples reports thrashing from the cgroup's lifetime counters, for a program that was idle during the sample.
func thrashBetweenSamples(pod *facts.Pod, group memcg.Group, r refaults) (check.Finding, bool) {
	const (
		minRecentStall   = 0.1 // percent of the last minute
		refaultsPerFault = 100 // refaults for each major fault, given readahead
	)
	psi, err := group.Group.Pressure("memory")
	busy, measured := cpuUsageUsec(group.Group)
	if err != nil || psi.Some == nil || psi.Some.Avg60 < minRecentStall || !measured || busy == 0 || float64(psi.Some.Total) < minStallPerCPUTime*float64(busy) {
		return check.Finding{}, false
	}
	worked, sampled := pod.Node.Grown(group.Group, cpuUsageUsec)
	faults, _ := group.Stat.Get("pgmajfault")
	ooms, _, _ := group.EventCount("oom")
	idle := sampled && worked < pod.WallUsec/100
	atLimit := group.CurrentErr == nil && float64(group.Current) >= memcg.NearLimitShare*float64(group.Limit.Bytes)
	if !idle || !atLimit || ooms > 0 || !r.areFrequent(group) || faults < r.lifetime/refaultsPerFault {
		return check.Finding{}, false
	}
	reread := min(r.lifetime, math.MaxUint64/memcg.PageSize) * memcg.PageSize
	share := float64(psi.Some.Total) / float64(busy)
	f := check.NewFinding(report.MemoryReclaimThrash, report.Likely, pod.Subject(group.Container), fmt.Sprintf(
		"%s was idle during the sample. Since its start it has read %s again after reclaim at its limit of %s, and waiting for memory added %s to its CPU time.",
		check.Capitalize(group.Who), check.Bytes(reread), check.BytesWithExact(group.Limit.Bytes), check.Percent(share)),
		pod.FileEvidence(group.Group.File("memory.pressure"), "some total", fmt.Sprint(psi.Some.Total), "µs spent waiting for memory since the cgroup was created"),
		pod.FileEvidence(group.Group.File("cpu.stat"), "usage_usec", fmt.Sprint(busy), "µs of CPU used since then"))
	f.Because = append(f.Because, group.StatEvidence(pod, "workingset_refault_file", "pages read again after reclaim", "pgmajfault", "major faults, which read from disk")...)
	f.Headline = fmt.Sprintf("thrashing at the %s memory limit: reread %s since start", check.Bytes(group.Limit.Bytes), check.Bytes(reread))
	f.Harm = min(psi.Some.Avg60/100, 1)
	f.Arithmetic = fmt.Sprintf("%d µs / %d µs = %s", psi.Some.Total, busy, check.Percent(share))
	thrashCause(pod, group, r).addTo(&f)
	return f, true
}

// mayThrash reports whether thrashing cannot be ruled out for a container without a finding: it has reached its limit, and its refaults are
// unknown, or are frequent and their cost was not measured.
func mayThrash(pod *facts.Pod, group memcg.Group) bool {
	if reached, _, counted := group.EventCount("max"); !group.HasLimit() || (counted && reached == 0) {
		return false
	}
	r := refaultsOf(pod, group)
	if !r.known {
		return group.CurrentErr != nil || float64(group.Current) >= memcg.NearLimitShare*float64(group.Limit.Bytes)
	}
	_, err := group.Group.Pressure("memory")
	return r.areFrequent(group) && err != nil && !r.sampled
}

// isTransientStall reports whether the sample caught one pass over a large file: the stall is moderate, and the kernel's averages over
// 1 and 5 minutes show that it does not last.
func isTransientStall(group memcg.Group, now stall) bool {
	const (
		moderate = 0.5  // a share
		lasting  = 10.0 // a percentage
	)
	p, err := group.Group.Pressure("memory")
	return err == nil && p.Some != nil && now.maxShare() < moderate && p.Some.Avg300 > 0 && max(p.Some.Avg60, p.Some.Avg300) < lasting
}

// refaults counts pages that were reclaimed and then needed again.
type refaults struct {
	file, anon, count, bytes uint64
	// lifetime is the number of pages since the cgroup was created.
	lifetime       uint64
	known, sampled bool
	evidence       []report.Evidence
}

// areFrequent reports whether the cgroup has reread its whole limit several times.
func (r refaults) areFrequent(group memcg.Group) bool {
	return r.lifetime/3 >= group.Limit.Bytes/memcg.PageSize
}

// refaultsOf returns how many reclaimed pages of files and of anonymous memory the cgroup has read again. The numbers cover the time
// between two samples if both exist, and otherwise the cgroup's lifetime. Kernels before 5.9 have one counter for both kinds, which is
// counted as file pages.
func refaultsOf(pod *facts.Pod, group memcg.Group) refaults {
	r := refaults{sampled: true}
	for _, key := range []string{"workingset_refault_file", "workingset_refault_anon", "workingset_refault"} {
		total, ok := group.Stat.Get(key)
		if !ok {
			continue
		}
		r.known = true
		r.lifetime = saturated(r.lifetime, total)
		pages := total
		means := "pages read again after reclaim since the cgroup was created"
		if grown, ok := statIncrease(pod, group, key); ok {
			pages = grown
			means = fmt.Sprintf("+%d during the sample: pages read again after reclaim", grown)
		} else {
			r.sampled = false
		}
		if key == "workingset_refault_anon" {
			r.anon = pages
		} else {
			r.file += min(pages, math.MaxUint64-r.file)
		}
		if pages > 0 {
			r.evidence = append(r.evidence, pod.FileEvidence(group.Group.File("memory.stat"), key, fmt.Sprint(total), means))
		}
	}
	r.count = r.file + min(r.anon, math.MaxUint64-r.file)
	r.bytes = min(r.count, math.MaxUint64/memcg.PageSize) * memcg.PageSize
	return r
}
