package cli

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/test/cases"
)

func TestScreenHasTheRemedyOfARefusedDebugPod(t *testing.T) {
	bundle := cases.Path(t, "inputs/pod-security-rejects-the-debug-pod/bundle")
	out, _ := run(t, ExitReport, "explain", "pod", "analytics-exporter-fast-54bc95c497-g9xn8", "--from", bundle)
	if !strings.Contains(out, "--node-pod-namespace=kube-system") {
		t.Errorf("the screen names no other namespace:\n%s", out)
	}
}
