// Package recorded confirms the usage that Prometheus recorded, before anything rests on it. The collector has made sure that the server has
// this cluster's pods, and that each response has the whole period. This package checks the record itself, so it also covers older bundles:
//
//   - Each replica that has run for a few scrapes has a recent sample.
//   - The record is possible: its memory is above 0, and its percentile agrees with its peaks.
//   - No replica uses far more now than the peak.
package recorded

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// margin is by how much one figure may exceed another that should bound it.
type margin struct{ factor, amount float64 }

func (m margin) isExceeded(figure, bound float64) bool { return figure > m.factor*bound+m.amount }

// Amounts are millicores or MiB.
var (
	percentileMargin = margin{1.25, 20}
	memoryMargin     = margin{1.15, 32}
	// cpuMargin is wide, because a sample is of seconds, and a peak is the average of minutes.
	cpuMargin = margin{2, 500}
)

// longestRead is how long before its snapshot a history can end, unless it was read with --until.
const longestRead = time.Hour

// Usage is like [usage.Read] for a snapshot, and sets [usage.Workload.Unconfirmed]. A period that is over is not compared with the present.
func Usage(s *snapshot.Snapshot, since time.Duration, until time.Time, targets func() []usage.Target) (*usage.History, error) {
	h, err := usage.Read(s.File, since, until, targets)
	if h == nil {
		return nil, err
	}
	now, _ := s.Now()
	isOver := !until.IsZero() || now.Sub(h.Until) > longestRead
	replicas := map[workload.Subject][]*corev1.Pod{}
	pods, _ := s.Pods() // without them, the other checks suffice
	for i := range pods {
		subject := usage.SubjectOf(&pods[i].ObjectMeta)
		replicas[subject] = append(replicas[subject], &pods[i])
	}
	for i := range h.Workloads {
		w := &h.Workloads[i]
		w.Unconfirmed = whyImpossible(h, w)
		if !isOver {
			w.Unconfirmed = cmp.Or(whyStale(h, w, replicas[w.Subject()]), w.Unconfirmed, whyOutgrown(w, replicas[w.Subject()], capacity.SampleOf(s).Usage, h.Until))
		}
	}
	return h, err
}

// whyImpossible returns how the record of a workload contradicts itself, or "".
func whyImpossible(h *usage.History, w *usage.Workload) string {
	hasMemory := false
	hasOnlyZero := false
	for i := range w.Containers {
		c := &w.Containers[i]
		peak := peakOf(c.MemoryMiB)
		hasMemory = hasMemory || peak > 0
		// An init container can end before its first sample has any usage.
		isLasting := 2*len(c.MemoryMiB.Measured()) > len(c.MemoryMiB)
		hasOnlyZero = hasOnlyZero || peak == 0
		if peak == 0 && isLasting {
			return "the memory of container " + c.Name + " is recorded as 0"
		}
		if w.Kind != workload.CronJob.Kind && !percentileAgrees(h, c) {
			return "its CPU percentile contradicts its peaks"
		}
	}
	if hasOnlyZero && !hasMemory {
		return "its memory is recorded as 0"
	}
	return ""
}

// percentileAgrees reports whether a container's percentile and its peaks can be of the same samples. Each step with a higher peak has at
// least one of the few samples above the percentile.
func percentileAgrees(h *usage.History, c *usage.Container) bool {
	peaks := c.MilliCPU.Measured()
	if c.MilliCPUP99 == nil || len(peaks) == 0 || h.Step() < usage.Resolution {
		return true
	}
	percentile := float64(*c.MilliCPUP99)
	higher := 0.0
	for _, peak := range peaks {
		if percentileMargin.isExceeded(float64(peak), percentile) {
			higher++
		}
	}
	samples := float64(len(peaks)) * float64(h.Step()/usage.Resolution)
	return higher <= (1-usage.Percentile)*samples+1 && !percentileMargin.isExceeded(percentile, peakOf(peaks))
}

// whyStale names a running replica without a recent sample, or returns "". A container without any data has no size either way.
func whyStale(h *usage.History, w *usage.Workload, replicas []*corev1.Pod) string {
	hasEnded := func(steps usage.Steps) bool {
		missing := steps.MissingAtEnd()
		return missing < len(steps) && time.Duration(missing)*h.Step() > prometheus.Recently
	}
	if w.Unscraped != "" {
		return "pod " + w.Unscraped + " has no recent sample"
	}
	for _, pod := range replicas {
		for _, name := range prometheus.ScrapedContainers(pod, h.Until) {
			if c := w.Container(name); c != nil && (hasEnded(c.MilliCPU) || hasEnded(c.MemoryMiB)) {
				return "pod " + pod.Name + " has no recent sample"
			}
		}
	}
	return ""
}

// whyOutgrown names a replica that uses far more now than the recorded peak, or returns "". The CPU of a container that has just started
// does not count.
func whyOutgrown(w *usage.Workload, replicas []*corev1.Pod, sample capacity.Usage, now time.Time) string {
	for _, pod := range replicas {
		for i := range w.Containers {
			c := &w.Containers[i]
			bytes, _ := sample.Of(pod, c.Name, corev1.ResourceMemory)
			if peak := peakOf(c.MemoryMiB); peak >= 0 && memoryMargin.isExceeded(bytes/(1<<20), peak) {
				return fmt.Sprintf("pod %s uses %.0fMi now, above the recorded peak of %.0fMi", pod.Name, bytes/(1<<20), peak)
			}
			cores, _ := sample.Of(pod, c.Name, corev1.ResourceCPU)
			if peak := peakOf(c.MilliCPU); peak >= 0 && cpuMargin.isExceeded(1000*cores, peak) && slices.Contains(prometheus.ScrapedContainers(pod, now), c.Name) {
				return fmt.Sprintf("pod %s uses %.0fm now, above the recorded peak of %.0fm", pod.Name, 1000*cores, peak)
			}
		}
	}
	return ""
}

// peakOf returns a negative value without data.
func peakOf(steps usage.Steps) float64 {
	if len(steps) == 0 {
		return usage.NoData
	}
	return float64(slices.Max(steps))
}
