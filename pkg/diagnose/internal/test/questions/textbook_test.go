package questions

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// textbookReport explains a pod in a recording of make e2e-programs INCIDENTS=textbook.
func textbookReport(t *testing.T, recording, pod string) report.Report {
	t.Helper()
	s, err := snapshot.Open(testdata + "textbook/" + recording + ".tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	r, err := diagnose.Pod(s, "shop", pod, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// One replica was evicted at 1.35Gi, and the other is next while it still grows.
func TestEvictedAndThreatenedReplicasGetOneSize(t *testing.T) {
	for _, pod := range []string{"full-node-79764964b-qzzb6", "full-node-79764964b-vfqzm"} {
		changes := textbookReport(t, "full-node", pod).Answer.Fix.Changes
		if len(changes) != 1 || changes[0].Field != "requests.memory" || changes[0].New != "1728Mi" {
			t.Errorf("%s: got %+v, want a request of 1728Mi", pod, changes)
		}
	}
}

// Two busy processes share the node's two CPUs only with the kubelet, the runtime and the debug pod. Two recordings have the kubelet's
// counters as their first sample, which leave out the system services. In two-threads, they also lack a QoS class whose pods are gone.
func TestSystemServicesStarveNoPodThatFillsItsNode(t *testing.T) {
	for recording, pod := range map[string]string{
		"deploy-busy": "deploy-busy-8665ddc8ff-zqdkj", "deploy-busy-counters": "deploy-busy-8665ddc8ff-7m9dj", "two-threads": "two-threads",
	} {
		var codes []report.Code
		for _, f := range textbookReport(t, recording, pod).Findings {
			codes = append(codes, f.Code)
		}
		if slices.Contains(codes, report.CPUStarvedByWeight) || !slices.Contains(codes, report.NodeCPUBusy) {
			t.Errorf("%s: got %v, want a busy node and no starved container", recording, codes)
		}
	}
}

// The limit was resized from 50m to 1 CPU, which ended the throttling. Only the kubelet's totals were read, and those span both limits.
func TestTotalsFromBeforeAResizeShowNoThrottling(t *testing.T) {
	for _, f := range textbookReport(t, "busy-loop-resized", "busy-loop").Findings {
		if f.Code.Has(report.Throttling) || f.Code == report.CPUNotThrottled {
			t.Errorf("got %s, want no statement about throttling", f.Code)
		}
	}
}
