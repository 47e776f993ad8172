package diagnose

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// The recording is a JVM that its liveness probe restarted after a minute, throttled at 150m, before it had opened port 8080.
func TestSlowStartGetsTime(t *testing.T) {
	says := func(from, to string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			for i := range b.Events {
				b.Events[i].Message = strings.ReplaceAll(b.Events[i].Message, from, to)
			}
		}
	}
	const refused = "dial tcp 10.88.0.15:8080: connect: connection refused"
	for name, tc := range map[string]struct {
		edit func(*bundletest.Bundle)
		want string
	}{
		"as recorded": {func(*bundletest.Bundle) {}, `"startupProbe":{"tcpSocket":{"port":8080},"failureThreshold":60}`},
		"in back-off": {func(b *bundletest.Bundle) {
			b.Status("app").State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
			b.Status("app").ContainerID = b.LastExit("app").ContainerID
		}, `"startupProbe":{"tcpSocket":{"port":8080},"failureThreshold":60}`},
		"a startup probe that is too short": {bundletest.InOrder(says("liveness", "startup"), says("Liveness", "Startup"), func(b *bundletest.Bundle) {
			b.Container("app").StartupProbe = &corev1.Probe{ProbeHandler: b.Container("app").LivenessProbe.ProbeHandler, PeriodSeconds: 5, FailureThreshold: 12}
		}), `"startupProbe":{"periodSeconds":5,"failureThreshold":120}`},
		"a command as the probe": {bundletest.InOrder(says(refused, "not started"), func(b *bundletest.Bundle) {
			b.Container("app").LivenessProbe.ProbeHandler = corev1.ProbeHandler{Exec: &corev1.ExecAction{}}
		}), `"livenessProbe":{"initialDelaySeconds":300}`},
		"a probe of the loopback address": {says("10.88.0.15", "127.0.0.1"), `"livenessProbe":{"initialDelaySeconds":300}`},
		"a wrong path":                    {says(refused, "HTTP probe failed with statuscode: 404"), " logs "},
		"an idle program":                 {idleStart, " logs "},
		"a timeout":                       {says(refused, "context deadline exceeded"), `"limits":{"cpu":"1"}`},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundletest.Recorded("pods/slow-start-liveness/bundle-a", "shop", "account-6f87db5cdf-qdfll")(t)
			tc.edit(b)
			r, err := explainPod(b.Open(), b.Pod(), Options{})
			if err != nil {
				t.Fatal(err)
			}
			got := r.Answer.Fix.Command + r.Answer.Fix.Summary
			for _, e := range r.Answer.Fix.Edits {
				got += string(e.Patch)
			}
			if want := strings.NewReplacer(`"`, "", " ", ""); !strings.Contains(want.Replace(got), want.Replace(tc.want)) {
				t.Errorf("%s lacks %s", got, tc.want)
			}
		})
	}
}

func idleStart(b *bundletest.Bundle) {
	for _, who := range []string{"app", bundletest.PodGroup} {
		b.CPU(who, bundletest.Counts(40, 0, 0, 300_000), bundletest.CPUCounts{})
		b.Drop(who, "cpu.pressure", "cpu.stat.local")
	}
}
