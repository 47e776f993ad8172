package questions

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestRemediesFollowThePlatform(t *testing.T) {
	for name, c := range map[string]struct {
		edit    func(*corev1.Node)
		program string // of a command for the node, "" for none
		kubelet bool   // its configuration can be changed
	}{
		"own machine":  {func(*corev1.Node) {}, "ssh", true},
		"kind":         {func(n *corev1.Node) { n.Spec.ProviderID = "kind://podman/kind/" + n.Name }, "podman", true},
		"minikube":     {func(n *corev1.Node) { n.Labels["minikube.k8s.io/name"] = "dev" }, "minikube", true},
		"Talos":        {func(n *corev1.Node) { n.Status.NodeInfo.OSImage = "Talos (v1.11.2)" }, "", true},
		"EKS AutoMode": {func(n *corev1.Node) { n.Labels["eks.amazonaws.com/compute-type"] = "auto" }, "", false},
	} {
		b := bundletest.ThrottledPod(t)
		c.edit(b.Object())
		s := b.Open()
		n := facts.NewNode(s, b.Node, s.Manifest().CapturedAt)
		shell := nodefix.RestrictToPlatform(s, check.Remedy{Steps: nodefix.Shell(n, change.Reads, "df -h")})
		if (c.program != "" && !shell.Steps.Runs(c.program)) || (c.program == "" && (len(shell.Steps) > 0 || !shell.Cautions.Has(report.CautionPrecondition))) {
			t.Errorf("%s: %q, %v", name, shell.Steps, shell.Cautions)
		}
		config := nodefix.RestrictToPlatform(s, check.Remedy{Steps: change.KubeletConfig(b.Node, change.Field("static", "cpuManagerPolicy"))})
		if kept := len(config.Steps.Edits()) > 0; kept != c.kubelet {
			t.Errorf("%s: the edit of the kubelet's configuration is kept: %v", name, kept)
		}
	}
}

func TestAnswerNamesAnUnknownKubeletVersion(t *testing.T) {
	for version, rules := range map[string]string{"v1.29.15": "1.30", "v1.30.14": "", "v1.38.0": "", "v1.39.1": "1.38"} {
		b := bundletest.ThrottledPod(t)
		b.Object().Status.NodeInfo.KubeletVersion = version
		r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if _, named, _ := strings.Cut(r.Answer.Proof, " is treated as "); named[:min(len(named), 4)] != rules {
			t.Errorf("%s: %q", version, r.Answer.Proof)
		}
	}
}
