package nodefix_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// pinnedNode returns a node with the static CPU Manager, on which pod a has exclusive CPUs and no controller.
func pinnedNode(t *testing.T, config map[string]any) *bundletest.Bundle {
	t.Helper()
	return bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), config, "0-2,5-7", bundletest.CPUAssignments("a app 3-4"), bundletest.GuaranteedPod("a", 1, "2"))(t)
}

func mentions(steps change.Steps, text string) bool {
	return slices.ContainsFunc(steps, func(step change.Step) bool { return strings.Contains(step.Instruction, text) })
}

func setting(fields ...string) func(string) change.Steps {
	return func(node string) change.Steps { return nodefix.SetKubelet(node, fields...) }
}

func TestAdviceWithoutAValueGetsItsSteps(t *testing.T) {
	type result struct{ drains, restarts, deletesCPUState, deletesMemoryState bool }
	lowerThreshold := func(node string) change.Steps { return nodefix.RelaxKubelet(node, nodefix.MemoryThreshold) }
	upgrade := func(node string) change.Steps { return nodefix.UpgradeKubelet(node) }
	staticMemory := map[string]any{"memoryManagerPolicy": "Static"}
	for name, c := range map[string]struct {
		advice func(node string) change.Steps
		config map[string]any
		want   result
	}{
		"admission ignores the setting":  {setting("podPidsLimit"), nil, result{restarts: true}},
		"any restart rejects a pod":      {setting("podPidsLimit"), map[string]any{"topologyManagerPolicy": "single-numa-node"}, result{drains: true, restarts: true}},
		"the setting is not named":       {setting(), nil, result{drains: true, restarts: true}},
		"a higher reservation":           {setting(nodefix.SystemReservedMemory), nil, result{drains: true, restarts: true}},
		"a lower threshold":              {lowerThreshold, nil, result{restarts: true}},
		"reservedMemory has to follow":   {lowerThreshold, staticMemory, result{drains: true, restarts: true, deletesMemoryState: true}},
		"a checkpoint holds the setting": {setting("reservedSystemCPUs"), nil, result{drains: true, restarts: true, deletesCPUState: true}},
		"an upgrade":                     {upgrade, nil, result{drains: true, restarts: true}},
		"a reboot":                       {nodefix.Reboot, nil, result{drains: true}},
		"a drain":                        {nodefix.Drain, nil, result{drains: true}},
	} {
		b := pinnedNode(t, c.config)
		r := nodefix.Complete(b.Open(), check.Remedy{Steps: c.advice(b.Node)})
		got := result{
			drains:             check.NodeStepOf(r.Steps[0]).Does == check.Drains,
			restarts:           check.HasNodeStep(r.Steps, check.RestartsKubelet),
			deletesCPUState:    mentions(r.Steps, facts.CPUStatePath),
			deletesMemoryState: mentions(r.Steps, facts.MemoryStatePath),
		}
		if got != c.want || r.Cautions.Has(report.CautionDataLoss) != c.want.drains || mentions(r.Steps, "reservedMemory") != c.want.deletesMemoryState {
			t.Errorf("%s: got %+v with the warning %q, want %+v", name, got, r.Cautions, c.want)
		}
		if !check.IsAdvice(r) {
			t.Errorf("%s: the steps would put the advice ahead of other fixes", name)
		}
		if again := nodefix.Complete(b.Open(), r); !again.Steps.Equal(r.Steps) || !slices.Equal(again.Cautions, r.Cautions) {
			t.Errorf("%s: a second pass changes the fix", name)
		}
	}
}

func TestAPoolsSettingIsOneStepWithAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		version, image, label, warning string
	}{
		"GKE":       {version: "v1.34.1-gke.100", warning: "replaces every node"},
		"Karpenter": {version: "v1.34.1-eks-1234567", label: "karpenter.sh/nodepool", warning: "replaces every node"},
		"OpenShift": {version: "v1.34.1", image: "Red Hat Enterprise Linux CoreOS 9", warning: "reboots every node"},
		"EKS":       {version: "v1.34.1-eks-1234567", warning: "only new nodes"},
		"AKS":       {version: "v1.34.1", label: "kubernetes.azure.com/cluster", warning: "only new nodes"},
	} {
		b := pinnedNode(t, nil)
		b.Object().Status.NodeInfo = corev1.NodeSystemInfo{KubeletVersion: c.version, OSImage: c.image}
		if c.label != "" {
			b.Object().Labels = map[string]string{c.label: "default"}
		}
		edit := change.KubeletConfig(b.Node, change.Field("0,3", "reservedSystemCPUs"))
		for _, steps := range []change.Steps{edit, nodefix.SetKubelet(b.Node, "reservedSystemCPUs"), nodefix.SetKubelet(b.Node, "podPidsLimit")} {
			r := nodefix.Complete(b.Open(), check.Remedy{Steps: steps})
			if len(r.Steps) != 1 || !strings.Contains(r.Cautions.Harmful().String(), c.warning) {
				t.Errorf("%s: got the steps %+v and the warning %q, want one step and %q", name, r.Steps, r.Cautions, c.warning)
			}
		}
	}
}

func TestTalosDeletesACheckpointWhileTheOldKubeletRuns(t *testing.T) {
	b := pinnedNode(t, nil)
	b.Object().Status.NodeInfo.OSImage = "Talos (v1.11.0)"
	steps := nodefix.Complete(b.Open(), check.Remedy{Steps: change.KubeletConfig(b.Node, change.Field("0,3", "reservedSystemCPUs"))}).Steps
	edit := slices.IndexFunc(steps, func(step change.Step) bool { return len(step.Edits) > 0 })
	if edit < 0 || !mentions(steps[:edit], facts.CPUStatePath) || mentions(steps[edit:], facts.CPUStatePath) {
		t.Errorf("got the steps %+v", steps)
	}
}
