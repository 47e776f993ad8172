package admission

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A pod of the bundle whose request the sums do not hold leaves the fit check
// unknown; it is not counted wrapped around.
func TestWhatIfAmongUncountable(t *testing.T) {
	for _, c := range []struct{ cpu, memory string }{{"-2", "64Mi"}, {"1e30", "64Mi"}, {"100m", "16Ei"}, {"100m", "-1Gi"}} {
		b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t)
		b.Pod().Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: cpuAndMemory(c.cpu, c.memory), Limits: cpuAndMemory(c.cpu, c.memory)}
		b.Pod().Status.ContainerStatuses[0].AllocatedResources = nil
		b.Pod().Status.ContainerStatuses[0].Resources = nil
		r := ask(t, b.Open(), newPod(cpuAndMemory("100m", "64Mi")), "smt2")
		for _, f := range r.Findings {
			if f.Confidence == report.Proven && (f.Code == report.WouldBeAdmittedNow || f.Code == report.FitCheckRefused) {
				t.Errorf("%v: %s proven: %s", c, f.Code, f.Summary)
			}
		}
		told := false
		for _, g := range r.Gaps {
			told = told || strings.Contains(g.Reason, "shop/frac requests")
		}
		if !told {
			t.Errorf("%v: no gap names the pod: %+v", c, r.Gaps)
		}
	}
}

// The sum of two amounts that int64 holds is shown whole.
func TestMisfitSum(t *testing.T) {
	m := fitFailure{resource: corev1.ResourceMemory, used: 5 << 60, requested: 5 << 60}
	if got := m.formatTotal(); got != "10Ei" {
		t.Error(got)
	}
	m = fitFailure{resource: corev1.ResourceCPU, used: 1500, requested: 500}
	if got := m.formatTotal(); got != "2" {
		t.Error(got)
	}
}
