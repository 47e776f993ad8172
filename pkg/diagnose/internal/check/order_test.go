package check

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func finding(code report.Code, confidence report.Confidence, container string, explains ...report.Code) Finding {
	f := NewFinding(code, confidence, report.Subject{Kind: "Pod", Name: "web", Container: container}, "")
	f.Explains = explains
	return f
}

func TestRootCauseLeads(t *testing.T) {
	for container, want := range map[string]report.Code{"app": report.MemoryReclaimThrash, "proxy": report.CPUQuotaThrottled} {
		findings := []Finding{finding(report.CPUQuotaThrottled, report.Proven, "app"), finding(report.MemoryReclaimThrash, report.Likely, container, report.CPUQuotaThrottled)}
		Order(findings)
		Mark(findings, Lead(findings, []Tier{0, 0}))
		if first := findings[0]; first.Code != want || !first.Lead || findings[1].Consequence != (container == "app") {
			t.Errorf("reclaim in %s: %+v", container, findings)
		}
	}
}

func TestLeadFollowsALessSevereCause(t *testing.T) {
	findings := []Finding{finding(report.ExpiryIgnoresBudget, report.Proven, "", report.BudgetZeroAlways), finding(report.BudgetZeroAlways, report.Proven, "")}
	Order(findings)
	if lead := Lead(findings, []Tier{0, 1}); findings[0].Code != report.BudgetZeroAlways || lead != 1 {
		t.Errorf("lead %d of %+v", lead, findings)
	}
}

func TestMarkJoinsContainersOfOneCause(t *testing.T) {
	findings := []Finding{finding(report.ImageNotPulled, report.Proven, "a"), finding(report.ImageNotPulled, report.Proven, "b"), finding(report.ImageNotPulled, report.Proven, "c")}
	findings[2].Key = "another image"
	Mark(findings, 0)
	if !slices.Equal(findings[0].Alike, []string{"b"}) || !findings[1].Repeats || findings[2].Repeats {
		t.Errorf("%+v", findings)
	}
}

func TestHarmOrdersEqualFindings(t *testing.T) {
	findings := []Finding{finding(report.CPUQuotaThrottled, report.Proven, "a-sidecar"), finding(report.CPUQuotaBurstThrottled, report.Proven, "worker")}
	findings[0].Harm = 0.1
	findings[1].Harm = 3
	Order(findings)
	if findings[0].Subject.Container != "worker" {
		t.Errorf("%s leads, although it waits less", findings[0].Subject.Container)
	}
}

func TestInitContainerIsNoNoteIfItIsTheCause(t *testing.T) {
	findings := []Finding{finding(report.CPUsExhausted, report.Proven, "app"), finding(report.InitContainerHoldsCPUs, report.Proven, "init")}
	for reason, want := range map[report.Reason]bool{"": false, ReasonHeldByInitContainer: true} {
		findings[0].Reason = reason
		Mark(findings, 0)
		if findings[1].Repeats != want {
			t.Errorf("reason %q: Repeats should be %t", reason, want)
		}
	}
}
