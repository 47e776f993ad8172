package review

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// tally counts containers. One can have a request that is too high, and another that is too low.
type tally struct {
	all, changed, tooHigh, tooLow int
	// lowerLimits get a lower memory limit, and toExplain have hit a limit or still grow.
	lowerLimits, toExplain int
	// unsized have a resource for which the history gives no size. An unconfirmed one is their example, if there is one.
	unsized, unconfirmed sample
	// unchecked keep a request because the list of unreadReason, or another, was not read.
	unchecked    int
	unreadReason report.Reason
	// short use more memory than they request, and get no edit.
	short sample
}

// sample counts containers, and names the first with its reason.
type sample struct {
	count int
	first string
}

func (s *sample) add(example string) {
	s.count++
	if s.first == "" {
		s.first = example
	}
}

func (r *Review) tally() (t tally) {
	for _, w := range r.workloads {
		for i := range w.Containers {
			r.count(&t, w.Namespace+"/"+w.Name, &w.Containers[i])
		}
	}
	t.unsized.first = cmp.Or(t.unconfirmed.first, t.unsized.first)
	return t
}

func (r *Review) count(t *tally, workloadName string, c *sizes.Container) {
	both := c.Sizes()
	countAny := func(n *int, matches func(*sizes.Size) bool) {
		if slices.ContainsFunc(both, matches) {
			*n++
		}
	}
	t.all++
	countAny(&t.tooHigh, (*sizes.Size).Lowers)
	countAny(&t.tooLow, (*sizes.Size).Raises)
	countAny(&t.changed, func(size *sizes.Size) bool { return size.To != nil })
	countAny(&t.lowerLimits, (*sizes.Size).LowersLimit)
	countAny(&t.toExplain, needsExplaining)
	if i := slices.IndexFunc(both, func(size *sizes.Size) bool { return sizes.UnreadResource(size.Reason) != "" }); i >= 0 {
		t.unchecked++
		t.unreadReason = cmp.Or(t.unreadReason, both[i].Reason)
	}
	if i := slices.IndexFunc(both, func(size *sizes.Size) bool { return sizes.LacksHistory(size.Reason) }); i >= 0 {
		t.unsized.add(fmt.Sprintf("%s of %s: %s", both[i].Resource, workloadName, r.reported(both[i]).Summary))
	}
	if c.Memory.Reason == sizes.Unconfirmed {
		t.unconfirmed.add(workloadName + " is unconfirmed: " + c.Memory.Detail)
	}
	if staysTooLow(&c.Memory) && sizes.UnreadResource(c.Memory.Reason) == "" { // that has its own sentence
		t.short.add(workloadName + ": " + sizes.Describe(c.Memory.Reason))
	}
}
