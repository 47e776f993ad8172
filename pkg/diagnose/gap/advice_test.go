package gap

import (
	"strings"
	"testing"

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
