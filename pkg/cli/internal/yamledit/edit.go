package yamledit

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Edit replaces some ranges of a file's bytes.
type Edit []splice

type splice struct {
	start, end int
	text       string
}

// ErrForm means that the text is written in a form that cannot be changed in place, such as an alias.
var ErrForm = errors.New("its YAML has a form that cannot be edited in place")

// Apply returns the text with an edit of its nodes.
func (f *File) Apply(edit Edit) ([]byte, error) {
	var text []byte
	copied := 0
	for _, part := range slices.SortedStableFunc(slices.Values(edit), func(left, right splice) int { return cmp.Compare(left.start, right.start) }) {
		if part.start < copied {
			return nil, ErrForm
		}
		text = append(append(text, f.source[copied:part.start]...), part.text...)
		copied = part.end
	}
	return append(text, f.source[copied:]...), nil
}

// Set gives a path of the file's last document a value. It also fills a file that has only comments.
func (f *File) Set(path []string, value any) (Edit, error) {
	if len(f.Documents) > 0 {
		if last := f.Documents[len(f.Documents)-1]; !last.IsScalar() {
			return last.Set(path, value)
		}
	}
	return f.insertLines(len(f.lineStarts), f.style().lines(Nest(path, value))), nil
}

// Set gives a path below the node a value, and adds the keys and named items that are missing.
func (n *Node) Set(path []string, value any) (Edit, error) {
	reached, rest := n.Descend(path)
	items, isList := value.([]any)
	switch {
	case len(rest) == 0 && isList && reached.IsSequence():
		return reached.setItems(items)
	case len(rest) == 0 && !reached.isEmpty():
		return reached.Replace(value)
	case slices.ContainsFunc(rest, isIndex):
		return nil, ErrForm
	}
	return reached.add(Nest(rest, value))
}

func isIndex(step string) bool {
	name, isItem := ItemName(step)
	_, err := strconv.Atoi(name)
	return isItem && err == nil
}

// Append adds an item to the list at a path below the node, or adds the list.
func (n *Node) Append(path []string, item any) (Edit, error) {
	reached, rest := n.Descend(path)
	return reached.add(Nest(rest, []any{item}))
}

// Replace changes a scalar. It keeps the quotes, and in a text of several words everything but the words that differ.
func (n *Node) Replace(value any) (Edit, error) {
	if !n.IsScalar() {
		return nil, ErrForm
	}
	text, isString := value.(string)
	if edit, replaced := n.replaceWords(text); replaced {
		return edit, nil
	}
	end, found := n.end()
	if !found {
		return nil, ErrForm
	}
	written := n.file.style().flow(value)
	staysNumeric := number().MatchString(n.Value) && number().MatchString(TextOf(value))
	if keepsQuotes := isString && n.quote() != "" && plainWord().MatchString(text); keepsQuotes || staysNumeric {
		written = n.quote() + TextOf(value) + n.quote()
	}
	return Edit{{start: n.start(), end: end, text: written}}, nil
}

// replaceWords returns false unless the new text has as many words as the old one, and the scalar is a block or has several.
func (n *Node) replaceWords(text string) (edit Edit, replaced bool) {
	old := strings.Fields(n.Value)
	words := strings.Fields(text)
	if len(old) != len(words) || (len(old) < 2 && !n.isBlockText()) {
		return nil, false
	}
	offset := n.start()
	if n.isBlockText() {
		offset = skipUntil(n.file.text, offset, "\n")
	}
	for i, word := range old {
		skipped := bytes.Index(n.file.text[offset:], []byte(word))
		if skipped < 0 || len(bytes.Trim(n.file.text[offset:offset+skipped], " \t\r\n\"'")) > 0 {
			return nil, false // the word is written with escapes
		}
		offset += skipped + len(word)
		if word != words[i] {
			edit = append(edit, splice{start: offset - len(word), end: offset, text: words[i]})
		}
	}
	return edit, true
}

// add appends the children of a collection to the node, or fills an empty node with a value.
func (n *Node) add(value any) (Edit, error) {
	value = ordered(value)
	_, isList := value.([]any)
	switch {
	case n.isEmpty():
		return n.fill(value)
	case isList != n.IsSequence(), len(n.Children) == 0:
		return nil, ErrForm
	case n.isFlow():
		offset, found := n.afterChildren()
		if !found {
			return nil, ErrForm
		}
		return Edit{{start: offset, end: offset, text: ", " + n.file.style().flowChildren(value)}}, nil
	}
	last := n.Children[len(n.Children)-1]
	return n.file.insertLines(last.afterLines(), indented(n.file.style().lines(value), last.head().column)), nil
}

// fill replaces null, {} or [].
func (n *Node) fill(value any) (Edit, error) {
	end, found := n.end()
	if !found {
		return nil, ErrForm
	}
	start := n.start()
	written := n.file.style()
	lines := written.lines(value)
	isBesideKey := n.parent != nil && n.parent.kind == yaml.MappingNode && !n.parent.isFlow() && n.at.line == n.keyAt.line
	if lines != nil && isBesideKey {
		cleared := splice{start: len(bytes.TrimRight(n.file.text[:start], " ")), end: end}
		return append(Edit{cleared}, n.file.insertLines(n.at.line+1, indented(lines, n.keyAt.column+written.indentation))...), nil
	}
	text := written.flow(value)
	if start == end {
		text = " " + text
	}
	return Edit{{start: start, end: end, text: text}}, nil
}

// setItems changes a list by removing items and appending others, so that the rest keep their comments.
func (n *Node) setItems(items []any) (edit Edit, err error) {
	if end, found := n.end(); found {
		return Edit{{start: n.start(), end: end, text: n.file.style().flow(items)}}, nil
	}
	if n.isFlow() || len(items) == 0 {
		return nil, ErrForm
	}
	for _, child := range n.Children {
		if len(items) > 0 && child.Equals(items[0]) {
			items = items[1:]
			continue
		}
		removal, err := child.removeLines()
		if err != nil {
			return nil, err
		}
		edit = append(edit, removal...)
	}
	addition, err := n.add(items)
	return append(edit, addition...), err
}

// Remove deletes a key with its value. It also deletes the mappings that this would leave empty.
func (n *Node) Remove() (Edit, error) {
	switch {
	case n.parent == nil || n.parent.IsSequence():
		return nil, ErrForm
	case len(n.parent.Children) == 1:
		return n.parent.Remove()
	case !n.parent.isFlow():
		return n.removeLines()
	}
	siblings := n.parent.Children
	i := slices.Index(siblings, n)
	if i == 0 {
		return Edit{{start: n.file.offsetOf(n.keyAt), end: n.file.offsetOf(siblings[1].keyAt)}}, nil
	}
	start, foundStart := siblings[i-1].end()
	end, foundEnd := n.end()
	if !foundStart || !foundEnd {
		return nil, ErrForm
	}
	return Edit{{start: start, end: end}}, nil
}

func (n *Node) removeLines() (Edit, error) {
	head := n.head()
	start := n.file.lineStart(head.line)
	if sharesLine := len(bytes.TrimSpace(n.file.text[start:n.file.offsetOf(head)])) > 0; sharesLine {
		return nil, ErrForm
	}
	return Edit{{start: start, end: n.file.lineStart(n.afterLines())}}, nil
}

func (f *File) insertLines(before int, lines []string) Edit {
	if len(lines) == 0 {
		return nil
	}
	offset := f.lineStart(before)
	text := strings.Join(lines, f.lineEnd()) + f.lineEnd()
	if offset > f.lineStart(0) && f.text[offset-1] != '\n' {
		text = f.lineEnd() + text
	}
	return Edit{{start: offset, end: offset, text: text}}
}

func (f *File) style() style {
	return style{indentation: f.indentation(), json: len(f.Documents) == 1 && f.Documents[0].isFlow() && bytes.Contains(f.text, []byte(`":`))}
}
