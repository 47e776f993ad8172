package questions

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A pod that waits is told of in the words of who keeps it waiting.
func TestPodThatWaits(t *testing.T) {
	waiting := func(reason, message string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			status := &b.Pod().Status.ContainerStatuses[0]
			*status = corev1.ContainerStatus{Name: status.Name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}}
		}
	}
	unscheduled := func(reason, message string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Pod().Spec.NodeName = ""
			b.Pod().Status.ContainerStatuses = nil
			b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: reason, Message: message}}
		}
	}
	event := func(reason, container, message string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Event(reason, container, message, b.Pod().CreationTimestamp.Add(time.Minute))
		}
	}
	for _, c := range []struct {
		name                  string
		edit                  func(*bundletest.Bundle)
		code                  report.Code
		state, headline, says string
	}{
		{"no room", unscheduled("Unschedulable", "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod."), report.PodUnschedulable,
			"not scheduled", "all 3 nodes have insufficient cpu", "3 Insufficient cpu"},
		{"a gate", bundletest.InOrder(unscheduled("SchedulingGated", "Scheduling is blocked due to non-empty scheduling gates"), func(b *bundletest.Bundle) {
			b.Pod().Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "example.com/quota"}}
		}), report.EvidenceMissing, "not scheduled", "scheduling gate example.com/quota is not removed", ""},
		{"nobody looked", func(b *bundletest.Bundle) { unscheduled("", "")(b); b.Pod().Status.Conditions = nil }, report.PodUnschedulable, "not scheduled", "no scheduler has looked at it", ""},
		{"no ConfigMap", waiting("CreateContainerConfigError", `configmap "web" not found`), report.ContainerNotCreated, "not started", "there is no ConfigMap web", `configmap "web" not found`},
		{"no image", waiting("ImagePullBackOff", `Back-off pulling image "example.com/web:1": ErrImagePull: rpc error: code = NotFound desc = example.com/web:1: not found`), report.ImageNotPulled,
			"not started", "the registry does not have the image", "example.com/web:1: not found"},
		{"no image, and an older kubelet", bundletest.InOrder(waiting("ImagePullBackOff", `Back-off pulling image "example.com/web:1"`),
			event("Failed", "app", `Failed to pull image "example.com/web:1": rpc error: code = Unknown desc = 401 Unauthorized, with more words than fit`)), report.ImageNotPulled,
			"not started", "the registry denies access to the image", "401 Unauthorized"},
		{"no volume", bundletest.InOrder(waiting("ContainerCreating", ""), event("FailedMount", "", `MountVolume.SetUp failed for volume "tls" : secret "tls" not found`)), report.VolumeNotMounted,
			"not started", "there is no Secret tls", `secret "tls" not found`},
		{"others of its DaemonSet failed", bundletest.InOrder(waiting("ContainerCreating", ""), func(b *bundletest.Bundle) {
			yes := true
			b.Pod().OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: "agent", Controller: &yes}}
			b.Event("FailedDaemonPod", "", "Found failed daemon pod shop/agent-1 on node "+b.Pod().Spec.NodeName+", will try to kill it", b.Pod().CreationTimestamp.Add(-time.Second))
			b.Events[0].InvolvedObject = corev1.ObjectReference{Kind: "DaemonSet", Namespace: b.Pod().Namespace, Name: "agent"}
		}), report.EvidenceMissing, "not started", "the pod before it failed on this node, and was deleted", ""},
		{"only begins", waiting("ContainerCreating", ""), report.EvidenceMissing, "not known", "CPU throttling and memory usage were not checked", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundletest.OOMPod(t)
			bundletest.OnlyAPI(b)
			b.Events = nil
			b.Pod().Status.Phase = corev1.PodPending
			c.edit(b)
			r := explainBundle(t, b)
			a := r.Answer
			if a == nil || a.Code != c.code || a.State != c.state || a.Headline != c.headline {
				t.Fatalf("%+v", a)
			}
			if !slices.ContainsFunc(a.Figures, func(f report.Figure) bool { return strings.Contains(f.Text, c.says) }) && c.says != "" {
				t.Errorf("%+v", a.Figures)
			}
		})
	}
}

// What is grave is told, not what another container waits for.
func TestWaitingStandsBehindKills(t *testing.T) {
	b := bundletest.OOMPod(t)
	pod := b.Pod()
	pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "side"})
	pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{Name: "side",
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}})
	if a := explainBundle(t, b).Answer; a.Code == report.EvidenceMissing {
		t.Errorf("%+v", a)
	}
	side, err := diagnose.Pod(b.Open(), pod.Namespace, pod.Name, diagnose.Options{Container: "side"})
	if err != nil {
		t.Fatal(err)
	}
	if a := side.Answer; a.State == "not started" && !strings.Contains(a.Subject, "side") {
		t.Errorf("%+v", a)
	}
}

// Pods that wait for different things are no one verdict, and stand before those that run.
func TestWaitingPodsInLists(t *testing.T) {
	of := func(name, state string, reason report.Reason) report.Report {
		f := report.NewFinding(report.EvidenceMissing, report.Proven, report.Subject{}, "")
		f.State = state
		f.Reason = reason
		return report.Report{Metadata: report.Metadata{Name: name}, Findings: []report.Finding{f}}
	}
	healthy := of("runs", "healthy", "")
	healthy.Findings[0].Code = "memory-healthy"
	var names []string
	for _, v := range diagnose.Verdicts([]report.Report{healthy, of("a", "not started", "ImagePullBackOff"), of("b", "not scheduled", "Unschedulable"), of("c", "not started", "ImagePullBackOff")}) {
		for _, metadata := range v.Pods {
			names = append(names, metadata.Name)
		}
		names = append(names, "|")
	}
	if got := strings.Join(names, " "); got != "a c | b | runs |" {
		t.Error(got)
	}
}
