package brief_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

var (
	pod = report.Subject{Kind: "Pod", Namespace: "shop", Name: "web", Container: "app"}
	now = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
)

func reportOf(findings []check.Finding, describe func(*check.Draft)) report.Report {
	question := check.Question{
		Run:      func() []check.Finding { return findings },
		Describe: func(_ []check.Finding, _ int, draft *check.Draft) { describe(draft) },
	}
	ranked, answer := question.Answer()
	return brief.Add(report.Report{Metadata: report.Metadata{Name: pod.Name}, ObservedAt: metav1.NewTime(now), Answer: answer, Findings: check.Output(ranked)})
}

func randomRemedy(random *rand.Rand) check.Remedy {
	remedy := check.Remedy{Summary: fmt.Sprintf("Do step %d.", random.Int()), Alternative: random.IntN(3) == 0, NoChange: random.IntN(6) == 0}
	for range random.IntN(6) {
		remedy.Steps = remedy.Steps.Then([]change.Steps{
			change.ByHand(fmt.Sprintf("Edit file %d.", random.Int())),
			change.ExplainNode("n1"),
			change.JSONPatch(change.NodePool("default"), change.Op{Op: "remove", Path: "/a"}),
			change.MergePatch(change.Pod("shop", "web"), change.Field("1", "metadata", "labels", "a")),
		}[random.IntN(4)])
	}
	for i, kind := range report.CautionKinds() {
		if random.IntN(5) == 0 {
			remedy.Warn(kind, fmt.Sprintf("Harm %d.", i))
		}
	}
	return remedy
}

func randomFinding(random *rand.Rand) check.Finding {
	entries := report.Catalogue()
	entry := entries[random.IntN(len(entries))]
	finding := check.NewFinding(entry.Code, report.Likely, pod, "Something happened.")
	finding.Headline = fmt.Sprint("headline ", random.Int())
	for i := range random.IntN(8) {
		finding.Figures = append(finding.Figures, report.Figure{Name: fmt.Sprint("figure ", i), Label: screen.Detail, Prefix: fmt.Sprint("figure ", i, ": "), Text: "text"})
	}
	finding.Figures = append(finding.Figures, report.FigureCause.Row("the cause"))
	for range random.IntN(5) {
		finding.Remedies = append(finding.Remedies, randomRemedy(random))
	}
	return finding
}

func TestAnyReportFollowsTheGrammar(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		findings := []check.Finding{randomFinding(random)}
		for range random.IntN(8) {
			findings = append(findings, randomFinding(random))
		}
		r := reportOf(findings, func(draft *check.Draft) {
			draft.Unread = []string{"", "events: not collected"}[random.IntN(2)]
			draft.Record = []*report.RunOffer{nil, {Shows: "its growth"}, {Shows: "its command line", Decides: true}}[random.IntN(3)]
		})
		if faults := bundletest.GrammarFaults(r); len(faults) > 0 {
			t.Fatalf("seed %d: %q in %+v", seed, faults, r.Answer.Brief)
		}
	}
}

func TestFurtherProblemsAreShownOrCounted(t *testing.T) {
	var findings []check.Finding
	for i := range 30 {
		finding := check.NewFinding(report.ContainerMemoryLimitOOM, report.Proven, report.Subject{Kind: "Pod", Name: fmt.Sprint("web-", i)}, "Killed.")
		findings = append(findings, finding)
	}
	if got := reportOf(findings, func(*check.Draft) {}).Answer.Brief; len(got.Also) != 2 || got.MoreFindings != 27 {
		t.Errorf("got %d rows and %d more, want 2 and 27", len(got.Also), got.MoreFindings)
	}
}

func TestContainersWithTheSameProblemShareARow(t *testing.T) {
	var findings []check.Finding
	for i := range 30 {
		subject := pod
		subject.Container = fmt.Sprint("app-", i)
		findings = append(findings, check.NewFinding(report.ContainerMemoryLimitOOM, report.Proven, subject, "Killed."))
	}
	got := reportOf(findings, func(*check.Draft) {}).Answer.Brief
	if len(got.Also) != 1 || !strings.Contains(got.Also[0].Text, "app-1, app-2, app-3 and 26 more") || got.MoreFindings != 0 {
		t.Errorf("got %+v, want one row with 3 names and 26 more", got)
	}
}

func TestAGapHasARowOnlyIfItCouldChangeTheAction(t *testing.T) {
	for name, c := range map[string]struct {
		code       report.Code
		confidence report.Confidence
		ofCause    report.Confidence
		hasFix     bool
		action     report.Action
		missing    bool
	}{
		"a proven fix":                        {report.ContainerMemoryLimitOOM, report.Proven, "", true, report.ActionFix, false},
		"a likely fix":                        {report.ContainerMemoryLimitOOM, report.Likely, "", true, report.ActionFix, true},
		"a proven kill with a possible cause": {report.ContainerMemoryLimitOOM, report.Proven, report.Possible, true, report.ActionFix, true},
		"a likely problem without a fix":      {report.ContainerMemoryLimitOOM, report.Likely, "", false, report.ActionNext, false},
		"an all-clear":                        {report.MemoryHealthy, report.Proven, "", false, report.ActionOK, true},
		"nothing known":                       {report.EvidenceMissing, report.Proven, "", false, report.ActionNext, false},
	} {
		finding := check.NewFinding(c.code, c.confidence, pod, "Something.")
		if c.hasFix {
			finding.Remedies = []check.Remedy{{Summary: "Raise the limit."}}
		}
		answer := reportOf([]check.Finding{finding}, func(draft *check.Draft) {
			draft.Unread = "kernel log: not read"
			draft.CauseConfidence = c.ofCause
		}).Answer
		if missing := answer.Brief.Note.Label == screen.Missing; answer.Action != c.action || missing != c.missing {
			t.Errorf("%s: got %s and a Missing row %t, want %s and %t", name, answer.Action, missing, c.action, c.missing)
		}
	}
}

func TestEveryFactIsShownOrOmitted(t *testing.T) {
	for seed := range uint64(200) {
		finding := randomFinding(rand.New(rand.NewPCG(seed, 2)))
		answer := reportOf([]check.Finding{finding}, func(*check.Draft) {}).Answer
		shown := len(answer.Brief.Facts)
		omitted := len(answer.Brief.OmittedFacts)
		if want := min(len(answer.Figures), screen.MaxFacts); shown != want || shown+omitted != len(answer.Figures) {
			t.Fatalf("seed %d: %d facts shown and %d omitted, want %d shown of %d", seed, shown, omitted, want, len(answer.Figures))
		}
	}
}

func TestEveryRemovalIsListedOrCountedAndNoCauseIsHidden(t *testing.T) {
	causes := []report.Reason{"Drifted", "Drifted", "Drifted", "Drifted", "Drifted", "Preempted", "Tainted"}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		finding := check.NewFinding(report.WorkloadEvicted, report.Proven, pod, "Evicted.")
		finding.OfWorkload = true
		for i := range 1 + random.IntN(20) {
			cause := causes[random.IntN(len(causes))]
			finding.Removals = append(finding.Removals, report.Removal{
				Subject: report.Subject{Kind: "Pod", Namespace: "shop", Name: fmt.Sprint("web-696bbfc7bf-", i)}, Workload: report.Subject{Kind: "Deployment", Name: "web"},
				At: metav1.NewTime(now.Add(time.Duration(i-30) * time.Minute)), Cause: cause, Summary: string(cause),
			})
		}
		got := reportOf([]check.Finding{finding}, func(*check.Draft) {}).Answer.Brief
		if listed := len(got.Table.Rows) + got.Table.Omitted; listed != len(finding.Removals) {
			t.Fatalf("seed %d: %d pods, want %d", seed, listed, len(finding.Removals))
		}
		shown := fmt.Sprint(got.Facts, got.Table.Rows)
		for _, row := range got.Table.Rows {
			if !slices.ContainsFunc(finding.Removals, func(removal report.Removal) bool { return removal.Subject.Name == row[1] }) {
				t.Fatalf("seed %d: %q is not the name of a pod", seed, row[1])
			}
		}
		for _, removal := range finding.Removals {
			if !strings.Contains(shown, string(removal.Cause)) {
				t.Fatalf("seed %d: no %s in %s", seed, removal.Cause, shown)
			}
		}
	}
}
