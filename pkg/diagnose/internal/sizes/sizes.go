// Package sizes decides which requests a container's history supports, and whether they may be changed. The review of top workloads, plan
// and the alternatives of a Pending pod all ask it.
//
// It never changes a limit, so no size can cause an OOM kill at the limit, or throttling. A size passes three steps:
//
//  1. History gives a size, unless it is too short or incomplete, or memory still grows (history.go).
//  2. The container's own settings and failures decide whether its request follows that size (container.go).
//  3. The workload's owner, HPA and LimitRanges may keep the request (workload.go).
package sizes

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Workload has the sizes of a workload's containers.
type Workload struct {
	change.Object
	// Stored is nil if the workload was not read.
	Stored *facts.Workload
	// Pods are those that have not ended.
	Pods []*corev1.Pod
	// HPA scales the workload. It may be nil.
	HPA *facts.HPA
	// Containers are the containers and sidecars, those that only its pods have included.
	Containers []Container
}

// Container has the sizes of one container.
type Container struct {
	Name        string
	Sidecar     bool
	CPU, Memory Size
	// History is nil without one.
	History *usage.Container
}

// Size is the decision on one request.
type Size struct {
	Resource corev1.ResourceName
	// Request and Limit are those of a new pod today, or nil.
	Request, Limit *resource.Quantity
	// Used is the 99th percentile of CPU, or the peak of memory. It is nil if that was not measured.
	Used *resource.Quantity
	// Supported is the request that the history supports, even if the request stays. It is nil if the history gives no size, or no
	// safe one for a request that equals its limit.
	Supported *resource.Quantity
	// To is the new request. If it is nil, Reason says why the request stays.
	To     *resource.Quantity
	Reason report.Reason
	// LimitHit is OOMKilled or Throttled if the limit hid the demand, even if the request rises.
	LimitHit report.Reason
	// Covered is the time with data.
	Covered time.Duration
}

// Sizes returns the container's CPU and memory sizes.
func (c *Container) Sizes() []*Size { return []*Size{&c.CPU, &c.Memory} }

// Lowers reports whether the request falls.
func (s *Size) Lowers() bool { return s.To != nil && s.Request != nil && s.To.Cmp(*s.Request) < 0 }

// Raises reports whether the request rises, or is set for the first time.
func (s *Size) Raises() bool { return s.To != nil && !s.Lowers() }

// IsExceeded reports whether the usage was above the request. A missing request is not exceeded.
func (s *Size) IsExceeded() bool {
	return s.Used != nil && s.Request != nil && s.Used.Cmp(*s.Request) > 0
}

// Keep withdraws the new request, if there is one.
func (s *Size) Keep(reason report.Reason) {
	if s.To != nil {
		s.To = nil
		s.Reason = reason
	}
}

// Changes returns the new requests of each container that has any.
func (w *Workload) Changes() (out []change.Resources) {
	for i := range w.Containers {
		c := &w.Containers[i]
		requests := corev1.ResourceList{}
		for _, size := range c.Sizes() {
			if size.To != nil {
				requests[size.Resource] = *size.To
			}
		}
		if len(requests) > 0 {
			out = append(out, change.Resources{Container: c.Name, Init: c.Sidecar, Own: corev1.ResourceRequirements{Requests: requests}})
		}
	}
	return out
}

// Sizes returns the CPU and then the memory sizes of all containers.
func (w *Workload) Sizes() []*Size {
	return append(w.SizesOf(corev1.ResourceCPU), w.SizesOf(corev1.ResourceMemory)...)
}

// SizesOf returns the sizes of one resource in all containers.
func (w *Workload) SizesOf(name corev1.ResourceName) (out []*Size) {
	for i := range w.Containers {
		out = append(out, w.Containers[i].sizeOf(name))
	}
	return out
}

func (c *Container) sizeOf(name corev1.ResourceName) *Size {
	if name == corev1.ResourceCPU {
		return &c.CPU
	}
	return &c.Memory
}
