package report

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Run is a run of a container that was recorded while the command waited.
type Run struct {
	// Pod is the pod of the report, or another with the same container.
	Pod       string `json:"pod"`
	Container string `json:"container"`
	// Source is where the samples come from: "node", "exec", "kubelet" or "metrics".
	Source    string      `json:"source"`
	StartedAt metav1.Time `json:"startedAt,omitzero"`
	// Seconds is the time from the start to the end, or else to the last sample.
	Seconds float64 `json:"seconds"`
	// Reason and ExitCode are those of its termination. They are absent if it had not ended.
	Reason   string `json:"reason,omitempty"`
	ExitCode *int32 `json:"exitCode,omitempty"`
	// Failed is set if it ended without success.
	Failed bool `json:"failed,omitempty"`
	// Shape is how its memory developed. It is absent if the samples do not show that.
	Shape RunShape `json:"shape,omitempty"`
	// PeakBytes is its highest usage without page cache.
	PeakBytes  uint64 `json:"peakBytes"`
	LimitBytes uint64 `json:"limitBytes,omitempty"`
	// Throttled is the share of CFS periods that were throttled, if it had a CPU quota.
	Throttled *float64   `json:"throttled,omitempty"`
	Points    []RunPoint `json:"points"`
}

// RunShape is how the memory of a [Run] developed.
type RunShape string

// Shapes of a run.
const (
	// ShapeStartup rose from the start to an early end.
	ShapeStartup RunShape = "Startup"
	// ShapeSpike was flat, and then rose at once.
	ShapeSpike RunShape = "Spike"
	// ShapeGrowth rose at a steady rate after the start.
	ShapeGrowth RunShape = "SteadyGrowth"
	// ShapeLevel had stopped rising in its second half.
	ShapeLevel RunShape = "Level"
)

// RunPoint is the highest sample of a part of a [Run].
type RunPoint struct {
	// Seconds counts from the start.
	Seconds float64 `json:"seconds"`
	Bytes   uint64  `json:"bytes"`
	// CPUs is the average usage since the point before, and Throttled the share of CFS periods. They are absent where not measured.
	CPUs      *float64 `json:"cpus,omitempty"`
	Throttled *float64 `json:"throttled,omitempty"`
}

// RunOffer says that recording the next run would settle an answer's cause or fix.
type RunOffer struct {
	// Shows is what the run would show, such as "the command line".
	Shows   string `json:"shows"`
	Command string `json:"command"`
	// Decides is set if the run would choose between two fixes. The screen then offers it before the fix.
	Decides bool `json:"decides,omitempty"`
}

// FigureRun is the kind of the figure that draws a [Run].
const FigureRun FigureKind = "last run"

// RunLevels are the marks of that figure from low to high, and RunFailed is the mark of an end without success.
const (
	RunLevels = "▁▂▃▄▅▆▇█"
	RunFailed = "✕"
)
