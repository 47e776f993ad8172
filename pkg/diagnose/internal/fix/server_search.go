package fix

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/dryrun"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// maxSearchRequests bounds the dry runs after a denial. The last one is reserved for [sizeSearch.confirm].
const maxSearchRequests = 8

// checkOnServer checks a fix that passed the local checks against the API server's dry-run results, and returns it as checked.
// If the server denies the fix, alternative is the closest fix that passes, or nil.
func checkOnServer(v verdict) (checked verdict, alternative *verdict) {
	if v.rejected != nil {
		return v, nil
	}
	v = withServerCheck(v, v.evaluateDryRuns())
	if v.server.outcome != outcomeDeniedForSize {
		return v, nil
	}
	if len(v.server.wanted) > 0 { // so far, only the unchanged pod is known to be denied
		return v, nil
	}
	search := sizeSearch{denied: v}
	alternative = search.run()
	v.server.wanted = search.wanted
	v.server.searching = true
	// Helm or a GitOps controller will make this change, and the policy may allow that even though it denies the user.
	if mayDenyOnlyUser := v.server.denied == dryrun.Command && !v.plan.steps.Runnable() && alternative == nil; mayDenyOnlyUser {
		denied := v.server
		v.rejected = nil
		v.server = v.evaluateDryRuns(dryrun.NewPod)
		v.server.caution = fmt.Sprintf("%s denies this change when you make it: %s.", check.Capitalize(denied.denial.By), quoteDenial(denied.denial))
		v.server.wanted = denied.wanted
		v.server.searching = true
		return withServerCheck(v, v.server), nil
	}
	return v, alternative
}

// sizeSearch looks for the largest size that the API server admits. It stops at the first dry run that has no result yet.
type sizeSearch struct {
	denied   verdict
	requests int
	wanted   []dryrun.Request
	// stopped: a dry run is missing or has failed.
	stopped bool
}

// run returns the admitted fix that is nearest to the denied one: it tries the old request for a quota and a request equal to the
// limit, then bisects smaller sizes. It returns nil if none passes, or if a dry run has no result yet.
func (s *sizeSearch) run() *verdict {
	name, raises := s.denied.intent.mostRaisedResource()
	if !raises {
		return nil
	}
	from := s.denied
	if from.server.denial.ByQuota {
		if limitOnly, ok := from.withRequestsKept(name, from.rejected.By); ok {
			if v, passes := s.try(limitOnly); passes {
				return s.confirm(v)
			}
		}
	}
	if equal, ok := from.intent.withRequestEqualToLimit(name); ok && !s.stopped {
		v, passes := s.try(raiseRequestForRatio(equal.evaluate()))
		if passes {
			return s.confirm(v)
		}
		if v.server.denial != nil && v.server.denial.Says != from.server.denial.Says {
			// This variant passed the first rule, and another one denied it.
			from = v
		}
	}
	sizes, ok := from.smallerSizes(name, 0)
	if !ok {
		return nil
	}
	var best *verdict
	// the largest size that passed, and the smallest that did not
	low := sizes.least - 1
	high := sizes.most + 1
	hints := sizesFromDenial(from.server.denial.Says, sizes)
	for s.requests < maxSearchRequests-1 && low+1 < high && !s.stopped {
		steps := roundestBetween(low, high, sizes.roundingUnits())
		hints = slices.DeleteFunc(hints, func(n int64) bool { return n <= low || n >= high })
		if len(hints) > 0 {
			steps = hints[0]
		} else if lastChance := best == nil && s.requests == maxSearchRequests-2; lastChance {
			steps = sizes.least
		}
		amount := facts.Quantity(name, steps*sizes.step)
		summary := fmt.Sprintf("Raise %ss.%s to %s, the most that %s admitted in a dry run.", sizes.kind, name, &amount, from.rejected.By)
		if from.server.denial.ByQuota {
			summary = fmt.Sprintf("Raise %ss.%s to %s, the most that %s allows.", sizes.kind, name, &amount, from.rejected.By)
		}
		if v, passes := s.try(evaluateSize(sizes, steps, summary, from.rejected)); passes {
			best = &v
			low = steps
		} else {
			high = steps
		}
	}
	if best == nil || len(s.wanted) > 0 {
		return nil
	}
	return s.confirm(*best)
}

// try checks a candidate with only the kind of dry run that denied the original fix. It stops the search if that result is missing or
// inconclusive.
func (s *sizeSearch) try(v verdict) (_ verdict, passes bool) {
	if v.rejected != nil {
		return v, false
	}
	s.requests++
	answer := v.evaluateDryRuns(s.denied.server.denied)
	s.stopped = len(answer.wanted) > 0 || answer.unanswered
	if s.stopped {
		s.wanted = answer.wanted
		return v, false
	}
	v = withServerCheck(v, answer)
	return v, v.rejected == nil && answer.outcome != outcomeDeniedAtAnySize
}

// confirm checks a candidate with all dry runs, not only the one that was denied. It returns nil if it is rejected or a result is missing.
func (s *sizeSearch) confirm(v verdict) *verdict {
	v = withServerCheck(v, v.evaluateDryRuns())
	s.wanted = v.server.wanted
	if len(s.wanted) > 0 || v.rejected != nil {
		return nil
	}
	return &v
}

// mostRaisedResource returns the resource that a fix raises by the largest factor. ok is false if the fix raises none.
func (in intent) mostRaisedResource() (name corev1.ResourceName, ok bool) {
	all := facts.MergeResourceLists(facts.MergeResourceLists(in.want.Own.Requests, in.want.Own.Limits), facts.MergeResourceLists(in.want.Pod.Requests, in.want.Pod.Limits))
	most := 1.0
	for _, candidate := range slices.Sorted(maps.Keys(all)) {
		if _, now, wanted := in.resourceChange(candidate); float64(wanted) > most*float64(now) {
			name = candidate
			most = float64(wanted) / float64(max(now, 1))
		}
	}
	return name, name != ""
}

// withRequestEqualToLimit extends the fix to set the request to the new limit, as many policies require. It returns false unless the
// request and limit are currently equal and the fix would make them differ.
func (in intent) withRequestEqualToLimit(name corev1.ResourceName) (intent, bool) {
	present := facts.ResourcesIn(&in.pod.Object.Spec, in.want.Container)
	limit, raised := in.want.Own.Limits[name]
	if !raised || present == nil || !present.Requests[name].Equal(present.Limits[name]) || in.want.Own.Requests[name].Equal(limit) {
		return in, false
	}
	in.want.Own.Requests = facts.MergeResourceLists(in.want.Own.Requests, corev1.ResourceList{name: limit})
	in.summary = fmt.Sprintf("Raise limits.%s to %s, and the request with it.", name, &limit)
	return in, true
}

var quantityInText = lazyregexp.New(`\b[0-9]{1,13}(?:\.[0-9]{1,3})?(?:[KMGT]i?|m)?\b`)

// sizesFromDenial guesses two sizes to try from a denial message, as multiples of sizes.step: the largest in-range quantity in the
// message, which is usually the policy's maximum, and one step more to confirm it.
func sizesFromDenial(message string, sizes sizeRange) []int64 {
	var named int64
	for _, word := range quantityInText().FindAllString(message, -1) {
		q, err := resource.ParseQuantity(word)
		if steps := check.CountedAmount(sizes.name, q) / sizes.step; err == nil && steps >= sizes.least && steps <= sizes.most {
			named = max(named, steps)
		}
	}
	return []int64{named, named + 1}
}

// roundingUnits returns the round amounts in which a policy's maximum is usually written, as multiples of s.step, largest first.
func (s sizeRange) roundingUnits() []int64 {
	units := []int64{1}
	first := int64(2)
	if s.name == corev1.ResourceCPU && !s.exclusive {
		units = []int64{1, 10, 50, 100}
		first = 500
	}
	for unit := first; unit <= s.most; unit *= 2 {
		units = append(units, unit)
	}
	slices.Reverse(units)
	return units
}

// roundestBetween returns a number strictly between low and high, near the middle, that is a multiple of the largest possible unit.
// units must be sorted largest first. Bisecting on such numbers finds a round maximum in few dry runs.
func roundestBetween(low, high int64, units []int64) int64 {
	middle := low + (high-low)/2
	for _, unit := range units {
		if nearest := (middle + unit/2) / unit * unit; nearest > low && nearest < high {
			return nearest
		}
	}
	return middle
}
