package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file runs the set textbook as a newcomer would: scan, explain, the pasted fix and the printed verify.

// A lesson is what must come of a scenario.
type lesson struct {
	// code is that of the first answer, or several that are right, or "" for a healthy pod. shows is a value that its screen must have.
	code, shows string
	// delivery is how the first fix reaches the pod, "" if none is applied.
	delivery string
	ending   ending
	// quota limits the namespace from the start. resizeTo is a number of CPUs to which the running pod is resized.
	quota, resizeTo string
	// askAfter is how long the pod runs before the question, unless it fails sooner. The default is 2 minutes.
	askAfter time.Duration
	// watches is how often the printed verify runs at the same time; once unless set.
	watches int
}

// An ending is the answer of verify after the first fix. Without one, verify is not run.
type ending int

const (
	endsFixed ending = iota + 1
	endsFailing
	endsAsLeak
)

const (
	byResize   = "resize"
	byCopy     = "copy"
	byTemplate = "template"
	// byResizeIfSafe is a resize on the compiled kubelet, which has the fix for kubernetes#138760, and otherwise a copy.
	byResizeIfSafe = "resize if safe"
)

func (l *lesson) wantedDelivery() string {
	switch {
	case l.delivery != byResizeIfSafe:
		return l.delivery
	case *compiled:
		return byResize
	}
	return byCopy
}

func (f fix) delivery() string {
	switch {
	case f.script() == "" || len(f.Edits) == 0:
		return ""
	case f.Edits[0].CopyOf != "":
		return byCopy
	}
	return cmp.Or(f.Edits[0].Subresource, byTemplate)
}

func (e ending) isMetBy(r report) bool {
	switch e {
	case endsFixed:
		return r.Answer.State == stateFixed && r.Answer.Title == "Fixed"
	case endsAsLeak:
		return r.Answer.State == stateFailing && (r.stated() == growth || strings.Contains(strings.Join(strings.Fields(r.screen), " "), "fills any limit"))
	}
	return r.Answer.State == stateFailing
}

// runLessons runs one scenario at a time, because several use the whole node or namespace. It fails unless all pass.
func (l *lab) runLessons(ctx context.Context, chosen []incident) error {
	if *compiled { // That API server rejects a resize that the node cannot hold.
		chosen = slices.DeleteFunc(chosen, func(in incident) bool { return in.lesson.resizeTo != "" })
	}
	var errs []error
	for _, in := range chosen {
		logf("%s: %s", in.name, in.truth)
		err := (&trial{lab: l, incident: in}).runLesson(ctx)
		_, quotaErr := l.shell(context.WithoutCancel(ctx), nil, "kubectl -n "+namespace+" delete quota lesson --ignore-not-found")
		if err := errors.Join(quotaErr, l.remove(ctx, in)); err != nil {
			logf("%s: not removed: %v", in.name, err)
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			logf("RESULT FAIL %s: %v", in.name, err)
			errs = append(errs, fmt.Errorf("%s: %w", in.name, err))
		default:
			logf("RESULT PASS %s", in.name)
		}
	}
	logf("%d of %d scenarios passed", len(chosen)-len(errs), len(chosen))
	return errors.Join(errs...)
}

func (t *trial) runLesson(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, *timeLimit)
	defer cancel()
	if err := t.stageLesson(ctx); err != nil {
		return fmt.Errorf("the scenario was not set up: %w", err)
	}
	rows, _, err := t.lab.follow(ctx, []string{"scan"})
	if err != nil {
		return err
	}
	logf("%s: scan\n%s", t.name, rows)
	first, err := t.askWithDefaults(ctx, "1", []string{"explain", t.workload()})
	if err != nil {
		return err
	}
	if err := errors.Join(t.lesson.checkFirst(first), t.checkScreen(ctx)); err != nil || t.lesson.delivery == "" {
		return err
	}
	if err := t.paste(ctx, first.Answer.Fix); err != nil || t.lesson.ending == 0 {
		return err
	}
	printed := strings.Fields(first.Answer.Fix.Verify) // kubectl noderes verify SUBJECT FLAGS
	if len(printed) < 4 {
		return errors.New("the fix has no verify command")
	}
	errs := make([]error, max(t.lesson.watches, 1))
	var watches sync.WaitGroup
	for i := range errs {
		watches.Go(func() {
			verified, err := t.askWithDefaults(ctx, "verify", printed[2:4], printed[4:]...)
			if err == nil && !t.lesson.ending.isMetBy(verified) {
				err = fmt.Errorf("verify answers %q: %s", verified.Answer.Title, verified)
			}
			errs[i] = err
		})
	}
	startErr := t.startWatchedRun(ctx)
	watches.Wait()
	return errors.Join(append(errs, startErr)...)
}

// startWatchedRun starts the Job that verify waits for, once its debug pod has had time to start. The lab's CronJobs are suspended.
func (t *trial) startWatchedRun(ctx context.Context) error {
	if t.kind != cronJob {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Minute):
		return t.lab.startRun(ctx, t.incident)
	}
}

// awaitSettledNode waits until the node is too old to be expecting a device plugin, which changes the answer for a Pending pod.
func (l *lab) awaitSettledNode(ctx context.Context) error {
	return until(ctx, func(ctx context.Context) (bool, error) {
		node, err := l.client.CoreV1().Nodes().Get(ctx, nodeName, metav1.GetOptions{})
		return err == nil && time.Since(node.CreationTimestamp.Time) > 5*time.Minute, err
	})
}

func (l *lesson) checkFirst(r report) error {
	switch {
	case l.code == "" && len(r.warnings()) > 0:
		return fmt.Errorf("a false alarm: %v", r.warnings())
	case l.code != "" && !slices.Contains(strings.Fields(l.code), r.Answer.Code):
		return fmt.Errorf("the answer is %s, not %s", r, l.code)
	case l.delivery != "" && r.Answer.Fix.delivery() != l.wantedDelivery():
		return fmt.Errorf("the fix is delivered by %q, not by %s", r.Answer.Fix.delivery(), l.wantedDelivery())
	}
	return nil
}

func (t *trial) checkScreen(ctx context.Context) error {
	if t.lesson.shows == "" {
		return nil
	}
	screen, _, err := t.lab.follow(ctx, []string{"explain", t.workload()})
	if err == nil && !strings.Contains(string(screen), t.lesson.shows) {
		err = fmt.Errorf("the screen lacks %s:\n%s", t.lesson.shows, screen)
	}
	return err
}

// stageLesson creates the scenario, and waits until its problem shows.
func (t *trial) stageLesson(ctx context.Context) error {
	kubectl := func(args string) error {
		_, err := t.lab.shell(ctx, nil, "kubectl -n "+namespace+" "+args)
		return err
	}
	if t.lesson.code == unschedulable {
		if err := t.lab.awaitSettledNode(ctx); err != nil {
			return err
		}
	}
	if t.lesson.quota != "" {
		return errors.Join(kubectl("create quota lesson --hard="+t.lesson.quota), kubectl("wait --for=jsonpath={.status.used} quota/lesson"),
			t.lab.deploy(ctx, t.incident), kubectl("wait --for=condition=ReplicaFailure "+t.workload()))
	}
	if err := t.lab.deploy(ctx, t.incident); err != nil {
		return err
	}
	err := t.awaitSymptom(ctx)
	if err == nil && t.kind.isBatch() {
		t.awaitRetry(ctx)
	}
	if err != nil || t.lesson.resizeTo == "" {
		return err
	}
	patch := fmt.Sprintf(`{"spec":{"containers":[{"name":%q,"resources":{"requests":{"cpu":%q},"limits":{"cpu":%[2]q}}}]}}`, appContainer, t.lesson.resizeTo)
	return errors.Join(kubectl("patch "+t.workload()+" --subresource resize -p '"+patch+"'"), kubectl("wait --timeout=2m --for=condition=PodResizePending "+t.workload()))
}

// awaitSymptom waits until the scenario's pod is unschedulable, has failed, or has run for a while.
func (t *trial) awaitSymptom(ctx context.Context) error {
	return t.await(ctx, 2*patience, "", func(ctx context.Context) bool {
		status := appStatus(t.pod)
		ranAWhile := status.State.Running != nil && time.Since(status.State.Running.StartedAt.Time) > cmp.Or(t.lesson.askAfter, 2*time.Minute)
		pending := slices.ContainsFunc(t.pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Reason == corev1.PodReasonUnschedulable })
		return ranAWhile || pending || status.RestartCount >= 2 || t.hasFailedPod(ctx)
	})
}

// hasFailedPod reports whether any pod of the scenario has failed. A controller replaces an evicted pod at once.
func (t *trial) hasFailedPod(ctx context.Context) bool {
	failed := t.selector()
	failed.FieldSelector = "status.phase=Failed"
	pods, err := t.lab.client.CoreV1().Pods(namespace).List(ctx, failed)
	return err == nil && len(pods.Items) > 0
}

// paste runs a fix, deletes the original of a copy as its warning says, and waits for the new size in the cgroups.
func (t *trial) paste(ctx context.Context, f fix) error {
	original := t.pod.Name
	if err := t.runCommand(ctx, f); err != nil {
		return err
	}
	if t.kind == barePod && f.delivery() == byCopy {
		if err := t.lab.client.CoreV1().Pods(namespace).Delete(ctx, original, metav1.DeleteOptions{}); err != nil {
			return err
		}
	}
	if !t.hasLastingCgroups() {
		return nil
	}
	var script, want string
	var got []byte
	if t.await(ctx, patience, "", func(ctx context.Context) bool {
		script, want = expectedCgroups(t.pod)
		got, _ = t.lab.onNode(ctx, nil, script) // it fails until the container runs
		return string(got) == want
	}) != nil {
		return fmt.Errorf("%s prints %q, want %q", script, got, want)
	}
	return nil
}

// hasLastingCgroups reports whether the fixed container lives long enough to be read, and alone decides the limits of its pod.
func (in incident) hasLastingCgroups() bool {
	failsAgain := in.lesson.ending == endsFailing || in.lesson.ending == endsAsLeak
	return !failsAgain && !in.init && in.kind != cronJob
}

// expectedCgroups returns a script that prints the limits of a pod's cgroup and of its only container's, and what it must print. It looks
// for them under the QoS class of the spec, whatever the status says.
func expectedCgroups(pod *corev1.Pod) (script, want string) {
	amounts := cmp.Or(pod.Spec.Resources, &appOf(&pod.Spec).Resources)
	class := "burstable"
	if len(amounts.Limits) == 2 && equality.Semantic.DeepEqual(amounts.Requests, amounts.Limits) {
		class = "."
	}
	orMax := func(value int64) string {
		if value == 0 {
			return "max"
		}
		return fmt.Sprint(value)
	}
	_, id, _ := strings.Cut(appStatus(pod).ContainerID, "://")
	limits := fmt.Sprintf("%s\n%s 100000\n", orMax(amounts.Limits.Memory().Value()), orMax(100*amounts.Limits.Cpu().MilliValue()))
	return fmt.Sprintf("cd /sys/fs/cgroup/kubepods/%s/pod%s && cat memory.max cpu.max %s/memory.max %[3]s/cpu.max", class, pod.UID, id), limits + limits
}
