//go:build unix

// Package e2e asks the plugin about a node that has a real kubelet.
package e2e

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

const (
	node      = "worker-1"
	namespace = "default"
)

var nodeKind = flag.String("node", plane.Node, "the programs of the node: "+plane.Node+", built from source, or "+machine.Prebuilt)

// A cluster is a control plane on this host and one emulated node.
type cluster struct {
	plane      *plane.Plane
	control    machine.Control
	kubeconfig string
	client     kubernetes.Interface
	// podsMade is set on the shared cluster only.
	podsMade func() error
	// release ends the plane's handling of interrupts.
	release func()
}

// live is the one cluster that runs. A test that needs another replaces it.
var live cluster

// plugin is the path of the binary under test.
var plugin string

func TestMain(m *testing.M) {
	flag.Parse()
	status, err := withPlugin(m.Run)
	switch {
	case errors.Is(err, plane.ErrNotBuilt), errors.Is(err, machine.ErrNotBuilt):
		prerequisite.Exit("%v (make e2e-build)", err)
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		status = 1
	}
	os.Exit(status)
}

func withPlugin(run func() int) (int, error) {
	if _, err := programsOf(machine.Variant{}); err != nil {
		return 0, err
	}
	if _, err := machine.Find(); err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "noderes-e2e-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if plugin, err = plane.BuildPlugin(context.Background(), filepath.Join("..", "..", ".."), dir); err != nil {
		return 0, err
	}
	defer shutDown()
	return run(), nil
}

func programsOf(v machine.Variant) (plane.Programs, error) {
	if v.Release != "" {
		return v.Release.Programs()
	}
	return machine.Programs(filepath.Join("..", "binaries"), *nodeKind)
}

func shutDown() {
	if live.plane != nil {
		live.release()
		live.plane.Stop()
	}
	live = cluster{}
}

// withSharedNode boots the node with two sockets and devices, unless it runs.
func withSharedNode(t *testing.T) {
	t.Helper()
	if live.podsMade != nil {
		logsOnFailure(t)
		return
	}
	devicePlugin, err := buildDevicePlugin(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	boot(t, machine.Spec{
		Shape: slices.Concat(machine.TwoSockets, testDevices),
		Files: map[string][]byte{"kubelet.yaml": testdata(t, "kubelet.yaml", "two-sockets.yaml"), "device-plugin": devicePlugin},
	})
	live.podsMade = sync.OnceValue(func() error { return makePods(context.Background(), "pods.yaml", "throttled.yaml") })
}

// testdata returns the concatenation of files.
func testdata(t *testing.T, names ...string) (all []byte) {
	t.Helper()
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
	}
	return all
}

func logsOnFailure(t *testing.T) {
	p := live.plane
	t.Cleanup(func() {
		if t.Failed() && p != nil {
			t.Log(p.Logs())
		}
	})
}

// boot replaces the live cluster, and returns when its node can run pods.
func boot(t *testing.T, spec machine.Spec) {
	t.Helper()
	shutDown()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	begin := time.Now()
	spec.Name, spec.Busybox = node, nodepod.DefaultImage
	err := live.start(ctx, spec)
	logsOnFailure(t)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the node is ready after %d s", int(time.Since(begin).Seconds()))
}

func (c *cluster) start(ctx context.Context, spec machine.Spec) error {
	programs, err := programsOf(spec.Variant)
	if err != nil {
		return err
	}
	system, err := machine.Find()
	if err != nil {
		return err
	}
	if c.plane, err = plane.Start(ctx, programs); err != nil {
		return err
	}
	c.release, c.control = c.plane.StopWhenCut(), machine.ControlOf(c.plane, node)
	if c.kubeconfig, err = c.plane.Kubeconfig("admin", "system:masters"); err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", c.kubeconfig)
	if err != nil {
		return err
	}
	if c.client, err = kubernetes.NewForConfig(config); err != nil {
		return err
	}
	computer, err := machine.Start(ctx, c.plane, system, programs, spec)
	if err != nil {
		return err
	}
	return until(ctx, func(ctx context.Context) (bool, error) {
		_, err := c.client.CoreV1().ServiceAccounts(namespace).Get(ctx, "default", metav1.GetOptions{})
		return err == nil && c.nodeReady(ctx), computer.Running()
	})
}

func (c *cluster) nodeReady(ctx context.Context) bool {
	n, err := c.client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
	return err == nil && slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// until asks once a second until ctx ends.
func until(ctx context.Context, is func(context.Context) (bool, error)) error {
	return wait.PollUntilContextCancel(ctx, time.Second, true, is)
}

// withPods makes the pods of the shared node for the first test that needs them. They stay.
func withPods(t *testing.T) {
	t.Helper()
	withSharedNode(t)
	if err := live.podsMade(); err != nil {
		t.Fatal(err)
	}
}

// makePods makes the pods of files in testdata, one after the other: a node that starts many at once takes longer for all.
func makePods(ctx context.Context, files ...string) error {
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join("testdata", file))
		if err != nil {
			return err
		}
		for document := range bytes.SplitSeq(data, []byte("\n---\n")) {
			var pod corev1.Pod
			if err := yaml.UnmarshalStrict(document, &pod); err != nil {
				return err
			}
			if err := makePod(ctx, &pod); err != nil {
				return err
			}
		}
	}
	return nil
}

// makePod makes a pod and waits until it is where it ends up.
func makePod(ctx context.Context, pod *corev1.Pod) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			containers[i].Image = nodepod.DefaultImage
		}
	}
	pod.Spec.NodeName = node
	pods := live.client.CoreV1().Pods(namespace)
	if _, err := pods.Create(ctx, pod, metav1.CreateOptions{}); err != nil {
		return err
	}
	if err := until(ctx, func(ctx context.Context) (bool, error) {
		now, err := pods.Get(ctx, pod.Name, metav1.GetOptions{})
		return err == nil && settled(now), nil
	}); err != nil {
		return fmt.Errorf("pod %s: %w", pod.Name, err)
	}
	return nil
}

func cadvisorMetrics(ctx context.Context) (string, error) {
	data, err := live.client.CoreV1().RESTClient().Get().AbsPath("/api/v1/nodes/" + node + "/proxy/metrics/cadvisor").DoRaw(ctx)
	return string(data), err
}

func podOf(t *testing.T, name string) *corev1.Pod {
	t.Helper()
	pod, err := live.client.CoreV1().Pods(namespace).Get(t.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return pod
}

// settled says whether a pod is where it ends up: running, refused, killed again and again, or running after a kill.
func settled(pod *corev1.Pod) bool {
	if pod.Status.Phase == corev1.PodFailed {
		return true
	}
	for _, c := range pod.Status.ContainerStatuses {
		killed := c.LastTerminationState.Terminated
		if killed == nil {
			killed = c.State.Terminated
		}
		if strings.HasPrefix(pod.Name, "oom") && killed == nil || pod.Name != "oom" && c.State.Running == nil {
			return false
		}
	}
	return len(pod.Status.ContainerStatuses) == len(pod.Spec.Containers)
}

// noderes runs the plugin; an emulated node takes minutes for what a real one does in seconds.
func noderes(t *testing.T, kubeconfig string, args ...string) []byte {
	t.Helper()
	begin := time.Now()
	if kubeconfig != "" {
		args = append(args, "--timeout=5m")
	}
	out, errs, err := plane.Noderes(t.Context(), plugin, t.TempDir(), kubeconfig, args...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, errs)
	}
	t.Logf("%s: %d s %s", strings.Join(args, " "), int(time.Since(begin).Seconds()), errs)
	return out
}
