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

// explainDeletedNode explains a node that the snapshot does not have. It returns false without a trace of its removal.
func explainDeletedNode(s *snapshot.Snapshot, name string, o Options) (report.Report, bool) {
	n := facts.NewNode(s, "", o.At)
	log, history := removals.Read(s, n.At), o.removalHistory(n)
	r, ok := log.GoneNode(name)
	pods := log.OnNode(name)
	if !ok || r.Unconfirmed {
		if past, known := history.Node(name); known {
			r, ok, pods = past, true, history.Select(func(pod removals.Record) bool { return pod.Node == name })
		}
	}
	if !ok || r.Unconfirmed && !isKnownAbsent(s, name) {
		return report.Report{}, false
	}
	return deletedObjectReport(n, report.NodeReport, termination.NodeRemoved(n, r, pods), name), true
}

// isKnownAbsent reports whether all nodes were listed, or the API server said that this one does not exist.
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
	r, ok := log.NodeClaim(name)
	if !ok {
		return report.Report{}, false
	}
	var pods []removals.Record
	if r.Node != "" {
		pods = log.OnNode(r.Node)
	}
	return deletedObjectReport(n, report.NodeReport, termination.NodeRemoved(n, r, pods), r.Node), true
}

// EndedJobs explains each Job that a selection's errors report as missing or without pods. It returns the remaining errors.
func EndedJobs(s *snapshot.Snapshot, err error, o Options) ([]report.Report, error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var reports []report.Report
		var left []error
		for _, e := range joined.Unwrap() {
			more, rest := EndedJobs(s, e, o)
			reports, left = append(reports, more...), append(left, rest)
		}
		return reports, errors.Join(left...)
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
	r, ok := removals.Read(s, n.At).Job(ref.Namespace, ref.Name)
	if !ok {
		return nil, err
	}
	f, ok := termination.JobEnded(n, r)
	if !ok {
		return nil, err
	}
	return []report.Report{deletedObjectReport(n, report.PodReport, f, "")}, nil
}

// deletedObjectReport builds the report for a node, NodeClaim or Job that is gone, from one finding. Failed reads for other nodes or for
// scale-down do not count, because nothing is left to scale down or to measure.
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

// removalHistory returns the removals that the Prometheus history shows. It is nil unless the user requested a history.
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

// describeRemovals makes the workload the subject of an answer about its earlier pods.
func describeRemovals(d *check.Draft) {
	if d.OfWorkload {
		d.About, d.Status = check.SubjectText(d.Removals[0].Workload), ""
	}
}
