package machinefile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// This file finds the kubelet's settings by their names, whatever wraps them.

// managerSettings are the fields that decide placement, by their names in lower case and without separators. Longer names come first.
var managerSettings = []struct{ name, field string }{
	{"cpumanagerpolicyoptions", "cpuManagerPolicyOptions"}, {"cpumanagerpolicy", "cpuManagerPolicy"},
	{"topologymanagerpolicyoptions", "topologyManagerPolicyOptions"}, {"topologymanagerpolicy", "topologyManagerPolicy"},
	{"topologymanagerscope", "topologyManagerScope"}, {"memorymanagerpolicy", "memoryManagerPolicy"},
	{"reservedsystemcpus", "reservedSystemCPUs"}, {"reservedcpus", "reservedSystemCPUs"},
}

const performanceProfile = "PerformanceProfile"

// profileFields are what OpenShift derives from a PerformanceProfile.
var profileFields = []string{"cpuManagerPolicy", "reservedSystemCPUs", "topologyManagerPolicy"}

// NamedSettings returns the managers' fields that a text names in any spelling.
func NamedSettings(text string) (fields []string) {
	if strings.Contains(text, "kind: "+performanceProfile) || text == performanceProfile {
		return profileFields
	}
	if !containsAny(text, "anager", "ANAGER", "eserved", "ESERVED") {
		return nil
	}
	text = strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(text), "-", ""), "_", "")
	for _, setting := range managerSettings {
		if strings.Contains(text, setting.name) {
			fields = append(fields, setting.field)
			text = strings.ReplaceAll(text, setting.name, " ")
		}
	}
	return fields
}

func containsAny(text string, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

func mayHaveSettings(text string) bool {
	return len(NamedSettings(text)) > 0 ||
		containsAny(text, configKind, performanceProfile, "topologyManager", "memoryManager", "kube-reserved", "system-reserved")
}

// search collects the settings of one file.
type search struct {
	file    string
	sources []source
	// unused are the fields that it names outside its sources.
	unused map[string]bool
	// namesConfig is set once a command line of the kubelet has had --config.
	namesConfig bool
}

// position is where a value is in a document.
type position struct {
	kind string
	line int
	keys []string
}

func (p position) below(key string) position {
	p.keys = append(slices.Clip(p.keys), key)
	return p
}

func (p position) isOfKubelet() bool {
	return slices.ContainsFunc(p.keys, func(key string) bool { return strings.Contains(strings.ToLower(key), "kubelet") })
}

func (s *search) mention(fields []string) {
	for _, field := range fields {
		s.unused[field] = true
	}
}

// keptKinds are objects that other readers need too.
var keptKinds = []string{"ConfigMap", "EC2NodeClass", "AKSNodeClass", "NodePool", "List"}

// searchLines searches the YAML or JSON documents among the lines, and then the other lines. It takes the documents that only wrap settings.
func (s *search) searchLines(lines []string, documents []section, at position) {
	others := slices.Clone(lines)
	for _, part := range documents {
		text := strings.Join(part.lines, "\n")
		document := parseCollection(text)
		if document == nil {
			continue
		}
		clear(others[part.start : part.start+len(part.lines)])
		before := len(s.sources)
		own := at
		own.line = cmp.Or(at.line, part.start+1)
		flags := flagValues{}
		s.searchValue(document, own, flags)
		s.addFlags(flags, own)
		fields, _ := document.(map[string]any)
		kind, _ := fields["kind"].(string)
		if len(s.sources) > before && !slices.Contains(keptKinds, kind) && !containsAny(text, "containers", "Containers:") {
			part.markTaken()
		}
	}
	s.searchScript(strings.Join(others, "\n"), at)
}

// parseCollection returns the mapping or list of a text that may have settings, or nil.
func parseCollection(text string) (document any) {
	isINI := strings.HasPrefix(text, "[") && !json.Valid([]byte(text))
	if isINI || !mayHaveSettings(text) || safeyaml.CheckSyntax([]byte(text)) != nil || safeyaml.Unmarshal([]byte(text), &document) != nil {
		return nil
	}
	if _, isText := document.(string); isText {
		return nil
	}
	return document
}

// labelKey matches the keys below which a setting's name is only a label.
var labelKey = lazyregexp.New(`(?i)label|selector|affinity|taint|toleration|^(?:metadata|annotations|requirements|tags|openAPIV3Schema)$`)

func (s *search) searchValue(value any, at position, flags flagValues) {
	const maxDepth = 64
	if len(at.keys) > maxDepth {
		s.mention(NamedSettings(fmt.Sprint(value)))
		return
	}
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			s.searchValue(item, at, flags)
		}
	case map[string]any:
		s.searchMapping(value, at, flags)
	case string:
		s.searchString(value, at, flags)
	}
}

func (s *search) searchMapping(fields map[string]any, at position, flags flagValues) {
	if kind, isObject := fields["kind"].(string); isObject && kind != configKind {
		at.kind = kind
	}
	name, _ := fields["name"].(string)
	switch {
	case at.kind == "Secret", name == "node-labels":
		return
	case fields["containers"] != nil: // nothing shows that what a pod runs reaches this kubelet
		s.mention(NamedSettings(fmt.Sprint(fields["containers"], fields["initContainers"])))
		return
	case at.isOfKubelet() && kubeletFlags[name].field != "":
		flags.add(name, fields["value"])
		return
	}
	used := s.addMapping(fields, at)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		_, isUsed := used[key]
		switch {
		case isUsed || labelKey().MatchString(key):
			continue
		case used == nil && at.isOfKubelet() && kubeletFlags[strings.TrimLeft(key, "-")].field != "":
			flags.add(key, fields[key])
		default:
			s.mention(NamedSettings(key))
			s.searchValue(fields[key], at.below(key), flags)
		}
	}
}

// addMapping adds a mapping that is a configuration with known values, and returns the fields that it took.
func (s *search) addMapping(fields map[string]any, at position) map[string]any {
	if !hasManagerField(fields) && fields["kind"] != configKind && len(groupedFields(fields)) == 0 {
		return nil
	}
	found := newSource(s.file, at, maps.Clone(fields))
	text, _ := json.Marshal(found.fields) // it came from JSON
	if _, err := kubeletconfig.Decode(text); err != nil || hasVariable(string(text)) {
		s.mention(slices.Collect(maps.Keys(groupedFields(fields))))
		return nil
	}
	found.form = embedded
	found.isWhole = found.isWhole && at.kind == "ConfigMap" // elsewhere it is a patch
	s.sources = append(s.sources, found)
	return found.fields
}

func (s *search) searchString(text string, at position, flags flagValues) {
	switch {
	case at.isOfKubelet() && argument().MatchString(text):
		text = commentOrLabels().ReplaceAllString("--"+strings.TrimLeft(text, "-"), "")
		s.addCommandLine(text, flags)
	case strings.ContainsAny(text, " \n{") && mayHaveSettings(text):
		lines := cleanLines(splitLines([]byte(text)))
		s.searchLines(lines, findDocuments(lines), at.below(""))
	default:
		s.mention(NamedSettings(text))
	}
}

var (
	argument        = lazyregexp.New(`^(?:--[a-z-]+[= ]|[a-z-]+=).*$`)
	commentOrLabels = lazyregexp.New(`(?m)(?:^|[ \t])(?:#|// ).*|^;.*|node-labels?[= ]+\S+|^\[.*node-labels\][^\[]*|kubectl label .*`)
	proseOrLog      = lazyregexp.New(`^[A-Z][a-z']* |\.go:\d+\]|\blevel=`)
	kubeletCommand  = lazyregexp.New(`(?i)kubelet|^\s*["']?--`)
)

// searchScript finds the kubelet's flags in a unit file, a script or a command line.
func (s *search) searchScript(text string, at position) {
	if !mayHaveSettings(text) {
		return
	}
	text = strings.ReplaceAll(commentOrLabels().ReplaceAllString(text, ""), "\\\n", " ")
	flags := flagValues{}
	for line := range strings.Lines(text) {
		if kubeletCommand().MatchString(line) && !proseOrLog().MatchString(line) {
			s.addCommandLine(line, flags)
		} else {
			s.mention(NamedSettings(line))
		}
	}
	s.addFlags(flags, at)
}

func (s *search) addCommandLine(line string, flags flagValues) {
	flags.addCommandLine(line)
	s.namesConfig = s.namesConfig || containsAny(line, "--config=", "--config ")
	s.mention(NamedSettings(flagName().ReplaceAllStringFunc(line, func(flag string) string {
		if name := flagName().FindStringSubmatch(flag)[1]; len(flags[name]) > 0 {
			return " "
		}
		return flag
	})))
}

func (s *search) addFlags(flags flagValues, at position) {
	fields, unknown := flags.fields()
	s.mention(unknown)
	if len(fields) > 0 {
		s.sources = append(s.sources, source{form: commandLine, file: s.file, at: at, fields: fields, namesConfig: s.namesConfig})
	}
}
