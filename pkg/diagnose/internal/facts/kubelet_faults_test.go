package facts_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestKubeletFaults(t *testing.T) {
	for _, c := range []struct {
		version string
		fault   facts.KubeletFault
		want    string // "" for none
	}{
		{"v1.17.9", facts.LosesCPUs, ""},
		{"v1.18.0", facts.LosesCPUs, "fixed in 1.18.4"},
		{"v1.18.3-gke.100", facts.LosesCPUs, "fixed in 1.18.4"},
		{"v1.18.4", facts.LosesCPUs, ""},
		{"v1.19.0", facts.LosesCPUs, ""},
		{"v1.21.9", facts.CountsEnded, ""},
		{"v1.22.4+k3s1", facts.CountsEnded, "fixed in 1.22.9"},
		{"v1.22.9", facts.CountsEnded, ""},
		{"v1.23.5", facts.CountsEnded, "fixed in 1.23.6"},
		{"v1.24.0", facts.CountsEnded, ""},
		{"v1.31.4", facts.LosesKubepods, "fixed in 1.32.0"},
		{"v1.37.2", facts.LosesKubepods, ""},
		{"", facts.LosesCPUs, ""},
		{"unknown", facts.LosesCPUs, ""},
	} {
		node := &corev1.Node{}
		node.Status.NodeInfo.KubeletVersion = c.version
		if got := (&facts.Node{Object: node}).Fault(c.fault); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.version, got, c.want)
		}
	}
	if got := (&facts.Node{}).Fault(facts.LosesCPUs); got != "" {
		t.Errorf("without a node: %q", got)
	}
}
