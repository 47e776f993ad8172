package check

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Percent formats a ratio as a percentage with at most one decimal, such as "12.5%".
func Percent(ratio float64) string {
	return TrimZeros(strconv.FormatFloat(ratio*100, 'f', 1, 64)) + "%"
}

// Usec formats microseconds as µs, ms or s.
func Usec(us float64) string {
	switch {
	case us >= 1e6:
		return TrimZeros(strconv.FormatFloat(us/1e6, 'f', 2, 64)) + " s"
	case us >= 1e3:
		return TrimZeros(strconv.FormatFloat(us/1e3, 'f', 2, 64)) + " ms"
	default:
		return TrimZeros(strconv.FormatFloat(us, 'f', 0, 64)) + " µs"
	}
}

// Bytes formats a size in the largest binary unit, with up to two decimals.
func Bytes(b uint64) string {
	units := []string{"", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"}
	i := 0
	v := float64(b)
	for v >= 1024 && i < len(units)-1 {
		v /= 1024
		i++
	}
	if i == 0 {
		return strconv.FormatUint(b, 10) + " bytes"
	}
	return TrimZeros(strconv.FormatFloat(v, 'f', 2, 64)) + units[i]
}

// TrimZeros removes the trailing zeros after a decimal point, and the point if nothing follows it.
func TrimZeros(s string) string {
	if strings.Contains(s, ".") {
		s = strings.TrimRight(strings.TrimRight(s, "0"), ".")
	}
	return s
}

// Cores formats a number of CPUs as millicores, such as "50m" or "1500m", or as "1 CPU" or "2 CPUs" if it is whole.
func Cores(c float64) string {
	milli := math.Round(c * 1000)
	switch {
	case milli == 1000:
		return "1 CPU"
	case math.Mod(milli, 1000) == 0:
		return strconv.FormatFloat(milli/1000, 'f', 0, 64) + " CPUs"
	}
	return strconv.FormatFloat(milli, 'f', 0, 64) + "m"
}

// UTC formats a time as RFC 3339 in UTC, or returns "an unknown time" if it is zero.
func UTC(t time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return t.UTC().Format(time.RFC3339)
}

// Truncate shortens untrusted text to a number of characters, and appends an ellipsis if it was longer.
func Truncate(s string, maxRunes int) string {
	if len(s) <= maxRunes {
		return s
	}
	r := []rune(s)
	if len(r) <= maxRunes {
		return s
	}
	return string(r[:maxRunes]) + "…"
}

// Headline shortens a text to [LongestHeadline] characters by dropping words from its end. A long object name counts as a word of ordinary
// length and is never cut, because the user may have to type it. The screen wraps it instead.
func Headline(s string) string {
	const (
		ordinaryWordLength = 16
		longestName        = 253 + len("/") + 63 // an object name and a namespace
	)
	words := strings.Split(s, " ")
	length := -1 // the first word has no space before it
	for i, word := range words {
		wordLength := utf8.RuneCountInString(word)
		mayBeName := wordLength <= longestName && !strings.ContainsFunc(word, func(r rune) bool { return r > unicode.MaxASCII })
		if mayBeName {
			wordLength = min(wordLength, ordinaryWordLength)
		}
		length += 1 + wordLength
		// Only the last word may reach the limit, because any other must leave room for the ellipsis.
		if isLast := i == len(words)-1; length < LongestHeadline || (isLast && length == LongestHeadline) {
			continue
		}
		if i == 0 {
			return Truncate(s, LongestHeadline-1)
		}
		return strings.Join(words[:i], " ") + "…"
	}
	return s
}

// TruncateMiddle keeps maxRunes characters of a message and replaces its middle with an ellipsis. Wrapped errors have their cause at the
// end, so three quarters are taken from there.
func TruncateMiddle(s string, maxRunes int) string {
	r := []rune(s)
	if len(r) <= maxRunes {
		return s
	}
	begin := maxRunes / 4
	return string(r[:begin]) + "…" + string(r[len(r)-(maxRunes-begin):])
}

// Clip truncates a message from the API to 400 characters.
func Clip(s string) string { return Truncate(s, 400) }

// Capitalize converts the first letter to upper case.
func Capitalize(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// Plural formats a count with a noun, such as "1 period" or "2 periods".
func Plural[N int | int64 | uint64](n N, noun string) string {
	if n == 1 {
		return fmt.Sprintf("%d %s", n, noun)
	}
	if strings.HasSuffix(noun, "s") {
		return fmt.Sprintf("%d %ses", n, noun)
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Join formats items as an English list: "a, b and c".
func Join(items []string) string { return screen.JoinFirst(items, len(items)) }

// CPUSetText returns a pointer to the set in list format, such as "0-3,8".
func CPUSetText(s cpuset.Set) *string {
	t := s.String()
	return &t
}

// Verb returns the singular form if n is 1, and otherwise the plural form.
func Verb(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// BytesWithExact formats a size both rounded and exactly, such as "1Ki (1024 bytes)".
func BytesWithExact(b uint64) string { return fmt.Sprintf("%s (%d bytes)", Bytes(b), b) }

// CountedAmount returns a quantity as the integer that the kubelet and scheduler add up: millicores for CPU, and otherwise its plain value.
func CountedAmount(name corev1.ResourceName, q resource.Quantity) int64 {
	return podfit.Amount(name, q)
}

// QuantityOrNone formats the named resource of a list, or returns "none" if it is not set.
func QuantityOrNone(list corev1.ResourceList, name corev1.ResourceName) string {
	if q, ok := list[name]; ok {
		return q.String()
	}
	return "none"
}

// Noun returns word, with an "s" appended unless n is 1.
func Noun(n int, word string) string {
	if n == 1 {
		return word
	}
	return word + "s"
}

// Duration formats a duration coarsely, such as "45 s", "12 min", "3 h 5 min" or "2 d 4 h".
func Duration(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 24*time.Hour:
		return strings.TrimSuffix(fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60), " 0 min")
	}
	return strings.TrimSuffix(fmt.Sprintf("%d d %d h", int(d.Hours())/24, int(d.Hours())%24), " 0 h")
}

// Times formats a count as "once" or "3 times".
func Times(n uint64) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// LongestHeadline is the longest headline that fits an 80-column terminal.
const LongestHeadline = 78

// Sentences joins the non-empty parts with spaces.
func Sentences(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " ")
}

// CutAtWord truncates a message like [Truncate], but after a whole word unless that drops more than half.
func CutAtWord(s string, maxRunes int) string {
	r := []rune(s)
	if len(r) <= maxRunes {
		return s
	}
	kept := string(r[:maxRunes+1])
	if end := strings.LastIndexByte(kept, ' '); end > len(kept)/2 {
		return strings.TrimRight(kept[:end], " ,:;") + "…"
	}
	return Truncate(s, maxRunes)
}

// PlainAmount writes out the thousands of CPUs that the API server abbreviates, as in "1k".
func PlainAmount(name corev1.ResourceName, amount string) string {
	if thousands, ok := strings.CutSuffix(amount, "k"); ok && name == corev1.ResourceCPU {
		return thousands + "000"
	}
	return amount
}
