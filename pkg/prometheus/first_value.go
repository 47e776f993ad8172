package prometheus

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// initialRestarts returns the restarts within the window that the first sample of a container's restart counter already includes. A counter
// that starts late does not prove that they were in the window, because retention or an outage may have cut the series. undated is true if
// the counter includes other restarts that may have been in the window.
func (h *History) initialRestarts(id key) (g Growth, undated bool) {
	tracks := h.tracks[Restarts][id]
	if len(tracks) == 0 {
		return Growth{}, false
	}
	first := slices.MinFunc(tracks, func(left, right Track) int { return left.Points[0].At().Compare(right.Points[0].At()) })
	p := first.Points[0]
	if p.Value < 1 || !p.At().After(h.From) {
		return Growth{}, false
	}
	g = Growth{From: h.From, Until: p.At(), By: p.Value, Of: first.Of, Starting: true}
	created, createdKnown := h.timestampAt(Created, key{pod: id.pod}, p.At())
	finished, finishedKnown := h.timestampAt(LastFinished, id, p.At())
	startsLate := p.At().After(h.From.Add(h.Step))
	mayBeNewPod := !createdKnown && startsLate && !h.Partial
	switch {
	case finishedKnown && finished.Before(h.From): // even the last restart was before the window
		return Growth{}, false
	case createdKnown && !created.Before(h.From): // the pod was created in the window, so all restarts were in it
		g.From = slices.MinFunc([]time.Time{created, p.At().Add(-time.Second)}, time.Time.Compare)
		return g, false
	case mayBeNewPod && h.looksLikeNewPod(id, p, finished): // all restarts were in the step before the sample
		g.From = p.At().Add(-h.Step)
		return g, false
	case finishedKnown && !h.wasInBackOff(id, first, finished): // only the last restart is known to be in the window
		g.From = finished.Add(-time.Second)
		g.By = 1
		return g, startsLate && p.Value > 1
	}
	return Growth{}, startsLate
}

// looksLikeNewPod reports whether a container's first restart count fits a pod that was created within the previous step. The container
// must have just restarted, and no more often than the kubelet's back-off allows.
func (h *History) looksLikeNewPod(at key, first Point, finished time.Time) bool {
	const quickRestarts = 7 // until the back-off reaches a minute, its lowest default maximum
	cgroups := 0
	for _, t := range h.tracks[CPUSeconds][at] {
		if t.Points[0].Millis <= first.Millis {
			cgroups++
		}
	}
	fitsBackOff := first.Value <= quickRestarts+h.Step.Minutes()
	justRestarted := cgroups > 1 || finished.After(first.At().Add(-h.Silence())) // each start creates a cgroup
	return fitsBackOff && justRestarted
}

// wasInBackOff reports whether the termination at finished belongs to the next increase of the restart counter, which means that the
// container was waiting in back-off.
func (h *History) wasInBackOff(at key, t Track, finished time.Time) bool {
	i := slices.IndexFunc(t.Points, func(p Point) bool { return p.Value != t.Points[0].Value })
	if i < 0 {
		return false
	}
	next, _ := h.timestampAt(LastFinished, at, t.Points[i].At())
	return next.Equal(finished)
}

// timestampAt returns the value at a given moment of a metric that holds a Unix timestamp.
func (h *History) timestampAt(metric string, at key, moment time.Time) (time.Time, bool) {
	seconds, ok := h.valueAt(metric, at, moment)
	if !ok || seconds <= 0 || seconds >= maxSeconds {
		return time.Time{}, false
	}
	return time.Unix(int64(seconds), 0).UTC(), true
}

// Complete reports whether the history has all restarts of a pod in the window, so that the absence of a restart means that there was none.
func (h *History) Complete(pod types.NamespacedName) bool {
	return !h.Partial && !slices.ContainsFunc(h.Containers(pod), func(container string) bool {
		_, undated := h.initialRestarts(key{pod, container})
		return undated
	})
}
