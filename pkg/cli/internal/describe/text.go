package describe

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// block is a line "Key: value" with the lines that are indented below it.
type block struct {
	key, value string
	lines      []string
}

// section is the blocks of one level.
type section []block

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// blocks groups lines by the indentation of the first.
func blocks(lines []string) section {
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

func (s section) below(key string) section { return blocks(s.get(key).lines) }

// value is empty for what kubectl prints in place of nothing.
func (s section) value(key string) string {
	switch v := s.get(key).value; v {
	case "<none>", "<unset>", "<nil>", "<unknown>":
		return ""
	default:
		return v
	}
}

// list is a value that has an entry in each line.
func (s section) list(key string) []string {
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
	label      = regexp.MustCompile(`^([\w./-]+)=(.*)$`)
	annotation = regexp.MustCompile(`^([\w./-]+): (.*)$`)
)

// pairs leaves out values that kubectl has shortened or put on several lines.
func pairs(entries []string, form *regexp.Regexp) map[string]string {
	var out map[string]string
	for _, entry := range entries {
		if m := form.FindStringSubmatch(entry); m != nil && !strings.HasSuffix(entry, "...") {
			if out == nil {
				out = map[string]string{}
			}
			out[m[1]] = m[2]
		}
	}
	return out
}

func (o *object) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: o.top.value("Name"), Namespace: o.top.value("Namespace"), CreationTimestamp: o.time(o.top.value("CreationTimestamp")),
		Labels: pairs(o.top.list("Labels"), label), Annotations: pairs(o.top.list("Annotations"), annotation),
	}
}

func (o *object) time(text string) metav1.Time {
	if text == "" {
		return metav1.Time{}
	}
	t, err := time.Parse(time.RFC1123Z, text)
	if err != nil {
		o.drop("the time", text)
	}
	if t.Year() <= 1 {
		return metav1.Time{}
	}
	if t = t.UTC(); t.After(o.newest) {
		o.newest = t
	}
	return metav1.NewTime(t)
}

func (o *object) number(text string) int32 {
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
var plainQuantity = regexp.MustCompile(`^[+-]?[0-9.]{1,40}(?:[a-zA-Z]{0,2}|[eE][+-]?[0-9]{1,2})$`)

func parseQuantity(text string) (resource.Quantity, bool) {
	if !plainQuantity.MatchString(text) {
		return resource.Quantity{}, false
	}
	q, err := resource.ParseQuantity(text)
	return q, err == nil
}

func (o *object) quantity(text string) resource.Quantity {
	q, valid := parseQuantity(text)
	if !valid {
		o.fail("the quantity", text)
	}
	return q
}

func (o *object) resources(s section) corev1.ResourceList {
	if len(s) == 0 {
		return nil
	}
	list := corev1.ResourceList{}
	for _, b := range s {
		list[corev1.ResourceName(b.key)] = o.quantity(b.value)
	}
	return list
}

var ageForm = regexp.MustCompile(`^(?:([0-9]{1,2})y)?(?:([0-9]{1,4})d)?((?:[0-9]{1,4}[hms]){0,3})$`)

// parseAge reads a duration as kubectl prints it, such as 3d4h or 2m30s.
func parseAge(text string) (time.Duration, bool) {
	m := ageForm.FindStringSubmatch(text)
	if m == nil || text == "" {
		return 0, false
	}
	years, _ := strconv.Atoi(m[1])
	days, _ := strconv.Atoi(m[2])
	rest, err := time.ParseDuration(m[3] + "0s")
	return time.Duration(365*years+days)*24*time.Hour + rest, err == nil
}
