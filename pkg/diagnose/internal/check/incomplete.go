package check

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Incomplete returns a copy of the report's answer, adjusted for its failed reads: a problem is still reported, but a healthy or "fixed"
// result becomes unknown. The workarounds then replace the advice of "fixed".
func Incomplete(r report.Report, workarounds ...Remedy) *report.Answer {
	if r.Answer == nil {
		return nil
	}
	a := *r.Answer
	i := slices.IndexFunc(r.Incomplete, func(f report.FailedRead) bool { return !f.LacksPermission() })
	retryMayHelp := i >= 0
	if retryMayHelp { // suggest a retry before more permissions
		read := r.Incomplete[i]
		a.Unread = "could not " + read.Request + ": " + cmp.Or(read.Error, string(read.Reason))
		a.UnreadCommand = ""
	}
	isVerify := r.Kind == report.VerifyReport
	switch {
	case isVerify && a.State == report.StateFixed && retryMayHelp: // a missing permission alone does not withdraw "fixed"
		a.State = report.StateTooEarly
		a.Fix = SelectFix(workarounds)
		a.Action = report.ActionNext
	case !isVerify && a.Role == report.RoleHealthy:
		a.State = report.EvidenceMissing.State()
	default:
		return &a // the result stands
	}
	if a.Fix == nil {
		a.Action = report.ActionNext
	}
	a.Title = report.TitleIncomplete
	a.Role = report.RoleUnknown
	a.Reason = ReasonNotChecked
	a.Cap(report.Likely)
	return &a
}

// Unproven returns a copy of a report whose answer and lead are at most likely, because a read failed that could have changed them.
func Unproven(r report.Report) report.Report {
	if r.Answer == nil || r.Answer.Code == report.EvidenceMissing { // that answer states no cause
		return r
	}
	r.Answer = new(*r.Answer)
	r.Answer.Cap(report.Likely)
	if len(r.Findings) > 0 {
		r.Findings = slices.Clone(r.Findings)
		r.Findings[r.LeadIndex()].Cap(report.Likely)
	}
	return r
}
