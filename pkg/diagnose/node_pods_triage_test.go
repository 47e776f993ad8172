package diagnose

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload/debugpod"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// A node's answer can skip a pod whose status and counters are unremarkable. So no killed or throttled pod may look like that.
func TestSweepTriageKeepsKilledAndThrottledPods(t *testing.T) {
	compared := 0
	for _, name := range cases.Bundles() {
		if s, err := bundletest.CaseSnapshot(name); err == nil {
			compared += checkTriage(t, name, s)
		}
	}
	if compared == 0 {
		t.Error("no killed or throttled pod has a healthy status")
	}
}

// checkTriage returns the number of pods whose problem shows only in their counters.
func checkTriage(t *testing.T, bundle string, s *snapshot.Snapshot) (compared int) {
	t.Helper()
	const mostPods = 40
	pods, _ := s.Pods()
	for i := range pods[:min(len(pods), mostPods)] {
		pod := facts.NewPod(facts.NewNode(s, pods[i].Spec.NodeName, time.Time{}), &pods[i])
		if pod.GroupsErr != nil || !statusLooksHealthy(&pods[i], pod.At) || debugpod.Is(&pods[i]) {
			continue
		}
		r, err := Pod(s, pods[i].Namespace, pods[i].Name, Options{})
		if err != nil || !warnsOfKillOrThrottling(r) {
			continue
		}
		compared++
		if !hasNotableCounters(pod) {
			t.Errorf("%s: pod %s has %s, but no notable counters", bundle, pods[i].Name, r.Answer.Code)
		}
	}
	return compared
}

func warnsOfKillOrThrottling(r report.Report) bool {
	if r.Answer == nil || r.Answer.Role != report.RoleCause || r.Answer.Action == report.ActionOK {
		return false
	}
	lead := r.Findings[r.LeadIndex()]
	showsInCounters := lead.Occurred != nil || lead.Code == report.CPUQuotaThrottled
	return showsInCounters && lead.Severity != report.Info && lead.Subject.Kind == "Pod" && !lead.OfWorkload
}
