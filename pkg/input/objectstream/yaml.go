package objectstream

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// wholeBytes is the size up to which a document is converted at once, so that its items may share anchors. Converting takes some
// 30 times the memory of the text.
const wholeBytes = 1 << 20

// readYAML reads one YAML document whose first line had the given indentation. A small, valid document is converted at once, and any other
// item by item.
func (s *stream) readYAML(t *text, indent int) {
	first := t.line
	start := append(bytes.Repeat([]byte(" "), min(indent, 256)), t.readLine()...)
	for len(start) <= wholeBytes {
		line := t.readDocumentLine()
		if len(line) > 0 {
			start = append(start, line...)
			continue
		}
		if object, err := toJSON(start); err == nil {
			s.readConverted(object, first)
			return
		}
		break
	}
	s.readYAMLByItem(t, start, first)
}

// readYAMLByItem reads a large or invalid YAML document one list item at a time. start is the part that was already read, and first is the
// number of its first line.
func (s *stream) readYAMLByItem(t *text, start []byte, first int) {
	d := &document{s: s, first: first, line: first, dashColumn: -1}
	for line := range bytes.Lines(start) {
		d.add(line)
	}
	for s.err == nil {
		if len(d.head) > MaxItemBytes && !s.foundObject { // no need to read a log to its end
			d.end()
			s.err = cmp.Or(s.err, errOtherText)
			return
		}
		line := t.readDocumentLine()
		if len(line) == 0 {
			break
		}
		d.add(line)
	}
	d.end()
}

// readDocumentLine returns the next line of the current YAML document without a byte order mark, or nothing at the end of the document.
func (t *text) readDocumentLine() []byte {
	if beginsPart(bytes.TrimPrefix(t.peek(len(logsStart)+len("\ufeff")), []byte("\ufeff"))) {
		return nil
	}
	if bytes.HasPrefix(t.peek(len(dumpEnd)), []byte(dumpEnd)) {
		return nil
	}
	return bytes.TrimPrefix(t.readLine(), []byte("\ufeff"))
}

// toJSON converts a YAML document to JSON, as every reader of manifests does.
func toJSON(document []byte) ([]byte, error) {
	if len(document) > MaxItemBytes {
		return nil, ErrItemTooLarge
	}
	object, err := safeyaml.ObjectToJSON(document)
	if err != nil || !bytes.Equal(object, document) {
		return object, err
	}
	var compact bytes.Buffer // it was JSON already, and may have white space
	err = json.Compact(&compact, object)
	return compact.Bytes(), err
}

func (s *stream) readConverted(object []byte, line int) {
	switch {
	case string(object) == "null":
		return
	case jsonStart().Match(object):
		s.readJSON(&text{in: bufio.NewReaderSize(bytes.NewReader(object), 512), line: line}, true)
	default:
		s.emit(Item{Line: line, Err: errNotObject})
	}
}

// document splits a large or broken YAML document at the entries of its items.
type document struct {
	s           *stream
	first, line int
	head        []byte // all but the items
	list        *list
	isSequence  bool // the document is a sequence
	inItems     bool
	dashColumn  int // the column of the items' dashes, -1 before the first
	item        []byte
	itemLine    int
}

var itemsKey = lazyregexp.New(`^items:[ \t]*(?:#.*)?\r?\n`)

// add appends a line to the current list item, or else to the document's head. A line that starts a new item flushes the previous one.
func (d *document) add(line []byte) {
	content := bytes.TrimLeft(line, " ")
	column := len(line) - len(content)
	entry := bytes.HasPrefix(content, []byte("-")) && (len(content) == 1 || isSpace(content[1]))
	if entry && d.line == d.first {
		d.list = &list{s: d.s, itemType: d.s.assumed}
		d.isSequence = true
		d.inItems = true
	}
	atItemColumn := d.dashColumn < 0 || column == d.dashColumn
	switch {
	case d.inItems && entry && atItemColumn: // a new item
		d.flush()
		d.dashColumn = column
		d.itemLine = d.line
		d.item = append(d.item, line...)
	case d.inItems && (column > 0 || !topKey().Match(line)): // a further line of the current item
		if len(d.item) <= MaxItemBytes {
			d.item = append(d.item, line...)
		}
	case itemsKey().Match(line): // the list of items begins
		d.flush()
		if d.list == nil {
			head, _ := d.parseHead()
			d.list = &list{s: d.s, itemType: d.s.itemType(head.Type)}
		}
		d.inItems = true
		d.dashColumn = -1
	default:
		d.flush()
		d.inItems = false
		if len(d.head) <= MaxItemBytes {
			d.head = append(d.head, line...)
		}
	}
	d.line++
}

// topKey is a field of a list. Any other line among the items belongs to an item, and costs only that item.
var topKey = lazyregexp.New(`^(?:apiVersion|items|kind|metadata):`)

func (d *document) parseHead() (Item, error) {
	head, err := toJSON(d.head)
	return newItem(head, d.first, err), err
}

// flush converts the collected lines of one item to JSON, and adds the item to the list.
func (d *document) flush() {
	text := d.item
	d.item = d.item[:0]
	if len(text) == 0 || d.s.err != nil {
		return
	}
	object, err := toJSON(text)
	switch {
	case err != nil:
		d.list.add(Item{Kind: kindOf(text, d.dashColumn), Line: max(d.itemLine, d.first), Err: err})
	case object[0] == '[': // with its dash, the item was converted to an array of one element
		d.list.add(newItem(object[1:len(object)-1], d.itemLine, nil))
	case string(object) != "null": // null means only comments before the first item
		d.list.add(Item{Line: d.first, Err: errNotObject})
	}
}

// kindOf returns the kind of a list item that is not valid YAML, or "". dash is the column of the item's dash.
func kindOf(item []byte, dash int) string {
	for line := range bytes.Lines(item) {
		if at := dash + len("- "); len(line) > at && len(bytes.Trim(line[:at], " -")) == 0 && bytes.HasPrefix(line[at:], []byte("kind: ")) {
			return string(bytes.Trim(line[at+len("kind: "):], " \r\n\"'"))
		}
	}
	return ""
}

// end flushes the last item, and then emits the document as a single object or finishes its list.
func (d *document) end() {
	d.flush()
	if d.s.err != nil {
		return
	}
	head, err := d.parseHead()
	switch {
	case d.list == nil && err == nil:
		d.s.readConverted(head.JSON, d.first)
	case d.list == nil:
		d.s.emitSingle(head)
	case err == nil && head.Kind == "" && !d.isSequence: // kubectl writes the kind last, so the list may be cut off
		d.list.finish(head.Type, d.line-1, errKindAtEnd)
	default:
		d.list.finish(head.Type, d.first, err)
	}
}
