package kernlog

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// layout is the form of a date.
type layout int

const (
	layoutISO    layout = iota + 1 // 2026-11-30T02:46:02.123456+00:00, or with a space and without a zone
	layoutHuman                    // Mon Nov 30 02:46:02 2026
	layoutSyslog                   // Nov 30 02:46:02, perhaps with a fraction
	layoutMinute                   // Nov30 02:46
	layoutUnix                     // 1764470762.123456
	layoutOther                    // of a language that is not known here
)

// hasShape reports whether text begins with the shape. In a shape, "0" matches a digit, "_" a digit or a space, and "a" an ASCII letter.
func hasShape(text []byte, shape string) bool {
	if len(text) < len(shape) {
		return false
	}
	for i := range len(shape) {
		c := text[i]
		ok := false
		switch shape[i] {
		case '0':
			ok = isDigit(c)
		case '_':
			ok = isDigit(c) || c == ' '
		case 'a':
			ok = isLetter(c)
		default:
			ok = c == shape[i]
		}
		if !ok {
			return false
		}
	}
	return true
}

func isLetter(c byte) bool {
	lower := c | 0x20 // this bit turns an ASCII capital into lowercase
	return lower >= 'a' && lower <= 'z'
}

// layoutOf returns the layout of a date that was found between brackets, or 0 if the text is not a date.
func layoutOf(text []byte) layout {
	switch {
	case hasShape(text, "0000-00-00T00:00:00"), hasShape(text, "0000-00-00 00:00:00"):
		return layoutISO
	case hasShape(text, "aaa aaa _0 00:00:00 0000"):
		return layoutHuman
	case hasShape(text, "aaa"):
		if day := bytes.TrimLeft(text[3:], " "); hasShape(day, "0 00:00") || hasShape(day, "00 00:00") {
			return layoutMinute
		}
	}
	for i := range text {
		if hasShape(text[i:], "00:00:00") {
			return layoutOther
		}
	}
	return 0
}

// cutDate stores a leading date in h, and returns the line after the date and its separator. It returns false if there is no date.
func (h *head) cutDate(b []byte) (rest []byte, ok bool) {
	switch {
	case hasShape(b, "0000-00-00T00:00:00"):
		end := dateEnd(b, "+-:Z")
		const maxISOLength = 40
		if end > maxISOLength || end == len(b) || !strings.ContainsRune(cellSeparators, rune(b[end])) {
			return b, false
		}
		h.wall = b[:end]
		h.layout = layoutISO
		return b[end+1:], true
	case hasShape(b, "0000-00-00 00:00:00"):
		return h.cutSpacedDate(b), true
	case hasShape(b, "aaa 0000-00-00 00:00:00"): // journalctl -o short-full
		return h.cutSpacedDate(b[4:]), true
	case hasShape(b, "0000000000.000000 "):
		const unixTimeLength = 17
		h.wall = b[:unixTimeLength]
		h.layout = layoutUnix
		return b[unixTimeLength+1:], true
	}
	return h.cutSyslogDate(b)
}

// cellSeparators separate the columns in exports of log stores.
const cellSeparators = " \t|,;\""

// dateEnd returns the index after the ISO date with which b begins. The date extends over a fraction of a second and over any of the
// characters in zone, which are those that a zone suffix may contain.
func dateEnd(b []byte, zone string) int {
	end := len("2026-11-30 02:46:02")
	for ; end < len(b); end++ {
		inFraction := isDigit(b[end]) || b[end] == '.' || hasShape(b[end:], ",000")
		if !inFraction && strings.IndexByte(zone, b[end]) < 0 {
			break
		}
	}
	return end
}

// cutSpacedDate stores a leading date such as "2026-11-30 02:46:02.123456 UTC " in h and returns the rest of the line. The zone is
// optional, so the word after the time may already be the host.
func (h *head) cutSpacedDate(b []byte) []byte {
	end := dateEnd(b, "")
	h.wall = b[:end]
	h.layout = layoutISO
	rest := bytes.TrimPrefix(b[end:], []byte(" "))
	for {
		word, after, ok := cutWord(rest)
		_, known := zoneOffset(word)
		if isZone := known || isZoneName(word); !ok || !isZone {
			return rest
		}
		if h.zone == nil {
			h.zone = word
		}
		rest = after
	}
}

// isZoneName reports whether a word looks like "KST". Host names are not in capitals.
func isZoneName(word []byte) bool {
	for _, c := range word {
		if c < 'A' || c > 'Z' {
			return false
		}
	}
	return len(word) >= 3 && len(word) <= 5
}

// cutSyslogDate stores a leading date such as "Nov 30 02:46:02 " in h and returns the rest of the line. The seconds may have a fraction,
// and the month name may be in another language.
func (h *head) cutSyslogDate(b []byte) (rest []byte, ok bool) {
	monthEnd := bytes.IndexByte(b[:min(len(b), 16)], ' ')
	if monthEnd < 1 || !hasShape(b[monthEnd:], " _0 00:00:00") || !isMonthName(b[:monthEnd]) {
		return b, false
	}
	end := monthEnd + len(" 30 02:46:02")
	if end < len(b) && b[end] == '.' {
		for end++; end < len(b) && isDigit(b[end]); end++ {
		}
	}
	if end == len(b) || b[end] != ' ' {
		return b, false
	}
	h.wall = b[:end]
	h.layout = layoutSyslog
	return b[end+1:], true
}

// isMonthName reports whether a word can be "Nov", "nov.", "déc." or "11월".
func isMonthName(word []byte) bool {
	digits := 0
	others := 0
	for _, c := range word {
		switch {
		case isDigit(c):
			digits++
		case c >= utf8.RuneSelf:
			others++
		case c == '.', isLetter(c):
			continue
		default:
			return false
		}
	}
	numberedMonth := digits <= 2 && others > 0
	return digits == 0 || numberedMonth
}
