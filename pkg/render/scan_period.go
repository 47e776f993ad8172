package render

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// This file has the words for a scan with a period.

// periodTable is problemsTable for a scan with a period. A name has its namespace, which leaves room for the time.
func periodTable(r report.Report, shownElsewhere func(report.ScanRow) bool) screen.Table {
	t := screen.Table{Noun: "row", Columns: screen.Columns("NAME", "REASON", "WHEN", "OWNER", "FIX")}
	reasons := countedReasons(r)
	hasOwners := false
	for i, row := range r.Scan.Rows {
		if shownElsewhere(row) {
			continue
		}
		name := scanName(row)
		if row.Subject.Namespace != "" {
			name = withOthers(qualified(row.Subject.Namespace, row.Subject.Name), len(row.Workloads)-1)
		}
		hasOwners = hasOwners || hasOwnOwner(row)
		t.Add(name, reasons[i], scanWhen(r, row), withOthers(orNone(row.Owner), len(row.Owners)), orNone(scanFix(r, row)))
	}
	if !hasOwners {
		t.Drop("OWNER")
	}
	return t
}

// hasOwnOwner reports whether a label names the row's owner, which is otherwise a namespace.
func hasOwnOwner(row report.ScanRow) bool {
	isNamespace := func(s report.Subject) bool { return s.Namespace == row.Owner }
	return row.Owner != "" && !isNamespace(row.Subject) && !slices.ContainsFunc(row.Workloads, isNamespace)
}

// scanFix returns the short fix of a row. With a period, that is also where a row says that it is resolved.
func scanFix(r report.Report, row report.ScanRow) string {
	if r.Scan.Period != nil && row.Over {
		return "none: resolved"
	}
	return row.Fix
}

// episodeAmount returns how often or how long a problem happened, as in "x3" or "5h".
func episodeAmount(episode report.Episode) string {
	switch {
	case episode.ThrottledSeconds > 0:
		return roughDuration(time.Duration(episode.ThrottledSeconds) * time.Second)
	case episode.Count > 1:
		return fmt.Sprintf("x%d", episode.Count)
	}
	return ""
}

// roughDuration returns a duration in one unit.
func roughDuration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < 2*time.Hour:
		return fmt.Sprintf("%dm", d.Round(time.Minute)/time.Minute)
	case d < 4*day:
		return fmt.Sprintf("%dh", d.Round(time.Hour)/time.Hour)
	}
	return duration.ShortHumanDuration(d.Round(day))
}

// scanWhen returns "now", the time until a problem comes, or the time in UTC at which one began that is over.
func scanWhen(r report.Report, row report.ScanRow) string {
	const week = 7 * 24 * time.Hour
	began := cmp.Or(row.Since.Time, row.Last.Time).UTC()
	switch {
	case row.Phase == report.PhaseComing && row.Episode != nil:
		return "full in " + roughDuration(max(row.Episode.FullAt.Sub(r.ObservedAt.Time), 0))
	case row.Phase != report.PhaseOver:
		return "now"
	case began.IsZero():
		return "over"
	case r.ObservedAt.Sub(r.Scan.Period.From.Time) >= week || r.ObservedAt.Sub(began) >= week:
		return began.Format("01-02 15:04")
	}
	return began.Format("Mon 15:04")
}

// periodText names the time for which a scan's history has data.
func periodText(period report.ScanPeriod) string {
	text := duration.HumanDuration(period.Until.Sub(period.From.Time).Round(time.Minute)) + " of history"
	if period.IsOver {
		text += " until " + period.Until.UTC().Format("2006-01-02 15:04")
	}
	return text
}

// phaseSummary counts the problems of a scan by phase, such as "1 problem now, 1 coming and 4 over". It leaves out scale-down blockers.
func phaseSummary(s report.Scan) string {
	counts := map[report.Phase]int{}
	for _, row := range s.Rows {
		if len(row.KeptBy) == 0 {
			counts[row.Phase]++
		}
	}
	var parts []string
	for _, phase := range []report.Phase{report.PhaseNow, report.PhaseComing, report.PhaseOver} {
		switch count := counts[phase]; {
		case count > 0 && len(parts) == 0:
			parts = append(parts, countOf(count, "problem")+" "+string(phase))
		case count > 0:
			parts = append(parts, fmt.Sprint(count, " ", phase))
		}
	}
	if len(parts) == 0 {
		return problemCountSummary(s) + "; nothing else in " + periodText(*s.Period)
	}
	text := screen.JoinFirst(parts, len(parts)) + ", in " + periodText(*s.Period)
	if counts[report.PhaseOver] > 0 {
		text += "; times in UTC"
	}
	return text
}
