package objectstream

import (
	"bufio"
	"bytes"
	"io"
)

// text is the input, with the number of its current line.
type text struct {
	in   *bufio.Reader
	line int
	err  error // of reading, never io.EOF
	buf  []byte
}

func isSpace(c byte) bool {
	switch c {
	case ' ', '\n', '\r', '\t':
		return true
	}
	return false
}

// peek returns up to n bytes, fewer only at the end.
func (t *text) peek(n int) []byte {
	if t.err != nil {
		n = min(n, t.in.Buffered())
	}
	data, err := t.in.Peek(n)
	if err != nil && err != io.EOF {
		t.err = err
	}
	return data
}

// window returns all that is buffered, nothing only at the end.
func (t *text) window() []byte {
	t.peek(1)
	return t.peek(t.in.Buffered())
}

func (t *text) discard(n int) {
	t.line += bytes.Count(t.peek(n), []byte("\n"))
	_, _ = t.in.Discard(n) // they were peeked
}

// skipSpace returns how many blanks stood before the next byte in its line, and whether there is a next byte.
func (t *text) skipSpace() (indent int, more bool) {
	for w := t.window(); len(w) > 0; w = t.window() {
		for i, c := range w {
			switch {
			case c == '\n':
				indent = 0
			case isSpace(c):
				indent++
			default:
				t.discard(i)
				return indent, true
			}
		}
		t.discard(len(w))
	}
	return 0, false
}

// next is the next byte that is not white space, 0 at the end.
func (t *text) next() byte {
	if _, more := t.skipSpace(); !more {
		return 0
	}
	return t.peek(1)[0]
}

// take skips c if it is next.
func (t *text) take(c byte) bool {
	if t.next() != c {
		return false
	}
	t.discard(1)
	return true
}

// readLine returns a line with its line break, valid until the next call, and nothing at the end. Of a line longer than an item
// it returns the end.
func (t *text) readLine() []byte {
	t.buf = t.buf[:0]
	for w := t.window(); len(w) > 0; w = t.window() {
		end := bytes.IndexByte(w, '\n')
		if end >= 0 {
			w = w[:end+1]
		}
		if len(t.buf) > 2*MaxItemBytes {
			t.buf = append(t.buf[:0], t.buf[len(t.buf)-MaxItemBytes:]...)
		}
		t.buf = append(t.buf, w...)
		t.discard(len(w))
		if end >= 0 {
			break
		}
	}
	return t.buf
}
