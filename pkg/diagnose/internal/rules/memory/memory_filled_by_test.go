package memory

import (
	"fmt"
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// expect checks the findings of one code.
func expect(c bundletest.RuleCase, t *testing.T, findings []report.Finding, code report.Code) {
	t.Helper()
	bundletest.CheckWording(t, slices.DeleteFunc(slices.Clone(findings), func(f report.Finding) bool { return f.Code != code }), c.Wording)
	for _, wrong := range c.Check(findings, []report.Code{code}) {
		t.Error(wrong)
	}
}

// What the memory-backed volumes may take of the limit, and what they hold.
func TestVolumeRoom(t *testing.T) {
	for _, c := range []struct {
		name   string
		edit   func(*bundletest.Bundle)
		values string
	}{
		{"none", func(*bundletest.Bundle) {}, "/dev/shm"},
		{"larger than the limit", func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "200Mi") }, "200Mi 128Mi"},
		{"that fits", func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "96Mi") }, "96Mi 32Mi"},
		{"without a size", func(b *bundletest.Bundle) {
			bundletest.MemoryVolume(b, "96Mi")
			b.Pod().Spec.Volumes[len(b.Pod().Spec.Volumes)-1].EmptyDir.SizeLimit = nil
		}, "sizeLimit"},
		{"that was measured", func(b *bundletest.Bundle) {
			bundletest.MemoryVolume(b, "200Mi")
			b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"pods":[{"podRef":{"uid":%q},"volume":[{"name":"scratch","usedBytes":104857600}]}]}`, b.Pod().UID)
		}, "scratch 100Mi"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundletest.CachePod(t)
			uses(b, "app", 5<<20, 105<<20, 105<<20)
			uses(b, bundletest.PodGroup, 7<<20, 105<<20, 105<<20)
			c.edit(b)
			expect(bundletest.RuleCase{Want: []string{"memory-filled-by-tmpfs@app proven"}, Has: details{Values: []string{c.values}}}, t, findings(b, false), report.MemoryFilledByTmpfs)
		})
	}
}

// Page cache that fills a limit is a harm only where it is needed again.
func TestCacheHarm(t *testing.T) {
	thrash := details{Values: []string{string(report.MemoryReclaimThrash)}}
	for name, c := range map[string]struct {
		edit        func(*bundletest.Bundle)
		has, hasNot details
	}{
		"harmless":         {func(*bundletest.Bundle) {}, details{}, thrash},
		"needed":           {thrashes, thrash, details{}},
		"needed, no harm":  {func(b *bundletest.Bundle) { refaulted(b, "app", 12, 0) }, details{Values: []string{"12"}}, thrash},
		"not known at all": {(*bundletest.Bundle).OneReading, details{Values: []string{"88.1% 128Mi"}}, thrash},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundletest.CachePod(t)
			c.edit(b)
			expect(bundletest.RuleCase{Loose: true, Want: []string{"memory-filled-by-page-cache@app proven"}, Has: c.has, HasNot: c.hasNot, Wording: bundletest.InSummary}, t, findings(b, false), report.MemoryFilledByPageCache)
		})
	}
}
