package check

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Next returns a remedy that gathers information instead of changing something. Its result decides the fix. steps may be nil.
func Next(summary string, steps change.Steps) Remedy {
	return Remedy{Summary: summary, Steps: steps, Action: report.ActionNext}
}

// Wait returns a remedy which says that the problem ends by itself, and when. The screen's label says "Wait", so summary need not.
func Wait(summary string) Remedy { return Remedy{Summary: summary, Action: report.ActionWait} }

// Does returns the action that the remedy asks the user to take: the one that its rule set, or else the one that follows from its steps.
func (r Remedy) Does() report.Action {
	onlyReads := r.Steps.Runnable() && r.Steps.Effect() == change.Reads && len(r.Settings) == 0
	switch {
	case r.Action != "":
		return r.Action
	case r.NoChange:
		return report.ActionOK
	case onlyReads:
		return report.ActionNext
	}
	return report.ActionFix
}

// isPassive reports whether a remedy asks the reader to do nothing.
func isPassive(r Remedy) bool { return r.Does() == report.ActionOK || r.Does() == report.ActionWait }

// Does returns the action that an answer about the finding has if no data is missing.
func (f Finding) Does() report.Action { return actionOf(Draft{Finding: f}, false) }

// actionOf returns the action of an answer, which is that of the first remedy that it shows. Without a remedy, the action is to get missing
// data if the answer is uncertain, to wait if the problem is transient, or else nothing.
func actionOf(d Draft, lacksData bool) report.Action {
	if lead, ok := LeadingRemedy(d.Remedies); ok {
		return lead.Does()
	}
	isOpenProblem := d.Severity != report.Info && d.Confidence != report.Proven
	switch {
	case d.Role == report.RoleUnknown && lacksData:
		return report.ActionNext
	case d.Passing:
		return report.ActionWait
	case isOpenProblem && lacksData:
		return report.ActionNext
	}
	return report.ActionOK
}
