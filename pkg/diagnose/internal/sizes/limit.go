package sizes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file sizes a request that equals its limit, or acts as one.

func (s *sizing) equalsLimit() bool {
	return s.Limit != nil && amountOf(s.Resource, s.Request) >= amountOf(s.Resource, s.Limit)
}

// whyRequestIsLimit returns why usage above the request would fail, or "".
func (s *sizing) whyRequestIsLimit() (_ report.Reason, detail string) {
	switch {
	case s.equalsLimit():
		return RequestEqualsLimit, ""
	case s.workload.isSizedByRequests:
		return RequestActsAsLimit, "the platform gives a pod only what it requests"
	case s.isPassedToProgram("requests"):
		return RequestActsAsLimit, "the program reads it from the downward API"
	}
	return "", ""
}

// effectiveLimit returns the amount that the container cannot exceed, or nil.
func (s *sizing) effectiveLimit() *resource.Quantity {
	if s.workload.isSizedByRequests && s.Request != nil {
		return s.Request
	}
	return s.Limit
}

// isSizedByRequests reports whether the platform gives a workload's pods no more than they request.
func (sizer *Sizer) isSizedByRequests(w *Workload) bool {
	isCapped := func(pod *corev1.Pod) bool {
		node, _ := sizer.snap.NodeNamed(pod.Spec.NodeName) // a pod shows Fargate without its node too
		return fix.SizedByRequests(facts.NewPodWithoutCgroups(&facts.Node{Snap: sizer.snap, Object: node}, pod))
	}
	pods := sizer.pods[subjectOf(w.Object)]
	if len(pods) == 0 && w.Stored != nil && w.Stored.Spec != nil {
		pods = []*corev1.Pod{{ObjectMeta: w.Stored.Template.ObjectMeta, Spec: *w.Stored.Spec}}
	}
	return slices.ContainsFunc(pods, isCapped)
}

// newLimit returns the new size of a request that is a limit, or else kept. The owner may copy the supported size into the limit, so that
// needs the checks of an edit too.
func (s *sizing) newLimit(kept report.Reason) (*resource.Quantity, report.Reason) {
	if s.Resource == corev1.ResourceCPU {
		if lower, reason := s.lowerTo(amountOf(s.Resource, s.Supported)); reason != InUse {
			s.Supported = lower
		}
		return nil, kept
	}
	lower, reason := s.lowerTo(limitFor(amountOf(s.Resource, s.Peak)))
	s.Supported = nil
	if reason == InUse {
		return nil, kept
	}
	if why := cmp.Or(s.whyLimitStays(), Describe(reason)); why != "" {
		s.Detail = why
		return nil, kept
	}
	s.Supported = lower
	if !s.lowersLimits {
		return nil, kept
	}
	s.Detail = ""
	return lower, ""
}

// whyLimitStays returns why the peak so far is no measure for the container's memory limit, or "".
func (s *sizing) whyLimitStays() string {
	entry, _ := s.program().TableEntry()
	switch {
	case s.period < week || s.Covered < mostOf(week):
		return "a lower limit needs 7 d of history"
	case s.workload.Kind == workload.CronJob.Kind:
		return "a rare run of a CronJob can need far more"
	case s.workload.hasVolumeInMemory():
		return "an emptyDir in memory counts toward it"
	case entry.Keeps.AreData() || program.FilesOf(s.container.Image).AreData():
		return "a database needs page cache"
	case s.isPassedToProgram("requests") || s.sizesItselfByLimit():
		return "the program sizes itself by it"
	}
	return ""
}

func (w *Workload) hasVolumeInMemory() bool {
	isInMemory := func(volume corev1.Volume) bool {
		return volume.EmptyDir != nil && volume.EmptyDir.Medium == corev1.StorageMediumMemory
	}
	inTemplate := w.Stored != nil && w.Stored.Spec != nil && slices.ContainsFunc(w.Stored.Spec.Volumes, isInMemory)
	return inTemplate || slices.ContainsFunc(w.Pods, func(pod *corev1.Pod) bool { return slices.ContainsFunc(pod.Spec.Volumes, isInMemory) })
}
