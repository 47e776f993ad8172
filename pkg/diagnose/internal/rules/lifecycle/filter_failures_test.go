package lifecycle

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestParseFailures(t *testing.T) {
	const taint = "node(s) had untolerated taint "
	for _, c := range []struct {
		message     string
		reason      report.Reason
		key, clause string
	}{
		{"0/1 nodes are available: 1 Insufficient cpu", insufficientResources, "cpu", "the only node has insufficient cpu"},
		{"0/3 nodes are available: 3 Insufficient nvidia.com/mig-1g.5gb.", insufficientResources, "nvidia.com/mig-1g.5gb", "all 3 nodes have insufficient nvidia.com/mig-1g.5gb"},
		{"0/3 nodes are available: 1 Insufficient cpu, 2 Insufficient memory", insufficientResources, "memory", "2 of 3 nodes have insufficient memory, 1 has insufficient cpu"},
		{"0/22 nodes are available: 3 Insufficient cpu, 19 node(s) didn't match Pod's node affinity/selector", insufficientResources, "cpu", "3 of 22 nodes have insufficient cpu; 19 excluded"},
		{"0/9 nodes are available: 2 node(s) didn't match node selector, 8 Insufficient cpu", insufficientResources, "cpu", "8 of 9 nodes have insufficient cpu; 1 excluded"},
		{"No nodes are available that match all of the predicates: Insufficient cpu (1), PodToleratesNodeTaints (2)", insufficientResources, "cpu", "1 node has insufficient cpu; 2 excluded"},
		{"Failed for reason PodFitsResources and possibly others", insufficientResources, "", "each node has insufficient resources"},
		{"pod (a) failed to fit in any node\nfit failure on node (n1): Node didn't have enough resource: CPU, requested: 5\nfit failure on node (n2): MatchNodeSelector", insufficientResources, "CPU", "1 of 2 nodes has insufficient CPU; 1 excluded"},
		{"0/3 nodes are available: 3 Too many pods", tooManyPods, "pods", "every node has reached maxPods"},
		{"0/2 nodes are available: 1 " + taint + "{c: d}, 1 " + taint + "{a: b}", untoleratedTaint, "a,c", "both nodes have untolerated taints"},
		{"0/3 nodes are available: 2 " + taint + "{node-role.kubernetes.io/control-plane: }, 1 " + taint + "{a: b}", untoleratedTaint, "a", "1 of 3 nodes has the untolerated taint a, 2 are in the control plane"},
		{"0/1 nodes are available: 1 " + taint + "{reclaimable: NodeNotReady}", untoleratedTaint, "reclaimable", "the only node has the untolerated taint reclaimable"},
		{"0/1 nodes are available: 1 " + taint + "{MaxVolumeCount: }", untoleratedTaint, "MaxVolumeCount", "the only node has the untolerated taint MaxVolumeCount"},
		{`0/2 nodes are available: persistentvolumeclaim "tainted-gang" not found`, pvcNotFound, "tainted-gang", "PersistentVolumeClaim tainted-gang not found"},
		{"0/3 nodes are available: 1 Insufficient cpu, 3 pod has unbound immediate PersistentVolumeClaims.", unboundPVC, "", "the pod's PVC is not bound"},
		{"0/1 nodes are available: 1 MatchInterPodAffinity, 1 ExistingPodsAntiAffinityRulesNotMatch", "PodAntiAffinityConflict", "", "the only node is excluded by another pod's anti-affinity"},
	} {
		fs := parseFailures(c.message)
		if !fs.leadsWith(c.reason) || fs.list[0].Key != c.key || fs.headlineText() != c.clause {
			t.Errorf("%s\ngot %q from %+v", c.message, fs.headlineText(), fs.list)
		}
	}
	if fs := parseFailures("0/2 nodes are available: 2 something new"); !fs.unknown || fs.headlineText() != "" {
		t.Errorf("an unknown reason was read as %+v", fs)
	}
}

// A misspelled name in a table would silently drop a command or a detail.
func TestTablesNameKnownSteps(t *testing.T) {
	b := bundletest.OOMPod(t)
	pod := facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod())
	for _, table := range []*signatures.Table{schedulerMessages, claimErrors, volumeErrors, volumeTimeouts, genericVolumeErrors, imagePullErrors, deviceClaimErrors, diagnosis.RuntimeErrors, diagnosis.NetworkErrors} {
		for _, s := range table.Signatures() {
			e := explainSignature(pod, signatures.Match{Signature: s})
			if s.Step != "" && len(e.remedy.Steps) == 0 {
				t.Errorf("%s: unknown step %s", s.Reason, s.Step)
			}
			if s.InsteadStep != "" && len(e.alternatives[0].Steps) == 0 {
				t.Errorf("%s: unknown step %s", s.Reason, s.InsteadStep)
			}
			if name := s.Values["detail"]; name != "" && explainers[name] == nil {
				t.Errorf("%s: no detail %s", s.Reason, name)
			}
		}
	}
}
