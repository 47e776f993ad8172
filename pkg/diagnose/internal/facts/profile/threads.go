package profile

import (
	"cmp"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Thread holds the scheduler statistics of one thread between two readings.
type Thread struct {
	PID, TID int
	// Ran is its CPU time. Waited is the time it was runnable without a CPU, which includes throttling.
	Ran, Waited time.Duration
}

// Activity holds the scheduler statistics of a container's threads between two readings.
type Activity struct {
	Wall    time.Duration
	Threads []Thread // busiest first
	// Complete is set if every thread that exists now was read twice. Threads that exited in between are never included.
	Complete bool
}

// AverageRunnable returns the average number of threads that were running or waiting to run. This is an upper bound on the number
// of CPUs that they would have used.
func (a Activity) AverageRunnable() float64 {
	var sum float64
	for _, t := range a.Threads {
		sum += min(1, float64(t.Ran+t.Waited)/float64(a.Wall))
	}
	return sum
}

// CountBusy returns the number of threads that were runnable for at least the fraction share of the sampled time.
func (a Activity) CountBusy(share float64) int {
	n := 0
	for _, t := range a.Threads {
		if runnable := t.Ran + t.Waited; runnable > 0 && float64(runnable) >= share*float64(a.Wall) {
			n++
		}
	}
	return n
}

// threadSamples returns the first and last readings of the threads' /proc files, and the time between them (0 if unavailable).
// If the node was sampled only once, the files collected outside that sample serve as the first reading.
func (p *Profile) threadSamples() (first func(file string) ([]byte, error), last fs.FS, wall time.Duration) {
	n := p.Pod.Node
	if n.First != nil {
		return func(file string) ([]byte, error) { return fs.ReadFile(n.First.Files, file) }, n.Last.Files, time.Duration(n.WallUsec) * time.Microsecond
	}
	if n.Only == nil {
		return nil, nil, 0
	}
	first = func(file string) ([]byte, error) { return n.Files.File("root/" + file) }
	data, _ := first("proc/uptime")
	seconds, _, _ := strings.Cut(string(data), " ")
	uptime, err := time.ParseDuration(seconds + "s")
	if err != nil || uptime <= 0 || facts.IsStalled(n.Only.Length, n.Only.Uptime-uptime) {
		return nil, nil, 0
	}
	return first, n.Only.Files, n.Only.Uptime - uptime
}

// ThreadActivity returns how long each thread ran and waited for a CPU between two readings of /proc/PID/task/TID/schedstat. It returns false if
// no thread was read twice.
func (p *Profile) ThreadActivity() (Activity, bool) {
	first, last, wall := p.threadSamples()
	if wall <= 0 {
		return Activity{}, false
	}
	a := Activity{Wall: wall}
	threadCount := 0
	for _, process := range p.Processes {
		threadCount += process.Threads
		tasks, _ := fs.ReadDir(last, process.dir+"/task")
		for _, task := range tasks {
			file := process.dir + "/task/" + task.Name() + "/schedstat"
			before, okBefore := parseSchedstat(first(file))
			after, okAfter := parseSchedstat(fs.ReadFile(last, file))
			tid, err := strconv.Atoi(task.Name())
			readTwice := okBefore && okAfter && err == nil
			if readTwice && after.Ran >= before.Ran && after.Waited >= before.Waited {
				a.Threads = append(a.Threads, Thread{process.PID, tid, after.Ran - before.Ran, after.Waited - before.Waited})
			}
		}
	}
	slices.SortStableFunc(a.Threads, func(left, right Thread) int { return cmp.Compare(right.Ran+right.Waited, left.Ran+left.Waited) })
	a.Complete = len(a.Threads) >= threadCount
	return a, len(a.Threads) > 0
}

// parseSchedstat parses a thread's run and wait times. It returns false on an error, and for "0 0 0", which a kernel without scheduler
// statistics writes.
func parseSchedstat(data []byte, err error) (Thread, bool) {
	fields := strings.Fields(string(data))
	if err != nil || len(fields) != 3 {
		return Thread{}, false
	}
	const bitSize = 61 // leaves room to add durations without an overflow
	ran, errRan := strconv.ParseUint(fields[0], 10, bitSize)
	waited, errWaited := strconv.ParseUint(fields[1], 10, bitSize)
	return Thread{Ran: time.Duration(ran), Waited: time.Duration(waited)}, errRan == nil && errWaited == nil && ran > 0
}
