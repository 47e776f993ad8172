package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// patience is how long a program has to fail, or to show that it works.
	patience    = 5 * time.Minute
	logInterval = 7 * time.Second
)

// appStatus is the status of the container under test, empty until the kubelet reports one.
func appStatus(pod *corev1.Pod) corev1.ContainerStatus {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if c.Name == appContainer {
			return c
		}
	}
	return corev1.ContainerStatus{}
}

// appOf is the container under test.
func appOf(spec *corev1.PodSpec) *corev1.Container {
	if len(spec.InitContainers) > 0 {
		return &spec.InitContainers[0]
	}
	return &spec.Containers[0]
}

// await polls the workload's newest pod until a condition holds, and leaves it in t.pod. The pod with the UID ignored does not count.
func (t *trial) await(ctx context.Context, limit time.Duration, ignored types.UID, done func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return until(ctx, func(ctx context.Context) (bool, error) {
		list, err := t.lab.client.CoreV1().Pods(namespace).List(ctx, t.selector())
		if err != nil || len(list.Items) == 0 {
			return false, nil
		}
		newest := slices.MaxFunc(list.Items, func(left, right corev1.Pod) int { return left.CreationTimestamp.Compare(right.CreationTimestamp.Time) })
		if newest.DeletionTimestamp != nil || newest.UID == ignored {
			return false, nil
		}
		t.pod = &newest
		return done(ctx), nil
	})
}

// An observation is what the lab saw of a program. It is the truth that the plugin is judged by.
type observation struct {
	verdict
	exit     string // the reason with which the container terminated, if it did
	limit    int64  // of memory
	refuses  bool   // it runs, and its requests fail
	evidence string
}

// outcome waits for the verdict on what the program does since the last change. It is undecided if the program shows neither in time.
func (t *trial) outcome(ctx context.Context, limit time.Duration) (observation, error) {
	var seen observation
	_ = t.await(ctx, limit, "", func(ctx context.Context) bool { // running out of time leaves it undecided
		seen = t.look(ctx)
		return seen.verdict != undecided
	})
	if ctx.Err() != nil {
		return seen, ctx.Err()
	}
	if t.pod == nil {
		return seen, fmt.Errorf("no pod within %s", limit)
	}
	seen.limit = t.memoryLimit()
	logf("%s: %s: %s", t.pod.Name, map[verdict]string{undecided: "no verdict", failing: "fails", working: "works"}[seen.verdict], seen.evidence)
	return seen, nil
}

func (t *trial) look(ctx context.Context) observation {
	status := appStatus(t.pod)
	mustKeepRunning := !t.kind.isBatch() && !t.init
	for _, end := range []*corev1.ContainerStateTerminated{status.State.Terminated, status.LastTerminationState.Terminated} {
		if end == nil || end.FinishedAt.Time.Before(t.since) {
			continue
		}
		if end.ExitCode != 0 || mustKeepRunning {
			return observation{verdict: failing, exit: end.Reason, evidence: fmt.Sprintf("%s, exit code %d", end.Reason, end.ExitCode)}
		}
	}
	if status.RestartCount > 0 && t.since.IsZero() { // the kubelet has removed the container that failed
		return observation{verdict: failing, evidence: "restarted"}
	}
	if status.State.Running == nil && status.State.Terminated == nil {
		return observation{evidence: "not started, pod " + string(t.pod.Status.Phase)}
	}
	options := &corev1.PodLogOptions{Container: appContainer, Timestamps: true}
	if t.client != "" && !t.reportsItself {
		options.Container = clientContainer
	}
	// Reading a log costs the emulated kubelet more than anything else that the lab does.
	if time.Since(t.lastLog) < logInterval {
		return observation{evidence: "no progress"}
	}
	t.lastLog = time.Now()
	raw, err := t.lab.client.CoreV1().Pods(namespace).GetLogs(t.pod.Name, options).DoRaw(ctx)
	if err != nil {
		return observation{evidence: "no progress"}
	}
	log := parseLog(string(raw), t.since)
	var last []string
	for _, l := range log[max(0, len(log)-8):] {
		last = append(last, l.text[:min(len(l.text), 40)])
	}
	decide := t.judge
	if decide == nil {
		decide = steady
	}
	refuses := len(log) > 0 && log[len(log)-1].text == "failed"
	return observation{verdict: decide(log, time.Now()), refuses: refuses, evidence: strings.Join(last, " | ")}
}

func (t *trial) memoryLimit() int64 { return appOf(&t.pod.Spec).Resources.Limits.Memory().Value() }

func (t *trial) cgroupFiles(ctx context.Context, names string) ([]byte, error) {
	_, id, _ := strings.Cut(appStatus(t.pod).ContainerID, "://")
	return t.lab.onNode(ctx, nil, "cd /sys/fs/cgroup/kubepods/burstable/*/"+id+" 2> /dev/null || cd /sys/fs/cgroup/kubepods/*/"+id+" && cat "+names)
}

// reachedLimit reports whether the running container has been at its memory limit, or at that of its pod, which the sandbox counts against.
func (t *trial) reachedLimit(ctx context.Context) (bool, error) {
	events, err := t.cgroupFiles(ctx, "../memory.events")
	return err == nil && !strings.Contains(string(events), "\nmax 0\n"), err
}

// waits are the times for which a container was throttled and stalled on memory, as shares of its CPU time.
type waits struct{ throttled, stalled float64 }

// waiting reads those of the running container from the node.
func (t *trial) waiting(ctx context.Context) (waits, error) {
	out, err := t.cgroupFiles(ctx, "cpu.stat memory.pressure")
	if err != nil {
		return waits{}, err
	}
	return parseWaits(string(out))
}

func parseWaits(files string) (waits, error) {
	micros := map[string]float64{}
	for l := range strings.Lines(files) {
		fields := strings.Fields(l)
		if len(fields) > 1 {
			micros[fields[0]], _ = strconv.ParseFloat(strings.TrimPrefix(fields[len(fields)-1], "total="), 64) // checked below
		}
	}
	if micros["usage_usec"] == 0 {
		return waits{}, fmt.Errorf("no CPU time in %q", files)
	}
	return waits{micros["throttled_usec"] / micros["usage_usec"], micros["some"] / micros["usage_usec"]}, nil
}
