package prometheus

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// PeaksFolder holds the responses for [PeakMetrics], in the form of Folder.
const PeaksFolder = Folder + "/peaks"

const (
	// cpuRate names the CPU usage in cores, averaged over rateWindow.
	cpuRate    = "container_cpu_usage_seconds:rate5m"
	rateWindow = 5 * time.Minute
	// peakSteps is enough to show which part of a window has data, and keeps the responses for a whole cluster small.
	peakSteps = 48
)

// PeakMetrics ask for the highest CPU usage and working set of each container in each step.
func PeakMetrics() []Metric {
	return []Metric{{Name: CPUSeconds, As: cpuRate, peak: true}, {Name: WorkingSet, peak: true}}
}

// NewPeakWindow is [NewWindow] with fewer steps.
func NewPeakWindow(until time.Time, length time.Duration) Window {
	return WindowOf(until, length, peakSteps)
}

// peakExpression returns the PromQL for the maximum of a metric in each step, by container. For a counter, it is the maximum of the rate.
func (m Metric) peakExpression(s Subject, l Labels, step time.Duration) string {
	values := fmt.Sprintf("%s%s[%ds]", m.Name, s.Selector(l), step/time.Second)
	if isCounter(m.Name) {
		values = fmt.Sprintf("rate(%s%s[%ds])[%ds:%ds]", m.Name, s.Selector(l), rateWindow/time.Second, step/time.Second, min(step, rateWindow)/time.Second)
	}
	return fmt.Sprintf("max by (%s, %s, %s) (max_over_time(%s))", l.Namespace, l.Pod, l.Container, values)
}

// ReadPeaks is like [Read], but reads PeaksFolder. It falls back to Folder if the bundle has only the history of pods.
func ReadPeaks(file func(string) ([]byte, error), since time.Duration, until time.Time) (*History, error) {
	h, err := Read(func(path string) ([]byte, error) { return file(PeaksFolder + strings.TrimPrefix(path, Folder)) }, since, until)
	if h != nil {
		return h, err
	}
	if _, indexErr := file(IndexFile); indexErr == nil {
		return Read(file, since, until)
	}
	return nil, err
}

// Usage is the most that any of several containers used.
type Usage struct {
	Peak float64
	// Covered is the time with data. The steps at both ends may have little, and do not count.
	Covered time.Duration
}

// CPUUsage returns the peak CPU usage in cores of a container across the pods. It uses both the rates that the server computed and the
// increases of the raw counter, which give an average over one step. It ignores increases across a gap in the data. ok is false without
// data.
func (h *History) CPUUsage(pods []types.NamespacedName, container string) (_ Usage, ok bool) {
	points := h.CPUPoints(pods, container)
	return h.summarizeUsage(points), len(points) > 0
}

// MemoryPoints returns the working set in bytes of a container in all the pods.
func (h *History) MemoryPoints(pods []types.NamespacedName, container string) []Point {
	return h.points(WorkingSet, pods, container)
}

// CPUPoints returns the CPU usage in cores of a container in all the pods: the rates that the server computed, and the increases of the
// raw counter, except those across a gap in the data.
func (h *History) CPUPoints(pods []types.NamespacedName, container string) []Point {
	points := h.points(cpuRate, pods, container)
	for _, pod := range pods {
		for _, g := range h.Growths(CPUSeconds, pod, container) {
			if g.Span() > 0 && g.Span() <= h.Silence() {
				points = append(points, Point{g.Until.UnixMilli(), g.By / g.Span().Seconds()})
			}
		}
	}
	return points
}

// MemoryUsage is the working set in bytes. ok is false without data.
func (h *History) MemoryUsage(pods []types.NamespacedName, container string) (_ Usage, ok bool) {
	points := h.points(WorkingSet, pods, container)
	return h.summarizeUsage(points), len(points) > 0
}

func (h *History) points(metric string, pods []types.NamespacedName, container string) (out []Point) {
	for _, pod := range pods {
		for _, t := range h.tracks[metric][key{pod, container}] {
			out = append(out, t.Points...)
		}
	}
	return out
}

// summarizeUsage returns the peak of the points and the time that they cover. The first and last step do not count, because they may have
// little data.
func (h *History) summarizeUsage(points []Point) (u Usage) {
	stepsWithData := map[int64]bool{}
	for _, p := range points {
		u.Peak = max(u.Peak, p.Value)
		stepsWithData[(p.Millis-1)/h.Step.Milliseconds()] = true // a point belongs to the step that ends with it
	}
	u.Covered = time.Duration(max(len(stepsWithData)-2, 0)) * h.Step
	return u
}
