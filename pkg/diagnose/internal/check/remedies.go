package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// assurance is how well a remedy is known to work. Lower is better.
type assurance int

const (
	simulatedCure assurance = iota
	admissible
	unchecked
	search // it only asks where else the pod would fit
	failed
)

// assuranceOf ranks a remedy by the outcome of its check. Lower is better.
func assuranceOf(r Remedy) assurance {
	switch {
	case Failed(r):
		return failed
	case IsNodeSearch(r):
		return search
	case r.Check != nil && r.Check.Outcome == report.Clears:
		return simulatedCure
	case r.Check != nil && r.Check.Outcome == report.Admissible:
		return admissible
	}
	return unchecked
}

// Failed reports whether a remedy was checked and does not work.
func Failed(r Remedy) bool { return r.Check != nil && r.Check.Outcome == report.Fails }

// IsNodeSearch reports whether a remedy only asks which other node would admit the pod.
func IsNodeSearch(r Remedy) bool { return r.Steps.Runs("kubectl", "noderes", "whatif") }

// isCheckable reports whether some check covers this kind of remedy. None covers advice or a program's setting.
func isCheckable(r Remedy) bool {
	simulated := r.Check != nil && r.Check.Reason != report.NotSimulated
	return IsNodeSearch(r) || (simulated && len(r.Settings) == 0)
}

// ChangesKubelet reports whether a remedy edits a kubelet's configuration.
func ChangesKubelet(r Remedy) bool {
	return slices.ContainsFunc(r.Steps.Edits(), func(e change.Edit) bool { return e.Kind == change.KubeletKind })
}

// isActionable reports whether a remedy has steps or settings, and is not only advice.
func isActionable(r Remedy) bool { return len(r.Steps)+len(r.Settings) > 0 }

// rankRemedies orders the remedies of a finding by their checks. A remedy that no check covers keeps the place that its
// rule gave it. Afterwards the first remedy is what the answer starts with, and it has not failed.
func rankRemedies(f *Finding) {
	if len(f.Remedies) == 0 {
		return
	}
	all := slices.Clone(f.Remedies) // findings can share them
	preferred := all[0]
	var usable, failures []Remedy
	for _, r := range all {
		if Failed(r) {
			failures = append(failures, r)
		} else {
			usable = append(usable, r)
		}
	}
	if len(usable) == 0 {
		usable = []Remedy{{Summary: strings.TrimSpace("No fix passed its check. " + preferred.Check.Detail), Short: "no fix passed its check"}}
	}
	usable, alternatives := splitAlternatives(usable)
	// A change of the kubelet affects every pod on the node, so no check moves it ahead of a change of the pod.
	sortMatching(usable, func(r Remedy) bool { return isCheckable(r) && ChangesKubelet(r) })
	sortMatching(usable, func(r Remedy) bool { return isCheckable(r) && !ChangesKubelet(r) })
	if i, afterAdvice := firstActionable(usable); !afterAdvice {
		usable = slices.Concat(usable[i:i+1], usable[:i], usable[i+1:])
	}
	// The short fix of the finding describes the remedy that its rule put first.
	first := &usable[0]
	outranked := isActionable(preferred) && !first.Steps.Equal(preferred.Steps)
	if displaced := Failed(preferred) || outranked; displaced && first.Short == "" {
		first.Short = "run explain on it"
	}
	f.Remedies = slices.Concat(confirmationStep(*f, usable), usable, alternatives, failures)
}

// splitAlternatives separates the remedies that can lead from those that are only offered instead.
func splitAlternatives(usable []Remedy) (leading, alternatives []Remedy) {
	for _, r := range usable {
		if r.Alternative {
			alternatives = append(alternatives, r)
		} else {
			leading = append(leading, r)
		}
	}
	if len(leading) == 0 {
		return alternatives[:1:1], alternatives[1:]
	}
	return leading, alternatives
}

// confirmationStep returns a step that confirms the cause before a destructive fix. It is nil if two sources already prove the cause.
func confirmationStep(f Finding, usable []Remedy) []Remedy {
	i, _ := firstActionable(usable)
	steps := usable[i].Steps.Confirmation()
	sources := map[string]bool{}
	for _, e := range f.Because {
		sources[cmp.Or(sourceName(e.Source), e.Source)] = true
	}
	proven := f.Confidence == report.Proven && cmp.Or(f.CauseConfidence, report.Proven) == report.Proven
	if corroborated := proven && len(sources) > 1; corroborated || len(steps) == 0 {
		return nil
	}
	return []Remedy{{Summary: strings.TrimRight(usable[i].Summary, ":.") + ". The fix cannot be undone, so confirm the cause first.", Short: usable[0].Short, Steps: steps}}
}

// sortMatching sorts the remedies that among selects by the outcome of their checks, and leaves the others in their places.
func sortMatching(remedies []Remedy, among func(Remedy) bool) {
	ranked := slices.DeleteFunc(slices.Clone(remedies), func(r Remedy) bool { return !among(r) })
	slices.SortStableFunc(ranked, func(a, b Remedy) int { return cmp.Compare(assuranceOf(a), assuranceOf(b)) })
	for i, r := range remedies {
		if among(r) {
			remedies[i], ranked = ranked[0], ranked[1:]
		}
	}
}

// firstActionable returns the index of the first remedy with steps or settings, or else 0. afterAdvice is set if the advice before it
// should be shown first, because those steps are risky, only query other nodes or are not needed.
func firstActionable(usable []Remedy) (i int, afterAdvice bool) {
	i = max(0, slices.IndexFunc(usable, isActionable))
	r, advice := usable[i], usable[0]
	applicable := r.Steps.Runnable() || len(r.Settings) > 0
	riskier := applicable && r.Cautions.Risky() && !advice.Cautions.Risky()
	return i, i > 0 && (IsNodeSearch(r) || riskier || advice.NoChange)
}

// maxAlternatives is how many alternatives an answer names.
const maxAlternatives = 2

// FixOf is the fix that an answer shows for a list of remedies. It is nil if each has failed its check.
func FixOf(remedies []Remedy) *report.Fix {
	usable := slices.DeleteFunc(slices.Clone(remedies), Failed)
	if len(usable) == 0 {
		return nil
	}
	usable, alternatives := splitAlternatives(usable)
	i, afterAdvice := firstActionable(usable)
	r := usable[i]
	fix := new(r.Output().AsFix())
	fix.Cautions, fix.YAML, fix.Verify, fix.Guessed = r.Cautions.Essential(), r.Steps.Snippet(), r.Verify, r.Guessed
	for _, other := range alternatives[:min(len(alternatives), maxAlternatives)] {
		if other.Steps.Runs("kubectl", "noderes", "budgets") {
			fix.Readings = append(fix.Readings, report.Step{Manual: other.Summary, Command: other.Steps.String()})
			continue
		}
		fix.Instead = append(fix.Instead, other.Summary)
	}
	// The summary of one of the plugin's own commands says what it is for.
	fix.Investigates = r.Steps.Runnable() && r.Steps.Effect() == change.Reads && !r.Steps.Runs("kubectl", "noderes")
	fix.Caution = fix.Cautions.String()
	if afterAdvice {
		fix.Safer = Sentences(usable[0].Summary, usable[0].Cautions.Essential().String())
	}
	return fix
}

// ShownCheck is the check of the first remedy with steps that has not failed. It is nil without one.
func ShownCheck(f Finding) *report.Check {
	for _, r := range f.Remedies {
		if len(r.Steps) > 0 && !Failed(r) {
			return r.Check
		}
	}
	return nil
}
