package scan

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A workload has one row for one cause, whether the present or a history shows it. This file joins the two.

// signal is a kind of problem that a scan looks for in a history.
type signal int

const (
	oomKill signal = iota + 1
	throttling
	eviction
	growth
)

// Cause identifies an incident.
type Cause struct {
	Workload  report.Subject
	signal    signal
	container string
}

// CauseOf returns the incident to which a finding about a pod of a workload belongs. It returns false if no history is searched for it.
func CauseOf(workload report.Subject, f report.Finding) (Cause, bool) {
	cause := Cause{Workload: Lasting(workload), container: f.Subject.Container}
	switch {
	case f.Category() == report.CategoryOOMKill, f.Code == report.ContainerStartOOM:
		cause.signal = oomKill
	case f.Code.Has(report.Throttling):
		cause.signal = throttling
	case f.Category() == report.CategoryEvicted && !isByAutoscaler(f):
		cause.signal = eviction
		cause.container = ""
	case f.Code == report.MemoryGrows:
		cause.signal = growth
	}
	return cause, cause.signal != 0
}

// Incident is what a history shows of one cause in all pods of a workload.
type Incident struct {
	Cause    Cause
	Severity report.Severity
	Episode  report.Episode
	// Judged is the pod that had the problem last, and Finding the index of that problem in its report.
	Judged  Judged
	Finding int
}

// withIncidents adds a row for each incident. A row of the present stands for it if that problem lasts, and is otherwise replaced.
func withIncidents(rows []*row, context Context) []*row {
	present := map[Cause]*row{}
	for i := range context.Incidents {
		present[context.Incidents[i].Cause] = nil
	}
	rows = slices.DeleteFunc(rows, func(r *row) bool {
		first, isIncident := present[r.cause]
		switch lasts := isIncident && r.Phase == report.PhaseNow; {
		case lasts && first == nil:
			present[r.cause] = r
		case lasts:
			first.merge(r)
		}
		return isIncident
	})
	for i := range context.Incidents {
		incident := &context.Incidents[i]
		r := present[incident.Cause]
		if r == nil {
			r = incident.row(context.At)
		}
		r.Subject = incident.Cause.Workload
		r.Workloads = []report.Subject{r.Subject}
		r.addEpisode(incident.Episode)
		if r.finding.Occurred != nil { // the kernel log can show more kills than the history
			r.Episode.Count = max(r.Episode.Count, int(r.finding.Occurred.Count))
		}
		if r.Code == report.ContainerMemoryLimitOOM && !r.Over && hasFixOfItsCode(r.finding) {
			r.Fix = "raise the limit" // the table needs room for the time
		}
		rows = append(rows, r)
	}
	return rows
}

// hasFixOfItsCode reports whether a finding leads with its first remedy, and has no words of its own for that.
func hasFixOfItsCode(f report.Finding) bool {
	return f.ShortFix == "" && len(f.Remedies) > 0 && f.Remedies[0].Leads && f.Remedies[0].Short == ""
}

// row returns the row of an incident that only the history shows. It keeps its severity unless it is resolved.
func (incident *Incident) row(at time.Time) *row {
	j := &incident.Judged
	r := j.rowOf(check.FromReport(j.Report.Findings), incident.Finding)
	r.Subject = incident.Cause.Workload
	r.AcceptedBy = j.valuesOfRow(r)
	r.isRecalled = true
	r.Severity = slices.MinFunc([]report.Severity{r.Severity, incident.Severity}, compareSeverities)
	hasStopped := incident.Cause.signal == eviction || at.Sub(incident.Episode.Last.Time) > report.CurrentFor
	if hasStopped && r.Phase == report.PhaseNow {
		r.Phase = report.PhaseOver
	}
	if isResolved(r.finding) {
		r.resolve()
		r.Fix = ""
	}
	r.finding.Severity = r.Severity
	return r
}

func compareSeverities(left, right report.Severity) int { return left.Rank() - right.Rank() }

// isResolved reports whether a finding's action is to change nothing, as after a raise of the limit or a rollback.
func isResolved(f report.Finding) bool {
	return f.Key == check.KeyCuredByLaterJob || slices.ContainsFunc(f.Remedies, func(r report.Remedy) bool { return r.Leads && r.NoChange })
}

// addEpisode gives a row the count and the times that a history shows. A problem that lasts can have newer evidence.
func (r *row) addEpisode(episode report.Episode) {
	r.Episode = &episode
	r.Since = episode.First
	r.onset = episode.First.Time
	if r.Phase != report.PhaseNow || r.Last.Before(&episode.Last) {
		r.Last = episode.Last
	}
}
