package memory

import (
	"fmt"
	"math"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(memoryHighThrottled, report.MemoryHighThrottled) }

// memoryHighThrottled reports cgroups that memory.high throttles. Every allocation above it has to reclaim and wait. If nothing can be
// reclaimed, the cgroup neither runs nor reaches memory.max, so no OOM kill follows (Linux, mem_cgroup_handle_over_high). The kubelet sets
// the file from MemoryQoS and memoryThrottlingFactor. The counter alone proves no harm, because page cache above memory.high is reclaimed
// at once. PSI distinguishes the two cases; without PSI, the amount of reclaimable memory does.
func memoryHighThrottled(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, group := range memoryGroups(pod) {
		if f, ok := memoryHighFinding(pod, group); ok {
			out = append(out, f)
		}
	}
	return out
}

// memoryHighFinding reports a cgroup that memory.high is throttling now, unless reclaim keeps up without stalling its tasks.
func memoryHighFinding(pod *facts.Pod, group memcg.Group) (check.Finding, bool) {
	high, highErr := group.Group.MemoryHigh()
	if highErr == nil && high.Max {
		return check.Finding{}, false
	}
	times, _, counted := group.EventCount("high")
	if (counted && times == 0) || (!counted && highErr != nil) {
		return check.Finding{}, false
	}
	atHighNow, increase, sampled := atMemoryHigh(pod, group)
	if !atHighNow {
		return check.Finding{}, false // in the past, if ever
	}
	reclaimable, reclaimableKnown := reclaimableBytes(pod, group)
	littleReclaimable := reclaimableKnown && float64(reclaimable) < memcg.MinReclaimableShare*float64(group.Current)
	psi, psiKnown := memoryStall(pod, group.Group)

	quietInSample := sampled && increase == 0
	confidence := report.Proven
	switch {
	case psiKnown && psi.maxShare() < memcg.StalledShare:
		return check.Finding{}, false // reclaim copes
	case quietInSample && psi.maxShare() < 0.1:
		return check.Finding{}, false // the stall comes from another cgroup's limit
	case psiKnown:
		// The tasks stall. That is proven to be due to memory.high only if its counter rose or, without a sample, other signs are strong.
		weakWithoutSample := !sampled && !littleReclaimable && psi.full < 0.1
		if quietInSample || !counted || weakWithoutSample {
			confidence = report.Likely
		}
	case littleReclaimable: // without PSI, the amount of reclaimable memory decides
		confidence = report.Likely
	case reclaimableKnown:
		return check.Finding{}, false
	default:
		confidence = report.Possible
	}
	if highErr != nil && increase == 0 {
		confidence = check.MinConfidence(confidence, report.Likely)
	}
	if hit, _, ok := group.EventCount("max"); ok && hit > 0 && group.HasLimit() && float64(group.Current) >= memcg.AtHigh*float64(group.Limit.Bytes) {
		confidence = check.MinConfidence(confidence, report.Likely) // memory.max is reached too, and may cause the stall
	}
	f := check.NewFinding(report.MemoryHighThrottled, confidence, pod.Subject(group.Container), memoryHighSummary(group, high, highErr, times, increase, sampled, psi, psiKnown, reclaimable, reclaimableKnown))
	f.Because = memoryHighEvidence(pod, group, high, highErr, psi)
	origin := highOriginOf(pod, group, high, highErr)
	f.Because = append(f.Because, origin.because...)
	f.Arithmetic = origin.arithmetic
	f.Headline = "throttled by memory reclaim"
	if highErr == nil {
		f.Headline = "throttled at memory.high of " + check.Bytes(high.Bytes)
		if group.HasLimit() && high.Bytes < group.Limit.Bytes {
			f.Headline = fmt.Sprintf("throttled at memory.high of %s, below the %s limit", check.Bytes(high.Bytes), check.Bytes(group.Limit.Bytes))
		}
	}
	f.Figures = psi.figures()
	f.Harm = psi.some
	f.Remedies = append(origin.remedies, check.Remedy{
		Summary: "Reduce the container's memory usage. The memory-filled-by findings show what uses it.",
	})
	return f, true
}

// memoryHighEvidence quotes the limits, usage, stalls and event counters of a cgroup that memory.high throttles.
func memoryHighEvidence(pod *facts.Pod, group memcg.Group, high cgroup.Limit, highErr error, psi stall) []report.Evidence {
	because := memoryEventEvidence(pod, group, "high", "memory.high throttling events")
	if highErr == nil {
		because = append(because, pod.FileEvidence(group.Group.File("memory.high"), "", high.String(), group.Who))
	}
	if group.CurrentErr == nil {
		because = append(because, pod.FileEvidence(group.Group.File("memory.current"), "", fmt.Sprint(group.Current), "current usage"))
	}
	if group.LimitErr == nil {
		because = append(because, pod.FileEvidence(group.Group.File("memory.max"), "", group.Limit.String(), "the limit that triggers an OOM kill"))
	}
	because = append(because, psi.evidence...)
	because = append(because, group.StatEvidence(pod, "anon", memcg.AnonMeans, "file", "page cache, including tmpfs", "shmem", "tmpfs")...)
	because = append(because, memoryEventEvidence(pod, group, "max", "times the limit was reached")...)
	because = append(because, memoryEventEvidence(pod, group, "oom", "OOMs")...)
	if swap, err := group.Group.MemorySwapMax(); err == nil {
		because = append(because, pod.FileEvidence(group.Group.File("memory.swap.max"), "", swap.String(), "swap limit"))
	}
	return because
}

// atMemoryHigh reports whether a cgroup is at its memory.high now, or reached it during the sample. increase is how often it did, and is
// valid only if sampled is set.
func atMemoryHigh(pod *facts.Pod, group memcg.Group) (now bool, increase uint64, sampled bool) {
	increase, sampled = eventIncrease(pod, group, "high")
	high, err := group.Group.MemoryHigh()
	if err != nil && !sampled { // without these, only a stall shows that throttling continues
		psi, known := memoryStall(pod, group.Group)
		return known && psi.maxShare() >= memcg.StalledShare, 0, false
	}
	usageAtHigh := err == nil && !high.Max && group.CurrentErr == nil && float64(group.Current) >= memcg.AtHigh*float64(high.Bytes)
	return increase > 0 || usageAtHigh, increase, sampled
}

// reclaimableBytes returns what the kernel can reclaim from the cgroup: page cache, slab and, up to the available swap, anonymous memory.
func reclaimableBytes(pod *facts.Pod, group memcg.Group) (uint64, bool) {
	if group.StatErr != nil || group.CurrentErr != nil {
		return 0, false
	}
	evictable, ok := group.Stat.Evictable()
	if !ok {
		return 0, false
	}
	swap, known := memcg.AvailableSwap(pod, group)
	if !known {
		return 0, false
	}
	anon, _ := group.Stat.Anon()
	shmem, _ := group.Stat.Shmem()
	return evictable + min(swap, anon+min(shmem, math.MaxUint64-anon)), true
}

// memoryHighSummary returns the summary of a memory.high finding: how often the cgroup was throttled, how long its tasks stalled, and how
// much memory is reclaimable.
func memoryHighSummary(group memcg.Group, high cgroup.Limit, highErr error, times, increase uint64, sampled bool, psi stall, psiKnown bool, reclaimable uint64, reclaimableKnown bool) string {
	var b strings.Builder
	limit := "memory.high, whose value was not read"
	if highErr == nil {
		limit = fmt.Sprintf("memory.high of %s", check.BytesWithExact(high.Bytes))
	}
	fmt.Fprintf(&b, "%s is throttled by %s", check.Capitalize(group.Who), limit)
	if times > 0 {
		fmt.Fprintf(&b, ": its tasks were forced into reclaim %s", check.Plural(times, "time"))
		if sampled {
			fmt.Fprintf(&b, " (%d during the sample)", increase)
		}
	}
	if psiKnown {
		fmt.Fprintf(&b, "; for %s %s at least one thread waited for memory, and for %s all threads did", check.Percent(psi.some), psi.period, check.Percent(psi.full))
	}
	if group.CurrentErr == nil {
		fmt.Fprintf(&b, ". Current usage is %s", check.BytesWithExact(group.Current))
		if reclaimableKnown {
			fmt.Fprintf(&b, ", of which %s is reclaimable", check.Bytes(reclaimable))
		}
	}
	if group.HasLimit() && highErr == nil && high.Bytes < group.Limit.Bytes {
		fmt.Fprintf(&b, "; usage cannot reach the %s limit, so no OOM kill restarts the workload", check.Bytes(group.Limit.Bytes))
	}
	return b.String() + "."
}
