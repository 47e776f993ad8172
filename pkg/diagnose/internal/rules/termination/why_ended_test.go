package termination

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestTheLineThatTells(t *testing.T) {
	for _, m := range [][2]string{
		{"panic: nil map\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:10 +0x1d", "panic: nil map"},
		{"Traceback (most recent call last):\n  File \"a\"\nKeyError: 'DB'", "KeyError: 'DB'"},
		{"starting\nERROR: no licence\nbye", "ERROR: no licence"},
		{"one\ntwo\n", "two"},
		{"", ""},
	} {
		if got := mostInformativeLine(m[0]); got != m[1] {
			t.Errorf("%q: %q", m[0], got)
		}
	}
}

func TestOtherArchitecture(t *testing.T) {
	for _, m := range [][3]string{
		{"gcr.io/kuar-demo/kuard-amd64:blue", "arm", "amd64"}, {"arm64v8/nginx:1", "amd64", "arm64"}, {"arm32v7/nginx", "arm64", ""},
		{"gcr.io/kuar-demo/kuard-amd64:blue", "amd64", ""}, {"example.com/charm/web:1", "amd64", ""},
	} {
		node := &corev1.Node{Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{Architecture: m[1]}}}
		pod := &facts.Pod{Node: &facts.Node{Object: node}}
		if got := incompatibleArchitecture(pod, facts.Container{Image: m[0]}); got != m[2] {
			t.Errorf("%s on %s: %q", m[0], m[1], got)
		}
	}
}

func TestUsualFaults(t *testing.T) {
	for _, m := range []struct {
		image string
		code  int32
		says  string
	}{
		{"registry.k8s.io/coredns/coredns:v1.11.1", 1, "forwards to itself"},
		{"registry.example:5000/elastic/elasticsearch@sha256:1", 78, "vm.max_map_count"},
		{"registry.k8s.io/metrics-server/metrics-server:v0.7.0", probeFailureCode, "10250"},
		{"grafana/grafana:11", probeFailureCode, ""},
		{"example.com/web:1", 1, ""},
	} {
		if got := imageHint(facts.Container{Image: m.image}, m.code); !strings.Contains(got, m.says) || (m.says == "" && got != "") {
			t.Errorf("%s: %q", m.image, got)
		}
	}
}
