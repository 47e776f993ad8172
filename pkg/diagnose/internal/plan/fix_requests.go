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

// margins say how far a request is lowered. All are multiples of what the busiest replica uses, but for deepest.
type margins struct {
	farAbove float64 // a request below this multiple is not lowered
	headroom float64 // the new request
	deepest  float64 // the smallest share of the old request that remains
}

var (
	// One sample does not show the peaks. A pod that exceeds its CPU request only slows down, so memory is not lowered by one.
	bySample = margins{farAbove: 4, headroom: 2, deepest: 0.25}
	byPeak   = margins{farAbove: 2, headroom: 1.25}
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
)

var stayTexts = map[report.Reason]string{
	staysKind: "unsupported workload kind", staysUnread: "its template was not read", staysOperator: "an operator owns it",
	staysAddon: "the provider reconciles it", staysNoRollout: "paused or manual rollout", staysPodLevel: "it has pod-level resources", staysVPA: "a VPA sets its requests",
	staysProtected: "protected from eviction", staysUnready: "a replica is not ready", staysKilled: "a replica was OOMKilled",
	staysYoung: "a replica has just started", staysUnmeasured: "a replica was not measured", staysNoRequest: "pods differ from template",
	staysAtLimit: "request equals limit", staysUsed: "usage too high to lower", staysNoHistory: "memory needs --since=24h",
	staysHPA: "HPA would add replicas", staysLimitRange: "a LimitRange forbids less", staysNoSaving: "lowering frees no node",
}

// rightsizing is the decision on a workload's requests: the fix that lowers them, or why they stay unchanged.
type rightsizing struct {
	*demand
	fix      *candidateFix // nil: nothing
	requests []report.PlanRequest
	// peaks: every request is lowered by a day's history or more, the shortest of which is covered.
	peaks   bool
	covered time.Duration
	// stays is why no request of a resource is lowered.
	stays [len(sized)]report.Reason
	// worth is the share of its nodes that the fix frees, in the measure of savings.
	worth float64
}

// podSpecUnchangedIn reports whether the workload's pod spec is still unchanged by earlier plan steps in the simulated cluster w.
func (r *rightsizing) podSpecUnchangedIn(w *world) bool { return !slices.Contains(w.Rolled, r.object) }

// findOversized finds the workloads on the searched nodes that request more than they use, and stores in s the fixes that lower their
// requests.
func (s *search) findOversized() {
	if !s.usageRead {
		s.usage = readUsage(s.facts, s.Options)
		s.usageRead = true
		s.hpas, s.hpasErr = facts.ReadHPAs(s.facts.Snap)
	}
	s.demands = s.usage.demands(s.searchedNodes())
	s.oversized = nil
	s.sizings = map[change.Object]*rightsizing{}
	s.oversizedOn = map[string][]*rightsizing{}
	for _, d := range s.demands.all {
		if d.idle <= 0 {
			break
		}
		sizing := s.rightsize(d)
		s.sizings[d.object] = sizing
		if sizing.fix != nil {
			s.oversized = append(s.oversized, sizing)
		}
	}
	slices.SortStableFunc(s.oversized, func(left, right *rightsizing) int { return cmp.Compare(right.worth, left.worth) })
	for _, sizing := range s.oversized {
		for _, n := range sizing.on {
			s.oversizedOn[n.Name()] = append(s.oversizedOn[n.Name()], sizing)
		}
	}
}

// searchedNodes returns the nodes of the NodePools and node groups that the search covers.
func (s *search) searchedNodes() []*disruption.Node {
	w := &s.start.world
	inGroups := map[string]bool{}
	for _, g := range w.Known.Groups {
		for _, name := range g.Nodes {
			inGroups[name] = s.includesPool(g.Name)
		}
	}
	return slices.DeleteFunc(slices.Clone(w.Cluster.Nodes), func(n *disruption.Node) bool {
		pool, _ := n.NodePool()
		if n.Node == nil {
			return true
		}
		inPool := n.Managed() && s.includesPool(pool)
		return !inGroups[n.Node.Name] && !inPool
	})
}

// rightsize returns the fix that lowers a workload's CPU and memory requests toward its usage, or the reasons why they stay unchanged.
func (s *search) rightsize(d *demand) *rightsizing {
	result := &rightsizing{demand: d, peaks: true, covered: math.MaxInt64}
	name := d.object.String()
	stored := s.workloads[name]
	pods := s.podsOf[name]
	why := reasonNotToResize(d.object, stored, pods)
	if why == "" && scaledown.IsAddon(s.facts, d.object) {
		why = staysAddon
	}
	if why != "" {
		result.stays = [...]report.Reason{why, why}
		return result
	}
	resized := &corev1.Pod{Spec: *pods[0].Spec.DeepCopy()}
	var remedy check.Remedy
	var freed, largest amounts
	for _, c := range stored.Template.Spec.Containers {
		requests := corev1.ResourceList{}
		for i, r := range sized {
			from := c.Resources.Requests[r]
			p := d.peaks[peakKey{c.Name, r}]
			to, used, why := s.lowerRequest(d, pods, &c, r)
			if why != "" {
				if has := from.AsApproximateFloat64(); has > largest[i] || result.stays[i] == "" {
					result.stays[i] = why
					largest[i] = has
				}
				continue
			}
			requests[r] = to
			freed[i] = freed[i] + from.AsApproximateFloat64() - to.AsApproximateFloat64()
			containerNamed(resized, c.Name).Resources.Requests[r] = to
			result.peaks = result.peaks && p.daily
			result.covered = min(result.covered, p.Covered)
			result.requests = append(result.requests, report.PlanRequest{Workload: name, Container: c.Name, Resource: string(r), From: from.String(), To: to.String(), Used: used.String(), Basis: s.usage.describeBasis(p)})
		}
		if len(requests) > 0 {
			remedy.Steps = remedy.Steps.Then(change.SetResources(d.object, change.Resources{Container: c.Name, Own: corev1.ResourceRequirements{Requests: requests}}))
		}
	}
	if len(remedy.Steps) == 0 {
		return result
	}
	if !s.hpaKeepsReplicas(d, pods, resized, &remedy) {
		result.stays = [...]report.Reason{staysHPA, staysHPA}
		return result
	}
	for i := range sized {
		if freed[i] > 0 {
			result.stays[i] = ""
		}
	}
	for _, n := range d.on {
		result.worth += s.nodeCost(n) * largestShare(freed, amountsOf(n.Node.Status.Allocatable))
	}
	risk := report.LowerRequests
	if stored.RolloutCausesDowntime() {
		risk = report.Downtime
		remedy.Warn(report.CautionAvailability, name+" is down while it restarts.")
	}
	remedy = scaledown.RedirectToSource(s.facts, remedy)
	result.fix = &candidateFix{key: editsKey(remedy.Steps.Edits()), target: name, action: "lower requests", sizing: result,
		removes: scaledown.Cause{Object: name}, forNeed: true, risk: risk, cautions: remedy.Cautions, steps: func(*world) change.Steps { return remedy.Steps }}
	return result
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
func (s *search) lowerRequest(d *demand, pods []*corev1.Pod, c *corev1.Container, r corev1.ResourceName) (to, used resource.Quantity, stays report.Reason) {
	request := c.Resources.Requests[r]
	p := d.peaks[peakKey{c.Name, r}]
	limit, limited := c.Resources.Limits[r]
	switch {
	case limited && (request.Sign() <= 0 || request.Cmp(limit) >= 0):
		return to, used, staysAtLimit
	case request.Sign() <= 0 || slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
		own := containerNamed(pod, c.Name)
		return own == nil || !request.Equal(own.Resources.Requests[r])
	}):
		return to, used, staysNoRequest
	}
	highest, stays := s.highestUsage(pods, c.Name, r, p)
	margin := bySample
	requested := request.AsApproximateFloat64()
	if p.daily {
		margin = byPeak
	}
	target := 1.0
	scaledByHPA := false
	if hpa := s.hpas.Of(d.object); hpa != nil {
		target, scaledByHPA = hpa.TargetUtilization(c.Name, r)
	}
	to = roundUp(r, max(margin.headroom*highest/target, margin.deepest*requested), true)
	used = roundUp(r, highest, false)
	const maxRemainingShare = 0.8 // a smaller reduction is not worth a rollout
	switch {
	case stays != "":
		return to, used, stays
	case r == corev1.ResourceMemory && !p.daily && byPeak.farAbove*highest <= requested:
		stays = staysNoHistory
	case to.AsApproximateFloat64() > maxRemainingShare*requested && scaledByHPA && byPeak.farAbove*highest <= requested:
		stays = staysHPA
	case margin.farAbove*highest > requested || to.AsApproximateFloat64() > maxRemainingShare*requested:
		stays = staysUsed
	case s.violatesLimitRange(d.object.Namespace, r, to, limit):
		stays = staysLimitRange
	}
	return to, used, stays
}

// highestUsage returns the container's highest usage in any replica, or the reason why it is unknown. Unless the peak p covers a day of
// history, every replica must have run for 10 minutes and have a usage sample.
func (s *search) highestUsage(pods []*corev1.Pod, container string, r corev1.ResourceName, p peak) (most float64, stays report.Reason) {
	most = p.Peak
	now, _ := s.facts.Snap.Now()
	warm := now.Add(-warmedUp)
	for _, pod := range pods {
		used, measured := s.usage.sampledUsage(pod, container, r)
		status := facts.StatusOf(pod.Status.ContainerStatuses, container)
		restarted := status != nil && status.State.Running != nil && status.State.Running.StartedAt.After(warm)
		most = max(most, used)
		switch {
		case p.daily:
			continue
		case !measured:
			return 0, staysUnmeasured
		case pod.CreationTimestamp.After(warm) || restarted:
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
	points := hpa.DescribeScalingChanges(pods[0], resized)
	least, most, known := hpa.Bounds()
	if pinned := known && least == most; len(points) == 0 || pinned {
		return true
	}
	if f := hpa.Settle(resized, len(pods), averageLoad(pods, d.highestUsageFunc(&s.usage))); f.Unknown || f.Replicas > len(pods) {
		return false
	}
	r.Warn(report.CautionSideEffect, fmt.Sprintf("HPA %s/%s needs no more than its %s at this usage, but will add replicas above %s.",
		hpa.Namespace, hpa.Name, check.Plural(len(pods), "replica"), check.Join(points)))
	return true
}

// violatesLimitRange reports whether a LimitRange in the namespace forbids the request, by its min or maxLimitRequestRatio.
func (s *search) violatesLimitRange(namespace string, r corev1.ResourceName, request, limit resource.Quantity) bool {
	ranges, _ := s.facts.Snap.LimitRanges()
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
	least := 1.0
	suffix := "m"
	if r == corev1.ResourceMemory {
		unit = 1 << 20
		step = 64
		suffix = "Mi"
	}
	if !coarse {
		step = 1
		least = 0
	}
	return resource.MustParse(fmt.Sprintf("%.0f%s", min(math.Ceil(max(amount/unit/step-1e-6, least))*step, 1e12), suffix))
}

// addRequestChanges adds the lowered requests of several workloads to a plan step, as one change with its warnings. It returns a
// description of where the usage data came from.
func (s *search) addRequestChanges(all []*rightsizing, step *report.PlanStep) (usage string) {
	peaks := false
	sampled := false
	covered := time.Duration(math.MaxInt64)
	for _, rightsizing := range all {
		step.Requests = append(step.Requests, rightsizing.requests...)
		peaks = peaks || rightsizing.peaks
		sampled = sampled || !rightsizing.peaks
		if rightsizing.peaks {
			covered = min(covered, rightsizing.covered)
		}
	}
	subject := all[0].fix.target
	if len(all) > 1 {
		subject = check.Plural(len(all), "workload")
	}
	cautions := report.Cautions{{Kind: report.CautionRestart, Text: "Restarts " + subject + ".", Routine: "This restarts the pods."}}
	usage = s.usage.source
	if peaks {
		usage = s.usage.describeHistory()
	}
	switch {
	case sampled && s.usage.past == nil:
		cautions = cautions.Warn(report.CautionPrecondition, "The CPU request is based on one sample. Add --since=7d to use peak usage.")
	case sampled:
		cautions = cautions.Warn(report.CautionPrecondition, "With less than 24h of complete history, only CPU is lowered, as by one sample.")
	}
	if covered < 6*24*time.Hour {
		cautions = cautions.Warn(report.CautionPrecondition, "Less than a week of history can miss weekly peaks.")
	}
	step.Changes = append(step.Changes, subject+": lower requests")
	step.Warnings = cautions
	return usage
}
