package fixtest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// probed has a probe that stops its container after 50 to 60 s, and a grace period of 30 s.
func probed(code int, untilSIGTERM time.Duration) exitedPod {
	pod := exitedPod{container: "livenessProbe: {httpGet: {port: 80}, initialDelaySeconds: 30},", reason: "Error", code: code, ran: untilSIGTERM, since: time.Minute}
	switch code {
	case 0:
		pod.reason = "Completed"
	case 137:
		pod.ran += 30 * time.Second
	}
	return pod
}

func blamesProbe(answer *report.Answer) bool {
	return answer.Reason == "LivenessProbeFailed" || answer.Reason == "ProbeFailed"
}

func TestProbeKillIsDecidedAlikeForEveryExitCode(t *testing.T) {
	counted := eventOfApp("Killing", "Container app failed liveness probe, will be restarted", 30*time.Minute, time.Second)
	started := eventOfApp("Started", "Started container app", 30*time.Minute, time.Minute)
	for name, c := range map[string]struct {
		ran    time.Duration
		events []string
		probe  bool
	}{
		"as long as the probe allows":     {55 * time.Second, nil, true},
		"too short":                       {10 * time.Second, nil, false},
		"much longer":                     {10 * time.Minute, nil, false},
		"within a counted event":          {10 * time.Minute, []string{counted}, true},
		"the events show no failed probe": {55 * time.Second, []string{started}, false},
	} {
		for _, code := range []int{0, 1, 2, 137, 143} {
			for _, stopped := range []bool{false, true} {
				pod := probed(code, c.ran)
				pod.stopped = stopped
				got := pod.answer(t, newKubelet, c.events...)
				if want := c.probe || code == 143; blamesProbe(got) != want || (want && got.Confidence == report.Proven) {
					t.Errorf("%s, exit code %d, stopped %t: got %s/%s, %s", name, code, stopped, got.Code, got.Reason, got.Confidence)
				}
			}
		}
	}
}

func TestProbeDoesNotOverrideTheReasonOfAnExit(t *testing.T) {
	for _, reason := range []string{"OOMKilled", "ContainerStatusUnknown", "RestartingAllContainers"} {
		pod := probed(137, 55*time.Second)
		pod.reason = reason
		got := pod.answer(t, newKubelet)
		if blamesProbe(got) || got.Code == report.SIGKILLUnexplained || (got.Code == report.ContainerMemoryLimitOOM) != (reason == "OOMKilled") {
			t.Errorf("%s: got %s/%s", reason, got.Code, got.Reason)
		}
	}
}

func TestProbeTimeoutNamesASmallCPULimit(t *testing.T) {
	for result, named := range map[string]bool{`timeout: failed to connect service ":80" within 1s`: true, "HTTP probe failed with statuscode: 500": false} {
		for _, code := range []int{137, 143} {
			pod := strings.ReplaceAll(probed(code, 55*time.Second).String(), "limits: {", "limits: {cpu: 20m, ")
			s := snapshotOf(t, pod, eventOfApp("Unhealthy", "Liveness probe failed: "+result, time.Hour, 5*time.Minute))
			if got := factsOf(explainPod(t, s, "web").Answer); strings.Contains(got, "20m") != named {
				t.Errorf("%s, exit code %d: got %s", result, code, got)
			}
		}
	}
}

func TestUnreadyOrTerminatingIsAlwaysShown(t *testing.T) {
	for _, pod := range []exitedPod{{reason: "Completed", restarts: 1}, oomKilled(time.Hour, time.Second, false)} {
		pod.unready = true
		wantText(t, servingState(pod.answer(t, newKubelet)), []string{"not ready"}, nil)
		pod.metadata = "deletionTimestamp: " + ago(-time.Second) + ","
		wantText(t, servingState(pod.answer(t, newKubelet)), []string{"terminating"}, nil)
	}
}

func servingState(answer *report.Answer) string {
	return strings.ToLower(answer.Title + " " + answer.Status)
}

func TestProbeKillIsNotRepeatedAsAFailingProbe(t *testing.T) {
	killing := eventOfApp("Killing", "Container app failed liveness probe, will be restarted", 30*time.Minute, time.Minute)
	unhealthy := eventOfApp("Unhealthy", "Liveness probe failed: HTTP probe failed with statuscode: 500", 30*time.Minute, time.Second)
	for _, code := range []int{2, 137} {
		r := explainPod(t, snapshotOf(t, probed(code, 55*time.Second).String(), nodeWith(newKubelet), killing, unhealthy), "web")
		i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.ProbeFailing })
		if !blamesProbe(r.Answer) || i < 0 || !r.Findings[i].Repeats {
			t.Errorf("exit code %d: got %+v", code, r.Findings)
		}
	}
}
