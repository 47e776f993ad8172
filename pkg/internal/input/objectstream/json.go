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

// json reads an object or an array at the top level. kubectl writes the kind of a list last in YAML, so there a list without one is
// not known to be whole.
func (s *stream) json(t *text, wasYAML bool) {
	line := t.line
	var l *list
	var head []byte
	var err error
	if t.next() == '[' {
		l = &list{s: s, of: s.assumed}
		err = s.jsonItems(t, l)
	} else {
		head, l, err = s.jsonObject(t)
	}
	if s.err != nil {
		return
	}
	item := identify(head, line, err)
	if l != nil {
		lacksKind := head != nil && item.Kind == ""
		if err == nil && wasYAML && lacksKind {
			err = errKindAtEnd
		}
		l.end(item.Type, t.line, err)
	} else {
		s.single(item)
	}
	for err != nil && len(t.readLine()) > 0 { // up to the next line that begins a part
		if start := t.peek(len(logsStart)); beginsPart(start) {
			return
		}
	}
}

func beginsPart(line []byte) bool {
	return bytes.HasPrefix(line, []byte("{")) || bytes.HasPrefix(line, []byte(logsStart)) || isSeparator(line)
}

// single passes on an object that is in no list.
func (s *stream) single(item Item) {
	switch {
	case item.Err != nil:
		item.Type = Type{} // the unreadable part may have held objects of any kind
	case strings.HasSuffix(item.Kind, "List") && item.Name == "":
		item.Type = Type{}
		item.Err = errNoItems
	case item.Kind == "" && item.Name == "":
		item.Err = errNoKind
	default:
		item = typed(item, s.assumed)
	}
	s.emit(item)
}

// jsonObject returns the object. If it is a list its items are passed on instead of returned.
func (s *stream) jsonObject(t *text) (head []byte, l *list, err error) {
	t.take('{')
	head = []byte("{")
	for n := 0; !t.take('}'); n++ {
		if (n > 0 && !t.take(',')) || t.next() != '"' {
			return head, l, unexpected(t)
		}
		key, err := t.value(nil)
		if err != nil || !t.take(':') {
			return head, l, unexpected(t)
		}
		arrayOrNull := t.next() == '[' || t.next() == 'n'
		if string(key) == `"items"` && l == nil && arrayOrNull {
			if own := identify(head, 0, nil); own.Kind == "" || strings.HasSuffix(own.Kind, "List") {
				l = &list{s: s, of: s.itemType(own.Type)}
				if err := s.jsonItems(t, l); err != nil {
					return head, l, err
				}
				continue
			}
		}
		if len(head) > 1 {
			head = append(head, ',')
		}
		head, err = t.value(append(append(head, key...), ':'))
		if err != nil {
			return head, l, err
		}
	}
	return append(head, '}'), l, nil
}

func unexpected(t *text) error {
	if _, more := t.skipSpace(); !more {
		return errCutOff
	}
	return errSyntax
}

func (s *stream) jsonItems(t *text, l *list) error {
	if string(t.peek(len("null"))) == "null" { // the API server's empty list
		t.discard(len("null"))
		return nil
	}
	if !t.take('[') {
		return unexpected(t)
	}
	for n := 0; !t.take(']') && s.err == nil; n++ {
		if n > 0 && !t.take(',') && t.next() != '{' {
			return unexpected(t)
		}
		if t.next() == ']' { // the comma that is left when the last item is deleted by hand
			continue
		}
		line := t.line
		var err error
		s.item, err = t.value(s.item[:0])
		if err != nil && !errors.Is(err, ErrItemTooLarge) {
			return err
		}
		l.add(identify(s.item, line, err))
	}
	return s.err
}

// value appends the next value to dst, without white space. It goes by quotes and brackets alone, so that a value with other errors
// is found whole.
func (t *text) value(dst []byte) ([]byte, error) {
	if c := t.next(); endsValue(c) || c == ':' {
		return dst, errSyntax
	}
	var v valueScanner
	for w := t.window(); len(w) > 0; w = t.window() {
		kept := len(dst)
		var n int
		var done bool
		dst, n, done = v.scan(dst, w)
		t.discard(n)
		if kept > MaxItemBytes {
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

// scan appends its part of w to dst, and returns how many bytes of w that part has.
func (v *valueScanner) scan(dst, w []byte) (_ []byte, n int, done bool) {
	from := 0 // start of the bytes that are not yet appended
	for i := 0; i < len(w); i++ {
		c := w[i]
		switch {
		case v.escaped:
			v.escaped = false
			continue
		case v.inString:
			v.escaped = c == '\\'
			if c != '"' && c != '\n' { // a line break also ends a string, so a missing quote affects only one line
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
			return append(dst, w[from:i]...), i, true
		case c == '}' || c == ']':
			v.depth--
		case isSpace(c):
			dst = append(dst, w[from:i]...)
			if len(dst) > 0 && inWord(dst[len(dst)-1]) { // "1 2" must not become 12
				dst = append(dst, ' ')
			}
			for i+1 < len(w) && isSpace(w[i+1]) {
				i++
			}
			from = i + 1
			continue
		default:
			continue
		}
		if v.depth == 0 {
			return append(dst, w[from:i+1]...), i + 1, true
		}
	}
	return append(dst, w[from:]...), len(w), false
}

func endsValue(c byte) bool { return c == ',' || c == '}' || c == ']' }

func inWord(c byte) bool { return strings.IndexByte(`{}[],:" `, c) < 0 }

// fields yields the keys and values of an object as value returns it, up to the first error.
func fields(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for rest, before := object, byte('{'); len(rest) > 1 && rest[0] == before && rest[1] == '"'; before = ',' {
			n := valueLength(rest[1:])
			if n < 2 || len(rest) < n+3 || rest[n+1] != ':' {
				return
			}
			key := rest[2:n]
			rest = rest[n+2:]
			n = valueLength(rest)
			if !yield(key, rest[:n]) {
				return
			}
			rest = bytes.TrimLeft(rest[n:], " ")
		}
	}
}

func valueLength(data []byte) int {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			for i++; i < len(data) && data[i] != '"' && data[i] != '\n'; i++ {
				if data[i] == '\\' {
					i++
				}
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
