package describe

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// block is a line "Key: value" with the lines that are indented below it.
type block struct {
	key, value string
	lines      []string
}

// section is the blocks of one level.
type section []block

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// parseBlocks groups lines into "Key: value" blocks. A line that is indented deeper than the first line belongs to the block before it.
func parseBlocks(lines []string) section {
	var s section
	for _, line := range lines {
		// Events come last, and their messages may have several lines.
		last := len(s) - 1
		inEvents := last >= 0 && s[last].key == "Events" && indentOf(lines[0]) == 0
		if inEvents || indentOf(line) > indentOf(lines[0]) {
			s[last].lines = append(s[last].lines, line)
			continue
		}
		key, value, _ := strings.Cut(line, ":")
		s = append(s, block{key: strings.TrimSpace(key), value: strings.TrimSpace(value)})
	}
	return s
}

func (s section) get(key string) block {
	for _, b := range s {
		if b.key == key {
			return b
		}
	}
	return block{}
}

func (s section) has(key string) bool { return s.get(key).key != "" }

// subsection parses the lines that are indented under key.
func (s section) subsection(key string) section { return parseBlocks(s.get(key).lines) }

// value returns the value of key, or "" if the key is missing or kubectl printed a placeholder such as <none>.
func (s section) value(key string) string {
	switch v := s.get(key).value; v {
	case "<none>", "<unset>", "<nil>", "<unknown>":
		return ""
	default:
		return v
	}
}

// valueLines returns the entries of a multi-line value: the text after the key, if any, and each line indented under it.
func (s section) valueLines(key string) []string {
	var out []string
	if first := s.value(key); first != "" {
		out = append(out, first)
	}
	for _, line := range s.get(key).lines {
		out = append(out, strings.TrimSpace(line))
	}
	return out
}

var (
	label      = lazyregexp.New(`^([\w./-]+)=(.*)$`)
	annotation = lazyregexp.New(`^([\w./-]+): (.*)$`)
)

// parseKeyValues parses labels or annotations, using a pattern that captures the key and the value.
// It skips values that kubectl has truncated or printed on several lines.
func parseKeyValues(entries []string, pattern *regexp.Regexp) map[string]string {
	var out map[string]string
	for _, entry := range entries {
		if m := pattern.FindStringSubmatch(entry); m != nil && !strings.HasSuffix(entry, "...") {
			if out == nil {
				out = map[string]string{}
			}
			out[m[1]] = m[2]
		}
	}
	return out
}

func (o *object) parseObjectMeta() metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: o.top.value("Name"), Namespace: o.top.value("Namespace"), CreationTimestamp: o.parseTime(o.top.value("CreationTimestamp")),
		Labels: parseKeyValues(o.top.valueLines("Labels"), label()), Annotations: parseKeyValues(o.top.valueLines("Annotations"), annotation()),
	}
}

// parseTime parses a timestamp of kubectl describe, and keeps the latest one in o.latestTime. An empty or invalid text gives the zero time.
func (o *object) parseTime(text string) metav1.Time {
	if text == "" {
		return metav1.Time{}
	}
	t, err := time.Parse(time.RFC1123Z, text)
	if err != nil {
		o.skipInvalid("the time", text)
	}
	if t.Year() <= 1 {
		return metav1.Time{}
	}
	t = t.UTC()
	if t.After(o.latestTime) {
		o.latestTime = t
	}
	return metav1.NewTime(t)
}

// parseInt32 parses an integer, or returns 0 for an empty text. An invalid number makes the object invalid.
func (o *object) parseInt32(text string) int32 {
	if text == "" {
		return 0
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		o.fail("the number", text)
	}
	return int32(n)
}

// plainQuantity has no long exponent, with which parsing would not end.
var plainQuantity = lazyregexp.New(`^[+-]?[0-9.]{1,40}(?:[a-zA-Z]{0,2}|[eE][+-]?[0-9]{1,2})$`)

// parseQuantity parses a resource quantity and reports whether it is valid. It rejects long exponents, which would hang the parser.
func parseQuantity(text string) (resource.Quantity, bool) {
	if !plainQuantity().MatchString(text) {
		return resource.Quantity{}, false
	}
	q, err := resource.ParseQuantity(text)
	return q, err == nil
}

// parseQuantityOrFail parses a resource quantity. An invalid quantity makes the object invalid.
func (o *object) parseQuantityOrFail(text string) resource.Quantity {
	q, valid := parseQuantity(text)
	if !valid {
		o.fail("the quantity", text)
	}
	return q
}

func (o *object) parseResourceList(s section) corev1.ResourceList {
	if len(s) == 0 {
		return nil
	}
	list := corev1.ResourceList{}
	for _, b := range s {
		list[corev1.ResourceName(b.key)] = o.parseQuantityOrFail(b.value)
	}
	return list
}

var ageForm = lazyregexp.New(`^(?:([0-9]{1,2})y)?(?:([0-9]{1,4})d)?((?:[0-9]{1,4}[hms]){0,3})$`)

// parseAge parses a duration as kubectl prints it, such as 3d4h or 2m30s, and reports whether it is valid.
func parseAge(text string) (time.Duration, bool) {
	m := ageForm().FindStringSubmatch(text)
	if m == nil || text == "" {
		return 0, false
	}
	years, _ := strconv.Atoi(m[1])
	days, _ := strconv.Atoi(m[2])
	rest, err := time.ParseDuration(m[3] + "0s")
	return time.Duration(365*years+days)*24*time.Hour + rest, err == nil
}
