package facts

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestKubeletFaults(t *testing.T) {
	for _, c := range []struct {
		version string
		fault   KubeletFault
		want    string // "" for none
	}{
		{"v1.17.9", LosesCPUs, ""},
		{"v1.18.0", LosesCPUs, "fixed in 1.18.4"},
		{"v1.18.3-gke.100", LosesCPUs, "fixed in 1.18.4"},
		{"v1.18.4", LosesCPUs, ""},
		{"v1.19.0", LosesCPUs, ""},
		{"v1.21.9", CountsEnded, ""},
		{"v1.22.4+k3s1", CountsEnded, "fixed in 1.22.9"},
		{"v1.22.9", CountsEnded, ""},
		{"v1.23.5", CountsEnded, "fixed in 1.23.6"},
		{"v1.24.0", CountsEnded, ""},
		{"v1.31.4", LosesKubepods, "fixed in 1.32.0"},
		{"v1.37.2", LosesKubepods, ""},
		{"", LosesCPUs, ""},
		{"unknown", LosesCPUs, ""},
	} {
		node := &corev1.Node{}
		node.Status.NodeInfo.KubeletVersion = c.version
		if got := (&Node{Object: node}).Fault(c.fault); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.version, got, c.want)
		}
	}
	if got := (&Node{}).Fault(LosesCPUs); got != "" {
		t.Errorf("without a node: %q", got)
	}
}
