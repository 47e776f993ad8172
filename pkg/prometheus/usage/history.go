// Package usage is the history from which requests are sized: for each container of a workload, what its busiest replica used. It has
// the record that a bundle stores, and the queries by which Prometheus computes that record. It does no I/O.
//
// The server groups pods by the stems of their names, so a workload's earlier pods count without kube-state-metrics, and a response grows
// with the workloads instead of their pods.
package usage

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// File is where a bundle has the record.
	File = prometheus.Folder + "/usage.json"
	// Folder is the path of the gap for a record that is incomplete.
	Folder = prometheus.Folder + "/usage"
)

// Percentile is the share of the time in which CPU usage is at most [Container.MilliCPUP99].
const Percentile = 0.99

// History is the usage of some workloads in a period of whole steps.
type History struct {
	// Server is who answered, without credentials.
	Server string    `json:"server"`
	From   time.Time `json:"from"`
	Until  time.Time `json:"until"`
	// StepSeconds is the length of each of the [Steps].
	StepSeconds int        `json:"stepSeconds"`
	Workloads   []Workload `json:"workloads"`
}

// Workload is the usage of a workload's present and earlier pods.
type Workload struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Unread says why the history is incomplete, if it is.
	Unread string `json:"unread,omitempty"`
	// Unscraped names a replica that had run for a few scrapes, and had no recent sample.
	Unscraped string `json:"unscraped,omitempty"`
	// Unconfirmed says why nothing may rest on this record, if that is so. Whoever reads the record checks that, so it is not stored.
	Unconfirmed string `json:"-"`
	// Ambiguous is set if the pods of another workload have the same stem and a container of the same name.
	Ambiguous  bool        `json:"ambiguous,omitempty"`
	Containers []Container `json:"containers"`
}

// Container is the usage of one container in the busiest replica of each moment.
type Container struct {
	Name        string `json:"name"`
	MilliCPUP99 *int32 `json:"milliCPUP99,omitempty"`
	MilliCPU    Steps  `json:"milliCPU,omitempty"`
	// MemoryMiB is the working set.
	MemoryMiB Steps `json:"memoryMiB,omitempty"`
	// AnonPeakMiB is the highest anonymous memory. It is read only if the working set came near the limit.
	AnonPeakMiB *int32 `json:"anonPeakMiB,omitempty"`
	// WholeRuns is set if the CPU usage of a CronJob was sampled throughout its runs.
	WholeRuns bool `json:"wholeRuns,omitempty"`
	// Throttled is the highest share of throttled CFS periods in a step. It is nil if that was not measured.
	Throttled *float64 `json:"throttled,omitempty"`
	// ThrottlingEpisode says whether that was an episode. It is nil without throttling, and in older records.
	ThrottlingEpisode *bool `json:"throttlingEpisode,omitempty"`
	OOMKilled         bool  `json:"oomKilled,omitempty"`
}

// Steps has the peak of each step of a history, or NoData.
type Steps []int32

// NoData marks a step without a sample.
const NoData = -1

// Measured returns the values of the steps that have data.
func (s Steps) Measured() []int32 {
	return slices.DeleteFunc(slices.Clone(s), func(value int32) bool { return value < 0 })
}

// percentile returns the [Percentile] of the steps' peaks, which is at least that of their samples. It is nil without data.
func (s Steps) percentile() *int32 {
	values := s.Measured()
	if len(values) == 0 {
		return nil
	}
	slices.Sort(values)
	return new(values[int(Percentile*float64(len(values)))])
}

// Subject identifies the workload.
func (w *Workload) Subject() workload.Subject {
	return workload.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
}

// Container returns the history of the named container, or nil.
func (w *Workload) Container(name string) *Container {
	if i := slices.IndexFunc(w.Containers, func(c Container) bool { return c.Name == name }); i >= 0 {
		return &w.Containers[i]
	}
	return nil
}

// Step is the length of a step.
func (h *History) Step() time.Duration { return time.Duration(h.StepSeconds) * time.Second }

func (h *History) stepCount() int { return int(h.Until.Sub(h.From) / h.Step()) }

// Read returns the history of a snapshot, limited to the duration since before until; zero values mean all that is stored. If the snapshot
// has only the history of single pods, Read derives the usage of the targets from that.
func Read(file func(string) ([]byte, error), since time.Duration, until time.Time, targets func() []Target) (*History, error) {
	data, err := file(File)
	if err != nil {
		if ofPods, incomplete := prometheus.ReadPeaks(file, since, until); ofPods != nil {
			return fromPods(ofPods, incomplete, targets()), nil
		}
		return nil, err
	}
	h := &History{}
	if err := json.Unmarshal(data, h); err != nil {
		return nil, fmt.Errorf("%s: %w", File, err)
	}
	if err := h.validate(); err != nil {
		return nil, fmt.Errorf("%s: %w", File, err)
	}
	if err := h.narrow(since, until); err != nil {
		return nil, err
	}
	return h, nil
}

func (h *History) validate() error {
	const maxStepSeconds = 31 * 24 * 3600
	if h.StepSeconds <= 0 || h.StepSeconds > maxStepSeconds || h.stepCount() <= 0 {
		return errors.New("it has no time range")
	}
	for _, w := range h.Workloads {
		for _, c := range w.Containers {
			for _, steps := range []Steps{c.MilliCPU, c.MemoryMiB} {
				if len(steps) > 0 && len(steps) != h.stepCount() {
					return fmt.Errorf("%s/%s has %d steps instead of %d", w.Namespace, w.Name, len(steps), h.stepCount())
				}
			}
		}
	}
	return nil
}

// narrow drops the steps outside a time range. The stored percentile is of the whole period, so that of the remaining peaks replaces it.
// Kills and throttling have no time, and remain.
func (h *History) narrow(since time.Duration, until time.Time) error {
	step := h.Step()
	first := 0
	end := h.stepCount()
	if !until.IsZero() && h.Until.Sub(until) >= step {
		end -= int(h.Until.Sub(until) / step)
	}
	if end <= 0 {
		return fmt.Errorf("the stored data begin at %s, after the requested time range", h.From.Format(time.RFC3339))
	}
	if since > 0 {
		first = max(0, end-int((since+step-1)/step))
	}
	if end-first == h.stepCount() {
		return nil
	}
	h.Until = h.From.Add(time.Duration(end) * step)
	h.From = h.From.Add(time.Duration(first) * step)
	for _, w := range h.Workloads {
		for i := range w.Containers {
			c := &w.Containers[i]
			for _, steps := range []*Steps{&c.MilliCPU, &c.MemoryMiB} {
				if len(*steps) > 0 {
					*steps = (*steps)[first:end]
				}
			}
			c.MilliCPUP99 = c.MilliCPU.percentile()
		}
	}
	return nil
}
