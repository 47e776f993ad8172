package report

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// ReviewReport is the kind of the report of top workloads --since.
const ReviewReport Kind = "ReviewReport"

// Review compares the requests of containers with their history.
type Review struct {
	// Action is what the review asks of its reader. Screen has everything that is shown by default, except for the table.
	Action Action         `json:"action"`
	Screen *screen.Screen `json:"-"`
	// Consequences are the sentences of the action that hold however its edits are applied.
	Consequences string `json:"-"`
	// From and Until bound the history. They are absent without one.
	From  metav1.Time `json:"from,omitzero"`
	Until metav1.Time `json:"until,omitzero"`
	// Rows has a row for each container and sidecar.
	Rows []ReviewRow `json:"rows"`
	// Fixes has the edits: one fix for each workload, or for all workloads of a release.
	Fixes []ReviewFix `json:"fixes"`
	// Saving is absent if the edits were not simulated.
	Saving *ReviewSaving `json:"saving,omitempty"`
	// Requests is absent if nothing changes.
	Requests *ReviewRequests `json:"requests,omitempty"`
	// LowerLimits is absent with --lower-limits, and if that flag would change nothing.
	LowerLimits *ReviewLowerLimits `json:"lowerLimits,omitempty"`
	// Cost and GrowthSince are as in [Top].
	Cost        *NodesCost  `json:"cost,omitempty"`
	GrowthSince metav1.Time `json:"growthSince,omitzero"`
	// Diff has the edits of all fixes, with --repo.
	Diff *Diff `json:"diff,omitempty"`
}

// ReviewRequests are the totals of the reviewed containers in all present pods, in millicores and bytes.
type ReviewRequests struct {
	CPU    ReviewTotal `json:"cpu"`
	Memory ReviewTotal `json:"memory"`
}

// ReviewTotal is a sum of requests, before and after the fixes.
type ReviewTotal struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
}

// ReviewLowerLimits is what --lower-limits would add to a review.
type ReviewLowerLimits struct {
	Containers  int   `json:"containers"`
	MemoryBytes int64 `json:"memoryBytes"`
	// Saves is what the forecast frees in addition. It is absent without a forecast.
	Saves *PlanSize `json:"saves,omitempty"`
}

// ReviewRow is one container of a workload. A workload that is gone has one row, without a container.
type ReviewRow struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Container string `json:"container"`
	Pods      int    `json:"pods"`
	// CPU is in millicores, and Memory in bytes.
	CPU    ReviewSize `json:"cpu"`
	Memory ReviewSize `json:"memory"`
	// OwnerCost is that of the whole workload, in one of its rows.
	OwnerCost
	// IsBrief marks the rows of the default table, and HasSiblings those whose workload has other containers.
	IsBrief     bool `json:"-"`
	HasSiblings bool `json:"-"`
	// IsPinned marks the row that a shortened table keeps, because the screen's next step is about it.
	IsPinned bool `json:"-"`
}

// IsChanged reports whether one of the container's requests changes.
func (row *ReviewRow) IsChanged() bool { return row.CPU.To != nil || row.Memory.To != nil }

// ReviewSize is one request of a container.
type ReviewSize struct {
	// Request and Limit are absent if the container has none.
	Request *int64 `json:"request,omitempty"`
	Limit   *int64 `json:"limit,omitempty"`
	// Used is the 99th percentile of CPU, or the peak of memory, in the busiest replica. It is absent if that was not measured.
	Used *int64 `json:"used,omitempty"`
	// Peak is the highest usage of CPU.
	Peak *int64 `json:"peak,omitempty"`
	// Supported is the request that the history supports. It is absent if the history gives no size.
	Supported *int64 `json:"supported,omitempty"`
	// To is the new request. Without it, Reason says why the request stays, and Summary has that in words.
	To      *int64 `json:"to,omitempty"`
	Reason  Reason `json:"reason,omitempty"`
	Summary string `json:"summary,omitempty"`
	// LimitTo is the new limit, which only --lower-limits sets.
	LimitTo *int64 `json:"limitTo,omitempty"`
	// LimitHit is OOMKilled, Throttled or NearLimit if the limit may have hidden the demand.
	LimitHit Reason `json:"limitHit,omitempty"`
	// CoveredSeconds is the time with data.
	CoveredSeconds int64 `json:"coveredSeconds"`
	// Remark is Reason or LimitHit in a word or two, if the default table names it.
	Remark string `json:"-"`
	// Peaks has the highest usage in each equal part of the history, or a negative number for a part without data. It is set with To.
	Peaks []int64 `json:"-"`
}

// ReviewFix changes the requests of some workloads.
type ReviewFix struct {
	Workloads []Subject `json:"workloads"`
	Remedy    Remedy    `json:"remedy"`
}
