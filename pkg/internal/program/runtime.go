// Package program knows the programs that run in containers: how to recognize a runtime, which settings size it, and what it logs
// when it runs out of a resource. Collection uses it as an allowlist, and the rules use it to interpret what was collected.
package program

import (
	"path"
	"slices"
	"strings"
)

// Name identifies a row of [Runtimes].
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
	IgnoresLimits      Role = "IgnoresLimits"
	DirectMemory       Role = "DirectMemory"
	Metaspace          Role = "Metaspace"
	CodeCache          Role = "CodeCache"
	Stack              Role = "Stack"
	GCPercent          Role = "GCPercent"
	CacheMax           Role = "CacheMax" // memory that the program fills by design
	EvictionPolicy     Role = "EvictionPolicy"
	SharedBuffers      Role = "SharedBuffers"
	WorkMemory         Role = "WorkMemory"
	MaintenanceMemory  Role = "MaintenanceMemory"
	Connections        Role = "Connections"
	ParallelWorkers    Role = "ParallelWorkers"
	Workers            Role = "Workers" // processes
	Preload            Role = "Preload"
	CPUs               Role = "CPUs"    // the number of CPUs that the runtime sizes itself for
	Threads            Role = "Threads" // the size of a pool
	GCThreads          Role = "GCThreads"
)

// Runtime is one row of the table.
type Runtime struct {
	Name Name
	// Programs are the names of its executables, without a version suffix.
	Programs []string
	// Retitles is set if it overwrites its command line, so that a flag missing there proves nothing.
	Retitles bool
	// ConfigFile is where its settings usually are, if not in flags. It is never read.
	ConfigFile string
	// Settings of the same role are in order of preference for a fix.
	Settings []Setting
	// Options are the environment variables that hold flags, from lowest to highest precedence.
	Options []Options
	// HeapPercent is the default heap ceiling as a percentage of the memory limit, 0 if it has none that can be relied on.
	HeapPercent float64
	// OffHeap is what uses memory outside the heap ceiling.
	OffHeap string
	// SeesCPULimit is set if current versions size their threads by the CPU limit, not by the node's CPUs.
	SeesCPULimit bool
	// Versions says where the row applies, and Docs where it was checked.
	Versions, Docs string
}

// Options is an environment variable that holds flags.
type Options struct {
	Name string
	// Script is set if only a start script reads it, and passes it on the command line.
	Script bool
	// Overrides is set if it takes precedence over the command line.
	Overrides bool
}

// Setting is one allowlisted setting.
type Setting struct {
	Name string
	Role Role
	Form Form
	// Aliases are other spellings of the name.
	Aliases []string
	// Short maps a program to its one-letter option, which means something else to other programs.
	Short map[string]string
	// Unit is the bytes that a number without a suffix stands for. It is 0 for counts and percentages.
	Unit uint64
	// Decimal is set if k, m and g are powers of 1000, and only kb, mb and gb powers of 1024.
	Decimal bool
	Hex     bool
	// Words are the accepted values that are not numbers.
	Words []string
	// Script is set for a variable that only a start script reads.
	Script bool
}

// Form is how a setting is written.
type Form int

const (
	Option   Form = iota // NAME=VALUE or NAME VALUE
	Assigned             // NAME=VALUE
	Joined               // NAMEVALUE
	Switch               // NAME
	Variable             // in the environment, or NAME=VALUE in a shell command
)

// Format writes the setting with a value.
func (s Setting) Format(value string) string {
	if s.Form == Joined || s.Form == Switch {
		return s.Name + value
	}
	return s.Name + "=" + value
}

// Lookup returns the row of a runtime. The row without a name has the settings that many programs share.
func Lookup(name Name) Runtime {
	return Runtimes[max(0, slices.IndexFunc(Runtimes, func(r Runtime) bool { return r.Name == name }))]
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

// Recognize finds the runtime and program for a process name or the path of an executable.
func Recognize(name string) (runtime Name, program string, ok bool) {
	name, _, _ = strings.Cut(name, " ") // "gunicorn: worker", "puma 6.4"
	name = strings.TrimRight(path.Base(name), "0123456789.:")
	for _, r := range Runtimes {
		if slices.Contains(r.Programs, name) {
			return r.Name, name, true
		}
	}
	return "", "", false
}

// CatchesLikeGo reports whether SigCgt of /proc/PID/status is the Go runtime's, which installs a handler for every signal except
// those of job control. SIGHUP and SIGINT stay ignored if they were, and the C library reserves signals 32 to 34.
func CatchesLikeGo(mask uint64) bool {
	const always = 0xfffffff87fc1fefc
	return mask&always == always
}
