package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// shape has the type of each field of an output, by a path without list indexes, such as ".findings[].code".
type shape map[string]string

// shapeOf returns the shape of a format that programs read. It is empty for text.
func shapeOf(format, text string) shape {
	s := shape{}
	switch format {
	case "json":
		s.addDocuments([]string{text}, json.Unmarshal)
	case "jsonl":
		s.addDocuments(strings.Split(text, "\n"), json.Unmarshal)
	case "patch", "kustomize", "values":
		s.addDocuments(strings.Split(text, "\n---\n"), func(data []byte, into any) error { return yaml.Unmarshal(data, into) })
	case "csv":
		header, _, _ := strings.Cut(text, "\n")
		for i, name := range strings.Split(header, ",") {
			s["."+name] = fmt.Sprint("column ", i+1)
		}
	case rowFormats[0], rowFormats[1]:
		if cells := firstRow(text); len(cells) > 0 {
			s[".row"] = fmt.Sprint(len(cells), " columns")
		}
	case "prometheus":
		for line := range strings.Lines(text) {
			if words := strings.Fields(line); len(words) == 4 && words[1] == "TYPE" {
				s["."+words[2]] = words[3]
			}
		}
	}
	return s
}

// firstRow returns the cells of the first row of a table.
func firstRow(table string) []string {
	row, _, _ := strings.Cut(table, "\n")
	cells := strings.Split(row, "  ")
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
	}
	return slices.DeleteFunc(cells, func(cell string) bool { return cell == "" })
}

// reordersColumns reports whether a table without headers has the same cells in another order.
func (p pair) reordersColumns() bool {
	was := firstRow(p.was.Stdout)
	now := firstRow(p.now.Stdout)
	hasSameCells := slices.Equal(slices.Sorted(slices.Values(was)), slices.Sorted(slices.Values(now)))
	return slices.Contains(rowFormats, p.format) && hasSameCells && !slices.Equal(was, now)
}

func (s shape) addDocuments(documents []string, decode func([]byte, any) error) {
	for _, text := range documents {
		var document any
		if decode([]byte(text), &document) == nil {
			s.add("", document)
		}
	}
}

func (s shape) add(path string, value any) {
	switch typed := value.(type) {
	case nil:
		return
	case map[string]any:
		s[path] = "object"
		for key, item := range typed {
			if key != "patch" { // its fields and type are those of the edit
				s.add(path+"."+key, item)
			}
		}
	case []any:
		s[path] = "list"
		for _, item := range typed {
			s.add(path+"[]", item)
		}
	default:
		s[path] = fmt.Sprintf("%T", value)
	}
}

// shapeDifferences returns the fields that have another type now, and the outermost of those that no longer occur at all.
func (p pair) shapeDifferences() (found []difference) {
	if p.reordersColumns() {
		return []difference{{changedShape, p.format + " .row: another order of columns"}}
	}
	now := shapeOf(p.format, p.now.Stdout)
	for path, before := range shapeOf(p.format, p.was.Stdout) {
		parent := path[:max(0, strings.LastIndexAny(path, ".["))]
		switch after := now[path]; {
		case after == "" && (parent == "" || now[parent] != ""):
			found = append(found, difference{lostField, p.format + " " + cmp.Or(path, "(everything)")})
		case after != "" && after != before:
			found = append(found, difference{changedShape, fmt.Sprintf("%s %s: %s -> %s", p.format, path, before, after)})
		}
	}
	return found
}
