package kernlog

import "bytes"

// kind is which of the kernel's messages a text is, by how it begins.
type kind int

const (
	kindOther         kind = iota
	kindInvoked            // "eat invoked oom-killer: "
	kindTrace              // "CPU: 0 PID: 288 Comm: eat", which each report has
	kindStats              // "Memory cgroup stats for "
	kindUsage              // "memory: usage "
	kindSwapUsage          // "swap: usage "
	kindKernelUsage        // "kmem: usage "
	kindTotalSwap          // "Total swap = "
	kindTasks              // "Tasks state (memory values in pages)"
	kindTaskRow            // "[    288]     0   288 …", and the row of names
	kindChosen             // "oom-kill:constraint="
	kindVictim             // "Killed process ", or that it will be, or is dying already
	kindMemcgVictim        // the same behind "Memory cgroup out of memory: "
	kindGlobalVictim       // the same behind "Out of memory: "
	kindNoKillable         // "Out of memory and no killable processes"
	kindGroup              // "Tasks in … are going to be killed"
	kindOldLimit           // "Task in … killed as a result of limit of …", up to 4.19
	kindReaped             // "oom_reaper: reaped process "
	kindUnreaped           // "oom_reaper: unable to reap pid:"
	kindPanic              // "Kernel panic - not syncing: Out of memory"
	kindMemoryFailure      // "Memory failure: "
	kindPeriodScaled       // "cfs_period_timer[cpu"
	kindForkRejected       // "cgroup: fork rejected by pids controller in "
	kindCPUHot             // "mce: CPU0: Core temperature above threshold, cpu clock throttled"
	kindCPUStuck           // "watchdog: BUG: soft lockup - CPU#2 stuck for 23s!"
	kindRealTime           // "sched: RT throttling activated"
	kindSlabRefused        // "SLUB: Unable to allocate memory on node -1"
)

// The messages between the first line of a report and its verdict.
const (
	firstOfBody = kindTrace
	lastOfBody  = kindTasks
)

var forkPrefix = "cgroup: fork rejected by pids controller in "

// messagePrefix is the text with which a kind of kernel message starts.
type messagePrefix struct {
	text string
	kind kind
	keep bool // the text belongs to what is read
}

// messagePrefixes holds the known message prefixes, indexed by their first byte.
var messagePrefixes = func() (by [256][]messagePrefix) {
	for _, prefix := range []messagePrefix{
		{"CPU: ", kindTrace, true},
		{"Memory cgroup stats for ", kindStats, false},
		{"memory: usage ", kindUsage, false},
		{"swap: usage ", kindSwapUsage, false},
		{"kmem: usage ", kindKernelUsage, false},
		{"Total swap = ", kindTotalSwap, false},
		{"Tasks state (memory values in pages)", kindTasks, false},
		{"[", kindTaskRow, true},
		{"oom-kill:constraint=", kindChosen, false},
		{"oom-kill:,cpuset=", kindChosen, true},
		{"Killed process ", kindVictim, true},
		{"Memory cgroup out of memory: ", kindMemcgVictim, false},
		{"Out of memory: ", kindGlobalVictim, false},
		{"Out of memory (oom_kill_allocating_task): ", kindGlobalVictim, false},
		{"Out of memory and no killable processes", kindNoKillable, false},
		{"Tasks in ", kindGroup, false},
		{"Task in ", kindOldLimit, false},
		{"oom_reaper: reaped process ", kindReaped, false},
		{"oom_reaper: unable to reap pid:", kindUnreaped, false},
		{"Kernel panic - not syncing: Out of memory", kindPanic, true},
		{"Memory failure: ", kindMemoryFailure, true},
		{"cfs_period_timer[cpu", kindPeriodScaled, true},
		{forkPrefix, kindForkRejected, true},
		{"mce: CPU", kindCPUHot, true},
		{"CPU", kindCPUHot, true},
		{"watchdog: ", kindCPUStuck, true},
		{"NMI watchdog: ", kindCPUStuck, true},
		{"Watchdog detected hard ", kindCPUStuck, true},
		{"BUG: soft lockup", kindCPUStuck, true},
		{"sched: RT throttling activated", kindRealTime, true},
		{"SLUB: Unable to allocate memory on node", kindSlabRefused, true},
	} {
		by[prefix.text[0]] = append(by[prefix.text[0]], prefix)
	}
	return by
}()

// kindOf classifies a message, and returns the text after its prefix. It tries "invoked oom-killer" first, because that line starts with a
// process name, which can be anything.
func kindOf(text []byte) (kind, []byte) {
	if len(text) == 0 {
		return kindOther, text
	}
	if _, ok := parseHeader(text); ok {
		return kindInvoked, text
	}
	for _, prefix := range messagePrefixes[text[0]] {
		if len(text) >= len(prefix.text) && string(text[:len(prefix.text)]) == prefix.text {
			if prefix.keep {
				return prefix.kind, text
			}
			return prefix.kind, text[len(prefix.text):]
		}
	}
	return kindOther, text
}

// killPhrases identify the lines of a kill, whatever their prefix.
var killPhrases = [][]byte{[]byte("Killed process "), []byte("of memory: Kill process "), []byte("Sending SIGKILL to cgroup"), []byte(" invoked oom-killer"), []byte("oom-kill:constraint=")}

// mentionsKill reports whether an unparsed line mentions a kill.
func mentionsKill(line []byte) bool {
	for _, phrase := range killPhrases {
		if bytes.Contains(line, phrase) {
			return true
		}
	}
	return false
}
