package cli

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// firstAnswerWaits are the timeouts of the attempts at a preliminary answer. The first gives up on a kubelet that hangs, and the
// second allows for a slow connection or login.
var firstAnswerWaits = []time.Duration{600 * time.Millisecond, 5 * time.Second}

// showFirstAnswer starts a background diagnosis from API data only, and prints its headline on the terminal while the debug pod starts.
// The returned function cancels the diagnosis and waits for it to end.
func showFirstAnswer(ctx context.Context, client *collect.Client, want collect.Request, notice *waitNotice) (stop func()) {
	if !notice.line.isTerminal || want.Access != collect.AccessNode {
		return func() {}
	}
	// Scale-down is left out: it would list the whole cluster a second time.
	quick := collect.Request{Pods: want.Pods, Nodes: want.Nodes, Select: want.Select, Container: want.Container, Access: collect.AccessAPI, Now: want.Now}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if first := fetchFirstAnswer(ctx, client, quick); first != nil && ctx.Err() == nil {
			notice.setAnswer(first.Answer)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// fetchFirstAnswer collects a snapshot with short timeouts and returns its first report. It returns nil if there is none or
// every attempt fails.
func fetchFirstAnswer(ctx context.Context, client *collect.Client, want collect.Request) *report.Report {
	for _, timeout := range firstAnswerWaits {
		attemptCtx, cancel := context.WithTimeout(ctx, timeout)
		s, failed, err := collect.Collect(attemptCtx, client, want)
		cancel()
		if err == nil && len(failed) == 0 {
			return preliminaryReport(s, want)
		}
	}
	return nil
}

func hasProblem(r report.Report) bool { return r.Findings[r.LeadIndex()].Severity != report.Info }

// preliminaryReport diagnoses the requested pods and nodes. It returns the first report with a problem, or else the first with an answer, or nil.
func preliminaryReport(s *snapshot.Snapshot, want collect.Request) (first *report.Report) {
	pods := want.Pods
	if want.Select != nil {
		if found, err := diagnose.Select(s, *want.Select); err == nil && len(found.Pods) > 0 {
			pods = []types.NamespacedName{{Namespace: found.Pods[0].Namespace, Name: found.Pods[0].Name}} // only the first of a selection
		}
	}
	isFinal := func(r report.Report, err error) bool {
		if err != nil || r.Answer == nil {
			return false
		}
		if first == nil || hasProblem(r) {
			first = &r
		}
		return hasProblem(r)
	}
	for _, pod := range pods {
		if isFinal(diagnose.Pod(s, pod.Namespace, pod.Name, diagnose.Options{Container: want.Container})) {
			return first
		}
	}
	for _, node := range want.Nodes {
		if isFinal(diagnose.Node(s, node, diagnose.Options{})) {
			return first
		}
	}
	return first
}
