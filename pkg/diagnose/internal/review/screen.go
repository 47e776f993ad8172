package review

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const lowerLimitsFlag = "--lower-limits"

// Compose chooses the action and the screen.
func (r *Review) Compose() {
	t := r.tally()
	s := &screen.Screen{Title: r.title(t), Headline: r.totals(), Evidence: r.evidence(), More: "reasons in -o wide"}
	s.EvidenceInFull = s.Evidence
	if t.changed > 0 {
		s.More = "fixes and reasons in -o wide"
		r.Consequences = check.Sentences(limitsText(t.lowerLimits), blockerOf(r.Saving))
	}
	further := r.furtherProblem()
	var action screen.Row
	r.Action, action = r.action(t, further)
	warning := screen.Warning.Row(r.warning())
	instead := screen.Instead.Row(r.lowerLimitsOffer())
	missing := screen.Missing.Row(r.missing(t))
	asides := len(withoutEmpty(warning, instead, missing))
	if asides > screen.MaxAsides {
		r.Consequences = check.Sentences(r.Consequences, instead.Text)
		action.Text = check.Sentences(action.Text, instead.Text)
		instead = screen.Row{}
	}
	s.Action = withoutEmpty(action, warning, screen.Row{Command: r.protection().String()}, instead)
	s.Notes = withoutEmpty(missing)
	if t.short.count > 0 && asides < screen.MaxAsides {
		s.Notes = append(s.Notes, screen.Note.Row(fmt.Sprintf("Memory exceeds the request of %s without an edit (%s).", check.Plural(t.short.count, "container"), t.short.first)))
	}
	if r.Action == report.ActionFix && !further.IsEmpty() {
		further.Label = screen.Also
		s.Notes = append(s.Notes, further)
	}
	r.Screen = s
}

func withoutEmpty(rows ...screen.Row) []screen.Row {
	return slices.DeleteFunc(rows, screen.Row.IsEmpty)
}

// action returns the action with its row. It is OK only if nothing that was unconfirmed or unread could change that.
func (r *Review) action(t tally, further screen.Row) (report.Action, screen.Row) {
	switch {
	case t.changed > 0:
		return report.ActionFix, screen.Fix.Row(r.fixSummary(t))
	case further.Command != "": // the title has the problem
		return report.ActionNext, screen.Row{Label: screen.Next, Command: further.Command}
	case !further.IsEmpty():
		return report.ActionNext, screen.Next.Row(further.Text)
	case r.sizer.History == nil && sizes.Unavailable(r.snap) != "":
		return report.ActionNext, screen.Next.Row("Ask again when you can read a Prometheus that scrapes the kubelets; --prometheus URL names another one. Until then, top workloads without --since shows the present usage.")
	case t.unconfirmed.count > 0:
		return report.ActionNext, screen.Next.Row("Make sure that Prometheus scrapes every kubelet of this cluster, or name another server with --prometheus URL.")
	case t.unchecked > 0:
		return report.ActionNext, screen.Next.Row("Ask again with the permission to list " + sizes.UnreadResource(t.unreadReason) + ".")
	case t.all > 0 && t.unsized.count == t.all:
		return report.ActionNext, screen.Next.Row("Ask again with a history that covers 7 days, or the whole of a --since of at least 24h.")
	case r.LowerLimits != nil:
		return report.ActionOK, screen.OK.Row("No edit is offered while the limits stay.")
	}
	return report.ActionOK, screen.OK.Row("No edit is offered.")
}

// title leads with what the forecast frees. Without one, it counts the containers.
func (r *Review) title(t tally) string {
	period := ""
	if h := r.sizer.History; h != nil && h.Covered() > 0 {
		period = " (" + check.Duration(h.Covered()) + " of history)"
	}
	containers := check.Plural(t.all, "container")
	share := func(n int, singular, plural string) string {
		return fmt.Sprintf("%d of %s %s", n, containers, check.Verb(n, singular, plural))
	}
	switch {
	case r.Saving != nil:
		return check.Plural(t.changed, "change") + " " + effectOf(r.Saving, t.changed) + period
	case t.tooHigh > 0 && t.tooLow > 0:
		return fmt.Sprintf("%s too much, and %d too little%s", share(t.tooHigh, "requests", "request"), t.tooLow, period)
	case t.tooHigh > 0:
		return share(t.tooHigh, "requests", "request") + " too much" + period
	case t.tooLow > 0:
		return share(t.tooLow, "requests", "request") + " too little" + period
	case r.sizer.History == nil:
		return "No history to size " + containers
	case t.all == 0:
		return "No container to size" + period
	case t.unsized.count == t.all:
		return "The history gives no size for " + containers
	case t.unchecked > 0:
		return "The sizes of " + check.Plural(t.unchecked, "container") + " could not be checked" + period
	case t.toExplain > 0:
		return share(t.toExplain, "reaches a limit or grows", "reach a limit or grow") + period
	case r.LowerLimits != nil:
		return share(r.LowerLimits.Containers, "has", "have") + " idle memory up to the limit" + period
	}
	return "No change for " + containers + period
}

// totals returns the requests before and after the fixes, or "" without any.
func (r *Review) totals() string {
	if r.Requests == nil {
		return ""
	}
	fromTo := func(total report.ReviewTotal, format func(int64) string) string {
		if format(total.Before) == format(total.After) {
			return format(total.Before)
		}
		return format(total.Before) + " → " + format(total.After)
	}
	return "requests: CPU " + fromTo(r.Requests.CPU, roughCPU) + ", memory " + fromTo(r.Requests.Memory, roughMemory)
}

// roughCPU formats a total with the precision that its size calls for.
func roughCPU(milliCPU int64) string {
	if milliCPU < 10_000 {
		return compose.MilliCPU(milliCPU)
	}
	return check.TrimZeros(strconv.FormatFloat(float64(milliCPU)/1000, 'f', 1, 64))
}

func roughMemory(bytes int64) string {
	switch {
	case bytes == 0:
		return "0"
	case bytes < 1<<30:
		return strconv.FormatFloat(float64(bytes)/(1<<20), 'f', 0, 64) + "Mi"
	}
	return check.TrimZeros(strconv.FormatFloat(float64(bytes)/(1<<30), 'f', 1, 64)) + "Gi"
}

// protection returns the steps that protect local data before any request may change.
func (r *Review) protection() change.Steps {
	if len(r.Delivered) == 0 || len(r.Delivered[0].Steps.Protection()) == 0 {
		return nil
	}
	return r.Delivered[0].Steps
}

func (r *Review) fixSummary(t tally) string {
	if len(r.protection()) > 0 {
		return check.Sentences(r.Delivered[0].Summary, "Until then, -o patch has no edit.", r.Consequences)
	}
	changes := "the change"
	if t.changed > 1 {
		changes = fmt.Sprintf("the %d changes", t.changed)
	}
	how := " with -o patch."
	if slices.ContainsFunc(r.Delivered, func(fix Change) bool { return fix.Routed }) {
		how = " with -o patch, or in the source for Helm and GitOps."
	}
	return check.Sentences("Apply "+changes+how, r.Consequences)
}

func limitsText(lowered int) string {
	if lowered == 0 {
		return "No limit changes."
	}
	return check.Plural(lowered, "memory limit") + check.Verb(lowered, " falls", " fall") + " too. " + sizes.LowerLimitRisk.Text
}

// lowerLimitsOffer says what --lower-limits would free, and at which risk. It is "" if that is nothing.
func (r *Review) lowerLimitsOffer() string {
	gain := r.LowerLimits
	if gain == nil {
		return ""
	}
	text := lowerLimitsFlag + " frees " + roughMemory(gain.MemoryBytes)
	if len(r.Delivered) > 0 {
		text += " more"
	}
	text += " in " + check.Plural(gain.Containers, "container")
	switch saves := ptr.Deref(gain.Saves, report.PlanSize{}); {
	case ptr.Deref(saves.HourlyCost, 0) > 0:
		text += ", " + check.FormatMonthlyCost(*saves.HourlyCost)
	case saves.Nodes > 0:
		text += ", and " + check.Plural(saves.Nodes, "node")
	case gain.Saves != nil:
		text += ", but no node"
	}
	return text + ". Over twice " + check.Verb(gain.Containers, "its", "their") + " peak so far would then be an OOM kill."
}

// warning returns the most severe harm of the fixes, and counts the others. The action already names the risk of lower
// limits, and what Helm or GitOps would revert.
func (r *Review) warning() string {
	var all report.Cautions
	seen := map[report.Caution]bool{sizes.LowerLimitRisk: true}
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
	return worst.Text + " The fixes have " + check.Plural(len(all)-1, "more warning") + "."
}

// furtherProblem returns a row without a label, for what no edit solves: a loss that keeps some sizes out, or else the first container
// that hit a limit or still grows. It is empty if there is neither.
func (r *Review) furtherProblem() screen.Row {
	if loss := r.offer.Averted; !loss.IsEmpty() {
		return screen.Row{Text: loss.Advice() + ", and ask again. The sizes that are left out would free a node with " + loss.What() + "."}
	}
	for _, w := range r.workloads {
		i := slices.IndexFunc(w.Containers, func(c sizes.Container) bool { return slices.ContainsFunc(c.Sizes(), needsExplaining) })
		if subject := explainArgument(w); i >= 0 && subject != "" {
			r.pin(w, w.Containers[i].Name)
			return screen.Row{Text: w.Name + " " + troubleOf(&w.Containers[i]) + ". To see why:",
				Command: change.Plugin("explain", subject, "-n", w.Namespace).Flags(r.options.HistoryFlags...).String()}
		}
	}
	return screen.Row{}
}

// troubleOf says why a container needs explaining.
func troubleOf(c *sizes.Container) string {
	switch {
	case c.Memory.LimitHit == sizes.OOMKilled:
		return "was OOMKilled"
	case c.Memory.Grows:
		return "uses ever more memory"
	case c.Memory.LimitHit == sizes.NearLimit:
		return "came near its memory limit"
	}
	return "was throttled"
}

// explainArgument returns the workload as explain takes it, or else one of its pods, or "".
func explainArgument(w *sizes.Workload) string {
	if kind, isSelectable := workload.Selectable(w.Kind); isSelectable {
		return workload.Ref{Kind: kind, Name: w.Name}.Argument()
	}
	if len(w.Pods) == 0 {
		return ""
	}
	return "pod/" + w.Pods[0].Name
}

func (r *Review) pin(w *sizes.Workload, container string) {
	for i := range r.Rows {
		row := &r.Rows[i]
		row.IsPinned = row.Container == container && subjectOfRow(row) == workload.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
	}
}

func (r *Review) evidence() string {
	if r.sizer.History == nil {
		return "no history was read"
	}
	parts := []string{"likely from Prometheus"}
	isUnchecked := func(w *sizes.Workload) bool { return w.IsChanged() && w.Fix.Check.Outcome != report.Admissible }
	switch {
	case len(r.Delivered) == 0:
		return parts[0]
	case slices.ContainsFunc(r.workloads, isUnchecked):
		parts = append(parts, "fix not checked")
	default:
		parts = append(parts, "checked locally")
	}
	if r.Saving != nil {
		parts = append(parts, "saving simulated")
	}
	return strings.Join(parts, "; ")
}
