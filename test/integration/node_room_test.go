package main

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// requested are the requests of the node pods of a namespace, from now until it is called.
func (c *cluster) requested(t *testing.T, namespace string) func() []string {
	t.Helper()
	pods, err := c.admin.CoreV1().Pods(namespace).Watch(t.Context(), metav1.ListOptions{LabelSelector: nodePods})
	if err != nil {
		t.Fatal(err)
	}
	return func() (all []string) {
		defer pods.Stop()
		for {
			select {
			case event := <-pods.ResultChan():
				if pod, ok := event.Object.(*corev1.Pod); ok && event.Type == watch.Added {
					r := pod.Spec.Containers[0].Resources.Requests
					cpu := r.Cpu().String()
					if milli := r.Cpu().MilliValue(); milli > 200 && milli <= 900 { // half of what the node has free
						cpu = "spare"
					}
					all = append(all, cpu+" "+r.Memory().String())
				}
			case <-time.After(500 * time.Millisecond):
				return all
			}
		}
	}
}

// TestNodePodWithoutRoom: a node pod that its kubelet refuses for CPU or memory is made again and asks for nothing; at the maximum of pods
// the container that is asked about is read, and the gap says why no more.
func TestNodePodWithoutRoom(t *testing.T) {
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	for image, want := range map[string][]string{"OutOfcpu": {"spare 64Mi", "0 0"}, "OutOfmemory": {"spare 64Mi", "0 0"}, "OutOfpods": {"spare 64Mi"}} {
		asked := live.requested(t, "default")
		bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
		if _, errs, err := live.within(t, 10*time.Second, user, "collect", recording, "-o", bundle, "--access=node", "--sample=0", "--node-pod-image="+image); err != nil {
			t.Fatalf("%v\n%s", err, errs)
		}
		if got := asked(); !slices.Equal(got, want) {
			t.Errorf("%s: asked for %q, want %q", image, got, want)
		}
		live.noLeftover(t)
		gap := missing(t, bundle)["nodes/"+recording+"/root"]
		if full := image == "OutOfpods"; strings.Contains(gap.Detail, "has its maximum number of pods") != full || (gap == snapshot.Gap{}) == full {
			t.Errorf("%s: %+v", image, gap)
		}
	}
}

// TestNodePodLimitRange: defaults of a LimitRange do not give a pod requests that asks for none, and what refuses such a pod is named.
func TestNodePodLimitRange(t *testing.T) {
	cpu := func(n string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(n)}
	}
	user, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	for namespace, c := range map[string]struct {
		item corev1.LimitRangeItem
		want []string
		gap  string
	}{
		"defaults": {corev1.LimitRangeItem{DefaultRequest: cpu("100m"), Default: cpu("300m")}, []string{"spare 64Mi", "0 0"}, ""},
		"maximum":  {corev1.LimitRangeItem{Max: cpu("200m")}, []string{"200m 64Mi", "0 0"}, ""},
		"minimum":  {corev1.LimitRangeItem{Min: cpu("10m")}, []string{"spare 64Mi"}, "a LimitRange of namespace minimum rejects the debug pod"},
	} {
		c.item.Type = corev1.LimitTypeContainer
		live.namespace(t, metav1.ObjectMeta{Name: namespace})
		object := &corev1.LimitRange{Name: "all", Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{c.item}}}
		if _, err := live.admin.CoreV1().LimitRanges(namespace).Create(t.Context(), object, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		asked := live.requested(t, namespace)
		bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
		if _, errs, err := live.within(t, 10*time.Second, user, "collect", recording, "-o", bundle, "--access=node", "--sample=0", "--node-pod-image=OutOfcpu", "--node-pod-namespace="+namespace); err != nil {
			t.Fatalf("%v\n%s", err, errs)
		}
		if got := asked(); !slices.Equal(got, c.want) {
			t.Errorf("%s: asked for %q, want %q", namespace, got, c.want)
		}
		if gap := missing(t, bundle)["nodes/"+recording+"/root"]; !strings.Contains(gap.Detail, c.gap) || (gap == snapshot.Gap{}) != (c.gap == "") {
			t.Errorf("%s: %+v", namespace, gap)
		}
	}
	live.noLeftover(t)
}

// TestVia: on a node at its maximum of pods no pod is made, not even a critical one; the gap names the DaemonSet that mounts the node's
// files, and with that flag they are read in its pod, by who may run commands there and make none.
func TestVia(t *testing.T) {
	const (
		name      = "full"
		namespace = "agents"
	)
	live.shaken(t, name, 99, func(node *corev1.Node) {
		ready(corev1.ConditionTrue)(node)
		node.Status.Allocatable[corev1.ResourcePods] = resource.MustParse("1")
	})
	live.namespace(t, metav1.ObjectMeta{Name: namespace})
	set := map[string]string{"app": "agent"}
	agent := &appsv1.DaemonSet{Name: "agent", Spec: appsv1.DaemonSetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: set},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: set}, Spec: corev1.PodSpec{
			NodeSelector: map[string]string{corev1.LabelHostname: name},
			Volumes:      []corev1.Volume{{Name: "root", HostPath: &corev1.HostPathVolumeSource{Path: "/"}}},
			Containers:   []corev1.Container{{Name: "agent", Image: "agent:1", VolumeMounts: []corev1.VolumeMount{{Name: "root", MountPath: "/host"}}}},
		}},
	}}
	if _, err := live.admin.AppsV1().DaemonSets(namespace).Create(t.Context(), agent, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, 30*time.Second, true, func(ctx context.Context) (bool, error) {
		pods, err := live.admin.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{})
		return err == nil && len(pods.Items) == 1 && pods.Items[0].Status.Phase == corev1.PodRunning, nil
	}); err != nil {
		t.Fatal(err)
	}
	const flag = "--via=ds/" + namespace + "/agent"
	asked := live.requested(t, "")
	for _, c := range []struct {
		name, namespace, role, flag, gap string
		warnings                         int
	}{
		{"usual", "default", "node.yaml", "--node-pod-priority-class=", "has its maximum number of pods (1) and cannot start a debug pod; " + flag + " reads its files", 1},
		{"critical", "default", "node.yaml", "--node-pod-priority-class=system-node-critical", flag, 2},
		{"via", namespace, "exec.yaml", flag, "", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			user := live.nodeUser(t, c.namespace, roleOf(t, c.role))
			bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
			_, errs, err := live.within(t, 20*time.Second, user, "collect", name, "-o", bundle, "--access=node", "--sample=0", c.flag)
			if err != nil || strings.Count(string(errs), "warning: ") != c.warnings {
				t.Fatalf("%v\n%s", err, errs)
			}
			if gap := missing(t, bundle)["nodes/"+name+"/root"]; !strings.Contains(gap.Detail, c.gap) || (gap == snapshot.Gap{}) != (c.gap == "") {
				t.Errorf("%+v", gap)
			}
		})
	}
	if got := asked(); len(got) > 0 {
		t.Errorf("made pods that ask for %q", got)
	}
}
