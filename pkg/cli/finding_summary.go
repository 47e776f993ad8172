package cli

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
)

// summaryLines bounds the summary of a finding's page at 80 columns. The first paragraph of a section is kept even if it is longer.
const summaryLines = 22

// findingSummary shortens a finding's Markdown page to its title and as many paragraphs of its Meaning and Fix sections as fit in
// summaryLines. fixIsCut reports whether part of the Fix section was left out.
func findingSummary(page string) (summary string, fixIsCut bool) {
	title, _, _ := strings.Cut(page, "\n## ")
	meaning, _ := sectionParagraphs(page, "Meaning")
	fix, hasSubsections := sectionParagraphs(page, "Fix")
	join := func(meaningCount, fixCount int) string {
		return strings.Join(slices.Concat([]string{title, "## Meaning"}, meaning[:meaningCount], []string{"## Fix"}, fix[:fixCount]), "\n\n") + "\n"
	}
	meaningCount := min(1, len(meaning))
	fixCount := min(1, len(fix))
	for fixCount < len(fix) && fitsSummary(join(meaningCount, fixCount+1)) {
		fixCount++
	}
	for meaningCount < len(meaning) && fitsSummary(join(meaningCount+1, fixCount)) {
		meaningCount++
	}
	return join(meaningCount, fixCount), hasSubsections || fixCount < len(fix)
}

// fitsSummary reports whether the Markdown renders in at most summaryLines lines at 80 columns.
func fitsSummary(markdown string) bool {
	var text strings.Builder
	err := render.ManualPage(&text, markdown, render.Style{Width: 80})
	return err == nil && strings.Count(text.String(), "\n") <= summaryLines
}

// sectionParagraphs returns the paragraphs of the Markdown section with this heading, up to its first subsection.
// It never splits inside a code block or after a colon.
func sectionParagraphs(page, heading string) (paragraphs []string, hasSubsections bool) {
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
