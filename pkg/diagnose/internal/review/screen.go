package review

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// tally counts containers. One can have a request that is too high, and another that is too low.
type tally struct {
	all, changed, tooHigh, tooLow int
	// unsized have a resource for which the history gives no size, and firstUnsized names the first with its reason.
	unsized      int
	firstUnsized string
	// short use more memory than they request and get no edit, and firstShort names the first with its reason.
	short      int
	firstShort string
}

func (r *Review) tally() (t tally) {
	count := func(n *int, is bool) {
		if is {
			*n++
		}
	}
	for _, w := range r.workloads {
		for i := range w.Containers {
			both := w.Containers[i].Sizes()
			lowers := slices.ContainsFunc(both, (*sizes.Size).Lowers)
			raises := slices.ContainsFunc(both, (*sizes.Size).Raises)
			unsized := slices.IndexFunc(both, func(size *sizes.Size) bool { return sizes.LacksHistory(size.Reason) })
			t.all++
			count(&t.tooHigh, lowers)
			count(&t.tooLow, raises)
			count(&t.changed, lowers || raises)
			count(&t.unsized, unsized >= 0)
			if unsized >= 0 && t.firstUnsized == "" {
				t.firstUnsized = fmt.Sprintf("%s of %s/%s: %s", both[unsized].Resource, w.Namespace, w.Name, r.reported(both[unsized]).Summary)
			}
			memory := &w.Containers[i].Memory
			count(&t.short, staysTooLow(memory))
			if t.short > 0 && t.firstShort == "" {
				t.firstShort = fmt.Sprintf("%s/%s: %s", w.Namespace, w.Name, sizes.Describe(memory.Reason))
			}
		}
	}
	return t
}

// Compose chooses the action and the screen.
func (r *Review) Compose() {
	saving := ptr.Deref(r.Saving, report.ReviewSaving{}).Summary
	t := r.tally()
	s := &screen.Screen{Title: r.title(t), Evidence: r.evidence(saving != ""), More: "reasons in -o wide"}
	s.EvidenceInFull = s.Evidence
	next, hasNext := r.nextRow()
	switch {
	case t.changed > 0:
		r.Action = report.ActionFix
		s.Action = []screen.Row{screen.Fix.Row(r.fixSummary(t, saving)), screen.Warning.Row(r.warning())}
	case hasNext:
		r.Action = report.ActionNext
	case r.sizer.History == nil && sizes.Unavailable(r.snap) != "":
		r.Action = report.ActionNext
		s.Action = []screen.Row{screen.Next.Row("Ask again with --prometheus URL, for a Prometheus that scrapes the kubelets and that you can read. Without one, top workloads without --since shows the present usage.")}
	case t.all > 0 && t.unsized == t.all:
		r.Action = report.ActionNext
		s.Action = []screen.Row{screen.Next.Row("Ask again with a history that covers 7 days, or the whole of a --since of at least 24h.")}
	default:
		r.Action = report.ActionOK
		s.Action = []screen.Row{screen.OK.Row("No edit is offered.")}
	}
	s.Action = slices.DeleteFunc(append(s.Action, next), screen.Row.IsEmpty)
	if t.unsized > 0 {
		s.Notes = append(s.Notes, screen.Missing.Row(fmt.Sprintf("No size for %s (%s).", check.Plural(t.unsized, "container"), t.firstUnsized)))
	}
	if t.short > 0 {
		s.Notes = append(s.Notes, screen.Note.Row(fmt.Sprintf("Memory exceeds the request of %s without an edit (%s).", check.Plural(t.short, "container"), t.firstShort)))
	}
	r.Screen = s
}

func (r *Review) title(t tally) string {
	period := ""
	if h := r.sizer.History; h != nil {
		period = " (" + check.Duration(h.Until.Sub(h.From)) + " of history)"
	}
	share := func(n int) string {
		verb := "request"
		if n == 1 {
			verb = "requests"
		}
		return fmt.Sprintf("%d of %s %s", n, check.Plural(t.all, "container"), verb)
	}
	switch {
	case t.tooHigh > 0 && t.tooLow > 0:
		return fmt.Sprintf("%s too much, and %d too little%s", share(t.tooHigh), t.tooLow, period)
	case t.tooHigh > 0:
		return share(t.tooHigh) + " too much" + period
	case t.tooLow > 0:
		return share(t.tooLow) + " too little" + period
	case r.sizer.History == nil:
		return "No history to size " + check.Plural(t.all, "container")
	case t.all == 0:
		return "No container to size" + period
	case t.unsized == t.all:
		return "The history gives no size for " + check.Plural(t.all, "container")
	}
	return "No change for " + check.Plural(t.all, "container") + period
}

func (r *Review) fixSummary(t tally, saving string) string {
	changes := "the change"
	if t.changed > 1 {
		changes = fmt.Sprintf("the %d changes", t.changed)
	}
	inSource := ""
	if slices.ContainsFunc(r.Delivered, func(fix Change) bool { return fix.Routed }) {
		inSource = "For Helm or GitOps, -o wide has the place in the source."
	}
	return check.Sentences("Apply "+changes+" with -o patch.", saving, "No limit changes.", inSource)
}

// warning returns the most severe harm of the fixes, and counts the others. The summary already says what Helm or GitOps would revert.
func (r *Review) warning() string {
	var all report.Cautions
	seen := map[report.Caution]bool{}
	for _, fix := range r.Delivered {
		for _, caution := range fix.Cautions.Harmful() {
			if caution.Kind != report.CautionReverted && !seen[caution] {
				seen[caution] = true
				all = append(all, caution)
			}
		}
	}
	if len(all) == 0 {
		return ""
	}
	rank := func(caution report.Caution) int {
		if caution.Kind == report.CautionRollout { // unless it is routine, it takes a workload down
			return report.CautionAvailability.Rank()
		}
		return caution.Kind.Rank()
	}
	worst := slices.MinFunc(all, func(left, right report.Caution) int { return rank(left) - rank(right) })
	if len(all) == 1 {
		return worst.Text
	}
	return worst.Text + " -o wide has " + check.Plural(len(all)-1, "more warning") + "."
}

// nextRow says how to save the local data for which edits were withdrawn. Otherwise it returns the command that explains the first workload
// whose limit hid its demand, or whose memory still grows. Without one, it returns the command that plans for blocked nodes.
func (r *Review) nextRow() (screen.Row, bool) {
	if len(r.dataAtRisk) > 0 {
		const advice = "Move the local data of %s to a PersistentVolume, or protect the pods from eviction, and ask again. The sizes that are left out would free a node with that data."
		return screen.Next.Row(fmt.Sprintf(advice, check.JoinFirstFew(r.dataAtRisk))), true
	}
	if len(r.Delivered) > 0 && len(r.Delivered[0].Steps.Protection()) > 0 {
		protection := r.Delivered[0]
		return screen.Row{Label: screen.Next, Text: protection.Summary + " Until then, -o patch has no edit.", Command: protection.Steps.String()}, true
	}
	for _, w := range r.workloads {
		kind, isSelectable := workload.Selectable(strings.ToLower(w.Kind))
		if isSelectable && slices.ContainsFunc(w.Sizes(), needsExplaining) {
			command := change.Plugin("explain", workload.Ref{Kind: kind, Name: w.Name}.Argument(), "-n", w.Namespace)
			return screen.Row{Label: screen.Next, Command: command.Flags(r.options.HistoryFlags...).String()}, true
		}
	}
	if r.Saving != nil && r.Saving.KeptBy != nil {
		return screen.Row{Label: screen.Next, Command: change.Plugin("plan").String()}, true
	}
	return screen.Row{}, false
}

func (r *Review) evidence(isSimulated bool) string {
	if r.sizer.History == nil {
		return "no history was read"
	}
	parts := []string{"likely from Prometheus"}
	switch {
	case len(r.Delivered) == 0:
		return parts[0]
	case r.checks.outcome.Outcome == report.Admissible:
		parts = append(parts, "checked locally")
	default:
		parts = append(parts, "fix not checked")
	}
	if isSimulated {
		parts = append(parts, "saving simulated")
	}
	return strings.Join(parts, "; ")
}
