package factstest

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TestConfigFile: without /configz the file counts that the kubelet was started with, and proves nothing.
func TestConfigFile(t *testing.T) {
	const head = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	for name, c := range map[string]struct {
		files  map[string]string
		limit  int64
		memory string // evictionHard memory.available
		source string
	}{
		"kubeadm": {map[string]string{"var/lib/kubelet/config.yaml": head + "podPidsLimit: 700\n"}, 700, "100Mi", "node:/var/lib/kubelet/config.yaml"},
		"kubeadm's kubeconfig is none": {map[string]string{
			"etc/kubernetes/kubelet.conf": "apiVersion: v1\nkind: Config\npodPidsLimit: 5\n",
			"var/lib/kubelet/config.yaml": head + "podPidsLimit: 700\n"}, 700, "100Mi", "node:/var/lib/kubelet/config.yaml"},
		"OpenShift": {map[string]string{"etc/kubernetes/kubelet.conf": `{"kind": "KubeletConfiguration", "podPidsLimit": 4096}`}, 4096, "100Mi", "node:/etc/kubernetes/kubelet.conf"},
		"EKS, with what was added in its folder": {map[string]string{
			"etc/kubernetes/kubelet/config.json":                     `{"kind": "KubeletConfiguration", "podPidsLimit": 9, "evictionHard": {"memory.available": "100Mi", "nodefs.available": "10%"}}`,
			"etc/kubernetes/kubelet/config.json.d/10-no-config.conf": "kind: Config\npodPidsLimit: 1\n",
			"etc/kubernetes/kubelet/config.json.d/40-nodeadm.conf":   `{"kind": "KubeletConfiguration", "podPidsLimit": 300, "evictionHard": {"memory.available": "1Gi"}}`,
		}, 300, "1Gi", "node:/etc/kubernetes/kubelet/config.json"},
		"k3s has a folder alone": {map[string]string{
			"var/lib/rancher/k3s/agent/etc/kubelet.conf.d/00-k3s-defaults.conf": head + "podPidsLimit: 100\n",
			"var/lib/rancher/k3s/agent/etc/kubelet.conf.d/90-pids.conf":         head + "podPidsLimit: 200\n",
		}, 200, "100Mi", "node:/var/lib/rancher/k3s/agent/etc/kubelet.conf.d"},
		"none": {nil, -1, "100Mi", "kubelet:/configz"},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundletest.ThrottledPod(t)
			b.Forget("nodes/smt2/configz.json")
			delete(b.Files, "gaps.json")
			for file, text := range c.files {
				b.Files[b.Root(file)] = text
			}
			n := facts.NewNode(b.Open(), "smt2", time.Time{})
			if known := n.ConfigErr == nil; known != (c.files != nil) {
				t.Fatalf("ConfigErr is %v", n.ConfigErr)
			}
			if n.Config.PodPidsLimit != c.limit || n.Config.EvictionHard["memory.available"] != c.memory || n.ConfigSource() != c.source {
				t.Errorf("got %d, %s, %s", n.Config.PodPidsLimit, n.Config.EvictionHard["memory.available"], n.ConfigSource())
			}
			findings := []check.Finding{check.NewFinding(report.PIDsLimitReached, report.Proven, n.Subject(), "", n.ConfigEvidence("podPidsLimit", "1", "")),
				check.NewFinding(report.NodeOOM, report.Proven, n.Subject(), "")}
			diagnosis.CapConfigFileConfidence(n, findings)
			if likely := findings[0].Confidence == report.Likely; likely != (c.files != nil) || findings[1].Confidence != report.Proven {
				t.Errorf("%s and %s", findings[0].Confidence, findings[1].Confidence)
			}
			told := false
			for _, g := range n.Gaps.List() {
				told = told || strings.HasSuffix(g.Wanted, "configz.json")
			}
			if !told {
				t.Error("no gap tells that the kubelet was not asked")
			}
		})
	}
}
