package machinefile

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

const configKind = "KubeletConfiguration"

// placementFields identify a part of a configuration that has no kind.
var placementFields = []string{"cpuManagerPolicy", "memoryManagerPolicy", "topologyManagerPolicy", "reservedSystemCPUs"}

var (
	// boundary matches what separates documents in YAML, MIME, XML and shell scripts.
	boundary   = lazyregexp.New("^(?:---|--[^a-z\\s]\\S*$|--boundary|Content-Type:|\x00|</?\\w+>|EOF$|cat .*<<)")
	notContent = lazyregexp.New(`^\s*(?:#|$)|^(?:[A-Z*]\S*|[a-z]+) \S|^[A-Z*]\S*[:.!]$`)
	jsonConfig = lazyregexp.New(`"kubeletconfig"\s*:|"kind"\s*:\s*"` + configKind)
)

func findConfigs(lines []string) []section {
	return slices.DeleteFunc(findDocuments(lines), func(part section) bool { return !isConfig(part.lines) })
}

// findDocuments returns the parts of a text that may be YAML or JSON, without the prose around them.
func findDocuments(lines []string) (sections []section) {
	start := 0
	for next := range len(lines) + 1 {
		if next < len(lines) && !boundary().MatchString(lines[next]) {
			continue
		}
		end := next
		for start < end && notContent().MatchString(lines[start]) {
			start++
		}
		for start < end && notContent().MatchString(lines[end-1]) {
			end--
		}
		if start < end {
			sections = append(sections, section{lines[start:end], start})
		}
		start = next + 1
	}
	return sections
}

// isConfig looks only at a document's top level, because other objects embed a configuration. It also recognizes one with a syntax error.
func isConfig(lines []string) bool {
	first := strings.TrimLeft(lines[0], " ")
	if strings.HasPrefix(first, "{") {
		text := strings.Join(lines, "\n")
		var fields map[string]any
		if json.Unmarshal([]byte(text), &fields) == nil {
			return fields["kind"] == configKind || fields["kubeletconfig"] != nil
		}
		return !strings.Contains(text, `"metadata"`) && jsonConfig().MatchString(text)
	}
	indent := strings.TrimSuffix(lines[0], first)
	hasField := false
	for _, line := range lines {
		key, value, _ := strings.Cut(strings.TrimLeft(strings.TrimPrefix(line, indent), "\t"), ":")
		if key == "kind" {
			return strings.Contains(value, configKind)
		}
		hasField = hasField || slices.Contains(placementFields, key)
	}
	return hasField
}

// parseConfig reads a document that is a kubelet's configuration, a drop-in or the output of /configz.
func parseConfig(file string, part section) (source, error) {
	text, err := safeyaml.ToJSON(part.padded())
	if err != nil {
		return source{}, err
	}
	var fields map[string]any
	err = json.Unmarshal(text, &fields)
	served, isServed := fields["kubeletconfig"]
	if isServed {
		fields, _ = served.(map[string]any)
	}
	if err != nil || fields == nil {
		return source{}, part.errorAt(0, "not a "+configKind)
	}
	found := newSource(file, position{line: part.start + 1}, fields)
	found.served = isServed
	found.isWhole = found.isWhole || isServed
	if isMain := isServed || filepath.Base(file) == "kubelet.conf"; filepath.Ext(file) == ".conf" && !isMain {
		found.form = dropIn
		found.isWhole = false
	}
	return found, nil
}
