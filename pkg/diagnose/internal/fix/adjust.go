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
	return append(checkedFixes(r, result), result.rolloutAlternatives()...)
}

// checkedFixes returns the fix r with the result of its check. If the check failed, r is preceded by alternative fixes or by
// advice on what to change first.
func checkedFixes(r check.Remedy, result verdict) []check.Remedy {
	if result.plan.delivery == unknownDelivery {
		if result.unchecked != nil {
			r.Check = result.checkResult(r.Check)
		}
		return []check.Remedy{result.withHPAWarnings(r)}
	}
	return append(alternativeFixes(r, result), fixesAfterDryRun(result, func(v verdict) check.Remedy { return v.withCheck(r) })...)
}

// fixesAfterDryRun checks a fix against the API server's dry-run results and converts it with toRemedy. If the server rejects the
// fix, it is preceded by the closest fix that passes, or else by advice on what to change first.
func fixesAfterDryRun(v verdict, toRemedy func(verdict) check.Remedy) []check.Remedy {
	checked, alternative := checkOnServer(v)
	switch {
	case v.rejected != nil, checked.rejected == nil:
		return []check.Remedy{toRemedy(checked)}
	case alternative != nil:
		return []check.Remedy{alternative.adjustedFix(checked.rejected), toRemedy(checked)}
	}
	precondition, blocked := checked.unblockAdmissionFix()
	if !blocked {
		precondition = check.Remedy{Summary: checked.preconditionText(), Short: "change the admission policy"}
		if d := checked.server.denial; d != nil && d.ByQuota {
			precondition.Short = "raise the quota"
		} else if d != nil && d.MayConcernUser && !d.ConcernsResources() {
			precondition.Summary += " If the policy denies only your user, --check=local prints the command anyway."
		}
	}
	return []check.Remedy{precondition, toRemedy(checked)}
}

// alternativeFixes returns the fixes to offer if the requested fix fails the local checks, best first: adjusted values, a raised
// LimitRange or ResourceQuota, or advice on what to change first.
func alternativeFixes(requested check.Remedy, original verdict) []check.Remedy {
	v, violation := adjustToFit(original)
	var out []check.Remedy
	if v.rejected == nil && violation != nil {
		// A policy that denies this size also denies the full one, whatever LimitRange or quota is raised.
		out = fixesAfterDryRun(v, func(v verdict) check.Remedy { return v.adjustedFix(violation) })
		if len(out) > 1 {
			return out
		}
		if isMemoryRequestCutByNode(v.intent, violation) {
			out[0].Summary = check.Sentences(out[0].Summary, "If that is not enough, use a larger node.")
		}
	}
	keptRequests := violation != nil && v.intent.setsSameLimits(original.intent, violation.Resource)
	fullSize := v.rejected == nil && (keptRequests || equality.Semantic.DeepEqual(v.intent.want, original.intent.want))
	if fullSize || original.rejected == nil {
		return out
	}
	raisePolicy, mayEdit, ok := raisePolicyFix(requested, original)
	switch {
	case ok && check.Failed(raisePolicy) && len(out) == 0 && raisePolicy.Check.Reason != DeniedByAdmission:
		return []check.Remedy{{Summary: check.Sentences(raisePolicy.Check.Detail, "Correct that first.", v.preconditionText())}, raisePolicy}
	case ok && check.Failed(raisePolicy) && len(out) == 0:
		return []check.Remedy{{Summary: v.preconditionText()}, raisePolicy}
	case ok && check.Failed(raisePolicy):
		return append(out, raisePolicy)
	case !ok && len(out) == 0:
		return []check.Remedy{{Summary: v.preconditionText()}}
	case !ok:
		return out
	case len(out) == 0, mayEdit && !v.stillDoubles(violation):
		return append([]check.Remedy{raisePolicy}, out...)
	}
	if raisePolicy.Check.Reason != DeniedByAdmission { // If admission lowered the size, raising the policy would not allow the full amount.
		_, _, wanted := original.intent.resourceChange(violation.Resource)
		amount := facts.Quantity(violation.Resource, wanted)
		out[0].Summary = check.Sentences(out[0].Summary, fmt.Sprintf("If that is not enough, %s and set %s.", raisePolicy.Short, &amount))
	}
	return append(out, raisePolicy)
}

// isMemoryRequestCutByNode reports whether a fix that raises only a memory request had to be lowered to what the node has left.
func isMemoryRequestCutByNode(in intent, violation *policy.Violation) bool {
	kind, _, _ := in.resourceChange(violation.Resource)
	return in.lowered && kind == "request" && violation.Resource == corev1.ResourceMemory && violation.Reason == NodeAllocatable
}

// adjustedFix returns the fix that was adjusted to avoid a violation, with the result of its check.
// If the fix is admissible, that result names the violation as the reason for the adjustment.
func (v verdict) adjustedFix(avoided *policy.Violation) check.Remedy {
	r := v.plan.toRemedy() // The rule's own additions refer to the original values, so they are dropped.
	r.Short = v.intent.shortFix(v.plan)
	r = v.withCheck(r)
	if r.Check.Outcome == report.Admissible {
		r.Check.Reason = avoided.Reason
		r.Check.Detail = check.Sentences(r.Check.Detail, "Adjusted: "+avoided.String()+".")
	}
	return r
}

// withCheck returns the fix r with the check result and warnings from v. A rejected fix loses its steps, and a fix whose new pod
// fits on no node becomes manual if running its command would cause harm.
func (v verdict) withCheck(r check.Remedy) check.Remedy {
	if v.rejected != nil {
		return check.Remedy{Summary: v.intent.summaryWithValues(r.Summary), Check: &report.Check{Outcome: report.Fails, Reason: v.rejected.Reason, Detail: violationSentence(v.rejected), DryRun: v.server.state()}}
	}
	r.Warn(report.CautionPrecondition, v.server.caution)
	r.Cautions = r.Cautions.And(v.server.serverWarnings())
	r.Summary = check.Sentences(r.Summary, v.qosChangeText())
	if v.unplaced != nil {
		needs := "another"
		if v.tooLarge {
			needs = "a larger"
		}
		r.Summary = check.Sentences(r.Summary, fmt.Sprintf("The new pod needs %s node: %s.", needs, v.unplaced))
		v.unchecked = notChecked(NeedsAnotherNode, "The new pod fits on none of the nodes that were read.")
		if harmful := !v.oldPodSurvives || v.tooLarge; harmful && !canProvisionNode(v.intent.pod, v.result) {
			// The command would remove the old pod for one that may stay Pending, or start a rollout that cannot finish.
			r.Summary = check.Sentences(r.Summary, fmt.Sprintf("Once there is one, set %s.", v.intent.want))
			r.Steps = r.Steps.Manual()
		}
	}
	r.Check = v.checkResult(r.Check)
	r.Check.OldPodsGoFirst = r.Steps.Runnable() && v.deletesOldPodsFirst()
	r.Check.OldPodAdmitted = r.Check.OldPodsGoFirst && v.server.oldPodAdmitted
	if len(r.Steps.Edits()) > 0 || r.Steps.Runnable() {
		r.Check.Unchecked = v.uncheckedDeletionWarning()
	}
	return v.withSideEffectWarnings(r)
}

// checkResult returns the check result to report for a fix that nothing rejects. byRule is the result of the rule's own simulation,
// or nil. If that simulation showed that the fix works on this node, the outcome is Clears even if other checks could not run.
func (v verdict) checkResult(byRule *report.Check) *report.Check {
	out := *cmp.Or(v.unchecked, &report.Check{Outcome: report.Admissible})
	if v.intent.shrinks {
		out = *notChecked(report.NotSimulated, "Whether the application works with less is not known.")
	}
	out.Passed = v.passed
	out.DryRun = v.server.state()
	if passed := v.server.passedCheck(); passed != "" {
		out.Passed = slices.Concat([]report.CheckName{passed}, v.passed)
	}
	if cured := byRule != nil && byRule.Outcome == report.Clears; cured && v.unplaced == nil && !v.notReplayed {
		out.Outcome = report.Clears
		for _, name := range byRule.Passed {
			if !slices.Contains(out.Passed, name) {
				out.Passed = append(slices.Clip(out.Passed), name)
			}
		}
	}
	if out.Outcome != report.NotChecked {
		out.Detail = check.Sentences(v.server.describeChecks(out.Passed), out.Detail)
	}
	return &out
}

// preconditionText explains why the fix is rejected, and what the user must change first.
func (v verdict) preconditionText() string {
	first := "Change that first"
	switch v.rejected.Reason {
	case NodeAllocatable, HostPortInUse, PodAntiAffinity, KubeletRejects:
		first = "Free resources on that node or use another"
	case policy.QuotaExceeded:
		first = "Raise the quota first"
	case RolloutUnschedulable:
		first = "Correct the template's scheduling fields or undo that rollout first"
	}
	if v.intent.want.Empty() {
		return check.Sentences(v.intent.summary, "A new pod would be rejected now:", v.rejected.String()+".")
	}
	return fmt.Sprintf("%s %s, then %s.", violationSentence(v.rejected), first, v.actionText())
}

// actionText describes the fix as a clause: "recreate the pod", or "set" and the new values.
func (v verdict) actionText() string {
	if v.plan.applies.Empty() {
		return "recreate the pod"
	}
	return "set " + v.plan.applies.String()
}

// adjustToFit adjusts a fix whose pod is rejected or fits on no node, by raising a request, deleting the old pod first or lowering the
// values. It returns the verdict to show, and the violation that forced the adjustment, or nil if none succeeded or was needed.
func adjustToFit(original verdict) (verdict, *policy.Violation) {
	v := raiseRequestForRatio(original)
	violation := original.rejected
	if v.rejected != nil {
		nearest, ok := findAcceptedVariant(v)
		if !ok {
			return v, nil
		}
		violation = v.rejected
		v = nearest
	}
	if v.unplaced != nil && !canProvisionNode(v.intent.pod, v.result) {
		if withoutCopy, ok := evaluateWithoutCopy(v); ok && withoutCopy.rejected == nil && withoutCopy.unplaced == nil {
			return withoutCopy, v.unplaced
		}
		// An unread node may have more room. A lower value must therefore keep half of the increase, unless the original
		// command would be withheld.
		share := 0.0
		if v.oldPodSurvives && !v.tooLarge {
			share = 0.5
		}
		if placed, ok := findLargestAccepted(v, v.unplaced, share, func(v verdict) *policy.Violation { return cmp.Or(v.rejected, v.unplaced) }); ok {
			return placed, v.unplaced
		}
	}
	return v, violation
}

// findAcceptedVariant looks for a variant of a rejected fix that passes the local checks. It first tries replacing the pod instead
// of creating a copy next to it, then keeping the requests that a quota has no room for, and then lower resource values.
func findAcceptedVariant(v verdict) (verdict, bool) {
	attempts := []verdict{v}
	if withoutCopy, ok := evaluateWithoutCopy(v); ok {
		attempts = append(attempts, withoutCopy)
		if withoutCopy.rejected == nil {
			return withoutCopy, true
		}
	}
	if v.rejected.Reason == policy.QuotaExceeded {
		if limitOnly, ok := v.withRequestsKept(v.rejected.Resource, v.rejected.By); ok && limitOnly.rejected == nil {
			return limitOnly, true
		} else if ok {
			attempts = append(attempts, limitOnly)
		}
	}
	for _, attempt := range attempts {
		if lowered, ok := findLargestAccepted(attempt, attempt.rejected, 0, func(v verdict) *policy.Violation { return v.rejected }); ok {
			return lowered, true
		}
	}
	return v, false
}

// evaluateWithoutCopy checks a fix again as if it deleted the old pod before creating the new one.
// ok is false unless the fix creates a copy of an active pod.
func evaluateWithoutCopy(v verdict) (result verdict, ok bool) {
	if v.plan.delivery != asCopy || !facts.IsActivePod(v.intent.pod.Object) {
		return v, false
	}
	in := v.intent
	in.noCopy = true
	return raiseRequestForRatio(in.evaluate()), true
}

// raiseRequestForRatio checks a fix that violates a LimitRange's maxLimitRequestRatio again, with the lowest request that the new limit
// allows. Other verdicts are returned unchanged.
func raiseRequestForRatio(v verdict) verdict {
	if v.rejected == nil || v.rejected.Reason != policy.LimitRangeRatio {
		return v
	}
	in := v.intent
	name := v.rejected.Resource
	limit, changed := in.want.Own.Limits[name]
	least, limitRange := policy.MinRequestForLimit(name, limit, policiesOf(in.pod).ranges)
	if !changed || least == 0 {
		return v
	}
	request := facts.RoundUpQuantity(name, least)
	if _, named := in.want.Own.Requests[name]; named && !in.lowered && !in.hasSizedSettings() {
		// The rule's summary names a request that is now wrong.
		in.summary = fmt.Sprintf("Raise limits.%s to %s.", name, &limit)
	}
	in.want.Own.Requests = facts.MergeResourceLists(in.want.Own.Requests, corev1.ResourceList{name: request})
	in.summary += fmt.Sprintf(" LimitRange %s then requires a request of %s.", limitRange, &request)
	raised := in.evaluate()
	raised.intent = v.intent // A later attempt with a lower limit must compute its own request.
	return raised
}

// sizeRange is the range of smaller values to try for one request or limit. least and most are numbers of steps.
type sizeRange struct {
	intent            intent
	name              corev1.ResourceName
	kind              string // "limit" or "request"
	step, least, most int64
	// exclusive: a step is a whole CPU, because a fraction would lose the exclusive CPUs.
	exclusive bool
}

// smallerSizes returns the range of amounts to try between the current and the requested amount of a resource. Each adds at least
// 10% and at least the fraction share of the requested increase, as less is not worth a restart. It is false unless the fix raises it.
func (v verdict) smallerSizes(name corev1.ResourceName, share float64) (sizeRange, bool) {
	in := v.intent
	kind, current, wanted := in.resourceChange(name)
	if in.newPod || wanted <= current {
		return sizeRange{}, false
	}
	s := sizeRange{intent: in, name: name, kind: kind, step: facts.RoundingUnit(name)}
	wholeCPUs := name == corev1.ResourceCPU && current%1000 == 0 && wanted%1000 == 0
	s.exclusive = wholeCPUs && v.result.Status.QOSClass == corev1.PodQOSGuaranteed && in.pod.Config.CPUManagerPolicy == "static"
	if s.exclusive {
		s.step = 1000
	}
	minIncrease := max(current/10, int64(share*float64(wanted-current)), 1)
	s.least = (current+minIncrease-1)/s.step + 1 // rounded up
	s.most = (wanted - 1) / s.step
	return s, true
}

// evaluateSize runs the local checks on a fix with its resource capped at steps * s.step. If the fix also has settings that were
// sized for the full amount, it cannot be lowered and is returned as rejected with the given violation.
func evaluateSize(s sizeRange, steps int64, summary string, violation *policy.Violation) verdict {
	_, current, wanted := s.intent.resourceChange(s.name)
	lowered := s.intent.withOthersScaled(s.name, float64(steps*s.step-current)/float64(wanted-current))
	lowered.want = capResources(lowered.want, corev1.ResourceList{s.name: facts.Quantity(s.name, steps*s.step)})
	lowered.summary = summary
	lowered.lowered = true
	if lowered.hasSizedSettings() {
		return verdict{intent: lowered, rejected: violation}
	}
	return raiseRequestForRatio(lowered.evaluate())
}

// hasSizedSettings reports whether the fix also sets environment variables, program settings or a volume size. Those values were
// computed for the requested resources, and would not suit lower ones.
func (in intent) hasSizedSettings() bool {
	return len(in.want.Env)+len(in.program.Settings) > 0 || in.want.Volume != ""
}

// findLargestAccepted lowers the resource that bound names to the largest amount for which findViolation returns nil, and returns the
// checked fix. It returns false if no such amount keeps at least the fraction share of the requested increase.
func findLargestAccepted(v verdict, bound *policy.Violation, share float64, findViolation func(verdict) *policy.Violation) (verdict, bool) {
	s, ok := v.smallerSizes(bound.Resource, share)
	if !ok {
		return v, false
	}
	least := s.least
	try := func(steps int64, by *policy.Violation) verdict {
		amount := facts.Quantity(s.name, steps*s.step)
		return evaluateSize(s, steps, fmt.Sprintf("Raise %ss.%s to %s, the most that %s allows.", s.kind, s.name, &amount, by.By), by)
	}
	// All bounds but the kubelet's are monotonic: with full-pcpus-only it admits 2 and 4 CPUs, but not 3.
	isNonMonotonic := func(by *policy.Violation) bool { return s.exclusive && by.Reason == KubeletRejects }
	most := least - 1 + int64(sort.Search(int(max(s.most-least+1, 0)), func(i int) bool {
		by := findViolation(try(least+int64(i), bound))
		if by != nil && !isNonMonotonic(by) {
			bound = by // the last one found is the tightest
		}
		return by != nil && !isNonMonotonic(by)
	}))
	const maxReplays = 16
	for steps := most; steps >= least && steps > most-maxReplays; steps-- {
		lowered := try(steps, bound)
		if findViolation(lowered) == nil {
			return lowered, true
		}
		bound = findViolation(lowered)
	}
	return v, false
}

// resourceChange returns which field the fix sets for a resource ("limit", or else "request"), with its current and new amounts.
func (in intent) resourceChange(name corev1.ResourceName) (kind string, current, wanted int64) {
	want := in.want.Pod
	has := facts.PodLevelResources(&in.pod.Object.Spec)
	if container, ok := in.pod.ContainerNamed(in.want.Container); ok && in.want.OfContainer() {
		want = in.want.Own
		has = EffectiveResources(in.pod, container)
	}
	if q, ok := want.Limits[name]; ok {
		return "limit", check.CountedAmount(name, has.Limits[name]), check.CountedAmount(name, q)
	}
	return "request", check.CountedAmount(name, has.Requests[name]), check.CountedAmount(name, want.Requests[name])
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
