package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

var withoutDiffs = flag.Bool("without-diffs", false, "make TestArgoCD follow the printed steps even where --repo has a diff")

// setupsWithoutDiff need a command or a manual edit.
var setupsWithoutDiff = []string{"ignored", "inline-patch", "set-element", "set-parameter"}

// TestArgoCD follows the fix of an OOMKilled workload in each set-up, pushes it, and at once runs the printed verify. A real Argo CD judges
// whether the fix arrives, and whether it changes another environment.
func TestArgoCD(t *testing.T) {
	a := startArgoCD(t)
	t.Run("drain", a.checkDrain) // first, so that no other workload runs on its nodes
	t.Run("bad-rollout", a.revertBadRollout)
	setups := argoSetups()
	var fixed, diffs atomic.Int32
	t.Cleanup(func() { t.Logf("%d of %d set-ups are fixed; %d had a diff", fixed.Load(), len(setups), diffs.Load()) })
	for name, setup := range setups {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := a.deploy(t, name, setup)
			s.fail()
			before := s.otherWorkloads()
			answer, hasDiff := s.explain()
			if hasDiff {
				diffs.Add(1)
			} else if !*withoutDiffs && !slices.Contains(setupsWithoutDiff, name) {
				t.Error("the fix has no diff")
			}
			s.follow(answer, hasDiff)
			if verdict := s.answerOf(answer.Fix.Verify); verdict.State != "fixed" {
				t.Errorf("verify says %s (%s) %s", verdict.State, verdict.Reason, verdict.Unread)
			}
			if after := s.otherWorkloads(); after != before {
				t.Errorf("the other environment changed from\n%sto\n%s", before, after)
			}
			if !t.Failed() {
				fixed.Add(1)
			}
		})
	}
}

// fail waits for both environments, and then lets the pods of one crash-loop.
func (s *argoScene) fail() {
	s.t.Helper()
	oneIsReady := func(pods []corev1.Pod) bool { return len(pods) == 1 && isReady(&pods[0]) }
	wantPods := 1
	if s.syncsByHand {
		s.syncByHand()
	}
	if !s.failsAtOnce {
		s.awaitPods(s.namespace, "the pod is Ready", oneIsReady)
	}
	s.starved.Store(s.namespace, true)
	s.awaitPods(s.otherNamespace, "the other environment is Ready", oneIsReady)
	if s.release != nil {
		s.write(s.release)
		s.push()
		wantPods++
	}
	s.awaitPods(s.namespace, "the pods are killed", func(pods []corev1.Pod) bool {
		return len(pods) == wantPods && !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return isReady(&pod) || pod.Status.Phase != corev1.PodRunning })
	})
}

// explain returns the answer about the failing workload. If it has a diff, that is applied to the checkout.
func (s *argoScene) explain() (answer syncedAnswer, hasDiff bool) {
	s.t.Helper()
	if s.branch != "" {
		s.shell("git -C gitops switch -q " + s.branch)
	}
	command := "kubectl noderes explain " + cmp.Or(s.subject, "deploy/web") + " -n " + s.namespace + " --access=api --sample=0"
	for _, file := range s.values {
		command += " --values " + filepath.Join(s.checkout, file)
	}
	isUnread := s.hasHub || s.user != ""
	if *withoutDiffs && !isUnread {
		return s.answerOf(command), false
	}
	command += " --repo " + s.checkout
	if isUnread {
		if warning, err := s.try(s.reader, command+" -o diff 2>&1 >/dev/null"); err != nil || !strings.Contains(warning, "branch is unknown") {
			s.t.Fatalf("got %q and error %v, want a diff with a warning of the branch", warning, err)
		}
	}
	answer = s.answerOf(command)
	hasDiff = s.applyDiff(&answer)
	return answer, hasDiff
}

// applyDiff runs the printed pipe of an answer, and removes it from the steps. It reports whether there is one.
func (s *argoScene) applyDiff(answer *syncedAnswer) bool {
	s.t.Helper()
	isPipe := func(step syncedStep) bool { return strings.Contains(step.Command, "-o diff") }
	steps := append([]syncedStep{{Command: answer.Fix.Command}}, answer.Fix.Steps...)
	i := slices.IndexFunc(steps, isPipe)
	if i < 0 {
		return false
	}
	_, err := s.try(s.reader, steps[i].Command)
	noError(s.t, err)
	s.t.Log(s.shell("git -C gitops diff"))
	answer.Fix.Steps = slices.DeleteFunc(answer.Fix.Steps, isPipe)
	return true
}

func (s *argoScene) answerOf(command string) syncedAnswer {
	s.t.Helper()
	out, err := s.try(s.reader, command+" -o json")
	if out == "" { // verify also exits with an error for a verdict
		s.t.Fatalf("no report: %v", err)
	}
	type answered struct{ Answer syncedAnswer }
	document := mustJSON[struct {
		answered
		Items []answered
	}](s.t, []byte(out))
	answer := document.Answer
	if len(document.Items) > 0 { // explain has a report for each pod
		answer = document.Items[0].Answer
	}
	s.t.Logf("%+v", answer)
	return answer
}

// follow makes the edits that the steps describe unless a diff has made them, pushes them, and then takes the other steps.
func (s *argoScene) follow(answer syncedAnswer, hasDiff bool) {
	s.t.Helper()
	steps := answer.Fix.Steps
	if len(steps) == 0 && !hasDiff {
		steps = []syncedStep{{Command: answer.Fix.Command}}
	}
	for _, step := range steps {
		i := slices.IndexFunc(s.edits, func(e argoEdit) bool { return strings.Contains(step.Manual, s.expand(e.place)) })
		if i >= 0 && !hasDiff {
			s.edit(s.edits[i], step)
		}
	}
	s.push()
	for _, step := range steps {
		switch {
		case step.Command != "":
			s.shell(step.Command)
		case strings.HasPrefix(step.Manual, "Set the targetRevision"):
			s.shell("cd gitops && git tag v1.0.1 && git push -q origin v1.0.1")
			s.edit(argoEdit{file: prodApp, pointer: "/spec/source/targetRevision"}, syncedStep{YAML: "v1.0.1"})
			s.push()
		case strings.HasPrefix(step.Manual, "Terminate"):
			s.patchApplication(`{"status":{"operationState":{"phase":"Terminating"}}}`)
		case strings.HasPrefix(step.Manual, "Sync "):
			s.syncByHand()
		}
	}
}

// edit merges the YAML of a step, or the value that it names, into the checkout.
func (s *argoScene) edit(e argoEdit, step syncedStep) {
	s.t.Helper()
	fragment := step.YAML
	if _, err := fmt.Sscanf(step.Manual, "Write %s into", &fragment); err != nil && fragment == "" {
		s.t.Fatalf("the step has nothing to paste: %s", step.Manual)
	}
	if e.patchOf != "" {
		patch := s.mergeAt(s.decode(strings.Replace(webPatch("{}"), "web", e.patchOf, 1)), strings.Split(inContainer, "/")[1:], s.decode(fragment))
		s.write(map[string]string{filepath.Join(filepath.Dir(e.file), "added.yaml"): s.encode(patch)})
		fragment = "patches: [{path: added.yaml}]"
	}
	s.write(map[string]string{e.file: s.encode(s.mergeAt(s.decode(s.read(e.file)), strings.Split(e.pointer, "/")[1:], s.decode(fragment)))})
}

// mergeAt returns the document with a value merged in below a path. The path can lead into a string that holds YAML.
func (s *argoScene) mergeAt(document any, path []string, value any) any {
	s.t.Helper()
	added, isMapping := value.(map[string]any)
	if len(path) == 0 && !isMapping {
		return value
	}
	switch typed := document.(type) {
	case string:
		return s.encode(s.mergeAt(s.decode(typed), path, value))
	case []any:
		index, err := strconv.Atoi(path[0])
		noError(s.t, err)
		typed[index] = s.mergeAt(typed[index], path[1:], value)
		return typed
	case map[string]any:
		if len(path) > 0 {
			typed[path[0]] = s.mergeAt(typed[path[0]], path[1:], value)
			return typed
		}
		for key, below := range added {
			typed[key] = s.mergeAt(typed[key], nil, below)
		}
		return typed
	}
	return s.mergeAt(map[string]any{}, path, value)
}

func (s *argoScene) decode(text string) (document any) {
	s.t.Helper()
	noError(s.t, yaml.Unmarshal([]byte(text), &document))
	return document
}

func (s *argoScene) encode(document any) string {
	s.t.Helper()
	data, err := json.Marshal(document)
	noError(s.t, err)
	return string(data)
}
