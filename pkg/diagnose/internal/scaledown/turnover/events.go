package turnover

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	// eventTTL is how long the API server keeps events by default.
	eventTTL = time.Hour
	// Soon is how long after a removal a launch counts as its successor.
	Soon      = 10 * time.Minute
	maxQuoted = 3
)

// countEvents counts the pool's recent launches and removals from events and NodeClaims, and decides whether turnover is high. Removals
// must recur to count as high, because a single rollout or scale-down also removes many nodes.
func (p *Pool) countEvents(lifecycles []*nodeLifecycle, at time.Time) {
	from := eventRangeStart(lifecycles, at)
	var removals, launches []*nodeLifecycle
	p.setRange(FromEvents, from, at)
	p.Nodes = map[report.Reason]int{}
	p.LaunchReasons = map[string]report.Reason{}
	for _, l := range lifecycles {
		if l.stockout {
			p.Stockouts++
			continue
		}
		if l.drift != "" && !slices.Contains(p.Drift, l.drift) {
			p.Drift = append(p.Drift, l.drift)
		}
		if !l.launched.Before(from) {
			launches = append(launches, l)
			p.LaunchReasons[l.name] = l.replacementReason
			p.AllLaunchesKnown = p.AllLaunchesKnown || l.hasLaunchEvent
		}
		if !l.removed.Before(from) {
			removals = append(removals, l)
			p.Nodes[l.reason]++
		}
	}
	slices.Sort(p.Drift)
	slices.SortStableFunc(removals, func(left, right *nodeLifecycle) int { return left.removed.Compare(right.removed) })
	slices.SortStableFunc(launches, func(left, right *nodeLifecycle) int { return left.launched.Compare(right.launched) })
	p.Launched = len(launches)
	p.Size = peakNodeCount(lifecycles, from, p.AllLaunchesKnown)
	p.Type = commonInstanceType(launches)

	for _, l := range removals {
		p.Recent = append(p.Recent, l.toDisruption())
	}
	p.checkEvictionRate(lifecycles, removals, launches)
	// Removing empty nodes evicts no pods, so it counts only if they are soon launched again.
	if !p.High && p.Nodes[Empty] > 0 && !p.shrank(lifecycles, removals) {
		p.checkRelaunchRate(findReplacementLoops(Empty, removals, launches), p.Nodes[Empty], hourlyThreshold)
	}
}

// eventRangeStart returns the start of the time range that events cover. That is eventTTL before at, or the oldest removal event of a
// deleted node if the API server keeps events for longer.
func eventRangeStart(lifecycles []*nodeLifecycle, at time.Time) time.Time {
	from := at.Add(-eventTTL)
	for _, l := range lifecycles {
		if l.event != nil && l.node == nil && l.removed.Before(from) {
			from = l.removed
		}
	}
	return from
}

// checkRelaunchRate marks turnover as high if unneeded nodes were repeatedly removed and soon launched again, at least minPerDay times per
// node and day.
func (p *Pool) checkRelaunchRate(loops replacementLoops, removed int, minPerDay float64) {
	if loops.relaunched < MinLoops {
		return
	}
	p.markHighIfAtLeast(loops.reason, removed, minPerDay)
	if p.High {
		p.LastLoop = loops.lastRelaunchedRemoval
		p.Loops = loops.relaunched
		p.Relaunched = loops.relaunched
		p.Removals = loops.evidence
		p.LongestGap = loops.longestGap
		p.ShortestLife = cmp.Or(loops.shortestLife, Soon)
		p.MeanNodesSaved = float64(loops.totalGap) / float64(p.ActiveTime())
	}
}

// checkEvictionRate marks turnover as high if removals for a reason that evicts pods recur often enough, and the pool did not simply
// shrink.
func (p *Pool) checkEvictionRate(lifecycles, removals, launches []*nodeLifecycle) {
	var worst replacementLoops
	for _, reason := range ReasonsByFrequency(p.Nodes) {
		if l := findReplacementLoops(reason, removals, launches); p.countsAsTurnover(reason) && l.count > worst.count {
			worst = l
		}
	}
	p.Loops = worst.count
	p.Relaunched = worst.relaunched
	p.Removals = worst.evidence
	if worst.count < MinLoops || p.shrank(lifecycles, removals) {
		return
	}
	p.markHighIfAtLeast(worst.reason, p.Nodes[worst.reason], hourlyThreshold)
	if worst.reason == Underutilized && worst.relaunched > 0 {
		absences := worst.relaunched
		if !p.AllLaunchesKnown {
			// Some launches are missing, so assume that one followed each removal.
			absences = p.Nodes[Underutilized]
		}
		// A longer timer also keeps the nodes that left empty.
		absent := float64(worst.totalGap)/float64(worst.relaunched)*float64(absences) + float64(findReplacementLoops(Empty, removals, launches).totalGap)
		p.MeanNodesSaved = absent / float64(p.ActiveTime())
	}
}

// shrank reports whether the pool scaled down instead of replacing nodes, with fewer than two launches for three removals. Consolidation
// that repeatedly merges two nodes into one launches half as many as it removes.
func (p *Pool) shrank(lifecycles, removals []*nodeLifecycle) bool {
	fewLaunches := 3*p.Launched < 2*len(removals)
	if !fewLaunches || p.AllLaunchesKnown {
		return fewLaunches
	}
	// Some launches may be missing from the count, so also require a remaining node that is older than the first removal.
	return slices.ContainsFunc(lifecycles, func(l *nodeLifecycle) bool {
		return l.node != nil && l.removed.IsZero() && l.launched.Before(removals[0].removed)
	})
}

// peakNodeCount returns the largest number of nodes that existed at once since from. Unless the launches of deleted nodes are recorded, it
// returns the current number.
func peakNodeCount(lifecycles []*nodeLifecycle, from time.Time, launchesRecorded bool) int {
	type step struct {
		at time.Time
		by int
	}
	var steps []step
	size := 0
	for _, l := range lifecycles {
		if l.node != nil && l.removed.IsZero() {
			size++
		}
		vanished := l.node == nil && l.removed.IsZero()
		if !launchesRecorded || l.stockout || vanished {
			continue
		}
		if !l.launched.Before(from) {
			steps = append(steps, step{at: l.launched, by: -1})
		}
		if !l.removed.Before(from) {
			steps = append(steps, step{at: l.removed, by: 1})
		}
	}
	slices.SortStableFunc(steps, func(left, right step) int { return right.at.Compare(left.at) })
	peak := size
	for _, s := range steps { // go back in time from the current size, undoing each launch and removal
		size += s.by
		peak = max(peak, size)
	}
	return peak
}

// commonInstanceType returns the instance type of the launched nodes that still exist, or "" if they differ.
func commonInstanceType(launches []*nodeLifecycle) (name string) {
	for _, l := range launches {
		if l.node == nil {
			continue
		}
		instanceType := l.node.Labels()[corev1.LabelInstanceTypeStable]
		if name != "" && instanceType != "" && instanceType != name {
			return ""
		}
		if instanceType != "" {
			name = instanceType
		}
	}
	return name
}

// replacementLoops counts the removals for one reason that were soon followed by a launch, or that removed a recent replacement.
type replacementLoops struct {
	reason report.Reason
	// count is the number of such removals, and relaunched counts those after which pending pods needed a new node. The durations are
	// the total and the longest time from such a removal to the launch.
	count, relaunched    int
	totalGap, longestGap time.Duration
	// These are the number of removed nodes that a launch soon followed, and the time of the latest such removal.
	nodesFollowedByLaunch int
	lastRelaunchedRemoval time.Time
	// shortestLife is zero if no launch of a removed node is recorded.
	shortestLife time.Duration
	evidence     []report.Evidence
}

// findReplacementLoops counts the node removals for a reason that a launch soon followed, or that removed a recent replacement. Both lists
// must be sorted by time.
func findReplacementLoops(reason report.Reason, removals, launches []*nodeLifecycle) replacementLoops {
	out := replacementLoops{reason: reason}
	// A node that expired or drifted is always replaced, so only the removal of its replacement is a loop.
	relaunchIsLoop := slices.Contains([]report.Reason{Underutilized, Interrupted, Unhealthy, Empty, ScaleDown}, reason)
	// Keep only the launches for pending pods, and not those that replace a disrupted node.
	launches = slices.DeleteFunc(slices.Clone(launches), func(l *nodeLifecycle) bool { return l.replacementReason != "" })
	var firstRemoval, lastLaunch time.Time
	for _, l := range removals {
		if l.reason != reason {
			continue
		}
		if firstRemoval.IsZero() {
			firstRemoval = l.removed
		}
		for len(launches) > 0 && launches[0].launched.Before(l.removed) {
			launches = launches[1:]
		}
		// Nodes that are removed before the same launch count as one loop.
		launchedSoon := len(launches) > 0 && launches[0].launched.Sub(l.removed) <= Soon
		relaunched := relaunchIsLoop && l.removed.After(lastLaunch) && launchedSoon
		if launchedSoon {
			out.nodesFollowedByLaunch += 1 + l.removedWith
		}
		if relaunched {
			lastLaunch = launches[0].launched
			out.addRelaunch(l.removed, lastLaunch)
		}
		if age := l.removed.Sub(l.launched); !l.launched.IsZero() && age > 0 {
			out.shortestLife = min(age, cmp.Or(out.shortestLife, age))
		}
		wasReplacement := l.replacementReason == reason || l.launched.After(firstRemoval)
		if relaunched || wasReplacement {
			out.count++
		}
		if l.event != nil {
			out.evidence = append(out.evidence, facts.EventEvidence(*l.event, l.event.InvolvedObject.Kind+" "+l.name))
		}
	}
	out.evidence = out.evidence[max(0, len(out.evidence)-maxQuoted):]
	return out
}

// addRelaunch records that a node was removed, and that a new one was launched soon afterwards.
func (r *replacementLoops) addRelaunch(removed, launched time.Time) {
	gap := launched.Sub(removed)
	r.lastRelaunchedRemoval = removed
	r.relaunched++
	r.totalGap += gap
	r.longestGap = max(r.longestGap, gap)
}
