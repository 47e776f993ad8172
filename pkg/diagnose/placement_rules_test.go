package diagnose

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TestPlacement asks about whole nodes.
func TestPlacement(t *testing.T) {
	eight := bundletest.AdjacentThreads(8, 2, 8, 8)
	for _, tc := range []struct {
		name string
		on   func(testing.TB) *bundletest.Bundle
		edit func(*bundletest.Bundle)
		want []string // code@subject confidence
		text string
	}{
		{name: "replayed", on: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 4-5", "b app 2-3"), bundletest.GuaranteedPod("a", 2, "2"), bundletest.GuaranteedPod("b", 1, "2")), want: []string{"placement-replayed@n1 proven"}, text: "the 2 pods"},
		{name: "an empty node", on: bundletest.OnMachine(eight, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), want: []string{"placement-replayed@n1 proven"}, text: "No container has exclusive CPUs"},
		{name: "policies none", on: bundletest.OnMachine(eight, nil, "", nil, bundletest.GuaranteedPod("a", 1, "2")), edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"})
			b.Forget(b.Root("var"))
		}, want: []string{"placement-replayed@n1 proven"}, text: "policies are none"},
		{name: "one needs others", on: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 4-5", "b app 2-3"), bundletest.GuaranteedPod("a", 1, "2"), bundletest.GuaranteedPod("b", 2, "2")), want: []string{"placement-needs-gone-pods@n1 likely"}, text: "1 of the 2 pods"},
		{name: "one differs", on: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "2")), want: []string{"placement-differs-from-replay@n1 proven"}},
		{name: "an entry of a pod that nobody lists", on: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-3", "x app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), want: []string{"placement-replayed@n1 likely"}, text: "entries for 1 pod"},
		{name: "a record that the next start refuses, and the replay gives", on: bundletest.OnMachine(bundletest.Hybrid(), nil, "2-7", bundletest.CPUAssignments("a app 0-1"), bundletest.GuaranteedPod("a", 1, "2")), want: []string{"placement-replayed@n1 proven"}, text: "would still reject"},
		{name: "no checkpoint", on: bundletest.OnMachine(eight, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "2")), edit: func(b *bundletest.Bundle) { b.Forget(b.Root("var")) }, want: []string{"evidence-missing@n1 proven"}},
		{name: "a record that the kubelet refuses", on: bundletest.OnMachine(eight, nil, "0-5", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), want: []string{"evidence-missing@n1 proven"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := tc.on(t)
			if tc.edit != nil {
				tc.edit(b)
			}
			r, err := Placement(b.Open(), "n1", Options{})
			if err != nil {
				t.Fatal(err)
			}
			for _, wrong := range bundletest.Malformed(r.Findings) {
				t.Error(wrong)
			}
			var got []string
			for _, f := range r.Findings {
				switch f.Code {
				case report.PlacementReplayed, report.PlacementNeedsGonePods, report.PlacementDiffers, report.EvidenceMissing:
					got = append(got, fmt.Sprintf("%s@%s %s", f.Code, f.Subject.Name, f.Confidence))
					if !strings.Contains(f.Summary, tc.text) {
						t.Errorf("summary lacks %q: %s", tc.text, f.Summary)
					}
				}
			}
			if strings.Join(got, "; ") != strings.Join(tc.want, "; ") {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
	if _, err := Placement(bundletest.OnMachine(eight, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "2"))(t).Open(), "n2", Options{}); err == nil {
		t.Error("a node that is not there: no error")
	}
}

// A node with every CPU pinned is replayed and searched in time.
func TestPlacementOfManyPods(t *testing.T) {
	rows := bundletest.AdjacentThreads(512, 2, 64, 16)
	var pods []corev1.Pod
	var entries []string
	for i := range 248 {
		name := fmt.Sprintf("p%03d", i)
		// Pairs have changed places, so that every other one needs pods that are gone.
		first := 2 + 2*(i^1)
		pods, entries = append(pods, bundletest.GuaranteedPod(name, i%60, "2")), append(entries, fmt.Sprintf("%s app %d-%d", name, first, first+1))
	}
	start := time.Now()
	r, err := Placement(bundletest.OnMachine(rows, nil, "0-1,498-511", bundletest.CPUAssignments(entries...), pods...)(t).Open(), "n1", Options{})
	if err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > time.Minute {
		t.Errorf("took %s", took)
	}
	if data, _ := json.Marshal(r); len(data) > 190_000 {
		t.Errorf("a report of %d bytes", len(data))
	}
}
