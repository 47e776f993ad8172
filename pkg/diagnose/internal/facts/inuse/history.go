package inuse

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// MemoryFromHistory returns a container's peak and last memory usage in Prometheus, each with the limit that applied then. last is the
// zero value if the container was gone before the end of the history. staysAtPeak is set if a run has leveled off at the peak.
func MemoryFromHistory(podFacts *facts.Pod, container facts.Container, h *prometheus.History) (peak, last Memory, staysAtPeak bool) {
	pod := types.NamespacedName{Namespace: podFacts.Object.Namespace, Name: podFacts.Object.Name}
	metric := prometheus.Anon
	highest, ok := h.Highest(metric, pod, container.Name, h.From, h.Until)
	if !ok {
		// The history lacks anonymous memory, so fall back to the working set, which includes page cache.
		metric = prometheus.WorkingSet
		highest, ok = h.Highest(metric, pod, container.Name, h.From, h.Until)
		if !ok {
			return peak, last, false
		}
	}
	memoryAt := func(p prometheus.Point, from time.Time) Memory {
		m := Memory{From: from, Until: h.Until}
		amount := &m.Anon
		means := anonLabel
		if metric == prometheus.WorkingSet {
			amount = &m.Total
			means = workingSetLabel
		}
		m.setAmount(amount, clampBytes(p.Value), report.Evidence{Source: "prometheus:" + metric, Field: "memory", Means: means, At: metav1.NewTime(p.At())})
		if limit, stored := h.Limit(string(corev1.ResourceMemory), pod, container.Name, p.At()); stored {
			m.Limit = clampBytes(limit)
		} else {
			m.setLimitFromSpec(podFacts, container)
		}
		return m.withEstimatedUnreclaimable(WorkingSet)
	}
	peak = memoryAt(highest, h.From)
	for _, life := range h.Lives(metric, pod, container.Name) {
		staysAtPeak = staysAtPeak || endsInPlateau(life, peak.UnreclaimableBytes, peak.Limit)
		end := life.Points[len(life.Points)-1]
		if lastsToEndOfHistory := h.Until.Sub(end.At()) <= h.Silence(); lastsToEndOfHistory {
			last = memoryAt(end, end.At())
		}
	}
	return peak, last, staysAtPeak
}

// clampBytes converts a Prometheus sample to a bounded byte count, 0 if it is negative or NaN.
func clampBytes(value float64) uint64 {
	if !(value > 0) { // NaN too
		return 0
	}
	return uint64(min(value, 1<<60))
}

// endsInPlateau reports whether a container run's memory usage stayed near peak, and below the limit, for its last hour.
func endsInPlateau(life prometheus.Life, peak, limit uint64) bool {
	last := life.Points[len(life.Points)-1].At()
	for _, p := range slices.Backward(life.Points) {
		if !IsFlatBelowLimit(peak, clampBytes(p.Value), limit) {
			return false
		}
		if last.Sub(p.At()) >= time.Hour {
			return true
		}
	}
	return false
}
