package removals

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// metricReasons are the known values of the label reason of karpenter_nodeclaims_disrupted_total, in lower case: Karpenter 1.0 and 1.1
// capitalize some. In 1.1 and 1.2, repair gives the type of the node's condition.
var metricReasons = map[string]report.Reason{
	"underutilized": trace.Underutilized, "empty": trace.Empty, "drifted": trace.Drifted, "expired": trace.Expired, "unhealthy": trace.Unhealthy, "garbage_collected": trace.Deleted,
	"spot_interrupted": trace.Interrupted, "scheduled_change": trace.Interrupted, "instance_stopped": trace.Interrupted, "instance_terminated": trace.Interrupted,
	"capacity_reservation_interrupted": trace.Interrupted, "instance_status_failure": trace.Interrupted, "instance_status": trace.Interrupted, "system_status": trace.Interrupted,
	"event_status": trace.Interrupted, "ready": trace.Unhealthy, "accelerated_hardware_ready": trace.Unhealthy, "container_runtime_ready": trace.Unhealthy, "kernel_ready": trace.Unhealthy,
	"networking_ready": trace.Unhealthy, "storage_ready": trace.Unhealthy,
}

// CauseForMetricReason converts a reason label of karpenter_nodeclaims_disrupted_total to a removal cause, if the label is known.
func CauseForMetricReason(reason string) (report.Reason, bool) {
	cause, known := metricReasons[strings.ToLower(reason)]
	return cause, known
}

// History has the removals that Prometheus shows. They are never proven, because nothing is recorded between two scrapes.
type History struct {
	prometheus.Window
	log   *Log
	nodes *prometheus.Nodes
	// Pods are the records of the removed pods, oldest first. If events also show a removal, the record comes from the events.
	Pods []Record
}

// WithHistory returns the pod removals found in Prometheus data, merged with those that events show. Either pods or nodes may be
// nil, but not both. nodesUnreadReason says why the node data is missing, if it is.
func (l *Log) WithHistory(pods *prometheus.History, nodes *prometheus.Nodes, nodesUnreadReason string) *History {
	h := &History{log: l, nodes: nodes}
	var lifetimes []prometheus.Stay
	if pods != nil {
		h.Window = pods.Window
		lifetimes = pods.Stays()
	} else {
		h.Window = nodes.Window
		lifetimes = nodes.Stays
	}
	fromEvents := h.recordsFromEvents()
	peers := map[workload.Subject][]prometheus.Stay{}
	for _, s := range lifetimes {
		subject := l.owners.Workload(h.controllerOf(s))
		peers[subject] = append(peers[subject], s)
	}
	for _, s := range lifetimes {
		r := Record{Subject: report.Subject{Kind: "Pod", Namespace: s.Pod.Namespace, Name: s.Pod.Name}, Node: s.Node, UID: s.UID, Controller: h.controllerOf(s), FromHistory: true}
		samePod := func(record Record) bool { return record.UID == s.UID || record.UID == "" || s.UID == "" }
		if i := slices.IndexFunc(fromEvents[r.Subject], samePod); i >= 0 {
			// The record from the events is kept. The end of the pod's series confirms it.
			record := &fromEvents[r.Subject][i]
			record.Unconfirmed = record.Unconfirmed && !h.Ended(s.Last)
			continue
		}
		if h.podStillExists(s) {
			continue
		}
		subject := l.owners.Workload(r.Controller)
		r.Workload = subjectOf(subject)
		r.Work = workTypeOf(keyOf(r.Subject), r.Controller, false)
		r.Unconfirmed = !h.Ended(s.Last)
		r.setAttribution(s.Last, h.attributeRemoval(s, peers[subject]).withEvidence(metricEvidence(prometheus.PodInfo, "pod="+s.Pod.Name, "last sample", s.Last)))
		if r.Cause == trace.Unknown && r.Node != "" {
			r.Unread = nodesUnreadReason
		}
		h.Pods = append(h.Pods, r)
	}
	for _, records := range fromEvents {
		h.Pods = append(h.Pods, records...)
	}
	Sort(h.Pods)
	return h
}

// recordsFromEvents returns, by pod, the removals that events show within the history's window. It omits pods that still run or that
// ended with their Job.
func (h *History) recordsFromEvents() map[report.Subject][]Record {
	fromEvents := map[report.Subject][]Record{}
	for _, r := range h.log.podRecords {
		if !r.Running && !r.finished && !r.At.Time.Before(h.From) && !r.At.After(h.Until) {
			fromEvents[r.Subject] = append(fromEvents[r.Subject], r)
		}
	}
	return fromEvents
}

// podStillExists reports whether the snapshot has a pod that was seen in Prometheus.
func (h *History) podStillExists(s prometheus.Stay) bool {
	existing := h.log.existingPods[workload.Subject{Kind: "Pod", Namespace: s.Pod.Namespace, Name: s.Pod.Name}]
	return existing != nil && (s.UID == "" || s.UID == existing.UID)
}

func metricEvidence(metric, field, value string, at time.Time) report.Evidence {
	return report.Evidence{Source: "prometheus:" + metric, Field: field, Value: value, At: metav1.NewTime(at)}
}

// controllerOf returns the controller of a pod seen in Prometheus: the owner in its metrics, or else one inferred from its name.
func (h *History) controllerOf(s prometheus.Stay) workload.Subject {
	if s.OwnerName != "" && s.OwnerName != "<none>" && s.OwnerKind != "Node" {
		return workload.Subject{Kind: s.OwnerKind, Namespace: s.Pod.Namespace, Name: s.OwnerName}
	}
	controller, _ := h.log.owners.Controller(s.Pod.Namespace, s.Pod.Name)
	return controller
}

// attributeRemoval infers why a pod seen in Prometheus was removed: from its status reason, else a Deployment rollout, else its node.
// peers are the pods of the same workload.
func (h *History) attributeRemoval(pod prometheus.Stay, peers []prometheus.Stay) attribution {
	if row, ok := trace.OfMetricReason(pod.Reason); ok {
		return h.attributeToStatus(pod, row)
	}
	if newer := h.successorInRollout(pod, peers); newer != nil {
		return attribution{actor: workload.Deployment.Kind, cause: trace.Rollout, confidence: report.Likely,
			evidence: []report.Evidence{metricEvidence(prometheus.PodInfo, "created_by_name", newer.OwnerName, newer.First)}}
	}
	if removal, ok := h.attributeToNode(pod.Node, pod.Last); ok {
		return removal
	}
	return attribution{cause: trace.Unknown, confidence: report.Likely}
}

// successorInRollout returns a pod of another ReplicaSet that started around the end of a Deployment's pod, or nil. It also returns nil if
// the pod was replaced from its own ReplicaSet, as happens in a drain. peers are the pods of the same workload.
func (h *History) successorInRollout(pod prometheus.Stay, peers []prometheus.Stay) *prometheus.Stay {
	var successor *prometheus.Stay
	for _, peer := range peers {
		startDelay := peer.First.Sub(pod.Last)
		startedNearEnd := startDelay >= -typicalDrainTime-h.Step && startDelay <= typicalDrainTime+h.Step
		if !peer.First.After(pod.First) || !startedNearEnd {
			continue
		}
		if peer.OwnerName != pod.OwnerName {
			successor = &peer
		} else if peer.Last.After(pod.Last) {
			return nil
		}
	}
	if successor == nil || pod.OwnerKind != workload.ReplicaSet.Kind {
		return nil
	}
	if h.log.owners.Workload(h.controllerOf(pod)).Kind != workload.Deployment.Kind {
		return nil
	}
	return successor
}

// attributeToStatus attributes a pod's removal to the reason in its status. The node's history may refine a generic reason.
func (h *History) attributeToStatus(pod prometheus.Stay, row *trace.Row) attribution {
	removal := attribution{actor: row.Actor, cause: row.Cause, confidence: report.Likely}
	nodeRemoval, nodeExplains := h.attributeToNode(pod.Node, pod.Last)
	nodeStopped := nodeRemoval.cause == trace.Shutdown || nodeRemoval.cause == trace.NodeLost || nodeRemoval.cause == trace.NodeDeleted
	switch {
	case nodeExplains && row.Cause == trace.Evicted && trace.CauseOf(nodeRemoval.cause, nodeRemoval.actor, nodeRemoval.detail).Evicts:
		removal = nodeRemoval
	case nodeExplains && row.Cause == trace.Evicted && nodeRemoval.cause == trace.Cordoned:
		removal = nodeRemoval
		removal.cause = trace.Drained
	case nodeExplains && row.Cause == trace.Terminated && nodeStopped:
		removal.cause = trace.Shutdown
		removal = removal.withEvidence(nodeRemoval.evidence...)
	}
	return removal.withEvidence(metricEvidence(prometheus.PodReason, "reason", pod.Reason, pod.Last))
}

// attributeToNode explains a pod removal at time end by the most significant taint that the named node had at that time, or else
// by the node's deletion. It returns false if neither applies.
func (h *History) attributeToNode(name string, end time.Time) (attribution, bool) {
	if h.nodes == nil || name == "" {
		return attribution{}, false
	}
	last, seen := h.nodes.Last[name]
	// The node's series must have ended around the pod's. Each bound allows for one step between samples.
	nodeDeleted := seen && h.nodes.Ended(last) && last.Sub(end) <= typicalDrainTime+h.Step && end.Sub(last) <= 2*time.Minute+h.Step
	removal, began, tainted := h.attributeToTaint(name, end, nodeDeleted)
	if !tainted {
		removal = attribution{cause: trace.NodeDeleted, confidence: report.Likely}
	}
	if removal.cause == trace.Drained && !nodeDeleted { // A cordon alone does not prove a drain.
		removal.cause = trace.Cordoned
	}
	if removal.actor == trace.Karpenter && removal.cause == trace.Unknown {
		removal = h.withKarpenterReason(removal, began, end)
	}
	if nodeDeleted {
		removal = removal.withEvidence(metricEvidence(prometheus.NodeInfo, "node="+name, "last sample", last))
	}
	return removal, tainted || nodeDeleted
}

// attributeToTaint explains a pod removal at time end by the most significant taint that the named node had then, and returns when that
// taint appeared. An old taint counts only if it announces the node's removal, or if the node was deleted.
func (h *History) attributeToTaint(name string, end time.Time, nodeDeleted bool) (removal attribution, began time.Time, found bool) {
	bestRank := -1
	began = end
	for _, t := range h.nodes.Taints[name] {
		taint, rank, known := trace.OfTaint(t.Key, t.Value)
		activeAtEnd := t.First.Sub(end) <= h.Step && end.Sub(t.Last) <= 2*time.Minute+h.Step
		recent := nodeDeleted || taint.Role == trace.Removes || end.Sub(t.First) <= EventTTL+h.Step
		if known && activeAtEnd && recent && (bestRank < 0 || rank < bestRank) {
			bestRank = rank
			began = t.First
			removal = attribution{actor: taint.Actor, cause: taint.Cause, confidence: report.Likely, evidence: []report.Evidence{metricEvidence(prometheus.NodeTaint, "node="+name, t.Key, t.First)}}
		}
	}
	return removal, began, bestRank >= 0
}

// withKarpenterReason returns the removal with the disruption reason that Karpenter's metrics counted between from and until.
// The counter has no node label, so it is unchanged if several different causes were counted.
func (h *History) withKarpenterReason(removal attribution, from, until time.Time) attribution {
	var found *prometheus.Disrupted
	var cause report.Reason
	for _, d := range h.nodes.Disruptions {
		other, known := CauseForMetricReason(d.Reason)
		if !known || from.Sub(d.At) > 2*h.Step || d.At.Sub(until) > 2*h.Step {
			continue
		}
		if found != nil && other != cause {
			return removal
		}
		found = &d
		cause = other
	}
	if found == nil {
		return removal
	}
	removal.cause = cause
	if strings.EqualFold(found.Reason, "spot_interrupted") {
		removal.detail = trace.Spot
	}
	return removal.withEvidence(metricEvidence(prometheus.ClaimsDisrupted, "reason", found.Reason, found.At))
}

// NodeRemoval returns the removal record of a node whose Prometheus series have ended.
func (h *History) NodeRemoval(name string) (Record, bool) {
	if h == nil || h.nodes == nil {
		return Record{}, false
	}
	last := h.nodes.Last[name]
	if last.IsZero() || !h.nodes.Ended(last) {
		return Record{}, false
	}
	r := Record{Subject: report.Subject{Kind: "Node", Name: name}, Node: name, FromHistory: true}
	removal, _ := h.attributeToNode(name, last)
	r.setAttribution(last, removal)
	return r, true
}

// Select returns the pod removal records for which match returns true. h may be nil.
func (h *History) Select(match func(Record) bool) (out []Record) {
	for _, r := range cmp.Or(h, &History{}).Pods {
		if match(r) {
			out = append(out, r)
		}
	}
	return out
}
