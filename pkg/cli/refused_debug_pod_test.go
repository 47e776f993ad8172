package cli

import (
	"strings"
	"testing"
)

func TestScreenHasTheRemedyOfARefusedDebugPod(t *testing.T) {
	const bundle = "../diagnose/testdata/cases/1943-pod-security-refusal-is-hidden/bundle.tar.gz"
	out, _ := run(t, ExitReport, "explain", "pod", "analytics-exporter-fast-54bc95c497-g9xn8", "--from", bundle)
	if !strings.Contains(out, "--node-pod-namespace=kube-system") {
		t.Errorf("the screen names no other namespace:\n%s", out)
	}
}
