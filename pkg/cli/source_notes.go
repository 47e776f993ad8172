package cli

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/dump"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// warnUnreadable prints a warning for each distinct error that kept objects in the input from being decoded.
func warnUnreadable(w io.Writer, s *snapshot.Snapshot) {
	var causes []string
	lists := map[string][]string{}
	for _, g := range s.Unreadable() {
		if lists[g.Detail] == nil {
			causes = append(causes, g.Detail)
		}
		lists[g.Detail] = append(lists[g.Detail], strings.TrimSuffix(path.Base(g.Path), ".json"))
	}
	for _, cause := range causes {
		printMessage(w, fmt.Sprintf("warning: not all %s could be read: %s", strings.Join(lists[cause], ", "), cause))
	}
}

// printInputNotes says once how the input was read. A dump gets a summary. The user knows what a paste has, so that gets at most one note.
func (o *sourceOptions) printInputNotes() {
	if o.notesPrinted || !o.sound {
		return
	}
	o.notesPrinted = true
	w := o.errOut()
	if o.summary.IsDump() && !o.summary.OnlyMachine && !o.summary.OnlyManifests {
		for _, line := range describeDump(o.opened, o.summary, o.at) {
			printMessage(w, line)
		}
	}
	if len(o.summary.Notes) > 0 {
		printMessage(w, hinted+strings.Join(slices.Compact(o.summary.Notes), "; "))
	}
	if o.summary.MachineUnused && !o.aboutMachine {
		printMessage(w, hinted+"the files of a machine count only for explain node, placement and whatif")
	}
	if !o.showsUnreadFiles {
		warnUnreadFiles(w, o.opened)
	}
	for _, warning := range o.summary.Warnings {
		printMessage(w, "warning: "+warning)
	}
	if _, isDemo := o.recording(); !isDemo {
		warnUnreadable(w, o.opened)
	}
	if _, err := o.opened.File(inputs.AssumedWholeFile); err == nil && o.opened.Partial(podsFile) == nil {
		printMessage(w, hinted+"assuming that the input has all pods of the cluster, because it has several namespaces and DaemonSet pods on every node")
	}
}

const (
	podsFile = "cluster/pods.json"
	demoNote = hinted + "this is a demo; a printed command without --from acts on your own cluster"
)

// noteDemo warns that the fixes of a recording, and the commands that need newer data, would reach the user's cluster.
func (o *sourceOptions) noteDemo() {
	if _, isDemo := o.recording(); isDemo && o.sound && !o.cluster.output.forPrograms() {
		printMessage(o.errOut(), demoNote)
	}
}

// noteUnusedInputs names each of several files that played no part in any of the reports.
func (o *sourceOptions) noteUnusedInputs(reports ...report.Report) {
	o.noteUnusedCgroup(reports)
	for _, in := range o.summary.Inputs {
		isUsed := slices.ContainsFunc(reports, func(r report.Report) bool { return in.WhyUnused(o.opened, &r) == "" })
		if !isUsed && len(reports) > 0 {
			printMessage(o.errOut(), hinted+in.Name+" played no part in this answer: "+in.WhyUnused(o.opened, &reports[0]))
		}
	}
}

// saveAdvice returns the lines that say how to save a cluster for --from.
func saveAdvice() []string {
	next := topic.Cluster()
	return strings.Split(next.Purpose+"\n"+next.Steps.String(), "\n")
}

// withLines adds lines to the message of an error.
func withLines(err error, lines []string) error {
	for _, line := range lines {
		err = errors.Join(err, errors.New(line))
	}
	return err
}

// printHint prints a note about what the answer shows anyway, unless the input already has a note.
func (o *sourceOptions) printHint(w io.Writer, text string) {
	if len(o.summary.Notes) == 0 {
		printMessage(w, hinted+text)
	}
}

// describeDump returns notes on what was read from a dump, whether it may lack pods, and the time that the diagnosis treats as now.
// at is the value of --at, or zero.
func describeDump(s *snapshot.Snapshot, summary dump.Summary, at time.Time) []string {
	text := fmt.Sprintf("read %s: %s, %s, %s", summary.Layout, formatListCount(s.Pods, "pod"), formatListCount(s.Nodes, "node"), formatListCount(s.Events, "event"))
	if n := len(s.ReadNodes()); n > 0 {
		text += ", files of " + formatCount(n, "node")
	}
	var skipped []string
	if summary.Skipped > 0 {
		skipped = append(skipped, formatCount(summary.Skipped, "other file"))
	}
	if summary.Links > 0 {
		skipped = append(skipped, formatCount(summary.Links, "link"))
	}
	if len(skipped) > 0 {
		text += "; skipped " + strings.Join(skipped, " and ")
	}
	lines := []string{hinted + text}
	var partial *snapshot.GapError
	if errors.As(s.Partial(podsFile), &partial) && partial.Reason == snapshot.ReasonNotCollected {
		lines = append(lines, hinted+"the cluster may have more pods: "+partial.Detail)
	}
	switch {
	case !at.IsZero():
		lines = append(lines, hinted+"evaluating at "+at.Format(time.RFC3339)+", from --at")
	case summary.TimeFrom != "":
		lines = append(lines, hinted+"evaluating at "+s.Manifest().CapturedAt.Format(time.RFC3339)+", from "+summary.TimeFrom)
	default:
		lines = append(lines, hinted+"the input does not record when it was taken, so ages may be too short; set the time with --at")
	}
	return lines
}

// formatListCount formats the number of items in a list, and distinguishes a missing list from an empty one.
func formatListCount[T any](list func() ([]T, error), noun string) string {
	items, err := list()
	if err != nil {
		return "no list of " + noun + "s"
	}
	return formatCount(len(items), noun)
}

// withNextCommand says what to run instead if the input was not recognized, or exceeds a limit.
func withNextCommand(err error) error {
	if advice := dump.LimitAdvice(err); advice != "" {
		return errors.Join(err, errors.New(advice))
	}
	if !errors.Is(err, dump.ErrUnknown) {
		return err
	}
	next := dump.NextCommand(err)
	if next == "" {
		return err
	}
	if next == topic.Cluster().Steps.String() {
		return withLines(err, saveAdvice())
	}
	return errors.Join(err, errors.New("next, run: "+next))
}

// warnUnreadFiles names the first file that was not read.
func warnUnreadFiles(w io.Writer, s *snapshot.Snapshot) {
	for _, row := range compose.UnreadFiles(diagnose.UnreadFiles(s), false) {
		printMessage(w, "warning: "+row.Text)
	}
}
