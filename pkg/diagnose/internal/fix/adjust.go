package fix

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// CheckChange checks whether a fix built by [Change] or a similar function would be admitted and scheduled, and returns it with the
// result. A failing fix is preceded by alternatives, such as lower values or a raised quota. Other fixes are returned unchanged.
func CheckChange(r check.Remedy) []check.Remedy {
	in, ok := r.Intent.(*intent)
	r.Intent = nil
	if !ok || in.pod.Snap == nil {
		return []check.Remedy{r}
	}
	result := in.evaluate()
	return in.withResize(r, append(checkedFixes(r, result), result.rolloutAlternatives()...))
}

// checkedFixes returns the fix r with the result of its check. If the check failed, r is preceded by alternative fixes or by
// advice on what to change first.
func checkedFixes(r check.Remedy, result evaluation) []check.Remedy {
	if result.plan.delivery == unknownDelivery {
		if result.unchecked != nil {
			r.Check = result.checkResult(r.Check)
		}
		return []check.Remedy{result.withHPAWarnings(r)}
	}
	return append(alternativeFixes(r, result), fixesAfterDryRun(result, func(e evaluation) check.Remedy { return e.withCheck(r) })...)
}

// fixesAfterDryRun checks a fix against the API server's dry-run results and converts it with toRemedy. If the server rejects the
// fix, it is preceded by the closest fix that passes, or else by advice on what to change first.
func fixesAfterDryRun(e evaluation, toRemedy func(evaluation) check.Remedy) []check.Remedy {
	checked, alternative := checkOnServer(e)
	switch {
	case e.rejection != nil, checked.rejection == nil: // The local checks had already rejected the fix, or the server accepts it.
		return []check.Remedy{toRemedy(checked)}
	case alternative != nil:
		return []check.Remedy{alternative.adjustedFix(checked.rejection), toRemedy(checked)}
	}
	prerequisite, blocked := checked.unblockAdmissionFix()
	if !blocked {
		prerequisite = check.Remedy{Summary: checked.preconditionText(), Short: "change the admission policy"}
		if d := checked.server.denial; d != nil && d.ByQuota {
			prerequisite.Short = "raise the quota"
		} else if d != nil && d.MayDependOnUser && !d.ConcernsResources() {
			prerequisite.Summary += " If the policy denies only your user, --check=local prints the command anyway."
		}
	}
	return []check.Remedy{prerequisite, toRemedy(checked)}
}

// alternativeFixes returns the fixes to offer if the requested fix fails the local checks, best first: adjusted values, a raised
// LimitRange or ResourceQuota, or advice on what to change first.
func alternativeFixes(requested check.Remedy, original evaluation) []check.Remedy {
	e, violation := adjustToFit(original)
	var out []check.Remedy
	if e.rejection == nil && violation != nil {
		// A policy that denies this size also denies the full one, whatever LimitRange or quota is raised.
		out = fixesAfterDryRun(e, func(e evaluation) check.Remedy { return e.adjustedFix(violation) })
		if len(out) > 1 {
			return out
		}
		if isMemoryRequestCutByNode(e.intent, violation) {
			out[0].Summary = check.Sentences(out[0].Summary, "If that is not enough, use a larger node.")
		}
	}
	keptRequests := violation != nil && e.intent.setsSameLimits(original.intent, violation.Resource)
	keepsFullSize := e.rejection == nil && (keptRequests || equality.Semantic.DeepEqual(e.intent.want, original.intent.want))
	if keepsFullSize || original.rejection == nil {
		return out // Raising a policy would gain nothing.
	}
	raisePolicy, mayEdit, canRaise := raisePolicyFix(requested, original)
	guessesPastQuota := requested.Guessed && original.rejection.Reason == policy.QuotaExceeded
	switch {
	case len(out) == 0:
		return fixesWithoutAdjustment(e, raisePolicy, canRaise)
	case !canRaise:
		return out
	case check.Failed(raisePolicy):
		return append(out, raisePolicy)
	case mayEdit && !guessesPastQuota && !e.stillDoubles(violation):
		// The adjusted size is far from the one that is needed, and the user can edit the policy, so raising it comes first. A guess is
		// no reason to change what a namespace shares.
		return append([]check.Remedy{raisePolicy}, out...)
	}
	if raisePolicy.Check.Reason != DeniedByAdmission { // If admission lowered the size, raising the policy would not allow the full amount.
		_, _, wanted := original.intent.resourceChange(violation.Resource)
		amount := facts.Quantity(violation.Resource, wanted)
		out[0].Summary = check.Sentences(out[0].Summary, fmt.Sprintf("If that is not enough, %s and set %s.", raisePolicy.Short, &amount))
	}
	return append(out, raisePolicy)
}

// fixesWithoutAdjustment returns the fixes to offer if no adjusted values pass the local checks. raisePolicy raises the LimitRange or
// ResourceQuota, and is valid only if canRaise is set. If it is missing or fails too, advice on what to change comes first.
func fixesWithoutAdjustment(e evaluation, raisePolicy check.Remedy, canRaise bool) []check.Remedy {
	switch {
	case !canRaise:
		return []check.Remedy{{Summary: e.preconditionText()}}
	case !check.Failed(raisePolicy):
		return []check.Remedy{raisePolicy}
	case raisePolicy.Check.Reason == DeniedByAdmission:
		return []check.Remedy{{Summary: e.preconditionText()}, raisePolicy}
	}
	return []check.Remedy{{Summary: check.Sentences(raisePolicy.Check.Detail, "Correct that first.", e.preconditionText())}, raisePolicy}
}

// isMemoryRequestCutByNode reports whether a fix that raises only a memory request had to be lowered to what the node has left.
func isMemoryRequestCutByNode(in intent, violation *policy.Violation) bool {
	kind, _, _ := in.resourceChange(violation.Resource)
	return in.lowered && kind == "request" && violation.Resource == corev1.ResourceMemory && violation.Reason == rollout.NodeAllocatable
}

// adjustedFix returns the fix that was adjusted to avoid a violation, with the result of its check.
// If the fix is admissible, that result names the violation as the reason for the adjustment.
func (e evaluation) adjustedFix(avoided *policy.Violation) check.Remedy {
	r := e.plan.toRemedy() // The rule's own additions refer to the original values, so they are dropped.
	r.Short = e.intent.shortFix(e.plan)
	r = e.withCheck(r)
	if r.Check.Outcome == report.Admissible {
		r.Check.Reason = avoided.Reason
		r.Check.Detail = check.Sentences(r.Check.Detail, "Adjusted: "+avoided.String()+".")
	}
	return r
}

// withCheck returns the fix r with the check result and warnings from e. A rejected fix loses its steps, and a fix whose new pod
// fits on no node becomes manual if running its command would cause harm.
func (e evaluation) withCheck(r check.Remedy) check.Remedy {
	if e.rejection != nil {
		return check.Remedy{Summary: e.intent.summaryWithValues(r.Summary), Check: &report.Check{Outcome: report.Fails, Reason: e.rejection.Reason, Detail: violationSentence(e.rejection), DryRun: e.server.state()}}
	}
	r.Warn(report.CautionPrecondition, e.server.caution)
	r.Cautions = r.Cautions.And(e.server.serverWarnings())
	r.Summary = check.Sentences(r.Summary, e.qosChangeText())
	r = e.withRolloutOutcome(r)
	r.Check = e.checkResult(r.Check)
	r.Check.OldPodsGoFirst = r.Steps.Runnable() && e.deletesOldPodsFirst()
	r.Check.OldPodAdmitted = r.Check.OldPodsGoFirst && e.server.oldPodAdmitted
	if len(r.Steps.Edits()) > 0 || r.Steps.Runnable() {
		r.Check.Unchecked = e.withFitWarning(e.uncheckedDeletionWarning())
	}
	return e.withSideEffectWarnings(r)
}

// checkResult returns the check result to report for a fix that nothing rejects. byRule is the result of the rule's own simulation,
// or nil. If that simulation showed that the fix works on this node, the outcome is Clears even if other checks could not run.
func (e evaluation) checkResult(byRule *report.Check) *report.Check {
	out := *cmp.Or(e.unchecked, &report.Check{Outcome: report.Admissible})
	if e.intent.shrinks {
		out = *notChecked(report.NotSimulated, "Whether the application works with less is not known.")
	}
	out.Passed = e.passedChecks
	out.NeedsAllNodes = e.needsAllNodes || (byRule != nil && byRule.NeedsAllNodes)
	out.DryRun = e.server.state()
	if passed := e.server.passedCheck(); passed != "" {
		out.Passed = slices.Concat([]report.CheckName{passed}, e.passedChecks)
	}
	if ruleClears := byRule != nil && byRule.Outcome == report.Clears; ruleClears && e.noFit == nil && e.obstacle == nil && e.fitUnknown == "" && !e.kubeletUnchecked {
		out.Outcome = report.Clears
		for _, name := range byRule.Passed {
			if !slices.Contains(out.Passed, name) {
				out.Passed = append(slices.Clip(out.Passed), name)
			}
		}
	}
	if out.Outcome != report.NotChecked {
		out.Detail = check.Sentences(e.server.describeChecks(out.Passed), out.Detail)
	}
	out.KubeletUnchecked = e.kubeletUnchecked
	out.OtherNodesUnread = e.otherKubeletsUnread
	out.Detail = check.Sentences(out.Detail, e.unreadKubeletsText())
	return &out
}

// preconditionText explains why the fix is rejected, and what the user must change first.
func (e evaluation) preconditionText() string {
	first := "Change that first"
	switch e.rejection.Reason {
	case rollout.NodeAllocatable, rollout.HostPortInUse, rollout.PodAntiAffinity, KubeletRejects:
		first = "Free resources on that node or use another"
	case policy.QuotaExceeded:
		first = "Raise the quota first"
	case RolloutUnschedulable:
		first = "Correct the template's scheduling fields or undo that rollout first"
	}
	if e.intent.want.Empty() {
		return check.Sentences(e.intent.summary, "A new pod would be rejected now:", e.rejection.String()+".")
	}
	return fmt.Sprintf("%s %s, then %s.", violationSentence(e.rejection), first, e.actionText())
}

// actionText describes the fix as a clause: "recreate the pod", or "set" with the new values and, for a managed workload, their place.
func (e evaluation) actionText() string {
	if e.plan.overrides.Empty() {
		return "recreate the pod"
	}
	text := "set " + e.plan.overrides.String()
	if manager := e.intent.pod.Manager(); manager.Known() && !e.intent.pod.IsManifest() {
		text += " in " + manager.EditedIn(workloadName(e.intent.pod))
	}
	return text
}

// adjustToFit adjusts a fix whose pod is rejected or fits on no node, by raising a request, deleting the old pod first or lowering the
// values. It returns the evaluation to show, and the violation that forced the adjustment, or nil if none succeeded or was needed.
func adjustToFit(original evaluation) (evaluation, *policy.Violation) {
	e := raiseRequestForRatio(original)
	violation := original.rejection
	if e.rejection != nil {
		nearest, ok := findAcceptedVariant(e)
		if !ok {
			return e, nil
		}
		violation = e.rejection
		e = nearest
	}
	if placed, ok := findPlacedVariant(e); ok {
		placed.needsAllNodes = e.needsAllNodes
		return placed, e.lackOfRoom()
	}
	return e, violation
}

// lackOfRoom returns why a new pod finds no node under the workload's own strategy, or nil.
func (e evaluation) lackOfRoom() *policy.Violation {
	if e.noFit == nil && e.avoided != nil && e.avoided.Reason == rollout.NodeAllocatable {
		return &e.avoided.Violation
	}
	return e.noFit
}

// findPlacedVariant looks for a variant of a fix that has room on the nodes. It prefers a lower value to the downtime of another strategy.
func findPlacedVariant(e evaluation) (evaluation, bool) {
	if e.lackOfRoom() == nil || canProvisionNode(e.intent.pod, e.predictedPod) {
		return e, false
	}
	if withoutCopy, ok := evaluateWithoutCopy(e); ok && withoutCopy.rejection == nil && withoutCopy.noFit == nil {
		return withoutCopy, true
	}
	// A lower value must keep half of the increase, unless the original command would be withheld.
	const half = 0.5
	minShare := 0.0
	mayFitElsewhere := e.oldPodSurvives && !e.tooLarge && (e.obstacle == nil || !e.obstacle.Known)
	if e.noFit == nil || mayFitElsewhere {
		minShare = half
	}
	withOwnStrategy := func(e evaluation) *policy.Violation {
		if e.avoided != nil && e.avoided.Reason == KubeletRejects {
			return &e.avoided.Violation
		}
		return cmp.Or(e.rejection, e.lackOfRoom())
	}
	if placed, ok := findLargestAccepted(e, e.lackOfRoom(), minShare, withOwnStrategy); ok || e.noFit == nil {
		return placed, ok
	}
	if e.oldPodSurvives { // a small increase is not worth the downtime
		minShare = half
	}
	return findLargestAccepted(e, e.noFit, minShare, func(e evaluation) *policy.Violation { return cmp.Or(e.rejection, e.noFit) })
}

// findAcceptedVariant looks for a variant of a rejected fix that passes the local checks. It first tries replacing the pod instead
// of creating a copy next to it, then keeping the requests that a quota has no room for, and then lower resource values.
func findAcceptedVariant(e evaluation) (evaluation, bool) {
	attempts := []evaluation{e}
	if withoutCopy, ok := evaluateWithoutCopy(e); ok {
		attempts = append(attempts, withoutCopy)
		if withoutCopy.rejection == nil {
			return withoutCopy, true
		}
	}
	if e.rejection.Reason == policy.QuotaExceeded {
		if limitOnly, ok := e.withRequestsKept(e.rejection.Resource, e.rejection.RejectedBy); ok {
			if limitOnly.rejection == nil {
				return limitOnly, true
			}
			attempts = append(attempts, limitOnly)
		}
	}
	for _, attempt := range attempts {
		if lowered, ok := findLargestAccepted(attempt, attempt.rejection, 0, func(e evaluation) *policy.Violation { return e.rejection }); ok {
			return lowered, true
		}
	}
	return e, false
}

// evaluateWithoutCopy checks a fix again as if it deleted the old pod before creating the new one.
// ok is false unless the fix creates a copy of an active pod.
func evaluateWithoutCopy(e evaluation) (result evaluation, ok bool) {
	if e.plan.delivery != deliverAsCopy || !facts.IsActivePod(e.intent.pod.Object) {
		return e, false
	}
	in := e.intent
	in.noCopy = true
	return raiseRequestForRatio(in.evaluate()), true
}

// raiseRequestForRatio evaluates a fix again if it violates a LimitRange's maxLimitRequestRatio, with the lowest request that the new limit
// allows. Any other evaluation is returned unchanged.
func raiseRequestForRatio(e evaluation) evaluation {
	if e.rejection == nil || e.rejection.Reason != policy.LimitRangeRatio {
		return e
	}
	in := e.intent
	name := e.rejection.Resource
	limit, changed := in.want.Own.Limits[name]
	minRequest, limitRange := policy.MinRequestForLimit(name, limit, policiesOf(in.pod).ranges)
	if !changed || minRequest == 0 {
		return e
	}
	request := facts.RoundUpQuantity(name, minRequest)
	if _, setsRequest := in.want.Own.Requests[name]; setsRequest && !in.lowered && !in.hasSizedSettings() {
		// The rule's summary names a request that is now wrong.
		in.summary = fmt.Sprintf("Raise limits.%s to %s.", name, &limit)
	}
	in.want.Own.Requests = facts.MergeResourceLists(in.want.Own.Requests, corev1.ResourceList{name: request})
	in.summary += fmt.Sprintf(" LimitRange %s then requires a request of %s.", limitRange, &request)
	raised := in.evaluate()
	raised.intent = e.intent // A later attempt with a lower limit must compute its own request.
	return raised
}

// sizeRange is the range of smaller values to try for one request or limit. minSteps and maxSteps are multiples of step.
type sizeRange struct {
	intent                   intent
	name                     corev1.ResourceName
	kind                     string // "limit" or "request"
	step, minSteps, maxSteps int64
	// wholeCPUs is set if a step is a whole CPU, because a fractional request would lose the exclusive CPUs.
	wholeCPUs bool
}

// smallerSizes returns the range of amounts to try between the current and the requested amount of a resource. Each amount adds at least
// 10%, because less is not worth a restart, and at least minShare of the requested increase. None is below the measured usage. It returns
// false if the fix does not raise the resource.
func (e evaluation) smallerSizes(name corev1.ResourceName, minShare float64) (sizeRange, bool) {
	in := e.intent
	kind, current, wanted := in.resourceChange(name)
	if in.needsNewPod || wanted <= current {
		return sizeRange{}, false
	}
	s := sizeRange{intent: in, name: name, kind: kind, step: facts.RoundingUnit(name)}
	wholeCPUs := name == corev1.ResourceCPU && current%1000 == 0 && wanted%1000 == 0
	s.wholeCPUs = wholeCPUs && e.predictedPod.Status.QOSClass == corev1.PodQOSGuaranteed && in.pod.Config.CPUManagerPolicy == "static"
	if s.wholeCPUs {
		s.step = 1000
	}
	minIncrease := max(current/10, int64(minShare*float64(wanted-current)), 1)
	if name != corev1.ResourceCPU {
		minIncrease = max(minIncrease, in.measured-current)
	}
	s.minSteps = (current+minIncrease-1)/s.step + 1 // rounded up
	s.maxSteps = (wanted - 1) / s.step
	return s, true
}

// evaluateSize runs the local checks on a fix with its resource capped at steps * s.step. If the fix also has settings that were
// sized for the full amount, it cannot be lowered and is returned as rejected with the given violation.
func evaluateSize(s sizeRange, steps int64, summary string, violation *policy.Violation) evaluation {
	_, current, wanted := s.intent.resourceChange(s.name)
	lowered := s.intent.withOthersScaled(s.name, float64(steps*s.step-current)/float64(wanted-current))
	lowered.want = capResources(lowered.want, corev1.ResourceList{s.name: facts.Quantity(s.name, steps*s.step)})
	lowered.summary = summary
	lowered.lowered = true
	if lowered.hasSizedSettings() {
		return evaluation{intent: lowered, rejection: violation}
	}
	return raiseRequestForRatio(lowered.evaluate())
}

// hasSizedSettings reports whether the fix also sets environment variables, program settings or a volume size. Those values were
// computed for the requested resources, and would not suit lower ones.
func (in intent) hasSizedSettings() bool {
	return len(in.want.Env)+len(in.program.Settings) > 0 || in.want.Volume != ""
}

// findLargestAccepted lowers the resource that bound refers to until findViolation returns nil, and returns the evaluation of the largest
// such amount. It returns false if no accepted amount keeps at least minShare of the requested increase.
func findLargestAccepted(e evaluation, bound *policy.Violation, minShare float64, findViolation func(evaluation) *policy.Violation) (evaluation, bool) {
	s, ok := e.smallerSizes(bound.Resource, minShare)
	if !ok {
		return e, false
	}
	minSteps := s.minSteps
	try := func(steps int64, violation *policy.Violation) evaluation {
		amount := facts.Quantity(s.name, steps*s.step)
		return evaluateSize(s, steps, fmt.Sprintf("Raise %ss.%s to %s, the most that %s allows.", s.kind, s.name, &amount, violation.RejectedBy), violation)
	}
	// All bounds but the kubelet's are monotonic: with full-pcpus-only it admits 2 and 4 CPUs, but not 3.
	isNonMonotonic := func(violation *policy.Violation) bool { return s.wholeCPUs && violation.Reason == KubeletRejects }
	// A binary search finds the smallest size that a monotonic bound rejects.
	sizeCount := int(max(s.maxSteps-minSteps+1, 0))
	firstRejected := sort.Search(sizeCount, func(i int) bool {
		violation := findViolation(try(minSteps+int64(i), bound))
		if violation == nil || isNonMonotonic(violation) {
			return false
		}
		bound = violation // The last one found is the tightest.
		return true
	})
	// The kubelet may still reject the sizes below it, so try a limited number of them, the largest first.
	maxSteps := minSteps + int64(firstRejected) - 1
	const maxReplays = 16
	for steps := maxSteps; steps >= minSteps && steps > maxSteps-maxReplays; steps-- {
		lowered := try(steps, bound)
		if findViolation(lowered) == nil {
			return lowered, true
		}
		bound = findViolation(lowered)
	}
	return e, false
}

// resourceChange returns which field the fix sets for a resource ("limit", or else "request"), with its current and new amounts.
func (in intent) resourceChange(name corev1.ResourceName) (kind string, current, wanted int64) {
	want := in.want.Pod
	existing := facts.PodLevelResources(&in.pod.Object.Spec)
	if container, ok := in.pod.ContainerNamed(in.want.Container); ok && in.want.OfContainer() {
		want = in.want.Own
		existing = EffectiveResources(in.pod, container)
	}
	if q, ok := want.Limits[name]; ok {
		return "limit", check.CountedAmount(name, existing.Limits[name]), check.CountedAmount(name, q)
	}
	return "request", check.CountedAmount(name, existing.Requests[name]), check.CountedAmount(name, want.Requests[name])
}

// capResources returns a copy of want in which no request or limit exceeds bounds.
func capResources(want change.Resources, bounds corev1.ResourceList) change.Resources {
	for _, list := range []*corev1.ResourceList{&want.Own.Requests, &want.Own.Limits, &want.Pod.Requests, &want.Pod.Limits} {
		*list = facts.MergeResourceLists(*list, nil)
		for name := range facts.ResourcesAbove(*list, bounds) {
			(*list)[name] = bounds[name]
		}
	}
	return want
}
