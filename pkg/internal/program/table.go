package program

import (
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"
)

//go:embed programs.yaml
var table []byte

// Runtimes returns the rows of programs.yaml. It is parsed on first use, so nothing may call it while packages are initialized.
var Runtimes = sync.OnceValue(func() []Runtime {
	var rows []Runtime
	if err := yaml.UnmarshalStrict(table, &rows); err != nil {
		panic(fmt.Sprintf("programs.yaml: %v", err))
	}
	return rows
})

// Size is a number of bytes, written as a Kubernetes quantity.
type Size uint64

func (s *Size) UnmarshalJSON(data []byte) error {
	var q resource.Quantity
	err := q.UnmarshalJSON(data)
	*s = Size(max(q.Value(), 0))
	return err
}

// Lookup returns the row of a runtime. The row without a name has the settings that many programs share.
func Lookup(name Name) Runtime {
	rows := Runtimes()
	return rows[max(0, slices.IndexFunc(rows, func(r Runtime) bool { return r.Name == name }))]
}

// runtimeOfProgram leaves out applications, whose processes count as those of their runtime.
var runtimeOfProgram = sync.OnceValue(func() map[string]Name {
	index := map[string]Name{}
	for _, r := range Runtimes() {
		for _, name := range r.Programs {
			if r.RunsOn == "" {
				index[name] = r.Name
			}
		}
	}
	return index
})

// Recognize finds the runtime and program for a process name or the path of an executable.
func Recognize(name string) (runtime Name, program string, ok bool) {
	name, _, _ = strings.Cut(name, " ") // "gunicorn: worker", "puma 6.4"
	name = strings.TrimRight(path.Base(name), "0123456789.:")
	if runtime, ok = runtimeOfProgram()[name]; !ok {
		return "", "", false
	}
	return runtime, name, true
}

// SettingOf returns the setting that a program has for a role: one that names the program, or else one of its runtime.
func SettingOf(program string, role Role) (Setting, bool) {
	for _, r := range Runtimes() {
		for _, s := range r.Settings {
			if s.Role == role && (slices.Contains(s.Programs, program) || len(s.Programs) == 0 && r.Name != "" && slices.Contains(r.Programs, program)) {
				return s, true
			}
		}
	}
	return Setting{}, false
}

// Named returns the first setting of that name.
func Named(name string) (Setting, bool) {
	for _, r := range Runtimes() {
		if i := slices.IndexFunc(r.Settings, func(s Setting) bool { return s.Name == name }); i >= 0 {
			return r.Settings[i], true
		}
	}
	return Setting{}, false
}

// OptionsNamed returns the environment variable of that name if it holds flags.
func OptionsNamed(name string) (Options, bool) {
	for _, r := range Runtimes() {
		if i := slices.IndexFunc(r.Options, func(o Options) bool { return o.Name == name }); i >= 0 {
			return r.Options[i], true
		}
	}
	return Options{}, false
}

// SplitImage returns an image's repository and its tag, which may be "".
func SplitImage(image string) (repository, tag string) {
	image, _, _ = strings.Cut(image, "@")
	dir, name := path.Split(image)
	name, tag, _ = strings.Cut(name, ":")
	return dir + name, tag
}

// HasImage reports whether an image is one of the row's.
func (r Runtime) HasImage(image string) bool {
	repository, _ := SplitImage(image)
	return slices.ContainsFunc(r.Images, func(end string) bool { return strings.HasSuffix("/"+repository, "/"+end) })
}

// Predates reports whether the tag of one of the row's images is a version to which the row does not apply yet.
func (r Runtime) Predates(image string) bool {
	_, tag := SplitImage(image)
	digits, _, _ := strings.Cut(strings.TrimPrefix(tag, "v"), ".")
	major, err := strconv.Atoi(digits)
	return err == nil && major < r.SinceMajor && r.HasImage(image)
}
