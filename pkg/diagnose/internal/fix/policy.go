package fix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxRaisedBounds is how many values of LimitRanges and ResourceQuotas one fix raises.
const maxRaisedBounds = 6

// evaluateWithRaisedBounds checks a fix again after raising each LimitRange or ResourceQuota maximum that rejects it, and returns the
// result and those maxima. ok is false if the fix is still rejected, or if no maximum was raised.
func evaluateWithRaisedBounds(original evaluation) (e evaluation, bounds []policy.Bound, ok bool) {
	e = raiseRequestForRatio(original)
	in := original.intent
	ns := policiesOf(original.intent.pod)
	for tries := 0; e.rejection != nil && e.rejection.Bound != nil && tries < maxRaisedBounds; tries++ {
		b := *e.rejection.Bound
		if i := slices.IndexFunc(bounds, b.SameField); i >= 0 {
			bounds[i].Needed = b.Needed
		} else {
			bounds = append(bounds, b)
		}
		ns.ranges, ns.quotas = b.Raised(ns.ranges, ns.quotas)
		in.policies = &ns
		e = raiseRequestForRatio(in.evaluate())
	}
	return e, bounds, e.rejection == nil && len(bounds) > 0
}

// raisePolicyFix returns a fix that first raises the LimitRanges and ResourceQuotas that reject the requested values, then sets them.
// Its check fails if the API server denies it. ok is false if raising those maxima does not help. mayEdit is false if the user is
// known to lack permission to edit them, or a tool would revert the edit.
func raisePolicyFix(requested check.Remedy, original evaluation) (r check.Remedy, mayEdit, ok bool) {
	e, bounds, ok := evaluateWithRaisedBounds(original)
	if !ok || original.intent.want.Empty() {
		return r, false, false
	}
	e, alternative := checkOnServer(e)
	if alternative != nil { // An admission policy allows only a smaller size, which needs a smaller increase of the bounds.
		lowered := alternative.intent
		lowered.policies = nil
		r, mayEdit, ok = raisePolicyFix(lowered.buildPlan().toRemedy(), lowered.evaluate())
		if ok && r.Check.Outcome == report.Admissible {
			r.Check.Reason = e.rejection.Reason
			r.Check.Detail = check.Sentences(r.Check.Detail, "Adjusted: "+e.rejection.String()+".")
		}
		return r, mayEdit, ok
	}
	if e.rejection != nil {
		return e.withCheck(requested), false, true
	}
	r = requested
	if !e.plan.steps.Equal(original.plan.steps) {
		r = e.plan.toRemedy() // A maxLimitRequestRatio also required a higher request.
	}
	r, mayEdit = withBoundsRaisedFirst(r, e, bounds)
	r = e.withCheck(r)
	if r.Check.Outcome != report.NotChecked {
		r.Check.Detail = check.Sentences(r.Check.Detail, "This assumes the raised "+bounds[0].Kind+".")
	}
	return r, mayEdit, true
}

// withBoundsRaisedFirst puts the steps that raise the bounds before those of the fix r, and explains them. It also reports whether the user
// may run those steps. If not, because a tool manages a bound or RBAC forbids the patch, all steps become manual.
func withBoundsRaisedFirst(r check.Remedy, e evaluation, bounds []policy.Bound) (check.Remedy, bool) {
	var edits change.Steps
	var changes, obstacles []string
	knownPermitted := true
	for _, b := range bounds {
		edits = edits.Then(raiseBound(b))
		changes = append(changes, b.DescribeIncrease())
		if e.plan.delivery == deliverInPlace || e.plan.delivery == deliverAsCopy { // No controller retries a resize or a copy.
			edits = edits.Then(waitForQuotaSteps(b))
		}
		allowed := facts.AccessOf(e.intent.pod.Node).Allowed("patch", b.Object(), "")
		title := b.Kind + " " + b.Meta.Name
		knownPermitted = knownPermitted && allowed == facts.Yes
		if where := facts.ManagerOf(b.Meta, nil).Source(title); where != "" {
			obstacles = append(obstacles, "Do that in "+where+".")
		} else if allowed == facts.No {
			obstacles = append(obstacles, "Ask an administrator: your RBAC permissions do not allow patching "+title+".")
		}
	}
	mayEdit := len(obstacles) == 0
	r.Summary = check.Sentences(fmt.Sprintf("First raise %s.", check.Join(changes)), check.Sentences(slices.Compact(obstacles)...), r.Summary)
	// A shell runs all pasted commands. If the first is forbidden, the rest must not remove a pod whose replacement is rejected.
	destructive := !e.oldPodSurvives || r.Steps.Effect() == change.Deletes
	risksPod := destructive && !knownPermitted
	if r.Steps.Runnable() && (!mayEdit || risksPod) {
		r.Summary = check.Sentences(r.Summary, "After the first change, run this again to get the next command.")
		r.Steps = r.Steps.Manual()
	}
	if !mayEdit {
		edits = edits.Manual()
	}
	r.Steps = edits.Then(r.Steps)
	r.Short = "raise the " + bounds[0].Kind
	r.Warn(report.CautionSideEffect, fmt.Sprintf("The %s applies to the whole namespace: ask its owner first.", bounds[0].Kind))
	return r, mayEdit
}

// stillDoubles reports whether a fix that was lowered to avoid a violation still at least doubles the current amount of that resource.
// Such a fix is worth trying before the namespace's LimitRange or quota is raised.
func (e evaluation) stillDoubles(violation *policy.Violation) bool {
	_, current, lowered := e.intent.resourceChange(violation.Resource)
	return lowered/2 >= current
}

// raiseBound returns the patch that raises a ResourceQuota's hard limit or a LimitRange's max to b.Needed.
func raiseBound(b policy.Bound) change.Steps {
	if b.Kind == policy.QuotaKind {
		return change.MergePatch(b.Object(), change.Field(b.Needed.String(), "spec", "hard", string(b.Key)))
	}
	item := fmt.Sprintf("/spec/limits/%d/", b.Item)
	return change.JSONPatch(b.Object(), change.Op{Op: "test", Path: item + "type", Value: b.ItemType},
		change.Op{Op: "replace", Path: item + "max/" + strings.ReplaceAll(string(b.Key), "/", "~1"), Value: b.Needed.String()})
}

// waitForQuotaSteps returns the command that waits until a ResourceQuota's status has the raised value, or nil for a LimitRange. Admission
// reads that status, which a controller updates.
func waitForQuotaSteps(b policy.Bound) change.Steps {
	if b.Kind != policy.QuotaKind {
		return nil
	}
	condition := fmt.Sprintf("--for=jsonpath={.status.hard.%s}=%s", strings.ReplaceAll(string(b.Key), ".", `\.`), &b.Needed)
	return change.Inspect(b.Meta.Namespace, "wait", "resourcequota/"+b.Meta.Name, condition)
}
