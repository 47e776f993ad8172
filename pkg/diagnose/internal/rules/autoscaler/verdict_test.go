package autoscaler

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// explain returns the findings and the verdict of node n1.
func explain(t *testing.T, group *bundletest.NodeGroup) ([]check.Finding, *report.NodeVerdict) {
	t.Helper()
	c := Cluster{scaledown.Read(group.Open(t), group.At, &gap.Log{}, scaledown.Options{})}
	node := c.NodeOf(c.NodeNamed("n1"))
	if node == nil {
		t.Fatal("got no node, want n1 in node group workers")
	}
	found := node.Conclude(node.Find())
	return found, node.Summary(found)
}

func codesOf(found []check.Finding) (codes []report.Code) {
	for _, f := range found {
		codes = append(codes, f.Code)
	}
	slices.Sort(codes)
	return codes
}

// blockers each keep node n1 if they are applied to it or to its only pod.
var blockers = []struct {
	code  report.Code
	apply func(*corev1.Node, *corev1.Pod)
}{
	{report.CALocalStorage, func(_ *corev1.Node, pod *corev1.Pod) {
		pod.Spec.Volumes = []corev1.Volume{{Name: "cache", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
	}},
	{report.CAPodNotSafeToEvict, func(_ *corev1.Node, pod *corev1.Pod) {
		pod.Annotations = map[string]string{autoscaler.SafeToEvict: "false"}
	}},
	{report.CAPodWithoutController, func(_ *corev1.Node, pod *corev1.Pod) { pod.OwnerReferences = nil }},
	{report.CAScaleDownDisabled, func(node *corev1.Node, _ *corev1.Pod) {
		node.Annotations = map[string]string{autoscaler.ScaleDownDisabled: "true"}
	}},
	{report.CASystemPodWithoutPDB, func(_ *corev1.Node, pod *corev1.Pod) { pod.Namespace = "kube-system" }},
}

// For every set of blockers, the findings and the verdict name exactly those, and the node would be deleted without them.
func TestEveryBlockerIsNamed(t *testing.T) {
	for set := 1; set < 1<<len(blockers); set++ {
		group := bundletest.NewNodeGroup()
		var want []report.Code
		for i, blocker := range blockers {
			if set&(1<<i) != 0 {
				blocker.apply(&group.Nodes[0], group.AddPod("n1", "100m"))
				want = append(want, blocker.code)
			}
		}
		found, verdict := explain(t, group)
		if got := codesOf(found); !slices.Equal(got, want) {
			t.Errorf("got findings %v, want %v", got, want)
		}
		if got := slices.Sorted(slices.Values(verdict.Blockers)); !slices.Equal(got, want) {
			t.Errorf("got blockers %v, want %v", got, want)
		}
		if verdict.Verdict != report.FateBlocked || verdict.Unblocked != report.FateDeleted {
			t.Errorf("%v: got %s and then %s, want %s and then %s", want, verdict.Verdict, verdict.Unblocked, report.FateBlocked, report.FateDeleted)
		}
	}
}

func TestVerdictWithoutBlockers(t *testing.T) {
	for _, test := range []struct {
		name  string
		build func(*bundletest.NodeGroup)
		code  report.Code
		fate  report.Fate
	}{
		{"empty", func(*bundletest.NodeGroup) {}, report.ProbablyRemovable, report.FateDeleted},
		{"the pod fits on the other node", func(g *bundletest.NodeGroup) { g.AddPod("n1", "1") }, report.ProbablyRemovable, report.FateDeleted},
		{"the other node is full", func(g *bundletest.NodeGroup) {
			g.AddPod("n1", "1")
			g.AddPod("n2", "3500m")
		}, report.PodsFitNowhere, report.FateNeeded},
		{"the group is at its minimum", func(g *bundletest.NodeGroup) { g.MinSize = 2 }, report.CAMinSize, report.FateNeeded},
		{"the cluster is at its minimum of CPUs", func(g *bundletest.NodeGroup) { g.Flags = []string{"--cores-total=5:100"} }, report.CAMinSize, report.FateNeeded},
	} {
		t.Run(test.name, func(t *testing.T) {
			group := bundletest.NewNodeGroup()
			test.build(group)
			found, verdict := explain(t, group)
			if got := codesOf(found); !slices.Equal(got, []report.Code{test.code}) {
				t.Errorf("got findings %v, want only %s", got, test.code)
			}
			if verdict.Verdict != test.fate {
				t.Errorf("got verdict %s, want %s", verdict.Verdict, test.fate)
			}
		})
	}
}

// Cluster Autoscaler 1.36 keeps a node exactly if its utilization is above the threshold.
func TestUtilizationThreshold(t *testing.T) {
	const allocatable = 4000
	for _, limit := range []int{1000, 2000, 3000} {
		for _, requested := range []int{limit - 1, limit, limit + 1} {
			group := bundletest.NewNodeGroup()
			group.Flags = []string{fmt.Sprintf("--scale-down-utilization-threshold=%g", float64(limit)/allocatable)}
			group.AddPod("n1", fmt.Sprintf("%dm", requested))
			want := report.ProbablyRemovable
			if requested > limit {
				want = report.CANotUnderutilized
			}
			found, _ := explain(t, group)
			if got := codesOf(found); !slices.Equal(got, []report.Code{want}) {
				t.Errorf("%dm with %s: got %v, want only %s", requested, group.Flags[0], got, want)
			}
		}
	}
}

func TestBlockersDoNotApplyToANodeBeingRemoved(t *testing.T) {
	for _, blocker := range blockers {
		group := bundletest.NewNodeGroup()
		blocker.apply(&group.Nodes[0], group.AddPod("n1", "100m"))
		group.Nodes[0].Spec.Taints = []corev1.Taint{{Key: autoscaler.ToBeDeletedTaint, Value: fmt.Sprint(group.At.Unix()), Effect: corev1.TaintEffectNoSchedule}}
		found, verdict := explain(t, group)
		if verdict.Verdict != report.FateLeaving || check.Has(found, blocker.code) {
			t.Errorf("got %s with %v, want %s without %s", verdict.Verdict, codesOf(found), report.FateLeaving, blocker.code)
		}
	}
}
