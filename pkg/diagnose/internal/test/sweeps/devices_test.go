package sweeps

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/deviceplugin"
)

const gpu = "nvidia.com/gpu"

// gpuNode has two NUMA nodes. Pod a holds the first GPU, and the only free core of NUMA node 0. positions are the GPUs' numa_node
// files, "" for none.
func gpuNode(t *testing.T, positions ...string) *bundletest.Bundle {
	holder := withGPUs(bundletest.GuaranteedPod("a", 1, "2"), 1)
	config := map[string]any{"topologyManagerPolicy": "single-numa-node", "reservedSystemCPUs": "0-1"}
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 4), config, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), holder)(t)
	var ids []string
	for i, position := range positions {
		address := fmt.Sprintf("0000:%02x:00.0", i+16)
		ids = append(ids, fmt.Sprint("GPU-", i))
		if position != "" {
			b.Files[b.Root(deviceplugin.NVIDIAGPUs+"/"+address+"/information")] = "Model: \t\t NVIDIA H100\nGPU UUID: \t " + ids[i] + "\n"
			b.Files[b.Root(deviceplugin.PCIDevices+"/"+address+"/numa_node")] = position + "\n"
		}
	}
	held := map[int][]string{0: ids[:1]}
	if positions[0] == "-1" {
		held = map[int][]string{-1: ids[:1]}
	}
	data, _ := json.Marshal(map[string]deviceplugin.Checkpoint{"Data": {RegisteredDevices: map[string][]string{gpu: ids},
		PodDeviceEntries: []deviceplugin.Entry{{PodUID: "a", ContainerName: "app", ResourceName: gpu, DeviceIDs: held}}}})
	b.Files[b.Root(deviceplugin.CheckpointPath)] = string(data)
	b.Object().Status.Allocatable[gpu] = *resource.NewQuantity(int64(len(ids)), resource.DecimalSI)
	b.Object().Status.Allocatable[corev1.ResourcePods] = resource.MustParse("110")
	return b
}

func withGPUs(pod corev1.Pod, count int64) corev1.Pod {
	r := pod.Spec.Containers[0].Resources
	r.Limits[gpu] = *resource.NewQuantity(count, resource.DecimalSI)
	r.Requests[gpu] = r.Limits[gpu]
	return pod
}

// whatIfVerdict is "admitted", "unknown" or the reason of the rejection.
func whatIfVerdict(t *testing.T, s *snapshot.Snapshot, node string, pod corev1.Pod) (string, report.Report) {
	t.Helper()
	template, err := diagnose.TemplateOf(&pod)
	if err != nil {
		t.Fatal(err)
	}
	r, err := diagnose.WhatIf(s, template, []string{node}, diagnose.WhatIfOptions{})
	switch {
	case err != nil:
		t.Fatal(err)
	case r.WhatIf[0].Admitted == nil:
		return "unknown", r
	case *r.WhatIf[0].Admitted:
		return "admitted", r
	}
	return r.WhatIf[0].Reason, r
}

func TestWhatIfWithDevices(t *testing.T) {
	const rejected = "TopologyAffinityError"
	one := withGPUs(bundletest.GuaranteedPod("new", 2, "2"), 1)
	two := withGPUs(bundletest.GuaranteedPod("new", 2, "2"), 2)
	pair := *one.DeepCopy()
	pair.Spec.Containers = append(pair.Spec.Containers, pair.Spec.Containers[0])
	pair.Spec.Containers[1].Name = "second"
	afterInit := *one.DeepCopy()
	afterInit.Spec.InitContainers = pair.Spec.Containers[1:]
	claiming := bundletest.GuaranteedPod("new", 2, "2")
	claiming.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimName: new("gpu")}}
	for _, c := range []struct {
		name        string
		positions   []string
		checkpoint  string
		pod         corev1.Pod
		want, shows string
	}{
		{name: "beside free CPUs", positions: []string{"0", "1"}, pod: one, want: "admitted", shows: "4-5"},
		{name: "away from free CPUs", positions: []string{"0", "0"}, pod: one, want: rejected, shows: "1999m"},
		{name: "a copy does not get the original's device", positions: []string{"0", "0", "0"}, pod: withGPUs(bundletest.GuaranteedPod("a", 2, "2"), 1), want: rejected},
		{name: "one on each NUMA node", positions: []string{"0", "0", "1"}, pod: two, want: rejected, shows: gpu + " 1 instead of 2"},
		{name: "the first container takes the near one", positions: []string{"0", "0", "1"}, pod: pair, want: rejected},
		{name: "an init container passes it on", positions: []string{"0", "1"}, pod: afterInit, want: "admitted"},
		{name: "no NUMA affinity", positions: []string{"-1", "-1"}, pod: one, want: "admitted"},
		{name: "not located", positions: []string{"", ""}, pod: one, want: "unknown", shows: "admitted with 1 on NUMA 1\n            rejected with 1 on NUMA 0"},
		{name: "sysfs contradicts the plugin", positions: []string{"1", "1"}, pod: one, want: "unknown"},
		{name: "admitted wherever they are", positions: []string{"", ""}, pod: withGPUs(bundletest.GuaranteedPod("new", 2, "100m"), 1), want: "admitted"},
		{name: "two that may be apart", positions: []string{"", "", ""}, pod: withGPUs(bundletest.GuaranteedPod("new", 2, "2"), 2), want: "unknown"},
		{name: "more than are free", positions: []string{"", ""}, pod: two, want: rejected, shows: "requests 2 " + gpu},
		{name: "a corrupt checkpoint", positions: []string{"0", "1"}, checkpoint: `{"Data":`, pod: one, want: "unknown"},
		{name: "a claim", positions: []string{"0", "1"}, pod: claiming, want: "unknown"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := gpuNode(t, c.positions...)
			if c.checkpoint != "" {
				b.Files[b.Root(deviceplugin.CheckpointPath)] = c.checkpoint
			}
			got, r := whatIfVerdict(t, b.Open(), "n1", c.pod)
			screen := screenOf(t, r)
			t.Log(screen)
			if got != c.want || !strings.Contains(screen, c.shows) {
				t.Errorf("%s, want %s with %q", got, c.want, c.shows)
			}
			if summary := r.Findings[0].Summary; c.name == "not located" && !strings.Contains(summary, "The pod is admitted with 1 on NUMA 1.") {
				t.Errorf("got summary %q, want one with the layout that admits the pod", summary)
			}
			if named := slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return strings.Contains(g.Costs, gpu) }); got == "unknown" && c.name != "a claim" && !named {
				t.Errorf("no gap: %+v", r.Gaps)
			}
		})
	}
}

// No smaller CPU request helps a pod whose devices are the cause, whether or not they can be located.
func TestRejectedForDevices(t *testing.T) {
	for position, fix := range map[string]string{"0": "topologyManagerPolicy", "": "whatif"} {
		b := gpuNode(t, "0", position)
		pod := withGPUs(bundletest.GuaranteedPod("b", 2, "2"), 1)
		pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "TopologyAffinityError", Message: "Pod was rejected: Resources cannot be allocated with Topology locality"}
		b.Pods = append(b.Pods, pod)
		r, err := diagnose.Pod(b.Open(), "ns", "b", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Log(screenOf(t, r))
		if r.Answer.Code != report.TopologyAffinityRefused || (r.Answer.Confidence == report.Proven) != (position != "") || !strings.Contains(fmt.Sprint(r.Answer.Fix.Command, r.Answer.Fix.Changes), fix) {
			t.Errorf("numa_node %q: %+v", position, r.Answer)
		}
	}
}

func TestUnreadRequestIsNotHealthy(t *testing.T) {
	for name, edit := range map[string]func(*corev1.Pod){
		"":  func(*corev1.Pod) {},
		gpu: func(p *corev1.Pod) { withGPUs(*p, 1) },
		"mine": func(p *corev1.Pod) {
			p.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "c", ResourceClaimName: new("mine")}}
		},
	} {
		b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "excl-a")(t)
		edit(b.Pod())
		r, err := diagnose.Pod(b.Open(), "shop", "excl-a", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Log(screenOf(t, r))
		if (r.Answer.Role == report.RoleHealthy) != (name == "") || !strings.Contains(r.Answer.Headline, name) {
			t.Errorf("%q: %+v", name, r.Answer)
		}
	}
}

func TestNUMANodeOfMinusOneIsAGap(t *testing.T) {
	r, err := diagnose.Placement(gpuNode(t, "-1", "-1").Open(), "n1", diagnose.Options{})
	if err != nil || !slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return strings.HasSuffix(g.Wanted, "/numa_node") }) {
		t.Errorf("%v: %+v", err, r.Gaps)
	}
}

// Each of 8 NUMA nodes with 48 CPUs has its row, also if only the topology is known.
func TestLargeMachineFitsOneScreen(t *testing.T) {
	for _, onlyTopology := range []bool{false, true} {
		b := gpuNode(t, "0", "1", "2", "3", "4", "5", "6", "7")
		large := bundletest.OnMachine(bundletest.AdjacentThreads(384, 2, 48, 48), nil, "0-1,4-383", bundletest.CPUAssignments("a app 2-3"), b.Pods...)(t)
		for _, file := range []string{"nodes/n1/lscpu.txt", b.Root("var/lib/kubelet/cpu_manager_state")} {
			b.Files[file] = large.Files[file]
		}
		b.Object().Status.Capacity = large.Object().Status.Capacity
		want := "gpu 0/1"
		if onlyTopology {
			b.Forget(b.Root("var"))
			b.Forget("nodes/n1/configz.json")
			want = "48 CPUs"
		}
		r, err := diagnose.Placement(b.Open(), "n1", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		screen := screenOf(t, r)
		rows := strings.Count(screen, "\n")
		t.Log(screen)
		if rows > 24 || breakableLongLine(screen) != "" || strings.Count(screen, "\n  NUMA ") != 8 || !strings.Contains(screen, want) {
			t.Errorf("%d rows", rows)
		}
	}
}
