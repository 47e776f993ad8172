package kernlog

import (
	"bytes"
	"strings"
	"unicode"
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

// shaped says whether text begins with a shape, in which 0 is a digit, _ a digit
// or a space, and a an ASCII letter.
func shaped(text []byte, shape string) bool {
	if len(text) < len(shape) {
		return false
	}
	for i := range len(shape) {
		c, ok := text[i], false
		switch shape[i] {
		case '0':
			ok = isDigit(c)
		case '_':
			ok = isDigit(c) || c == ' '
		case 'a':
			ok = c < utf8.RuneSelf && unicode.IsLetter(rune(c))
		default:
			ok = c == shape[i]
		}
		if !ok {
			return false
		}
	}
	return true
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

// cutDate takes the date off that a line begins with, and the space behind it.
func (h *head) cutDate(b []byte) (rest []byte, ok bool) {
	switch {
	case shaped(b, "0000-00-00T00:00:00"):
		end := dateEnd(b, "+-:Z")
		if end > 40 || end == len(b) || !strings.ContainsRune(betweenCells, rune(b[end])) {
			return b, false
		}
		h.wall, h.layout = b[:end], layoutISO
		return b[end+1:], true
	case shaped(b, "0000-00-00 00:00:00"):
		return h.cutSpacedDate(b), true
	case shaped(b, "aaa 0000-00-00 00:00:00"): // journalctl -o short-full
		return h.cutSpacedDate(b[4:]), true
	case shaped(b, "0000000000.000000 "):
		h.wall, h.layout = b[:17], layoutUnix
		return b[18:], true
	}
	return h.cutSyslogDate(b)
}

// betweenCells is what parts the cells of a table, as stores of logs show and export them.
const betweenCells = " \t|,;\""

// dateEnd is where a date ends that may go on behind its seconds with a fraction, and with such signs of a zone.
func dateEnd(b []byte, zone string) int {
	end := len("2026-11-30 02:46:02")
	inFraction := func(i int) bool { return isDigit(b[i]) || b[i] == '.' || shaped(b[i:], ",000") }
	for end < len(b) && (inFraction(end) || strings.IndexByte(zone, b[end]) >= 0) {
		end++
	}
	return end
}

// cutSpacedDate takes "2026-11-30 02:46:02.123456 UTC " off. The zone may be
// missing, and what follows then is the host.
func (h *head) cutSpacedDate(b []byte) []byte {
	end := dateEnd(b, "")
	h.wall, h.layout = b[:end], layoutISO
	rest := bytes.TrimPrefix(b[end:], []byte(" "))
	for {
		word, after, ok := cutWord(rest)
		if _, known := zoneOffset(word); !ok || (!known && !isZoneName(word)) {
			return rest
		}
		if h.zone == nil {
			h.zone = word
		}
		rest = after
	}
}

// isZoneName says whether a word looks like "KST": no host has a name in capitals.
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
	h.wall, h.layout = b[:end], layoutSyslog
	return b[end+1:], true
}

// isMonthName says whether a word can be "Nov", "nov.", "déc." or "11월".
func isMonthName(word []byte) bool {
	digits, others := 0, 0
	for _, c := range word {
		switch {
		case isDigit(c):
			digits++
		case c >= utf8.RuneSelf:
			others++
		case c == '.', c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z':
		default:
			return false
		}
	}
	return digits == 0 || (digits <= 2 && others > 0)
}
