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

// shaped reports whether text begins with a pattern, in which 0 is a digit, _ a digit or a space, and a an ASCII letter.
func shaped(text []byte, shape string) bool {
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

// layoutOf is the form of a date that stands in brackets, 0 if it is none.
func layoutOf(text []byte) layout {
	switch {
	case shaped(text, "0000-00-00T00:00:00"), shaped(text, "0000-00-00 00:00:00"):
		return layoutISO
	case shaped(text, "aaa aaa _0 00:00:00 0000"):
		return layoutHuman
	case shaped(text, "aaa"):
		if day := bytes.TrimLeft(text[3:], " "); shaped(day, "0 00:00") || shaped(day, "00 00:00") {
			return layoutMinute
		}
	}
	for i := range text {
		if shaped(text[i:], "00:00:00") {
			return layoutOther
		}
	}
	return 0
}

// cutDate removes a leading date and the separator after it.
func (h *head) cutDate(b []byte) (rest []byte, ok bool) {
	switch {
	case shaped(b, "0000-00-00T00:00:00"):
		end := dateEnd(b, "+-:Z")
		if end > 40 || end == len(b) || !strings.ContainsRune(cellSeparators, rune(b[end])) {
			return b, false
		}
		h.wall = b[:end]
		h.layout = layoutISO
		return b[end+1:], true
	case shaped(b, "0000-00-00 00:00:00"):
		return h.cutSpacedDate(b), true
	case shaped(b, "aaa 0000-00-00 00:00:00"): // journalctl -o short-full
		return h.cutSpacedDate(b[4:]), true
	case shaped(b, "0000000000.000000 "):
		h.wall = b[:17]
		h.layout = layoutUnix
		return b[18:], true
	}
	return h.cutSyslogDate(b)
}

// cellSeparators separate the columns in exports of log stores.
const cellSeparators = " \t|,;\""

// dateEnd returns the end of a date, including a fraction of a second and any of the characters in zone.
func dateEnd(b []byte, zone string) int {
	end := len("2026-11-30 02:46:02")
	for ; end < len(b); end++ {
		inFraction := isDigit(b[end]) || b[end] == '.' || shaped(b[end:], ",000")
		if !inFraction && strings.IndexByte(zone, b[end]) < 0 {
			break
		}
	}
	return end
}

// cutSpacedDate takes "2026-11-30 02:46:02.123456 UTC " off. The zone may be
// missing, and what follows then is the host.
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

// cutSyslogDate takes "Nov 30 02:46:02 " off, perhaps with a fraction. The name of
// the month may be of another language.
func (h *head) cutSyslogDate(b []byte) (rest []byte, ok bool) {
	month := bytes.IndexByte(b[:min(len(b), 16)], ' ')
	if month < 1 || !shaped(b[month:], " _0 00:00:00") || !isMonthName(b[:month]) {
		return b, false
	}
	end := month + len(" 30 02:46:02")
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
