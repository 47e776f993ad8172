package diagnose

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// workloadCauseKey identifies the cause of a report whose answer is about a problem of a workload's pod, and is "" for any other.
// It leaves out what replicas differ in by chance, such as the evidence on their nodes, but not the problems of other containers.
func workloadCauseKey(r report.Report) string {
	if r.Workload.Kind == "" || r.Workload.Kind == "Pod" || r.Answer == nil || r.Answer.Fix == nil {
		return ""
	}
	lead := r.Findings[r.LeadIndex()]
	aboutSize := lead.Severity != report.Info && (lead.Code.Group() == report.GroupMemory || lead.Code.Group() == report.GroupCPU)
	aboutExit := lead.Category() == report.CategoryTerminated && lead.Subject.Container != "" && !lead.Past // a back-off is only an info
	aboutPod := lead.Severity != report.Info && lead.Subject.Kind == "Pod"
	needsAction := r.Answer.Action == report.ActionFix || r.Answer.Action == report.ActionNext
	if !needsAction || (!aboutSize && !aboutExit && !aboutPod) {
		return ""
	}
	var key strings.Builder
	fmt.Fprintf(&key, "%q %q %q %q", r.Workload, diagnosis.SharedCauseOf(lead), lead.Subject.Container, r.Answer.Action)
	if !aboutSize && !aboutExit { // its fix can be for one node
		key.WriteString(fixKey(r))
	}
	if movesPods := lead.Code.Group() == report.GroupPlacement && fixKey(r) == ""; movesPods {
		key.WriteString(r.Answer.Fix.Command)
	}
	for _, f := range r.Findings {
		if container := f.Subject.Container; f.Severity != report.Info && container != "" && container != lead.Subject.Container {
			fmt.Fprintf(&key, " %q %q", f.Code, container)
		}
	}
	return key.String()
}

// newSizes returns the requests and limits that a report's fix gives a workload, memory first. A removed limit is infinite.
func newSizes(r report.Report) (sizes []float64) {
	for _, field := range []string{"limits.memory", "requests.memory", "limits.cpu", "requests.cpu", "limits.ephemeral-storage", "requests.ephemeral-storage", "sizeLimit"} {
		size := 0.0
		for _, c := range r.Answer.Fix.Changes {
			repeatsTemplate := c.Object.Kind == "Pod" && len(r.Answer.Fix.Edits) > 0 // advice without edits has only the pod's values
			if !strings.HasSuffix(c.Field, field) || repeatsTemplate {
				continue
			}
			if amount, err := resource.ParseQuantity(c.New); err == nil {
				size += amount.AsApproximateFloat64()
			} else if c.New == change.None {
				size = math.Inf(1)
			}
		}
		sizes = append(sizes, size)
	}
	return sizes
}

// sortReplicas orders the reports of replicas with one cause. The largest change leads, unless it is a guess and another replica shows a fix
// that needs no other size, or a rollback.
func sortReplicas(reports []report.Report) {
	slices.SortStableFunc(reports, largestChangeFirst)
	needsNoSize := func(r report.Report) bool { return fixCertainty(r) == knownFix && slices.Max(newSizes(r)) == 0 }
	if i := slices.IndexFunc(reports, needsNoSize); i > 0 && fixCertainty(reports[0]) == guessedFix {
		moveBefore(reports, i, 0)
	}
	if i := slices.IndexFunc(reports, goesBack); i > 0 && fixCertainty(reports[0]) != knownFix {
		moveBefore(reports, i, 0)
	}
}

// goesBack reports whether an answer has a certain fix in place of one that would replace working pods.
func goesBack(r report.Report) bool {
	replacesPods := func(remedy report.Remedy) bool {
		return remedy.Guessed && remedy.Harm == report.HarmReplacesWorkingPods
	}
	return fixCertainty(r) == knownFix && slices.ContainsFunc(r.Findings[r.LeadIndex()].Remedies, replacesPods)
}

// moveBefore moves an item to an earlier index.
func moveBefore[T any](items []T, from, to int) {
	item := items[from]
	copy(items[to+1:from+1], items[to:from])
	items[to] = item
}

// largestChangeFirst orders the reports of replicas so that the fix of the first is enough for all. Among equals the worst comes first.
func largestChangeFirst(left, right report.Report) int {
	return cmp.Or(slices.Compare(newSizes(right), newSizes(left)), slices.Compare(weigh(left), weigh(right)))
}

func allHave(reports []report.Report, code report.Code) bool {
	return !slices.ContainsFunc(reports, func(r report.Report) bool {
		return !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == code })
	})
}

// moveFixesAhead lets a replica whose data show a fix lead over one for which the same failure only gets a look or a guess. Replicas differ
// in what was read of them, so the lead would otherwise depend on their number. A replica that cannot start also leads over the
// placement of one that runs. first returns the report that stands for a group.
func moveFixesAhead[Group any](groups []Group, first func(Group) report.Report) {
	for i, group := range groups {
		known := first(group)
		if fixCertainty(known) == noFixKnown {
			continue
		}
		yields := func(other Group) bool {
			knowsLess := fixCertainty(first(other)) < fixCertainty(known) && failsAlike(known, first(other))
			return knowsLess || waitsBesidePlaced(known, first(other))
		}
		if j := slices.IndexFunc(groups[:i], yields); j >= 0 {
			moveBefore(groups, i, j)
		}
	}
}

// waitsBesidePlaced reports whether one replica of a workload does not start, and the other only has a finding about its placement.
func waitsBesidePlaced(waiting, placed report.Report) bool {
	if waiting.Workload.Kind == "" || waiting.Workload != placed.Workload || placed.Answer == nil {
		return false
	}
	return lifecycle.Waiting(check.Finding{Finding: waiting.Findings[waiting.LeadIndex()]}) && placed.Answer.Code.Group() == report.GroupPlacement
}

// certainty is how much an answer knows about its fix.
type certainty int

const (
	noFixKnown certainty = iota
	guessedFix
	knownFix
)

func fixCertainty(r report.Report) certainty {
	switch {
	case r.Answer == nil || r.Answer.Action != report.ActionFix || r.Answer.Fix == nil:
		return noFixKnown
	case r.Answer.Fix.Guessed:
		return guessedFix
	}
	return knownFix
}

// failsAlike reports whether two reports are about the exits of one container in replicas of one workload.
func failsAlike(left, right report.Report) bool {
	if workloadCauseKey(left) == "" || workloadCauseKey(right) == "" || left.Workload != right.Workload {
		return false
	}
	one := left.Findings[left.LeadIndex()]
	other := right.Findings[right.LeadIndex()]
	isExit := func(f report.Finding) bool {
		return !f.Past && (f.Category() == report.CategoryTerminated || f.Code.Group() == report.GroupMemory)
	}
	return one.Subject.Container == other.Subject.Container && isExit(one) && isExit(other)
}

// showRolloutsOnce removes, in place, the Also row about a rollout from the replicas of a workload whose failing pod has it as Applied.
func showRolloutsOnce(reports []report.Report) {
	applied := map[report.Subject]bool{}
	for _, r := range reports {
		if r.Answer != nil && report.Figures(r.Answer.Figures).Has(check.FigureApplied) {
			applied[r.Workload] = true
		}
	}
	for i, r := range reports {
		if applied[r.Workload] && r.Answer != nil && r.Answer.Brief != nil {
			reports[i] = brief.WithoutRollouts(r)
		}
	}
}
