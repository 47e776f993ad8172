package termination_test

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// sidecarFamily are pods of Jobs whose work is over while another container runs.
func sidecarFamily() bundletest.Family {
	beside := func(name string, policy corev1.RestartPolicy, ago time.Duration) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			bundletest.OnlyAPI(b)
			now := b.Open().Manifest().CapturedAt
			pod := b.Pod()
			pod.Spec.RestartPolicy = policy
			pod.Spec.Containers = []corev1.Container{{Name: "work", Image: "example.com/work:1"}, {Name: name, Image: "example.com/" + name + ":1"}}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{
				{Name: "work", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed", FinishedAt: metav1.NewTime(now.Add(-ago))}}},
				{Name: name, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now.Add(-2 * time.Hour))}}},
			}
		}
	}
	return bundletest.Family{Name: "jobs held by a sidecar", Codes: []report.Code{report.JobHeldBySidecar}, Cases: []bundletest.RuleCase{
		{Name: "a proxy runs on", On: bundletest.ThrottledPod, Edit: beside("istio-proxy", corev1.RestartPolicyNever, time.Hour), Want: []string{"job-held-by-sidecar@istio-proxy likely"},
			Has: details{Values: []string{"sidecar.istio.io/inject"}}, Wording: bundletest.InFigures},
		{Name: "a proxy that has just been told to end", On: bundletest.ThrottledPod, Edit: beside("istio-proxy", corev1.RestartPolicyNever, time.Minute)},
		{Name: "another container that works", On: bundletest.ThrottledPod, Edit: beside("second", corev1.RestartPolicyNever, time.Hour)},
	}}
}

func TestLastSeen(t *testing.T) {
	for _, m := range [][3]string{
		{"BackOff", "Back-off restarting failed container app in pod web_shop(5b)", "crashed repeatedly"},
		{"Unhealthy", "Liveness probe failed: HTTP probe failed with statuscode: 500", "liveness probe failed"},
		{"Killing", "Stopping container app", ""}, // a removal, and no problem of the pod
		{"Started", "Started container app", ""},
	} {
		b := bundletest.OOMPod(t)
		b.Events = []corev1.Event{}
		b.Event(m[0], "app", m[1], b.Pod().CreationTimestamp.Add(time.Minute))
		found := termination.DeletedPodFindings(facts.NewPodWithoutCgroups(facts.NewNode(b.Open(), "", time.Time{}), b.Pod()))
		if (len(found) > 0) != (m[2] != "") || (len(found) > 0 && (found[0].State != "gone" || !strings.Contains(found[0].Headline, m[2]))) {
			t.Errorf("%s: %+v", m[1], found)
		}
	}
}
