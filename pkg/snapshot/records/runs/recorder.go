package runs

import (
	"cmp"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// Recorder joins the samples of nodes with the statuses of pods. It is safe for concurrent use, and its zero value is empty.
type Recorder struct {
	mu   sync.Mutex
	runs []*recording
	// nodes has the latest sample of each node.
	nodes map[string]nodeState
}

// recording is a run that may not have ended. It has no Container until a status names its ID, which never happens for a pod's sandbox.
type recording struct {
	Run
	// first is the time of the first sample, by the clock of its source.
	first time.Duration
	// startKnown: the cgroup was seen to appear, or MissedMillis has an upper bound.
	startKnown bool
	// heldAtProcesses is the highest usage at which processes were read.
	heldAtProcesses uint64
	commands        map[processKey]*string
	anonBefore      map[int]uint64

	// The rest is for runs that are read on their node.
	node, podUID string
	gone         bool
	// pod is its pod's cgroup at the last sample of the run.
	pod podState
}

// processKey tells a process from the program that it then executes.
type processKey struct {
	pid  int
	name string
}

func (r *Recorder) find(id string) *recording {
	if i := slices.IndexFunc(r.runs, func(run *recording) bool { return run.ContainerID == id }); i >= 0 {
		return r.runs[i]
	}
	return nil
}

// begin starts recording a new run. If the recorder is full, it first drops the oldest finished run, or else the oldest.
func (r *Recorder) begin(id string, source Source, at time.Duration) *recording {
	r.runs = slices.DeleteFunc(r.runs, func(run *recording) bool { return run.ContainerID == id })
	if len(r.runs) == maxRuns {
		oldest := max(slices.IndexFunc(r.runs, func(run *recording) bool { return run.gone || run.End != nil }), 0)
		r.runs = slices.Delete(r.runs, oldest, oldest+1)
	}
	run := &recording{ContainerID: id, Source: source, first: at, commands: map[processKey]*string{}}
	r.runs = append(r.runs, run)
	return run
}

// Reading is a sample of a running container that does not come from the debug pod.
type Reading struct {
	ContainerID string
	Source      Source
	At          time.Time
	Sample
	// Peak is the kernel's, without page cache, or 0.
	Peak      uint64
	Processes []Process
}

// AddReading records a reading of a container. Sources measure differently, so a run accepts only readings from its first source.
func (r *Recorder) AddReading(reading Reading) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !reading.valid() || reading.Peak > maxAmount {
		return
	}
	at := time.Duration(reading.At.UnixNano())
	run := r.find(reading.ContainerID)
	if run == nil {
		run = r.begin(reading.ContainerID, reading.Source, at)
	}
	if run.Source == reading.Source && run.addSample(at, reading.Sample) {
		run.Peak = max(run.Peak, reading.Peak)
		run.addProcesses(reading.Processes)
	}
}

// addSample appends a sample taken at the given time, and reports whether it did. It ignores a sample that is not newer than the last one.
func (r *recording) addSample(at time.Duration, s Sample) bool {
	s.Millis = (at - r.first).Milliseconds()
	if s.Millis > maxMillis || (len(r.Samples) > 0 && s.Millis <= r.Last().Millis) {
		return false
	}
	if len(r.Samples) == maxSamples {
		r.Samples = downsample(r.Samples)
	}
	r.Samples = append(r.Samples, s)
	r.Peak = max(r.Peak, s.Held)
	return true
}

// downsample reduces the number of samples. It keeps the first, the highest of each equal time interval, and all of the most recent, which
// may show a spike.
func downsample(samples []Sample) []Sample {
	const (
		parts  = maxSamples / 2
		latest = maxSamples / 10
	)
	older := samples[1 : len(samples)-latest]
	width := older[len(older)-1].Millis/parts + 1
	out := []Sample{samples[0]}
	for _, s := range older {
		last := &out[len(out)-1]
		if len(out) == 1 || s.Millis/width != last.Millis/width {
			out = append(out, s)
		} else if s.Held >= last.Held {
			*last = s
		}
	}
	return append(out, samples[len(samples)-latest:]...)
}

// addProcesses records the command lines of the largest processes at the latest sample. It stores the process list only if memory usage is
// within 5% of its highest value.
func (r *recording) addProcesses(list []Process) {
	list = slices.DeleteFunc(list, func(p Process) bool { return !p.valid() })
	if len(list) == 0 {
		return
	}
	slices.SortFunc(list, func(left, right Process) int {
		return cmp.Or(cmp.Compare(right.RSS, left.RSS), cmp.Compare(left.PID, right.PID))
	})
	list = list[:min(len(list), maxProcesses)]
	r.fillAnonBefore(list)
	r.carryOverCommands(list)
	nearHighest := r.heldAtProcesses / 20 * 19
	if held := r.Last().Held; held >= nearHighest {
		r.Processes = list
		r.heldAtProcesses = max(held, r.heldAtProcesses)
	}
}

// fillAnonBefore sets AnonBefore of each process to the anonymous memory that it had in the run's first process list.
func (r *recording) fillAnonBefore(list []Process) {
	if r.anonBefore == nil {
		r.anonBefore = map[int]uint64{}
		for _, p := range list {
			r.anonBefore[p.PID] = p.Anon
		}
	}
	for i, p := range list {
		list[i].AnonBefore = r.anonBefore[p.PID]
	}
}

// carryOverCommands fills in the command lines that were not read from the previous process list, and remembers them all for the next one.
func (r *recording) carryOverCommands(list []Process) {
	commands := map[processKey]*string{}
	for i, p := range list {
		key := processKey{p.PID, p.Name}
		commands[key] = cmp.Or(p.Command, r.commands[key])
		list[i].Command = commands[key]
	}
	r.commands = commands
}

// Observe updates the runs with their pod and container names, start times and terminations from pod statuses. at is when the pods were
// read, by the cluster's clock.
func (r *Recorder) Observe(pods []corev1.Pod, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range pods {
		pod := &pods[i]
		for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if run := r.find(cgroup.ContainerID(s.ContainerID)); run != nil && s.State.Running != nil {
				run.observe(pod, s.Name, s.State.Running.StartedAt.Time, at)
				run.WasReady = run.WasReady || s.Ready
			}
			r.observeEnd(pod, s.Name, s.LastTerminationState.Terminated, "")
			r.observeEnd(pod, s.Name, s.State.Terminated, s.ContainerID)
		}
	}
}

// observeEnd records a container's termination in the run that it ended. statusID is the container ID to use if the termination has none.
func (r *Recorder) observeEnd(pod *corev1.Pod, container string, t *corev1.ContainerStateTerminated, statusID string) {
	if t == nil {
		return
	}
	if run := r.find(cgroup.ContainerID(cmp.Or(t.ContainerID, statusID))); run != nil {
		run.observe(pod, container, t.StartedAt.Time, t.FinishedAt.Time)
		run.End = &End{Reason: t.Reason, ExitCode: t.ExitCode, At: t.FinishedAt.UTC()}
	}
}

// observe records the run's pod, container and start time. until is a time at which the container was still running. The part of the time
// from started to until that the samples do not cover is recorded as missed at the start.
func (r *recording) observe(pod *corev1.Pod, container string, started, until time.Time) {
	r.Namespace = pod.Namespace
	r.Pod = pod.Name
	r.PodUID = pod.UID
	r.Container = container
	r.Started = started.UTC()
	// A status lags behind the end of a run, so a later one can show that less was missed.
	missed := min(max(until.Sub(started).Milliseconds()-r.Last().Millis, 0), maxMillis)
	if started.Unix() > 0 && (!r.startKnown || missed < r.MissedMillis) {
		r.MissedMillis = missed
		r.startKnown = true
	}
}

// Runs returns copies of the last three runs of each container, oldest first. It omits runs that no pod status has named, such as
// sandboxes.
func (r *Recorder) Runs() []Run {
	const kept = 3
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []Run
	count := map[[2]string]int{}
	for _, recorded := range slices.Backward(r.runs) {
		key := [2]string{string(recorded.PodUID), recorded.Container}
		count[key]++
		if recorded.Container == "" || count[key] > kept {
			continue
		}
		run := recorded.Run
		run.Samples = slices.Clone(run.Samples)
		run.Processes = slices.Clone(run.Processes)
		if run.FromStart() { // AnonBefore only applies to a recording that began late
			for i := range run.Processes {
				run.Processes[i].AnonBefore = 0
			}
		}
		out = append(out, run)
	}
	slices.Reverse(out)
	return out
}
