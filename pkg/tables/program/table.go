package program

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"
)

// table is generated from programs.yaml by go test -update, because parsing YAML would take a tenth of a short command.
//
//go:embed programs.json
var table []byte

// Runtimes returns the rows of programs.yaml. It is parsed on first use, so nothing may call it while packages are initialized.
func Runtimes() []Runtime { return loaded().rows }

// index is the table, with what is looked up in it.
type index struct {
	rows []Runtime
	// rowOf has the row of each program, and programOf each program by its process name.
	rowOf     map[string]int
	programOf map[string]string
	spellings map[string]Flag
	// joined are the names that a value follows without a separator.
	joined []string
	// inFiles has the settings of configuration files by [fileKey].
	inFiles map[string][]fileSetting
}

var loaded = load("")

// load returns a function that parses and indexes the table, followed by extraRows in YAML.
func load(extraRows string) func() *index {
	return sync.OnceValue(func() *index {
		index := &index{rows: parseRows(extraRows), rowOf: map[string]int{}, programOf: map[string]string{}}
		index.completeRows()
		for i := range index.rows {
			for _, name := range index.rows[i].Programs {
				index.rowOf[name] = i
				index.programOf[trimVersion(name[:min(len(name), maxProcessName)])] = name
			}
		}
		index.spellings = indexSpellings(index.rows)
		index.inFiles = indexFileSettings(index.rows)
		index.joined = joinedFlagNames(index.spellings)
		return index
	})
}

// completeRows fills in what the table leaves implicit: defaults, the settings that sizers define, and the definitions of the settings that
// sizers only name.
func (index *index) completeRows() {
	for i := range index.rows {
		index.rows[i].setDefaults()
	}
	for i, r := range index.rows {
		for _, s := range []Sizer{r.Memory, r.AtStart, r.CPU} {
			if definesSetting := s.Role != ""; definesSetting {
				index.rows[i].Settings = append(index.rows[i].Settings, s.Setting)
			}
		}
	}
	for i := range index.rows {
		r := &index.rows[i]
		index.resolveSizer(r, &r.Memory)
		index.resolveSizer(r, &r.AtStart)
		index.resolveSizer(r, &r.CPU)
	}
}

// joinedFlagNames returns the sorted names that a value follows without a separator, such as -Xmx. It skips the "PROGRAM NAME" keys.
func joinedFlagNames(flags map[string]Flag) (names []string) {
	for name, f := range flags {
		if f.Form == Joined && !strings.Contains(name, " ") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func parseRows(extraRows string) []Runtime {
	rows := make([]Runtime, 0, bytes.Count(table, []byte("\n"))) // rows are large, so growing the slice is slow
	if err := json.Unmarshal(table, &rows); err != nil {
		panic(fmt.Sprintf("programs.json: %v", err))
	}
	if extraRows == "" {
		return rows
	}
	var extra []Runtime
	if err := yaml.UnmarshalStrict([]byte(extraRows), &extra); err != nil {
		panic(fmt.Sprintf("extra rows: %v", err))
	}
	return append(rows, extra...)
}

// setDefaults sets the default verification of the runtime's settings and options, and the default AtCap for each setting's role.
func (r *Runtime) setDefaults() {
	r.Verified = cmp.Or(r.Verified, Unchecked)
	settings := []*Setting{&r.Memory.Setting, &r.AtStart.Setting, &r.CPU.Setting}
	for i := range r.Settings {
		settings = append(settings, &r.Settings[i])
	}
	for _, s := range settings {
		s.Verified = cmp.Or(s.Verified, r.Verified)
		switch s.Role {
		case HeapMax:
			s.AtCap = cmp.Or(s.AtCap, Collects)
		case Workers, Threads, CPUs, ParallelWorkers:
			s.AtCap = cmp.Or(s.AtCap, Waits)
		}
	}
	for i := range r.Options {
		r.Options[i].Verified = cmp.Or(r.Options[i].Verified, r.Verified)
	}
}

// resolveSizer copies the definition of a setting into a sizer that has only its name. It searches the runtime r, then the one that r runs
// on, then all others.
func (index *index) resolveSizer(r *Runtime, s *Sizer) {
	if s.Name == "" || s.Role != "" {
		return
	}
	candidates := []*Runtime{r, new(index.lookup(r.RunsOn))}
	for i := range index.rows {
		candidates = append(candidates, &index.rows[i])
	}
	for _, from := range candidates {
		if i := slices.IndexFunc(from.Settings, func(own Setting) bool { return own.Name == s.Name }); i >= 0 {
			own := s.Setting
			s.Setting = from.Settings[i]
			s.Risk = cmp.Or(own.Risk, s.Risk)
			s.AtCap = cmp.Or(own.AtCap, s.AtCap)
			// Another row's verification does not carry over, unless that is this program's runtime and a test ran it.
			if ofRuntime := from.Name == r.RunsOn && s.Verified == Run; from.Name != r.Name && !ofRuntime {
				s.Verified = own.Verified
			}
			return
		}
	}
}

// Extend adds rows to the table until restore is called. It is for tests that do not run in parallel.
func Extend(rows string) (restore func()) {
	before := loaded
	loaded = load(rows)
	return func() { loaded = before }
}

// Size is a number of bytes, written as a Kubernetes quantity.
type Size uint64

func (s *Size) UnmarshalJSON(data []byte) error {
	var q resource.Quantity
	err := q.UnmarshalJSON(data)
	*s = Size(max(q.Value(), 0))
	return err
}

// Lookup returns the row of a runtime. The row without a name has the settings that many programs share.
func Lookup(name Name) Runtime { return loaded().lookup(name) }

func (index *index) lookup(name Name) Runtime {
	for i := range index.rows {
		if index.rows[i].Name == name {
			return index.rows[i]
		}
	}
	return index.rows[0]
}

// RowOf returns the row that lists a program, or else the one without a name.
func RowOf(program string) Runtime { return Runtimes()[loaded().rowOf[program]] }

// maxProcessName is how much of a name the kernel keeps.
const maxProcessName = 15

func trimVersion(name string) string { return strings.TrimRight(name, "0123456789.:-_") }

// Recognize finds the runtime and program for the path of an executable, or a main class.
func Recognize(name string) (runtime Name, program string, ok bool) {
	name = strings.TrimRight(path.Base(name), "0123456789.:")
	i, ok := loaded().rowOf[name]
	if !ok {
		return "", "", false
	}
	return Runtimes()[i].Base(), name, true
}

// OfProcess is [Recognize] for a process name, which may be truncated or be a title such as "gunicorn: worker" or "ray::IDLE".
func OfProcess(name string) (runtime Name, program string, ok bool) {
	name, _, _ = strings.Cut(strings.TrimPrefix(name, "["), " ")
	name, _, _ = strings.Cut(name, ":")
	program, ok = loaded().programOf[trimVersion(name[:min(len(name), maxProcessName)])]
	return RowOf(program).Base(), program, ok
}

// SettingOf returns the setting that a program has for a role: one that names the program, or else one of its runtime.
func SettingOf(program string, role Role) (Setting, bool) {
	for _, r := range Runtimes() {
		for _, s := range r.Settings {
			if s.Role == role && r.settingAppliesTo(s, program) {
				return s, true
			}
		}
	}
	return Setting{}, false
}

// settingAppliesTo reports whether one of the runtime's settings applies to a program. A setting that lists no programs applies to all
// programs of the runtime.
func (r Runtime) settingAppliesTo(s Setting, program string) bool {
	if len(s.Programs) > 0 {
		return slices.Contains(s.Programs, program)
	}
	return r.Name != "" && slices.Contains(r.Programs, program)
}

// SettingNamed returns the first setting with that name in any runtime.
func SettingNamed(name string) (Setting, bool) {
	for _, r := range Runtimes() {
		if i := slices.IndexFunc(r.Settings, func(s Setting) bool { return s.Name == name }); i >= 0 {
			return r.Settings[i], true
		}
	}
	return Setting{}, false
}

// OptionsNamed returns the environment variable of that name if it holds flags.
func OptionsNamed(name string) (Options, bool) {
	options, ok := optionsByName()[name]
	return options, ok
}

// optionsByName has the first runtime's entry for a variable that several read.
var optionsByName = sync.OnceValue(func() map[string]Options {
	byName := map[string]Options{}
	for _, r := range slices.Backward(Runtimes()) {
		for _, options := range r.Options {
			byName[options.Name] = options
		}
	}
	return byName
})
