package prometheus

import (
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// peaksFolder is where older bundles have the highest CPU rate and working set of each container in each step, in the form of Folder.
const peaksFolder = Folder + "/peaks"

// cpuRate names the CPU usage in cores, averaged over 5 minutes.
const cpuRate = "container_cpu_usage_seconds:rate5m"

// ReadPeaks is like [Read], but reads peaksFolder. It falls back to Folder if the bundle has only the history of pods.
func ReadPeaks(file func(string) ([]byte, error), since time.Duration, until time.Time) (*History, error) {
	h, err := Read(func(path string) ([]byte, error) { return file(peaksFolder + strings.TrimPrefix(path, Folder)) }, since, until)
	if h != nil {
		return h, err
	}
	if _, indexErr := file(IndexFile); indexErr == nil {
		return Read(file, since, until)
	}
	return nil, err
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

func (h *History) points(metric string, pods []types.NamespacedName, container string) (out []Point) {
	for _, pod := range pods {
		for _, t := range h.tracks[metric][key{pod, container}] {
			out = append(out, t.Points...)
		}
	}
	return out
}
