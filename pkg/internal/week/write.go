package week

import (
	"cmp"
	"errors"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// MaxEntries is the longest list that the CRD accepts.
const MaxEntries = 50

// ErrTooLong is the error for a week that does not fit into a list of budgets.
var ErrTooLong = errors.New("the result needs more than 50 budgets, which the API server rejects")

// Write returns the same week with a short list of Entries that gives exactly its allowances. An entry that still holds is kept as it
// is, and one that holds for some of its reasons loses the others. New entries take the places of those that are dropped.
func (w Week) Write() (Week, error) {
	var list, dropped []Entry
	for i := range w.Entries {
		if e, holds := w.narrowed(i); holds {
			list = append(list, e)
		} else {
			dropped = append(dropped, e)
		}
	}
	for _, value := range w.values() {
		if len(list) > MaxEntries {
			return w, ErrTooLong
		}
		for _, e := range w.missing(of(list, w.Reasons), value) {
			list, dropped = place(list, dropped, e)
		}
	}
	if len(list) > MaxEntries {
		return w, ErrTooLong
	}
	slices.SortStableFunc(list, func(left, right Entry) int { return cmp.Compare(uint(left.Origin), uint(right.Origin)) }) // Added sorts last
	return of(list, w.Reasons), nil
}

// narrowed is an entry without the reasons for which it would allow less than the week does.
func (w Week) narrowed(i int) (e Entry, holds bool) {
	e = w.Entries[i]
	tooStrict := slices.DeleteFunc(w.ReasonsOf(i), func(r karpenter.Reason) bool { return e.Times.Within(w.atMost(r, e.Value)) })
	if len(tooStrict) == 0 {
		return e, true
	}
	rest := w.otherReasons(&e, tooStrict)
	if len(rest) == 0 {
		return e, false
	}
	e.Reasons = rest
	return e, true
}

// values are those of the layers, the strictest first.
func (w Week) values() (values []Value) {
	for i := range w.layers {
		if value := w.layers[i].value; !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	slices.SortStableFunc(values, func(left, right Value) int { return cmp.Compare(left.N, right.N) })
	return values
}

// demand is where one value must apply to a reason, and where it may without lowering the allowance.
type demand struct {
	reason    karpenter.Reason
	must, may Times
}

func (d demand) metBy(times Times) bool { return d.must.Within(times) && times.Within(d.may) }

// missing returns the entries of one value that the written list lacks.
func (w Week) missing(written Week, value Value) (out []Entry) {
	var open []demand
	for _, reason := range w.Reasons {
		may := w.atMost(reason, value)
		stricter := w.where(reason, func(v Value) bool { return v.Below(value) })
		if must := may.Without(stricter).Without(written.atMost(reason, value)); !must.IsEmpty() {
			open = append(open, demand{reason, must, may})
		}
	}
	for len(open) > 0 {
		best := w.shortestCover(open, value)
		open = slices.DeleteFunc(open, func(d demand) bool { return slices.Contains(best.reasons, d.reason) })
		// A window of 0 names its reasons, to show that it blocks Empty on purpose.
		blocksAtTimes := value == Zero && best.times != Always
		fitsAll := !slices.ContainsFunc(w.Reasons, func(r karpenter.Reason) bool { return !best.times.Within(w.atMost(r, value)) })
		for _, schedule := range best.schedules {
			spec := karpenter.Budget{Nodes: value.String(), Schedule: schedule.Schedule, Duration: schedule.Duration}
			if blocksAtTimes || !fitsAll {
				spec.Reasons = Sorted(best.reasons)
			}
			e := entryOf(spec, Added)
			e.DurationText = schedule.DurationText
			out = append(out, e)
		}
	}
	return out
}

// cover is a way to meet the demands of some reasons.
type cover struct {
	times     Times
	schedules []Entry
	reasons   []karpenter.Reason
}

// shortestCover needs the fewest entries for each reason. Of equal ones it prefers no schedule, then one that the user wrote, then the
// times that the fix named.
func (w Week) shortestCover(open []demand, value Value) (best cover) {
	candidates := []cover{{times: Always}}
	for i := range w.Entries {
		if e := &w.Entries[i]; e.IsWindow() {
			candidates = append(candidates, cover{times: e.Times, schedules: []Entry{*e}})
		}
	}
	for i := range w.layers {
		if l := &w.layers[i]; l.value == value {
			candidates = append(candidates, cover{times: l.times})
		}
	}
	for _, d := range open {
		candidates = append(candidates, cover{times: d.must}, cover{times: d.may})
	}
	for _, c := range candidates {
		for _, d := range open {
			if d.metBy(c.times) {
				c.reasons = append(c.reasons, d.reason)
			}
		}
		if len(c.reasons) == 0 {
			continue
		}
		if c.schedules == nil {
			c.schedules = schedulesOf(c.times)
		}
		if best.reasons == nil || len(c.schedules)*len(best.reasons) < len(best.schedules)*len(c.reasons) {
			best = c
		}
	}
	return best
}

// place adds an entry to the list: to the reasons of an equal one, in the place of a similar one that was dropped, or at the end.
func place(list, dropped []Entry, e Entry) (newList, stillDropped []Entry) {
	equal := func(old Entry) bool {
		return old.Value == e.Value && old.Times == e.Times && len(old.Reasons) > 0 && e.Reasons != nil
	}
	if i := slices.IndexFunc(list, equal); i >= 0 {
		list[i].Reasons = slices.Concat(list[i].Reasons, e.Reasons)
		return list, dropped
	}
	if i := slices.IndexFunc(dropped, func(old Entry) bool { return old.Times == e.Times || old.Value == e.Value }); i >= 0 {
		e.Origin = dropped[i].Origin
		if slices.Equal(Sorted(dropped[i].Reasons), e.Reasons) {
			e.Reasons = dropped[i].Reasons
		}
		dropped = slices.Delete(dropped, i, i+1)
	}
	return append(list, e), dropped
}
