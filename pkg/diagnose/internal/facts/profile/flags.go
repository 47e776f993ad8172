package profile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// Source is where a flag is set, and so where a fix has to change it.
type Source int

const (
	// Env is an environment variable in the pod spec.
	Env Source = iota + 1
	// Args is the container's command or args in the pod spec.
	Args
	// CommandLine is a flag of the running process that is not in the pod spec: the image sets or computes it.
	CommandLine
	// ConfigMap is a line of a mounted file, or a variable that comes from a ConfigMap.
	ConfigMap
	// AppDefault and RuntimeDefault are the sources of a [Value] that was not seen.
	AppDefault
	RuntimeDefault
)

// Flag is a sizing flag and where it was seen.
type Flag struct {
	program.Flag
	Source Source
	// Variable is the environment variable that holds it, if any.
	Variable string
	// ConfigMap and Key are set if the flag comes from a ConfigMap, and RawText is its text there.
	ConfigMap, Key, RawText string
	// Observed is set if it is on the command line of a running process.
	Observed bool
	// Computed is set if the image derives it from the memory limit at each start.
	Computed bool
	Evidence report.Evidence

	precedence flagPrecedence
}

// Text returns the flag as it is written in its source, such as a command line or a configuration file.
func (f Flag) Text() string {
	switch {
	case f.RawText != "" && f.Variable == "":
		return strings.TrimRight(strings.Join(strings.Fields(f.RawText), " "), ";,")
	case f.Label != "":
		return f.Label + "," + f.Value
	}
	return f.String()
}

// flagPrecedence orders the places where a flag can be set. A higher value overrides a lower one.
type flagPrecedence int

const (
	inVariable flagPrecedence = iota
	inOptions
	inMountedFile
	inScript // a variable that a start script may put on the command line
	inArgs
	onCommandLine
	inOverride
)

// FlagsInSpec returns the memory and CPU sizing flags in a container's env, command and args, whichever runtime they belong to.
func FlagsInSpec(pod *facts.Pod, container facts.Container) []Flag {
	return (&Profile{Pod: pod, Container: container}).specFlags()
}

// SpecSuggestsRuntime reports whether a container's image, arguments or environment indicate a runtime.
func SpecSuggestsRuntime(container facts.Container, runtime program.Name) bool {
	flags := program.Parse(slices.Concat(container.Command, container.Args)...).Flags
	for _, e := range container.Env {
		if f, ok := program.ParseVariable(e.Name, e.Value); ok {
			flags = append(flags, f)
		}
		flags = append(flags, program.ParseOptions(e.Name, e.Value)...)
	}
	r, _ := program.OfImage(container.Image)
	return runtime != "" && (r.Base() == runtime || slices.ContainsFunc(flags, func(f program.Flag) bool { return f.Runtime == runtime }))
}

// Heap is a runtime's heap ceiling.
type Heap struct {
	Bytes uint64
	// Percent is its share of the limit if it follows the limit, else 0.
	Percent float64
	// Flag is the flag that sets the size, or nil for a default. A default is always an assumption, because the image's ENV, envFrom and
	// option files are not visible. No fix may pin such a size.
	Flag *Flag
	// IsAppDefault is set if the default is that of the application, not of its runtime.
	IsAppDefault bool
}

// FollowsLimit reports whether the heap size is derived from the memory limit, so that raising the limit also grows the heap.
func (h Heap) FollowsLimit() bool { return h.Percent > 0 || (h.Flag != nil && h.Flag.Computed) }

// Heap returns the maximum heap size under a memory limit (0 means no limit). It returns false if the size is unknown, or if it is
// only a default and a process of the runtime used far more memory than that default allows.
func (p *Profile) Heap(limit uint64) (Heap, bool) {
	h, ok := p.ConfiguredHeap(limit)
	const usualOffHeap = 256 << 20
	if ok && h.Flag == nil && p.MaxResident() > h.Bytes+max(usualOffHeap, h.Bytes/2) {
		return Heap{}, false
	}
	return h, ok
}

// MaxResident returns the largest anonymous memory of any process of the runtime, in bytes, at present or at the last OOM kill.
func (p *Profile) MaxResident() (largest uint64) {
	kill, _ := p.LastOOMKill()
	for _, process := range slices.Concat(p.Processes, kill.Processes) {
		if process.Runtime == p.Runtime.Name {
			largest = max(largest, process.PrivateMemory())
		}
	}
	return largest
}

// IgnoredHeapFlag returns the last heap flag that has no effect, because it comes after the jar, main class or script.
func (p *Profile) IgnoredHeapFlag() (Flag, bool) {
	for _, f := range slices.Backward(p.IgnoredFlags) {
		if f.Runtime == p.Runtime.Name && (f.Role == program.HeapMax || f.Role == program.HeapPercent) {
			return f, true
		}
	}
	return Flag{}, false
}

// ConfiguredHeap returns the maximum heap size that the observed flags, or else the defaults, give under a memory limit.
// It returns false if the size cannot be computed. Unlike [Profile.Heap], it ignores actual memory usage.
func (p *Profile) ConfiguredHeap(limit uint64) (Heap, bool) {
	percent, percentPresence := p.Flag(program.HeapPercent)
	percentOverridesSize := percentPresence == Set && p.Runtime.Name == program.NodeJS
	size := p.EffectiveValue(program.Setting{Name: "heap", Role: program.HeapMax})
	if size.Bytes > 0 && !percentOverridesSize {
		return Heap{Bytes: size.Bytes, Flag: size.Flag, IsAppDefault: size.Flag == nil}, true
	}
	h, known := heapAsPercentage(p, size, percent)
	if !known {
		return Heap{}, false
	}
	// A flag such as -XX:MaxRAM replaces the limit as the amount that the percentage refers to.
	maxRAM, presence := p.Flag(program.VisibleMemory)
	hasFixedMemory := presence == Set
	_, ignoresLimits := p.Flag(program.IgnoresLimits)
	if hasFixedMemory {
		limit = maxRAM.Bytes
	} else if ignoresLimits == Set {
		return Heap{}, false
	}
	h.Bytes = percentOfMemory(h.Percent, limit)
	if p.Runtime.Name == program.JVM {
		h = withHotSpotMinimums(p, h, limit)
	}
	if hasFixedMemory {
		h.Percent = 0 // The heap does not follow the limit.
	}
	return h, h.Bytes > 0 && limit > 0
}

// heapAsPercentage returns the heap as a percentage of memory, without its size in bytes. The percent flag has the highest precedence,
// followed by a fraction flag, the application's default in size, and the runtime's default.
func heapAsPercentage(p *Profile, size Value, percent Flag) (h Heap, known bool) {
	h = Heap{Percent: p.Runtime.HeapPercent}
	if size.Source == AppDefault && p.Runtime.Name == program.JVM {
		h = Heap{Percent: size.Default.DefaultPercent(), IsAppDefault: true}
		if h.Percent == 0 {
			return Heap{}, false // The default depends on the node's memory, not on the limit.
		}
	}
	if f, presence := p.Flag(program.HeapFraction); presence == Set && f.Number >= 1 {
		h = Heap{Percent: 100 / f.Number, Flag: &f}
	}
	if percent.Number > 0 && percent.Number <= 100 {
		h = Heap{Percent: percent.Number, Flag: &percent}
	}
	return h, true
}

// withHotSpotMinimums corrects a heap that was computed as a percentage of memory. HotSpot uses MinRAMPercentage where that gives less
// than its built-in heap size, and otherwise at least that size. The maximum heap is also never below the initial heap.
func withHotSpotMinimums(p *Profile, h Heap, memory uint64) Heap {
	const (
		builtInHeapBytes        = 124 << 20
		defaultMinRAMPercentage = 50
	)
	small := Heap{Percent: defaultMinRAMPercentage}
	if f, presence := p.Flag(program.SmallHeapPercent); presence == Set && f.Number > 0 && f.Number <= 100 {
		small = Heap{Percent: f.Number, Flag: &f}
	}
	small.Bytes = percentOfMemory(small.Percent, memory)
	if small.Bytes < builtInHeapBytes {
		h = small
	} else if h.Bytes < builtInHeapBytes {
		h.Bytes = builtInHeapBytes
		h.Percent = 0
	}
	if f, presence := p.Flag(program.HeapInitial); presence == Set && f.Bytes > h.Bytes {
		return Heap{Bytes: f.Bytes, Flag: &f}
	}
	return h
}

func percentOfMemory(percent float64, memory uint64) uint64 {
	return uint64(float64(memory) * percent / 100)
}

// specCommand is a container's parsed command or args, with the path of that field.
type specCommand struct {
	program.Command
	field string
}

// parseSpecCommand returns the flags in the container's command and those in its args. The detected program's name is prepended,
// because short options depend on it. A launcher's name is not, because a script may come between the launcher and the args.
func (p *Profile) parseSpecCommand() []specCommand {
	container := p.Container
	container.Container = p.environment().expandedContainer()
	line := container.Command
	name := p.Program
	// An image's entrypoint passes arguments that begin with a dash to its program.
	if name == "" && container.Command == nil && len(container.Args) > 0 && strings.HasPrefix(container.Args[0], "-") {
		name = program.ProgramOf(container.Image, nil)
	}
	if !program.Launches(name) {
		line = slices.Concat([]string{name}, line)
	}
	command := program.Parse(line...)
	// The args are parsed together with the command, whose own flags are then removed.
	args := program.Parse(slices.Concat(line, container.Args)...)
	args.Flags = args.Flags[min(len(command.Flags), len(args.Flags)):]
	args.Ignored = args.Ignored[min(len(command.Ignored), len(args.Ignored)):]
	return []specCommand{{command, container.Field("spec") + ".command"}, {args, container.Field("spec") + ".args"}}
}

// specFlags returns the sizing flags of all runtimes in the container's env, command and args, from lowest to highest precedence.
func (p *Profile) specFlags() []Flag {
	var out []Flag
	add := func(f program.Flag, source Source, field, variable string, precedence flagPrecedence) {
		out = append(out, Flag{Flag: f, Source: source, Variable: variable, precedence: precedence, Evidence: p.Pod.PodField(field, f.String(), "sizes the program")})
	}
	env := p.environment().expandedContainer().Env
	// addEnv adds the flags that parse finds in a variable.
	addEnv := func(name string, precedence flagPrecedence, parse func(name, value string) []program.Flag) {
		e, isDefined := lookupEnv(env, name)
		if !isDefined && len(p.Container.EnvFrom) == 0 {
			return
		}
		for _, f := range parse(name, e.Value) {
			add(f, Env, fmt.Sprintf("%s.env[%s]", p.Container.Field("spec"), name), name, precedence)
		}
		value, from := program.FromConfigMap(&p.Container.Container, name, p.environment().configMapValue)
		for _, f := range parse(name, value) {
			out = append(out, Flag{Flag: f, Source: ConfigMap, Variable: name, ConfigMap: from.ConfigMap, Key: from.Key, RawText: f.String(), precedence: precedence,
				Evidence: p.environment().configMapEvidence(from.ConfigMap, from.Key, f.String())})
		}
	}
	for _, r := range program.Runtimes() {
		for _, s := range slices.Backward(r.Settings) {
			if s.Form == program.Variable {
				addEnv(s.Name, precedenceOfVariable(s), parseVariable)
			}
		}
		for _, o := range r.Options {
			if !p.scriptIgnores(o) {
				addEnv(o.Name, precedenceOf(o), program.ParseOptions)
			}
		}
	}
	for _, list := range p.parseSpecCommand() {
		for _, f := range list.Flags {
			if p.flagApplies(f) {
				add(f, Args, list.field, "", inArgs)
			}
		}
	}
	return sortByPrecedence(out)
}

// parseVariable returns the flag that an environment variable such as GOMEMLIMIT sets, as a slice with at most one element.
func parseVariable(name, value string) []program.Flag {
	if f, ok := program.ParseVariable(name, value); ok {
		return []program.Flag{f}
	}
	return nil
}

// precedenceOf returns the precedence of the flags in an options variable, such as JAVA_TOOL_OPTIONS.
func precedenceOf(o program.Options) flagPrecedence {
	switch {
	case o.Script:
		return inScript
	case o.Overrides:
		return inOverride
	}
	return inOptions
}

// precedenceOfVariable returns the precedence of a setting that is an environment variable, such as GOMEMLIMIT.
func precedenceOfVariable(s program.Setting) flagPrecedence {
	if s.Script {
		return inScript
	}
	return inVariable
}

// sortByPrecedence sorts flags in place from lowest to highest precedence, and returns them.
func sortByPrecedence(flags []Flag) []Flag {
	slices.SortStableFunc(flags, func(left, right Flag) int { return cmp.Compare(left.precedence, right.precedence) })
	return flags
}

// processWithFlags returns the runtime's largest process that has sizing flags, or else its largest process whose command line
// was read. The largest process alone is not enough, because workers may overwrite their command lines.
func (p *Profile) processWithFlags() (Process, bool) {
	var first *Process
	for _, process := range p.Processes {
		otherProgram := process.Runtime == "" && process.Name != p.Processes[0].Name
		if !process.commandRead || process.Runtime != p.Runtime.Name || otherProgram {
			continue
		}
		if len(process.command.Flags) > 0 {
			return process, true
		}
		first = cmp.Or(first, &process)
	}
	if first == nil {
		return Process{}, false
	}
	return *first, true
}

// readFlags fills Flags and IgnoredFlags from the log, the pod spec, mounted ConfigMaps and the command line of the running process.
func (p *Profile) readFlags() {
	const noEffect = "has no effect, because it follows the jar, main class or script"
	flags := sortByPrecedence(slices.Concat(p.loggedFlags(), p.specFlags(), p.mountedFileFlags()))
	for _, list := range p.parseSpecCommand() {
		for _, f := range list.Ignored {
			p.IgnoredFlags = append(p.IgnoredFlags, Flag{Flag: f, Source: Args, Evidence: p.Pod.PodField(list.field, f.String(), noEffect)})
		}
	}
	if source := p.ProcessSource(); source != nil {
		if process, ok := source.processWithFlags(); ok {
			// gunicorn overwrites its command line if setproctitle is installed, and its process name with it.
			p.CommandLineRead = !p.Runtime.Retitles && !p.AppOrRuntime().Retitles && !isRetitled(process.Name)
			for _, f := range process.command.Ignored {
				p.IgnoredFlags = append(p.IgnoredFlags, Flag{Flag: f, Source: CommandLine, Evidence: source.processEvidence(process, "cmdline", "", f.String(), noEffect)})
				// The same flag in the pod spec's args has no effect either.
				flags = slices.DeleteFunc(flags, func(flag Flag) bool { return flag.precedence == inArgs && flag.String() == f.String() })
			}
			flags = p.mergeProcessFlags(flags, source, process)
		}
	}
	p.Flags = slices.DeleteFunc(flags, p.ignoresFlag)
	for i, f := range p.Flags {
		if f.Source == CommandLine && f.Role == program.HeapMax && p.derivesHeapFromLimit(f.Bytes) {
			p.Flags[i].Computed = true
		}
	}
	if _, derives := p.Flag(program.DerivesHeap); derives == Set {
		p.App.SizesItself = true
	}
}

// ignoresFlag reports whether the program does not read a flag.
func (p *Profile) ignoresFlag(f Flag) bool {
	// Go, OpenMP and other libraries can be in any process, so only the flags of another interpreter or server are dropped.
	runtimeSpecific := f.Runtime != "" && f.Runtime != program.OpenMP
	ofOtherRuntime := p.DetectedBy > BySetting && runtimeSpecific && f.Runtime != p.Runtime.Name
	return ofOtherRuntime || !p.flagApplies(f.Flag) || slices.Contains(p.AppOrRuntime().Ignores, f.Variable)
}

// derivesHeapFromLimit reports whether the application computes its heap size from the memory limit, and heap (in bytes) is close
// to the size that it would compute.
func (p *Profile) derivesHeapFromLimit(heap uint64) bool {
	const tolerancePercent = 12 // The computed share varies with the server's role and the size of the limit.
	app := p.AppOrRuntime()
	limit := p.Container.Resources.Limits.Memory().AsApproximateFloat64()
	defaultPercent := app.Memory.DefaultPercent()
	if !app.SizesItself || defaultPercent == 0 || limit == 0 {
		return app.SizesItself
	}
	return math.Abs(100*float64(heap)/limit-defaultPercent) <= tolerancePercent
}

// loggedFlags returns the heap flags that a JVM logs at startup, or the GOMAXPROCS that a Go program logs. The log is the only
// evidence of flags that the image's ENV or a buildpack's launcher sets, and it remains after the process exits.
func (p *Profile) loggedFlags() []Flag {
	if p.Runtime.Name == program.Go {
		return p.loggedGOMAXPROCS()
	}
	if p.Runtime.Name != program.JVM {
		return nil
	}
	var out []Flag
	if f, ok := p.loggedHeapFlag(program.JVMOptionsPickedUp); ok {
		out = append(out, f)
	}
	if f, ok := p.loggedHeapFlag(program.JVMOverridePickedUp); ok && !p.hasEnv("_JAVA_OPTIONS") {
		f.precedence = inOverride
		out = append(out, f)
	}
	return out
}

// loggedGOMAXPROCS returns the GOMAXPROCS value that automaxprocs logged in the current run, unless the pod spec sets the variable.
func (p *Profile) loggedGOMAXPROCS() []Flag {
	log := p.CurrentLog()
	m, _ := log.Find(program.GoMaxProcs)
	f, ok := program.ParseVariable("GOMAXPROCS", strconv.FormatFloat(m.Numbers["procs"], 'f', -1, 64))
	if !ok || f.Number == 0 || p.hasEnv(f.Name) {
		return nil
	}
	return []Flag{{Flag: f, Source: CommandLine, Computed: true, Evidence: log.Evidence(m, "the program runs with "+f.String())}}
}

// loggedHeapFlag returns the heap flag in a JVM's "Picked up" log message. It skips one that the pod spec also sets, unless it comes from
// _JAVA_OPTIONS.
func (p *Profile) loggedHeapFlag(reason program.Reason) (Flag, bool) {
	// Only the numbers of a log message are stored, so the flag is rebuilt from the name of its number.
	forms := map[string]string{"heapKiB": "-Xmx%sk", "heapMiB": "-Xmx%sm", "heapGiB": "-Xmx%sg", "heapPercent": "-XX:MaxRAMPercentage=%s", "heapFraction": "-XX:MaxRAMFraction=%s"}
	for _, log := range []Log{p.CurrentLog(), p.LastLog()} {
		m, _ := log.Find(reason)
		for _, name := range slices.Sorted(maps.Keys(m.Numbers)) {
			for _, f := range program.Parse(fmt.Sprintf(forms[name], strconv.FormatFloat(m.Numbers[name], 'f', -1, 64))).Flags {
				echoesSpec := slices.ContainsFunc(p.specFlags(), func(flag Flag) bool { return flag.Role == f.Role && flag.precedence != inScript })
				if !echoesSpec || reason == program.JVMOverridePickedUp {
					// A size that is not a whole number of MiB was most likely computed, not written by hand.
					return Flag{Flag: f, Source: CommandLine, Computed: f.Bytes%(1<<20) != 0, Evidence: log.Evidence(m, "the JVM's environment sets "+f.String())}, true
				}
			}
		}
	}
	return Flag{}, false
}

// isRetitled reports whether a process seems to have overwritten its name, because that contains a colon or a space.
func isRetitled(name string) bool {
	return slices.ContainsFunc([]byte(name), func(b byte) bool { return b == ':' || b == ' ' })
}

// mergeProcessFlags merges the flags of a running process into those of the spec, ordered by precedence. A flag that both have keeps its
// source in the spec.
func (p *Profile) mergeProcessFlags(spec []Flag, source *Profile, process Process) []Flag {
	var observed []Flag
	for _, f := range process.command.Flags {
		flag := Flag{Flag: f, Source: CommandLine, Evidence: source.processEvidence(process, "cmdline", "", f.String(),
			fmt.Sprintf("on the command line of %s in pod %s", check.Clip(process.Name), source.podName()))}
		for _, specFlag := range spec {
			if isOriginOfProcessFlag(specFlag, f) {
				flag = specFlag
			}
		}
		flag.Observed = true
		flag.precedence = onCommandLine
		observed = append(observed, flag)
	}
	spec = slices.DeleteFunc(spec, func(flag Flag) bool {
		merged := slices.ContainsFunc(observed, func(f Flag) bool { return f.Evidence == flag.Evidence })
		// A flag that the start script had passed on would be on the command line.
		droppedByScript := flag.precedence == inScript && p.CommandLineRead
		return merged || droppedByScript
	})
	return sortByPrecedence(append(spec, observed...))
}

// isOriginOfProcessFlag reports whether a flag of the spec can be the origin of a flag on a process's command line: it is set in a place
// that reaches the command line, and has the same role and value.
func isOriginOfProcessFlag(specFlag Flag, processFlag program.Flag) bool {
	reachesCommandLine := specFlag.precedence == inMountedFile || specFlag.precedence == inScript || specFlag.precedence == inArgs
	sameValue := specFlag.Value == processFlag.Value || (specFlag.Bytes > 0 && specFlag.Bytes == processFlag.Bytes)
	return reachesCommandLine && specFlag.Role == processFlag.Role && sameValue
}
