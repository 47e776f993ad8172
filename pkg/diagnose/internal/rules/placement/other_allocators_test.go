package placement

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// observed is a node under the policy none whose pods a (2 CPUs) and b (100m) have these cpusets.
func observed(a, b string) func(testing.TB) *bundletest.Bundle {
	return func(t testing.TB) *bundletest.Bundle {
		pods := []corev1.Pod{bundletest.GuaranteedPod("a", 1, "2"), bundletest.GuaranteedPod("b", 2, "100m")}
		bundle := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 4), map[string]any{"cpuManagerPolicy": "none"}, "", nil, pods...)(t)
		bundle.Files[bundle.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"none","defaultCpuSet":""}`
		bundle.Files[bundle.Root("sys/fs/cgroup/cgroup.controllers")] = "cpuset cpu memory\n"
		for i, set := range []string{a, b} {
			id := strings.Repeat(fmt.Sprint(i+1), 64)
			pod := &bundle.Pods[i]
			pod.Status.ContainerStatuses[0].ContainerID = "containerd://" + id
			bundle.Files[bundle.Root(fmt.Sprintf("sys/fs/cgroup/kubepods.slice/kubepods-pod%s.slice/cri-containerd-%s.scope/cpuset.cpus.effective", pod.UID, id))] = set + "\n"
		}
		return bundle
	}
}

// claiming gives pod a a claim of these devices, "driver/name". The ResourceSlices have cpu4, cpu5, gpu0 on NUMA node 0, and odd.
func claiming(devices ...string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "c", ResourceClaimName: new("mine")}}
		b.Container("app").Resources.Claims = []corev1.ResourceClaim{{Name: "c"}}
		var results []map[string]string
		for _, d := range devices {
			driver, name, _ := strings.Cut(d, "/")
			results = append(results, map[string]string{"request": "r", "driver": driver, "pool": "n1", "device": name})
		}
		status := "{}"
		if data, _ := json.Marshal(results); len(results) > 0 {
			status = fmt.Sprintf(`{"allocation":{"devices":{"results":%s}}}`, data)
		}
		b.Files["cluster/resourceclaims.json"] = `{"kind":"List","items":[{"metadata":{"namespace":"ns","name":"mine"},
			"spec":{"devices":{"requests":[{"name":"r","exactly":{"deviceClassName":"class"}}]}},"status":` + status + `}]}`
		b.Files["cluster/resourceslices.json"] = `{"kind":"List","items":[
			{"spec":{"driver":"dra.cpu","nodeName":"n1","pool":{"name":"n1"},"devices":[
				{"name":"cpu4","attributes":{"dra.cpu/cpuID":{"int":4}}},{"name":"cpu5","attributes":{"dra.cpu/cpuID":{"int":5}}}]}},
			{"spec":{"driver":"gpu.x.com","nodeName":"n1","pool":{"name":"n1"},"devices":[
				{"name":"gpu0","attributes":{"resource.kubernetes.io/numaNode":{"ints":[0,1]}}},{"name":"odd"}]}}]}`
	}
}

func allocatorsFamily() bundletest.Family {
	cpus := claiming("dra.cpu/cpu4", "dra.cpu/cpu5")
	pending := func(b *bundletest.Bundle) { b.Pod().Status = corev1.PodStatus{Phase: corev1.PodPending} }
	static := func(b *bundletest.Bundle) {
		b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "static"})
		b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"static","defaultCpuSet":"0-1,4-7","entries":{"a":{"app":"2-3"}}}`
	}
	nri := func(b *bundletest.Bundle) {
		b.Pods[1].Spec.Containers[0].Image = "ghcr.io/containers/nri-plugins/nri-resource-policy-balloons:v0.9.0"
	}
	const exclusive = "exclusive-cpus@app proven"
	return bundletest.Family{
		Name:  "allocators",
		Codes: []report.Code{report.ExclusiveCPUs, report.SharedPolicyNone, report.CPUSetDrift, report.ClaimedCPUsShared, report.NUMASplit, report.DeviceNUMAMismatch, report.SandboxNotCreated},
		Cases: []bundletest.RuleCase{
			{Name: "nobody pins", On: observed("0-7", "0-7"), Want: []string{"shared-pool-policy-none@app proven"}},
			{Name: "all pods are limited alike", On: observed("2-3", "2-3"), Want: []string{"shared-pool-policy-none@app proven"}},
			{Name: "an unidentified program pins", On: observed("3-4", "0-2,5-7"), Want: []string{"exclusive-cpus@app likely", "numa-split@app likely"}, Lacks: []string{"static", "topologyManagerPolicy"}},
			{Name: "a shared balloon", On: observed("4-7", "4-7"), Edit: nri, Want: []string{"shared-pool-policy-none@app likely"}, Text: []string{"NRI"}, Lacks: []string{"static"}},
			{Name: "an NRI policy beside the static one", On: observed("4-5", "0-1,4-7"), Edit: bundletest.InOrder(nri, static), Want: []string{exclusive, "cpuset-drift@app likely"}, Text: []string{"TwoAllocators"}},
			{Name: "a claim", On: observed("4-5", "0-3,6-7"), Edit: cpus, Want: []string{exclusive}},
			{Name: "other CPUs than the claim's", On: observed("6-7", "0-3"), Edit: cpus, Want: []string{"cpuset-drift@app proven"}, Text: []string{"DiffersFromClaim"}},
			{Name: "a claim without NRI", On: observed("0-7", "0-7"), Edit: cpus, Want: []string{"cpuset-drift@app proven"}, Text: []string{"DiffersFromClaim"}},
			{Name: "a claim beside the static policy", On: observed("2-3", "0-1,4-7"), Edit: bundletest.InOrder(cpus, static), Want: []string{exclusive, "cpuset-drift@app proven"}, Text: []string{"TwoAllocators"}},
			{Name: "a neighbor on claimed CPUs", On: observed("4-5", "0-7"), Edit: cpus, Want: []string{exclusive, "claimed-cpus-shared@app proven"}, Text: []string{"ns/b"}},
			{Name: "a claimed GPU on the other NUMA node", On: observed("4-5", "0-3,6-7"), Edit: claiming("dra.cpu/cpu4", "dra.cpu/cpu5", "gpu.x.com/gpu0"),
				Want: []string{exclusive, "device-numa-mismatch@app proven"}, Text: []string{"matchAttribute"}, Lacks: []string{"Set topologyManagerPolicy"}},
			{Name: "a device without a NUMA node", On: observed("4-5", "0-3,6-7"), Edit: claiming("dra.cpu/cpu4", "dra.cpu/cpu5", "gpu.x.com/odd"), Want: []string{exclusive}},
			{Name: "a claim that was never allocated", On: observed("0-7", "0-7"), Edit: bundletest.InOrder(claiming(), pending, func(b *bundletest.Bundle) {
				b.Files["cluster/deviceclasses.json"] = `{"kind":"List","items":[]}`
			}), Loose: true, Want: []string{"sandbox-not-created@ proven"}, Text: []string{"DeviceClass class"}},
			{Name: "a pending pod whose claim is allocated", On: observed("4-5", "0-3,6-7"), Edit: bundletest.InOrder(cpus, pending),
				Loose: true, Not: []string{"sandbox-not-created@ proven"}},
		},
	}
}
