package check

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func edit(name string, outcome report.Outcome, reason report.Reason) Remedy {
	return Remedy{Summary: name, Steps: change.Kubectl(change.Modifies, "", "patch", name), Check: &report.Check{Outcome: outcome, Reason: reason}}
}

func TestChecksOrderRemedies(t *testing.T) {
	cure := edit("cure", report.Clears, "")
	fits := edit("fits", report.Admissible, "")
	unread := edit("unread", report.NotChecked, "LimitRangeUnreadable")
	rejected := edit("rejected", report.Fails, "PodWouldBeRejected")
	probe := edit("probe", report.NotChecked, report.NotSimulated)
	search := Remedy{Summary: "search", Steps: change.Plugin("whatif")}
	setting := Remedy{Summary: "setting", Settings: []report.Setting{{Name: "--workers"}}}
	policy := edit("policy", report.Clears, "")
	policy.Steps = policy.Steps.Making(change.Modifies, change.Edit{Kind: change.KubeletKind})
	advice := Remedy{Summary: "advice"}
	for name, c := range map[string]struct {
		remedies []Remedy
		want     []string
		short    bool // the finding's short fix no longer applies
	}{
		"by assurance":               {[]Remedy{rejected, search, unread, fits, cure}, []string{"cure", "fits", "unread", "search", "rejected"}, true},
		"a setting keeps its place":  {[]Remedy{setting, fits}, []string{"setting", "fits"}, false},
		"so does an unsimulated one": {[]Remedy{probe, unread, fits}, []string{"probe", "fits", "unread"}, false},
		"the pod before the node":    {[]Remedy{unread, policy}, []string{"unread", "policy"}, false},
		"a safe command first":       {[]Remedy{advice, fits}, []string{"fits", "advice"}, false},
		"advice before a search":     {[]Remedy{advice, search}, []string{"advice", "search"}, false},
		"a failure never leads":      {[]Remedy{rejected, advice}, []string{"advice", "rejected"}, true},
	} {
		f := finding(report.SMTAlignmentRefused, report.Proven, "app")
		f.Remedies = c.remedies
		findings, _ := Question{Run: func() []Finding { return []Finding{f} }}.Answer()
		var got []string
		for _, r := range findings[0].Remedies {
			got = append(got, r.Summary)
		}
		if short := findings[0].Remedies[0].Short != ""; !slices.Equal(got, c.want) || short != c.short {
			t.Errorf("%s: got %v with own short fix %t, want %v and %t", name, got, short, c.want, c.short)
		}
	}
}

func TestNoFixIfEveryCheckFails(t *testing.T) {
	f := finding(report.SMTAlignmentRefused, report.Proven, "app")
	f.Remedies = []Remedy{edit("rejected", report.Fails, "PodWouldBeRejected")}
	findings, answer := Question{Run: func() []Finding { return []Finding{f} }}.Answer()
	if answer.Fix.Command != "" || answer.Fix.Check != nil || !Failed(findings[0].Remedies[1]) {
		t.Errorf("fix %+v of %+v", answer.Fix, findings[0].Remedies)
	}
}

func TestAnOutcomeDemotesTheLead(t *testing.T) {
	var tried []report.Code
	_, answer := Question{
		Run: func() []Finding {
			return []Finding{finding(report.NodeDoNotDisrupt, report.Proven, ""), finding(report.PDBBlocks, report.Proven, ""), finding(report.PodsFitNowhere, report.Proven, "")}
		},
		Try: func(findings []Finding, i int) { tried = append(tried, findings[i].Code) },
		Tiers: func(r Ranking) []Tier {
			if r.Tried[0] {
				return []Tier{1, 0, 0}
			}
			return []Tier{0, 0, 0}
		},
	}.Answer()
	if answer.Code != report.PDBBlocks || !slices.Equal(tried, []report.Code{report.NodeDoNotDisrupt, report.PDBBlocks}) {
		t.Errorf("%s leads after %v were tried", answer.Code, tried)
	}
}
