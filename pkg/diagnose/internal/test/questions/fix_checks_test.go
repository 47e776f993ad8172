package questions

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// leadingFinding is the finding that answers for a pod of a bundle of test/cases.
func leadingFinding(t *testing.T, bundle, namespace, pod string) report.Finding {
	t.Helper()
	r, err := diagnose.Pod(bundletest.OpenCase(t, bundle), namespace, pod, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r.Findings[slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == r.Answer.Code })]
}

func TestFixChecksNameNoKubeletThatWasNotRead(t *testing.T) {
	got := leadingFinding(t, "fixes/limit-increase-within-a-quota/bundle-no-kubelet-data", "quota", "q-694cc5fcc4-wgxts").Remedies[0].Check.Passed
	if want := []report.CheckName{report.CheckLimitRanges, report.CheckResourceQuotas, report.CheckScheduler}; !slices.Equal(got, want) {
		t.Errorf("passed %v, want %v", got, want)
	}
	for _, r := range leadingFinding(t, "placement/memory-request-rejected-on-an-empty-node/bundle", "apps", "consumer").Remedies {
		if r.Check != nil && (r.Check.Outcome == report.Clears || slices.Contains(r.Check.Passed, report.CheckKubeletManagers)) {
			t.Errorf("without checkpoints: %+v", r.Check)
		}
	}
}

func TestFixChecksOfferToRaiseALimitRange(t *testing.T) {
	first := leadingFinding(t, "fixes/prometheus-under-a-limitrange/bundle", "platform", "prometheus-monitoring-0").Remedies[0]
	if len(first.Edits) != 2 || first.Edits[0].Kind != "LimitRange" || first.Edits[1].Kind != "StatefulSet" || first.Check.Outcome != report.Admissible {
		t.Errorf("want an admissible edit of the LimitRange and the StatefulSet, got %+v", first)
	}
}

func TestFixChecksKeepTheRemediesOfLessEvidence(t *testing.T) {
	const (
		dir = "placement/vm-emulator-thread-breaks-smt-alignment/"
		pod = "virt-launcher-dpdk-vm-r6c2x"
	)
	same := func(left, right report.Remedy) bool {
		return left.Summary == right.Summary && !check.Failed(check.RemedyFromReport(left)) && !check.Failed(check.RemedyFromReport(right))
	}
	unknown := leadingFinding(t, dir+"bundle", "vms", pod).Remedies
	replayed := leadingFinding(t, dir+"bundle-used-node", "vms", pod).Remedies
	if !slices.EqualFunc(unknown, replayed, same) {
		t.Fatalf("different remedies:\n%+v\n%+v", unknown, replayed)
	}
	if unknown[0].Check != nil || replayed[0].Check == nil || replayed[0].Check.Outcome != report.Clears {
		t.Errorf("only the node with located devices proves the cure: %+v, %+v", unknown[0].Check, replayed[0].Check)
	}
}

func TestFixChecksOfferNoPolicyThatRejectsThePod(t *testing.T) {
	f := leadingFinding(t, "placement/nic-pulls-cpus-across-numa/bundle", "net", "dataplane-1")
	if len(f.Remedies) == 0 || slices.ContainsFunc(f.Remedies, func(r report.Remedy) bool { return len(r.Edits) > 0 }) {
		t.Errorf("remedies %+v", f.Remedies)
	}
}

// That the smaller pod is admitted does not show that its application survives.
func TestFixChecksDoNotPromoteALowerLimit(t *testing.T) {
	f := leadingFinding(t, "placement/memory-allocated-on-a-remote-numa-node/bundle", "bank", "cache")
	if first := f.Remedies[0]; f.Reason != facts.ExceedsNUMANode || len(first.Edits) > 0 {
		t.Errorf("reason %s, first remedy %+v", f.Reason, first)
	}
}

func TestFixChecksTellNeverFromNotNow(t *testing.T) {
	for _, c := range []struct {
		bundle, namespace, pod string
		want                   report.Reason
	}{
		{"placement/memory-request-rejected-on-an-empty-node/bundle", "apps", "consumer", facts.ExceedsNUMANode},
		{"placement/restricted-policy-with-fragmented-cpus/bundle", "shop", "b", "TopologyAffinityError"},
	} {
		if got := leadingFinding(t, c.bundle, c.namespace, c.pod).Reason; got != c.want {
			t.Errorf("%s: reason %s, want %s", c.bundle, got, c.want)
		}
	}
}

// Unprotecting chat/sessions only saves something once shop/search requests less, which needs a history.
func TestFixChecksWarnOfHelmInAPlan(t *testing.T) {
	s := openWithHistory(t, "fixes/do-not-disrupt-in-a-helm-deployment/bundle", "search", 970, 7000)
	r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	editsSessions := func(step report.PlanStep) bool {
		return slices.ContainsFunc(step.Edits, func(e change.Edit) bool { return e.Kind == "Deployment" && e.Name == "sessions" })
	}
	if i := slices.IndexFunc(r.Plan.Steps, editsSessions); i < 0 || !r.Plan.Steps[i].Warnings.Has(report.CautionReverted) {
		t.Errorf("no step warns that Helm reverts the change: %+v", r.Plan.Steps)
	}
	for _, step := range r.Plan.Steps {
		if len(step.Edits) > 0 && (step.Undo == nil || (step.Undo.Command == "" && len(step.Undo.Edits) == 0 && step.Undo.Irreversible == "")) {
			t.Errorf("no undo for %s", step.Summary)
		}
	}
}

func TestFixChecksMoveTheBoundsOfAnHPA(t *testing.T) {
	r, err := diagnose.Node(bundletest.OpenCase(t, "fixes/pdb-under-an-hpa/bundle"), "k1", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	fix := r.Answer.Fix
	if len(fix.Edits) != 1 || fix.Edits[0].Kind != "HorizontalPodAutoscaler" || fix.Check.Outcome != report.Clears {
		t.Fatalf("fix %+v", fix)
	}
	got := string(fix.Edits[0].Patch)
	back := string(fix.Undo.Edits[0].Patch)
	if got != `{"spec":{"maxReplicas":3,"minReplicas":3}}` || back != `{"spec":{"maxReplicas":2,"minReplicas":1}}` {
		t.Errorf("patch %s, undo %s", got, back)
	}
}
