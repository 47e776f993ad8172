package bundletest

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var sampleEdits = []change.Edit{
	{Object: change.Pod("shop", "web"), Type: change.TypeStrategic, Patch: []byte(`{"spec":{"containers":[{"name":"app","resources":{"limits":{"cpu":null,"memory":"256Mi"}}}]}}`)},
	{Object: change.NodePool("default"), Type: change.TypeJSON, Patch: []byte(`[{"op":"test","path":"/a","value":1},{"op":"remove","path":"/spec/budgets/1"},{"op":"add","path":"/a~1b","value":12000000}]`)},
	{Object: change.Pod("shop", "web"), Type: change.TypeDelete},
}

func TestChanges(t *testing.T) {
	want := []string{
		"Pod shop/web spec.containers[app].resources.limits.cpu=null",
		"Pod shop/web spec.containers[app].resources.limits.memory=256Mi",
		"NodePool default spec.budgets.1=null",
		"NodePool default a/b=12000000",
		"Pod shop/web delete",
	}
	if diff := cmp.Diff(want, Changes(sampleEdits)); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestRuleCaseComparesTypedFields(t *testing.T) {
	f := report.Finding{Code: report.EvidenceMissing, Reason: "A", Remedies: []report.Remedy{{Steps: change.Steps{{Edits: sampleEdits}}}}}
	want := []string{FormatFinding(f)}
	right := []RuleCase{{Want: want, Reason: "A"}, {Want: want, Edits: []string{"limits.memory=256Mi", "Pod shop/web delete"}}}
	wrong := []RuleCase{{Want: want, Reason: "B"}, {Want: want, CauseConfidence: report.Likely}, {Want: want, Edits: []string{"memory=25"}}, {Want: want, Edits: []string{"ory=256Mi"}}, {Want: want, NoEdits: true}, {Reason: "A"}}
	for i, c := range slices.Concat(right, wrong) {
		if got := c.checkFirstWanted([]report.Finding{f}); (len(got) == 0) != (i < len(right)) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
