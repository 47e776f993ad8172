package fixtest_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func recording(t *testing.T, name string) *snapshot.Snapshot {
	t.Helper()
	s, err := snapshot.Open(filepath.Join("testdata", name+".tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func explainPod(t *testing.T, s *snapshot.Snapshot, name string) report.Report {
	t.Helper()
	r, err := diagnose.Pod(s, "", name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func verifyPod(t *testing.T, s *snapshot.Snapshot, name string) *report.Answer {
	t.Helper()
	r, err := diagnose.Watched(s, diagnose.WatchOptions{Of: workload.Ref{Kind: workload.Pod, Name: name}, RolloutTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return r.Answer
}

func factsOf(answer *report.Answer) string {
	text := answer.Status
	for _, figure := range answer.Figures {
		text += "\n" + figure.Text
	}
	return text
}

func TestRecordedPodsGetASizeThatApplies(t *testing.T) {
	for _, c := range []struct {
		recording, pod, delivery, patch string
		reason                          report.Reason
	}{
		{"resize-in-back-off", "oom-lab", byCopy, `"memory":"512Mi"`, "ContainerLimit"},
		{"pod-cgroup-kept-old-limit", "memory-demo-2", byCopy, `{"name":"memory-demo-2-2"},"status":null`, "ResizeNotApplied"},
		{"infeasible-resize-has-no-way-back", "resize-demo", byResize, `{"limits":{"cpu":"700m"},"requests":{"cpu":"700m"}}`, "ExceedsAllocatable"},
		{"sandbox-memory-is-read-as-the-program", "oom", byResize, `"memory":"512Mi"`, "ContainerLimit"},
	} {
		answer := explainPod(t, recording(t, c.recording), c.pod).Answer
		if got := deliveryOf(answer.Fix); got != c.delivery || answer.Reason != c.reason {
			t.Errorf("%s: got %s for %s, want %s for %s", c.recording, got, answer.Reason, c.delivery, c.reason)
		}
		wantText(t, answer.Fix.Command, []string{c.patch}, nil)
	}
}

func TestSandboxIsNotTakenForTheProgram(t *testing.T) {
	wantText(t, factsOf(explainPod(t, recording(t, "sandbox-memory-is-read-as-the-program"), "oom").Answer), nil, []string{"4.52Mi"})
}

func TestVerifyAgreesWithTheRecordings(t *testing.T) {
	if got := verifyPod(t, recording(t, "pod-cgroup-kept-old-limit"), "memory-demo-2"); got.State != report.StateFailing || deliveryOf(got.Fix) != byCopy {
		t.Errorf("kills after a resize: got %s and %+v", got.State, got.Fix)
	}
	if got := verifyPod(t, recording(t, "waits-behind-own-threads"), "frontend-service-2"); got.State != report.StateFixed {
		t.Errorf("a container that waits behind its own threads: got %s, %s", got.State, got.Code)
	}
}

func TestReplicasGetOneSizeAboveTheirUsage(t *testing.T) {
	for _, c := range []struct {
		recording, size string
		code            report.Code
		pods            int
		fits            bool // a size that fits on no node is only an alternative
	}{
		{"request-below-running-replica", "2064Mi", report.NodeAllocatableOOM, 3, true},
		{"request-is-cut-below-the-usage", "59168Mi", report.EvictedNodePressure, 4, false},
	} {
		s := recording(t, c.recording)
		pods, _ := s.Pods()
		var reports []report.Report
		for _, pod := range pods {
			if r := explainPod(t, s, pod.Name); r.Answer.Code == c.code {
				text := textOf(r.Answer.Fix)
				if !c.fits {
					wantText(t, text, nil, []string{c.size})
					text = strings.Join(r.Answer.Fix.Instead, "\n")
				}
				wantText(t, text, []string{c.size}, nil)
				reports = append(reports, r)
			}
		}
		if verdicts := diagnose.Verdicts(reports); len(verdicts) != 1 || len(reports) != c.pods {
			t.Errorf("%s: got %+v, want one verdict for %d pods", c.recording, verdicts, c.pods)
		}
	}
}

func TestBystanderIsToldWhoFilledTheNode(t *testing.T) {
	wantText(t, factsOf(explainPod(t, recording(t, "bystander-is-not-told-who"), "console").Answer), []string{"demos/stress-test", "15 × stress"}, nil)
}

func TestFullNodeIsOneRow(t *testing.T) {
	if rows := scanOf(t, recording(t, "request-below-running-replica")).Scan.Rows; len(rows) != 1 || rows[0].Pods != 3 {
		t.Errorf("got %+v, want one row for 3 pods", rows)
	}
}

func TestAdviceGoesToTheOperator(t *testing.T) {
	r, err := diagnose.Node(recording(t, "host-port-of-an-operators-deployment"), "aks-core-12345678-vmss000002", diagnose.Options{})
	if err != nil || r.Answer.Action != report.ActionNext || len(r.Answer.Fix.Instead) > 0 {
		t.Fatalf("got %+v, %v", r.Answer, err)
	}
	wantText(t, r.Answer.Fix.Summary, []string{"Installation default"}, []string{"hostPort"})
}
