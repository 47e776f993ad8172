package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// This file asks about workloads that fail in a cycle, once at each of its phases.

const (
	phaseCount = 10
	// phasesLimit bounds the run. A phase that has not come up by then fails it.
	phasesLimit = 9 * time.Minute
	// scrapeEvery is the exporter's cycle, and loopRun how long a crash loop's container runs.
	scrapeEvery = 30 * time.Second
	loopRun     = 40 * time.Second
)

// A cycle is an incident whose state repeats.
type cycle struct {
	incident
	// phase is the container's phase at a time, from 0 to phaseCount-1. It has none until the cycle is established.
	phase func(status corev1.ContainerStatus, now time.Time) (int, bool)
}

var cycles = []cycle{
	{incident{
		name: "exporter", memory: "32Mi", cpu: "100m", entrypoint: perl(fmt.Sprint("export ", scrapeEvery.Seconds())), cause: throttled,
		truth: "An exporter needs 0.5 CPU seconds for each scrape, which takes 5 s at its limit, and nearly none in between. Cure: a higher limit, or none.",
	}, scrapePhase},
	{incident{
		name: "warmup", memory: "32Mi", cpu: "100m", entrypoint: perl(fmt.Sprint("deadline ", loopRun.Seconds())), cause: throttled,
		truth: "A program needs 10 CPU seconds to warm up, gets 4 before its own deadline, and exits with 1. Cure: 300m and more.",
	}, restartPhase},
	{incident{
		name: "starter", memory: "32Mi", cpu: "100m", entrypoint: perl("start 10"), listens: true, cause: probe,
		liveness: &corev1.Probe{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(8080)}, InitialDelaySeconds: 15},
		truth:    "A server needs 10 CPU seconds to start, 100 s at its limit; its liveness probe ends it after about 40 s. Cure: a startup probe, or 400m and more.",
	}, restartPhase},
}

// scrapePhase divides the time between two scrapes evenly, once there were a few.
func scrapePhase(status corev1.ContainerStatus, now time.Time) (int, bool) {
	if status.State.Running == nil {
		return 0, false
	}
	age := now.Sub(status.State.Running.StartedAt.Time)
	return int(age % scrapeEvery * phaseCount / scrapeEvery), age >= 4*scrapeEvery
}

// restartPhase gives half of the phases to a restarted container's run, and half to its back-off. That doubles each time, so its last
// phase has no end.
func restartPhase(status corev1.ContainerStatus, now time.Time) (int, bool) {
	const (
		half         = phaseCount / 2
		backOffPhase = 6 * time.Second
	)
	index := func(since time.Time, length time.Duration) int {
		return min(max(int(now.Sub(since)/length), 0), half-1)
	}
	if running := status.State.Running; running != nil {
		return index(running.StartedAt.Time, loopRun/half), status.RestartCount > 0
	}
	for _, end := range []*corev1.ContainerStateTerminated{status.State.Terminated, status.LastTerminationState.Terminated} {
		if end != nil {
			return half + index(end.FinishedAt.Time, backOffPhase), status.RestartCount > 0
		}
	}
	return 0, false
}

// A moment is one question.
type moment struct {
	status corev1.ContainerStatus // when it was asked
	report
	err error
}

// The grades of a moment. Only the first two pass.
const (
	sameCause  = "same cause"
	cannotTell = "cannot tell"
	allClear   = "HEALTHY"
	otherCause = "OTHER CAUSE"
	noAnswer   = "ERROR"
	notAsked   = "NOT ASKED"
)

func (m *moment) grade(in incident) string {
	switch {
	case m == nil:
		return notAsked
	case m.err != nil:
		return noAnswer
	case m.Answer.Role == "healthy":
		return allClear
	case m.names(in):
		return sameCause
	case m.Answer.Role == "unknown" && m.Answer.Confidence != "proven":
		return cannotTell
	}
	return otherCause
}

func (m *moment) String() string {
	if m == nil {
		return ""
	}
	state := "running"
	if m.status.State.Running == nil {
		state = "exited"
	}
	if m.err != nil {
		return fmt.Sprintf("%s, %d restarts: %v", state, m.status.RestartCount, m.err)
	}
	return fmt.Sprintf("%s, %d restarts: %s, in %.0f s", state, m.status.RestartCount, m.report, m.took.Seconds())
}

func cycleIncidents() (all []incident) {
	for _, c := range cycles {
		all = append(all, c.incident)
	}
	return all
}

// askPhases runs all cycles side by side, and fails unless every moment passes.
func (l *lab) askPhases(ctx context.Context) error {
	moments := make([][phaseCount]*moment, len(cycles))
	errs := make([]error, len(cycles))
	var running sync.WaitGroup
	for i, c := range cycles {
		running.Go(func() {
			logf("%s: %s", c.name, c.truth)
			errs[i] = l.deploy(ctx, c.incident)
			if errs[i] == nil {
				moments[i] = c.askAtEachPhase(ctx, l)
			}
			if err := l.remove(ctx, c.incident); err != nil {
				logf("%s: not removed: %v", c.name, err)
			}
		})
	}
	running.Wait()
	for i, c := range cycles {
		errs = append(errs, c.print(os.Stdout, moments[i]))
	}
	return errors.Join(errs...)
}

// askAtEachPhase asks whenever the container is in a phase that has no answer yet.
func (c cycle) askAtEachPhase(ctx context.Context, l *lab) (moments [phaseCount]*moment) {
	t := &trial{lab: l, incident: c.incident}
	_ = t.await(ctx, phasesLimit, "", func(context.Context) bool { // running out of time leaves phases unasked
		status := appStatus(t.pod)
		if phase, ok := c.phase(status, time.Now()); ok && moments[phase] == nil {
			r, err := t.ask(ctx, fmt.Sprint("phase-", phase))
			moments[phase] = &moment{status, r, err}
		}
		return !slices.Contains(moments[:], nil)
	})
	return moments
}

// print writes a line for each moment and the verdict, which it also returns if it is a failure.
func (c cycle) print(w io.Writer, moments [phaseCount]*moment) error {
	count := map[string]int{}
	var text strings.Builder
	text.WriteString("\n")
	for phase, m := range moments {
		count[m.grade(c.incident)]++
		fmt.Fprintf(&text, "%-8s  phase %d  %-11s  %s\n", c.name, phase, m.grade(c.incident), m)
	}
	failed := phaseCount - count[sameCause] - count[cannotTell]
	verdict := fmt.Sprintf("%s: %d with the same cause, %d cannot tell, %d failed (%d Healthy)", c.name, count[sameCause], count[cannotTell], failed, count[allClear])
	if failed > 0 {
		_, err := fmt.Fprintln(w, text.String()+"FAIL", verdict)
		return errors.Join(err, errors.New(verdict))
	}
	_, err := fmt.Fprintln(w, text.String()+"PASS", verdict)
	return err
}
