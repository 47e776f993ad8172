// Package machinefile finds the description of a machine in texts: the output of lscpu and numactl -H, and the kubelet's settings. It
// turns them into the files that a bundle has for a node.
//
// If no kubelet ran there, the node is Planned, and package facts derives its Node object. diagnosis.Assumed lists what an answer about it
// assumes, and keeps its findings from being proven.
package machinefile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Paths below a node's folder in a bundle.
const (
	LscpuPath  = "lscpu.txt"
	ConfigPath = "root/var/lib/kubelet/config.yaml"
	NotesPath  = "settings-notes.json"
	numaPath   = "root/sys/devices/system/node"
)

// Files collects what the texts of one input say about a machine.
type Files struct {
	lscpus   []located[*Lscpu]
	numactls []located[map[int]numaNode]
	sources  []source
	mentions []mention
	errs     []error
	// unreadable is the error of another input, which may have been meant to describe the machine.
	unreadable error
}

// located is a value with the file and line at which it starts.
type located[T any] struct {
	value T
	place string
}

// section is a run of lines. start is the index of the first one in the whole text.
type section struct {
	lines []string
	start int
}

// padded returns the text below as many empty lines as precede it, so that a parser reports the line numbers of the file.
func (s section) padded() []byte {
	return []byte(strings.Repeat("\n", s.start) + strings.Join(s.lines, "\n") + "\n")
}

func (s section) errorAt(index int, message string) error {
	return fmt.Errorf("line %d: %s", s.start+index+1, message)
}

// taken replaces a line that was read. It also ends a YAML document.
const taken = "\x00"

// keywords spare other texts the search, line by line.
var keywords = []string{"CPU,", ",CPU", " SOCKET", " CLUSTER", "Thread(s)", "available:", `"kubeletconfig"`}

// Extract takes the machine's description out of a text, and returns the rest with its line numbers unchanged. [Files.NodeFiles] reports
// what could not be parsed.
func (f *Files) Extract(name string, data []byte) (rest []byte, found bool) {
	text, err := unwrap.Clean(data)
	if words := string(text); err != nil || !(containsAny(words, keywords...) || mayHaveSettings(words)) {
		return data, false
	}
	original := splitLines(text)
	lines := cleanLines(original)
	parts := unwrapLines(lines)
	var configs []located[source]
	f.errs = slices.Concat(f.errs,
		take(&f.lscpus, name, findIn(parts, findLscpu), parseLscpu),
		take(&f.numactls, name, findIn(parts, findNumactl), parseNumactl),
		take(&configs, name, findIn(parts, findConfigs), func(part section) (source, error) { return parseConfig(name, part) }))
	for _, config := range configs {
		f.sources = append(f.sources, config.value)
	}
	others := searchFile(name, lines, parts)
	f.sources = append(f.sources, others.sources...)
	f.addMention(others)
	if !slices.Contains(lines, taken) {
		return data, len(others.sources) > 0
	}
	for i, line := range lines {
		if line == taken {
			original[i] = ""
		}
	}
	return []byte(strings.Join(original, "\n")), true
}

func searchFile(name string, lines []string, parts []section) *search {
	found := &search{file: name, unused: map[string]bool{}}
	found.searchLines(lines, findIn(parts, findDocuments), position{})
	return found
}

// Mention notes the settings that a text names, and reads none of them.
func (f *Files) Mention(name string, text []byte) {
	if !mayHaveSettings(string(text)) {
		return
	}
	lines := cleanLines(splitLines(text))
	found := searchFile(name, lines, unwrapLines(lines))
	for _, one := range found.sources {
		found.mention(NamedSettings(fmt.Sprint(one.fields)))
	}
	f.mentions = slices.Clip(f.mentions) // a copy of f keeps its own
	f.addMention(found)
}

func (f *Files) addMention(found *search) {
	if len(found.unused) > 0 {
		f.mentions = append(f.mentions, mention{found.file, slices.Sorted(maps.Keys(found.unused))})
	}
}

// Mentions reports whether a file names a setting that was not read from it.
func (f *Files) Mentions(name string) bool {
	return slices.ContainsFunc(f.mentions, func(m mention) bool { return m.file == name })
}

// Fail makes [Files.NodeFiles] return the error of an input that could not be read.
func (f *Files) Fail(err error) { f.unreadable = cmp.Or(f.unreadable, err) }

// DropUnreadable forgets the texts that could not be read, and returns the first error of a parser. All settings go with such a text,
// because it may have overridden them.
func (f *Files) DropUnreadable() error {
	err := cmp.Or(f.errs...)
	if err != nil {
		f.sources = nil
	}
	f.errs = nil
	f.unreadable = nil
	return err
}

func (s section) markTaken() {
	for i := range s.lines {
		s.lines[i] = taken
	}
}

const maxSections = 32

// take parses sections, and marks their lines as taken.
func take[T any](into *[]located[T], name string, sections []section, parse func(section) (T, error)) (errs []error) {
	for _, part := range sections {
		if len(errs)+len(*into) >= maxSections {
			return append(errs, fmt.Errorf("%s: more than %d descriptions of a machine", name, maxSections))
		}
		if value, err := parse(part); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		} else {
			*into = append(*into, located[T]{value, fmt.Sprintf("%s (line %d)", name, part.start+1)})
		}
		part.markTaken()
	}
	return errs
}

func splitLines(text []byte) []string {
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u2028", "\n", "\u0085", "\n").Replace(string(text)), "\n")
}

var quoteOrColor = lazyregexp.New(`^(?:> ?)+|\x1b\[[0-9;]*[mK]`)

// cleanLines returns lines without what a terminal, a mail or a web page has added.
func cleanLines(lines []string) []string {
	clean := make([]string, len(lines))
	for i, line := range lines {
		if strings.ContainsAny(line, ">\x1b") {
			line = quoteOrColor().ReplaceAllString(line, "")
		}
		clean[i] = strings.TrimRight(strings.ReplaceAll(line, "\u00a0", " "), " \t"+taken)
	}
	return clean
}

// unwrapLines returns the parts of a text between its prompts and code fences. It removes, in place, the fences that touch their lines.
func unwrapLines(lines []string) (parts []section) {
	text := []byte(strings.Join(lines, "\n"))
	if safeyaml.CheckSyntax(text) == nil && !unwrap.Misleading(text) { // a fence is then a part of a value
		return []section{{lines, 0}}
	}
	for _, part := range unwrap.Parts(text) {
		start := part.Line - 1
		end := start + copy(lines[start:], part.Lines)
		parts = append(parts, section{lines[start:end], start})
	}
	return parts
}

// findIn returns the sections that find returns for each of the parts.
func findIn(parts []section, find func(lines []string) []section) (sections []section) {
	for _, part := range parts {
		for _, found := range find(part.lines) {
			sections = append(sections, section{found.lines, part.start + found.start})
		}
	}
	return sections
}

// Found reports whether any text described a machine, even if it could not be parsed.
func (f *Files) Found() bool { return len(f.lscpus)+len(f.numactls)+len(f.sources)+len(f.errs) > 0 }

// NodeFiles returns the node's files by their paths. It fails if a text could not be parsed, or if two contradict each other.
func (f *Files) NodeFiles() (map[string][]byte, error) {
	if len(f.sources) > maxSections {
		return nil, fmt.Errorf("more than %d kubelet configurations: pass only one", maxSections)
	}
	config, notes, err := f.configuration()
	if err := cmp.Or(f.unreadable, f.contradiction(), err, cmp.Or(f.errs...)); err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	addNUMAFile := func(id int, name, text string) {
		files[fmt.Sprintf("%s/node%d/%s", numaPath, id, name)] = []byte(text + "\n")
	}
	for _, lscpu := range f.lscpus {
		if files[LscpuPath] == nil || !lscpu.value.IsSummary { // a table needs no assumptions
			files[LscpuPath] = lscpu.value.text
		}
		for id, cpus := range lscpu.value.numaNodes {
			addNUMAFile(id, "cpulist", cpus.String())
		}
	}
	for _, numactl := range f.numactls {
		for id, numa := range numactl.value {
			addNUMAFile(id, "cpulist", numa.cpus.String())
			addNUMAFile(id, "meminfo", fmt.Sprintf("Node %d MemTotal: %d kB", id, numa.mebibytes<<10))
			if numa.distances != "" {
				addNUMAFile(id, "distance", numa.distances)
			}
		}
	}
	if config != nil {
		files[ConfigPath], _ = json.Marshal(config) // it came from JSON
	}
	if len(notes.Assumed)+len(notes.Unknown)+len(notes.Omitted) > 0 {
		files[NotesPath], _ = json.Marshal(notes) // cannot fail
	}
	return files, nil
}

// contradiction names two texts that cannot be of the same node.
func (f *Files) contradiction() error {
	machines := slices.Clone(f.lscpus)
	for _, numactl := range f.numactls {
		outline := &Lscpu{numaNodes: map[int]cpuset.Set{}}
		for id, numa := range numactl.value {
			outline.numaNodes[id] = numa.cpus
			outline.cpus = outline.cpus.Union(numa.cpus)
		}
		machines = append(machines, located[*Lscpu]{outline, numactl.place})
	}
	return cmp.Or(
		firstDifference("machines", machines, (*Lscpu).agreesWith),
		firstDifference("machines", f.numactls, maps.Equal))
}

func firstDifference[T any](plural string, all []located[T], agree func(left, right T) bool) error {
	for i, later := range all {
		for _, earlier := range all[:i] {
			if !agree(earlier.value, later.value) {
				return fmt.Errorf("two %s, in %s and %s: pass only one", plural, earlier.place, later.place)
			}
		}
	}
	return nil
}
