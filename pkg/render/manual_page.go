package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/russross/blackfriday/v2"
)

// ManualPage writes a Markdown page of the manual as plain text, in the layout of kubectl explain.
func ManualPage(w io.Writer, markdown string, s Style) error {
	p := answerPage(s)
	root := blackfriday.New(blackfriday.WithExtensions(blackfriday.FencedCode | blackfriday.Tables | blackfriday.NoIntraEmphasis)).Parse([]byte(markdown))
	for block := root.FirstChild; block != nil; block = block.Next {
		if block.Prev != nil && block.Prev.Type != blackfriday.Heading {
			p.blank()
		}
		p.manualBlock(block)
	}
	return p.flush(w)
}

// manualBlock writes one Markdown block of a manual page as plain text.
func (p *page) manualBlock(block *blackfriday.Node) {
	switch {
	case block.Type == blackfriday.Heading && block.Level == 1:
		p.prose(0, p.palette.strong, inlineText(block))
	case block.Type == blackfriday.Heading:
		p.prose(0, p.palette.strong, strings.ToUpper(inlineText(block))+":")
	case block.Type == blackfriday.CodeBlock:
		// Not indented: the examples are screens of the full width.
		for line := range strings.Lines(string(block.Literal)) {
			p.out.WriteString(Escape(strings.TrimSuffix(line, "\n")) + "\n")
		}
	case block.Type == blackfriday.List:
		for n, item := 1, block.FirstChild; item != nil; n, item = n+1, item.Next {
			bullet := "- "
			if block.ListFlags&blackfriday.ListTypeOrdered != 0 {
				bullet = fmt.Sprintf("%d. ", n)
			}
			writeListItem(p, bullet, Escape(inlineText(item)))
		}
	case block.Type == blackfriday.Table:
		// A row is a list item, because sentences in columns do not fit the screen.
		header := cellTexts(block.FirstChild.FirstChild)
		for row := block.LastChild.FirstChild; row != nil; row = row.Next {
			cells := cellTexts(row)
			for i := range min(len(cells), len(header)) {
				cells[i] = header[i] + ": " + cells[i]
			}
			writeListItem(p, "- ", Escape(strings.Join(cells, "; ")))
		}
	default:
		p.prose(2, p.palette.plain, inlineText(block))
	}
}

func cellTexts(row *blackfriday.Node) (texts []string) {
	for cell := row.FirstChild; cell != nil; cell = cell.Next {
		texts = append(texts, inlineText(cell))
	}
	return texts
}

// inlineText is the text below a node on one line, without markup or link targets.
func inlineText(node *blackfriday.Node) string {
	var b strings.Builder
	node.Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		if entering {
			b.Write(n.Literal)
		} else if n.Type == blackfriday.Paragraph {
			b.WriteByte(' ')
		}
		return blackfriday.GoToNext
	})
	return strings.Join(strings.Fields(b.String()), " ")
}

// writeListItem writes a bullet and an escaped text, wrapped with a hanging indent.
func writeListItem(p *page, bullet, text string) {
	for _, line := range wrap(text, max(minTextCells, p.style.Width-rowIndent-len(bullet))) {
		p.line(rowIndent, p.palette.plain, bullet+line)
		bullet = strings.Repeat(" ", len(bullet))
	}
}
