package main

import (
	"regexp"
	"slices"
	"strings"
)

// A cause is the kind of an incident's truth.
type cause int

const (
	demand       cause = iota + 1 // the program needs more memory, and no setting decides that
	growth                        // without a bound
	pool                          // a heap, cache or buffer is set larger than the limit
	workers                       // too many processes
	sizedByNode                   // a size follows the node's memory or the open-file limit
	fork                          // copy-on-write
	secondCopy                    // an exec probe starts the program again
	tmpfs                         // files in a memory volume
	inodes                        // the kernel's memory for such files
	sockets                       // their buffers
	pageCache                     // files in use do not fit
	ownLimit                      // the program's own limit ends it
	sharedMemory                  // /dev/shm is full
	probe                         // the kubelet restarts it
	throttled
	contention
)

// evidenceOf lists the reasons and codes of an answer that state each cause.
var evidenceOf = map[cause][]string{
	growth:       {"UnboundedGrowth", "UnboundedCache", "MemoryLeak"},
	pool:         {"CacheExceedsLimit", "HeapExceedsLimit", "SharedBuffers", "GoIgnoresLimit"},
	workers:      {"ManyWorkers", "WorkerPerCPU"},
	sizedByNode:  {"SizedByNode"},
	fork:         {"ForkCopyOnWrite"},
	secondCopy:   {"ExecProbeCopy"},
	tmpfs:        {"MemoryVolumeFull"},
	inodes:       {"KernelMemory"},
	sockets:      {"SocketBuffers"},
	pageCache:    {"FilesInUse", "memory-reclaim-thrash"},
	sharedMemory: {"SharedMemoryFull", "SIGBUS"},
	ownLimit:     {"program-lacked-memory"},
	probe:        {"ProbeFailed", "restarted-by-probe"},
	throttled:    {"cpu-quota-throttled", "cpu-quota-burst-throttled"},
	contention:   {"cpu-starved-by-weight"},
	demand:       {"ContainerLimit", "PodLimit", "ReplacedPod", "init-container-oom"},
}

// stated is the cause that the answer states: that of its reason, else that of its code, else 0.
func (r report) stated() cause {
	for _, word := range []string{r.Answer.Reason, r.Answer.Code} {
		for c, words := range evidenceOf {
			if slices.Contains(words, word) {
				return c
			}
		}
	}
	return 0
}

// names reports whether the answer states the incident's cause. That a limit was hit is not enough, unless the truth is no more than that.
func (r report) names(in incident) bool { return r.stated() == in.cause }

// namesSetting reports whether the default screen has one of the settings that cure the incident, as a word of its own.
func (r report) namesSetting(in incident) bool {
	screen := strings.Join(strings.Fields(r.screen), " ")
	return slices.ContainsFunc(in.settings, func(name string) bool {
		return regexp.MustCompile(`(^|[^\pL\d])` + regexp.QuoteMeta(name) + `($|\PL)`).MatchString(screen)
	})
}

// falselyProven reports whether a wrong cause, or an all-clear, is called proven. A proven kill without a cause is incomplete, not false.
func (r report) falselyProven(in incident) bool {
	switch {
	case r.names(in):
		return false
	case r.Answer.CauseConfidence != "":
		return r.Answer.CauseConfidence == "proven"
	default:
		return r.Answer.Confidence == "proven" && r.stated() != demand
	}
}
