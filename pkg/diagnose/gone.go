package diagnose

import (
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file answers for nodes, NodeClaims and Jobs that are gone.

// explainDeletedNode builds the report on why a node was deleted. It returns false if neither events nor Prometheus history show its
// removal.
func explainDeletedNode(s *snapshot.Snapshot, name string, o Options) (report.Report, bool) {
	n := facts.NewNode(s, "", o.At)
	log := removals.Read(s, n.At)
	history := o.removalHistory(n)
	removal, ok := log.DeletedNodeRemoval(name)
	pods := log.PodRemovalsOnNode(name)
	if !ok || removal.Unconfirmed {
		if past, known := history.NodeRemoval(name); known {
			removal = past
			ok = true
			pods = history.Select(func(pod removals.Record) bool { return pod.Node == name })
		}
	}
	if !ok || (removal.Unconfirmed && !isKnownAbsent(s, name)) {
		return report.Report{}, false
	}
	return deletedObjectReport(n, report.NodeReport, termination.NodeRemoved(n, removal, pods), name), true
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
	return deletedObjectReport(n, report.NodeReport, termination.NodeRemoved(n, r, pods), r.Node), true
}

// EndedJobs builds a report from events for each Job that err says is missing or has no pods. err is the error of a pod selection, and may
// be joined. EndedJobs also returns the errors that it could not explain.
func EndedJobs(s *snapshot.Snapshot, err error, o Options) ([]report.Report, error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var reports []report.Report
		var remaining []error
		for _, e := range joined.Unwrap() {
			more, rest := EndedJobs(s, e, o)
			reports = append(reports, more...)
			remaining = append(remaining, rest)
		}
		return reports, errors.Join(remaining...)
	}
	var ref workload.Ref
	if none := (*workload.NoPodsError)(nil); errors.As(err, &none) {
		ref = none.Workload
	} else if missing := (*workload.NotFoundError)(nil); errors.As(err, &missing) {
		ref = missing.Ref
	}
	if ref.Kind.Kind != workload.Job.Kind || ref.Kind.IsCustom() {
		return nil, err
	}
	n := facts.NewNode(s, "", o.At)
	r, ok := removals.Read(s, n.At).JobEnd(ref.Namespace, ref.Name)
	if !ok {
		return nil, err
	}
	f, ok := termination.JobEnded(n, r)
	if !ok {
		return nil, err
	}
	return []report.Report{deletedObjectReport(n, report.PodReport, f, "")}, nil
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
	h := o.History
	if h == nil {
		h = wholeHistory(n.Snap)
	}
	pods := h.data
	if pods != nil && pods.Unasked {
		pods = nil
	}
	if pods == nil && h.nodes == nil {
		return nil
	}
	type key struct {
		history *History
		at      int64
	}
	return n.Snap.Derived(key{h, n.At.UnixNano()}, func() any { return removals.Read(n.Snap, n.At).WithHistory(pods, h.nodes, h.nodesUnread) }).(*removals.History)
}

// describeRemovals makes the workload the subject of the answer and clears the pod status, if the answer is about the workload's removed
// pods.
func describeRemovals(draft *check.Draft) {
	if draft.OfWorkload {
		draft.About = check.SubjectText(draft.Removals[0].Workload)
		draft.Status = ""
	}
}
