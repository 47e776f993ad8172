package report

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// VerifyReport is the kind of a report that says whether a fix worked.
const VerifyReport Kind = "VerifyReport"

// The states of its answer.
const (
	StateFixed    = "fixed"
	StateFailing  = "failing"
	StateWorse    = "worse"
	StateTooEarly = "too-early"
)

// Verification is what a watch measured after a fix.
type Verification struct {
	// Kind is that of the subject, such as Deployment.
	Kind      string      `json:"kind"`
	StartedAt metav1.Time `json:"startedAt,omitzero"`
	// RolledOutAt is when the rollout was first seen to be complete.
	RolledOutAt metav1.Time `json:"rolledOutAt,omitzero"`
	Interrupted bool        `json:"interrupted,omitempty"`
	// WatchedSeconds is the time without a failure since then, and HistorySeconds what Prometheus adds before it.
	WatchedSeconds int64 `json:"watchedSeconds"`
	HistorySeconds int64 `json:"historySeconds,omitempty"`
	// NeededSeconds is how much of both the state fixed takes. RemainingSeconds is 0 where waiting would not help, or is not needed.
	NeededSeconds    int64 `json:"neededSeconds"`
	RemainingSeconds int64 `json:"remainingSeconds"`
	// FailedAfterSeconds is how long a container ran until it failed, before the fix.
	FailedAfterSeconds *int64 `json:"failedAfterSeconds,omitempty"`
	// Changes are the fields in which the template differs from the one that it replaced. Unchanged is true if it is one that has
	// failed, or if no field that was read differs. Neither is set if no earlier template is known.
	Changes   []TemplateChange `json:"changes,omitempty"`
	Unchanged bool             `json:"unchanged,omitempty"`
	// Containers are those of the latest revision, each over all of its pods.
	Containers []WatchedContainer `json:"containers,omitempty"`
	// Target is the value of --target for a pod or a workload.
	Target string `json:"target,omitempty"`
	// Nodes is set for a NodePool, a node group or a node.
	Nodes *WatchedNodes `json:"nodes,omitempty"`
	// Undo is set for the state worse.
	Undo *Undo `json:"undo,omitempty"`
}

// WatchedNodes is what a watch saw of a pool, or of a node and its pool.
type WatchedNodes struct {
	// Target is the value of --target.
	Target string `json:"target,omitempty"`
	// Before is the pool's size at the start of the watch. Both sizes are absent for a node whose pool is not known.
	Before *PlanSize `json:"before,omitempty"`
	Now    *PlanSize `json:"now,omitempty"`
	// Left counts the nodes that left during the watch, or within the hour of the events.
	Left int `json:"left"`
	// ReadyPods counts the pods that moved and are Ready. WaitingPods are the others, as namespace/name.
	ReadyPods   int      `json:"readyPods"`
	WaitingPods []string `json:"waitingPods,omitempty"`
}

// TemplateChange is a changed field of a pod template.
type TemplateChange struct {
	Container string `json:"container,omitempty"`
	Field     string `json:"field"`
	// Old and New are given for requests, limits and images.
	Old string `json:"old,omitempty"`
	New string `json:"new,omitempty"`
}

// WatchedContainer is one container in all watched pods. What was not measured is nil.
type WatchedContainer struct {
	Name string `json:"name"`
	Init bool   `json:"init,omitempty"`
	// Source is where the samples come from: cgroup, kubelet or metrics.
	Source   string `json:"source,omitempty"`
	Samples  int    `json:"samples"`
	Restarts int32  `json:"restarts"`
	// PeakBytes is the highest memory usage, without page cache as far as the source shows it.
	PeakBytes  *uint64 `json:"peakBytes,omitempty"`
	LimitBytes uint64  `json:"limitBytes,omitempty"`
	// Growth is flat, rising or steady. GrowthPerMinute is in bytes.
	Growth          string `json:"growth,omitempty"`
	GrowthPerMinute uint64 `json:"growthPerMinute,omitempty"`
	// PeakCPU is the highest average between two samples, in CPUs.
	PeakCPU *float64 `json:"peakCPU,omitempty"`
	// Throttled is the share of CFS periods in the second half of the watch.
	Throttled *float64 `json:"throttled,omitempty"`
}
