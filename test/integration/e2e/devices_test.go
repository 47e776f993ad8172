//go:build unix

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const (
	nic = "example.com/nic"
	gpu = "example.com/gpu"
)

var record = flag.String("record", "", "a directory for the bundles and the kubelet's verdicts of TestDevices")

// testDevices are two PCI devices on each NUMA node.
var testDevices = machine.Shape{
	"-device", "pxb,id=numa0,bus=pci.0,bus_nr=16,numa_node=0", "-device", "pci-testdev,bus=numa0,addr=1", "-device", "pci-testdev,bus=numa0,addr=2",
	"-device", "pxb,id=numa1,bus=pci.0,bus_nr=32,numa_node=1", "-device", "pci-testdev,bus=numa1,addr=1", "-device", "pci-testdev,bus=numa1,addr=2",
}

func buildDevicePlugin(ctx context.Context, dir string) ([]byte, error) {
	file := filepath.Join(dir, "device-plugin")
	cmd := exec.CommandContext(ctx, "go", "build", "-o", file, "./deviceplugin")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=amd64")
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w\n%s", err, out)
	}
	return os.ReadFile(file)
}

// TestDevices needs an empty node, so it is the first test. NUMA node 0 has one core for pods, and NUMA node 1 has two.
func TestDevices(t *testing.T) {
	withSharedNode(t)
	dir := *record
	if dir == "" {
		dir = t.TempDir()
	}
	startDevicePlugin(t)
	create(t, devicePod("neighbor", container("app", "2", 0, 0)))
	create(t, devicePod("aligned", container("app", "2", 1, 0)))
	create(t, devicePod("misfit", container("app", "2", 2, 0)))

	bundle := filepath.Join(dir, "one-held.tar.gz")
	text := noderes(t, live.kubeconfig, "explain", "pod", "misfit", "--save-bundle", bundle)
	noNodePod(t)
	t.Logf("%s", text)
	if again := noderes(t, "", "explain", "pod", "misfit", "--from", bundle); !bytes.Equal(text, again) {
		t.Errorf("from the bundle:\n%s", again)
	}
	noAllocationResponse(t, bundle)
	wantFinding(t, bundle, "misfit", "topology-affinity-refused", nic)
	wantFinding(t, bundle, "aligned", "numa-aligned", "NUMA node 1. So is its device")

	seeded := rand.New(rand.NewPCG(35, 1))
	verdicts := compareWithKubelet(t, bundle, seeded, 0)

	// The first fix changes the policy of the kubelet, and so comes last. Its alternative requests fewer NICs.
	fix := noderes(t, "", "explain", "pod", "misfit", "--from", bundle, "-o", "jsonpath={.findings[*].remedies[?(@.alternative==true)].command}")
	if len(bytes.TrimSpace(fix)) == 0 {
		t.Fatal("no alternative has a command")
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", string(fix))
	cmd.Env = append(os.Environ(), "KUBECONFIG="+live.kubeconfig)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", fix, err, out)
	}
	if reason := admission(t, "misfit-2"); reason != "" {
		t.Errorf("the fix is rejected with %s: %s", reason, fix)
	}
	remove(t, "misfit-2")

	// Now both NUMA nodes have both NICs free, and the checkpoint locates one GPU.
	remove(t, "aligned")
	create(t, devicePod("holder", container("app", "100m", 0, 1)))
	bundle = filepath.Join(dir, "gpu-held.tar.gz")
	noderes(t, live.kubeconfig, "collect", "node/"+node, "-o", bundle)
	verdicts = append(verdicts, compareWithKubelet(t, bundle, seeded, len(verdicts))...)

	data, err := json.Marshal(verdicts)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "verdicts.json"), append(bytes.ReplaceAll(data, []byte(`,{"bundle"`), []byte(",\n{\"bundle\"")), '\n'), 0o644)
	}
	if err != nil {
		t.Error(err)
	}
	remove(t, "holder")
	followFirstFixOfMisfit(t)
}

// followFirstFixOfMisfit stages the rejection again, and changes the kubelet as the screen says.
func followFirstFixOfMisfit(t *testing.T) {
	t.Helper()
	// The next test then boots a node with the original settings.
	live.podsMade = nil
	create(t, devicePod("aligned", container("app", "2", 1, 0)))
	misfit := devicePod("misfit", container("app", "2", 2, 0))
	misfit.Labels = map[string]string{"app": misfit.Name}
	remove(t, misfit.Name)
	create(t, misfit)
	config, err := yaml.YAMLToJSON(testdata(t, "kubelet.yaml", "two-sockets.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	lab := newNUMALab(t, config)
	lab.defaultFlags = true
	lab.bare = misfit
	lab.startAgent(t)
	lab.follow(t, lab.firstFix(t, "pod/misfit", noderesreport.TopologyAffinityRefused))
	if reason := admission(t, misfit.Name); reason != "" {
		t.Errorf("after the first fix, the pod is rejected with %s", reason)
	}
}

// A verdict is the kubelet's on a pod, in the state of a bundle. Reason is "" if it was admitted.
type verdict struct {
	Bundle string      `json:"bundle"`
	Reason string      `json:"reason"`
	Pod    *corev1.Pod `json:"pod"`
}

// compareWithKubelet asks whatif about ten pods, then creates and deletes each.
func compareWithKubelet(t *testing.T, bundle string, r *rand.Rand, first int) (out []verdict) {
	for i := range 10 {
		pod := seededPod(fmt.Sprint("seeded-", first+i), r)
		data, err := json.Marshal(pod)
		file := filepath.Join(t.TempDir(), "pod.json")
		if err == nil {
			err = os.WriteFile(file, data, 0o644)
		}
		var predicted struct {
			WhatIf []struct {
				Admitted *bool
				Reason   string
			}
		}
		if err == nil {
			// whatif's exit status is not an error of the run.
			text, _, _ := plane.Noderes(t.Context(), plugin, t.TempDir(), "", "whatif", "-f", file, "--node", node, "--from", bundle, "-o", "json")
			err = json.Unmarshal(text, &predicted)
		}
		if err != nil {
			t.Fatal(err)
		}
		// A volume that never appears keeps an admitted pod from starting, which would only take time.
		sent := pod.DeepCopy()
		sent.Spec.Volumes = []corev1.Volume{{Name: "absent", HostPath: &corev1.HostPathVolumeSource{Path: "/absent", Type: new(corev1.HostPathFile)}}}
		sent.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "absent", MountPath: "/absent"}}
		if _, err := live.client.CoreV1().Pods(namespace).Create(t.Context(), sent, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		reason := admission(t, pod.Name)
		remove(t, pod.Name)
		switch p := predicted.WhatIf[0]; {
		case p.Admitted == nil && !bytes.Contains(data, []byte(gpu)):
			t.Errorf("no verdict, although every device can be located: %s", data)
		case p.Admitted == nil:
			t.Logf("%s: no verdict; the kubelet: %q", pod.Name, reason)
		case *p.Admitted != (reason == "") || (p.Reason != reason && !bytes.Contains(data, []byte(gpu))): // its position can decide which check rejects first
			t.Errorf("predicted %v %q, the kubelet: %q: %s", *p.Admitted, p.Reason, reason, data)
		default:
			t.Logf("%s: as predicted: %q", pod.Name, reason)
		}
		out = append(out, verdict{filepath.Base(bundle), reason, pod})
	}
	return out
}

func seededPod(name string, r *rand.Rand) *corev1.Pod {
	random := func(name string) corev1.Container {
		return container(name, []string{"100m", "100m", "2"}[r.IntN(3)], []int64{1, 1, 2, 2, 3}[r.IntN(5)], []int64{0, 0, 0, 1}[r.IntN(4)])
	}
	pod := devicePod(name, random("app"))
	switch r.IntN(4) {
	case 0:
		pod.Spec.Containers = append(pod.Spec.Containers, random("second"))
	case 1:
		pod.Spec.InitContainers = []corev1.Container{random("init")}
	}
	return pod
}

func container(name, cpu string, nics, gpus int64) corev1.Container {
	limits := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse("32Mi")}
	for name, count := range map[corev1.ResourceName]int64{nic: nics, gpu: gpus} {
		if count > 0 {
			limits[name] = *resource.NewQuantity(count, resource.DecimalSI)
		}
	}
	return corev1.Container{Name: name, Image: nodepod.DefaultImage, Resources: corev1.ResourceRequirements{Limits: limits}}
}

func devicePod(name string, containers ...corev1.Container) *corev1.Pod {
	return &corev1.Pod{
		APIVersion: "v1", Kind: "Pod", Name: name, Namespace: namespace,
		Spec: corev1.PodSpec{NodeName: node, Containers: containers, TerminationGracePeriodSeconds: new(int64(1)), AutomountServiceAccountToken: new(false)},
	}
}

func startDevicePlugin(t *testing.T) {
	pod := devicePod("device-plugin", corev1.Container{Name: "plugin", Command: []string{"sh", "-c", "chmod +x /node/device-plugin && exec /node/device-plugin"}})
	for _, dir := range []string{"/node/device-plugin", "/var/lib/kubelet/device-plugins"} {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: filepath.Base(dir), HostPath: &corev1.HostPathVolumeSource{Path: dir}})
		pod.Spec.Containers[0].VolumeMounts = append(pod.Spec.Containers[0].VolumeMounts, corev1.VolumeMount{Name: filepath.Base(dir), MountPath: dir})
	}
	create(t, pod)
	var offered corev1.ResourceList
	if err := within(func(ctx context.Context) (bool, error) {
		n, err := live.client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
		if err == nil {
			offered = n.Status.Allocatable
		}
		return offered.Name(nic, resource.DecimalSI).Value() == 4 && offered.Name(gpu, resource.DecimalSI).Value() == 2, nil
	}); err != nil {
		log, _ := live.client.CoreV1().Pods(namespace).GetLogs(pod.Name, &corev1.PodLogOptions{}).DoRaw(t.Context())
		t.Fatalf("the node offers %v: %v\n%s", offered, err, log)
	}
}

// within also works in a test's cleanup, when its context has ended.
func within(is func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	return until(ctx, is)
}

// create makes a pod for the rest of the test.
func create(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	t.Cleanup(func() { remove(t, pod.Name) })
	if err := makePod(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
}

// remove waits until the kubelet has released the pod.
func remove(t *testing.T, name string) {
	t.Helper()
	if err := within(func(ctx context.Context) (bool, error) {
		return apierrors.IsNotFound(live.client.CoreV1().Pods(namespace).Delete(ctx, name, metav1.DeleteOptions{})), nil
	}); err != nil {
		t.Fatalf("deleting pod %s: %v", name, err)
	}
}

// admission waits for the kubelet's reason to reject a pod, "" if it admits it.
func admission(t *testing.T, name string) (reason string) {
	t.Helper()
	if err := within(func(ctx context.Context) (bool, error) {
		pod, err := live.client.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return false, nil
		}
		reason = pod.Status.Reason
		return pod.Status.StartTime != nil, nil
	}); err != nil {
		t.Fatalf("pod %s: %v", name, err)
	}
	return reason
}

func wantFinding(t *testing.T, bundle, pod, code, says string) {
	t.Helper()
	r := reportOf(t, noderes(t, "", "explain", "pod", pod, "--from", bundle, "-o", "json"))
	if !slices.ContainsFunc(r.Findings, func(f struct{ Code, Confidence, Summary string }) bool {
		return f.Code == code && f.Confidence == "proven" && strings.Contains(f.Summary, says)
	}) {
		t.Errorf("pod %s: want %s, proven, %q: %+v", pod, code, says, r)
	}
}

func noAllocationResponse(t *testing.T, bundle string) {
	t.Helper()
	s, err := snapshot.Open(bundle)
	if err != nil {
		t.Fatal(err)
	}
	data, err := s.Node(node).File("root/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint")
	if err != nil || !bytes.Contains(data, []byte(nic)) || bytes.Contains(data, []byte("AllocResp")) {
		t.Errorf("the checkpoint: %v: %s", err, data)
	}
}
