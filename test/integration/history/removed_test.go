package history

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// The cluster has no trace of a node that went 9 hours ago, nor of its pod.
func TestRemovedHoursAgo(t *testing.T) {
	kubeconfig, err := live.Kubeconfig("removed", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	const pod = "web-5d8f7c9b6d-bbbbb"
	for want, subject := range map[string][]string{"map[ip-n:Karpenter " + pod + ":Karpenter]": {"node", "ip-n"}, "map[" + pod + ":Karpenter]": {"pod", pod, "-n", "moved"}} {
		args := append([]string{"explain", "-o=json", "--access=api", "--since=12h", "--prometheus=" + live.address, "--until=" + live.now.Format(time.RFC3339)}, subject...)
		out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, args...)
		var r report.Report
		if err != nil || json.Unmarshal(out, &r) != nil || r.Answer == nil {
			t.Fatalf("%v: %v\n%s%s", subject, err, errs, out)
		}
		got := map[string]string{}
		for _, removal := range r.Findings[r.LeadIndex()].Removals {
			got[removal.Subject.Name] = removal.Actor
			if late := removal.At.Sub(live.ago(9)); removal.Cause != "Drifted" || removal.Confidence == report.Proven || late.Abs() > 3*time.Minute {
				t.Errorf("%v: %+v", subject, removal)
			}
		}
		if fmt.Sprint(got) != want || r.Answer.Role == report.RoleHealthy {
			t.Errorf("%v: %v, want %s; %+v", subject, got, want, r.Answer)
		}
	}
}
