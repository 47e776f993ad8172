package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// maxIncomplete bounds the errors that a short form names, and the requests of each.
const maxIncomplete = 3

// Incomplete returns a message for each distinct error among the failed reads, with missing permissions last. Unless all is set, long lists
// are truncated and the rest is counted.
func Incomplete(reads []report.FailedRead, all bool) []string {
	return failedReadLines(report.TitleIncomplete, reads, all)
}

// Denied is like [Incomplete], for the denied reads that leave a report complete.
func Denied(reads []report.FailedRead, all bool) []string {
	return failedReadLines(screen.Missing.String(), reads, all)
}

// FailedReads returns the messages for all reads that could have changed a report.
func FailedReads(r report.Report, all bool) []string {
	return append(Incomplete(r.Incomplete, all), Denied(r.Denied, all)...)
}

func failedReadLines(title string, reads []report.FailedRead, all bool) []string {
	causes, requests, denied := groupFailedReads(reads)
	listNames := func(names []string) string {
		if more := len(names) - maxIncomplete; more > 0 && !all {
			return fmt.Sprintf("%s and %d more", strings.Join(names[:maxIncomplete], ", "), more)
		}
		return strings.Join(names, ", ")
	}
	var lines []string
	for i, cause := range causes {
		if i == maxIncomplete && !all {
			lines = append(lines, countOf(len(causes)-i, "more error")+" (-o wide)")
			break
		}
		lines = append(lines, "could not "+listNames(requests[cause])+": "+cause)
	}
	if len(denied) > 0 {
		lines = append(lines, "forbidden to "+listNames(denied))
	}
	for i, line := range lines {
		lines[i] = title + ": " + line
	}
	return lines
}

// groupFailedReads returns the distinct errors of the reads in their order, and the requests that failed with each. Requests that lack a
// permission are returned separately, in denied.
func groupFailedReads(reads []report.FailedRead) (causes []string, requests map[string][]string, denied []string) {
	requests = map[string][]string{}
	for _, read := range reads {
		if read.LacksPermission() {
			denied = appendUnique(denied, read.Request)
			continue
		}
		cause := cmp.Or(read.Error, string(read.Reason))
		if read.Reason == report.FailureTimeout && !strings.Contains(read.Error, "--timeout") {
			cause += " (see --timeout)"
		}
		if requests[cause] == nil {
			causes = append(causes, cause)
		}
		requests[cause] = appendUnique(requests[cause], read.Request+forNodes(read.Nodes))
	}
	return causes, requests, denied
}

func appendUnique(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

func forNodes(nodes []string) string {
	switch len(nodes) {
	case 0:
		return ""
	case 1:
		return " for node " + nodes[0]
	}
	return " for " + countOf(len(nodes), "node")
}

// incomplete writes the failed reads of a report.
func (p *page) incomplete(r report.Report, all bool) {
	for _, text := range FailedReads(r, all) {
		for i, line := range wrap(Escape(text), p.room(2)) {
			p.line(2*min(i, 1), p.palette.strong, line)
		}
	}
}

func markdownIncomplete(b *strings.Builder, r report.Report) {
	for _, line := range FailedReads(r, true) {
		b.WriteString("\n> " + markdownText(line) + "\n")
	}
}
