package render

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// Scan writes the rows of a scan as a table or, if open is set, each row in full.
func Scan(w io.Writer, r report.Report, open bool, s Style) error {
	if !open {
		return ScanTable(w, r, ScanOptions{}, s)
	}
	p := answerPage(s)
	p.scanDown(ScanDown(r))
	for i := range r.Scan.Rows {
		p.scanRow(r, i)
		p.blank()
	}
	p.scanSummary(*r.Scan)
	p.incomplete(r, true)
	return p.flush(w)
}

// scanSummary counts what was scanned, and says what was not.
func (p *page) scanSummary(s report.Scan) {
	p.prose(0, p.palette.strong, Scanned(s))
	rows := scanProtections(s, len(s.Protected))
	if len(rows) > 0 && len(s.Rows) == 0 { // no row has a command
		rows = append(rows, scanNext(s)...)
		p.blank()
	}
	writeRowsAroundAction(p, append(rows, scanGaps(s, true)...))
}

// scanProtections returns a row for each of the first workloads that keep nodes.
func scanProtections(s report.Scan, limit int) (rows []screen.Row) {
	label := screen.Also
	for i, protected := range s.Protected {
		if i == limit {
			return append(rows, label.Row(fmt.Sprintf("and %d more in -o wide", len(s.Protected)-i)))
		}
		rows = append(rows, label.Row(compose.Protection(protected)))
		label = screen.NoLabel
	}
	return rows
}

func scanNext(s report.Scan) []screen.Row {
	if s.Next == "" {
		return nil
	}
	return []screen.Row{{Label: screen.Next, Command: s.Next}}
}

// scanGaps says what a scan did not check, and what would help. It does not repeat the summary line.
func scanGaps(s report.Scan, inFull bool) (rows []screen.Row) {
	if s.NotJudged > 0 {
		rows = append(rows, screen.Note.Row(countOf(s.NotJudged, "more unhealthy pod")+" not analyzed. Narrow the scan with -n or -l."))
	}
	if gap := s.NotChecked; leadsWithNotChecked(s) {
		rows = append(rows, screen.Row{Label: screen.Next, Text: gap.Advice, Command: gap.Command})
	}
	rows = append(rows, compose.UnreadFiles(s.NotRead, inFull)...)
	label := screen.Missing
	if len(s.NotRead) > 0 {
		label = screen.NoLabel
	}
	if text := Unmeasured(s); text != "" && !leadsWithUnmeasured(s) {
		rows = append(rows, label.Row(text))
		label = screen.NoLabel
	}
	if s.Missing != "" {
		rows = append(rows, label.Row(s.Missing))
		label = screen.NoLabel
	}
	if gap := s.NotChecked; gap != nil && !leadsWithNotChecked(s) {
		shown := *gap
		if isScript := strings.Contains(gap.Command, "\n"); isScript && !inFull { // it would be longer than the problems
			shown = report.ScanGap{What: gap.What, Advice: "-o wide shows how to save what that needs."}
		}
		rows = append(rows, compose.NotChecked(label, shown)...)
		label = screen.NoLabel
	}
	return append(rows, compose.NotChecked(label, s.Skipped...)...)
}

// scanSpecNotes returns the row that counts the notes of manifests. It knows no filter, so a filtered scan has none.
func scanSpecNotes(r report.Report) []screen.Row {
	if r.Spec == nil || r.Scan.Filtered > 0 {
		return nil
	}
	return []screen.Row{screen.Note.Row(r.Spec.Notes[0].Long)}
}

// readNoWorkload reports whether an input gave a scan nothing to check.
func readNoWorkload(s report.Scan) bool {
	return s.Pods.AtLeast && !s.Incomplete && s.Pods.Total+s.Nodes.Total+s.Manifests+len(s.Rows)+s.Filtered == 0
}

// leadsWithNotChecked reports whether a scan has nothing to show but that its input is too partial.
func leadsWithNotChecked(s report.Scan) bool {
	return s.NotChecked != nil && len(s.Rows)+len(s.Interrupted)+s.Filtered+s.Starting == 0
}

// leadsWithUnmeasured reports whether a complete scan found no problem but could not measure some pods, which its summary line then says.
func leadsWithUnmeasured(s report.Scan) bool {
	isWhole := !s.Pods.AtLeast && !s.Nodes.AtLeast && !leadsWithNotChecked(s)
	return len(s.Rows)+s.Filtered+s.Starting == 0 && isWhole && s.Pods.Total > 0 && Unmeasured(s) != ""
}

// Unmeasured returns a warning that says for how many pods CPU throttling or memory usage was not checked. It returns "" if there are no
// more such pods than pods with a reported problem.
func Unmeasured(s report.Scan) string {
	if s.Manifests > 0 && s.Pods.Total == 0 {
		return fmt.Sprintf("Only the spec was checked for %s: not usage, throttling, node fit, injected containers, or settings outside the input.", countOf(s.Manifests, "manifest"))
	}
	if s.Pods.Total-s.Pods.Measured <= s.Pods.Hurt-s.Pods.Uncreated {
		return ""
	}
	unmeasured := fmt.Sprintf("%d of %s", s.Pods.Total-s.Pods.Measured, countOf(s.Pods.Total, "pod"))
	if limited := s.Pods.Total - s.Pods.Measured - s.Pods.NoCPULimit; limited <= 0 {
		return fmt.Sprintf("Only the status was read for %s, not memory usage.", unmeasured)
	} else if s.Pods.NoCPULimit > 0 {
		withoutUsage := s.Pods.Total - s.Pods.Measured - s.Pods.UsageOnly
		return fmt.Sprintf("CPU throttling was not checked for %d of %s, and memory usage for %d.", limited, countOf(s.Pods.Total, "pod"), withoutUsage)
	}
	if s.Pods.UsageOnly == s.Pods.Total-s.Pods.Measured {
		return fmt.Sprintf("CPU throttling was not checked for %s.", unmeasured)
	}
	if n := s.Pods.UsageOnly; n > 0 {
		return fmt.Sprintf("CPU throttling was not checked for %s. Current usage was read for %d of them.", unmeasured, n)
	}
	return fmt.Sprintf("Only the status was read for %s, not CPU throttling or memory usage.", unmeasured)
}

// Scanned returns the summary line: how many problems affect how many of the scanned pods and nodes.
func Scanned(s report.Scan) string {
	var summary string
	switch {
	case len(s.Rows) > 0 && s.Period != nil:
		summary = phaseSummary(s)
	case len(s.Rows) > 0:
		summary = problemCountSummary(s)
	default:
		summary = emptyScanSummary(s)
		if s.Period != nil {
			summary += ", with " + periodText(*s.Period)
		}
		if len(s.Interrupted) > 0 && s.Filtered == 0 {
			summary = countOf(len(s.Interrupted), "workload") + " lost pods recently. " + summary
		}
		if len(s.Protected) > 0 {
			summary = countOf(len(s.Protected), "workload") + " protected from scale-down. " + summary
		}
	}
	if s.Of != "" && !readNoWorkload(s) {
		summary += " (" + s.Of + ")"
	}
	return summary
}

// problemCountSummary returns the summary of a scan that has rows, such as "2 problems affect 3 of 40 pods".
func problemCountSummary(s report.Scan) string {
	var affected []string
	s.Pods.Hurt -= s.Pods.Uncreated
	if s.Pods.Hurt > 0 {
		affected = append(affected, affectedOfTotal(s.Pods, "pod"))
	}
	if s.Pods.Uncreated > 0 {
		affected = append(affected, countOf(s.Pods.Uncreated, "missing pod"))
	}
	if s.Nodes.Hurt != 0 {
		affected = append(affected, affectedOfTotal(s.Nodes, "node"))
	}
	switch {
	case len(affected) == 0:
		return countOf(len(s.Rows), "problem")
	case len(s.Rows) == 1:
		return "1 problem affects " + strings.Join(affected, " and ")
	}
	return fmt.Sprintf("%d problems affect %s", len(s.Rows), strings.Join(affected, " and "))
}

// affectedOfTotal says how many of the scanned pods or nodes are affected, such as "3 of 40 pods".
func affectedOfTotal(count report.ScanCount, noun string) string {
	switch {
	case count.Total < count.Hurt: // the total is not known
		return countOf(count.Hurt, noun)
	case count.AtLeast:
		return fmt.Sprintf("%d of %s or more", count.Hurt, countOf(count.Total, noun))
	}
	return fmt.Sprintf("%d of %s", count.Hurt, countOf(count.Total, noun))
}

// emptyScanSummary returns the summary of a scan without rows. It says what was not read, not measured or filtered out, if anything.
func emptyScanSummary(s report.Scan) string {
	const partlyChecked = "Partly checked: no problem in what was read"
	noPodsOrHiddenRows := s.Pods.Total+s.Filtered == 0
	unmeasuredPods := s.Pods.Total - s.Pods.Measured
	switch {
	case len(s.NotFound) > 0:
		return "Not checked: " + screen.FirstNames(s.NotFound)
	case leadsWithNotChecked(s):
		return "Not checked: " + s.NotChecked.What
	case noPodsOrHiddenRows && s.Incomplete:
		return partlyChecked
	case noPodsOrHiddenRows && s.Manifests > 0 && !s.Pods.AtLeast:
		return "No problems found in " + countOf(s.Manifests, "pod spec")
	case readNoWorkload(s):
		return "Not checked: no workload was read from the input"
	case s.Pods.Total+s.Nodes.Total+s.Manifests == 0:
		return "Nothing to scan"
	case s.Pods.AtLeast || s.Nodes.AtLeast:
		return "Partly checked: not every object could be read. No problem in the rest"
	case s.Filtered > 0:
		return fmt.Sprintf("No problem matches the filter, which hides %s", countOf(s.Filtered, "other"))
	case s.Starting > 0:
		return fmt.Sprintf("%s not ready yet, and no problem found so far", countOf(s.Starting, "pod"))
	case s.Pods.NoCPULimit >= unmeasuredPods && Unmeasured(s) != "":
		return fmt.Sprintf("Not checked: memory of %s. No other problem found", countOf(unmeasuredPods, "pod"))
	case s.Pods.UsageOnly > 0, s.Pods.NoCPULimit > 0 && Unmeasured(s) != "":
		summary := fmt.Sprintf("Not checked: CPU throttling of %s", countOf(unmeasuredPods-s.Pods.NoCPULimit, "pod"))
		if withoutUsage := unmeasuredPods - s.Pods.UsageOnly; withoutUsage > 0 {
			summary += fmt.Sprintf(", and memory of %d", withoutUsage)
		}
		return summary + ". No other problem found"
	case Unmeasured(s) != "":
		return fmt.Sprintf("Not checked: CPU throttling and memory of %s. No other problem found", countOf(unmeasuredPods, "pod"))
	case s.Incomplete:
		return partlyChecked
	}
	summary := "No problems found"
	if len(s.Interrupted) > 0 {
		summary = "No other problem found"
	}
	if s.Pods.SampledOnce > 0 && s.Period == nil {
		summary += "; memory growth was not measured"
	}
	return summary
}

// affectedCount counts the affected pods, or the nodes if no pod is affected.
func affectedCount(row report.ScanRow) string {
	if row.Pods > 0 {
		return countOf(row.Pods, "pod")
	}
	return countOf(row.Nodes, "node")
}

// rowSubject returns the name of the object to fix for a scan row, with the number of nodes or other workloads that share the cause.
func rowSubject(row report.ScanRow) string {
	s := row.Subject
	name := qualified(s.Namespace, s.Name)
	switch {
	case s.Kind == "Node" && row.Nodes > 1:
		name = countOf(row.Nodes, "node") + ", " + s.Name
	case s.Kind == "Node" || s.Kind == "NodePool":
		name = capitalizeKind(s.Kind, lower(s.Kind)+" "+s.Name)
	case s.Kind == pdbKind:
		name = withOthers("PDB "+name, len(row.Workloads)-1)
	case len(row.Workloads) > 1:
		name += fmt.Sprintf(" and %d more", len(row.Workloads)-1)
	}
	if s.File != "" {
		name += " in " + s.File
	}
	return name
}

// age formats the time since at, as kubectl does.
func age(now, at time.Time) string {
	if at.IsZero() || now.Before(at) {
		return none
	}
	return duration.HumanDuration(now.Sub(at))
}

// scanRow writes a row in full: its headline, figures, affected objects and fix.
func (p *page) scanRow(r report.Report, i int) {
	row := r.Scan.Rows[i]
	s := compose.ScanRow(row)
	s.Subject = cmp.Or(s.Subject, rowSubject(row))
	if row.Accepted {
		s.Title += acceptedMark
	}
	s.Facts = append(s.Facts, screen.Detail.Row("affects "+affectedText(row, r.ObservedAt.Time)))
	if row.Owner != "" && row.Owner != row.Subject.Namespace {
		s.Facts = append(s.Facts, screen.NoLabel.Row("owner: "+row.Owner))
	}
	writeScreen(p, s)
	writeUndoSection(p, "UNDO", compose.UndoOf(*row.Answer))
}

// affectedText describes how many pods or nodes a row affects, for how long, and in which workloads.
func affectedText(row report.ScanRow, now time.Time) string {
	text := affectedCount(row)
	if row.Down > 0 && row.Down < row.Pods {
		text += fmt.Sprintf(", %d unavailable", row.Down)
	} else if row.Down > 0 {
		text += ", unavailable"
	}
	if last := age(now, row.Last.Time); row.Phase == report.PhaseOver && last != none {
		text += ", last " + last + " ago"
	} else if since := age(now, row.Since.Time); since != none {
		text += ", for " + since
	}
	if row.Episode != nil && row.Episode.Count > 1 && row.Pods > 1 {
		text += fmt.Sprintf(", %d times in all", row.Episode.Count)
	}
	if len(row.Workloads) > 1 {
		var names []string
		for _, subject := range row.Workloads {
			names = append(names, qualified(subject.Namespace, subject.Name))
		}
		text += ": " + strings.Join(names, ", ")
	}
	return text
}

// ScanLine is a row of a scan as text.
type ScanLine struct {
	Subject, State, Fix string
	// Affected is the count of affected objects, and AffectedInFull its long form.
	Affected, AffectedInFull string
	// Since is the age of the problem or, with a period, its time.
	Since string
	// Owner is "" unless a label names it.
	Owner string
}

// Scan are the rows of a scan.
func (v View) Scan() []ScanLine {
	if v.r.Scan == nil {
		return nil
	}
	return scanLines(v.r)
}

func scanLines(r report.Report) (lines []ScanLine) {
	reasons := scanReasons(r)
	if r.Scan.Period != nil {
		reasons = countedReasons(r)
	}
	for i, row := range r.Scan.Rows {
		now := r.ObservedAt.Time
		line := ScanLine{Affected: affectedCount(row), Since: age(now, row.Since.Time), State: reasons[i], Subject: rowSubject(row), Fix: scanFix(r, row), AffectedInFull: affectedText(row, now)}
		if r.Scan.Period != nil {
			line.Since = scanWhen(r, row)
		}
		if hasOwnOwner(row) {
			line.Owner = withOthers(row.Owner, len(row.Owners))
		}
		lines = append(lines, line)
	}
	return lines
}

// TimeHeading returns the heading of the column for [ScanLine.Since].
func TimeHeading(s report.Scan) string {
	if s.Period != nil {
		return "When"
	}
	return "Age"
}

// ScanNames writes each row's subject and affected workloads once, as kubectl does with -o name.
func ScanNames(w io.Writer, r report.Report) error {
	seen := map[string]bool{}
	for _, row := range r.Scan.Rows {
		for _, s := range append([]report.Subject{row.Subject}, row.Workloads...) {
			name := lower(s.Kind) + "/" + Escape(s.Name) + "\n"
			if seen[name] || s.Name == "" {
				continue
			}
			seen[name] = true
			if _, err := io.WriteString(w, name); err != nil {
				return err
			}
		}
	}
	return nil
}
