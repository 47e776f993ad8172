package questions

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

func TestSharedPoolOfUncountable(t *testing.T) {
	for _, c := range []struct{ cpu, code, text string }{
		{"-2", "shared-pool-no-limit", "its CPU request is -2, not above zero"},
		{"1e30", "shared-pool-fractional-cpu", "1e30 CPUs, which overflows int64"},
		{"1E", "shared-pool-fractional-cpu", "1E CPUs, which overflows int64"},
		{"200m", "shared-pool-fractional-cpu", "200m, which is not a whole number of CPUs"},
	} {
		b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t)
		b.Pod().Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: bundletest.Amounts("cpu", c.cpu, "memory", "64Mi"), Limits: bundletest.Amounts("cpu", c.cpu, "memory", "64Mi")}
		b.Pod().Status.ContainerStatuses[0].AllocatedResources = nil
		b.Pod().Status.ContainerStatuses[0].Resources = nil
		r, err := diagnose.Pod(b.Open(), "shop", "frac", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		found := ""
		for _, f := range r.Findings {
			if string(f.Code) == c.code {
				found = f.Summary
			}
		}
		if !strings.Contains(found, c.text) {
			t.Errorf("%s: %q, want %q", c.cpu, found, c.text)
		}
	}
}
