// Package prometheus builds the PromQL queries for the history of pods, and parses the responses: terminations and their reasons,
// throttling, and memory usage. It does no I/O.
package prometheus

import (
	"cmp"
	"slices"
)

// OOMKilled is the reason of a container that the kernel killed for lack of memory.
const OOMKilled = "OOMKilled"

// Names of the series that are asked for, as kubelets and kube-state-metrics write them.
const (
	Periods          = "container_cpu_cfs_periods_total"
	ThrottledPeriods = "container_cpu_cfs_throttled_periods_total"
	CPUSeconds       = "container_cpu_usage_seconds_total"
	CPUQuota         = "container_spec_cpu_quota"
	CPUPeriod        = "container_spec_cpu_period"
	CPUWaiting       = "container_pressure_cpu_waiting_seconds_total"
	MemoryWaiting    = "container_pressure_memory_waiting_seconds_total"
	IOWaiting        = "container_pressure_io_waiting_seconds_total"
	Anon             = "container_memory_rss"
	Cache            = "container_memory_cache"
	WorkingSet       = "container_memory_working_set_bytes"
	Peak             = "container_memory_max_usage_bytes"
	MemoryLimit      = "container_spec_memory_limit_bytes"
	OOMEvents        = "container_oom_events_total"

	Restarts       = "kube_pod_container_status_restarts_total"
	LastReason     = "kube_pod_container_status_last_terminated_reason"
	LastExitCode   = "kube_pod_container_status_last_terminated_exitcode"
	LastFinished   = "kube_pod_container_status_last_terminated_timestamp"
	EndedReason    = "kube_pod_container_status_terminated_reason"
	ResourceLimits = "kube_pod_container_resource_limits"
	PodReason      = "kube_pod_status_reason"
	PodInfo        = "kube_pod_info"
	Created        = "kube_pod_created"
)

// Metric is a series that is asked for.
type Metric struct {
	Name string
	// Highest asks for the highest value of each step: a peak between two steps counts. Of others the last one is asked for.
	Highest bool
	// As is the metric that the result is merged into: kube-state-metrics has separate metrics for init containers.
	As string
}

// MetricsOf returns those of [Metrics] that are merged into one of the named ones. So whoever asks for a signal gets it for init containers
// and sidecars too.
func MetricsOf(names ...string) []Metric {
	return slices.DeleteFunc(Metrics(), func(m Metric) bool { return !slices.Contains(names, cmp.Or(m.As, m.Name)) })
}

// ReasonMetrics returns the metrics whose label reason shows an OOM kill. A container that is never restarted has no last termination.
func ReasonMetrics() []Metric { return MetricsOf(LastReason, EndedReason) }

// KillMetrics returns the metrics on which [History.Terminations] decides.
func KillMetrics() []Metric {
	return MetricsOf(Restarts, LastReason, LastExitCode, LastFinished, EndedReason, ResourceLimits, Created, OOMEvents, MemoryLimit, Anon, Cache, WorkingSet, Peak)
}

// PeerMetrics returns the metrics that show the memory usage, OOM kills and removals of the other pods of a workload.
func PeerMetrics() []Metric { return append(ReasonMetrics(), MetricsOf(Restarts, Anon, PodInfo)...) }

// Metrics returns all metrics that are queried for the history of a pod.
func Metrics() []Metric {
	return []Metric{
		{Name: Restarts},
		{Name: LastReason},
		{Name: LastExitCode},
		{Name: LastFinished},
		{Name: EndedReason},
		{Name: ResourceLimits},
		{Name: "kube_pod_init_container_status_restarts_total", As: Restarts},
		{Name: "kube_pod_init_container_status_last_terminated_reason", As: LastReason},
		{Name: "kube_pod_init_container_status_terminated_reason", As: EndedReason},
		{Name: "kube_pod_init_container_resource_limits", As: ResourceLimits},
		{Name: PodReason},
		{Name: "kube_pod_status_disruption_reason", As: PodReason},
		{Name: PodInfo},
		{Name: Created},
		{Name: "kube_pod_start_time", As: Created}, // some allowlists keep only this one
		{Name: Periods},
		{Name: ThrottledPeriods},
		{Name: CPUSeconds},
		{Name: CPUQuota},
		{Name: CPUPeriod},
		{Name: CPUWaiting},
		{Name: MemoryWaiting},
		{Name: IOWaiting},
		{Name: OOMEvents},
		{Name: MemoryLimit},
		{Name: Anon, Highest: true},
		{Name: Cache, Highest: true},
		{Name: WorkingSet, Highest: true},
		{Name: Peak, Highest: true},
	}
}
