package diagnose

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/removed"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file answers for nodes, NodeClaims and Jobs that are gone, and for workloads whose pods are.

// explainDeletedNode builds the report on why a node was deleted. It returns false if neither events nor Prometheus history show its
// removal.
func explainDeletedNode(s *snapshot.Snapshot, name string, o Options) (report.Report, bool) {
	n := facts.NewNode(s, "", o.At)
	log := removals.Read(s, n.At)
	history := o.removalHistory(n)
	removal, ok := log.DeletedNodeRemoval(name)
	pods := log.PodRemovalsOnNode(name)
	if !ok || removal.Unconfirmed { // the events do not prove the removal, so prefer the history
		if fromHistory, known := history.NodeRemoval(name); known {
			removal = fromHistory
			ok = true
			pods = history.Select(func(pod removals.Record) bool { return pod.Node == name })
		}
	}
	// An unconfirmed removal counts only if the node certainly does not exist.
	if !ok || (removal.Unconfirmed && !isKnownAbsent(s, name)) {
		return report.Report{}, false
	}
	return withBudgetMistakes(s, deletedObjectReport(n, report.NodeReport, removed.NodeFinding(n, removal, pods), name), o), true
}

// isKnownAbsent reports whether a node that the snapshot lacks certainly does not exist: all nodes were listed, or its GET returned
// NotFound.
func isKnownAbsent(s *snapshot.Snapshot, node string) bool {
	if _, err := s.Nodes(); err == nil && s.Partial("cluster/nodes.json") == nil {
		return true
	}
	gaps, _ := s.Gaps()
	return slices.ContainsFunc(gaps, func(g snapshot.Gap) bool { return g.Path == "nodes/"+node && g.Reason == snapshot.ReasonNotFound })
}

// GoneNodeClaim explains a NodeClaim that no longer exists. It returns false if no event shows its removal.
func GoneNodeClaim(s *snapshot.Snapshot, name string, o Options) (report.Report, bool) {
	n := facts.NewNode(s, "", o.At)
	log := removals.Read(s, n.At)
	r, ok := log.NodeClaimRemoval(name)
	if !ok {
		return report.Report{}, false
	}
	var pods []removals.Record
	if r.Node != "" {
		pods = log.PodRemovalsOnNode(r.Node)
	}
	return deletedObjectReport(n, report.NodeReport, removed.NodeFinding(n, r, pods), r.Node), true
}

// EndedJobs builds a report from events for each Job that err says is missing or has no pods, and for each other workload whose last
// pods were removed. err is the error of a pod selection, and may be joined. EndedJobs also returns the errors that it could not explain.
func EndedJobs(s *snapshot.Snapshot, err error, o Options) ([]report.Report, error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var reports []report.Report
		var remaining []error
		for _, e := range joined.Unwrap() {
			moreReports, unexplained := EndedJobs(s, e, o)
			reports = append(reports, moreReports...)
			remaining = append(remaining, unexplained)
		}
		return reports, errors.Join(remaining...)
	}
	n := facts.NewNode(s, "", o.At)
	f, explained := explainSelectionError(n, err, o)
	if !explained {
		return nil, err
	}
	return []report.Report{deletedObjectReport(n, report.PodReport, f, "")}, nil
}

// explainSelectionError returns the finding on how a Job ended or why a workload lost its last pods, if err says that the workload has no
// pods or does not exist. It returns false for any other error, or if nothing shows the cause.
func explainSelectionError(n *facts.Node, err error, o Options) (check.Finding, bool) {
	if noPods, ok := errors.AsType[*workload.NoPodsError](err); ok {
		ref := noPods.Workload
		if f, explained := explainEndedJob(n, ref); explained || ref.Name == "" {
			return f, explained
		}
		return removed.EmptyWorkload(n, report.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}, o.removalHistory(n))
	}
	if notFound, ok := errors.AsType[*workload.NotFoundError](err); ok {
		return explainEndedJob(n, notFound.Ref)
	}
	return check.Finding{}, false
}

// explainEndedJob returns the finding on how a Job ended. It returns false if ref is not a Job, or if no event shows how the Job ended.
func explainEndedJob(n *facts.Node, ref workload.Ref) (check.Finding, bool) {
	if ref.Kind.Kind != workload.Job.Kind || ref.Kind.IsCustom() {
		return check.Finding{}, false
	}
	end, ok := removals.Read(n.Snap, n.At).JobEnd(ref.Namespace, ref.Name)
	if !ok {
		return check.Finding{}, false
	}
	return removed.JobFinding(n, end)
}

// deletedObjectReport builds the report for a deleted node, NodeClaim or Job from one finding. Failed reads of other nodes or of autoscaler
// data do not make it incomplete, because nothing is left to scale down or to measure.
func deletedObjectReport(n *facts.Node, kind report.Kind, f check.Finding, node string) report.Report {
	findings, answer := questionOf(n.Snap, []check.Finding{f}).Answer()
	return readDependencies{nodes: []string{node}}.markIncomplete(n.Snap, report.Report{
		APIVersion: report.APIVersion,
		Kind:       kind,
		Metadata:   report.Metadata{Namespace: f.Subject.Namespace, Name: f.Subject.Name},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   check.Output(findings),
	})
}

// removalHistory returns the pod and node removals that the Prometheus history shows, or nil if the user requested no history.
func (o Options) removalHistory(n *facts.Node) *removals.History {
	h := o.historyIn(n.Snap)
	pods := h.data
	if pods != nil && pods.Unasked { // the user did not set --since, and this history was read only to explain a kill
		pods = nil
	}
	if pods == nil && h.nodes == nil {
		return nil
	}
	type key struct {
		history *History
		at      int64
	}
	// The snapshot caches the result for each history and time.
	return n.Snap.Derived(key{h, n.At.UnixNano()}, func() *removals.History {
		return removals.Read(n.Snap, n.At).WithHistory(pods, h.nodes, h.nodesUnreadReason)
	})
}

// describeRemovals makes the workload the subject of the answer and clears the pod status, if the answer is about the workload's removed
// pods.
func describeRemovals(draft *check.Draft) {
	if draft.OfWorkload {
		draft.SubjectText = check.SubjectText(draft.Removals[0].Workload)
		draft.Status = ""
	}
}

// suggestSinceFlag adds a hint about --since to the answer if no problem was found, but the pod may have replaced a pod whose removal is
// older than the oldest event.
func suggestSinceFlag(pod *facts.Pod, findings []check.Finding, draft *check.Draft) {
	foundNothing := draft.Role == report.RoleHealthy || draft.Role == report.RoleUnknown
	hasRemovals := slices.ContainsFunc(findings, func(f check.Finding) bool { return f.OfWorkload })
	if foundNothing && !hasRemovals && !pod.Ended() && removals.Read(pod.Snap, pod.At).IsUntracedReplacement(pod.Object) {
		draft.Proof = strings.TrimPrefix(draft.Proof+"; --since=24h shows earlier removals", "; ")
	}
}

// podsOfRepeatedRemovals returns, for a scan, the newest pod of each workload whose pods are removed again and again.
func podsOfRepeatedRemovals(s *snapshot.Snapshot, at time.Time, pods map[string]*corev1.Pod) []string {
	log := removals.Read(s, at)
	harms := log.WorstHarms()
	if len(harms) == 0 {
		return nil
	}
	newest := map[report.Subject]string{}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		pod := pods[name]
		owner := log.WorkloadOf(pod)
		newestSoFar := pods[newest[owner]]
		if harms[owner] == removals.Repeating && pod.DeletionTimestamp == nil && (newestSoFar == nil || newestSoFar.CreationTimestamp.Before(&pod.CreationTimestamp)) {
			newest[owner] = name
		}
	}
	return slices.Collect(maps.Values(newest))
}

// interruptedWorkloads returns, for a scan, the workloads of these pods that a removal harmed without repeating, sorted by pod name.
func interruptedWorkloads(s *snapshot.Snapshot, at time.Time, pods map[string]*corev1.Pod) (found []report.Subject) {
	log := removals.Read(s, at)
	harms := log.WorstHarms()
	if len(harms) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		if owner := log.WorkloadOf(pods[name]); harms[owner] == removals.Harmful {
			found = append(found, owner)
			delete(harms, owner)
		}
	}
	return found
}
