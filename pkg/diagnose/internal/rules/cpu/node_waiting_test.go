package cpu

import (
	"regexp"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	starvedCase = "cpu/starved-until-the-liveness-probe-fails/"
	starvedName = "linstor-controller-6c8d7f9b54-k4w9d"
)

func findingOf(list []report.Finding, code report.Code) (report.Finding, bool) {
	i := slices.IndexFunc(list, func(f report.Finding) bool { return f.Code == code })
	if i < 0 {
		return report.Finding{}, false
	}
	return list[i], true
}

// The sample and the totals both show a demand of 91% of a CPU, which is rounded up.
var starvedRequest = regexp.MustCompile(`linstor-controller .*requests.cpu=9[12]0m$`)

func TestStarvedPodHasOneFixAtBothMoments(t *testing.T) {
	for _, bundle := range []string{"bundle", "bundle-running"} {
		b := wholeNode(starvedCase+bundle, "storage", starvedName)(t)
		b.Events = bundletest.Recorded(starvedCase+bundle, "storage", starvedName)(t).Events
		for code, node := range map[report.Code]bool{report.CPUStarvedByWeight: false, report.NodeCPUBusy: true} {
			if f, found := findingOf(findings(b, node), code); !found || !slices.ContainsFunc(bundletest.Changes(f.Remedies[0].Edits), starvedRequest.MatchString) {
				t.Errorf("%s, %s: %+v", bundle, code, f.Remedies)
			}
		}
	}
}

func TestTotalsWithAnotherExplanationAreNoStarvation(t *testing.T) {
	const container = "linstor-controller"
	for name, edit := range map[string]func(*bundletest.Bundle){
		"it waited little": func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "cpu.pressure", "some avg10=0.00 avg60=0.00 avg300=0.00 total=400000000")
		},
		"it waited for its own threads": func(b *bundletest.Bundle) {
			b.Set(bundletest.PodGroup, "cpu.stat", map[string]int64{"usage_usec": 8_000_000_000})
		},
		"it waited for its quota": func(b *bundletest.Bundle) { b.Container(container).Resources.Limits = bundletest.Amounts("cpu", "60m") },
		"it requests enough":      func(b *bundletest.Bundle) { b.Container(container).Resources.Requests = bundletest.Amounts("cpu", "1") },
		"no probe failed":         func(b *bundletest.Bundle) { b.Events = []corev1.Event{} },
		"the kernel has no PSI":   func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "cpu.pressure") },
	} {
		b := bundletest.Recorded(starvedCase+"bundle", "storage", starvedName)(t)
		if _, found := findingOf(findings(b, false), report.CPUStarvedByWeight); !found {
			t.Fatal("the unchanged pod is not starved")
		}
		edit(b)
		if f, found := findingOf(findings(b, false), report.CPUStarvedByWeight); found {
			t.Errorf("%s: %s", name, f.Summary)
		}
	}
}

// Without events, nothing shows that the pod in back-off is starved, but nothing shows that it is not.
func TestBusyNodeRaisesNoWeightAboveAPodThatMayWait(t *testing.T) {
	b := wholeNode(starvedCase+"bundle", "storage", starvedName)(t)
	f, found := findingOf(findings(b, true), report.NodeCPUBusy)
	if !found || slices.ContainsFunc(f.Remedies, func(r report.Remedy) bool { return len(r.Edits) > 0 }) {
		t.Errorf("%+v", f.Remedies)
	}
}
