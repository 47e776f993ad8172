package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// GitHub rejects a comment of more than 65,536 characters. A comment has at most five lists and a few single entries, so these limits in
// bytes keep it below 60,000.
const (
	maxCommentList  = 9_000
	maxCommentEntry = 3_000
)

// maxCommentNames is the number of names up to which a list is whole.
const maxCommentNames = 5

// unfoldedChanges is the number of changed objects up to which their list is open.
const unfoldedChanges = 10

// markdownChange writes the comment on a pull request: the verdict, what follows, what changed and what was not checked.
func markdownChange(b *strings.Builder, r report.Report) {
	applied := r.Plan.Applied
	verdict := applied.Verdict
	b.WriteString("**" + commentText(verdict.Title+": "+verdict.Headline+".") + "**\n")
	consequences := consequenceParagraphs(applied)
	if verdict.LeadsWithConsequence {
		consequences = consequences[1:]
		writeParagraph(b, "", consequenceDetails(applied, applied.Consequences[0]))
	}
	writeParagraph(b, string(verdict.Action), verdict.Advice)
	writeList(b, "What follows", commentTexts(consequences), false)
	writeList(b, "Not checked", commentTexts(slices.Concat(uncheckedTexts(r.Incomplete), Denied(r.Denied, true), acceptedGaps(applied))), false)
	writeList(b, "What changed", changeItems(applied), len(applied.Changed) > unfoldedChanges)
	writeList(b, "Notes", commentTexts(applied.Notes), false)
	if applied.Simulated {
		writeList(b, "Forecast", commentTexts(forecastTexts(r)), true)
	}
	writeParagraph(b, "Evidence", compose.ChangeEvidence(applied)+".")
}

// ErrorComment writes the pull request comment for a change that could not be checked, so that it replaces an outdated earlier comment.
func ErrorComment(w io.Writer, cause error) error {
	_, err := fmt.Fprintf(w, "**Error: this change was not checked.**\n\n%s\n", commentText(cause.Error()))
	return err
}

// commentText escapes a text, and cuts it to the limit of an entry.
func commentText(text string) string {
	text = markdownText(text)
	if len(text) <= maxCommentEntry {
		return text
	}
	return text[:max(strings.LastIndexByte(text[:maxCommentEntry], ' '), 0)] + " …"
}

func commentTexts(texts []string) []string {
	escaped := make([]string, len(texts))
	for i, text := range texts {
		escaped[i] = commentText(text)
	}
	return escaped
}

func writeParagraph(b *strings.Builder, label, text string) {
	if text == "" {
		return
	}
	if label != "" {
		label = "**" + label + ":** "
	}
	b.WriteString("\n" + label + commentText(text) + "\n")
}

// writeList writes already escaped items as a Markdown list, which is collapsed if folded is set. Items beyond maxCommentList bytes are
// only counted.
func writeList(b *strings.Builder, title string, items []string, folded bool) {
	if len(items) == 0 {
		return
	}
	if folded {
		fmt.Fprintf(b, "\n<details><summary>%s</summary>\n\n", title)
	} else {
		fmt.Fprintf(b, "\n**%s**\n\n", title)
	}
	room := maxCommentList
	for i, item := range items {
		line := "- " + item + "\n"
		room -= len(line)
		if room < 0 {
			fmt.Fprintf(b, "- and %d more, which `-o wide` lists\n", len(items)-i)
			break
		}
		b.WriteString(line)
	}
	if folded {
		b.WriteString("\n</details>\n")
	}
}

// changeItems returns an escaped item for each changed object, with its first keys below it.
func changeItems(applied *report.PlanApplied) (items []string) {
	const maxKeys = 8
	for _, change := range applied.Changed {
		if more := len(change.Keys) - maxKeys; more > 0 {
			change.Keys = change.Keys[:maxKeys]
			change.MoreKeys += more
		}
		lines := append([]string{compose.ChangedObject(change)}, keyTexts(change)...)
		items = append(items, strings.Join(commentTexts(lines), "\n  - "))
	}
	if len(applied.Ignored) > 0 {
		items = append(items, commentText("Of kinds that are not checked: "+screen.JoinFirst(applied.Ignored, maxCommentNames)))
	}
	return items
}

// uncheckedTexts returns a sentence for each failed read.
func uncheckedTexts(reads []report.FailedRead) (texts []string) {
	for _, read := range reads {
		texts = append(texts, Incomplete([]report.FailedRead{read}, true)...)
	}
	return texts
}

// forecastTexts returns the size of each pool without and with the change, and what the forecast lacks.
func forecastTexts(r report.Report) (texts []string) {
	for _, pool := range r.Plan.Pools {
		if pool.Settled != nil && pool.After != nil {
			texts = append(texts, fmt.Sprintf("Pool %s: now %s; without this change %s; with it %s", pool.Name, planSizeText(pool.Now), planSizeText(*pool.Settled), planSizeText(*pool.After)))
		}
	}
	for _, gap := range r.Gaps {
		texts = append(texts, compose.GapSentence(gap))
	}
	return texts
}
