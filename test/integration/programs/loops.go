package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"
)

// This file asks explain --wait about crash loops, once between two runs and once during a run.

// slowWarmUp holds 64 MiB, so that the pod's sandbox and page cache are a small part of its peak.
const slowWarmUp = `exec perl -e 'vec($table, (64 << 20) - 1, 8) = 1; @ARGV = ("deadline", 20); do "./tools.pl"'`

var loops = []incident{
	{
		name: "loop-jvm", memory: "192Mi", entrypoint: java("cache 60 0 1300", "-Xms512m", "-Xmx512m"), cause: pool,
		truth: "A JVM has -Xms512m -Xmx512m in its entrypoint, which only a running process shows; 60 MiB are live.",
	},
	{
		name: "loop-jvm-env", memory: "192Mi", entrypoint: java("cache 60 0 1300"), env: map[string]string{"JAVA_TOOL_OPTIONS": "-Xms448m -Xmx448m"}, cause: pool,
		truth: "A JVM has a heap of 448m in JAVA_TOOL_OPTIONS, and nothing overrides it; 60 MiB are live.",
	},
	{
		name: "atlas", memory: "192Mi", program: "exec node", flags: []string{"--max-old-space-size=384"}, args: "render.js 210", cause: pool,
		truth: "Node.js has a heap of 384 MiB in its entrypoint, and loads 210 MiB at its start.",
	},
	{
		name: "loop-workers", memory: "128Mi", listens: true, program: "exec gunicorn --timeout 600", flags: []string{"--workers 6"}, args: "web:app",
		cause: workers,
		truth: "gunicorn forks 6 workers of about 35 MiB, by a flag in its entrypoint.",
	},
	{
		name: "loop-warmup", memory: "160Mi", cpu: "200m", cpuRequest: "200m", program: slowWarmUp, cause: throttled,
		truth: "A program needs 10 CPU seconds to warm up, gets 4 before its own deadline, and exits with 1.",
	},
	{
		name: "loop-job", kind: cronJob, memory: "100Mi", entrypoint: python("worker.py batch 150"), cause: demand,
		truth: "Each Job of a CronJob needs 155 MiB, and is killed within seconds.",
	},
}

// The phases at which a loop is asked about.
var loopPhases = [...]string{"down", "running"}

// peakTolerance is how far a recorded peak may be from the kernel's.
const peakTolerance = 0.1

// recordedRun is the part of a report's run that is checked.
type recordedRun struct {
	Source, Reason, Shape string
	Seconds               float64
	PeakBytes             float64
	Points                []struct{}
}

// A loopResult has the answer at each phase, and the kernel's peak with its source.
type loopResult struct {
	incident
	answers  [len(loopPhases)]report
	peak     float64
	peakFrom string
	err      error
}

// askLoops fails unless every loop passes.
func (l *lab) askLoops(ctx context.Context, chosen []incident) error {
	results := make([]loopResult, len(chosen))
	slots := make(chan struct{}, max(1, *parallel))
	var running sync.WaitGroup
	for i, in := range chosen {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			results[i] = l.askLoop(ctx, in)
			logf("RESULT %s", results[i])
		})
	}
	running.Wait()
	fmt.Println()
	var errs []error
	for _, r := range results {
		fmt.Println(r)
		if len(r.faults()) > 0 {
			errs = append(errs, fmt.Errorf("%s failed", r.name))
		}
	}
	return errors.Join(errs...)
}

func (l *lab) askLoop(ctx context.Context, in incident) loopResult {
	ctx, cancel := context.WithTimeout(ctx, *timeLimit)
	defer cancel()
	logf("%s: %s", in.name, in.truth)
	r := loopResult{incident: in}
	t := &trial{lab: l, incident: in}
	r.err = l.deploy(ctx, in)
	if r.err == nil {
		r.answers, r.err = t.waitAtEachPhase(ctx)
	}
	if r.err == nil {
		r.peak, r.peakFrom, r.err = t.kernelPeak(ctx)
	}
	if err := l.remove(ctx, in); err != nil {
		logf("%s: not removed: %v", in.name, err)
	}
	return r
}

// waitAtEachPhase asks after the first failure, and again when the next run has begun. The waits overlap, because each back-off is
// twice as long as the one before.
func (t *trial) waitAtEachPhase(ctx context.Context) (answers [len(loopPhases)]report, err error) {
	if err := t.await(ctx, 2*patience, "", func(context.Context) bool {
		status := appStatus(t.pod)
		return status.State.Running == nil && (status.State.Terminated != nil || status.LastTerminationState.Terminated != nil)
	}); err != nil {
		return answers, fmt.Errorf("it did not fail: %w", err)
	}
	var errs [len(loopPhases)]error
	var waiting sync.WaitGroup
	ask := func(phase int) {
		own := *t // t.pod changes while it waits
		waiting.Go(func() { answers[phase], errs[phase] = own.waitAndPack(ctx, loopPhases[phase]) })
	}
	ask(0)
	first := t.pod.UID
	// The first wait starts the next Job, whose container may end between two readings.
	errs[1] = t.await(ctx, patience, "", func(context.Context) bool { return t.pod.UID != first || appStatus(t.pod).State.Running != nil })
	if errs[1] == nil {
		ask(1)
	}
	waiting.Wait()
	return answers, errors.Join(errs[:]...)
}

// waitAndPack, with -bundles, also saves the bundle in the form of a built-in recording.
func (t *trial) waitAndPack(ctx context.Context, label string) (report, error) {
	r, err := t.question(ctx, label, []string{"explain", t.workload()}, "--wait")
	if err != nil || r.bundle == "" {
		return r, err
	}
	return r, pack(r.bundle, nil, strings.TrimSuffix(r.bundle, ".tar.gz")+".packed")
}

// kernelPeak reads memory.peak of the pod's cgroup, which outlives the runs. That of a Job's pod is gone, but the kernel kills only at
// the limit.
func (t *trial) kernelPeak(ctx context.Context) (bytes float64, source string, err error) {
	if t.kind.isBatch() {
		err := t.await(ctx, time.Minute, "", func(context.Context) bool {
			end := appStatus(t.pod).State.Terminated
			return end != nil && end.Reason == "OOMKilled"
		})
		return float64(t.memoryLimit()), "the limit at the kill", err
	}
	out, err := t.lab.onNode(ctx, nil, fmt.Sprintf("cd /sys/fs/cgroup/kubepods; cat burstable/pod%s/memory.peak 2> /dev/null || cat pod%[1]s/memory.peak", t.pod.UID))
	if err == nil {
		bytes, err = strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
	}
	return bytes, "the pod's memory.peak", err
}

// changes is what a fix edits or tells the user to set.
func (f fix) changes() string {
	var parts []string
	for _, s := range f.Settings {
		parts = append(parts, s.Name+"="+s.Value)
	}
	for _, e := range f.Edits {
		parts = append(parts, string(e.Patch))
	}
	return strings.Join(strings.Fields(strings.Join(parts, "; ")), "")
}

func (r loopResult) faults() (faults []string) {
	if r.err != nil {
		return []string{r.err.Error()}
	}
	first := r.answers[0]
	for i, report := range r.answers {
		fault := func(text string) { faults = append(faults, loopPhases[i]+": "+text) }
		switch {
		case !report.names(r.incident):
			fault("not the cause of its truth")
		case report.String() != first.String():
			fault("another cause")
		}
		switch changes := report.Answer.Fix.changes(); {
		case changes == "":
			fault("no fix")
		case changes != first.Answer.Fix.changes():
			fault("another fix")
		}
		switch {
		case report.Run.Source != "node" || report.Run.Reason == "":
			fault("no whole run was recorded on the node")
		case math.Abs(report.Run.PeakBytes-r.peak) > peakTolerance*r.peak:
			fault("the peak differs from the kernel's")
		}
	}
	return faults
}

func (r loopResult) String() string {
	const mi = 1 << 20
	text := "PASS " + r.name
	if faults := r.faults(); len(faults) > 0 {
		text = "FAIL " + r.name + ": " + strings.Join(faults, "; ")
	}
	for i, report := range r.answers {
		text += fmt.Sprintf("\n  %-7s  %s; %.0f s, %d points, shape %q; peak %.1fMi, and %.1fMi by %s; fix %s", loopPhases[i], report,
			report.Run.Seconds, len(report.Run.Points), report.Run.Shape, report.Run.PeakBytes/mi, r.peak/mi, r.peakFrom, report.Answer.Fix.changes())
	}
	return text
}
