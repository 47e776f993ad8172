//go:build unix

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	podresource "k8s.io/component-helpers/resource"
)

// TestNodeWithoutRoom: a node that is full by requests for CPU, by those for memory, or by its maximum of pods gives the verdict all the
// same, and no pod on it is touched, whatever the priority of the node pod.
func TestNodeWithoutRoom(t *testing.T) {
	withPods(t)
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		t.Run(string(name), func(t *testing.T) {
			fill(t, "filler", corev1.ResourceList{name: left(t, name)})
			defer unfill(t, "filler")
			untouched := watched(t)
			wantThrottledByDefault(t, "throttled")
			throttled(t, true)
			throttled(t, true, "--node-pod-priority-class=system-node-critical")
			untouched()
		})
	}
	t.Run("pods", func(t *testing.T) {
		free := left(t, corev1.ResourcePods)
		for i := range free.Value() {
			name := fmt.Sprint("filler-", i)
			fill(t, name, nil)
			defer unfill(t, name)
		}
		untouched := watched(t)
		wantThrottledByDefault(t, "throttled")
		const via = "--via=pod/default/filler-0"
		if gaps := throttled(t, false); !strings.Contains(gaps, via) {
			t.Errorf("%s is not among the gaps:\n%s", via, gaps)
		}
		throttled(t, false, "--node-pod-priority-class=system-node-critical")
		throttled(t, true, via)
		untouched()
	})
}

// left is what the node has left of a resource.
func left(t *testing.T, name corev1.ResourceName) resource.Quantity {
	t.Helper()
	n, err := live.client.CoreV1().Nodes().Get(t.Context(), node, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	free := n.Status.Allocatable[name]
	for _, pod := range pods(t) {
		if name == corev1.ResourcePods {
			free.Sub(resource.MustParse("1"))
		}
		free.Sub(podresource.PodRequests(&pod, podresource.PodResourcesOptions{})[name])
	}
	return free
}

// pods are those that the node has and that have not finished.
func pods(t *testing.T) []corev1.Pod {
	t.Helper()
	list, err := live.client.CoreV1().Pods("").List(t.Context(), metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
	})
}

// fill makes a pod with these requests that does nothing, and has the node's files at /host.
func fill(t *testing.T, name string, requests corev1.ResourceList) {
	t.Helper()
	var now int64
	pod := &corev1.Pod{Name: name, Spec: corev1.PodSpec{
		TerminationGracePeriodSeconds: &now,
		Volumes:                       []corev1.Volume{{Name: "root", HostPath: &corev1.HostPathVolumeSource{Path: "/"}}},
		Containers: []corev1.Container{{Name: "app", Command: []string{"sleep", "100000"}, Resources: corev1.ResourceRequirements{Requests: requests},
			VolumeMounts: []corev1.VolumeMount{{Name: "root", MountPath: "/host", ReadOnly: true}}}},
	}}
	if err := makePod(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
	if now, err := live.client.CoreV1().Pods(namespace).Get(t.Context(), name, metav1.GetOptions{}); err != nil || now.Status.Phase != corev1.PodRunning {
		t.Fatalf("%s: %v, %+v", name, err, now.Status)
	}
}

func unfill(t *testing.T, name string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	if err := live.client.CoreV1().Pods(namespace).Delete(ctx, name, *metav1.NewDeleteOptions(0)); err != nil {
		t.Error(err)
	}
}

// watched returns what fails if a pod that the node has now is another by then, was started again or was to go. The pod oom is left out,
// whose memory is too small for it.
func watched(t *testing.T) (untouched func()) {
	t.Helper()
	there := func() map[types.UID]string {
		all := map[types.UID]string{}
		for _, pod := range pods(t) {
			if pod.Name == "oom" {
				continue
			}
			text := pod.Name
			for _, c := range pod.Status.ContainerStatuses {
				text += fmt.Sprintf(" %s %d %v", c.ContainerID, c.RestartCount, c.Ready)
			}
			all[pod.UID] = text
		}
		return all
	}
	before := there()
	return func() {
		t.Helper()
		if after := there(); !maps.Equal(before, after) {
			t.Errorf("before %v, after %v", before, after)
		}
		events, err := live.client.CoreV1().Events("").List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events.Items {
			if _, ok := before[e.InvolvedObject.UID]; ok && slices.Contains([]string{"Preempting", "Killing", "Evicted"}, e.Reason) {
				t.Errorf("pod %s: %s: %s", e.InvolvedObject.Name, e.Reason, e.Message)
			}
		}
	}
}

// throttled explains the pod of that name, and returns the gaps of the report. Whole says whether the node's own files were to be read.
func throttled(t *testing.T, whole bool, flags ...string) (gaps string) {
	t.Helper()
	r := reportOf(t, noderes(t, live.kubeconfig, append([]string{"explain", "pod", "throttled", "-o", "json", longSample}, flags...)...))
	noNodePod(t)
	if !slices.ContainsFunc(r.Findings, func(f struct{ Code, Confidence, Summary string }) bool {
		return f.Code == "cpu-quota-throttled" && f.Confidence == "proven"
	}) {
		t.Errorf("%v: %+v", flags, r)
	}
	for _, gap := range r.Gaps {
		gaps += gap.Wanted + ": " + gap.Reason + "\n"
	}
	if strings.Contains(gaps, "/sys/fs/cgroup") == whole {
		t.Errorf("%v: the node's files were read: %v\n%s", flags, !whole, gaps)
	}
	return gaps
}
