// Package sizes decides which requests a container's history supports, and whether they may be changed. [Sizer.Offer] is the only way to
// get them, so the review of top workloads, plan and the alternatives of a Pending pod all offer the same.
//
// It changes no limit unless the question asks for that. A size passes five steps:
//
//  1. History gives a size, unless it is too short, incomplete or unconfirmed, or memory still grows (history.go).
//  2. The container's own settings and failures decide whether its request follows that size (container.go). A request that equals its
//     limit, or acts as one, has another rule (limit.go).
//  3. The workload's owner, HPA and LimitRanges may keep the request, and so does a list of those that was not read (workload.go).
//  4. The edits of all workloads share quotas and the room on nodes, and each rollout has to finish (checks.go).
//  5. Together, they must not free a node with local data, or with a pod that nothing recreates (offer.go).
package sizes

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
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
	// Fix makes the changes, with the steps that its rollout needs. It has no steps if nothing changes.
	Fix check.Remedy

	isSizedByRequests bool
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
	// Peak is the highest usage, or nil.
	Peak *resource.Quantity
	// Supported is the request that the history supports, even if the request stays. It is nil if the history gives no size. For memory
	// whose request is a limit, it is a lower size that is safe as a limit, or nil.
	Supported *resource.Quantity
	// To is the new request. If it is nil, Reason says why the request stays, and Detail may add a clause to that.
	To     *resource.Quantity
	Reason report.Reason
	Detail string
	// IsLimit is set if the request equals the limit, or acts as one.
	IsLimit bool
	// LimitHit is OOMKilled, Throttled or NearLimit if the limit may have hidden the demand, even if the request rises.
	LimitHit report.Reason
	// Grows is set if memory is still rising, whatever else keeps the request.
	Grows bool
	// Covered is the time with data.
	Covered time.Duration
}

// Sizes returns the container's CPU and memory sizes.
func (c *Container) Sizes() []*Size { return []*Size{&c.CPU, &c.Memory} }

// Lowers reports whether the request falls.
func (s *Size) Lowers() bool { return s.To != nil && s.Request != nil && s.To.Cmp(*s.Request) < 0 }

// Raises reports whether the request rises, or is set for the first time.
func (s *Size) Raises() bool { return s.To != nil && !s.Lowers() }

// NewLimit returns the new limit, or nil. A limit only moves together with a request that equals it.
func (s *Size) NewLimit() *resource.Quantity {
	if s.Limit == nil || s.Request == nil || s.Request.Cmp(*s.Limit) < 0 {
		return nil
	}
	return s.To
}

// LowersLimit reports whether a request falls that equals its limit, or acts as one.
func (s *Size) LowersLimit() bool { return s.IsLimit && s.To != nil }

// AwaitsLowerLimit reports whether only the choice to change no limit keeps the request.
func (s *Size) AwaitsLowerLimit() bool {
	isKeptAsLimit := s.Reason == RequestEqualsLimit || s.Reason == RequestActsAsLimit
	return isKeptAsLimit && s.Resource == corev1.ResourceMemory && s.Supported != nil
}

// HasBursts reports whether the peak of CPU is many times the request, once that has changed.
func (s *Size) HasBursts() bool {
	const (
		minFactor   = 5
		minMilliCPU = 250
	)
	request := amountOf(s.Resource, cmp.Or(s.To, s.Request))
	peak := amountOf(s.Resource, s.Peak)
	return s.Resource == corev1.ResourceCPU && s.Supported != nil && request > 0 && peak >= max(minFactor*request, request+minMilliCPU)
}

// Describe says why the request stays, or returns "" if it changes.
func (s *Size) Describe() string {
	if s.Detail == "" {
		return Describe(s.Reason)
	}
	return Describe(s.Reason) + ": " + s.Detail
}

// IsExceeded reports whether the usage was above the request. A missing request is not exceeded.
func (s *Size) IsExceeded() bool {
	return s.Used != nil && s.Request != nil && s.Used.Cmp(*s.Request) > 0
}

// keep withdraws the new request, if there is one.
func (s *Size) keep(reason report.Reason) {
	if s.To != nil {
		s.To = nil
		s.Reason = reason
	}
}

// applyTo sets the new request, and a limit that moves with it.
func (s *Size) applyTo(amounts *corev1.ResourceRequirements) {
	if s.To != nil {
		amounts.Requests = facts.MergeResourceLists(amounts.Requests, corev1.ResourceList{s.Resource: *s.To})
	}
	if limit := s.NewLimit(); limit != nil {
		amounts.Limits = facts.MergeResourceLists(amounts.Limits, corev1.ResourceList{s.Resource: *limit})
	}
}

// changes returns the new amounts of each container that has any.
func (w *Workload) changes() (out []change.Resources) {
	for i := range w.Containers {
		c := &w.Containers[i]
		changed := change.Resources{Container: c.Name, Init: c.Sidecar}
		for _, size := range c.Sizes() {
			size.applyTo(&changed.Own)
		}
		if len(changed.Own.Requests) > 0 {
			out = append(out, changed)
		}
	}
	return out
}

// IsChanged reports whether the workload has a fix.
func (w *Workload) IsChanged() bool { return len(w.Fix.Steps) > 0 }

// Resizing returns the step of the fix that sets the amounts, without those that only let its rollout finish.
func (w *Workload) Resizing() change.Steps {
	return slices.DeleteFunc(slices.Clone(w.Fix.Steps), func(step change.Step) bool { return step.Enables })
}

// Has reports whether any size of the workload matches.
func (w *Workload) Has(matches func(*Size) bool) bool { return slices.ContainsFunc(w.Sizes(), matches) }

// Manager returns what applies the workload, which must have been read.
func (w *Workload) Manager() facts.Manager { return facts.ManagerOf(w.Stored.Meta, w.anyPod()) }

func (w *Workload) anyPod() *corev1.Pod { return cmp.Or(w.Pods...) }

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
