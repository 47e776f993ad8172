package answers

import (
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

func clusterOf(t *testing.T, group *bundletest.NodeGroup) *Cluster {
	t.Helper()
	return NewCluster(scaledown.Read(group.Open(t), group.At, &gap.Log{}, scaledown.Options{}))
}

func disableScaleDown(node *corev1.Node) {
	node.Annotations = map[string]string{autoscaler.ScaleDownDisabled: "true"}
}

// A fix is said to free a node only if the node is removed after it.
func TestFixFreesNodeOnlyIfNothingElseKeepsIt(t *testing.T) {
	for _, test := range []struct {
		name  string
		build func(*bundletest.NodeGroup)
		frees []string
	}{
		{"its pod fits on the other node", func(g *bundletest.NodeGroup) { g.AddPod("n2", "2500m") }, []string{"n1"}},
		{"the other node is full", func(g *bundletest.NodeGroup) { g.AddPod("n2", "3500m") }, nil},
		{"the group is at its minimum", func(g *bundletest.NodeGroup) { g.MinSize = 2 }, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			group := bundletest.NewNodeGroup()
			disableScaleDown(&group.Nodes[0])
			group.AddPod("n1", "1")
			test.build(group)

			question := clusterOf(t, group).AskNode("n1", nil)
			found := question.Findings()
			i := check.Index(found, report.CAScaleDownDisabled)
			if i < 0 {
				t.Fatalf("got %+v, want a finding %s", found, report.CAScaleDownDisabled)
			}
			question.Try(found, i)
			fix := check.SelectFix(found[i].Remedies)
			if fix == nil || fix.Check == nil {
				t.Fatalf("got fix %+v, want one that was checked", fix)
			}
			if !slices.Equal(fix.Check.Frees, test.frees) {
				t.Errorf("the fix frees %v, want %v", fix.Check.Frees, test.frees)
			}
		})
	}
}

// The answer about a node group has the verdict that each of its nodes has alone.
func TestNodeGroupAgreesWithItsNodes(t *testing.T) {
	requests := []string{"100m", "1500m", "3"}
	for _, first := range requests {
		for _, second := range requests {
			for _, disabled := range []bool{false, true} {
				group := bundletest.NewNodeGroup()
				group.AddPod("n1", first)
				group.AddPod("n2", second)
				if disabled {
					disableScaleDown(&group.Nodes[0])
				}
				result, ok := clusterOf(t, group).DiagnoseNodeGroup("workers")
				if !ok || result.Summary == nil || len(result.Summary.Nodes) != len(group.Nodes) {
					t.Fatalf("got summary %+v, want one of %d nodes", result.Summary, len(group.Nodes))
				}
				for _, got := range result.Summary.Nodes {
					question := clusterOf(t, group).AskNode(got.Name, nil)
					if want := question.Verdict(question.Findings()); got.Verdict != want.Verdict || !slices.Equal(got.Blockers, want.Blockers) {
						t.Errorf("requests %s and %s, disabled %t: the group has %s %s by %v, want %s by %v", first, second, disabled, got.Name, got.Verdict, got.Blockers, want.Verdict, want.Blockers)
					}
				}
			}
		}
	}
}

func TestUnknownNamesHaveNoAnswer(t *testing.T) {
	c := clusterOf(t, bundletest.NewNodeGroup())
	if found := c.DiagnoseNode("other"); len(found) > 0 {
		t.Errorf("DiagnoseNode: got %+v, want no findings", found)
	}
	for name, diagnose := range map[string]func(string) (scaledown.PoolFindings, bool){
		"DiagnoseNodePool": c.DiagnoseNodePool, "DiagnoseBudgets": c.DiagnoseBudgets, "DiagnoseNodeGroup": c.DiagnoseNodeGroup, "DiagnoseGroupLimits": c.DiagnoseGroupLimits,
	} {
		if result, ok := diagnose("other"); ok {
			t.Errorf("%s: got %+v, want no such pool", name, result)
		}
	}
}

// The autoscaler may remove the node by itself, so waiting comes before any fix that restarts or exposes a workload.
func TestWaitingComesBeforeRiskyFixes(t *testing.T) {
	for risk, wantWait := range map[report.Risk]bool{report.PodsMove: false, report.ClusterSetting: false, report.LowerRequests: true, report.WeakerPDB: true, report.Protection: true} {
		remedies := withWaitFirst(check.Remedy{Summary: "Change it.", Risk: risk})
		if got := remedies[0].Action == report.ActionWait; got != wantWait {
			t.Errorf("%s: waits first: got %t, want %t", risk, got, wantWait)
		}
		if got := remedies[len(remedies)-1].Risk; got != risk {
			t.Errorf("the last remedy has risk %q, want the fix with %q", got, risk)
		}
	}
}

func TestEventIsOutdatedWithoutItsBlocker(t *testing.T) {
	const blockedByPDB = `Pdb "shop/web" prevents pod evictions`
	for _, test := range []struct {
		message string
		found   report.Code
		want    bool
	}{
		{blockedByPDB, report.PDBBlocks, false},
		{blockedByPDB, report.ProbablyRemovable, true},
		{blockedByPDB, report.PodsFitNowhere, true},
		{"Can't replace with a cheaper node", report.PodsFitNowhere, false},
		{"Can't replace with a cheaper node", report.PDBBlocks, true},
		{"A message of a later Karpenter", report.ProbablyRemovable, false},
	} {
		found := []check.Finding{check.NewFinding(test.found, report.Likely, report.Subject{Kind: "Node", Name: "n1"}, "")}
		if got := isEventOutdated(&corev1.Event{Message: test.message}, found); got != test.want {
			t.Errorf("%q with %s: got outdated %t, want %t", test.message, test.found, got, test.want)
		}
	}
}
