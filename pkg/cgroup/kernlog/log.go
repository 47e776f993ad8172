package kernlog

import (
	"strings"
	"time"
)

// Log is what a kernel log says about memory.
type Log struct {
	// First and Last are the stamps of the first and the last line that has
	// one. What happened before First is lost.
	First, Last Stamp
	Lines       int
	// Host is the node's name in the log, "" in those that have none.
	Host string

	// Release is the kernel's, as a report names it: "5.10.0-7-amd64"; "" where none does.
	Release string

	// NodeCgroup is the cgroup of the container that the node runs in, "" if there is none or no kill shows it.
	NodeCgroup string

	// ClockError is the most by which the log dated a kill later than the API dates the container's end. The stamps are corrected.
	ClockError time.Duration
	// ClockJumped means that the clock did not merely drift, so stamps far from such a kill have no date.
	ClockJumped bool

	// Unread counts the lines that begin like those of no log known.
	Unread int
	// Missed counts the lines that speak of OOM kills and were not understood. A log
	// without Kills counts those in which somebody else than the kernel does.
	Missed int
	// Sifted means that lines were taken out, as grep does: other kills than those in
	// the log may have been there.
	Sifted bool

	// Cut means that the last line has no end.
	Cut bool

	// Kills are the OOM kills in the order of the log.
	Kills []Kill
	// NoKillable are the OOMs that found nothing to kill: all processes in
	// reach have oom_score_adj -1000. They have no victims.
	NoKillable []Kill
	// Skipped counts the reports beyond the first 50000, which are not kept.
	Skipped int
	// Notes are other lines that bear on a diagnosis, at most MaxNotes.
	Notes []Note
	// UserKills are what killers outside of the kernel wrote to the same log.
	UserKills []UserKill
}

// Kill is one decision of the OOM killer and all processes that died of it.
// What the log does not say is empty.
type Kill struct {
	Time Stamp // of the line that reports the first victim's end, else of the nearest one known
	Line int   // number of that line, from 1

	// Bare means that only the victims are known: the kernel prints its report
	// at most 10 times in 5 s, but the "Killed process" line always.
	Bare bool
	// Truncated means that the log lacks the beginning or the end of the report.
	Truncated bool

	// InvokedBy is the name of the task whose allocation failed, not the victim.
	InvokedBy string
	// InvokedIn is the last element of that task's cgroup, which kernels up to 4.20 print in the second line of a report.
	// For later kernels, it is set only with ConstraintCpuset.
	InvokedIn string

	Constraint  Constraint
	Nodemask    string // of a memory policy, as a list: "1", "0-3,5"; "" for none
	MemsAllowed string // the memory nodes that the task may use, as a list

	// Global means that not the limit of a memory cgroup was hit, but the
	// memory of the node, or of the nodes in Nodemask or MemsAllowed.
	Global bool
	// OOMMemcg is the cgroup whose limit was hit, "" if Global. On a nested node it
	// begins with the path of the node's own container.
	OOMMemcg string
	// TaskMemcg is the cgroup of the victim.
	TaskMemcg string

	Task string // name of the process chosen, at most 15 bytes, chosen by itself
	PID  int64  // its ID outside of all PID namespaces; 0 if not known
	UID  int64  // its user
	// HasUID tells user 0 from one that is not known.
	HasUID bool

	// Victims are the distinct processes killed, the chosen one first if it is
	// among them. There are none where the log breaks off before (Truncated)
	// and where the chosen one was AlreadyExiting.
	Victims        []Victim
	AlreadyExiting bool

	// GroupKill is the cgroup that was killed as a whole because of its
	// memory.oom.group; "" if single processes die.
	GroupKill string

	// UsageKB and LimitKB are those of OOMMemcg in KiB if HasLimit.
	UsageKB, LimitKB uint64
	HasLimit         bool
	// SwapUsageKB and SwapLimitKB are those of its swap in KiB if HasSwap; a
	// limit of UnlimitedKB is none.
	SwapUsageKB, SwapLimitKB uint64
	HasSwap                  bool

	// KernelUsageKB is what of the usage is the kernel's, which only cgroup v1 prints apart.
	KernelUsageKB uint64

	// RAMPages and ReservedPages are all page frames of the node and those that the
	// kernel does not hand out, TotalSwapKB is all swap in KiB, if HasRAM. Only the
	// report of a Global OOM has them.
	RAMPages, ReservedPages, TotalSwapKB uint64
	// HighMemPages are those of them that the kernel cannot use for itself: of a 32-bit
	// kernel all beyond the first 900 MiB or so, else none.
	HighMemPages uint64
	HasRAM       bool

	// MemInfo is what the pages of the whole node were used for, and HugeKB how much was set aside as huge pages, by the report
	// of a Global OOM.
	MemInfo Stats
	HugeKB  uint64

	// Stats is the memory.stat of OOMMemcg. Kernels that print it as one
	// message cut its end off.
	Stats Stats

	// Tasks are the processes in reach: those of OOMMemcg, or all of the node.
	Tasks []Task
}

// UnlimitedKB is the least that the kernel prints for "no limit": 2^53 less one page, of
// which the largest known have 64 KiB.
const UnlimitedKB = 1<<53 - 64

// PageKB is the size of the pages that the report counts in: of the limit that stands
// for none, else of the victim, whose memory it gives in kB and in pages. It is 4 where
// nothing tells.
func (k Kill) PageKB() uint64 {
	sizes := []uint64{4, 16, 64}
	for _, size := range sizes {
		if unlimited := 1<<53 - size; k.HasSwap && k.SwapLimitKB == unlimited || k.HasLimit && k.LimitKB == unlimited {
			return size
		}
	}
	for _, v := range k.Victims {
		for _, t := range k.Tasks {
			if t.PID != v.PID || !v.HasSizes {
				continue
			}
			for _, size := range sizes {
				if t.RSS > 0 && t.RSS < 1<<50 && v.AnonRSSKB+v.FileRSSKB+v.ShmemRSSKB == t.RSS*size {
					return size
				}
			}
		}
	}
	return 4
}

// Victim is a killed process. Amounts are in KiB.
type Victim struct {
	PID  int64
	Comm string
	// TID is the ID in the kernel's line if that was another thread's than the
	// first one's, which happens when the first has ended already; else 0.
	TID int64

	TotalVMKB, AnonRSSKB, FileRSSKB uint64
	HasSizes                        bool

	ShmemRSSKB uint64
	HasShmem   bool

	PgtablesKB  uint64
	HasPgtables bool

	UID    int64
	HasUID bool

	OOMScoreAdj    int
	HasOOMScoreAdj bool

	Reaped   bool // its memory was freed by the OOM reaper
	Unreaped bool // the OOM reaper gave up: the process hangs
}

// Task is a row of the task table. RSS and its parts, TotalVM and SwapEnts are
// in pages.
type Task struct {
	PID, TGID, UID int64
	Name           string

	TotalVM, RSS uint64

	RSSAnon, RSSFile, RSSShmem uint64
	HasRSSParts                bool // kernel 6.12 prints them, 6.1 does not

	PgtablesBytes uint64
	HasPgtables   bool

	SwapEnts    uint64
	OOMScoreAdj int
}

// Stat is one line of memory.stat: bytes, or a count of events (pgfault…).
type Stat struct {
	Key   string
	Value uint64
}

// Stats is a memory.stat in the kernel's order.
type Stats []Stat

// Get returns the value of a key; false means that the log does not have it.
func (s Stats) Get(key string) (uint64, bool) {
	for i := range s {
		if s[i].Key == key {
			return s[i].Value, true
		}
	}
	return 0, false
}

// Constraint is what kept the allocation from other memory.
type Constraint int

// The kernel's constraints. ConstraintUnknown is that of a kill whose report
// is not in the log.
const (
	ConstraintUnknown Constraint = iota
	ConstraintNone
	ConstraintCpuset
	ConstraintMemoryPolicy
	ConstraintMemcg
)

// String returns the kernel's name of the constraint.
func (c Constraint) String() string {
	switch c {
	case ConstraintNone:
		return "CONSTRAINT_NONE"
	case ConstraintCpuset:
		return "CONSTRAINT_CPUSET"
	case ConstraintMemoryPolicy:
		return "CONSTRAINT_MEMORY_POLICY"
	case ConstraintMemcg:
		return "CONSTRAINT_MEMCG"
	}
	return "unknown"
}

func parseConstraint(text string) Constraint {
	for c := ConstraintNone; c <= ConstraintMemcg; c++ {
		if text == c.String() {
			return c
		}
	}
	return ConstraintUnknown
}

// Note is a line that is no part of an OOM report.
type Note struct {
	Kind NoteKind
	Time Stamp
	Line int
	Text string // cut to maxNote bytes
	// Times is how often the log has such a line, of the kinds that stand there once with the last: CPUHot and those after it.
	Times int
}

// NoteKind says what a note is about.
type NoteKind int

// The lines that are noted.
const (
	// PanicOnOOM: the node panicked for vm.panic_on_oom.
	PanicOnOOM NoteKind = iota
	// PeriodScaled: the kernel has doubled the CFS period and quota of a cgroup
	// because the period was too short to keep up with.
	PeriodScaled
	// MemoryFailure: a page was lost to a hardware error.
	MemoryFailure
	// ForkRejected: a fork met a pids.max, the first time in the cgroup that the
	// text names. It is that of the forking process, not that of the limit.
	ForkRejected
	// CPUHot: the machine has slowed a CPU down, for it is too hot.
	CPUHot
	// CPUStuck: for many seconds a CPU ran nothing but one task in the kernel, or did not run at all.
	CPUStuck
	// RealTime: real-time tasks wanted all of a CPU, and the kernel keeps them from the last 5 % of it.
	RealTime
	// SlabRefused: the kernel got no memory for an object of its own, which it counts for a container.
	SlabRefused
	// NoLargeBlock: an allocation of many pages in a row failed, though it could wait.
	NoLargeBlock
	// ZoneUsedUp: a dump of the node's memory has a zone below its high watermark, and next to no page cache in it.
	ZoneUsedUp
)

// maxNote holds a line with the cgroup path of a container.
const maxNote = 400

// ForkRejectedIn is the cgroup path that a note of kind ForkRejected names; ""
// if it is none or was cut.
func (n Note) ForkRejectedIn() string {
	memcg, ok := strings.CutPrefix(n.Text, forkPrefix)
	if n.Kind != ForkRejected || !ok || len(n.Text) == maxNote {
		return ""
	}
	return memcg
}

// MaxNotes bounds the notes of a log.
const MaxNotes = 1000
