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
func showFirstAnswer(ctx context.Context, client *collect.Client, want collect.Request, line *progressLine) (stop func()) {
	if !line.isTerminal || want.Access != collect.AccessNode {
		return func() {}
	}
	// Scale-down is left out: it would list the whole cluster a second time.
	quick := collect.Request{Pods: want.Pods, Nodes: want.Nodes, Select: want.Select, Container: want.Container, Access: collect.AccessAPI, Now: want.Now}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if a := fetchFirstAnswer(ctx, client, quick); a != nil && ctx.Err() == nil {
			line.meanwhile("From the API so far: " + a.Heading() + " " + a.Subject + ": " + a.Headline)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// fetchFirstAnswer collects a snapshot with short timeouts and returns the answer for its first problem. It returns nil if there is none or
// every attempt fails.
func fetchFirstAnswer(ctx context.Context, client *collect.Client, want collect.Request) *report.Answer {
	for _, timeout := range firstAnswerWaits {
		attemptCtx, cancel := context.WithTimeout(ctx, timeout)
		s, failed, err := collect.Collect(attemptCtx, client, want)
		cancel()
		if err == nil && len(failed) == 0 {
			return firstProblem(s, want)
		}
	}
	return nil
}

// firstProblem diagnoses the requested pods and nodes, and returns the first answer that is more severe than Info, or nil.
func firstProblem(s *snapshot.Snapshot, want collect.Request) *report.Answer {
	pods := want.Pods
	if want.Select != nil {
		if found, err := diagnose.Select(s, *want.Select); err == nil && len(found.Pods) > 0 {
			pods = []types.NamespacedName{{Namespace: found.Pods[0].Namespace, Name: found.Pods[0].Name}} // only the first of a selection
		}
	}
	isProblem := func(r report.Report) bool {
		return r.Answer != nil && r.Findings[r.LeadIndex()].Severity != report.Info
	}
	for _, pod := range pods {
		if r, err := diagnose.Pod(s, pod.Namespace, pod.Name, diagnose.Options{Container: want.Container}); err == nil && isProblem(r) {
			return r.Answer
		}
	}
	for _, node := range want.Nodes {
		if r, err := diagnose.Node(s, node, diagnose.Options{}); err == nil && isProblem(r) {
			return r.Answer
		}
	}
	return nil
}
