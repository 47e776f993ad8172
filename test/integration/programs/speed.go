package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// This file times explain pod, with its debug pod, against kubectl debug node.

const (
	podsOnNode = 30
	// defaultSample is the default of --sample.
	defaultSample = 5 * time.Second
)

// speedBound says how many times as long as kubectl debug plus a wait the plugin should take, and may take.
type speedBound struct {
	wait        time.Duration
	goal, limit float64
}

// speedBounds are by the name of a timed pod. Only a running container is sampled twice.
var speedBounds = map[string]speedBound{
	"timed-oom":  {goal: 2, limit: 2.75},
	"timed-busy": {wait: defaultSample, goal: 1.3, limit: 2},
}

// timed are the pods that are explained. They are Burstable, so that the debug pod is the node's only Guaranteed pod.
var timed = []incident{
	{name: "timed-oom", kind: barePod, memory: "100Mi", entrypoint: holds(250, forever), lesson: &lesson{code: limitOOM}},
	{name: "timed-busy", kind: barePod, memory: "64Mi", cpu: "100m", entrypoint: spins(1), lesson: &lesson{code: quotaThrottle}},
}

// bystanders fill the node, beside the timed pods and the console.
var bystanders = incident{
	name: "bystander", replicas: int32(podsOnNode - len(timed) - 1), memory: "32Mi", cpuRequest: "10m", program: "exec sleep infinity",
}

// A timing has the moments of one run, counted from its start.
type timing struct{ created, running, deleted, total time.Duration }

// compareSpeed fails if the plugin exceeds its limit for one of the pods. The pods stay, so that a held node can be profiled and timed again.
func (l *lab) compareSpeed(ctx context.Context, runs int) error {
	for _, in := range append(slices.Clone(timed), bystanders) {
		if err := l.deploy(ctx, in); err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	if err := until(ctx, func(ctx context.Context) (bool, error) {
		deployment, err := l.client.AppsV1().Deployments(namespace).Get(ctx, bystanders.name, metav1.GetOptions{})
		return err == nil && deployment.Status.ReadyReplicas == bystanders.replicas, err
	}); err != nil {
		return err
	}
	var trials []*trial
	for _, in := range timed {
		t := &trial{lab: l, incident: in}
		if err := t.awaitSymptom(ctx); err != nil {
			return err
		}
		trials = append(trials, t)
	}
	var errs []error
	for _, t := range trials {
		errs = append(errs, t.compareSpeed(ctx, runs))
	}
	return errors.Join(errs...)
}

func (t *trial) compareSpeed(ctx context.Context, runs int) error {
	cpu, err := t.debugPodCPU(ctx) // also warms the node's caches
	if err != nil {
		return err
	}
	var plugin, kubectl []timing
	for range runs {
		explained, err := t.lab.timeRun(ctx, t.explainWithDebugPod)
		if err != nil {
			return err
		}
		printed, err := t.lab.timeRun(ctx, t.printWithKubectl)
		if err != nil {
			return err
		}
		logf("%s: explain pod %.1f s, kubectl debug %.1f s", t.name, explained.total.Seconds(), printed.total.Seconds())
		plugin = append(plugin, explained)
		kubectl = append(kubectl, printed)
	}
	ours := medianTiming(plugin)
	theirs := medianTiming(kubectl)
	bound := speedBounds[t.name]
	ratio := ours.total.Seconds() / (theirs.total + bound.wait).Seconds()
	logf("%s: explain pod:   %s", t.name, ours)
	logf("%s: kubectl debug: %s", t.name, theirs)
	logf("RESULT %s: %.2f times as long as kubectl debug plus %s (goal %g), by the medians of %d alternating runs; the debug pod used %.2f s of CPU time",
		t.name, ratio, bound.wait, bound.goal, runs, cpu.Seconds())
	if ratio > bound.limit {
		return fmt.Errorf("%s: the ratio %.2f is above %g", t.name, ratio, bound.limit)
	}
	return nil
}

// explainWithDebugPod fails unless the answer is proven, so that a run that gave up early is not timed. A longer --timeout adds no work.
func (t *trial) explainWithDebugPod(ctx context.Context) error {
	answer, progress, err := t.lab.follow(ctx, []string{"explain", t.workload(), "--access=node", "--timeout=5m", "-o", "jsonpath={.answer.code} {.answer.confidence}"})
	if want := t.lesson.code + " proven"; err == nil && strings.TrimSpace(string(answer)) != want {
		return fmt.Errorf("%s: got %q, want %q\n%s", t.name, answer, want, progress)
	}
	return err
}

// printWithKubectl types into the debug pod's shell. With a command as an argument, kubectl may attach after its output.
func (t *trial) printWithKubectl(ctx context.Context) error {
	// The input stays open, because its end would detach kubectl.
	const debug = `rm -f typed; mkfifo typed; exec 3<> typed; cat >&3
		kubectl -n default debug node/"$1" --image="$2" --profile=general --stdin --quiet -- sh <&3`
	script := fmt.Sprintf("cd /host/sys/fs/cgroup/kubepods/burstable/pod%s && cat cpu.max cpu.stat memory.max memory.peak memory.events memory.stat; exit\n", t.pod.UID)
	out, err := t.lab.shell(ctx, []byte(script), debug, nodeName, nodepod.DefaultImage)
	if err == nil && !strings.Contains(string(out), "nr_throttled") {
		return fmt.Errorf("kubectl debug printed no cgroup files: %q", out)
	}
	return err
}

// timeRun times a command that creates one pod in the namespace default. Afterwards it deletes that pod, as kubectl debug does not, and
// waits for the node to clean up.
func (l *lab) timeRun(ctx context.Context, command func(context.Context) error) (timing, error) {
	pods := l.client.CoreV1().Pods(metav1.NamespaceDefault)
	notOfLab := metav1.ListOptions{FieldSelector: "metadata.name!=" + console + ",metadata.name!=" + reader}
	// A watch from the latest version times out while the API server's cache of an idle cluster lags.
	events, err := pods.Watch(ctx, metav1.ListOptions{FieldSelector: notOfLab.FieldSelector, ResourceVersion: "0"})
	if err != nil {
		return timing{}, err
	}
	start := time.Now()
	seen := make(chan timing)
	go func() { seen <- podMoments(events, start) }()
	err = command(ctx)
	total := time.Since(start)
	events.Stop()
	moments := <-seen
	moments.total = total
	if err == nil && moments.running == 0 {
		err = errors.New("the watch did not see the debug pod run")
	}
	return moments, errors.Join(err, pods.DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}, notOfLab), l.awaitTeardown(ctx))
}

func podMoments(events watch.Interface, start time.Time) timing {
	var moments timing
	for event := range events.ResultChan() {
		pod, isPod := event.Object.(*corev1.Pod)
		switch {
		case event.Type == watch.Added:
			moments.created = time.Since(start)
		case event.Type == watch.Deleted:
			moments.deleted = time.Since(start)
		case isPod && pod.Status.Phase != corev1.PodPending && moments.running == 0:
			moments.running = time.Since(start)
		}
	}
	return moments
}

// awaitTeardown waits until the node has removed the cgroups of both kinds of debug pod, so that this work does not slow the next run.
func (l *lab) awaitTeardown(ctx context.Context) error {
	_, err := l.onNode(ctx, nil, `cd /sys/fs/cgroup/kubepods; while set -- pod*/ besteffort/pod*/; [ -d "$1" ] || [ -d "$2" ]; do sleep 1; done`)
	return err
}

// debugPodCPU returns the CPU time of the debug pod in a run that is not timed. It is the last value in the pod's cgroup before its removal.
func (t *trial) debugPodCPU(ctx context.Context) (time.Duration, error) {
	const poll = `cd /sys/fs/cgroup/kubepods; until set -- pod*; [ -d "$1" ]; do sleep 0.5; done
		while read -r _ usec < "$1/cpu.stat"; do last=$usec; sleep 0.2; done 2> /dev/null; echo "$last"`
	explained := make(chan error)
	go func() { explained <- t.explainWithDebugPod(ctx) }()
	out, err := t.lab.onNode(ctx, nil, poll)
	if err := errors.Join(err, <-explained); err != nil {
		return 0, err
	}
	micros, err := strconv.Atoi(strings.TrimSpace(string(out)))
	return time.Duration(micros) * time.Microsecond, err
}

func medianTiming(runs []timing) timing {
	median := func(moment func(timing) time.Duration) time.Duration {
		var all []time.Duration
		for _, run := range runs {
			all = append(all, moment(run))
		}
		slices.Sort(all)
		return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
	}
	return timing{
		created: median(func(t timing) time.Duration { return t.created }),
		running: median(func(t timing) time.Duration { return t.running }),
		deleted: median(func(t timing) time.Duration { return t.deleted }),
		total:   median(func(t timing) time.Duration { return t.total }),
	}
}

func (t timing) String() string {
	text := fmt.Sprintf("pod created at %.1f s, running at %.1f s", t.created.Seconds(), t.running.Seconds())
	if t.deleted > 0 {
		text += fmt.Sprintf(", deleted at %.1f s", t.deleted.Seconds())
	}
	return text + fmt.Sprintf(", done at %.1f s", t.total.Seconds())
}
