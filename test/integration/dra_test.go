package main

import (
	"bytes"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"

	reports "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	draNode   = "dra-node"
	draDriver = "gpu.example.com"
)

// TestDRA: the real scheduler allocates a claim, and the plugin reads it, its device's NUMA node, and nothing of the driver's own.
func TestDRA(t *testing.T) {
	namespace := live.pods[0].Namespace
	makeDRAObjects(t, namespace)
	all := rightsOf(apiOnly(t))
	collect := func(t *testing.T, rights []right, pod string) string {
		bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
		if _, errs, err := live.noderes(t, live.userWith(t, rights), "collect", "pod/"+pod, "-n", namespace, "-o", bundle); err != nil {
			t.Fatalf("%v\n%s", err, errs)
		}
		return bundle
	}
	bundle := collect(t, all, "scheduled")
	explain := func(pod string) reports.Report {
		out, _, _ := live.noderes(t, "", "explain", "pod", pod, "-n", namespace, "--from", bundle, "-o", "json")
		return mustJSON[reports.Report](t, out)
	}
	r := explain("scheduled")
	if p := r.Placement; p == nil || len(p.Devices) != 1 || !slices.Equal(p.Devices[0].NUMANodes, []int{1}) || p.Devices[0].Owner != namespace+"/scheduled/app" {
		t.Errorf("placement: %+v", p)
	}
	s, err := snapshot.Open(bundle)
	if err != nil {
		t.Fatal(err)
	}
	for _, list := range []string{"resourceclaims", "resourceslices", "deviceclasses"} {
		if data, err := s.CustomList(list); err != nil || !bytes.Contains(data, []byte(draDriver)) || bytes.Contains(data, []byte("hush")) {
			t.Errorf("%s: %v: %s", list, err, data)
		}
	}
	if err := s.Partial("cluster/resourceclaims/" + namespace + "/absent"); snapshot.Reason(err) != snapshot.ReasonNotFound {
		t.Errorf("a claim that does not exist: %v", err)
	}
	costs, _ := documented(t)
	for _, without := range all {
		if _, ofPods := costs[without.plain()]; without.group != resourcev1.GroupName || !ofPods {
			continue
		}
		t.Run(without.resource, func(t *testing.T) {
			gaps := missing(t, collect(t, slices.DeleteFunc(slices.Clone(all), func(r right) bool { return r == without }), "scheduled"))
			paths := costs[without.plain()]
			if len(paths) != 1 || gaps[paths[0]].Reason != snapshot.ReasonForbidden || !strings.Contains(gaps[paths[0]].Detail, without.verb+" "+without.resource) {
				t.Errorf("without %v, documented are %v: %v", without, paths, gaps)
			}
		})
	}
}

// makeDRAObjects makes a node with one device, a pod that the scheduler puts there, and one whose claim does not exist.
func makeDRAObjects(t *testing.T, namespace string) {
	t.Helper()
	ctx := t.Context()
	api := live.admin.ResourceV1()
	core := live.admin.CoreV1()
	now := metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}
	made := func(remove func(context.Context, string, metav1.DeleteOptions) error) func(metav1.Object, error) {
		return func(o metav1.Object, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { remove(context.Background(), o.GetName(), now) })
		}
	}
	capacity := corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("4Gi"), "pods": resource.MustParse("10")}
	made(core.Nodes().Delete)(core.Nodes().Create(ctx, &corev1.Node{Name: draNode,
		Spec:   corev1.NodeSpec{Taints: []corev1.Taint{{Key: "dra", Effect: corev1.TaintEffectNoSchedule}}},
		Status: corev1.NodeStatus{Capacity: capacity, Allocatable: capacity}}, metav1.CreateOptions{}))
	secret := resourcev1.DeviceConfiguration{Opaque: &resourcev1.OpaqueDeviceConfiguration{Driver: draDriver, Parameters: runtime.RawExtension{Raw: []byte(`{"token":"hush"}`)}}}
	made(api.DeviceClasses().Delete)(api.DeviceClasses().Create(ctx, &resourcev1.DeviceClass{Name: draDriver,
		Spec: resourcev1.DeviceClassSpec{Config: []resourcev1.DeviceClassConfiguration{{DeviceConfiguration: secret}}}}, metav1.CreateOptions{}))
	made(api.ResourceSlices().Delete)(api.ResourceSlices().Create(ctx, &resourcev1.ResourceSlice{Name: draNode, Spec: resourcev1.ResourceSliceSpec{
		Driver: draDriver, NodeName: new(draNode), Pool: resourcev1.ResourcePool{Name: draNode, Generation: 1, ResourceSliceCount: 1},
		Devices: []resourcev1.Device{{Name: "gpu-0", Attributes: map[resourcev1.QualifiedName]resourcev1.DeviceAttribute{
			"resource.kubernetes.io/numaNode": {IntValue: new(int64(1))}, "serial": {StringValue: new("hush")},
		}}},
	}}, metav1.CreateOptions{}))
	claims := api.ResourceClaims(namespace)
	pods := core.Pods(namespace)
	made(claims.Delete)(claims.Create(ctx, &resourcev1.ResourceClaim{Name: "gpu", Spec: resourcev1.ResourceClaimSpec{Devices: resourcev1.DeviceClaim{
		Requests: []resourcev1.DeviceRequest{{Name: "gpu", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: draDriver}}},
		Config:   []resourcev1.DeviceClaimConfiguration{{DeviceConfiguration: secret}},
	}}}, metav1.CreateOptions{}))
	for _, p := range []struct{ name, claim, node string }{{"scheduled", "gpu", ""}, {"bound", "absent", draNode}} {
		made(pods.Delete)(pods.Create(ctx, &corev1.Pod{Name: p.name, Spec: corev1.PodSpec{
			NodeName: p.node, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			ResourceClaims: []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimName: &p.claim}},
			Containers:     []corev1.Container{{Name: "app", Image: "app.invalid/app:1", Resources: corev1.ResourceRequirements{Claims: []corev1.ResourceClaim{{Name: "gpu"}}}}},
		}}, metav1.CreateOptions{}))
	}
	if err := wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		pod, err := pods.Get(ctx, "scheduled", metav1.GetOptions{})
		return err == nil && pod.Spec.NodeName == draNode, nil
	}); err != nil {
		t.Fatalf("the pod is not scheduled: %v", err)
	}
}
