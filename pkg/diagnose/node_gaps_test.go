package diagnose

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/admission"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The fix of a gap names what was missing, and nothing that was there.
func TestFixes(t *testing.T) {
	const forbidden, busy = `"reason": "Forbidden", "detail": "needs get nodes/proxy"`, `"reason": "Unreadable", "detail": "503 Service Unavailable"`
	const scope = "nodes/smt2/root/sys/fs/cgroup/kubepods.slice/cri-containerd-1.scope"
	for _, c := range []struct {
		gone []string // folders and files of the node
		gaps string
		want map[string]string // the fix by the gap's end
	}{
		{[]string{"configz.json"}, `{"path": "nodes/smt2/configz.json", ` + forbidden + `}`, map[string]string{"configz.json": "get nodes/proxy (kubelet /configz)", "nodes/smt2": "get nodes/proxy (kubelet /configz)"}},
		{[]string{"configz.json"}, `{"path": "nodes/smt2/configz.json", ` + busy + `}`, map[string]string{"configz.json": "another run, once the kubelet answers /configz"}},
		{[]string{"configz.json"}, `{"path": "nodes/smt2/configz.json", "reason": "Refused", "detail": "policy"}`, map[string]string{"configz.json": "an exception from the cluster's policy, for the kubelet's /configz"}},
		{[]string{"root/proc"}, `{"path": "nodes/smt2/root/proc/1", "reason": "Forbidden", "detail": "hidden"}`, map[string]string{"proc/1": "access to the node's /proc"}},
		{[]string{"root/sys/fs/cgroup/kubepods.slice", "samples"}, `{"path": "nodes/smt2/root/sys/fs/cgroup", "reason": "Forbidden", "detail": "Permission denied"}`,
			map[string]string{"sys/fs/cgroup": "the debug pod with --privileged"}},
		{[]string{"root", "samples"}, `{"path": "nodes/smt2/root", "reason": "Refused", "detail": "no pod"}`, map[string]string{"nodes/smt2": "the debug pod"}},
		{[]string{"root", "samples", "kernel.log"}, `{"path": "nodes/smt2", "reason": "Refused", "detail": "no pod"}`, map[string]string{"kernel.log": "the debug pod"}},
		{[]string{"kernel.log"}, `{"path": "nodes/smt2/kernel.log", "reason": "Forbidden", "detail": "not permitted"}`, map[string]string{"kernel.log": "the debug pod with --privileged"}},
		{[]string{"root", "samples"}, `{"path": "nodes/smt2/root", "reason": "Refused", "detail": "exec"}, {"path": "` + scope + `", "reason": "Forbidden", "detail": "needs create pods/exec in namespace shop"}`,
			map[string]string{scope: "create pods/exec, or the debug pod"}},
	} {
		b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-pod")(t)
		for _, gone := range c.gone {
			b.Forget("nodes/smt2/" + gone)
		}
		b.Files["gaps.json"] = "[" + c.gaps + "]"
		gaps := append(explain(b, Options{}).Gaps, askForTwoCPUs(t, b).Gaps...)
		for end, want := range c.want {
			found := false
			for _, g := range gaps {
				if strings.HasSuffix(g.Wanted, end) {
					found = true
					if g.Fix != want {
						t.Errorf("%s: %+v, want %q", c.gaps, g, want)
					}
				}
			}
			if !found {
				t.Errorf("%s: no gap of %s", c.gaps, end)
			}
		}
	}
}

// What follows from a file that was not read does not repeat a long reason, which
// is in the file's own gap.
func TestLongReasonIsTheFiles(t *testing.T) {
	b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-pod")(t)
	b.Forget("nodes/smt2/root")
	b.Forget("nodes/smt2/samples")
	long := strings.Repeat("violates PodSecurity ", 20)
	b.Files["gaps.json"] = `[{"path": "nodes/smt2/root", "reason": "Refused", "detail": "` + long + `"}]`
	r := askForTwoCPUs(t, b)
	whole := false
	for _, g := range append(explain(b, Options{}).Gaps, r.Gaps...) {
		whole = whole || g.Reason == "Refused: "+long
		if !strings.Contains(g.Wanted, "/root/") && strings.Contains(g.Reason, "violates") {
			t.Errorf("%+v", g)
		}
	}
	if s := r.Findings[0].Summary; !whole || strings.Contains(s, "violates") || !strings.Contains(s, "Refused") {
		t.Errorf("whole %v, %s", whole, s)
	}
}

// askForTwoCPUs asks whether the bundle's node would admit a pod with two CPUs.
func askForTwoCPUs(t *testing.T, b *bundletest.Bundle) report.Report {
	t.Helper()
	limits := corev1.ResourceRequirements{Limits: bundletest.Amounts("cpu", "2", "memory", "64Mi")}
	pod := admission.Template{Source: "file:pod.yaml", Pod: &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "new"},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Resources: limits}}},
	}}
	r, err := WhatIf(b.Open(), pod, []string{b.Node}, WhatIfOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}
