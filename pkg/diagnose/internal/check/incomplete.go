package check

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Incomplete returns the answer of a report with failed reads. A problem is still reported, but a healthy result becomes unknown.
func Incomplete(r report.Report) *report.Answer {
	if r.Answer == nil {
		return nil
	}
	a := *r.Answer
	i := slices.IndexFunc(r.Incomplete, func(f report.FailedRead) bool { return !f.LacksPermission() })
	if i >= 0 { // another run helps before more access does
		read := r.Incomplete[i]
		a.Unread, a.UnreadCommand = "could not "+read.Request+": "+cmp.Or(read.Error, string(read.Reason)), ""
	}
	switch verifies := r.Kind == report.VerifyReport; {
	case verifies && a.State == report.StateFixed && i >= 0:
		a.State, a.Fix = report.StateTooEarly, nil
	case !verifies && a.Role == report.RoleHealthy:
		a.State = report.EvidenceMissing.State()
	default:
		return &a
	}
	a.Title, a.Role, a.Reason = report.TitleIncomplete, report.RoleUnknown, ReasonNotChecked
	a.Cap(report.Likely)
	return &a
}
