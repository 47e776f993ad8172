package sizes

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A smaller change is not worth a rollout.
const (
	minChangeShare  = 0.2
	minCPUChange    = 50
	minMemoryChange = 64
)

// sizing decides one request of one container.
type sizing struct {
	*Sizer
	Size
	workload  *Workload
	record    *usage.Workload
	container facts.Container
	history   *usage.Container
	// lowersLimits allows a lower size for memory whose request is a limit.
	lowersLimits bool
	// profile is nil until a setting is needed.
	profile *profile.Profile
}

// decide returns the size, before the checks of the whole workload.
func (s *sizing) decide() Size {
	s.Request = positive(s.container.Resources.Requests, s.Resource)
	s.Limit = positive(s.container.Resources.Limits, s.Resource)
	if s.record != nil && s.record.Unconfirmed != "" {
		s.history = nil // it may be that of other pods
	}
	limitReason, limitDetail := s.whyRequestIsLimit()
	s.IsLimit = limitReason != ""
	s.LimitHit = s.limitHit()
	s.Reason = s.measure()
	if s.Reason == "" && s.IsLimit {
		s.Detail = limitDetail
		s.To, s.Reason = s.newLimit(limitReason)
	} else if s.Reason == "" {
		s.To, s.Reason = s.newRequest()
	}
	growsToLimit := s.Grows && s.LimitHit == NearLimit
	if s.To == nil && s.LimitHit != "" && !LacksHistory(s.Reason) && !growsToLimit {
		s.Reason = s.LimitHit
		s.Detail = ""
	}
	return s.Size
}

func positive(list corev1.ResourceList, name corev1.ResourceName) *resource.Quantity {
	if q := list[name]; q.Sign() > 0 {
		return &q
	}
	return nil
}

// measure sets the usage and the size that it supports, or returns why there is none.
func (s *sizing) measure() report.Reason {
	if s.History == nil {
		return NeedsHistory
	}
	steps := stepsOf(s.history, s.Resource)
	isScheduled := s.workload.Kind == workload.CronJob.Kind
	s.Covered = min(time.Duration(stepsCovered(steps, isScheduled))*s.History.Step(), s.period)
	used, measured := usedBy(s.history, s.Resource)
	if measured {
		peak, _ := peakOf(s.history, s.Resource)
		s.Used = quantityOf(s.Resource, used)
		s.Peak = quantityOf(s.Resource, peak)
	}
	switch {
	case s.record != nil && s.record.Unread != "":
		return IncompleteHistory
	case s.record != nil && s.record.Unconfirmed != "":
		s.Detail = s.record.Unconfirmed
		return Unconfirmed
	case !measured:
		return NotMeasured
	case s.record.Ambiguous:
		return AmbiguousPods
	case s.Covered < s.Needed:
		return ShortHistory
	}
	if s.Resource == corev1.ResourceMemory {
		_, s.Grows = s.History.Growth(s.history)
	}
	if s.Grows {
		return Growing
	}
	s.Supported = quantityOf(s.Resource, roundUp(s.Resource, supportedBy(s.Resource, used)))
	return ""
}

// limitHit returns OOMKilled, Throttled or NearLimit if that happened in the history, or to a present pod.
func (s *sizing) limitHit() report.Reason {
	if s.Resource == corev1.ResourceCPU {
		if hadEpisode, _ := s.history.HadEpisode(); hadEpisode {
			return Throttled
		}
		return ""
	}
	wasKilled := func(pod *corev1.Pod) bool {
		status := facts.StatusOf(slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses), s.container.Name)
		return status != nil && (isOOMKill(status.State) || isOOMKill(status.LastTerminationState))
	}
	if (s.history != nil && s.history.OOMKilled) || slices.ContainsFunc(s.pods[subjectOf(s.workload.Object)], wasKilled) {
		return OOMKilled
	}
	if limit := s.effectiveLimit(); limit != nil && s.history.NearLimit(limit.AsApproximateFloat64()) {
		return NearLimit
	}
	return ""
}

func isOOMKill(state corev1.ContainerState) bool {
	return state.Terminated != nil && state.Terminated.Reason == facts.ReasonOOMKilled
}

// newRequest returns the request that follows the supported size, or why the request stays. A request rises only if usage exceeded it.
func (s *sizing) newRequest() (*resource.Quantity, report.Reason) {
	request := amountOf(s.Resource, s.Request)
	size := amountOf(s.Resource, s.Supported)
	if isTooLow := s.Request == nil || amountOf(s.Resource, s.Used) > request; !isTooLow {
		return s.lowerTo(size)
	}
	if _, isScaled := s.utilizationTarget(); isScaled {
		return nil, HPAWouldScale
	}
	floor, _ := s.settingFloor()
	return s.raiseTo(roundUp(s.Resource, max(size, floor)))
}

// lowerTo returns a lower request, down to what the program's settings, the HPA and the LimitRanges allow.
func (s *sizing) lowerTo(size float64) (*resource.Quantity, report.Reason) {
	if !s.isWorthLowering(size) {
		return nil, InUse
	}
	ofSettings, unknown := s.settingFloor()
	if reason := s.whyNotLower(unknown); reason != "" {
		return nil, reason
	}
	floors := []struct {
		amount float64
		reason report.Reason
	}{{ofSettings, MemorySetting}, {s.hpaFloor(), HPAWouldScale}, {s.limitRangeFloor(), LimitRange}}
	for _, floor := range floors {
		size = roundUp(s.Resource, max(size, floor.amount))
		if !s.isWorthLowering(size) {
			return nil, floor.reason
		}
	}
	return quantityOf(s.Resource, size), ""
}

// hpaFloor returns the request with which the peak stays below the target of the workload's HPA, so that it adds no replica.
func (s *sizing) hpaFloor() float64 {
	target, isScaled := s.utilizationTarget()
	if !isScaled {
		return 0
	}
	peak, _ := peakOf(s.history, s.Resource)
	return peak / target
}

func (s *sizing) limitRangeFloor() float64 {
	limit := s.Limit
	if s.equalsLimit() { // the ratio stays 1
		limit = nil
	}
	least := policy.MinRequest(s.Resource, limit, s.limitRanges[s.workload.Namespace])
	if s.Resource == corev1.ResourceCPU {
		return 1000 * least
	}
	return least / (1 << 20)
}

// raiseTo returns a higher request, up to one step below the limit. Reaching the limit could change the QoS class, and would keep later
// reviews from lowering the request.
func (s *sizing) raiseTo(size float64) (*resource.Quantity, report.Reason) {
	if s.Limit != nil {
		size = min(size, stepBelow(s.Resource, amountOf(s.Resource, s.Limit)))
	}
	if size <= amountOf(s.Resource, s.Request) || (s.Request != nil && !s.isWorthChanging(size)) {
		return nil, InUse
	}
	return quantityOf(s.Resource, size), ""
}

// whyNotLower returns why the history may understate the demand, or "". isSettingUnknown is that of settingFloor.
func (s *sizing) whyNotLower(isSettingUnknown bool) report.Reason {
	const nearLimit = 0.5
	peak, _ := peakOf(s.history, s.Resource)
	cameNearLimit := s.Limit != nil && peak > nearLimit*amountOf(s.Resource, s.Limit)
	_, isThrottlingKnown := s.history.HadEpisode()
	mayBeThrottled := !isThrottlingKnown && (cameNearLimit || s.history.Throttled != nil)
	switch {
	case s.LimitHit != "":
		return s.LimitHit
	case s.Resource == corev1.ResourceCPU && mayBeThrottled:
		return ThrottlingUnknown
	case s.Resource == corev1.ResourceCPU && s.workload.Kind == workload.CronJob.Kind && !s.history.WholeRuns:
		return RunsNotSampled
	case isSettingUnknown:
		return SettingUnread
	case s.workload.Kind != workload.CronJob.Kind && slices.ContainsFunc(s.workload.Pods, runsUnready):
		return NotReady
	}
	return ""
}

func runsUnready(pod *corev1.Pod) bool {
	isUnready := func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionFalse
	}
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, isUnready)
}

// utilizationTarget returns the share of the request above which the workload's HPA adds replicas, and whether there is one.
func (s *sizing) utilizationTarget() (float64, bool) {
	if s.workload.HPA == nil {
		return 1, false
	}
	return s.workload.HPA.TargetUtilization(s.container.Name, s.Resource)
}

func (s *sizing) isWorthLowering(size float64) bool {
	return size < amountOf(s.Resource, s.Request) && s.isWorthChanging(size)
}

func (s *sizing) isWorthChanging(size float64) bool {
	minChange := float64(minCPUChange)
	if s.Resource == corev1.ResourceMemory {
		minChange = minMemoryChange
	}
	request := amountOf(s.Resource, s.Request)
	return math.Abs(size-request) >= max(minChange, minChangeShare*request)
}
