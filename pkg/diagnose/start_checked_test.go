package diagnose

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func withReady(status corev1.ConditionStatus) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Object().Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status}}
	}
}

// What is found of the next start where the files are there, and of what was
// checked where they are not.
func startCheckedFamily() bundletest.Family {
	one, strict := bundletest.AdjacentThreads(8, 2, 8, 8), bundletest.WithOptions("strict-cpu-reservation")
	full := bundletest.OnMachine(one, strict, "", bundletest.CPUAssignments("a app 1-3", "b app 4-7"), bundletest.GuaranteedPod("a", 1, "3"), bundletest.GuaranteedPod("b", 2, "4"))
	numa4 := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	state := func(b *bundletest.Bundle) string { return b.Root("var/lib/kubelet/memory_manager_state") }
	const invalid, healthy, missing = "kubelet-checkpoint-invalid@ proven", "node-healthy@ proven", "evidence-missing@ proven"
	unread := func(b *bundletest.Bundle) {
		b.Forget(b.Root("var/lib/kubelet"))
		b.Forget(b.Root("sys/fs/cgroup"))
		b.Pods, b.Events = nil, nil
	}
	return bundletest.Family{Name: "start checked", Codes: []report.Code{report.KubeletCheckpointInvalid, report.NodeHealthy, report.EvidenceMissing}, Cases: []bundletest.RuleCase{
		{Name: "strict, and containers own the whole pool", On: full, Edit: withReady(corev1.ConditionTrue), Node: true, Want: []string{invalid},
			Text: []string{"With strict-cpu-reservation", "CPUs 1-7", "any one of the pods ns/a and ns/b", `"entries[b][app]","value":"4-7"`}},
		{Name: "strict, and the kubelet is down", On: full, Edit: withReady(corev1.ConditionFalse), Node: true, Want: []string{invalid},
			Text: []string{"With strict-cpu-reservation", "empty the shared pool again"}, Lacks: []string{"while the kubelet is running"}},
		{Name: "an empty pool without the option", On: bundletest.OnMachine(one, nil, "", bundletest.CPUAssignments("a app 0-7"), bundletest.GuaranteedPod("a", 1, "7")), Edit: withReady(corev1.ConditionTrue), Node: true, Want: []string{invalid},
			Lacks: []string{"strict-cpu-reservation", "while the kubelet is running"}},
		{Name: "another machine's memory", On: numa4, Edit: func(b *bundletest.Bundle) {
			b.Files[b.Root("sys/devices/system/node/node3/meminfo")] = "Node 3 MemTotal:        2097152 kB\n"
		}, Node: true, Want: []string{invalid}, Text: []string{"sudo rm /var/lib/kubelet/memory_manager_state", "kubectl uncordon numa4"}, Lacks: []string{"keep CPUs"}},
		{Name: "the configuration and the machine, and no more", On: numa4, Edit: unread, Node: true, Want: []string{"node-healthy@ likely"},
			Text: []string{"the kubelet's configuration", "the reservedMemory totals", "424Mi + evictionHard[memory.available] 600Mi = 1Gi"}, Lacks: []string{"were read", "Manager's checkpoint"}},
		{Name: "a configuration whose sums differ", On: numa4, Edit: bundletest.InOrder(unread, func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"reservedMemory": nil}) }), Node: true, Loose: true, Not: []string{healthy, missing}},
		{Name: "the configuration without a machine", On: numa4, Edit: bundletest.InOrder(unread, func(b *bundletest.Bundle) {
			b.Forget(b.Root("sys/devices/system"))
			b.Forget("nodes/" + b.Node + "/lscpu.txt")
		}), Node: true, Loose: true, Lacks: []string{"the kubelet's configuration"}},
		{Name: "a version whose rules are not known", On: numa4, Edit: bundletest.InOrder(unread, bundletest.WithVersion("v1.29.0")), Node: true, Loose: true, Lacks: []string{"the kubelet's configuration"}},
		{Name: "no memory checkpoint is still a configuration", On: numa4, Edit: func(b *bundletest.Bundle) { b.Forget(state(b)) }, Node: true, Want: []string{healthy},
			Text: []string{"the CPU Manager's checkpoint", "the kubelet's configuration"}},
	}}
}

// The kubelet refuses a setting before it reads a checkpoint.
func TestSettingBeforeCheckpoint(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), map[string]any{"cpuManagerPolicy": "none", "cpuManagerPolicyOptions": map[string]string{"full-pcpus-only": "true"}}, "0,2-7", bundletest.CPUAssignments("a app 1"), bundletest.GuaranteedPod("a", 1, "1"))(t)
	var codes []report.Code
	for _, f := range explainNode(b, Options{}).Findings {
		if f.Severity == report.Critical {
			codes = append(codes, f.Code)
		}
		if f.Code == report.KubeletCheckpointInvalid && !strings.Contains(f.Summary, "only once cpuManagerPolicyOptions") {
			t.Errorf("says %s", f.Summary)
		}
	}
	if want := []report.Code{report.KubeletConfigInvalid, report.KubeletCheckpointInvalid}; !slices.Equal(codes, want) {
		t.Errorf("%v, want %v", codes, want)
	}
}
