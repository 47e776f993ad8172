package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func nodeWithLog(t *testing.T, log, providerID string) report.Report {
	t.Helper()
	b := bundletest.ExclusivePod(t)
	b.Files["nodes/"+b.Node+"/kernel.log"] = log
	b.Object().Spec.ProviderID = providerID
	r, err := Node(b.Open(), b.Node, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestKernelLogThatShowsNothingIsAGap(t *testing.T) {
	for log, want := range map[string]bool{
		"[    0.000000] Linux version 6.12.0\n": false,
		"[    0.000000] Linux vers":             true,
		"Permission denied (publickey).\n":      true,
	} {
		unreadable := slices.ContainsFunc(nodeWithLog(t, log, "").Gaps, func(g report.Gap) bool {
			return g.Source == report.SourceKernelLog && g.Failure == report.FailureUnreadable
		})
		if unreadable != want {
			t.Errorf("%q: a gap: %t", log, unreadable)
		}
	}
}

// No kill of the node's own shows which container of the host it is.
func TestContainerBesideAKindNode(t *testing.T) {
	log := fmt.Sprintf("[ 4000.000000] mysqld invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=0\n"+
		"[ 4000.000000] memory: usage 262144kB, limit 262144kB, failcnt 311\n"+
		"[ 4000.000000] oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=/,mems_allowed=0,oom_memcg=%[1]s,task_memcg=%[1]s,task=mysqld,pid=7,uid=0\n"+
		"[ 4000.000000] Memory cgroup out of memory: Killed process 7 (mysqld) total-vm:4kB, anon-rss:3kB, file-rss:2kB\n",
		"/system.slice/docker-"+strings.Repeat("c", 64)+".scope")
	for providerID, want := range map[string]bool{"": true, "kind://docker/kind/smt2": false, "k3s://k3d-dev-server-0": false} {
		if got := bundletest.HasCode(nodeWithLog(t, log, providerID).Findings, report.ServiceMemoryLimitOOM); got != want {
			t.Errorf("provider %q: the kill counts as the node's: %t", providerID, got)
		}
	}
}

func TestWhatIfNamesAnUnknownKubeletVersion(t *testing.T) {
	for version, want := range map[string]bool{"v1.28.3": true, "v1.33.4": false} {
		b := bundletest.ExclusivePod(t)
		bundletest.WithVersion(version)(b)
		if proof := askForTwoCPUs(t, b).Answer.Proof; strings.Contains(proof, "1.30") != want {
			t.Errorf("%s: %q", version, proof)
		}
	}
}
