package prometheus

import (
	"cmp"
	"path"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// End is a container's termination, or several that the data cannot separate.
type End struct {
	// After and At bound its time. They are equal if the exact time was reported.
	After, At time.Time
	// Count is how often it ended in that time; reason and exit code are of the last time.
	Count int
	// Reason is the runtime's, such as OOMKilled or Error, or "" if unknown.
	Reason string
	// ExitCode is -1 if unknown.
	ExitCode int
	// OOM is true if container_oom_events_total rose at that time.
	OOM bool
	// Restarted is false for a container that has not started again.
	Restarted bool
}

// Killed reports whether it is known to be an OOM kill.
func (e End) Killed() bool { return e.Reason == OOMKilled || e.OOM }

// Ends returns a container's terminations in the window, sorted by time. Without a restart counter they are derived from its cgroups,
// because each start creates a new one.
func (h *History) Ends(pod types.NamespacedName, container string) []End {
	id := key{pod, container}
	restarts := h.Growths(Restarts, pod, container)
	if first, _ := h.initialRestarts(id); first.By > 0 {
		restarts = slices.Insert(restarts, 0, first)
	}
	out, lastStart := h.endsByRestarts(id, restarts)
	if len(restarts) == 0 {
		out = h.endsByCgroups(pod, container)
		if len(out) > 0 {
			lastStart = out[len(out)-1].At
		}
	}
	if e, ok := h.finalTermination(id); ok && e.At.After(lastStart) { // an earlier one is already counted as a restart
		out = append(out, e)
	} else if e, ok := h.terminationInBackOff(id); ok && e.At.After(lastStart) {
		out = append(out, e)
	}
	for _, g := range h.Growths(OOMEvents, pod, container) {
		if g.By >= 1 {
			h.markOOM(out, g)
		}
	}
	slices.SortStableFunc(out, func(left, right End) int { return left.At.Compare(right.At) })
	return out
}

// endsByRestarts returns the terminations that caused the increases of a container's restart counter, and the time of the last increase.
func (h *History) endsByRestarts(id key, restarts []Growth) (out []End, lastStart time.Time) {
	const maxPlausibleRestarts = 1e6
	for _, g := range restarts {
		if g.By < 1 || g.By > maxPlausibleRestarts {
			continue
		}
		terminations := h.terminationsOf(id, g)
		if i := len(out) - 1; i >= 0 && sameExactTime(out[i], terminations[len(terminations)-1]) {
			// The container had already terminated again at the previous scrape, so the previous entry was read from this termination's
			// status. Its own reason and exact time are unknown.
			out[i] = End{After: out[i].At.Add(-h.Step), At: out[i].At, Count: out[i].Count, ExitCode: -1, Restarted: true}
		}
		out = append(out, terminations...)
		lastStart = g.Until
	}
	return out, lastStart
}

// sameExactTime reports whether both terminations have a reported time, and it is the same.
func sameExactTime(left, right End) bool {
	return left.After.Equal(left.At) && right.After.Equal(right.At) && left.At.Equal(right.At)
}

// terminationsOf returns the terminations that caused an increase of the restart counter. The container status has the reason of only the
// last one.
func (h *History) terminationsOf(id key, g Growth) []End {
	e := End{After: g.From, At: g.Until, Count: int(g.By), ExitCode: -1, Restarted: true}
	if code, ok := h.valueAt(LastExitCode, id, g.Until); ok {
		const maxExitCode = 1 << 30 // bounds an untrusted value
		e.ExitCode = int(min(max(code, -1), maxExitCode))
	}
	var sameReason bool
	e.Reason, sameReason = h.lastReason(id, g, e.ExitCode)
	// The termination and the restart can appear in consecutive scrapes.
	if finished, ok := h.timestampAt(LastFinished, id, g.Until); ok && finished.After(g.From.Add(-h.Silence())) && !finished.After(g.Until) {
		e.After = finished
		e.At = finished
	}
	if e.Count == 1 || sameReason {
		return []End{e}
	}
	earlier := End{After: g.From, At: e.At, Count: e.Count - 1, ExitCode: -1, Restarted: true}
	e.Count = 1
	return []End{earlier, e}
}

// usualCodes go with reasons that have one.
var usualCodes = map[string]int{OOMKilled: 137, "Completed": 0}

// lastReason returns the reason of the last termination in an increase of the restart counter. sameReason is false if more than one reason
// was reported during the increase. A step in which the reason changed has both the old and the new one, so each reason is scored.
func (h *History) lastReason(at key, g Growth, exitCode int) (reason string, sameReason bool) {
	tracks := h.tracks[LastReason][at]
	isSetAt := func(t Track, moment time.Time) bool {
		i, found := slices.BinarySearchFunc(t.Points, moment.UnixMilli(), func(p Point, at int64) int { return cmp.Compare(p.Millis, at) })
		return found && t.Points[i].Value == 1
	}
	var candidates []string
	bestScore := 0
	for _, t := range tracks {
		now := isSetAt(t, g.Until)
		before := isSetAt(t, g.From)
		after := isSetAt(t, g.Until.Add(h.Step))
		if (now || before) && !slices.Contains(candidates, t.Of) {
			candidates = append(candidates, t.Of)
		}
		if !now {
			continue
		}
		if score := newReasonScore(t.Of, exitCode, before, after); score > bestScore {
			bestScore = score
			reason = t.Of
		}
	}
	if bestScore == 0 { // a scrape of the status came late
		reason = h.labelAt(LastReason, at, g.Until)
	}
	return reason, len(candidates) < 2
}

// newReasonScore rates how likely a reason that is set in a step is the new one, from 1 to 5. A reason that contradicts the exit code is
// the least likely. Otherwise, staying set in the next step counts most, followed by not being set in the previous one.
func newReasonScore(reason string, exitCode int, setBefore, setAfter bool) int {
	if usual, ok := usualCodes[reason]; ok && exitCode >= 0 && exitCode != usual {
		return 1
	}
	score := 2
	if !setBefore {
		score++
	}
	if setAfter {
		score += 2
	}
	return score
}

// finalTermination returns the failure of a container that was not restarted. Unless it is an OOM kill, a brief terminated state does not
// count, because every restart and pod deletion has one.
func (h *History) finalTermination(id key) (End, bool) {
	var last End
	for _, t := range h.tracks[EndedReason][id] {
		points := slices.DeleteFunc(slices.Clone(t.Points), func(p Point) bool { return p.Value != 1 })
		if len(points) == 0 || t.Of == "Completed" {
			continue
		}
		first := len(points) - 1 // moves back to the start of the last sequence of samples without a gap
		for first > 0 && points[first].At().Sub(points[first-1].At()) <= h.Silence() {
			first--
		}
		begin := points[first].At()
		end := points[len(points)-1].At()
		isFinal := end.Sub(begin) >= max(2*h.Step, 5*time.Minute) || t.Of == OOMKilled
		isInWindow := begin.After(h.From.Add(h.Silence())) || h.ranInWindow(id)
		if isFinal && isInWindow && begin.After(last.At) {
			last = End{After: begin.Add(-h.Step), At: begin, Count: 1, Reason: t.Of, ExitCode: -1}
		}
	}
	return last, last.Count > 0
}

// terminationInBackOff returns the last termination in a container's status, if that is in the window. Until the container starts again,
// its restart counter does not show it.
func (h *History) terminationInBackOff(id key) (End, bool) {
	var seen time.Time
	for _, t := range h.tracks[LastFinished][id] {
		if last := t.Points[len(t.Points)-1].At(); last.After(seen) {
			seen = last
		}
	}
	finished, isKnown := h.timestampAt(LastFinished, id, seen)
	if !isKnown || !finished.After(h.From) || finished.After(seen) || len(h.tracks[Restarts][id]) == 0 {
		return End{}, false
	}
	e := h.terminationsOf(id, Growth{From: seen.Add(-h.Step), Until: seen, By: 1})[0]
	e.After = finished
	e.At = finished
	e.Restarted = false
	return e, true
}

// ranInWindow reports whether a container is known to have run after the start of the window, so that it did not end before it.
func (h *History) ranInWindow(id key) bool {
	for _, t := range h.tracks[Created][key{pod: id.pod}] {
		if t.Points[0].Value >= float64(h.From.Unix()) {
			return true
		}
	}
	return slices.ContainsFunc(h.Growths(CPUSeconds, id.pod, id.container), func(g Growth) bool { return g.By > 0 })
}

// markOOM marks the termination nearest to an increase of the OOM event counter as an OOM kill, unless a nearby one already is. The two
// come from different scrapes, so their times differ.
func (h *History) markOOM(ends []End, g Growth) {
	nearest := -1
	distance := time.Duration(0)
	for i, e := range ends {
		if e.At.Before(g.From.Add(-h.Step)) || e.After.After(g.Until.Add(h.Step)) || e.Reason == "Completed" {
			continue
		}
		if e.Killed() {
			return
		}
		if d := e.At.Sub(g.Until).Abs(); nearest < 0 || d < distance {
			nearest = i
			distance = d
		}
	}
	if nearest >= 0 {
		ends[nearest].OOM = true
	}
}

// endsByCgroups derives a container's terminations from its cgroups: each cgroup after the pod's first is a restart. The series must have
// the id label.
func (h *History) endsByCgroups(pod types.NamespacedName, container string) []End {
	tracks := slices.Clone(h.tracks[CPUSeconds][key{pod, container}])
	slices.SortFunc(tracks, func(left, right Track) int { return left.Points[0].At().Compare(right.Points[0].At()) })
	var out []End
	for i, t := range tracks[min(1, len(tracks)):] {
		previous := tracks[i]
		if path.Dir(t.Of) != path.Dir(previous.Of) {
			continue // a recreated pod of the same name
		}
		// The kubelet keeps reporting a terminated container, which ran only while its CPU counter rose.
		ran := previous.Points
		for len(ran) > 1 && ran[len(ran)-1].Value == ran[len(ran)-2].Value {
			ran = ran[:len(ran)-1]
		}
		begin := t.Points[0].At()
		after := ran[len(ran)-1].At()
		if after.After(begin) {
			after = begin
		}
		out = append(out, End{After: after.Add(-h.Step), At: begin, Count: 1, ExitCode: -1, Restarted: true})
	}
	return out
}

// valueAt returns a metric's value at a moment, or soon after it, because a scrape can be late.
func (h *History) valueAt(metric string, at key, moment time.Time) (float64, bool) {
	for _, t := range h.tracks[metric][at] {
		if p, ok := h.pointAt(t, moment); ok {
			return p.Value, true
		}
	}
	return 0, false
}

// labelAt returns the distinguishing label of the track whose value is 1 at a moment.
func (h *History) labelAt(metric string, at key, moment time.Time) string {
	for _, t := range h.tracks[metric][at] {
		if p, ok := h.pointAt(t, moment); ok && p.Value == 1 {
			return t.Of
		}
	}
	return ""
}

// pointAt returns the first sample of a track at or after a time, unless it is more than two steps later.
func (h *History) pointAt(t Track, moment time.Time) (Point, bool) {
	i, _ := slices.BinarySearchFunc(t.Points, moment.UnixMilli(), func(p Point, at int64) int { return int(min(max(p.Millis-at, -1), 1)) })
	if i == len(t.Points) || t.Points[i].At().Sub(moment) > 2*h.Step {
		return Point{}, false
	}
	return t.Points[i], true
}

// Evicted returns the interval in which a pod's reason became Evicted.
func (h *History) Evicted(pod types.NamespacedName) (End, bool) {
	for _, t := range h.tracks[PodReason][key{pod: pod}] {
		i := slices.IndexFunc(t.Points, func(p Point) bool { return p.Value == 1 })
		if t.Of != "Evicted" || i < 0 {
			continue
		}
		return End{After: t.Points[i].At().Add(-h.Step), At: t.Points[i].At(), Count: 1, Reason: t.Of, ExitCode: -1}, true
	}
	return End{}, false
}
