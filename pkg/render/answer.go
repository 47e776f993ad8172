package render

import (
	"fmt"
	"io"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// answerWidth is the width of an answer if the output is not a terminal.
const answerWidth = 80

// Answer writes the default screen of each report: one cause, one action, and the evidence.
func Answer(w io.Writer, reports []report.Report, s Style) error {
	p := answerPage(s)
	for i, r := range reports {
		if i > 0 {
			p.blank()
		}
		p.answer(r)
	}
	return p.flush(w)
}

func answerPage(s Style) page {
	if s.Width <= 0 {
		s.Width = answerWidth
	}
	return page{style: s, palette: newPalette(s.Color)}
}

func (p *page) answer(r report.Report) {
	if r.Answer == nil {
		p.prose(0, p.palette.strong, kindNoun(r)+" "+qualified(r.Metadata.Namespace, r.Metadata.Name)+": nothing is known")
		return
	}
	writeScreen(p, compose.Report(r))
	p.incomplete(r, false)
}

// SelectionAnswer writes one answer for each group of pods with the same verdict, and counts the pods that it does not explain.
func SelectionAnswer(w io.Writer, list report.List, s Style) error {
	p := answerPage(s)
	for i, group := range compose.Selection(list) {
		if i > 0 {
			p.blank()
		}
		writeScreen(&p, group.Screen)
	}
	p.incomplete(withFailedReadsOf(list.Items), false)
	if text := unexplainedText(list.Selection); text != "" {
		p.blank()
		p.prose(0, p.palette.faint, text)
	}
	alreadyShown := slices.ContainsFunc(list.Items, func(r report.Report) bool { return r.Answer != nil && r.Answer.Code == report.PodNotCreated })
	if refused := list.Selection.Refused; refused != "" && !alreadyShown {
		p.blank()
		p.prose(0, p.palette.plain, "New pods are rejected: "+refused)
	}
	return p.flush(w)
}

// withFailedReadsOf returns a report that has only the failed reads of several reports.
func withFailedReadsOf(reports []report.Report) (merged report.Report) {
	for _, r := range reports {
		merged.Incomplete = mergeFailedReads(merged.Incomplete, r.Incomplete)
		merged.Denied = mergeFailedReads(merged.Denied, r.Denied)
	}
	return merged
}

// mergeFailedReads adds to reads, so that each request is named once with all of its nodes.
func mergeFailedReads(reads, more []report.FailedRead) []report.FailedRead {
	for _, read := range more {
		i := slices.IndexFunc(reads, func(known report.FailedRead) bool {
			return known.Request == read.Request && known.Reason == read.Reason
		})
		if i < 0 {
			reads = append(reads, read)
			continue
		}
		reads[i].Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(reads[i].Nodes, read.Nodes))))
	}
	return reads
}

// unexplainedText returns a line that says how many pods of a selection were explained, or "" if all were.
func unexplainedText(selection *report.Selection) string {
	of := selection.Of + ": " + countOf(selection.Pods, "pod")
	switch {
	case len(selection.NotExplained) > 0:
		return fmt.Sprintf("%s, of which the worst %d according to %s are explained (--max-pods)", of, selection.Explained, selection.JudgedBy)
	case selection.Explained < selection.Pods:
		return fmt.Sprintf("%s, %d explained", of, selection.Explained)
	}
	return ""
}
