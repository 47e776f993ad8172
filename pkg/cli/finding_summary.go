package cli

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
)

// summaryLines bounds the summary of a finding's page at 80 columns. The first paragraph of a section is kept even if it is longer.
const summaryLines = 22

// findingSummary is the Markdown of a page's title, and of as much of its Meaning and Fix as fits. fixIsCut says that the Fix has more.
func findingSummary(page string) (summary string, fixIsCut bool) {
	title, _, _ := strings.Cut(page, "\n## ")
	meaning, _ := paragraphsOf(page, "Meaning")
	fix, hasSubsections := paragraphsOf(page, "Fix")
	join := func(ofMeaning, ofFix int) string {
		return strings.Join(slices.Concat([]string{title, "## Meaning"}, meaning[:ofMeaning], []string{"## Fix"}, fix[:ofFix]), "\n\n") + "\n"
	}
	ofMeaning, ofFix := min(1, len(meaning)), min(1, len(fix))
	for ofFix < len(fix) && fitsSummary(join(ofMeaning, ofFix+1)) {
		ofFix++
	}
	for ofMeaning < len(meaning) && fitsSummary(join(ofMeaning+1, ofFix)) {
		ofMeaning++
	}
	return join(ofMeaning, ofFix), hasSubsections || ofFix < len(fix)
}

// fitsSummary reports whether the Markdown renders in at most summaryLines lines at 80 columns.
func fitsSummary(markdown string) bool {
	var text strings.Builder
	err := render.ManualPage(&text, markdown, render.Style{Width: 80})
	return err == nil && strings.Count(text.String(), "\n") <= summaryLines
}

// paragraphsOf splits a section, up to its first subsection, into paragraphs. It never splits inside a code block or after a colon.
func paragraphsOf(page, heading string) (paragraphs []string, hasSubsections bool) {
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section, _, hasSubsections = strings.Cut(section, "\n### ")
	continues := false
	for block := range strings.SplitSeq(strings.TrimSpace(section), "\n\n") {
		if continues {
			paragraphs[len(paragraphs)-1] += "\n\n" + block
		} else {
			paragraphs = append(paragraphs, block)
		}
		last := paragraphs[len(paragraphs)-1]
		continues = strings.HasSuffix(last, ":") || strings.Count(last, "```")%2 == 1
	}
	return paragraphs, hasSubsections
}
