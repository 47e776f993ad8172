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

// StoredMemory is a container's peak in the history and its last value, each against the limit that it had then. The last value is
// not measured if the container was gone before the history ends.
func StoredMemory(c *facts.Pod, k facts.Container, h *prometheus.History) (peak, last Memory) {
	pod := types.NamespacedName{Namespace: c.Object.Namespace, Name: c.Object.Name}
	metric := prometheus.Anon
	highest, ok := h.Highest(metric, pod, k.Name, h.From, h.Until)
	if !ok {
		metric = prometheus.WorkingSet
		if highest, ok = h.Highest(metric, pod, k.Name, h.From, h.Until); !ok {
			return peak, last
		}
	}
	at := func(p prometheus.Point, from time.Time) Memory {
		m := Memory{From: from, Until: h.Until}
		amount, means := &m.Anon, anon
		if metric == prometheus.WorkingSet {
			amount, means = &m.Total, workingSet
		}
		m.take(amount, storedBytes(p.Value), report.Evidence{Source: "prometheus:" + metric, Field: "memory", Means: means, At: metav1.NewTime(p.At())})
		if limit, stored := h.Limit(string(corev1.ResourceMemory), pod, k.Name, p.At()); stored {
			m.Limit = storedBytes(limit)
		} else {
			m.limitFromSpec(c, k)
		}
		return m.estimated(WorkingSet)
	}
	peak = at(highest, h.From)
	for _, life := range h.Lives(metric, pod, k.Name) {
		peak.Flat = peak.Flat || plateau(life, peak.Held, peak.Limit)
		if end := life.Points[len(life.Points)-1]; h.Until.Sub(end.At()) <= h.Silence() {
			last = at(end, end.At())
		}
	}
	return peak, last
}

func storedBytes(value float64) uint64 {
	if !(value > 0) { // NaN too
		return 0
	}
	return uint64(min(value, 1<<60))
}

// plateau reports whether a run stayed at about the peak for its last hour.
func plateau(life prometheus.Life, peak, limit uint64) bool {
	last := life.Points[len(life.Points)-1].At()
	for _, p := range slices.Backward(life.Points) {
		if !NeverHigher(peak, storedBytes(p.Value), limit) {
			return false
		}
		if last.Sub(p.At()) >= time.Hour {
			return true
		}
	}
	return false
}
