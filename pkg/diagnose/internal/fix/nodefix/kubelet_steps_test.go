package nodefix_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Pod a has no controller, and has CPUs on both NUMA nodes.
func TestStepsFollowTheSimulatedRestart(t *testing.T) {
	type result struct{ drains, deletesCheckpoint, fails bool }
	stop := func(b *bundletest.Bundle) {
		b.Object().Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
	}
	for name, c := range map[string]struct {
		field, value string
		edit         func(*bundletest.Bundle)
		want         result
	}{
		"every pod survives":          {"topologyManagerPolicy", "best-effort", nil, result{}},
		"a pod is rejected":           {"topologyManagerPolicy", "single-numa-node", nil, result{drains: true}},
		"the node was not read":       {"topologyManagerPolicy", "best-effort", bundletest.OnlyAPI, result{drains: true}},
		"the version has no rules":    {"topologyManagerPolicy", "best-effort", bundletest.WithVersion("v1.22.0"), result{drains: true}},
		"a free CPU is reserved":      {"reservedSystemCPUs", "0-1", nil, result{}},
		"an assigned CPU is reserved": {"reservedSystemCPUs", "0,3", nil, result{drains: true, deletesCheckpoint: true}},
		"the checkpoint was not read": {"reservedSystemCPUs", "0-1", bundletest.OnlyAPI, result{drains: true, deletesCheckpoint: true}},
		"the kubelet is down":         {"cpuManagerPolicy", "none", stop, result{deletesCheckpoint: true}},
		"the kubelet would not start": {"reservedSystemCPUs", "99", nil, result{fails: true}},
	} {
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), nil, "0-2,5-7", bundletest.CPUAssignments("a app 3-4"), bundletest.GuaranteedPod("a", 1, "2"))(t)
		if c.edit != nil {
			c.edit(b)
		}
		r := nodefix.Complete(b.Open(), check.Remedy{Steps: change.KubeletConfig(b.Node, change.Field(c.value, c.field))})
		got := result{
			drains:            len(r.Steps) > 0 && len(r.Steps[0].Edits) == 0,
			deletesCheckpoint: slices.ContainsFunc(r.Steps, func(step change.Step) bool { return strings.Contains(step.Instruction, facts.CPUStatePath) }),
			fails:             check.Failed(r),
		}
		if got != c.want || r.Cautions.Has(report.CautionDataLoss) != c.want.drains {
			t.Errorf("%s: got %+v with the warning %q, want %+v", name, got, r.Cautions, c.want)
		}
		if again := nodefix.Complete(b.Open(), r); !again.Steps.Equal(r.Steps) {
			t.Errorf("%s: a second pass changes the steps", name)
		}
	}
}

// Pod a has CPUs on both NUMA nodes, which only one of the policies allows.
func TestRestartDrainsOnlyIfItRejectsAPod(t *testing.T) {
	for policy, wantDrain := range map[string]bool{"best-effort": false, "single-numa-node": true} {
		config := map[string]any{"topologyManagerPolicy": policy}
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), config, "0-2,5-7", bundletest.CPUAssignments("a app 3-4"), bundletest.GuaranteedPod("a", 1, "2"))(t)
		node := facts.NewNode(b.Open(), b.Node, time.Time{})
		r := nodefix.Complete(node.Snap, check.Remedy{Steps: nodefix.RestartKubelet(node)})
		onlyRestarts := r.Steps.Equal(nodefix.RestartKubelet(node))
		if onlyRestarts == wantDrain || r.Cautions.Has(report.CautionDataLoss) != wantDrain {
			t.Errorf("%s: got the steps %v and the warning %q, want a drain: %t", policy, r.Steps, r.Cautions, wantDrain)
		}
	}
}
