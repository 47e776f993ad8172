package gap

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestAdviceFor(t *testing.T) {
	for detail, want := range map[string]Advice{
		"": {Text: "cgroup stats: collect with --access=node", Flag: "--access=node", Missing: "cgroup stats: not read"},
		"not read with --access=api; use --access=node": {
			Text: "cgroup stats: not read with --access=api; use --access=node", Flag: "--access=node", Missing: "cgroup stats: not read with --access=api"},
		"no image (429 (slow down)); set a mirror": {
			Text: "cgroup stats: no image (429 (slow down)); set a mirror", Action: "cgroup stats: no image; set a mirror"},
		"use --via: a policy rejects it (no (really))": {
			Text: "cgroup stats: use --via: a policy rejects it (no (really))", Action: "cgroup stats: use --via: a policy rejects it"},
	} {
		want.Sources = "cgroup stats"
		want.Why = strings.TrimPrefix(want.Text, "cgroup stats: ")
		want.Needed = true
		g := New("nodes/n1/root/sys/fs/cgroup", report.FailureRefused, detail, "the cause", "the debug pod")
		if got := AdviceFor(report.ContainerMemoryLimitOOM, []report.Gap{g}); got != want {
			t.Errorf("%q: got %+v, want %+v", detail, got, want)
		}
	}
}

func TestRefusedDebugPodLeadsOverExec(t *testing.T) {
	const exec = "needs create pods/exec in namespace shop"
	options := nodepod.Options{Namespace: "noderes"}
	for message, leads := range map[string]bool{
		"ValidatingAdmissionPolicy 'images' denied request: the image must be busybox": true,
		"violates PodSecurity baseline": true,
		"exceeded quota":                true,
		"unable to validate against any security context constraint": true,
		"GKE Warden rejected the request":                            false,
		"pods is forbidden":                                          false,
	} {
		refusal := nodepod.Refusal(options, 403, message)
		got := AdviceFor(report.EvidenceMissing, []report.Gap{
			New("nodes/n1/root/sys/fs/cgroup", report.FailureForbidden, refusal, "the cause", "the debug pod"),
			New("nodes/n1/root/sys/fs/cgroup/kubepods/pod1/app/cpu.stat", report.FailureForbidden, exec, "throttling", ""),
		})
		if strings.Contains(got.Text, refusal) != leads || strings.Contains(got.Text, exec) == leads {
			t.Errorf("%s: %s", message, got.Text)
		}
	}
}
