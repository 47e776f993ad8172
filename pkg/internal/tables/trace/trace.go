// Package trace has the one table of the events and taints that a removal of a pod or node leaves. The collector keeps the events that
// match a row, and package removals joins them into records.
package trace

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Causes of a removal. Karpenter's are spelled as in its events.
const (
	Underutilized report.Reason = "Underutilized"
	Empty         report.Reason = "Empty"
	Drifted       report.Reason = "Drifted"
	Expired       report.Reason = "Expired"
	Interrupted   report.Reason = "Interrupted"
	Unhealthy     report.Reason = "Unhealthy"
	Deleted       report.Reason = "Deleted"   // forcefully by Karpenter, for a reason that is not recorded
	ScaleDown     report.Reason = "ScaleDown" // by Cluster Autoscaler

	Rebalanced  report.Reason = "RebalanceRecommendation"
	Drained     report.Reason = "Drained"
	Rebooted    report.Reason = "Rebooted"
	Upgraded    report.Reason = "Upgraded"
	Shutdown    report.Reason = "Shutdown"
	NodeLost    report.Reason = "NodeLost"    // its instance is gone, or it stopped responding
	NodeDeleted report.Reason = "NodeDeleted" // the Node object, without a drain

	Preempted    report.Reason = "Preempted"
	Tainted      report.Reason = "Tainted"
	NodePressure report.Reason = "NodePressure"
	Descheduled  report.Reason = "Descheduled"
	Resized      report.Reason = "Resized"

	Rollout        report.Reason = "Rollout"
	ScaledIn       report.Reason = "ScaledIn"
	DeletedByOwner report.Reason = "DeletedByOwner" // for a reason that is not recorded

	DeadlineExceeded     report.Reason = "DeadlineExceeded"
	BackoffLimitExceeded report.Reason = "BackoffLimitExceeded"
	PodFailurePolicy     report.Reason = "PodFailurePolicy"
	Suspended            report.Reason = "Suspended"
	Completed            report.Reason = "Completed"

	Unknown report.Reason = "Unknown"
)

// Actors. A workload's controller is named by the workload's kind.
const (
	Karpenter          = "Karpenter"
	ClusterAutoscaler  = "ClusterAutoscaler"
	Scheduler          = "Scheduler"
	Kubelet            = "Kubelet"
	TaintManager       = "TaintManager"
	CloudController    = "CloudController"
	Descheduler        = "Descheduler"
	VPA                = "VerticalPodAutoscaler"
	HPA                = "HorizontalPodAutoscaler"
	TerminationHandler = "TerminationHandler"
	Kured              = "Kured"
	EKS                = "EKS"
	AKS                = "AKS"
	MachineConfig      = "MachineConfigOperator"
)

// Role is what a trace shows about its object.
type Role int

// Roles of traces.
const (
	// Removes is written when the actor has removed a pod, or has begun to remove a node.
	Removes Role = iota + 1
	// Attempts is written before an eviction, which can fail.
	Attempts
	// Cancels ends an attempt, a drain or a cordon.
	Cancels
	// Stops is the kubelet stopping a container, for any actor.
	Stops
	// Begins is the scheduling of a pod, or the launch of a NodeClaim.
	Begins
	// Fails and Recovers are changes of a node's readiness.
	Fails
	Recovers

	Cordons
	// Warns announces an interruption that may never come.
	Warns
	Reboots
	// Terminates is a step of Karpenter's termination, which every reason has.
	Terminates
	// Vanishes is the deletion of the Node object.
	Vanishes
	// Names links a NodeClaim to its node.
	Names

	Creates
	Deletes
	// Recreates is a controller deleting a pod that has already ended.
	Recreates
	ScalesUp
	ScalesDown
	// Rescales is a new size that an HPA has set.
	Rescales
	// Ends is the end of a Job.
	Ends
)

// Row is one kind of event. An empty reason, action or component matches any.
type Row struct {
	Kinds                      []string
	Reasons, Action, Component string
	// message has named groups for the fields of a [Sign].
	message lazyregexp.Regexp
	Role    Role
	Actor   string
	Cause   report.Reason
	// Source is the code or the documentation that shows the event.
	Source string
}

// Sign is an event that matches a row.
type Sign struct {
	*Row
	Event *corev1.Event
	// Cause is that of the row, or the one that the message states.
	Cause report.Reason
	// Pod, Node and Set are the objects that the event names besides its own, and Size is a new number of replicas.
	Pod, Node, Set, Size, Detail string
}

// Of returns the sign that an event is, or false.
func Of(e *corev1.Event) (Sign, bool) {
	component := cmp.Or(e.Source.Component, e.ReportingController)
	for i := range table {
		row := &table[i]
		if !slices.Contains(row.Kinds, e.InvolvedObject.Kind) || !isAmong(e.Reason, row.Reasons) || !isAmong(e.Action, row.Action) || !isAmong(component, row.Component) {
			continue
		}
		s := Sign{Row: row, Event: e, Cause: row.Cause}
		if row.message != nil && !s.readMessage() {
			continue
		}
		if onNode := component == "kubelet" || row.Actor == TerminationHandler; onNode {
			s.Node = cmp.Or(s.Node, e.Source.Host)
		}
		return s, true
	}
	return Sign{}, false
}

// isAmong reports whether a list of words has the value. An empty list has all.
func isAmong(value, words string) bool {
	for word := range strings.FieldsSeq(words) {
		if word == value {
			return true
		}
	}
	return words == ""
}

func (s *Sign) readMessage() bool {
	pattern := s.message()
	match := pattern.FindStringSubmatch(s.Event.Message)
	fields := map[string]*string{"pod": &s.Pod, "node": &s.Node, "set": &s.Set, "size": &s.Size, "detail": &s.Detail}
	for i, text := range match {
		switch name := pattern.SubexpNames()[i]; {
		case name == "" || text == "":
			continue
		case name == "cause":
			s.Cause = cmp.Or(Voluntary(text), s.Cause)
		default:
			*fields[name] = text
		}
	}
	return match != nil
}

// Voluntary is the cause that Karpenter states for a disruption, or "" for any other text.
func Voluntary(text string) report.Reason {
	if cause := report.Reason(text); slices.Contains([]report.Reason{Underutilized, Empty, Drifted, Unhealthy}, cause) {
		return cause
	}
	return ""
}

// Combined reports whether a controller's event stands for those of several pods, of which its message names the last. Only a
// StatefulSet repeats a pod's name.
func (s Sign) Combined() bool {
	return s.Pod != "" && s.Event.Count > 1 && s.Event.InvolvedObject.Kind != "StatefulSet"
}

// PodName is the pod that a sign is about, or "".
func (s Sign) PodName() string {
	if s.Event.InvolvedObject.Kind == "Pod" {
		return s.Event.InvolvedObject.Name
	}
	return s.Pod
}

// Frequent are the reasons of the most frequent events that match no row, which a list can leave out.
func Frequent() []string {
	return []string{"Pulling", "Pulled", "Created", "Started", "Unhealthy", "BackOff", "FailedScheduling", "Nominated", "Unconsolidatable", "DisruptionBlocked"}
}
