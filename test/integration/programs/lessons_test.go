package main

import (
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
