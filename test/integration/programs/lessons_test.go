package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestOnlyTheTitleFixedEndsACurableLesson(t *testing.T) {
	for title, want := range map[string]bool{"Fixed": true, "No failure in 3 min": false, "Completed": false} {
		var r report
		r.Answer.State = stateFixed
		r.Answer.Title = title
		if endsFixed.isMetBy(r) != want || endsFailing.isMetBy(r) || endsAsLeak.isMetBy(r) {
			t.Errorf("%s is judged wrongly", title)
		}
	}
}

func TestCgroupsAreExpectedUnderTheClassOfTheSpec(t *testing.T) {
	for request, class := range map[string]string{"1": "/./", "50m": "/burstable/"} {
		pod := &corev1.Pod{Spec: incident{memory: "1Mi", cpu: "1", cpuRequest: request}.podSpec(), Status: corev1.PodStatus{QOSClass: corev1.PodQOSGuaranteed}}
		if script, want := expectedCgroups(pod); !strings.Contains(script, class) || want != strings.Repeat("1048576\n100000 100000\n", 2) {
			t.Errorf("a request of %s: %s must print %q", request, script, want)
		}
	}
}

func TestCgroupsAreExpectedToHaveAPodLevelLimit(t *testing.T) {
	pod := &corev1.Pod{Spec: incident{memory: "1Mi", shape: atPodLevel}.podSpec()}
	if _, want := expectedCgroups(pod); want != strings.Repeat("1048576\nmax 100000\n", 2) || len(appOf(&pod.Spec).Resources.Limits) > 0 {
		t.Errorf("%q for %+v", want, pod.Spec)
	}
}

func TestTheScoredRunSavesNoBundle(t *testing.T) {
	dir := t.TempDir()
	plugin := filepath.Join(dir, "plugin")
	const echoArguments = "#!/bin/sh\nprintf '{\"answer\":{\"headline\":\"%s\"}}' \"$*\"\n"
	if err := os.WriteFile(plugin, []byte(echoArguments), 0o700); err != nil {
		t.Fatal(err)
	}
	*bundles = dir
	t.Cleanup(func() { *bundles = "" })
	trial := &trial{lab: &lab{plugin: plugin, dir: dir}, incident: scratch}
	r, err := trial.question(t.Context(), "1", []string{"explain"})
	if want := "explain --timeout=5m -o json -n " + namespace; err != nil || r.Answer.Headline != want {
		t.Errorf("scored %q, %v", r.Answer.Headline, err)
	}
	if saved, err := os.ReadFile(filepath.Join(dir, "scratch.1.txt")); !strings.Contains(string(saved), "--save-bundle") {
		t.Errorf("saved %q, %v", saved, err)
	}
}
