package kernlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
)

// maxLine bounds what is kept of one line. The longest that are read are records
// of the journal, which write a message as a list of numbers.
const maxLine = 1 << 16

// lines reads a log of any encoding line by line.
type lines struct {
	in           *bufio.Reader
	number       int // of the line read last, from 1
	buffer       []byte
	wrap         wrapping
	margin       []byte // what the first line is indented or quoted with
	unterminated bool   // the last line has no end
	err          error
}

// newLines returns a line reader for a log in UTF-8 or UTF-16. It skips a byte order mark, and detects the wrapping and the margin from
// the start of the log.
func newLines(r io.Reader) *lines {
	in := bufio.NewReaderSize(r, maxLine)
	if order, is := utf16Order(in); is {
		in = bufio.NewReaderSize(unicode.UTF16(order, unicode.IgnoreBOM).NewDecoder().Reader(in), maxLine)
	}
	if mark, _ := in.Peek(3); string(mark) == "\ufeff" {
		_, _ = in.Discard(3)
	}
	start, _ := in.Peek(maxLine)
	return &lines{in: in, wrap: detectWrapping(start), margin: bytes.Clone(leadingMargin(start))}
}

// leadingMargin returns the indentation and the quoting with ">" at the beginning of text.
func leadingMargin(text []byte) []byte {
	return text[:len(text)-len(bytes.TrimLeft(text, " \t>"))]
}

// withoutMargin removes the indentation or quoting that a pasted log has before each line. It returns nil for an empty line, whose margin
// may have lost its trailing blanks.
func (l *lines) withoutMargin(line []byte) []byte {
	if bytes.HasPrefix(l.margin, line) {
		return nil
	}
	return bytes.TrimPrefix(line, l.margin)
}

// next returns the next line without its line ending, or false at the end of the input. The line is valid until the next call. An overlong
// line is truncated.
func (l *lines) next() ([]byte, bool) {
	line, err := l.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		l.buffer = append(l.buffer[:0], line...)
		line = l.buffer
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = l.in.ReadSlice('\n')
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		l.err = err
	}
	if err != nil && len(line) == 0 {
		return nil, false
	}
	l.number++
	l.unterminated = err != nil
	return cleanLine(l.unwrap(line)), true
}

// readBinaryField reads a binary value of the journal's export format: an 8-byte length, the data, and a newline. It returns at most
// maxLine bytes of the data.
func (l *lines) readBinaryField() []byte {
	size := l.readBytes(8, nil)
	if len(size) < 8 {
		return nil
	}
	value := l.readBytes(binary.LittleEndian.Uint64(size), nil)
	if end, _ := l.in.Peek(1); len(end) == 1 && end[0] == '\n' {
		l.readBytes(1, nil)
	}
	return value
}

// readBytes consumes n bytes and appends them to kept, up to a total of maxLine. It counts the lines that it passes.
func (l *lines) readBytes(n uint64, kept []byte) []byte {
	midLine := false
	for n > 0 {
		part, err := l.in.Peek(int(min(n, maxLine)))
		kept = append(kept, part[:min(maxLine-len(kept), len(part))]...)
		l.number += bytes.Count(part, []byte("\n"))
		n -= uint64(len(part))
		midLine = len(part) > 0 && part[len(part)-1] != '\n'
		_, _ = l.in.Discard(len(part))
		if err != nil {
			break
		}
	}
	if rest, _ := l.in.Peek(1); midLine && len(rest) == 0 {
		l.number++ // the last line has no newline
	}
	return kept
}

// cleanLine removes the line ending, trailing blanks, color codes, and the NUL bytes that a crash leaves in a file.
func cleanLine(line []byte) []byte {
	line = bytes.TrimRight(line, "\r\n\t \x00")
	if len(line) > 0 && (line[0] == 0 || line[0] == '\r') {
		line = bytes.TrimLeft(line, "\x00\r")
	}
	if bytes.IndexByte(line, 0x1b) >= 0 {
		return bytes.TrimRight(stripColours(line, "\x1b["), " ")
	}
	if mayStartWithColour(line) {
		// A viewer has printed the escape character, or a paste has lost it.
		for _, start := range []string{"^[[", "["} {
			if n := colourCodeLength(line, start); n > 0 {
				return bytes.TrimRight(stripColours(line, start), " ")
			}
		}
	}
	return line
}

func mayStartWithColour(line []byte) bool {
	if len(line) <= 2 {
		return false
	}
	return line[0] == '^' || (line[0] == '[' && isDigit(line[1]))
}

// colourCodeLength returns the length of the ANSI color code at the beginning of text, or 0 if there is none. start is the code's opening
// sequence, such as "\x1b[".
func colourCodeLength(text []byte, start string) int {
	if !bytes.HasPrefix(text, []byte(start)) {
		return 0
	}
	const maxCodeLength = 24
	for i := len(start); i < len(text) && i < maxCodeLength; i++ {
		switch c := text[i]; {
		case c == 'm', c == 'K' && start != "[": // "m" sets a color, and "K" erases the rest of the line
			return i + 1
		case !isDigit(c) && c != ';':
			return 0
		}
	}
	return 0
}

// stripColours removes, in place, all ANSI color codes that open with start.
func stripColours(line []byte, start string) []byte {
	out := line[:0]
	for len(line) > 0 {
		i := bytes.Index(line, []byte(start))
		if i < 0 {
			return append(out, line...)
		}
		out = append(out, line[:i]...)
		n := colourCodeLength(line[i:], start)
		if n == 0 {
			out = append(out, line[i])
			n = 1
		}
		line = line[i+n:]
	}
	return out
}

// utf16Order returns the byte order of UTF-16 text, as Windows shells write it. Without a BOM the first characters show it: a log begins
// with ASCII.
func utf16Order(in *bufio.Reader) (order unicode.Endianness, is bool) {
	start, _ := in.Peek(8)
	switch {
	case bytes.HasPrefix(start, []byte{0xff, 0xfe}):
		return unicode.LittleEndian, true
	case bytes.HasPrefix(start, []byte{0xfe, 0xff}):
		return unicode.BigEndian, true
	case len(start) < 8:
		return order, false
	}
	// Four ASCII characters have four NUL bytes: at the odd offsets in little-endian order, and at the even ones in big-endian order.
	var nuls [2]int
	for i, c := range start {
		if c == 0 {
			nuls[i%2]++
		}
	}
	switch nuls {
	case [2]int{0, 4}:
		return unicode.LittleEndian, true
	case [2]int{4, 0}:
		return unicode.BigEndian, true
	}
	return order, false
}
