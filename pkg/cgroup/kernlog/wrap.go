package kernlog

import (
	"bytes"
	"math"
)

// A pasted log may be wrapped at a terminal's width, or at a space, as in an email. Such lines are joined again.

// The widths that lines are thought to be wrapped at.
const (
	minWrapWidth = 60
	maxWrapWidth = 400
)

// wrapping is how the lines of a log were wrapped.
type wrapping struct {
	width    int  // 0 if they were not
	atSpaces bool // at blanks, which are gone; a longer word stands alone
}

// detectWrapping detects from the start of a log how its lines were wrapped. A log is wrapped at a fixed width if the continued lines are
// as long as the longest line. It is wrapped at spaces if no continued line had room for the next word.
func detectWrapping(start []byte) wrapping {
	s := sampleWrapping(start[:bytes.LastIndexByte(start, '\n')+1]) // the last line may be incomplete
	inRange := func(width int) bool { return width >= minWrapWidth && width <= maxWrapWidth }
	tooFewHeads := s.withHeader == 0 || s.withHeader < s.continuations/4
	tooShort := s.continuations < 3 && s.withHeader < 3*s.continuations
	enoughSamples := s.continuations >= 2 && s.withHeader >= 3
	noRoomForNextWord := s.longestWithSpace < s.shortestWithNextWord
	switch {
	case s.continuations == 0 || tooFewHeads || tooShort:
		return wrapping{}
	case s.shortestWrapped == s.longest && inRange(s.longest):
		return wrapping{width: s.longest}
	case enoughSamples && noRoomForNextWord && inRange(s.shortestWithNextWord-1):
		return wrapping{width: s.shortestWithNextWord - 1, atSpaces: true}
	case s.fullWidthLines >= 3 && inRange(s.longest):
		return wrapping{width: s.longest} // the shorter lines come from other programs
	}
	return wrapping{}
}

// wrapSample holds the line counts and line lengths that show how a log was wrapped.
type wrapSample struct {
	withHeader     int // lines that start a record
	continuations  int // lines without a header that can continue the line before them
	fullWidthLines int // continued lines that are as long as the longest line

	longest              int // length of the longest line
	longestWithSpace     int // length of the longest line that has several words
	shortestWrapped      int // length of the shortest continued line
	shortestWithNextWord int // the same, with the first word of each continuation appended
}

// sampleWrapping counts the lines of a text that start or continue a record, and measures their lengths.
func sampleWrapping(text []byte) wrapSample {
	s := wrapSample{shortestWrapped: math.MaxInt, shortestWithNextWord: math.MaxInt}
	var previous []byte
	for len(text) > 0 {
		var line []byte
		line, text = cutLine(text)
		if len(line) > s.longest {
			s.longest = len(line)
			s.fullWidthLines = 0
		}
		if bytes.IndexByte(line, ' ') > 0 {
			s.longestWithSpace = max(s.longestWithSpace, len(line))
		}
		switch {
		case hasHead(line):
			s.withHeader++
		case len(previous) > 0 && canContinue(line):
			s.continuations++
			if len(previous) == s.longest {
				s.fullWidthLines++
			}
			s.shortestWrapped = min(s.shortestWrapped, len(previous))
			s.shortestWithNextWord = min(s.shortestWithNextWord, lengthWithNextWord(previous, line))
		}
		previous = line
	}
	return s
}

// cutLine takes the first line off a text, without its end.
func cutLine(text []byte) (line, rest []byte) {
	line, rest, _ = bytes.Cut(text, []byte("\n"))
	return bytes.TrimSuffix(line, []byte("\r")), rest
}

// canContinue reports whether a line without a head can continue the previous one.
func canContinue(line []byte) bool { return len(line) > 0 && line[0] != ' ' && line[0] != '\t' }

// lengthWithNextWord returns the length that line would have with the first word of next appended.
func lengthWithNextWord(line, next []byte) int {
	word, _, _ := bytes.Cut(next, []byte(" "))
	return len(line) + 1 + len(word)
}

// hasHead reports whether a line starts with a log header. A short line that ends with "]" may be a header whose whole message was wrapped
// to the next line, so it is tried again with a placeholder message.
func hasHead(line []byte) bool {
	text, _ := unquote(line)
	h, _ := splitHead(text)
	if !h.known && len(text) < minWrapWidth && bytes.HasSuffix(text, []byte("]")) {
		h, _ = splitHead(append(bytes.Clone(text), " x"...)) // its message was one long word
	}
	return h.known
}

// unwrap joins a wrapped line with its continuation lines, which it consumes.
func (l *lines) unwrap(line []byte) []byte {
	piece := bytes.TrimRight(line, "\r\n")
	if l.wrap.width == 0 {
		return l.unwrapKill(line)
	}
	if !l.wrap.atSpaces && len(piece) != l.wrap.width {
		return line
	}
	longest := l.wrap.width
	if l.wrap.atSpaces {
		longest = maxMessage // a word that is longer than the width stands alone on its line
	}
	l.buffer = append(l.buffer[:0], piece...) // copied, because Peek may overwrite the reader's buffer
	piece = l.buffer
	for len(l.buffer) < maxLine {
		next := l.peekLine(longest)
		more := bytes.TrimRight(next, "\r\n")
		if len(more) > longest || !l.wrap.continuesIn(piece, more) {
			break
		}
		if l.wrap.atSpaces {
			l.buffer = append(l.buffer, ' ')
		}
		l.buffer = append(l.buffer, more...)
		l.number++
		piece = l.buffer[len(l.buffer)-len(more):]
		_, _ = l.in.Discard(len(next))
	}
	return l.buffer
}

// peekLine returns the next line with its line ending, without consuming it. It looks ahead only for maxLength bytes and a CRLF.
func (l *lines) peekLine(maxLength int) []byte {
	next, _ := l.in.Peek(maxLength + len("\r\n"))
	if end := bytes.IndexByte(next, '\n'); end >= 0 {
		return next[:end+1]
	}
	return next
}

// continuesIn reports whether a line was wrapped into the next.
func (w wrapping) continuesIn(line, next []byte) bool {
	if len(next) == 0 || hasHead(next) {
		return false
	}
	if w.atSpaces {
		return canContinue(next) && lengthWithNextWord(line, next) > w.width
	}
	return len(line) == w.width
}
