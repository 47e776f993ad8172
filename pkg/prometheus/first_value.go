package prometheus

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// firstRestarts are those that the first value of a container's restart counter already includes and that were in the window. That a series
// begins late proves nothing by itself: the server's retention or an outage may have cut it. Unplaced reports restarts that may have
// been in the window too.
func (h *History) firstRestarts(at key) (g Growth, unplaced bool) {
	tracks := h.tracks[Restarts][at]
	if len(tracks) == 0 {
		return Growth{}, false
	}
	first := slices.MinFunc(tracks, func(left, right Track) int { return left.Points[0].At().Compare(right.Points[0].At()) })
	p := first.Points[0]
	if p.Value < 1 || !p.At().After(h.From) {
		return Growth{}, false
	}
	g = Growth{From: h.From, Until: p.At(), By: p.Value, Of: first.Of, Starting: true}
	created, createdKnown := h.momentAt(Created, key{pod: at.pod}, p.At())
	finished, finishedKnown := h.momentAt(LastFinished, at, p.At())
	late := p.At().After(h.From.Add(h.Step))
	mayBeNewPod := !createdKnown && late && !h.Partial
	switch {
	case finishedKnown && finished.Before(h.From):
		return Growth{}, false
	case createdKnown && !created.Before(h.From):
		g.From = slices.MinFunc([]time.Time{created, p.At().Add(-time.Second)}, time.Time.Compare)
		return g, false
	case mayBeNewPod && h.looksNew(at, p, finished):
		g.From = p.At().Add(-h.Step)
		return g, false
	case finishedKnown && !h.awaitedRestart(at, first, finished):
		g.From = finished.Add(-time.Second)
		g.By = 1
		return g, late && p.Value > 1
	}
	return Growth{}, late
}

// looksNew reports whether a container was restarting right before its first value, and no more often than the kubelet's back-off allows
// a new pod in one step.
func (h *History) looksNew(at key, first Point, finished time.Time) bool {
	const quickRestarts = 7 // until the back-off reaches a minute, its lowest default maximum
	cgroups := 0
	for _, t := range h.tracks[CPUSeconds][at] {
		if t.Points[0].Millis <= first.Millis {
			cgroups++
		}
	}
	return first.Value <= quickRestarts+h.Step.Minutes() && (cgroups > 1 || finished.After(first.At().Add(-h.Silence())))
}

// awaitedRestart reports whether a termination is that of the counter's next increase: the container was in back-off.
func (h *History) awaitedRestart(at key, t Track, finished time.Time) bool {
	i := slices.IndexFunc(t.Points, func(p Point) bool { return p.Value != t.Points[0].Value })
	if i < 0 {
		return false
	}
	next, _ := h.momentAt(LastFinished, at, t.Points[i].At())
	return next.Equal(finished)
}

// momentAt is the value of a metric that holds a time.
func (h *History) momentAt(metric string, at key, moment time.Time) (time.Time, bool) {
	seconds, ok := h.valueAt(metric, at, moment)
	if !ok || seconds <= 0 || seconds >= maxSeconds {
		return time.Time{}, false
	}
	return time.Unix(int64(seconds), 0).UTC(), true
}

// Complete reports whether the absence of a restart from a pod's history means that there was none.
func (h *History) Complete(pod types.NamespacedName) bool {
	return !h.Partial && !slices.ContainsFunc(h.Containers(pod), func(container string) bool {
		_, unplaced := h.firstRestarts(key{pod, container})
		return unplaced
	})
}
