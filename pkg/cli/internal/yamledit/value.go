package yamledit

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// A value to write is a decoded JSON value, a [Mapping] or a [Block].

// Mapping keeps its keys in order.
type Mapping []Entry

// Entry is one key of a [Mapping].
type Entry struct {
	Key   string
	Value any
}

// Block is a string that holds a mapping as YAML.
type Block Mapping

// Nest returns the value that has only this value at a path. An item of a list gets its step as its name.
func Nest(path []string, value any) any {
	for _, step := range slices.Backward(path) {
		if name, isItem := ItemName(step); isItem {
			fields, _ := ordered(value).(Mapping)
			value = []any{append(Mapping{{"name", name}}, fields...)}
		} else {
			value = Mapping{{step, value}}
		}
	}
	return value
}

// TextOf returns a scalar as text, without quotes.
func TextOf(value any) string {
	switch value := value.(type) {
	case nil:
		return "null"
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}

func ordered(value any) any {
	fields, isMap := value.(map[string]any)
	if !isMap {
		return value
	}
	mapping := Mapping{}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		mapping = append(mapping, Entry{key, fields[key]})
	}
	return mapping
}

var (
	plainWord = lazyregexp.New(`^(?:-*[\w/][\w./%=+-]*)$`)
	// otherType is what YAML 1.1 or 1.2 may read as something else than a string.
	otherType = lazyregexp.New(`(?i)^(?:[-+]?[0-9][0-9_.-]*(?:e[-+]?[0-9]+)?|0[xob]\w+|true|false|yes|no|on|off|y|n|null)$`)
	number    = lazyregexp.New(`^[0-9]+(?:\.[0-9]+)?$`)
)

// style is how new text is written.
type style struct {
	indentation int
	// json quotes every key and string.
	json bool
}

func (s style) scalar(value any) string {
	text, isString := value.(string)
	if !isString {
		return TextOf(value)
	}
	if !s.json && plainWord().MatchString(text) && !otherType().MatchString(text) {
		return text
	}
	quoted, _ := json.Marshal(text) // every string has a JSON form
	return string(quoted)
}

// flow writes a value on one line.
func (s style) flow(value any) string {
	switch value := ordered(value).(type) {
	case Block:
		return s.scalar(strings.Join(s.lines(Mapping(value)), "\n"))
	case Mapping:
		return "{" + s.flowChildren(value) + "}"
	case []any:
		return "[" + s.flowChildren(value) + "]"
	}
	return s.scalar(value)
}

// flowChildren writes a collection without its brackets.
func (s style) flowChildren(collection any) string {
	var parts []string
	switch collection := collection.(type) {
	case Mapping:
		for _, entry := range collection {
			parts = append(parts, s.scalar(entry.Key)+": "+s.flow(entry.Value))
		}
	case []any:
		for _, item := range collection {
			parts = append(parts, s.flow(item))
		}
	}
	return strings.Join(parts, ", ")
}

// lines writes a collection as a block. It returns nil for a scalar, and for an empty collection.
func (s style) lines(value any) (lines []string) {
	switch value := ordered(value).(type) {
	case Mapping:
		for _, entry := range value {
			lines = append(lines, s.entryLines(entry)...)
		}
	case []any:
		for _, item := range value {
			below := s.lines(item)
			if below == nil {
				below = []string{s.flow(item)}
			}
			lines = append(lines, "- "+below[0])
			lines = append(lines, indented(below[1:], len("- "))...)
		}
	}
	return lines
}

func (s style) entryLines(entry Entry) []string {
	head := s.scalar(entry.Key) + ":"
	below := s.lines(entry.Value)
	if block, isBlock := entry.Value.(Block); isBlock {
		head += " |-"
		below = s.lines(Mapping(block))
	}
	if below == nil {
		head += " " + s.flow(entry.Value)
	}
	return append([]string{head}, indented(below, s.indentation)...)
}

func indented(lines []string, width int) (shifted []string) {
	for _, line := range lines {
		shifted = append(shifted, strings.Repeat(" ", width)+line)
	}
	return shifted
}
