package yamledit

import (
	"bytes"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The parser only says where a node starts. This file finds where it ends.

// start returns the offset of the node's content, after its anchor and tag.
func (n *Node) start() int {
	text := n.file.text
	offset := n.file.offsetOf(n.at)
	for offset < len(text) && (text[offset] == '&' || text[offset] == '!') {
		offset = skipBlank(text, skipUntil(text, offset, " \t\r\n"))
	}
	return offset
}

// skipUntil returns the offset of the next of some characters, or the end of the text.
func skipUntil(text []byte, offset int, chars string) int {
	if i := bytes.IndexAny(text[offset:], chars); i >= 0 {
		return offset + i
	}
	return len(text)
}

// skipBlank skips white space and comments.
func skipBlank(text []byte, offset int) int {
	for offset < len(text) {
		switch text[offset] {
		case '#':
			offset = skipUntil(text, offset, "\n")
		case ' ', '\t', '\r', '\n':
			offset++
		default:
			return offset
		}
	}
	return offset
}

// end returns the offset after a flow collection, or after a scalar that is quoted or has one line.
func (n *Node) end() (offset int, found bool) {
	text := n.file.text
	start := n.start()
	switch {
	case n.isFlow():
		closing, found := n.afterChildren()
		closing = skipBlank(text, closing)
		if found && bytes.HasPrefix(text[closing:], []byte(",")) {
			closing = skipBlank(text, closing+1)
		}
		return closing + 1, found && closing < len(text) && strings.ContainsRune("]}", rune(text[closing]))
	case n.quote() != "":
		return afterQuote(text, start)
	case n.IsScalar() && !n.isBlockText():
		return start + len(n.Value), bytes.HasPrefix(text[start:], []byte(n.Value))
	}
	return 0, false
}

// afterChildren returns the offset after the last value of a flow collection, or after its opening bracket.
func (n *Node) afterChildren() (offset int, found bool) {
	if len(n.Children) == 0 {
		return n.start() + 1, true
	}
	return n.Children[len(n.Children)-1].end()
}

func (n *Node) quote() string {
	switch {
	case n.style&yaml.DoubleQuotedStyle != 0:
		return `"`
	case n.style&yaml.SingleQuotedStyle != 0:
		return "'"
	}
	return ""
}

func (n *Node) isBlockText() bool { return n.style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 }

func afterQuote(text []byte, start int) (offset int, found bool) {
	for i := start + 1; i < len(text); i++ {
		isEscape := (text[start] == '"' && text[i] == '\\') || (text[start] == '\'' && bytes.HasPrefix(text[i:], []byte("''")))
		if isEscape {
			i++
		} else if text[i] == text[start] {
			return i + 1, true
		}
	}
	return 0, false
}

// head returns the position of the key or dash that introduces a child of a block collection.
func (n *Node) head() position {
	if !n.parent.IsSequence() {
		return n.keyAt
	}
	first := n.parent.start()
	line := sort.SearchInts(n.file.lineStarts, first+1) - 1
	dash := position{line: n.at.line, column: first - n.file.lineStart(line)}
	for dash.line > line && !strings.HasPrefix(strings.TrimSpace(n.file.line(dash.line)), "-") {
		dash.line--
	}
	return dash
}

// afterLines returns the line after a child of a block collection. Blank lines and comments that follow it belong to the next one.
func (n *Node) afterLines() int {
	head := n.head()
	after := head.line + 1
	for i := after; i < len(n.file.lineStarts); i++ {
		line := n.file.line(i)
		content := strings.TrimLeft(line, " ")
		indent := len(line) - len(content)
		// The items of a list may be as far left as its key.
		isItem := content == "-" || strings.HasPrefix(content, "- ")
		isOwnItem := isItem && indent == head.column && !n.parent.IsSequence()
		switch {
		case content != "" && (indent > head.column || isOwnItem):
			after = i + 1
		case content != "" && content[0] != '#':
			return after
		}
	}
	return after
}

// indentation returns how far the file indents the keys of a nested mapping.
func (f *File) indentation() int {
	const usual = 2
	for _, document := range f.Documents {
		for _, child := range document.Children {
			isBlock := child.kind == yaml.MappingNode && !child.isFlow() && !document.IsSequence()
			if isBlock && len(child.Children) > 0 {
				return max(child.Children[0].keyAt.column-child.keyAt.column, 1)
			}
		}
	}
	return usual
}

func (f *File) lineEnd() string {
	if bytes.Contains(f.text, []byte("\r\n")) {
		return "\r\n"
	}
	return "\n"
}
