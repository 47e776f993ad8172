package mask

import (
	"strings"
	"unicode/utf8"
)

// Limits of messages. The scheduler and Karpenter list their reasons for each kind of node in one message, and rules read them all.
// Of a termination message a reader needs the first error and the last lines, which the kubelet takes from 2 KiB of the log.
const (
	MaxMessageBytes     = 16 << 10
	MaxTerminationBytes = 2 << 10
)

// Message masks a program's free-text output. In addition to [Text], it masks words that look random, because no list of patterns is
// complete. It cuts the middle out of a text that is longer than maxBytes.
func Message(text string, maxBytes int) string {
	text = maskFreeText(text)
	if len(text) <= maxBytes {
		return text
	}
	const omitted = "\n[...]\n"
	keep := maxBytes/2 - 64 // masking again can lengthen a value at the cut
	head := text[:keep]
	tail := text[len(text)-keep:]
	// Move each cut to a word boundary, unless that loses half of the part.
	if i := strings.LastIndexAny(head, " \n"); i > keep/2 {
		head = head[:i]
	}
	if i := strings.IndexAny(tail, " \n"); i >= 0 && i < keep/2 {
		tail = tail[i+1:]
	}
	return maskFreeText(strings.ToValidUTF8(head+omitted+tail, string(utf8.RuneError)))
}

// maskFreeText masks known and labelled credentials, and words that look random. If a space follows a masked assignment, it also masks the further
// words that may belong to that value.
func maskFreeText(text string) string {
	text = maskLabelled(Text(text))
	if strings.Contains(text, "="+Masked+" ") {
		text = maskNamed(text, true)
	}
	return maskRandom(maskHex(text, OutputStart(text)))
}

// minRandomLength is that of the shortest word that is judged: below it, too many identifiers look random.
const minRandomLength = 16

// minSingleCase is the same for a word that has only small or only capital letters.
const minSingleCase = 26

// maskRandom masks the sequences of base64 characters that look randomly generated. It keeps hexadecimal IDs and lowercase object names,
// which the rules need.
func maskRandom(text string) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(text); i++ {
		start := i
		for i < len(text) && (isAlphanumeric(text[i]) || isBase64Sign(rune(text[i]))) {
			i++
		}
		if i-start < minRandomLength || !mayBeRandom(text[start:i]) {
			continue
		}
		if masked := maskRun(text[start:i]); masked != text[start:i] {
			out.WriteString(text[copied:start])
			out.WriteString(masked)
			copied = i
		}
	}
	if copied == 0 {
		return text
	}
	return out.String() + text[copied:]
}

func isBase64Sign(r rune) bool { return r == '+' || r == '/' || r == '-' || r == '_' }

// mayBeRandom reports whether a word could be random. It is a fast check that excludes object names and cgroup paths, which are most of the
// long words in a log.
func mayBeRandom(run string) bool {
	for part := range strings.FieldsFuncSeq(run, isBase64Sign) {
		hasCapital := strings.ContainsFunc(part, func(r rune) bool { return isUpper(byte(r)) })
		if (hasCapital || len(part) >= minSingleCase) && !isHex(part) {
			return true
		}
	}
	return false
}

// maskRun masks a sequence of base64 characters entirely if most of it is random. Otherwise it masks only the random parts, such as one
// segment of a path.
func maskRun(run string) string {
	var mixed wordStats
	parts := strings.FieldsFunc(run, isBase64Sign)
	for _, part := range parts {
		if s := wordStatsOf(part); s.lower > 0 && s.upper > 0 && !isHex(part) {
			mixed.add(s)
		}
	}
	mostlyMixedCase := 5*mixed.length() >= 3*len(run) // at least 60%
	if mixed.isRandom() && mostlyMixedCase {
		return Masked
	}
	var out strings.Builder
	for _, part := range parts {
		var signs string
		signs, run, _ = strings.Cut(run, part)
		inName := strings.HasSuffix(signs, "-") || strings.HasPrefix(run, "-")
		if isRandomWord(part, inName) {
			part = Masked
		}
		out.WriteString(signs + part)
	}
	return out.String() + run
}

// isRandomWord reports whether a word looks randomly generated. inName is true if it is next to a dash, as in an object's name.
func isRandomWord(word string, inName bool) bool {
	const minDigits = 2
	s := wordStatsOf(word)
	switch {
	case isHex(word):
		return false
	case s.lower > 0 && s.upper > 0:
		return s.isRandom()
	case len(word) < minSingleCase, s.upper == 0 && inName:
		return false
	}
	// A long word in a single case is random if it alternates between letters and digits several times.
	return s.digits >= minDigits && s.pieces >= 2*minDigits+1
}

// isHex reports whether word is hexadecimal, with an optional "0x" or "pod" prefix, like an address, an ID or the UID in a pod's cgroup
// name.
func isHex(word string) bool {
	digits := strings.TrimPrefix(strings.TrimPrefix(word, "0x"), "pod")
	return strings.Trim(digits, "0123456789abcdef") == "" || strings.Trim(digits, "0123456789ABCDEF") == ""
}

// wordStats counts the characters of a word and its pieces. A piece is a number, or letters up to the next capital after a small letter:
// Failed, Create, Pod and Sandbox.
type wordStats struct {
	lower, upper, digits, pieces int
	// pronounceable are the letters that can be pronounced: a capital and two or more small letters with a vowel.
	pronounceable int
}

func wordStatsOf(word string) (s wordStats) {
	for i := range len(word) {
		c := word[i]
		switch {
		case isLower(c):
			s.lower++
		case isUpper(c):
			s.upper++
			rest := word[i+1:]
			small := rest[:len(rest)-len(strings.TrimLeft(rest, smallLetters))]
			if len(small) >= 2 && strings.ContainsAny(small, "aeiouy") {
				s.pronounceable += 1 + len(small)
			}
		default:
			s.digits++
		}
		beginsPiece := i == 0 || isDigit(c) != isDigit(word[i-1])
		if beginsPiece || (isUpper(c) && isLower(word[i-1])) {
			s.pieces++
		}
	}
	return s
}

const smallLetters = "abcdefghijklmnopqrstuvwxyz"

func (s *wordStats) add(other wordStats) {
	s.lower += other.lower
	s.upper += other.upper
	s.digits += other.digits
	s.pieces += other.pieces
	s.pronounceable += other.pronounceable
}

func (s wordStats) length() int { return s.lower + s.upper + s.digits }

// isRandom reports whether the word looks random, judged by the mean length of its pieces: 2.2 in random text, and above 4 in most
// identifiers. An identifier such as EC2NodeClassNotReady has short pieces too, but is mostly pronounceable.
func (s wordStats) isRandom() bool {
	shortPieces := s.length() < 4*s.pieces
	mostlyWords := 5*s.pronounceable >= 3*s.length() // at least 60%
	return s.length() >= minRandomLength && shortPieces && !mostlyWords
}
