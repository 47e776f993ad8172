// Package machinefile finds the description of a machine in texts: the output of lscpu and numactl -H, and a KubeletConfiguration. It
// turns them into the files that a bundle has for a node.
package machinefile

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/unwrap"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Paths below a node's folder in a bundle.
const (
	LscpuPath  = "lscpu.txt"
	ConfigPath = "root/var/lib/kubelet/config.yaml"
	numaPath   = "root/sys/devices/system/node"
)

// Files collects what the texts of one input say about a machine.
type Files struct {
	lscpus   []located[*Lscpu]
	numactls []located[map[int]numaNode]
	configs  []located[[]byte]
	errs     []error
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
var keywords = append([]string{"CPU,", ",CPU", " SOCKET", "Thread(s)", "available:", "KubeletConfiguration", `"kubeletconfig"`}, placementFields...)

// Extract takes the machine's description out of a text, and returns the rest with its line numbers unchanged. [Files.NodeFiles] reports
// what could not be parsed.
func (f *Files) Extract(name string, data []byte) (rest []byte, found bool) {
	text, err := unwrap.Decode(data)
	if err != nil || !slices.ContainsFunc(keywords, func(word string) bool { return bytes.Contains(text, []byte(word)) }) {
		return data, false
	}
	original := splitLines(text)
	lines := cleanLines(original)
	f.errs = slices.Concat(f.errs,
		take(&f.lscpus, name, findLscpu(lines), parseLscpu),
		take(&f.numactls, name, findNumactl(lines), parseNumactl),
		take(&f.configs, name, findConfigs(lines), parseConfig))
	if !slices.Contains(lines, taken) {
		return data, false
	}
	for i, line := range lines {
		if line == taken {
			original[i] = ""
		}
	}
	return []byte(strings.Join(original, "\n")), true
}

// take parses sections, and marks their lines as taken.
func take[T any](into *[]located[T], name string, sections []section, parse func(section) (T, error)) (errs []error) {
	const maxSections = 32
	for _, part := range sections {
		if len(errs)+len(*into) >= maxSections {
			return append(errs, fmt.Errorf("%s: more than %d descriptions of a machine", name, maxSections))
		}
		if value, err := parse(part); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		} else {
			*into = append(*into, located[T]{value, fmt.Sprintf("%s (line %d)", name, part.start+1)})
		}
		for i := range part.lines {
			part.lines[i] = taken
		}
	}
	return errs
}

func splitLines(text []byte) []string {
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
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

// Found reports whether any text described a machine, even if it could not be parsed.
func (f *Files) Found() bool { return len(f.lscpus)+len(f.numactls)+len(f.configs)+len(f.errs) > 0 }

// NodeFiles returns the node's files by their paths. It fails if a text could not be parsed, or if two contradict each other.
func (f *Files) NodeFiles() (map[string][]byte, error) {
	if err := cmp.Or(f.contradiction(), cmp.Or(f.errs...)); err != nil {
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
	if len(f.configs) > 0 {
		files[ConfigPath] = f.configs[0].value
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
		firstDifference("machines", f.numactls, maps.Equal),
		firstDifference("kubelet configurations", f.configs, bytes.Equal))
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
