package machinefile

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

const configKind = "KubeletConfiguration"

// placementFields identify a part of a configuration that has no kind.
var placementFields = []string{"cpuManagerPolicy", "memoryManagerPolicy", "topologyManagerPolicy", "reservedSystemCPUs"}

var (
	// boundary matches a document separator, a code fence, an HTML tag and a shell prompt.
	boundary   = lazyregexp.New("^(?:---|\x00|```|~~~|</?\\w+>|\\{(?:code|noformat)|EOF$|cat .*<<|[$%❯] |\\[.*\\][$#] |[\\w.-]+@\\S*[$#] )")
	notContent = lazyregexp.New(`^\s*(?:#|$)|^(?:[A-Z*]\S*|[a-z]+) \S|^[A-Z*]\S*[:.!]$`)
	jsonConfig = lazyregexp.New(`"kubeletconfig"\s*:|"kind"\s*:\s*"` + configKind)
)

// findConfigs returns the documents that are a kubelet's configuration, without the prose around them.
func findConfigs(lines []string) (sections []section) {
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
		if start < end && isConfig(lines[start:end]) {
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

// parseConfig returns a configuration as JSON, with only the values that the plugin reads. The others may be credentials.
func parseConfig(part section) ([]byte, error) {
	text, err := safeyaml.ToJSON(part.padded())
	if err != nil {
		return nil, safeyaml.WithoutValues(err)
	}
	var fields map[string]json.RawMessage
	err = json.Unmarshal(text, &fields)
	if served := fields["kubeletconfig"]; served != nil {
		clear(fields)
		err = json.Unmarshal(served, &fields)
	}
	if err != nil || fields == nil {
		return nil, part.errorAt(0, "not a "+configKind)
	}
	config, _ := kubeletconfig.Decode(text) // a field of the wrong type is a finding
	for _, name := range config.Ignored {
		delete(fields, name)
	}
	for _, misnamed := range config.Misnamed() {
		fields[misnamed.Field] = json.RawMessage(`""`)
	}
	fields["kind"] = json.RawMessage(strconv.Quote(configKind))
	return json.Marshal(fields)
}
