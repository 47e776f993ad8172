package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

// rollout is how long a controller has to replace a pod.
const rollout = 2 * time.Minute

// apply makes a fix as printed, waits for the pod that has it, and reports whether there is one.
func (t *trial) apply(ctx context.Context, f fix) (bool, error) {
	t.watchFor = forFlag.FindString(f.Verify)
	if f.forNextJob() {
		return true, t.runAgain(ctx, f.Edits[0].Patch)
	}
	if f.empty() {
		t.notef("nothing to apply")
		return false, nil
	}
	if err := t.editConfigMap(ctx, f.Settings); err != nil {
		t.notef("the manual step failed: %v", err)
		return false, ctx.Err()
	}
	if _, err := t.lab.shell(ctx, nil, f.script()); err != nil {
		t.notef("the command failed: %v", err)
		return false, ctx.Err()
	}
	if len(f.Settings) == 0 { // otherwise the run has to wait for the image
		if err := t.lab.startRun(ctx, t.incident); err != nil {
			return false, err
		}
	}
	t.since = time.Time{}
	switch {
	case f.script() == "", t.kind == cronJob && len(f.Settings) > 0:
	case f.keepsPod(t.name):
		t.since = time.Now()
	case t.awaitReplacement(ctx) != nil:
		t.notef("the pod was not replaced")
		return false, ctx.Err()
	}
	inImage := slices.DeleteFunc(slices.Clone(f.Settings), func(s setting) bool { return s.ByCommand || s.Source == fromConfigMap })
	if len(inImage) == 0 {
		return true, nil
	}
	return true, t.rebuild(ctx, inImage)
}

const fromConfigMap = "configMap"

// editConfigMap does the manual steps in the incident's ConfigMap.
func (t *trial) editConfigMap(ctx context.Context, settings []setting) error {
	if !slices.ContainsFunc(settings, func(s setting) bool { return s.Source == fromConfigMap }) {
		return nil
	}
	configMaps := t.lab.client.CoreV1().ConfigMaps(namespace)
	config, err := configMaps.Get(ctx, t.name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if err := replaceLines(config.Data, settings); err != nil {
		return err
	}
	_, err = configMaps.Update(ctx, config, metav1.UpdateOptions{})
	return err
}

// replaceLines puts each new text in place of the old one, which must be there as the fix quotes it.
func replaceLines(data map[string]string, settings []setting) error {
	for _, s := range settings {
		if s.Source != fromConfigMap {
			continue
		}
		_, key, _ := strings.Cut(s.In, "/")
		if s.Old == "" || !strings.Contains(data[key], s.Old) {
			return fmt.Errorf("key %q does not have %q", key, s.Old)
		}
		data[key] = strings.Replace(data[key], s.Old, s.Argument, 1)
	}
	return nil
}

func (t *trial) awaitReplacement(ctx context.Context) error {
	return t.await(ctx, rollout, t.pod.UID, func(context.Context) bool { return true })
}

// setMemory sets the request and the limit of a Deployment, as a user would without the plugin.
func (t *trial) setMemory(ctx context.Context, size string) error {
	script := fmt.Sprintf("kubectl -n %s set resources %s -c %s --requests=memory=%s --limits=memory=%[4]s", namespace, t.workload(), appContainer, size)
	if _, err := t.lab.shell(ctx, nil, script); err != nil {
		return err
	}
	t.since, t.watchFor = time.Time{}, ""
	return t.awaitReplacement(ctx)
}

// rebuild ships a new image with the settings in its entrypoint, and waits for a pod of it.
func (t *trial) rebuild(ctx context.Context, settings []setting) error {
	for _, s := range settings {
		t.entrypoint = t.with(s)
		t.notef("image with %s", s.Argument)
	}
	t.version++
	t.since = time.Time{}
	name := imageName(t.name, 1+t.version)
	if err := t.lab.push(ctx, image{name, t.entrypoint}); err != nil {
		return err
	}
	if err := t.ship(ctx, name); err != nil {
		return err
	}
	return t.await(ctx, rollout, "", func(ctx context.Context) bool {
		shipped := appOf(&t.pod.Spec).Image == name
		if !shipped && t.kind == statefulSet { // which does not replace a pod that is not Ready
			_ = t.lab.client.CoreV1().Pods(namespace).Delete(ctx, t.pod.Name, *metav1.NewPreconditionDeleteOptions(string(t.pod.UID)))
		}
		return shipped
	})
}

// ship sets the workload's image. The template of a Job is immutable, so it gets a successor.
func (t *trial) ship(ctx context.Context, image string) error {
	if t.kind != job {
		_, err := t.lab.shell(ctx, nil, fmt.Sprintf("kubectl -n %s set image %s %s=%s", namespace, t.workload(), appContainer, image))
		return errors.Join(err, t.lab.startRun(ctx, t.incident))
	}
	template := t.template()
	appOf(&template.Spec).Image = image
	return t.lab.createJob(ctx, fmt.Sprintf("%s-v%d", t.name, 1+t.version), template)
}

func (t *trial) template() corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": t.name}}, Spec: *t.pod.Spec.DeepCopy()}
}

// runAgain creates the next Job with a patch, as a user would edit its manifest.
func (t *trial) runAgain(ctx context.Context, patch []byte) error {
	next := batchv1.Job{Spec: batchv1.JobSpec{Template: t.template()}}
	data, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if data, err = strategicpatch.StrategicMergePatch(data, patch, next); err != nil {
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
