package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Why a plan keeps a request that package sizes may change.
const (
	staysProtected report.Reason = "Protected"
	staysNoSaving  report.Reason = "NoSaving"
)

var stayTexts = map[report.Reason]string{staysProtected: "protected from eviction", staysNoSaving: "lowering frees no node"}

// rightsizing is the decision on a workload's requests: the fix that lowers them, or why they stay unchanged.
type rightsizing struct {
	*demand
	fix      *candidateFix // nil: nothing
	requests []report.PlanRequest
	// covered is the shortest history behind the requests.
	covered time.Duration
	// keptBecause has, for each resource, the reason why none of its requests is lowered.
	keptBecause [len(sizedResources)]report.Reason
	// unconfirmed says why the history cannot be used, if that is so.
	unconfirmed string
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
	if s.usage.sizer == nil {
		s.usage = readUsage(s.cluster, s.Options)
		s.hpas, _ = facts.ReadHPAs(s.cluster.Snap) // a size stays without them
	}
	s.demands = s.usage.demands(s.searchedNodes())
	s.oversized = nil
	s.sizings = map[change.Object]*rightsizing{}
	s.oversizedOn = map[string][]*rightsizing{}
	idle := slices.DeleteFunc(slices.Clone(s.demands.all), func(d *demand) bool { return d.idleNodes <= 0 })
	// The sizes share quotas and room, so those of a plan come from the same question as a review of all namespaces.
	question := sizes.Question{Forecast: HarmForecast(s.cluster.Snap, func() *scaledown.Cluster { return s.cluster })}
	hasSteps := s.lowersRequests && s.usage.sizer.History != nil
	if !hasSteps { // only the reasons of the listed workloads are needed
		idle = idle[:min(len(idle), maxListed)]
		question = sizes.Question{Selects: func(w *sizes.Workload) bool {
			return slices.ContainsFunc(idle, func(d *demand) bool { return d.isOf(w) })
		}}
	}
	if len(idle) == 0 {
		return
	}
	offer := s.usage.sizer.Offer(question)
	s.averted = offer.Averted
	for _, d := range idle {
		sizing := s.rightsize(d, offer.Of(d.object))
		s.sizings[d.object] = sizing
		if sizing.fix != nil && hasSteps {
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

// HarmForecast returns a forecast for callers that need no saving. It simulates nothing if the cluster has no pod that could be lost.
func HarmForecast(s *snapshot.Snapshot, cluster func() *scaledown.Cluster) sizes.Forecast {
	if !scaledown.CanLosePods(s) {
		return nil
	}
	return func(edits []change.Edit) (*report.ReviewSaving, check.Remedy, sizes.Loss) {
		return SavingOf(cluster(), edits)
	}
}

func (d *demand) isOf(w *sizes.Workload) bool {
	return d.object.Kind == w.Kind && d.object.Namespace == w.Namespace && d.object.Name == w.Name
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

// rightsize returns the fix that gives a workload its sizes, or the reasons why none of its requests is lowered. The fix also raises what
// is too low, because the pods are about to be packed more tightly.
func (s *search) rightsize(d *demand, sized *sizes.Workload) *rightsizing {
	result := &rightsizing{demand: d, covered: math.MaxInt64}
	if isRolledOut := d.object.Kind == workload.Deployment.Kind || d.object.Kind == workload.StatefulSet.Kind; !isRolledOut || sized == nil {
		result.keptBecause = [...]report.Reason{sizes.UnsupportedKind, sizes.UnsupportedKind}
		return result
	}
	if slices.ContainsFunc(sized.Pods, isProtected) {
		result.keptBecause = [...]report.Reason{staysProtected, staysProtected}
		return result
	}
	if all := sized.Sizes(); len(all) > 0 && all[0].Reason == sizes.Unconfirmed {
		result.unconfirmed = all[0].Detail
	}
	var freed amounts
	for i, name := range sizedResources {
		freed[i], result.keptBecause[i] = freedBy(sized.SizesOf(name))
	}
	if freed == (amounts{}) {
		return result
	}
	s.recordRequests(result, sized)
	for _, n := range d.nodes {
		result.freedCost += s.nodeCost(n) * largestShare(freed, amountsOf(n.Node.Status.Allocatable))
	}
	name := d.object.String()
	remedy := check.Remedy{Steps: sized.Resizing(), Cautions: s.hpaWarnings(sized)} // the rollout is checked with the whole step
	risk := report.LowerRequests
	if sized.Stored.RolloutCausesDowntime() {
		risk = report.Downtime
		remedy.Warn(report.CautionAvailability, name+" is down while it restarts.")
	}
	remedy.Cautions = remedy.Cautions.And(sized.Manager().Redirect(name))
	result.fix = &candidateFix{key: editsKey(remedy.Steps.Edits()), target: name, action: "lower requests", sizing: result,
		removes: scaledown.Cause{Object: name}, forNeed: true, risk: risk, cautions: remedy.Cautions, steps: func(*editedCluster) change.Steps { return remedy.Steps }}
	return result
}

func isProtected(pod *corev1.Pod) bool {
	return pod.Annotations[karpenter.DoNotDisruptAnnotation] != "" || pod.Annotations[autoscaler.SafeToEvict] == "false"
}

// freedBy returns how much the lowered requests among the sizes of one resource free in a pod. If there are none, it returns why the
// largest request stays.
func freedBy(all []*sizes.Size) (freed float64, keptBecause report.Reason) {
	largest := -1.0
	for _, size := range all {
		requested := 0.0
		if size.Request != nil {
			requested = size.Request.AsApproximateFloat64()
		}
		if size.Lowers() {
			freed += requested - size.To.AsApproximateFloat64()
		} else if requested > largest {
			largest = requested
			keptBecause = cmp.Or(size.Reason, sizes.InUse)
		}
	}
	if freed > 0 {
		return freed, ""
	}
	return 0, keptBecause
}

// recordRequests adds each changed request of a workload to result.
func (s *search) recordRequests(result *rightsizing, sized *sizes.Workload) {
	for i := range sized.Containers {
		for _, size := range sized.Containers[i].Sizes() {
			if size.To == nil {
				continue
			}
			request := report.PlanRequest{Workload: result.object.String(), Container: sized.Containers[i].Name, Resource: string(size.Resource),
				From: "0", To: size.To.String(), Used: size.Used.String(), Basis: "peak of " + check.Duration(size.Covered)}
			if size.Request != nil {
				request.From = size.Request.String()
			}
			if size.Resource == corev1.ResourceCPU {
				request.Basis = "P99 of " + check.Duration(size.Covered)
			}
			result.requests = append(result.requests, request)
			result.covered = min(result.covered, size.Covered)
		}
	}
}

// hpaWarnings says how the new requests move the point at which the workload's HPA adds replicas.
func (s *search) hpaWarnings(sized *sizes.Workload) report.Cautions {
	hpa := sized.HPA
	if hpa == nil {
		return nil
	}
	thresholds := hpa.DescribeScalingChanges(s.usage.sizer.NextPod(sized), s.usage.sizer.ResizedPod(sized))
	least, most, known := hpa.Bounds()
	if pinned := known && least == most; len(thresholds) == 0 || pinned {
		return nil
	}
	return report.Warn(report.CautionSideEffect, fmt.Sprintf("HPA %s/%s needs no more than its %s at this usage, but will add replicas above %s.",
		hpa.Namespace, hpa.Name, check.Plural(len(sized.Pods), "replica"), check.Join(thresholds)))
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

// addRequestChanges adds the lowered requests of several workloads to a plan step, as one change with its warnings. It returns a
// description of where the usage data came from.
func (s *search) addRequestChanges(all []*rightsizing, step *report.PlanStep) (usage string) {
	shortestHistory := time.Duration(math.MaxInt64)
	for _, rightsizing := range all {
		step.Requests = append(step.Requests, rightsizing.requests...)
		shortestHistory = min(shortestHistory, rightsizing.covered)
	}
	subject := all[0].fix.target
	if len(all) > 1 {
		subject = check.Plural(len(all), "workload")
	}
	cautions := report.Cautions{{Kind: report.CautionRestart, Text: "Restarts " + subject + ".", Routine: "This restarts the pods."}}
	step.Changes = append(step.Changes, subject+": lower requests")
	step.Warnings = cautions.And(sizes.WarnOfShortHistory(shortestHistory))
	return s.usage.describeHistory()
}
