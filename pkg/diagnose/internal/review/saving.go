package review

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// setSaving adds the forecast of the fixes, if there is one. A blocker only matters if a request falls.
func (r *Review) setSaving() {
	r.Saving = r.offer.Saving
	if r.Saving == nil {
		return
	}
	if !r.offer.Has((*sizes.Size).Lowers) {
		r.Saving.KeptBy = nil
	}
	r.Saving.Summary = check.Sentences("That "+effectOf(r.Saving, 1)+".", blockerOf(r.Saving))
}

// blockerOf says what keeps the nodes of the changed workloads, or returns "".
func blockerOf(saving *report.ReviewSaving) string {
	if saving == nil || saving.KeptBy == nil || saving.AddsPending {
		return ""
	}
	kept := saving.KeptBy
	return fmt.Sprintf("%s %s (%s: %s); see plan.", check.Plural(kept.Nodes, "node"), check.Verb(kept.Nodes, "is blocked", "are blocked"), kept.Summary, kept.Key)
}

// effectOf says what a number of changes does to the nodes and their cost, without a subject.
func effectOf(saving *report.ReviewSaving, changes int) string {
	nodes := saving.Saves.Nodes
	hourly := ptr.Deref(saving.Saves.HourlyCost, 0)
	amount := check.FormatMonthlyCost(hourly)
	does := func(verb string) string { return check.Verb(changes, verb+"s ", verb+" ") }
	switch {
	case saving.AddsPending:
		return does("leave") + "pods without a node"
	case hourly < 0 && nodes < 0:
		return does("add") + check.Plural(-nodes, "node") + ", " + amount
	case hourly < 0:
		return does("need") + "larger nodes, for another " + amount
	case hourly > 0 && nodes > 0:
		return does("free") + fmt.Sprintf("%d of %s, %s", nodes, check.Plural(saving.Now.Nodes, "node"), amount)
	case hourly > 0:
		return does("save") + amount + " with smaller nodes"
	case nodes > 0:
		return does("free") + fmt.Sprintf("%d of %s", nodes, check.Plural(saving.Now.Nodes, "node"))
	case nodes < 0:
		return does("add") + check.Plural(-nodes, "node")
	case saving.KeptBy != nil:
		return does("free") + "no node yet"
	}
	return does("free") + "no node"
}

func requestedAfter(size *sizes.Size) *resource.Quantity { return cmp.Or(size.To, size.Request) }

// totalsOf adds up the requests of all pods, before and after the fixes.
func totalsOf(offer *sizes.Offer) *report.ReviewRequests {
	totalOf := func(name corev1.ResourceName, unit float64) report.ReviewTotal {
		var before, after float64
		for _, w := range offer.Workloads {
			before += total(w, name, requested)
			after += total(w, name, requestedAfter)
		}
		whole := func(amount float64) int64 { return int64(math.Round(min(amount*unit, 1<<62))) }
		return report.ReviewTotal{Before: whole(before), After: whole(after)}
	}
	return &report.ReviewRequests{CPU: totalOf(corev1.ResourceCPU, 1000), Memory: totalOf(corev1.ResourceMemory, 1)}
}

// gainOf returns what an offer with lower limits adds to one without, or nil if it frees no more memory.
func gainOf(without, with *sizes.Offer) *report.ReviewLowerLimits {
	gain := &report.ReviewLowerLimits{MemoryBytes: totalsOf(without).Memory.After - totalsOf(with).Memory.After}
	for _, w := range with.Workloads {
		for _, size := range w.SizesOf(corev1.ResourceMemory) {
			if size.LowersLimit() {
				gain.Containers++
			}
		}
	}
	if gain.Containers == 0 || gain.MemoryBytes <= 0 {
		return nil
	}
	isComparable := without.Saving != nil || !slices.ContainsFunc(without.Workloads, (*sizes.Workload).IsChanged)
	if with.Saving == nil || !isComparable {
		return gain
	}
	saved := ptr.Deref(without.Saving, report.ReviewSaving{}).Saves
	gain.Saves = &report.PlanSize{Nodes: with.Saving.Saves.Nodes - saved.Nodes, CPUs: scaledown.Rounded(with.Saving.Saves.CPUs - saved.CPUs)}
	if hourly := with.Saving.Saves.HourlyCost; hourly != nil {
		gain.Saves.HourlyCost = new(scaledown.Rounded(*hourly - ptr.Deref(saved.HourlyCost, 0)))
	}
	return gain
}
