package termination

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const byEvictionAPI = "EvictionByEvictionAPI"

// disruptors have the reason of the DisruptionTarget condition that each actor's pods get, and the key of its findings.
var disruptors = map[string]struct {
	reason report.Reason
	key    string
}{
	trace.Scheduler:         {corev1.PodReasonPreemptionByScheduler, ""},
	trace.TaintManager:      {"DeletionByTaintManager", ""},
	trace.Kubelet:           {corev1.PodReasonTerminationByKubelet, "kubelet"},
	trace.Karpenter:         {byEvictionAPI, "karpenter"},
	trace.ClusterAutoscaler: {byEvictionAPI, "cluster-autoscaler"},
	trace.VPA:               {byEvictionAPI, "EvictedByVPA"},
	trace.Descheduler:       {byEvictionAPI, "Descheduled"},
}

// Gone explains why a pod no longer exists. It is a warning only if a disruptor's own event names the pod.
func Gone(n *facts.Node, r removals.Record) check.Finding {
	code := report.PodDisrupted
	text := summaryOf(r)
	if r.Actor == "" && r.Cause == trace.Unknown {
		code = report.EvidenceMissing
	}
	f := removalFinding(code, r.Subject, r, fmt.Sprintf("The pod no longer exists: it was %s.", text))
	f.State = "gone"
	f.Headline = check.Headline(text)
	f.Reason = r.Cause
	f.Remedies = prevention(n, r, false)
	switch by, disrupts := disruptors[r.Actor]; {
	case code == report.EvidenceMissing:
		f.Reason = "Stopping"
	case disrupts && r.Own != nil:
		f.Reason = by.reason
		f.Key = by.key
	default:
		f.Severity = report.Info
		f.Key = r.Actor
	}
	f.Figures = append(preemptorFigure(n, r), timeFigure(n, r))
	if r.Node != "" {
		f.Figures = append(f.Figures, report.Figure{Name: "node", Text: check.Truncate(r.Node, 253)})
	}
	f.Figures = append(f.Figures, missingFigure(r)...)
	if r.Own != nil && r.Actor == trace.Kubelet {
		f.Figures = append(f.Figures, report.FigureMessage.Row(check.Clip(r.Own.Event.Message)))
		if sized := sizeByWorkload(n, r); sized != nil {
			f.Remedies = sized
		}
	}
	f.Figures = report.Figures(f.Figures).Top(report.MaxFigures)
	attach(&f, []removals.Record{r}, n.At.Add(-removals.EventTTL), n.At)
	return f
}

// sizeByWorkload refers to the workload's answer, because a request is sized and checked with a pod that exists.
func sizeByWorkload(n *facts.Node, r removals.Record) []check.Remedy {
	kind, _ := workload.KindOf(r.Workload.Kind)
	replicas, _ := logOf(n).WorkloadObject(r.Workload).Replicas()
	if replicas == 0 || len(eviction.ParseMessage(r.Own.Event.Message).Consumers) == 0 {
		return nil
	}
	return []check.Remedy{{Summary: preventions[trace.NodePressure][0] + " To size the requests, explain the workload.", Short: "explain the workload",
		Steps: change.Plugin("explain", workload.Ref{Kind: kind, Name: r.Workload.Name}.Argument(), "-n", r.Workload.Namespace)}}
}

// preemptorFigure describes the pod that preempted another, with its priority if it still exists.
func preemptorFigure(n *facts.Node, r removals.Record) []report.Figure {
	if r.Actor != trace.Scheduler || r.Node == "" {
		return nil
	}
	text := check.Clip(cmp.Or(r.Detail, "another pod"))
	pods, _ := n.Snap.Pods()
	if i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Namespace+"/"+p.Name == r.Detail }); i >= 0 && pods[i].Spec.Priority != nil {
		text += fmt.Sprintf(", priority %d", *pods[i].Spec.Priority)
	}
	return []report.Figure{{Name: "preemptor", Text: text + ", on " + r.Node}}
}

// LastSeen reports the last problem in the events of a deleted pod.
func LastSeen(pod *facts.Pod) []check.Finding {
	checkReplacement := check.Remedy{Summary: "Check the replacement pod. The logs were deleted with this pod.", Steps: change.Inspect(pod.Object.Namespace, "get", "pods")}
	for _, t := range []struct {
		event    string
		table    *signatures.Table
		reason   report.Reason
		code     report.Code
		headline string
	}{
		{"BackOff", exits.Stops, "BackOff", report.CrashLoopBackOff, "the container crashed repeatedly until the pod was deleted"},
		{"Unhealthy", exits.ProbeEvents, exits.LivenessProbeFailed, report.RestartedByProbe, "the liveness probe failed before the pod was deleted"},
		{"Unhealthy", exits.ProbeEvents, exits.StartupProbeFailed, report.RestartedByProbe, "the startup probe failed before the pod was deleted"},
	} {
		for _, e := range slices.Backward(pod.PodEvents(t.event)) {
			if !t.table.Is(e.Message, t.reason) {
				continue
			}
			f := check.NewFinding(t.code, report.Likely, pod.Subject(facts.EventContainer(e)), fmt.Sprintf("The pod no longer exists: %s.", t.headline), facts.EventEvidence(e, "the latest such event"))
			f.Reason = t.reason
			f.State = "gone"
			f.Headline = t.headline
			f.Figures = []report.Figure{{Name: "time", Text: pod.Clocks([]time.Time{facts.LastSeen(e)})}, report.FigureMessage.Row(check.Clip(e.Message))}
			f.Remedies = []check.Remedy{checkReplacement}
			return []check.Finding{f}
		}
	}
	return nil
}
