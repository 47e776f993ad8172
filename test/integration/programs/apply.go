package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

// rollout is how long a controller has to replace a pod. A StatefulSet waits until the old one is Ready, which may take a whole back-off.
const rollout = 6 * time.Minute

// apply follows a fix in the order of its steps, waits for the pod that has it, and reports whether there is one. A CronJob gets no new Job.
func (t *trial) apply(ctx context.Context, f fix) (bool, error) {
	t.watchFor = forFlag.FindString(f.Verify)
	for _, step := range f.skipped() {
		t.notef("not done: %.120s", step)
	}
	if f.forNextJob() {
		return true, t.runAgain(ctx, f.Edits[0].Patch)
	}
	if f.empty() {
		t.notef("nothing to apply")
		return false, nil
	}
	steps := []func() error{
		func() error { return t.setByHand(ctx, f.manualSettings()) },
		func() error { return t.runCommand(ctx, f) },
	}
	if t.kind == job { // the command copies the Job that failed, so the settings go into that copy's successor
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			t.notef("the fix could not be applied: %v", err)
			return false, ctx.Err()
		}
	}
	return true, nil
}

func (t *trial) runCommand(ctx context.Context, f fix) error {
	if f.script() == "" {
		return nil
	}
	if _, err := t.lab.shell(ctx, nil, f.script()); err != nil || t.kind == cronJob {
		return err
	}
	if f.keepsPod(t.name) {
		t.since = time.Now()
		return nil
	}
	return t.awaitReplacement(ctx)
}

func (t *trial) awaitReplacement(ctx context.Context) error {
	t.since = time.Time{}
	if err := t.await(ctx, rollout, t.pod.UID, func(context.Context) bool { return true }); err != nil {
		return fmt.Errorf("the pod was not replaced: %w", err)
	}
	return nil
}

// setMemory sets the request and the limit of a Deployment, as a user would without the plugin.
func (t *trial) setMemory(ctx context.Context, size string) error {
	script := fmt.Sprintf("kubectl -n %s set resources %s -c %s --requests=memory=%s --limits=memory=%[4]s", namespace, t.workload(), appContainer, size)
	if _, err := t.lab.shell(ctx, nil, script); err != nil {
		return err
	}
	t.watchFor = ""
	return t.awaitReplacement(ctx)
}

func (t *trial) template() corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Labels: map[string]string{"app": t.name}, Spec: *t.pod.Spec.DeepCopy()}
}

// runAgain creates the next Job with a patch, as a user would edit its manifest.
func (t *trial) runAgain(ctx context.Context, patch []byte) error {
	next := batchv1.Job{Spec: batchv1.JobSpec{Template: t.template()}}
	data, err := json.Marshal(next)
	if err != nil {
		return err
	}
	data, err = strategicpatch.StrategicMergePatch(data, patch, next)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, &next); err != nil {
		return err
	}
	if err := t.lab.createJob(ctx, t.name+"-next", next.Spec.Template); err != nil {
		return err
	}
	return t.awaitReplacement(ctx)
}
