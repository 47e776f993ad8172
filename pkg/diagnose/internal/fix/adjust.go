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

// CheckChange checks a remedy built by [Change] or a similar function. If it fails, passing alternatives are put before it:
// the largest accepted values, and the same values with a raised LimitRange or ResourceQuota. Other remedies are returned unchanged.
func CheckChange(r check.Remedy) []check.Remedy {
	in, ok := r.Intent.(*intent)
	r.Intent = nil
	if !ok || in.pod.Snap == nil {
		return []check.Remedy{r}
	}
	first := in.judge()
	return append(checked(r, first), first.releasing()...)
}

func checked(r check.Remedy, first verdict) []check.Remedy {
	if first.plan.delivery == unknownDelivery {
		if first.unchecked != nil {
			r.Check = first.outcome(r.Check)
		}
		return []check.Remedy{first.underHPA(r)}
	}
	return append(alternatives(r, first), confirmed(first, func(v verdict) check.Remedy { return v.withCheck(r) })...)
}

// confirmed returns the remedy of a verdict after the API server's dry run. If that is denied, the remedy is preceded by the nearest one
// that passes, or else by what has to change first.
func confirmed(v verdict, remedy func(verdict) check.Remedy) []check.Remedy {
	asked, instead := onServer(v)
	switch {
	case v.rejected != nil, asked.rejected == nil:
		return []check.Remedy{remedy(asked)}
	case instead != nil:
		return []check.Remedy{instead.adjusted(asked.rejected), remedy(asked)}
	}
	first, blocked := asked.unblocking()
	if !blocked {
		first = check.Remedy{Summary: asked.precondition(), Short: "change the admission policy"}
		if d := asked.server.denial; d != nil && d.ByQuota {
			first.Short = "raise the quota"
		} else if d != nil && d.MayConcernUser && !d.AboutAmounts() {
			first.Summary += " If the policy denies only your user, --check=local prints the command anyway."
		}
	}
	return []check.Remedy{first, remedy(asked)}
}

// alternatives returns remedies that pass the check when the requested one does not, the best first.
func alternatives(asked check.Remedy, first verdict) []check.Remedy {
	v, bound := settle(first)
	var out []check.Remedy
	if v.rejected == nil && bound != nil {
		// A policy that denies this size also denies the full one, whatever LimitRange or quota is raised.
		if out = confirmed(v, func(v verdict) check.Remedy { return v.adjusted(bound) }); len(out) > 1 {
			return out
		}
	}
	fullSize := v.rejected == nil && equality.Semantic.DeepEqual(v.intent.want, first.intent.want)
	if fullSize || first.rejected == nil {
		return out
	}
	raising, mayEdit, ok := raisingPolicy(asked, first)
	switch {
	case ok && check.Failed(raising) && len(out) == 0 && raising.Check.Reason != DeniedByAdmission:
		return []check.Remedy{{Summary: check.Sentences(raising.Check.Detail, "Correct that first.", v.precondition())}, raising}
	case ok && check.Failed(raising) && len(out) == 0:
		return []check.Remedy{{Summary: v.precondition()}, raising}
	case ok && check.Failed(raising):
		return append(out, raising)
	case !ok && len(out) == 0:
		return []check.Remedy{{Summary: v.precondition()}}
	case !ok:
		return out
	case len(out) == 0, mayEdit && !v.stillDoubles(bound):
		return append([]check.Remedy{raising}, out...)
	}
	if raising.Check.Reason != DeniedByAdmission { // which has cut the size
		_, _, wanted := first.intent.target(bound.Resource)
		amount := facts.Quantity(bound.Resource, wanted)
		out[0].Summary = check.Sentences(out[0].Summary, fmt.Sprintf("If that is not enough, %s and set %s.", raising.Short, &amount))
	}
	return append(out, raising)
}

// adjusted is the remedy for a verdict whose values a bound has changed from those that the rule requested.
func (v verdict) adjusted(bound *policy.Violation) check.Remedy {
	r := v.plan.remedy() // what the rule added is about the values that it asked for
	r.Short = v.intent.shortFix(v.plan)
	if r = v.withCheck(r); r.Check.Outcome == report.Admissible {
		r.Check.Reason, r.Check.Detail = bound.Reason, check.Sentences(r.Check.Detail, "Adjusted: "+bound.String()+".")
	}
	return r
}

// withCheck stores the verdict as the remedy's check, and removes a command that would do harm.
func (v verdict) withCheck(r check.Remedy) check.Remedy {
	if v.rejected != nil {
		return check.Remedy{Summary: v.intent.withValues(r.Summary), Check: &report.Check{Outcome: report.Fails, Reason: v.rejected.Reason, Detail: sentence(v.rejected), DryRun: v.server.state()}}
	}
	r.Warn(report.CautionPrecondition, v.server.caution)
	r.Cautions = r.Cautions.And(v.server.serverWarnings())
	r.Summary = check.Sentences(r.Summary, v.qosChange())
	if v.unplaced != nil {
		needs := "another"
		if v.tooLarge {
			needs = "a larger"
		}
		r.Summary = check.Sentences(r.Summary, fmt.Sprintf("The new pod needs %s node: %s.", needs, v.unplaced))
		v.unchecked = notChecked(NeedsAnotherNode, "The new pod fits on none of the nodes that were read.")
		if harmful := !v.oldPodSurvives || v.tooLarge; harmful && !autoProvisioned(v.intent.pod, v.result) {
			// The command would remove the old pod for one that may stay Pending, or start a rollout that cannot finish.
			r.Summary = check.Sentences(r.Summary, fmt.Sprintf("Once there is one, set %s.", v.intent.want))
			r.Steps = r.Steps.Manual()
		}
	}
	r.Check = v.outcome(r.Check)
	r.Check.OldPodsGoFirst = r.Steps.Runnable() && v.oldPodsGoFirst()
	r.Check.OldPodAdmitted = r.Check.OldPodsGoFirst && v.server.oldPodAdmitted
	if len(r.Steps.Edits()) > 0 || r.Steps.Runnable() {
		r.Check.Unchecked = v.uncheckedRisk()
	}
	return v.withEffects(r)
}

// outcome is the check of a pod that nothing rejects. byRule is the result of the rule's own replay, nil if it ran none. If that showed the
// fix to work on this node, the result holds even if other checks could not run.
func (v verdict) outcome(byRule *report.Check) *report.Check {
	out := *cmp.Or(v.unchecked, &report.Check{Outcome: report.Admissible})
	if v.intent.shrinks {
		out = *notChecked(report.NotSimulated, "Whether the application works with less is not known.")
	}
	out.Passed, out.DryRun = v.passed, v.server.state()
	if passed := v.server.passed(); passed != "" {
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
		out.Detail = check.Sentences(v.server.describe(out.Passed), out.Detail)
	}
	return &out
}

// precondition says what has to change before a rejected fix can pass.
func (v verdict) precondition() string {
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
	return fmt.Sprintf("%s %s, then %s.", sentence(v.rejected), first, v.nextStep())
}

// nextStep is the fix in words, for a remedy that says what must come before it.
func (v verdict) nextStep() string {
	if v.plan.applies.Empty() {
		return "recreate the pod"
	}
	return "set " + v.plan.applies.String()
}

// settle returns the verdict of the fix to show, and the violation that made it differ from the first, nil if it does not.
func settle(first verdict) (verdict, *policy.Violation) {
	v, bound := withRatio(first), first.rejected
	if v.rejected != nil {
		nearest, ok := accepted(v)
		if !ok {
			return v, nil
		}
		v, bound = nearest, v.rejected
	}
	if v.unplaced != nil && !autoProvisioned(v.intent.pod, v.result) {
		if alone, ok := withoutCopy(v); ok && alone.rejected == nil && alone.unplaced == nil {
			return alone, v.unplaced
		}
		// Another node may have more, so a lower value is preferred only if it is most of the way, or if the command would be withheld.
		share := 0.0
		if v.oldPodSurvives && !v.tooLarge {
			share = 0.5
		}
		if placed, ok := lower(v, v.unplaced, share, func(v verdict) *policy.Violation { return cmp.Or(v.rejected, v.unplaced) }); ok {
			return placed, v.unplaced
		}
	}
	return v, bound
}

// accepted tries the same values without a copy beside the old pod, then lower values.
func accepted(v verdict) (verdict, bool) {
	attempts := []verdict{v}
	if alone, ok := withoutCopy(v); ok {
		if attempts = append(attempts, alone); alone.rejected == nil {
			return alone, true
		}
	}
	for _, attempt := range attempts {
		if lowered, ok := lower(attempt, attempt.rejected, 0, func(v verdict) *policy.Violation { return v.rejected }); ok {
			return lowered, true
		}
	}
	return v, false
}

// withoutCopy is the fix with the old pod deleted first. ok is false if it has no copy beside a running pod.
func withoutCopy(v verdict) (alone verdict, ok bool) {
	if v.plan.delivery != asCopy || !facts.Active(v.intent.pod.Object) {
		return v, false
	}
	in := v.intent
	in.noCopy = true
	return withRatio(in.judge()), true
}

// withRatio raises a request as far as a maxLimitRequestRatio demands for the new limit.
func withRatio(v verdict) verdict {
	if v.rejected == nil || v.rejected.Reason != policy.LimitRangeRatio {
		return v
	}
	in, name := v.intent, v.rejected.Resource
	limit, changed := in.want.Own.Limits[name]
	least, by := policy.LeastRequest(name, limit, policiesOf(in.pod).ranges)
	if !changed || least == 0 {
		return v
	}
	request := facts.RoundedUp(name, least)
	if _, named := in.want.Own.Requests[name]; named && !in.lowered && !in.sizesSettings() { // the rule's summary has another request
		in.summary = fmt.Sprintf("Raise limits.%s to %s.", name, &limit)
	}
	in.want.Own.Requests = facts.Merged(in.want.Own.Requests, corev1.ResourceList{name: request})
	in.summary += fmt.Sprintf(" LimitRange %s then requires a request of %s.", by, &request)
	raised := in.judge()
	raised.intent = v.intent // lower values need another request
	return raised
}

// sizes are the smaller amounts of one resource that are worth trying, as numbers of steps.
type sizes struct {
	intent            intent
	name              corev1.ResourceName
	kind              string // "limit" or "request"
	step, least, most int64
	// exclusive: a step is a whole CPU, because a fraction would lose the exclusive CPUs.
	exclusive bool
}

// smallerSizes returns the amounts to try below the requested one. Each adds at least 10% to the current amount, and at least share of the
// requested increase: less is not worth a restart.
func (v verdict) smallerSizes(name corev1.ResourceName, share float64) (sizes, bool) {
	in := v.intent
	kind, now, wanted := in.target(name)
	if in.newPod || wanted <= now {
		return sizes{}, false
	}
	s := sizes{intent: in, name: name, kind: kind, step: facts.RoundingUnit(name)}
	wholeCPUs := name == corev1.ResourceCPU && now%1000 == 0 && wanted%1000 == 0
	if s.exclusive = wholeCPUs && v.result.Status.QOSClass == corev1.PodQOSGuaranteed && in.pod.Config.CPUManagerPolicy == "static"; s.exclusive {
		s.step = 1000
	}
	s.least, s.most = (now+max(now/10, int64(share*float64(wanted-now)), 1)-1)/s.step+1, (wanted-1)/s.step
	return s, true
}

// cutTo judges the fix with a smaller amount, which a bound has made necessary.
func cutTo(s sizes, steps int64, summary string, by *policy.Violation) verdict {
	lowered := s.intent
	lowered.want, lowered.summary = capped(lowered.want, corev1.ResourceList{s.name: facts.Quantity(s.name, steps*s.step)}), summary
	if lowered.lowered = true; lowered.sizesSettings() {
		return verdict{intent: lowered, rejected: by}
	}
	return withRatio(lowered.judge())
}

// sizesSettings reports whether the fix also sets variables, program settings or a volume, which were sized for the full amount.
func (in intent) sizesSettings() bool {
	return len(in.want.Env)+len(in.program.Settings) > 0 || in.want.Volume != ""
}

// lower finds the largest amount of the violated resource that is accepted.
func lower(v verdict, bound *policy.Violation, share float64, violation func(verdict) *policy.Violation) (verdict, bool) {
	s, ok := v.smallerSizes(bound.Resource, share)
	if !ok {
		return v, false
	}
	least := s.least
	try := func(steps int64, by *policy.Violation) verdict {
		amount := facts.Quantity(s.name, steps*s.step)
		return cutTo(s, steps, fmt.Sprintf("Raise %ss.%s to %s, the most that %s allows.", s.kind, s.name, &amount, by.By), by)
	}
	// All bounds but the kubelet's are monotonic: with full-pcpus-only it admits 2 and 4 CPUs, but not 3.
	gaps := func(by *policy.Violation) bool { return s.exclusive && by.Reason == KubeletRejects }
	most := least - 1 + int64(sort.Search(int(max(s.most-least+1, 0)), func(i int) bool {
		by := violation(try(least+int64(i), bound))
		if by != nil && !gaps(by) {
			bound = by // the last one found is the tightest
		}
		return by != nil && !gaps(by)
	}))
	const maxReplays = 16
	for steps := most; steps >= least && steps > most-maxReplays; steps-- {
		lowered := try(steps, bound)
		if violation(lowered) == nil {
			return lowered, true
		}
		bound = violation(lowered)
	}
	return v, false
}

// target returns which field the intent sets for a resource (the limit, or else the request), with the current and the new amount.
func (in intent) target(name corev1.ResourceName) (kind string, now, wanted int64) {
	want, has := in.want.Pod, facts.PodLevel(&in.pod.Object.Spec)
	if k, ok := in.pod.ContainerNamed(in.want.Container); ok && in.want.OfContainer() {
		want, has = in.want.Own, InForce(in.pod, k)
	}
	if q, ok := want.Limits[name]; ok {
		return "limit", check.CountedAmount(name, has.Limits[name]), check.CountedAmount(name, q)
	}
	return "request", check.CountedAmount(name, has.Requests[name]), check.CountedAmount(name, want.Requests[name])
}

// capped lowers every amount of the change to a bound.
func capped(want change.Resources, bounds corev1.ResourceList) change.Resources {
	for _, list := range []*corev1.ResourceList{&want.Own.Requests, &want.Own.Limits, &want.Pod.Requests, &want.Pod.Limits} {
		*list = facts.Merged(*list, nil)
		for name := range facts.Above(*list, bounds) {
			(*list)[name] = bounds[name]
		}
	}
	return want
}
