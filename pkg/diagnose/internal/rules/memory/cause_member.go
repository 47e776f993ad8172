package memory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// memoryKind is a kind of memory in memory.stat. Each has its own fix.
type memoryKind int

const (
	unknownKind memoryKind = iota
	anonKind
	fileKind
	shmemKind
	kernelKind
)

// largestKind returns the kind of memory with the highest usage.
func (f fill) largestKind() memoryKind {
	switch most := max(f.anon, f.shmem, f.file, f.kernel); most {
	case 0:
		return unknownKind
	case f.anon:
		return anonKind
	case f.shmem:
		return shmemKind
	case f.kernel:
		return kernelKind
	}
	return fileKind
}

// mayBeAnon reports whether anonymous memory is the largest kind, or the largest kind is unknown.
func (f fill) mayBeAnon() bool { return f.largestKind() <= anonKind }

// kernelMemoryCause names the part of kernel memory that fills the limit.
func kernelMemoryCause(exhausted exhaustedLimit) (cause, bool) {
	f := exhausted.usage
	// Each worker has page tables and sockets of its own.
	if _, tooManyWorkers := workersPerCPUCause(exhausted); (tooManyWorkers && !exhausted.podLevel) || f.largestKind() != kernelKind {
		return cause{}, false
	}
	if strings.HasPrefix(exhausted.Pod.Versions().Kernel, "3.10.") {
		return cause{reason: reasonKernelMemory, shortFix: "upgrade the node's kernel", confidence: report.Likely, fixes: []check.Remedy{{
			Summary: "Upgrade the node's kernel. Linux 3.10 leaks kernel memory charged to containers and would also fill a higher limit.",
			Effect:  "Until then, recreating the pod resets the leaked memory charge.",
		}, check.Instead("To keep this kernel, boot it with cgroup.memory=nokmem.")}}, true
	}
	sock := f.stat("sock")
	tables := f.stat("pagetables")
	stacks := f.stat("kernel_stack")
	objects := f.kernel - min(f.kernel, saturated(sock, tables, stacks))
	why := cause{shortFix: "raise the memory limit"}
	advice := ""
	switch max(objects, sock, tables, stacks) {
	case objects:
		return kernelObjectsCause(exhausted, objects)
	case sock:
		why.reason = reasonSocketBuffers
		why.text = fmt.Sprintf("Socket buffers hold %s: data that a peer or the program has not read yet", memsize.FormatSize(sock))
		advice = "use fewer connections or smaller socket buffers (SO_SNDBUF, SO_RCVBUF)"
	case tables:
		why.reason = reasonPageTables
		why.text = fmt.Sprintf("Page tables hold %s: each process has its own for all memory that it maps", memsize.FormatSize(tables))
		advice = "run fewer processes or use huge pages"
	default:
		why.reason = reasonThreadStacks
		why.text = fmt.Sprintf("Kernel stacks hold %s: each thread and process has one", memsize.FormatSize(stacks))
		advice = "run fewer threads"
	}
	why.fixes = exhausted.raiseLimitFixes(exhausted.estimatedNeed(), exhausted.keepLimitAlternative(advice))
	return why, true
}

// kernelObjectsCause is the cause for slab caches and pipe buffers. The counters do not show whether their number is bounded.
func kernelObjectsCause(exhausted exhaustedLimit, bytes uint64) (cause, bool) {
	if exhausted.usage.kernel < exhausted.usage.limit/3 { // a truncated OOM report may lack larger kinds of memory
		return cause{}, false
	}
	why := cause{reason: reasonKernelMemory, shortFix: "find the kernel objects", fixes: []check.Remedy{{
		Summary: "Find the kernel objects that fill the limit, and make the program create fewer files, sockets or threads. A higher limit may only delay the kill.",
		Steps:   nodefix.Shell(exhausted.Pod.Node, change.Reads, "slabtop -o -s c"),
	}}}
	if exhausted.usage.stat("anon") > 0 { // cgroup v1 counts kernel memory without its parts, and may leak it
		why.text = fmt.Sprintf("Kernel objects, such as open files, inodes and pipe buffers, hold %s", memsize.FormatSize(bytes))
		why.fixes = append(exhausted.trialRaiseFixes("the number of objects is bounded", "find them with slabtop on the node"), why.fixes...)
		why.shortFix = "raise the limit as a test"
	}
	return why, true
}

// sharedMemoryCause finds tmpfs usage that no volume explains. Pages that no process maps are files.
func sharedMemoryCause(exhausted exhaustedLimit) (cause, bool) {
	if exhausted.usage.largestKind() != shmemKind {
		return cause{}, false
	}
	why := cause{reason: reasonSharedMemory, shortFix: "raise the memory limit", confidence: report.Likely,
		text: fmt.Sprintf("Shared memory or files in a tmpfs such as /dev/shm hold %s, which the kernel cannot reclaim", memsize.FormatSize(exhausted.usage.shmem))}
	instead := []check.Remedy{exhausted.keepLimitAlternative("delete the files or write them to disk")}
	if i := slices.IndexFunc(exhausted.processes, func(p profile.Process) bool { return p.Shmem > exhausted.usage.shmem/2 }); i >= 0 {
		why.text = fmt.Sprintf("%s maps %s of shared memory, which the kernel cannot reclaim", quoteName(exhausted.processes[i].Name), memsize.FormatSize(exhausted.processes[i].Shmem))
		instead = exhausted.settingAlternatives()
		if len(instead) == 0 {
			instead = []check.Remedy{exhausted.keepLimitAlternative("configure a smaller shared memory segment")}
		}
	}
	why.fixes = exhausted.raiseLimitFixes(exhausted.estimatedNeed(), instead...)
	return why, true
}

// pinnedPageCacheCause finds page cache that the kernel could not free in time. Other page cache causes no kill.
func pinnedPageCacheCause(exhausted exhaustedLimit) (cause, bool) {
	f := exhausted.usage
	splitAtKill := f.group == nil && !f.unsplit
	if !exhausted.killed || !splitAtKill || f.largestKind() != fileKind {
		return cause{}, false
	}
	why := cause{reason: reasonPinnedPageCache, shortFix: "raise the memory limit", confidence: report.Likely}
	advice := ""
	unwritten := saturated(f.stat("file_dirty"), f.stat("file_writeback"))
	locked := f.stat("unevictable")
	switch {
	case locked > f.file/2:
		why.text = fmt.Sprintf("%s of mapped files is locked in memory, so the kernel cannot reclaim it", memsize.FormatSize(min(locked, f.file)))
		advice = "turn off the program's memory locking (mlock)"
	case unwritten > f.file/2:
		why.text = fmt.Sprintf("%s of page cache was not written to disk yet: the program writes faster than the disk", memsize.FormatSize(min(unwritten, f.file)))
		advice = "make the program sync more often or use direct I/O"
	default:
		why.text = fmt.Sprintf("Files in use hold %s, of which %s is mapped, and reclaim did not keep up", memsize.FormatSize(f.file), memsize.FormatSize(f.stat("file_mapped")))
	}
	why.fixes = exhausted.raiseLimitFixes(exhausted.estimatedNeed())
	if advice != "" {
		why.fixes = append(why.fixes, exhausted.keepLimitAlternative(advice))
	}
	return why, true
}
