package objectstream

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"strings"
)

var (
	errSyntax    = errors.New("invalid JSON; the rest of this object or list is skipped")
	errNoItems   = errors.New("a list without items")
	errKindAtEnd = errors.New("a list without a kind: the text may be cut off")
)

// readJSON reads one top-level JSON object or array, and emits its items. If it was converted from YAML, a list without a kind is reported
// as possibly cut off, because kubectl writes the kind last.
func (s *stream) readJSON(t *text, wasYAML bool) {
	line := t.line
	var l *list
	var head []byte
	var err error
	if t.next() == '[' {
		l = &list{s: s, itemType: s.assumed}
		err = s.readJSONItems(t, l)
	} else {
		head, l, err = s.readJSONObject(t)
	}
	if s.err != nil {
		return
	}
	item := newItem(head, line, err)
	if l != nil {
		lacksKind := head != nil && item.Kind == ""
		if err == nil && wasYAML && lacksKind {
			err = errKindAtEnd
		}
		l.finish(item.Type, t.line, err)
	} else {
		s.emitSingle(item)
	}
	if err != nil {
		t.skipToNextPart()
	}
}

// skipToNextPart skips lines up to the next one that begins a JSON object, a container's log or a YAML document.
func (t *text) skipToNextPart() {
	for len(t.readLine()) > 0 {
		if start := t.peek(len(logsStart)); beginsPart(start) {
			return
		}
	}
}

func beginsPart(line []byte) bool {
	return bytes.HasPrefix(line, []byte("{")) || bytes.HasPrefix(line, []byte(logsStart)) || isSeparator(line)
}

// emitSingle emits an object that is not part of a list.
func (s *stream) emitSingle(item Item) {
	switch {
	case item.Err != nil:
		item.Type = Type{} // the unreadable part may have held objects of any kind
	case strings.HasSuffix(item.Kind, "List") && item.Name == "":
		item.Type = Type{}
		item.Err = errNoItems
	case item.Kind == "" && item.Name == "":
		item.Err = errNoKind
	default:
		item = withDefaultType(item, s.assumed)
	}
	s.emit(item)
}

// readJSONObject reads a JSON object. If it is a list, its items are added to l while they are read, and head has only the other fields.
func (s *stream) readJSONObject(t *text) (head []byte, l *list, err error) {
	t.consume('{')
	head = []byte("{")
	for n := 0; !t.consume('}'); n++ {
		if (n > 0 && !t.consume(',')) || t.next() != '"' {
			return head, l, syntaxError(t)
		}
		key, err := t.appendValue(nil)
		if err != nil || !t.consume(':') {
			return head, l, syntaxError(t)
		}
		arrayOrNull := t.next() == '[' || t.next() == 'n'
		if string(key) == `"items"` && l == nil && arrayOrNull {
			// An object of another kind can have a field "items" too. It is a list only if the kind so far is unknown or ends in "List".
			if own := newItem(head, 0, nil); own.Kind == "" || strings.HasSuffix(own.Kind, "List") {
				l = &list{s: s, itemType: s.itemType(own.Type)}
				if err := s.readJSONItems(t, l); err != nil {
					return head, l, err
				}
				continue
			}
		}
		if len(head) > 1 {
			head = append(head, ',')
		}
		head, err = t.appendValue(append(append(head, key...), ':'))
		if err != nil {
			return head, l, err
		}
	}
	return append(head, '}'), l, nil
}

func syntaxError(t *text) error {
	if _, more := t.skipSpace(); !more {
		return errCutOff
	}
	return errSyntax
}

// readJSONItems reads a JSON array, or null, and adds its elements to l.
func (s *stream) readJSONItems(t *text, l *list) error {
	if string(t.peek(len("null"))) == "null" { // the API server's empty list
		t.discard(len("null"))
		return nil
	}
	if !t.consume('[') {
		return syntaxError(t)
	}
	for n := 0; !t.consume(']') && s.err == nil; n++ {
		if n > 0 && !t.consume(',') {
			return syntaxError(t)
		}
		t.skipSpace()
		line := t.line
		var err error
		s.item, err = t.appendValue(s.item[:0])
		if err != nil && !errors.Is(err, ErrItemTooLarge) {
			return err
		}
		l.add(newItem(s.item, line, err))
	}
	return s.err
}

// appendValue appends the next JSON value to dst, without white space. It tracks only quotes and brackets, so that it finds the end of a
// value that has other syntax errors.
func (t *text) appendValue(dst []byte) ([]byte, error) {
	if c := t.next(); endsValue(c) || c == ':' {
		return dst, errSyntax
	}
	var v valueScanner
	for buffered := t.buffered(); len(buffered) > 0; buffered = t.buffered() {
		kept := len(dst)
		var n int
		var done bool
		dst, n, done = v.scan(dst, buffered)
		t.discard(n)
		if kept > MaxItemBytes { // stop storing an oversized value, but read on to its end
			dst = dst[:kept]
		}
		switch {
		case done && len(dst) > MaxItemBytes:
			return dst, ErrItemTooLarge
		case done:
			return dst, nil
		}
	}
	return dst, errCutOff
}

// valueScanner finds the end of a value that arrives in pieces.
type valueScanner struct {
	depth             int
	inString, escaped bool
}

// scan appends the bytes of chunk that belong to the current value to dst, without white space. It returns how many bytes it consumed, and
// whether the value is complete.
func (v *valueScanner) scan(dst, chunk []byte) (_ []byte, n int, done bool) {
	from := 0 // start of the bytes that are not yet appended
	for i := 0; i < len(chunk); i++ {
		c := chunk[i]
		switch {
		case v.escaped:
			v.escaped = false
			continue
		case v.inString:
			i += plainLength(chunk[i:])
			if i == len(chunk) {
				continue
			}
			v.escaped = chunk[i] == '\\'
			if v.escaped {
				continue
			}
			v.inString = false
		case c == '"':
			v.inString = true
			continue
		case c == '{' || c == '[':
			v.depth++
			continue
		case v.depth == 0 && (endsValue(c) || isSpace(c)): // after a number or a word
			return append(dst, chunk[from:i]...), i, true
		case c == '}' || c == ']':
			v.depth--
		case isSpace(c):
			dst = append(dst, chunk[from:i]...)
			if len(dst) > 0 && inWord(dst[len(dst)-1]) { // "1 2" must not become 12
				dst = append(dst, ' ')
			}
			i += spaceLength(chunk[i+1:])
			from = i + 1
			continue
		default:
			continue
		}
		// A string or a bracket has just closed. At the top level, that ends the value.
		if v.depth == 0 {
			return append(dst, chunk[from:i+1]...), i + 1, true
		}
	}
	return append(dst, chunk[from:]...), len(chunk), false
}

// interruptsString marks the bytes that end a string or begin an escape. A line break ends one too, so that a missing quote affects only
// one line.
var interruptsString = [256]bool{'"': true, '\\': true, '\n': true}

// plainLength returns the number of bytes before the first one that interrupts a string.
func plainLength(data []byte) int {
	for i, c := range data {
		if interruptsString[c] {
			return i
		}
	}
	return len(data)
}

// spaceLength returns the length of the white space that data starts with. Most of kubectl's output is indentation.
func spaceLength(data []byte) int {
	const indent = "    "
	n := 0
	for len(data)-n >= len(indent) && string(data[n:n+len(indent)]) == indent {
		n += len(indent)
	}
	for n < len(data) && isSpace(data[n]) {
		n++
	}
	return n
}

func endsValue(c byte) bool { return c == ',' || c == '}' || c == ']' }

func inWord(c byte) bool {
	switch c {
	case '{', '}', '[', ']', ',', ':', '"', ' ':
		return false
	}
	return true
}

// fields yields the keys and raw values of a JSON object that has no white space, and stops at the first syntax error.
func fields(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for rest, delimiter := object, byte('{'); len(rest) > 1 && rest[0] == delimiter && rest[1] == '"'; delimiter = ',' {
			// rest is the delimiter, the quoted key, a colon, the value, and then the further fields.
			quotedKeyLength := valueLength(rest[1:])
			colon := 1 + quotedKeyLength
			if quotedKeyLength < 2 || colon+1 >= len(rest) || rest[colon] != ':' {
				return
			}
			key := rest[2 : colon-1]
			rest = rest[colon+1:]
			n := valueLength(rest)
			if !yield(key, rest[:n]) {
				return
			}
			rest = bytes.TrimLeft(rest[n:], " ")
		}
	}
}

// valueLength returns the length of the JSON value that data starts with.
func valueLength(data []byte) int {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			i += 1 + plainLength(data[i+1:])
			for i+1 < len(data) && data[i] == '\\' {
				i += 2 + plainLength(data[i+2:])
			}
		case '{', '[':
			depth++
			continue
		case '}', ']':
			depth--
			if depth < 0 {
				return i
			}
		case ',':
			if depth == 0 {
				return i
			}
		default:
			continue
		}
		if depth == 0 {
			return min(i+1, len(data))
		}
	}
	return len(data)
}

// String is the string at a path of keys in an item's JSON, "" if there is none. The JSON may have errors elsewhere.
func String(object []byte, path ...string) string {
	if len(path) == 0 {
		return stringOf(object)
	}
	for key, value := range fields(object) {
		if string(key) == path[0] {
			return String(value, path[1:]...)
		}
	}
	return ""
}

func stringOf(value []byte) string {
	if len(value) < 2 || value[0] != '"' || value[len(value)-1] != '"' {
		return ""
	}
	if bytes.IndexByte(value, '\\') < 0 {
		return string(value[1 : len(value)-1])
	}
	var s string
	if json.Unmarshal(value, &s) != nil {
		return ""
	}
	return s
}
