package report

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ScanReport is the kind of a report with a Scan.
const ScanReport Kind = "ScanReport"

// Scan lists the problems of a cluster or a part of it, one row per cause and subject, worst first. The report has one finding for each row,
// in the same order.
type Scan struct {
	// Of is the scope of the scan, such as "all namespaces".
	Of    string    `json:"of"`
	Pods  ScanCount `json:"pods"`
	Nodes ScanCount `json:"nodes,omitzero"`
	Rows  []ScanRow `json:"rows"`
	// Period is set if the rows include the problems that a history shows.
	Period *ScanPeriod `json:"period,omitempty"`
	// KeptBy joins the entries of the rows to one for each object to edit, with the largest saving first.
	KeptBy []ScanBlocker `json:"keptBy,omitempty"`
	// Protected lists the selected workloads that keep nodes. They are no rows.
	Protected []ProtectedWorkload `json:"protected,omitempty"`
	// Next is the command that leads to the fix of the worst problem.
	Next string `json:"next,omitempty"`
	// Interrupted lists the workloads that a removal has harmed, such as a preemption. Only removals that repeat get a row.
	Interrupted []Subject `json:"interrupted,omitempty"`
	// NotJudged counts the unhealthy pods that were not analyzed, because there were too many distinct symptoms.
	NotJudged int `json:"notJudged,omitempty"`
	// Starting counts the pods without a row that are not ready yet.
	Starting int `json:"starting,omitempty"`
	// Manifests counts the pods and workloads of which only the spec was checked, because the input has nothing else of them.
	Manifests int `json:"manifests,omitempty"`
	// NotRead lists the files of the input that may hold more workloads.
	NotRead []UnreadFile `json:"notRead,omitempty"`
	// Filtered counts the rows that a filter left out.
	Filtered int `json:"filtered,omitempty"`
	// NotFound lists the names, the owner or the namespace that the scan was asked about, and that no object has.
	NotFound []string `json:"notFound,omitempty"`
	// Incomplete is true if a read failed that could have added a row. The report lists those reads.
	Incomplete bool `json:"incomplete,omitempty"`
	// Missing names the smallest permission or the flag with which more pods would be measured.
	Missing string `json:"missing,omitempty"`
	// NotChecked is set if the input is too partial for an all-clear.
	NotChecked *ScanGap `json:"notChecked,omitempty"`
	// Skipped are the checks that were left out although the input is whole. They change no exit status.
	Skipped []ScanGap `json:"skipped,omitempty"`
	// Down lists each workload of the rows' DownWorkloads once, with the first row that names it.
	Down []DownWorkload `json:"down,omitempty"`
	// Context is that of the kubeconfig with which the cluster was read, if the input has it.
	Context string `json:"context,omitempty"`
}

// ScanPeriod is the part of the requested time range for which the history has data.
type ScanPeriod struct {
	From  metav1.Time `json:"from"`
	Until metav1.Time `json:"until"`
	// IsOver is set if it ended so long ago that the scan leaves out the present.
	IsOver bool `json:"isOver,omitempty"`
	// Flags ask another command about the same period.
	Flags []string `json:"-"`
}

// DownWorkload is a workload that wants pods, was read in full, and has none Ready.
type DownWorkload struct {
	Subject Subject `json:"subject"`
	Owner   string  `json:"owner,omitempty"`
	// Wanted is the number of pods that it wants or, if its spec was not read, that it has.
	Wanted int `json:"wanted"`
	// Code and Cause are the code and the subject of the row that keeps its pods from being Ready.
	Code  Code    `json:"code"`
	Cause Subject `json:"cause"`
}

// ScanGap says what a scan could not check in its input, and what to give instead.
type ScanGap struct {
	What    string `json:"what"`
	Advice  string `json:"advice"`
	Command string `json:"command,omitempty"`
}

// ScanCount counts the scanned pods or nodes. Hurt counts those that a row affects.
type ScanCount struct {
	Total int `json:"total"`
	// AtLeast is true if the list was incomplete, so Total is a lower bound.
	AtLeast bool `json:"atLeast,omitempty"`
	Hurt    int  `json:"hurt"`
	// Uncreated is the part of Hurt that the API server rejected, and that Total therefore lacks.
	Uncreated int `json:"uncreated,omitempty"`
	// Measured counts those whose CPU and memory usage was checked, and not only their status.
	Measured int `json:"measured"`
	// SampledOnce counts the measured pods that were diagnosed from one sample, which cannot show memory growth.
	SampledOnce int `json:"sampledOnce,omitempty"`
	// UsageOnly counts further pods whose usage is from the Metrics API, which does not report throttling.
	UsageOnly int `json:"usageOnly,omitempty"`
	// NoCPULimit counts the pods without usage data that cannot be throttled.
	NoCPULimit int `json:"noCPULimit,omitempty"`
	// NotChecked counts the nodes without a known blocker whose scale-down depends on objects that the input lacks.
	NotChecked int `json:"notChecked,omitempty"`
}

// ScanRow is one cause. Its finding describes the least healthy pod, and its counts cover all affected ones.
type ScanRow struct {
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	// Subject is the object to fix: a workload, a bare pod, a PodDisruptionBudget, a node, a NodePool or a node group.
	Subject Subject `json:"subject"`
	// ExplainedBy is the TYPE/NAME to pass to explain if the problem shows on a node or pool other than the subject.
	ExplainedBy string `json:"explainedBy,omitempty"`
	// Owner is the subject's value of --owner-label, or its namespace.
	Owner string `json:"owner,omitempty"`
	// Owners are the other affected owners.
	Owners []string `json:"owners,omitempty"`
	// Pods and Nodes count the affected objects, and Down the unavailable pods among them.
	Pods  int `json:"pods"`
	Down  int `json:"down,omitempty"`
	Nodes int `json:"nodes,omitempty"`
	// Since and Last are the first and the last time at which the data show the problem.
	Since metav1.Time `json:"since,omitzero"`
	Last  metav1.Time `json:"last,omitzero"`
	// Phase is the first key of the rows' order.
	Phase Phase `json:"phase,omitempty"`
	// Episode is what the history of a Period shows of the problem, in all pods of the subject.
	Episode *Episode `json:"episode,omitempty"`
	// Restarts is the highest restart count among the containers that were examined, for a cause that ends a container.
	Restarts int `json:"restarts,omitempty"`
	// Over marks a problem that is resolved, and keeps no pod from serving. Such a row is an info, and ranks last.
	Over bool `json:"over,omitempty"`
	// Accepted marks a row whose code or objects --accept names, and that therefore passes --fail-on.
	Accepted bool `json:"accepted,omitempty"`
	// AcceptedBy has the values of --accept that the row needs in order to pass, one for each of its objects.
	AcceptedBy []string `json:"-"`
	// Ungated marks a row about scale-down that a filter by owner or workload shows. As in a scan of one namespace, it passes --fail-on.
	Ungated bool `json:"-"`
	// Fix is a short form of the fix; Answer has the command.
	Fix    string  `json:"fix,omitempty"`
	Answer *Answer `json:"answer"`
	// Workloads are the affected workloads, if there are several.
	Workloads []Subject `json:"workloads,omitempty"`
	// TopWorkloads are the top-level workloads of the pods, such as the CronJob of a Job.
	TopWorkloads []Subject `json:"-"`
	// KeptBy is set for a scale-down blocker. It has an entry for each object to edit.
	KeptBy []ScanBlocker `json:"keptBy,omitempty"`
	// Examples are a few of the pods or nodes, for explain.
	Examples []Metadata `json:"examples,omitempty"`
	// DownWorkloads are the workloads that this problem leaves without a Ready pod. They do not raise its severity.
	DownWorkloads []DownWorkload `json:"downWorkloads,omitempty"`
}

// ScanBlocker is a cause for which nodes of a NodePool or node group stay.
type ScanBlocker struct {
	Pool string `json:"pool"`
	PoolCause
	Accepted bool `json:"accepted,omitempty"`
	// Owner is the value of --owner-label, if the object has one.
	Owner string `json:"owner,omitempty"`
}
