package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// margins say how far a request is lowered. minRatio and headroom are multiples of the usage of the busiest replica.
type margins struct {
	minRatio float64 // a request below this multiple is not lowered
	headroom float64 // the new request
	minShare float64 // the smallest share of the old request that remains
}

var (
	// One sample does not show the peaks. A pod that exceeds its CPU request only slows down, so memory is not lowered by one.
	marginsForSample = margins{minRatio: 4, headroom: 2, minShare: 0.25}
	marginsForPeak   = margins{minRatio: 2, headroom: 1.25}
)

// warmedUp is the age at which a container's usage becomes representative.
const warmedUp = 10 * time.Minute

// Why a request stays.
const (
	staysKind       report.Reason = "UnsupportedKind"
	staysUnread     report.Reason = "WorkloadNotRead"
	staysOperator   report.Reason = "OwnedByOperator"
	staysAddon      report.Reason = "ProviderAddon"
	staysNoRollout  report.Reason = "NoRollout"
	staysPodLevel   report.Reason = "PodLevelResources"
	staysVPA        report.Reason = "SizedByVPA"
	staysProtected  report.Reason = "Protected"
	staysUnready    report.Reason = "NotReady"
	staysKilled     report.Reason = "OOMKilled"
	staysYoung      report.Reason = "JustStarted"
	staysUnmeasured report.Reason = "NotMeasured"
	staysNoRequest  report.Reason = "NotInTemplate"
	staysAtLimit    report.Reason = "RequestEqualsLimit"
	staysUsed       report.Reason = "InUse"
	staysNoHistory  report.Reason = "NeedsHistory"
	staysHPA        report.Reason = "HPAWouldScale"
	staysLimitRange report.Reason = "LimitRange"
	staysNoSaving   report.Reason = "NoSaving"
	staysHeadroom   report.Reason = "Placeholder"
)

var stayTexts = map[report.Reason]string{
	staysKind: "unsupported workload kind", staysUnread: "its template was not read", staysOperator: "an operator owns it",
	staysAddon: "the provider reconciles it", staysNoRollout: "paused or manual rollout", staysPodLevel: "it has pod-level resources", staysVPA: "a VPA sets its requests",
	staysProtected: "protected from eviction", staysUnready: "a replica is not ready", staysKilled: "a replica was OOMKilled",
	staysYoung: "a replica has just started", staysUnmeasured: "a replica was not measured", staysNoRequest: "pods differ from template",
	staysAtLimit: "request equals limit", staysUsed: "usage too high to lower", staysNoHistory: "memory needs --since=24h",
	staysHPA: "HPA would add replicas", staysLimitRange: "a LimitRange forbids less", staysNoSaving: "lowering frees no node",
	staysHeadroom: "it reserves headroom",
}

// rightsizing is the decision on a workload's requests: the fix that lowers them, or why they stay unchanged.
type rightsizing struct {
	*demand
	fix      *candidateFix // nil: nothing
	requests []report.PlanRequest
	// fromHistory is set if every lowered request is based on at least a day of history. covered is the shortest such history.
	fromHistory bool
	covered     time.Duration
	// keptBecause has, for each resource, the reason why none of its requests is lowered.
	keptBecause [len(sizedResources)]report.Reason
	// freedCost is the cost of the node capacity that the fix frees.
	freedCost float64
}

// podSpecUnchangedIn reports whether the workload's pod spec is still unchanged by earlier plan steps in the simulated cluster.
func (r *rightsizing) podSpecUnchangedIn(cluster *editedCluster) bool {
	return !slices.Contains(cluster.Rolled, r.object)
}

// findOversized finds the workloads on the searched nodes that request more than they use, and stores in s the fixes that lower their
// requests.
func (s *search) findOversized() {
	if !s.usageRead {
		s.usage = readUsage(s.cluster, s.Options)
		s.usageRead = true
		s.hpas, s.hpasErr = facts.ReadHPAs(s.cluster.Snap)
	}
	s.demands = s.usage.demands(s.searchedNodes())
	s.oversized = nil
	s.sizings = map[change.Object]*rightsizing{}
	s.oversizedOn = map[string][]*rightsizing{}
	for _, d := range s.demands.all {
		if d.idleNodes <= 0 {
			break // the workloads are sorted by their unused requests, so the rest have none either
		}
		sizing := s.rightsize(d)
		s.sizings[d.object] = sizing
		if sizing.fix != nil {
			s.oversized = append(s.oversized, sizing)
		}
	}
	slices.SortStableFunc(s.oversized, func(left, right *rightsizing) int { return cmp.Compare(right.freedCost, left.freedCost) })
	for _, sizing := range s.oversized {
		for _, n := range sizing.nodes {
			s.oversizedOn[n.Name()] = append(s.oversizedOn[n.Name()], sizing)
		}
	}
}

// searchedNodes returns the nodes of the NodePools and node groups that the search covers.
func (s *search) searchedNodes() []*disruption.Node {
	cluster := &s.baseline.cluster
	inGroups := map[string]bool{}
	for _, g := range cluster.Known.Groups {
		for _, name := range g.Nodes {
			inGroups[name] = s.includesPool(g.Name)
		}
	}
	return slices.DeleteFunc(slices.Clone(cluster.Cluster.Nodes), func(n *disruption.Node) bool {
		pool, _ := n.NodePool()
		if n.Node == nil {
			return true
		}
		inPool := n.Managed() && s.includesPool(pool)
		return !inGroups[n.Node.Name] && !inPool
	})
}

// rightsize returns the fix that lowers a workload's CPU and memory requests toward its usage, or the reasons why they stay unchanged.
func (s *search) rightsize(workloadDemand *demand) *rightsizing {
	result := &rightsizing{demand: workloadDemand, fromHistory: true, covered: math.MaxInt64}
	name := workloadDemand.object.String()
	stored := s.workloads[name]
	pods := s.podsOf[name]
	why := reasonNotToResize(workloadDemand.object, stored, pods)
	if why == "" && scaledown.IsAddon(s.cluster, workloadDemand.object) {
		why = staysAddon
	}
	if why == "" && slices.ContainsFunc(pods, scaledown.IsPlaceholder) {
		why = staysHeadroom
	}
	if why != "" {
		result.keptBecause = [...]report.Reason{why, why}
		return result
	}
	resized := &corev1.Pod{Spec: *pods[0].Spec.DeepCopy()}
	steps, freed := s.lowerTemplateRequests(result, stored.Template.Spec.Containers, pods, resized)
	remedy := check.Remedy{Steps: steps}
	if len(remedy.Steps) == 0 {
		return result
	}
	if !s.hpaKeepsReplicas(workloadDemand, pods, resized, &remedy) {
		result.keptBecause = [...]report.Reason{staysHPA, staysHPA}
		return result
	}
	for i := range sizedResources {
		if freed[i] > 0 {
			result.keptBecause[i] = ""
		}
	}
	for _, n := range workloadDemand.nodes {
		result.freedCost += s.nodeCost(n) * largestShare(freed, amountsOf(n.Node.Status.Allocatable))
	}
	risk := report.LowerRequests
	if stored.RolloutCausesDowntime() {
		risk = report.Downtime
		remedy.Warn(report.CautionAvailability, name+" is down while it restarts.")
	}
	remedy = scaledown.RedirectToSource(s.cluster, remedy)
	result.fix = &candidateFix{key: editsKey(remedy.Steps.Edits()), target: name, action: "lower requests", sizing: result,
		removes: scaledown.Cause{Object: name}, forNeed: true, risk: risk, cautions: remedy.Cautions, steps: func(*editedCluster) change.Steps { return remedy.Steps }}
	return result
}

// lowerTemplateRequests returns the steps that lower the requests of a workload's containers, and the amounts that this frees per pod. It
// writes the new requests to the pod resized. In result, it records each lowered request, and why the largest unchanged one stays.
func (s *search) lowerTemplateRequests(result *rightsizing, containers []corev1.Container, pods []*corev1.Pod, resized *corev1.Pod) (steps change.Steps, freed amounts) {
	var largestKept amounts
	for _, c := range containers {
		requests := corev1.ResourceList{}
		for i, resourceName := range sizedResources {
			from := c.Resources.Requests[resourceName]
			pastPeak := result.peaks[peakKey{c.Name, resourceName}]
			to, used, why := s.lowerRequest(result.demand, pods, &c, resourceName)
			if why != "" {
				if requested := from.AsApproximateFloat64(); requested > largestKept[i] || result.keptBecause[i] == "" {
					result.keptBecause[i] = why
					largestKept[i] = requested
				}
				continue
			}
			requests[resourceName] = to
			freed[i] = freed[i] + from.AsApproximateFloat64() - to.AsApproximateFloat64()
			containerNamed(resized, c.Name).Resources.Requests[resourceName] = to
			result.fromHistory = result.fromHistory && pastPeak.coversDay
			result.covered = min(result.covered, pastPeak.Covered)
			result.requests = append(result.requests, report.PlanRequest{Workload: result.object.String(), Container: c.Name, Resource: string(resourceName),
				From: from.String(), To: to.String(), Used: used.String(), Basis: s.usage.describeBasis(pastPeak)})
		}
		if len(requests) > 0 {
			steps = steps.Then(change.SetResources(result.object, change.Resources{Container: c.Name, Own: corev1.ResourceRequirements{Requests: requests}}))
		}
	}
	return steps, freed
}

// reasonNotToResize returns why none of a workload's requests may be lowered, or "" if they may.
func reasonNotToResize(object change.Object, stored *facts.Workload, pods []*corev1.Pod) report.Reason {
	switch {
	case object.Kind != workload.Deployment.Kind && object.Kind != workload.StatefulSet.Kind:
		return staysKind
	case stored == nil || len(stored.Template.Spec.Containers) == 0 || len(pods) == 0:
		return staysUnread
	case facts.CustomResourceOwner(stored.Meta) != nil:
		return staysOperator
	case !stored.ReplacesAllPods():
		return staysNoRollout
	case stored.Template.Spec.Resources != nil:
		return staysPodLevel
	}
	for _, pod := range pods {
		switch {
		case pod.Annotations["vpaUpdates"] != "":
			return staysVPA
		case pod.Annotations[karpenter.DoNotDisruptAnnotation] != "" || pod.Annotations[autoscaler.SafeToEvict] == "false":
			return staysProtected
		case slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
			return c.LastTerminationState.Terminated != nil && c.LastTerminationState.Terminated.Reason == "OOMKilled"
		}):
			return staysKilled
		case !scaledown.HasReadyStatus(pod, corev1.ConditionTrue):
			return staysUnready
		}
	}
	return ""
}

// lowerRequest returns a container's lowered request and the highest usage of any replica, or why the request must stay. A request that
// equals its limit stays, because it may make the pod Guaranteed.
func (s *search) lowerRequest(workloadDemand *demand, pods []*corev1.Pod, c *corev1.Container, resourceName corev1.ResourceName) (to, used resource.Quantity, keptBecause report.Reason) {
	request := c.Resources.Requests[resourceName]
	pastPeak := workloadDemand.peaks[peakKey{c.Name, resourceName}]
	limit, limited := c.Resources.Limits[resourceName]
	switch {
	case limited && (request.Sign() <= 0 || request.Cmp(limit) >= 0): // an absent request defaults to the limit
		return to, used, staysAtLimit
	case request.Sign() <= 0 || anyPodRequestsOtherAmount(pods, c.Name, resourceName, request):
		return to, used, staysNoRequest
	}
	highest, keptBecause := s.highestUsage(pods, c.Name, resourceName, pastPeak)
	margin := marginsForSample
	requested := request.AsApproximateFloat64()
	if pastPeak.coversDay {
		margin = marginsForPeak
	}
	targetUtilization := 1.0 // with an HPA, the usage must stay below this share of the new request
	scaledByHPA := false
	if hpa := s.hpas.Of(workloadDemand.object); hpa != nil {
		targetUtilization, scaledByHPA = hpa.TargetUtilization(c.Name, resourceName)
	}
	to = roundUp(resourceName, max(margin.headroom*highest/targetUtilization, margin.minShare*requested), true)
	used = roundUp(resourceName, highest, false)
	const maxRemainingShare = 0.8 // a smaller reduction is not worth a rollout
	reductionTooSmall := to.AsApproximateFloat64() > maxRemainingShare*requested
	looksOversized := marginsForPeak.minRatio*highest <= requested
	switch {
	case keptBecause != "":
		return to, used, keptBecause
	case looksOversized && resourceName == corev1.ResourceMemory && !pastPeak.coversDay: // one sample does not show the peaks of memory
		keptBecause = staysNoHistory
	case looksOversized && reductionTooSmall && scaledByHPA:
		keptBecause = staysHPA
	case margin.minRatio*highest > requested || reductionTooSmall:
		keptBecause = staysUsed
	case s.violatesLimitRange(workloadDemand.object.Namespace, resourceName, to, limit):
		keptBecause = staysLimitRange
	}
	return to, used, keptBecause
}

// anyPodRequestsOtherAmount reports whether any of the pods lacks the container, or has a request in it that differs from the given one.
func anyPodRequestsOtherAmount(pods []*corev1.Pod, container string, resourceName corev1.ResourceName, request resource.Quantity) bool {
	return slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
		running := containerNamed(pod, container)
		return running == nil || !request.Equal(running.Resources.Requests[resourceName])
	})
}

// highestUsage returns the container's highest usage in any replica, or the reason why it is unknown. Unless pastPeak covers a day of
// history, every replica must have run for 10 minutes and have a usage sample.
func (s *search) highestUsage(pods []*corev1.Pod, container string, resourceName corev1.ResourceName, pastPeak peak) (most float64, unknownBecause report.Reason) {
	most = pastPeak.Peak
	now, _ := s.cluster.Snap.Now()
	latestStart := now.Add(-warmedUp)
	for _, pod := range pods {
		used, measured := s.usage.sample.Of(pod, container, resourceName)
		status := facts.StatusOf(pod.Status.ContainerStatuses, container)
		restarted := status != nil && status.State.Running != nil && status.State.Running.StartedAt.After(latestStart)
		most = max(most, used)
		switch {
		case pastPeak.coversDay:
			continue
		case !measured:
			return 0, staysUnmeasured
		case pod.CreationTimestamp.After(latestStart) || restarted:
			return 0, staysYoung
		}
	}
	return most, ""
}

// hpaKeepsReplicas reports whether the workload's HPA, if any, adds no replica with the resized requests at the highest known usage. It
// adds a warning about the new scaling threshold to r.
func (s *search) hpaKeepsReplicas(d *demand, pods []*corev1.Pod, resized *corev1.Pod, r *check.Remedy) bool {
	hpa := s.hpas.Of(d.object)
	if hpa == nil {
		if s.hpasErr != nil {
			r.Warn(report.CautionSideEffect, "HPAs were not read; one with a utilization target would add replicas.")
		}
		return true
	}
	thresholds := hpa.DescribeScalingChanges(pods[0], resized)
	least, most, known := hpa.Bounds()
	if pinned := known && least == most; len(thresholds) == 0 || pinned {
		return true
	}
	if f := hpa.Settle(resized, len(pods), averageLoad(pods, d.highestUsageFunc(&s.usage))); f.Unknown || f.Replicas > len(pods) {
		return false
	}
	r.Warn(report.CautionSideEffect, fmt.Sprintf("HPA %s/%s needs no more than its %s at this usage, but will add replicas above %s.",
		hpa.Namespace, hpa.Name, check.Plural(len(pods), "replica"), check.Join(thresholds)))
	return true
}

// violatesLimitRange reports whether a LimitRange in the namespace forbids the request, by its min or maxLimitRequestRatio.
func (s *search) violatesLimitRange(namespace string, r corev1.ResourceName, request, limit resource.Quantity) bool {
	ranges, _ := s.cluster.Snap.LimitRanges()
	return slices.ContainsFunc(ranges, func(lr corev1.LimitRange) bool {
		return lr.Namespace == namespace && slices.ContainsFunc(lr.Spec.Limits, func(item corev1.LimitRangeItem) bool {
			ratio, bounded := item.MaxLimitRequestRatio[r]
			exceedsRatio := bounded && limit.AsApproximateFloat64() > ratio.AsApproximateFloat64()*request.AsApproximateFloat64()
			return request.Cmp(item.Min[r]) < 0 || exceedsRatio
		})
	})
}

func containerNamed(pod *corev1.Pod, name string) *corev1.Container {
	for i := range pod.Spec.Containers {
		if pod.Spec.Containers[i].Name == name {
			return &pod.Spec.Containers[i]
		}
	}
	return nil
}

// largestShare returns freed as a fraction of allocatable, for the resource where that fraction is largest.
func largestShare(freed, allocatable amounts) (share float64) {
	for i, whole := range allocatable {
		if whole > 0 {
			share = max(share, freed[i]/whole)
		}
	}
	return share
}

// roundUp rounds cores up to millicores, or bytes up to MiB. If coarse is set, it rounds up to a nonzero multiple of 50m or 64Mi.
func roundUp(r corev1.ResourceName, amount float64, coarse bool) resource.Quantity {
	unit := 1e-3
	step := 50.0
	minSteps := 1.0
	suffix := "m"
	if r == corev1.ResourceMemory {
		unit = 1 << 20
		step = 64
		suffix = "Mi"
	}
	if !coarse {
		step = 1
		minSteps = 0
	}
	const (
		tolerance = 1e-6 // keeps a floating-point error from adding a step
		maxUnits  = 1e12
	)
	steps := math.Ceil(max(amount/unit/step-tolerance, minSteps))
	return resource.MustParse(fmt.Sprintf("%.0f%s", min(steps*step, maxUnits), suffix))
}

// addRequestChanges adds the lowered requests of several workloads to a plan step, as one change with its warnings. It returns a
// description of where the usage data came from.
func (s *search) addRequestChanges(all []*rightsizing, step *report.PlanStep) (usage string) {
	anyFromHistory := false
	anyFromSample := false
	shortestHistory := time.Duration(math.MaxInt64)
	for _, rightsizing := range all {
		step.Requests = append(step.Requests, rightsizing.requests...)
		anyFromHistory = anyFromHistory || rightsizing.fromHistory
		anyFromSample = anyFromSample || !rightsizing.fromHistory
		if rightsizing.fromHistory {
			shortestHistory = min(shortestHistory, rightsizing.covered)
		}
	}
	subject := all[0].fix.target
	if len(all) > 1 {
		subject = check.Plural(len(all), "workload")
	}
	cautions := report.Cautions{{Kind: report.CautionRestart, Text: "Restarts " + subject + ".", Routine: "This restarts the pods."}}
	usage = s.usage.source
	if anyFromHistory {
		usage = s.usage.describeHistory()
	}
	switch {
	case anyFromSample && s.usage.history == nil:
		cautions = cautions.Warn(report.CautionPrecondition, "The CPU request is based on one sample. Add --since=7d to use peak usage.")
	case anyFromSample:
		cautions = cautions.Warn(report.CautionPrecondition, "With less than 24h of complete history, only CPU is lowered, as by one sample.")
	}
	if shortestHistory < 6*24*time.Hour {
		cautions = cautions.Warn(report.CautionPrecondition, "Less than a week of history can miss weekly peaks.")
	}
	step.Changes = append(step.Changes, subject+": lower requests")
	step.Warnings = cautions
	return usage
}
