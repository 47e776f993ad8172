package diagnose

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// explain asks about the bundle's pod.
func explain(b *bundletest.Bundle, o Options) report.Report {
	b.T.Helper()
	r, err := Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, o)
	if err != nil {
		b.T.Fatal(err)
	}
	return r
}

// explainNode asks about the bundle's node.
func explainNode(b *bundletest.Bundle, o Options) report.Report {
	b.T.Helper()
	r, err := Node(b.Open(), b.Node, o)
	if err != nil {
		b.T.Fatal(err)
	}
	return r
}

// The cut down recording answers as the whole one does.
func TestRecordedIsWhole(t *testing.T) {
	for archive, pods := range map[string][]string{
		"recordings/smt2-k612/bundle": {"shop/oom", "shop/throttled", "shop/excl-a", "shop/oom-pod", "shop/sigkill"},
		"recordings/numa4-k61/bundle": {"mill/child-oom", "mill/two-app"},
	} {
		whole := bundletest.OpenCase(t, archive)
		for _, pod := range pods {
			namespace, name, _ := strings.Cut(pod, "/")
			want, err := Pod(whole, namespace, name, Options{})
			if err != nil {
				t.Fatal(err)
			}
			got := explain(bundletest.Recorded(archive, namespace, name)(t), Options{})
			for _, r := range []*report.Report{&want, &got} { // one names the pods of all processes, the other those that were placed before
				r.Findings = slices.DeleteFunc(r.Findings, func(f report.Finding) bool {
					return f.Code == report.NodeOOMNext || f.Code == report.PlacementReplayed
				})
				if r.Placement != nil {
					r.Placement.Layout = nil // names the pods of all CPUs
				}
				if r.Decision != nil { // it and its map depend on the pods that were cut
					r.Decision = nil
					r.Answer.Figures = slices.DeleteFunc(slices.Clone(r.Answer.Figures), func(f report.Figure) bool {
						return strings.HasPrefix(f.Name, "NUMA") || f.Name == "legend"
					})
				}
				needsNewPod := pod == "shop/excl-a" || pod == "mill/two-app" // whether it fits depends on the pods that were cut
				if needsNewPod {
					r.Answer.Fix = nil
				}
				for i := range r.Findings {
					drains := slices.ContainsFunc(r.Findings[i].Remedies, func(fix report.Remedy) bool { return check.HasNodeStep(fix.Steps, check.Drains) })
					if needsNewPod || drains { // a drain warns of the pods that were cut
						r.Findings[i].Remedies = nil
					}
					if r.Findings[i].Code == report.ExclusiveCPUs {
						r.Findings[i].Arithmetic = "" // the run among those that were placed before
					}
				}
			}
			a, _ := json.Marshal(want)
			b, _ := json.Marshal(got)
			if string(a) != string(b) {
				t.Errorf("%s: the cut bundle gives\n%s\nthe whole one\n%s", pod, b, a)
			}
		}
	}
}
