package turnover

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// scaleUp is one increase of a node group's target size.
type scaleUp struct {
	at       time.Time
	from, to int
}

// scaleUpPattern matches each group of a TriggeredScaleUp event: "[{ng-1 3->4 (max: 9)}]".
var scaleUpPattern = lazyregexp.New(`\{(\S{1,300}) ([0-9]{1,6})->([0-9]{1,6}) `)

// maxScaleUpEventSpread is how far apart the events of the pods that trigger one scale-up can be.
const maxScaleUpEventSpread = 30 * time.Second

// ReadGroups returns the turnover of each of Cluster Autoscaler's node groups, in the order of groups. history may be nil. Events do not
// name a removed node's group, so it comes from groupOf, or else from a drop in the group's size between two scale-ups.
func ReadGroups(s *snapshot.Snapshot, groups []autoscaler.Group, groupOf func(removal removals.Record) string, history *prometheus.Autoscaler, at time.Time) []*Pool {
	events, _ := s.Events()
	scaleUps := parseScaleUps(events, at)
	removed := scaledDownNodes(removals.Read(s, at), groupOf)
	var out []*Pool
	for _, g := range groups {
		ups := scaleUps[g.Name]
		assignRemovalsToGroup(removed, g, ups, at)
		p := &Pool{NodePool: g.Name, NodeGroup: true}
		own := slices.DeleteFunc(slices.Clone(removed), func(l *nodeLifecycle) bool { return l.pool != g.Name })
		p.countScaling(own, ups, int(g.Size()), at)
		p.findEmptier(removals.Read(s, at), own)
		for _, l := range own {
			node, _ := s.NodeNamed(l.name)
			p.Recent = append(p.Recent, Disruption{Node: l.name, Gone: node == nil, At: l.removed, Reason: ScaleDown})
		}
		out = append(out, p)
	}
	if history != nil {
		h := newGroupHistory(history, groups)
		for i, g := range groups {
			h.updateTurnover(out[i], g)
		}
	}
	return out
}

// scaledDownNodes returns the nodes that Cluster Autoscaler has removed or is removing, sorted by time.
func scaledDownNodes(log *removals.Log, groupOf func(removals.Record) string) (removed []*nodeLifecycle) {
	for _, r := range log.NodeRemovals() {
		if r.Cause == ScaleDown {
			removed = append(removed, &nodeLifecycle{name: r.Node, pool: groupOf(r), removed: r.At.Time, reason: ScaleDown, event: r.Announced.Event})
		}
	}
	return removed
}

// parseScaleUps returns the scale-ups by node group from Cluster Autoscaler's events up to at, sorted by time.
func parseScaleUps(events []corev1.Event, at time.Time) map[string][]scaleUp {
	scaleUps := map[string][]scaleUp{}
	for _, e := range events {
		seen := facts.LastSeen(e)
		if e.Reason != "TriggeredScaleUp" || cmp.Or(e.Source.Component, e.ReportingController) != autoscaler.EventSource || seen.After(at) {
			continue
		}
		for _, m := range scaleUpPattern().FindAllStringSubmatch(e.Message, -1) {
			from, _ := strconv.Atoi(m[2])
			to, _ := strconv.Atoi(m[3])
			scaleUps[m[1]] = append(scaleUps[m[1]], scaleUp{seen, from, to})
		}
	}
	for name, ups := range scaleUps {
		slices.SortStableFunc(ups, func(left, right scaleUp) int { return left.at.Compare(right.at) })
		// Each pod that triggers a scale-up has its own event. Count the scale-up once.
		scaleUps[name] = slices.CompactFunc(ups, func(left, right scaleUp) bool {
			return left.to == right.to && left.at.Sub(right.at).Abs() <= maxScaleUpEventSpread
		})
	}
	return scaleUps
}

// assignRemovalsToGroup assigns removals without a known group to g. If g shrank by n nodes between two scale-ups, it gets up to n of the
// removals in that interval.
func assignRemovalsToGroup(removals []*nodeLifecycle, g autoscaler.Group, ups []scaleUp, at time.Time) {
	for i, up := range ups {
		next := scaleUp{at: at, from: int(g.Size())} // after the last scale-up, compare with the current size
		if i+1 < len(ups) {
			next = ups[i+1]
		}
		byTime := func(l *nodeLifecycle, t time.Time) int { return l.removed.Compare(t) }
		first, _ := slices.BinarySearchFunc(removals, up.at, byTime)
		end, _ := slices.BinarySearchFunc(removals, next.at, byTime)
		missing := up.to - next.from
		for _, l := range removals[first:end] {
			if l.pool == g.Name {
				missing--
			}
		}
		for _, l := range removals[first:end] {
			if l.pool == "" && missing > 0 {
				l.pool = g.Name
				missing--
			}
		}
	}
}

// countScaling counts a node group's removals and scale-ups from events, and marks its turnover as high by the same thresholds as for
// NodePools. A group that only grows or only shrinks never has high turnover.
func (p *Pool) countScaling(removals []*nodeLifecycle, ups []scaleUp, size int, at time.Time) {
	from := at.Add(-eventTTL)
	if len(removals) > 0 && removals[0].removed.Before(from) {
		from = removals[0].removed
	}
	p.setRange(FromEvents, from, at)
	p.Size = size
	p.AllLaunchesKnown = true
	var launches []*nodeLifecycle
	for _, up := range ups {
		launches = append(launches, &nodeLifecycle{launched: up.at})
		p.Launched += max(0, up.to-up.from)
		p.Size = max(p.Size, up.to)
	}
	if len(removals) == 0 {
		return
	}
	p.Nodes = map[report.Reason]int{ScaleDown: len(removals)}
	for _, l := range removals { // a removed node is at least as old as the scale-up before its removal
		if i, _ := slices.BinarySearchFunc(ups, l.removed, func(up scaleUp, t time.Time) int { return up.at.Compare(t) }); i > 0 {
			l.launched = ups[i-1].at
		}
	}
	p.checkRelaunchRate(findReplacementLoops(ScaleDown, removals, launches), len(removals), hourlyThreshold)
}
