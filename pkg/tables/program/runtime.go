// Package program knows the programs that run in containers: how to recognize a runtime, which settings size it, and what it logs
// when it runs out of a resource. Collection uses it as an allowlist, and the rules use it to interpret what was collected.
package program

import (
	"cmp"
	"fmt"
	"strings"
)

// Name identifies a row of [Runtimes]. Only the rows that rules treat specially have a constant.
type Name string

const (
	JVM        Name = "JVM"
	Go         Name = "Go"
	NodeJS     Name = "Node.js"
	DotNet     Name = ".NET"
	Python     Name = "Python"
	Ruby       Name = "Ruby"
	PHP        Name = "PHP"
	Nginx      Name = "nginx"
	Redis      Name = "Redis"
	PostgreSQL Name = "PostgreSQL"
	OpenMP     Name = "OpenMP"
)

// Role is what a setting controls.
type Role string

const (
	HeapMax            Role = "HeapMax"      // bytes; overrides HeapPercent, except in Node.js
	HeapPercent        Role = "HeapPercent"  // of the memory that the runtime sees
	HeapFraction       Role = "HeapFraction" // one part in so many; HeapPercent overrides it
	SmallHeapPercent   Role = "SmallHeapPercent"
	HeapInitial        Role = "HeapInitial"
	HeapInitialPercent Role = "HeapInitialPercent"
	YoungHeap          Role = "YoungHeap"
	PreTouch           Role = "PreTouch"
	VisibleMemory      Role = "VisibleMemory" // replaces the limit that the runtime detects
	DerivesHeap        Role = "DerivesHeap"   // makes the program compute its heap ceiling from the limit
	IgnoresLimits      Role = "IgnoresLimits"
	DirectMemory       Role = "DirectMemory"
	Metaspace          Role = "Metaspace"
	CodeCache          Role = "CodeCache"
	Stack              Role = "Stack"
	GCPercent          Role = "GCPercent"
	CacheMax           Role = "CacheMax"  // memory that the program fills by design
	MemoryMax          Role = "MemoryMax" // a ceiling that the program enforces on itself
	Buffer             Role = "Buffer"    // memory for each input, table, query or stream
	EvictionPolicy     Role = "EvictionPolicy"
	SharedBuffers      Role = "SharedBuffers"
	WorkMemory         Role = "WorkMemory"
	MaintenanceMemory  Role = "MaintenanceMemory"
	Connections        Role = "Connections"
	ParallelWorkers    Role = "ParallelWorkers"
	Workers            Role = "Workers" // processes
	SpareWorkers       Role = "SpareWorkers"
	ScriptMemory       Role = "ScriptMemory" // what one script or request may allocate
	Preload            Role = "Preload"
	CPUs               Role = "CPUs"    // the number of CPUs that the runtime sizes itself for
	Threads            Role = "Threads" // the size of a pool
	GCThreads          Role = "GCThreads"
)

// Verification is how a row or a setting was confirmed.
type Verification string

const (
	// Run: a test starts the real program with the advised value, and asks it for the result.
	Run Verification = "Run"
	// Checked: it was compared with the program's source, or with the entrypoints of its images.
	Checked Verification = "Checked"
	// Unchecked: a fix names the setting, but gives no value.
	Unchecked Verification = "Unchecked"
)

// Confirmed reports whether a fix may give a value.
func (v Verification) Confirmed() bool { return v == Run || v == Checked }

// AtCap is what a program does when it reaches the value of a setting.
type AtCap string

const (
	Evicts   AtCap = "Evicts"
	Spills   AtCap = "Spills" // to disk
	Collects AtCap = "Collects"
	Waits    AtCap = "Waits"
	Refuses  AtCap = "Refuses" // requests fail
)

// KeepsServing reports whether a lower value is known to cost only speed or cached data.
func (a AtCap) KeepsServing() bool { return a != "" && a != Refuses }

// Runtime is one row of the table: a runtime, a server, or an application that runs on one of them.
type Runtime struct {
	Name Name `json:"name"`
	// Verified is inherited by the settings and options that have none of their own.
	Verified Verification `json:"verified"`
	// Source is what its [Checked] settings were compared with.
	Source string `json:"source"`
	// Programs are the full names of its executables, process titles and main classes, without a version suffix.
	Programs []string `json:"programs"`
	// Images are the ends of its repositories. A name that only starts with one is a guess, as is, after "*", one that contains it.
	Images []string `json:"images"`
	// Language is set for a runtime that the name of an image is enough to assume.
	Language bool `json:"language"`
	// Keeps is empty if the program's files say nothing certain about data.
	Keeps Files `json:"keeps"`
	// Memory and CPU have no name if no setting sizes them, or for an application, if its runtime's does.
	Memory Sizer `json:"memory"`
	CPU    Sizer `json:"cpu"`
	// AtStart replaces Memory for a run that ended within seconds: it sizes tables that are allocated at once.
	AtStart Sizer `json:"atStart"`
	// GrowsWith is what its memory usage depends on.
	GrowsWith string `json:"growsWith"`
	// Spawns is set if its children, which have other names, hold the memory.
	Spawns bool `json:"spawns"`
	// Retitles is set if it overwrites its command line, so that a flag missing there proves nothing.
	Retitles bool      `json:"retitles"`
	Launcher *Launcher `json:"launcher"`
	// Settings of the same role are in order of preference for a fix.
	Settings []Setting `json:"settings"`
	// Options are the environment variables that hold flags, from lowest to highest precedence.
	Options []Options `json:"options"`
	// Argument is how its command line takes a setting, with NAME and VALUE, if that differs from the setting's form.
	Argument string `json:"argument"`
	File     File   `json:"file"`

	// HeapPercent is the default heap ceiling as a percentage of the memory limit, 0 if it has none that can be relied on.
	HeapPercent float64 `json:"heapPercent"`
	// Bounded is set if it fills a heap, pool or cache by design, so that growth may level off.
	Bounded bool `json:"bounded"`
	// OffHeap is what uses memory outside the heap ceiling, and Profiler what finds a leak.
	OffHeap  string `json:"offHeap"`
	Profiler string `json:"profiler"`

	// RunsOn is set for an application. It is recognized by the Logged message, by one of its Programs, by a process in Beside, by
	// one of its variables in the pod spec, or by its image. Its settings, options and texts replace those of its runtime.
	RunsOn Name   `json:"runsOn"`
	Logged Reason `json:"logged"`
	// Beside are the names of its processes that do not run on that runtime.
	Beside []string `json:"beside"`
	// SizesItself is set if it computes its heap ceiling from the memory limit at each start, unless it is given one.
	// Versions before Memory.Since do not.
	SizesItself bool `json:"sizesItself"`
	// EqualCompanions is set if it starts only when a setting and its companions are equal.
	EqualCompanions bool `json:"equalCompanions"`
	// Ignores are the variables of its runtime that its start script unsets.
	Ignores []string `json:"ignores"`

	// Versions says where the row applies, and Docs where it is documented.
	Versions string `json:"versions"`
	Docs     string `json:"docs"`
}

// Base is the runtime that an application runs on, or else the row itself.
func (r Runtime) Base() Name { return cmp.Or(r.RunsOn, r.Name) }

// Launcher describes a runtime that reads its own flags only up to the first operand, and passes the rest to the application.
type Launcher struct {
	// Main is what to call that operand.
	Main string `json:"main"`
	// ValueOptions take the next argument as their value.
	ValueOptions []string `json:"valueOptions"`
}

// File is a program's configuration file. It is read only from a ConfigMap that the container mounts.
type File struct {
	Name string `json:"name"`
	// Syntax is a line of it, with NAME and VALUE. NAME has no leading dashes.
	Syntax string `json:"syntax"`
	// Section is the unindented heading below which the settings count, if they mean something else elsewhere.
	Section string `json:"section"`
	// Only is set if settings are not passed as arguments.
	Only bool `json:"only"`
}

// Options is an environment variable that holds flags.
type Options struct {
	Name string `json:"name"`
	// Program is the one whose short options it may have.
	Program string `json:"program"`
	// Script is set if only a start script reads it, and passes it on the command line.
	Script bool `json:"script"`
	// Overrides is set if it takes precedence over the command line.
	Overrides bool `json:"overrides"`
	// Logged is the message by which the runtime reports that it is set.
	Logged Reason `json:"logged"`
	// Unless are the variables in whose presence the start script ignores it.
	Unless []string `json:"unless"`
	// Images is as in [Setting].
	Images   []string     `json:"images"`
	Verified Verification `json:"verified"`
}

// Setting is one flag, variable or configuration key.
type Setting struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	Form Form   `json:"form"`
	// Programs are the only ones to which it applies, if other programs use its name for something else.
	Programs []string `json:"programs"`
	// Key is its name in the configuration file, if that is more than the name without dashes.
	Key string `json:"key"`
	// Label is what to call it, if its name is only a part of an argument.
	Label string `json:"label"`
	// Aliases are other spellings of the name.
	Aliases []string `json:"aliases"`
	// Short maps a program to its one-letter option, which means something else to other programs.
	Short map[string]string `json:"short"`
	// Script is set for a variable that only a start script reads.
	Script bool `json:"script"`
	// Images are the only ones whose script is known to read the variable. It counts on any image where it is set.
	Images []string `json:"images"`

	// Unit is the bytes that a number without a suffix stands for. It is 0 for counts and percentages.
	Unit Size `json:"unit"`
	// Suffix is the one for MiB. Without it, a size is written in Unit.
	Suffix string `json:"suffix"`
	// Suffixes, if set, are the only ones that the program accepts, and only after a whole number.
	Suffixes []string `json:"suffixes"`
	// Decimal is set if k, m and g are powers of 1000, and only kb, mb and gb powers of 1024.
	Decimal bool `json:"decimal"`
	Hex     bool `json:"hex"`
	// Words are the accepted values that are not numbers.
	Words []string `json:"words"`
	// Minimum is the smallest size with which the program starts.
	Minimum Size `json:"minimum"`
	// Steps are the multiples to which the program rounds a size up, largest first. Each applies to the sizes above it.
	Steps []Size `json:"steps"`
	// Companions name the settings that must not exceed it, or the program does not start.
	Companions []string `json:"companions"`

	// Computes is set if it sizes a pool of threads that compute. A smaller pool for I/O would only queue requests.
	Computes bool `json:"computes"`
	// AtCap is "" if it is not known. EvictsWith names a policy that makes it [Evicts] with any of its words but the first.
	AtCap      AtCap  `json:"atCap"`
	EvictsWith string `json:"evictsWith"`
	// Risk is what a lower value costs, if that is more than speed.
	Risk     string       `json:"risk"`
	Verified Verification `json:"verified"`
}

// Form is how a setting is written.
type Form string

const (
	Option   Form = ""         // NAME=VALUE or NAME VALUE
	Assigned Form = "Assigned" // NAME=VALUE
	Joined   Form = "Joined"   // NAMEVALUE
	Switch   Form = "Switch"   // NAME
	Variable Form = "Variable" // in the environment, or NAME=VALUE in a shell command
	Key      Form = "Key"      // only in the configuration file; it is not collected from arguments
)

// Format writes the setting with a value.
func (s Setting) Format(value string) string {
	if s.Form == Joined || s.Form == Switch {
		return s.Name + value
	}
	return s.Name + "=" + value
}

// Value formats a size in bytes in the unit and notation that the setting expects.
func (s Setting) Value(bytes uint64) string {
	switch {
	case s.Hex:
		return fmt.Sprintf("%X", bytes)
	case s.Suffix != "":
		return fmt.Sprint(bytes/mib, s.Suffix)
	case s.Unit > mib:
		return fmt.Sprintf("%.2f", float64(bytes)/float64(s.Unit))
	}
	return fmt.Sprint(bytes / uint64(max(s.Unit, 1)))
}

// Setting returns the preferred setting for a role.
func (r Runtime) Setting(role Role) (Setting, bool) {
	for _, s := range r.Settings {
		if s.Role == role {
			return s, true
		}
	}
	return Setting{}, false
}

// IsVerified reports whether a setting is verified, so that a fix may recommend a value for it. If one of the runtime's sizers names the
// setting, the sizer's verification applies.
func (r Runtime) IsVerified(s Setting) bool {
	for _, sizer := range []Sizer{r.Memory, r.AtStart, r.CPU} {
		if sizer.Name == s.Name {
			return sizer.Verified.Confirmed()
		}
	}
	return s.Verified.Confirmed()
}

// AsArgument formats a setting for the program's command line, or as a line of its configuration file if it has no argument form.
func (r Runtime) AsArgument(s Setting, value string) string {
	switch {
	case r.InFileOnly(s) && r.Argument == "":
		return r.AsLine(s, value)
	case r.Argument == "" || s.Form == Variable:
		return s.Format(value)
	}
	return strings.NewReplacer("NAME", s.Name, "VALUE", value).Replace(r.Argument)
}

// InFileOnly reports whether a setting cannot be passed as an argument.
func (r Runtime) InFileOnly(s Setting) bool {
	if s.Form == Variable {
		return false
	}
	hasNoArgumentForm := s.Form == Key && r.Argument == "" && !strings.HasPrefix(s.Name, "-")
	return r.File.Only || (r.File.Name != "" && hasNoArgumentForm)
}

// FileKey is a setting's name in a configuration file.
func (s Setting) FileKey() string { return cmp.Or(s.Key, strings.TrimLeft(s.Name, "-")) }

// AsLine writes a setting for the program's configuration file.
func (r Runtime) AsLine(s Setting, value string) string {
	return strings.NewReplacer("NAME", s.FileKey(), "VALUE", value).Replace(r.File.Syntax)
}

// CatchesLikeGo reports whether SigCgt of /proc/PID/status is the Go runtime's, which installs a handler for every signal except
// those of job control. SIGHUP and SIGINT stay ignored if they were, and the C library reserves signals 32 to 34.
func CatchesLikeGo(mask uint64) bool {
	const always = 0xfffffff87fc1fefc
	return mask&always == always
}
