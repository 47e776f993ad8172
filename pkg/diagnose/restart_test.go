package diagnose

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// startCodes are what can be said of the next start.
var startCodes = []report.Code{report.ReservedMemoryMismatch, report.TooManyNUMANodes, report.KubeletCheckpointInvalid, report.KubeletConfigInvalid,
	report.KubeletWouldHang, report.WouldBeRefusedNow, report.ReadmissionRefused, report.RecreatedOtherwise, report.WouldBeAdmittedNow}

// What a start with other settings would do stands in place of what is found of
// the next one.
func TestSuppose(t *testing.T) {
	one, two := bundletest.AdjacentThreads(8, 2, 8, 8), bundletest.AdjacentThreads(8, 2, 4, 4)
	full := bundletest.OnMachine(one, bundletest.WithOptions("full-pcpus-only"), "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4"))
	split := bundletest.OnMachine(two, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4"))
	spread := bundletest.OnMachine(one, map[string]any{"cpuManagerPolicyOptions": map[string]string{"distribute-cpus-across-cores": "true"}, "featureGates": map[string]bool{"CPUManagerPolicyAlphaOptions": true}},
		"0,4-7", bundletest.CPUAssignments("a app 1-3"), bundletest.GuaranteedPod("a", 1, "3"))
	gated := func(on func(testing.TB) *bundletest.Bundle) func(testing.TB) *bundletest.Bundle {
		return func(t testing.TB) *bundletest.Bundle {
			b := on(t)
			b.SetKubeletConfig(map[string]any{"featureGates": map[string]bool{"NodeSwap": true, "SidecarContainers": false, "CPUManagerPolicyAlphaOptions": true}})
			return b
		}
	}
	for _, tc := range []struct {
		name string
		on   func(testing.TB) *bundletest.Bundle
		set  string
		want []string
		text string
	}{
		{"a downgrade of a full node", full, "kubeletVersion=1.36", []string{"readmission-refused likely", "would-be-refused-now likely"}, "Started with kubeletVersion=1.36"},
		{"an upgrade of it", bundletest.InVersion(full, "v1.36.3"), "kubeletVersion=1.37", []string{"would-be-admitted-now likely"}, "kubelet 1.37 rules"},
		{"an upgrade to 1.38", full, "kubeletVersion=1.38", []string{"would-be-admitted-now likely"}, "same placement if recreated"},
		{"an upgrade that places pods made anew otherwise", spread, "kubeletVersion=1.38", []string{"recreated-otherwise likely", "would-be-admitted-now likely"}, "1 pod would get different CPUs or memory"},
		{"an upgrade to a version without two of the gates", gated(spread), "kubeletVersion=1.38",
			[]string{"kubelet-config-invalid proven", "kubelet-config-invalid proven", "recreated-otherwise likely"}, "unrecognized feature gate: NodeSwap"},
		{"another policy of the Topology Manager", split, "topologyManagerPolicy=single-numa-node", []string{"readmission-refused likely", "would-be-refused-now likely"}, "Topology locality"},
		{"best-effort", split, "topologyManagerPolicy=best-effort", []string{"would-be-admitted-now likely"}, "readmits 1 pod"},
		{"another policy of the CPU Manager", split, "cpuManagerPolicy=none", []string{"kubelet-checkpoint-invalid proven"}, "cpu_manager_state"},
		{"other reserved CPUs", split, "reservedSystemCPUs=2", []string{"kubelet-checkpoint-invalid proven"}, "not all reserved cpus"},
		{"an option that is alpha", split, "cpuManagerPolicyOptions.align-by-socket=true", []string{"kubelet-config-invalid proven"}, "Alpha-level Options not enabled"},
		{"the Memory Manager without reservedMemory", split, "memoryManagerPolicy=Static,evictionHard.memory.available=100Mi", []string{"reserved-memory-mismatch proven"}, "memory: 100Mi"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			set, err := kubelet.ParseSettings([]string{tc.set})
			if err != nil {
				t.Fatal(err)
			}
			r := explainNode(tc.on(t), Options{Set: set})
			var got []string
			text := r.Versions.Replay
			for _, f := range r.Findings {
				if slices.Contains(startCodes, f.Code) {
					got = append(got, string(f.Code)+" "+string(f.Confidence))
					text += "\n" + f.Summary
					for _, m := range f.Remedies {
						text += "\n" + m.Patch
					}
				}
			}
			if strings.Join(got, ", ") != strings.Join(tc.want, ", ") {
				t.Errorf("%q, want %q\n%s", got, tc.want, text)
			}
			if !strings.Contains(text, tc.text) {
				t.Errorf("lacks %q: %s", tc.text, text)
			}
			for _, w := range bundletest.Malformed(r.Findings) {
				t.Error(w)
			}
		})
	}
}

// A pod that runs without an entry differs from the replay by what is absent.
func TestMissingEntryIsEvidence(t *testing.T) {
	for _, ids := range [][]string{{"0", "1"}, {"0", "2"}} {
		b := bundletest.SparseNUMA(ids...)(t)
		b.SetKubeletConfig(map[string]any{"topologyManagerPolicyOptions": map[string]string{}})
		running := bundletest.GuaranteedPod("a", 1, "2")
		b.Pods = []corev1.Pod{running}
		r := explainNode(b, Options{})
		p, err := Placement(b.Open(), "n1", Options{})
		if err != nil {
			t.Fatal(err)
		}
		pod, err := Pod(b.Open(), "ns", "a", Options{})
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		for _, f := range append(append(r.Findings, p.Findings...), pod.Findings...) {
			if f.Code != report.PlacementDiffers {
				continue
			}
			found++
			if !slices.ContainsFunc(f.Because, func(e report.Evidence) bool { return e.Field == "entries[a][app]" && e.Value == "absent" }) {
				t.Errorf("%v: %s lacks the absent entry: %+v", ids, f.Summary, f.Because)
			}
		}
		if found == 0 {
			t.Errorf("%v: no %s", ids, report.PlacementDiffers)
		}
	}
}
