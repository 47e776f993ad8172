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

// detectWrapping detects from the start of a log how its lines were wrapped. A line without a header is a continuation if the line before
// it is as long as the longest line, or had no room for the next word.
func detectWrapping(start []byte) wrapping {
	start = start[:bytes.LastIndexByte(start, '\n')+1] // the last line may be incomplete
	longest := 0
	longestWithSpace := 0
	// The minimum length of the continued lines, without and with the next word.
	shortestWrapped := math.MaxInt
	shortestWithNextWord := math.MaxInt
	withHeader := 0
	continuations := 0
	fullWidthLines := 0
	var previous []byte
	for len(start) > 0 {
		var line []byte
		line, start = cutLine(start)
		if len(line) > longest {
			longest = len(line)
			fullWidthLines = 0
		}
		if bytes.IndexByte(line, ' ') > 0 {
			longestWithSpace = max(longestWithSpace, len(line))
		}
		switch {
		case hasHead(line):
			withHeader++
		case len(previous) > 0 && canContinue(line):
			continuations++
			if len(previous) == longest {
				fullWidthLines++
			}
			shortestWrapped = min(shortestWrapped, len(previous))
			shortestWithNextWord = min(shortestWithNextWord, lengthWithNextWord(previous, line))
		}
		previous = line
	}
	inRange := func(width int) bool { return width >= minWrapWidth && width <= maxWrapWidth }
	tooFewHeads := withHeader == 0 || withHeader < continuations/4
	tooShort := continuations < 3 && withHeader < 3*continuations
	enoughSamples := continuations >= 2 && withHeader >= 3
	switch {
	case continuations == 0 || tooFewHeads || tooShort:
		return wrapping{}
	case shortestWrapped == longest && inRange(longest):
		return wrapping{width: longest}
	case enoughSamples && longestWithSpace < shortestWithNextWord && inRange(shortestWithNextWord-1):
		return wrapping{width: shortestWithNextWord - 1, atSpaces: true}
	case fullWidthLines >= 3 && inRange(longest):
		return wrapping{width: longest} // the shorter lines come from other programs
	}
	return wrapping{}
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
		longest = maxMessage
	}
	l.buffer = append(l.buffer[:0], piece...) // copied, because Peek may overwrite the reader's buffer
	piece = l.buffer
	for len(l.buffer) < maxLine {
		next, _ := l.in.Peek(longest + len("\r\n"))
		if end := bytes.IndexByte(next, '\n'); end >= 0 {
			next = next[:end+1]
		}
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
