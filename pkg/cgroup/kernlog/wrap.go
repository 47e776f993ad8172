package kernlog

import (
	"bytes"
	"math"
)

// A pasted log may be wrapped at a terminal's width, or at a space, as in an email. Such lines are joined again.

// The widths that lines are thought to be wrapped at.
const (
	narrowest = 60
	widest    = 400
)

// wrapping is how the lines of a log were wrapped.
type wrapping struct {
	width int  // 0 if they were not
	words bool // at blanks, which are gone; a longer word stands alone
}

// wrapOf detects the wrapping from a log's start. Lines without a head are continuations, and each line before one is as long as the longest
// line, or had no room for the next word.
func wrapOf(start []byte) wrapping {
	start = start[:bytes.LastIndexByte(start, '\n')+1] // the last line may be incomplete
	longest := 0
	ofWords := 0
	// The minimum length of the continued lines, without and with the next word.
	shortest := math.MaxInt
	room := math.MaxInt
	headed := 0
	continuations := 0
	full := 0
	var before []byte
	for len(start) > 0 {
		var line []byte
		line, start = cutLine(start)
		if len(line) > longest {
			longest = len(line)
			full = 0
		}
		if bytes.IndexByte(line, ' ') > 0 {
			ofWords = max(ofWords, len(line))
		}
		switch {
		case hasHead(line):
			headed++
		case len(before) > 0 && canContinue(line):
			continuations++
			if len(before) == longest {
				full++
			}
			shortest = min(shortest, len(before))
			room = min(room, withWord(before, line))
		}
		before = line
	}
	inRange := func(width int) bool { return width >= narrowest && width <= widest }
	tooFewHeads := headed == 0 || headed < continuations/4
	tooShort := continuations < 3 && headed < 3*continuations
	enoughSamples := continuations >= 2 && headed >= 3
	switch {
	case continuations == 0 || tooFewHeads || tooShort:
		return wrapping{}
	case shortest == longest && inRange(longest):
		return wrapping{width: longest}
	case enoughSamples && ofWords < room && inRange(room-1):
		return wrapping{width: room - 1, words: true}
	case full >= 3 && inRange(longest):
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

// withWord is how long a line would be with the first word of the next.
func withWord(line, next []byte) int {
	word, _, _ := bytes.Cut(next, []byte(" "))
	return len(line) + 1 + len(word)
}

func hasHead(line []byte) bool {
	text, _ := unquote(line)
	h, _ := splitHead(text)
	if !h.known && len(text) < narrowest && bytes.HasSuffix(text, []byte("]")) {
		h, _ = splitHead(append(bytes.Clone(text), " x"...)) // its message was one long word
	}
	return h.known
}

// unwrap joins a line with those that it was wrapped into.
func (l *lines) unwrap(line []byte) []byte {
	piece := bytes.TrimRight(line, "\r\n")
	if l.wrap.width == 0 {
		return l.unwrapKill(line)
	}
	if !l.wrap.words && len(piece) != l.wrap.width {
		return line
	}
	longest := l.wrap.width
	if l.wrap.words {
		longest = maxMessage
	}
	l.long = append(l.long[:0], piece...) // copied, because Peek may overwrite the reader's buffer
	piece = l.long
	for len(l.long) < maxLine {
		next, _ := l.in.Peek(longest + len("\r\n"))
		if end := bytes.IndexByte(next, '\n'); end >= 0 {
			next = next[:end+1]
		}
		more := bytes.TrimRight(next, "\r\n")
		if len(more) > longest || !l.wrap.continuesIn(piece, more) {
			break
		}
		if l.wrap.words {
			l.long = append(l.long, ' ')
		}
		l.long = append(l.long, more...)
		l.number++
		piece = l.long[len(l.long)-len(more):]
		_, _ = l.in.Discard(len(next))
	}
	return l.long
}

// continuesIn reports whether a line was wrapped into the next.
func (w wrapping) continuesIn(line, next []byte) bool {
	if len(next) == 0 || hasHead(next) {
		return false
	}
	if w.words {
		return canContinue(next) && withWord(line, next) > w.width
	}
	return len(line) == w.width
}
