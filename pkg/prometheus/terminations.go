package prometheus

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

const (
	// atLimitShare is the share of a limit that counts as reaching it, because the last allocation falls between two scrapes.
	atLimitShare = 0.95
	// ExitSIGKILL is 128 and the signal's number.
	ExitSIGKILL = 137
)

// Termination is the end of a container, with the memory usage before it.
type Termination struct {
	End
	// Reached is the memory limit that was reached, and LimitBytes is its value.
	Reached    LimitKind
	LimitBytes float64
	// Peak is the highest recorded usage before it, and Anon the highest anonymous memory.
	Peak PeakSample
	Anon Point
	// IsOOMKill is true for an OOM kill. Unless [End.Killed] is true too, it is inferred.
	IsOOMKill bool
	// IsStartOOM is true if the runtime could not start the container, because memory that outlives containers filled the limit.
	IsStartOOM bool
}

// AnonAtLimit reports whether anonymous memory alone filled the limit.
func (t Termination) AnonAtLimit() bool { return t.Anon.Value >= atLimitShare*t.LimitBytes }

// PeakSample is the highest value of a metric, with that metric's name.
type PeakSample struct {
	Point
	Metric string
}

// LimitKind says whose memory limit was reached.
type LimitKind int

// The kinds of limits.
const (
	NoLimitReached LimitKind = iota
	OwnLimit
	PodLimit
)

// SpecLimits are the memory limits in the spec of a pod, in bytes, or 0. The history's own limit of a container comes first.
type SpecLimits struct{ Container, Pod float64 }

// startErrors are the reasons of runtimes for a container whose program never ran.
var startErrors = []string{"StartError", "ContainerCannotRun"}

// MemoryReasons returns the reasons of the terminations that can count as OOM kills, whatever their exit code.
func MemoryReasons() []string { return append([]string{OOMKilled}, startErrors...) }

// Terminations returns a container's terminations and marks the OOM kills among them. Runtimes miss some OOM kills, so a SIGKILL at the
// memory limit can count as one too.
func (h *History) Terminations(pod types.NamespacedName, container string, spec SpecLimits) []Termination {
	var out []Termination
	id := key{pod, container}
	runStart := h.From
	ends := h.Ends(pod, container)
	recordsOOM := h.namesOOM(id) || slices.ContainsFunc(ends, End.Killed)
	for _, e := range ends {
		end := Termination{End: e}
		end.Reached, end.LimitBytes, end.Peak = h.limitReached(id, spec, runStart, e.At)
		end.Anon, _ = h.Highest(Anon, pod, container, runStart, e.At)
		end.IsStartOOM = end.Reached != NoLimitReached && slices.Contains(startErrors, e.Reason)
		end.IsOOMKill = e.Killed() || end.IsStartOOM || h.inferOOM(id, end, runStart, recordsOOM)
		out = append(out, end)
		runStart = e.At
	}
	return out
}

// namesOOM reports whether the container's last reason was ever OOMKilled, even for a kill before the window.
func (h *History) namesOOM(id key) bool {
	return slices.ContainsFunc(h.tracks[LastReason][id], func(t Track) bool { return t.Of == OOMKilled })
}

// inferOOM reports whether an exit at the memory limit was an OOM kill, although none was reported. recordsOOM is true if the history
// normally records OOM kills, in which case stronger evidence is required.
func (h *History) inferOOM(id key, end Termination, runStart time.Time, recordsOOM bool) bool {
	switch {
	case end.Reached == NoLimitReached:
		return false
	case recordsOOM:
		return end.ExitCode == ExitSIGKILL && end.AnonAtLimit()
	case end.ExitCode == ExitSIGKILL:
		return end.AnonAtLimit() || !h.filledByCache(id, end, runStart)
	}
	unknownExit := end.ExitCode == -1 && end.Reason == ""
	return unknownExit && end.AnonAtLimit()
}

// filledByCache reports whether page cache, which causes no OOM kill, may have filled the limit. It returns true if the history has no page
// cache metric.
func (h *History) filledByCache(id key, end Termination, runStart time.Time) bool {
	cgroup := id.container
	if end.Reached == PodLimit {
		cgroup = ""
	}
	cache, ok := h.Highest(Cache, id.pod, cgroup, runStart, end.At)
	if !ok {
		cache, ok = h.Highest(Cache, id.pod, id.container, runStart, end.At)
	}
	return !ok || cache.Value+end.Anon.Value >= atLimitShare*end.LimitBytes
}

// limitReached returns which memory limit a container reached in a time range, that limit in bytes, and the peak usage. It checks the
// container's own metrics first, because the peak of the pod's cgroup outlives its containers.
func (h *History) limitReached(id key, spec SpecLimits, from, until time.Time) (LimitKind, float64, PeakSample) {
	var peak PeakSample
	containerLimit, hasLimit := h.Limit("memory", id.pod, id.container, until)
	if !hasLimit {
		containerLimit = spec.Container
		hasLimit = spec.Container > 0
	}
	for _, metric := range []string{Peak, WorkingSet, Anon} {
		point, ok := h.Highest(metric, id.pod, id.container, from, until)
		if ok && point.Value > peak.Value {
			peak = PeakSample{point, metric}
		}
		if ok && hasLimit && point.Value >= atLimitShare*containerLimit {
			return OwnLimit, containerLimit, peak
		}
	}
	podPeak, ok := h.Highest(Peak, id.pod, "", from, until)
	switch {
	case ok && spec.Pod > 0 && podPeak.Value >= atLimitShare*spec.Pod:
		return PodLimit, spec.Pod, PeakSample{podPeak, Peak}
	case ok && spec.Pod == 0 && hasLimit && podPeak.Value >= atLimitShare*containerLimit && h.ranAlone(id, from, until):
		return OwnLimit, containerLimit, PeakSample{podPeak, Peak}
	}
	return NoLimitReached, containerLimit, peak
}

// ranAlone reports whether no other container is known to have run in a time range, so that the pod's usage was this container's.
func (h *History) ranAlone(id key, from, until time.Time) bool {
	for _, other := range h.Containers(id.pod) {
		if _, ran := h.Highest(WorkingSet, id.pod, other, from, until); ran && other != id.container {
			return false
		}
	}
	return true
}
