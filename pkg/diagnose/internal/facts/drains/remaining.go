package drains

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Remaining is what is left on a node that is cordoned, or that Cluster Autoscaler is removing.
type Remaining struct {
	// Taint keeps new pods away. Since is when it was set, or zero if that is not known.
	Taint corev1.Taint
	Since time.Time
	// Stuck have outlived their grace period, the oldest first. Ending are within it.
	Stuck, Ending []*corev1.Pod
	// Returned tolerate the taint, and have replaced an evicted pod.
	Returned []*corev1.Pod
	// Held are those whose eviction is refused, or waits for their operator.
	Held []Pod
	// Untouched could be evicted, and were not.
	Untouched []*corev1.Pod
	// LastStop is when the kubelet last stopped a pod after the cordon, or zero.
	LastStop time.Time
	at       time.Time
}

// CordonedAt returns when the node lifecycle controller added the unschedulable taint, or the zero time if that is not recorded.
func CordonedAt(node *corev1.Node) time.Time {
	for _, taint := range node.Spec.Taints {
		if taint.Key == cordonTaint.Key && taint.TimeAdded != nil {
			return taint.TimeAdded.Time
		}
	}
	return time.Time{}
}

type remainingKey struct {
	node *corev1.Node
	at   time.Time
}

// RemainingOn says why each pod is still on a node, whoever drains it. It is empty for a node that accepts pods.
func RemainingOn(s *snapshot.Snapshot, node *corev1.Node, at time.Time) Remaining {
	left := Remaining{Taint: cordonTaint, Since: CordonedAt(node), at: at}
	taint, since, isScaledDown := autoscaler.TaintOf(node, autoscaler.ToBeDeletedTaint)
	if isScaledDown {
		left.Taint = taint
		left.Since = since
	} else if !node.Spec.Unschedulable {
		return Remaining{}
	}
	return s.Derived(remainingKey{node, at}, func() Remaining { return Of(s).sortRemaining(node, left) })
}

// sortRemaining adds the pods of a node to what is known of its taint.
func (c *Cluster) sortRemaining(node *corev1.Node, left Remaining) Remaining {
	at := left.at
	isScaledDown := left.Taint.Key == autoscaler.ToBeDeletedTaint
	c.readEvents(node.Name, &left)
	for _, pod := range c.Simulate(Request{Nodes: []string{node.Name}, At: at}).Pods {
		if pod.PreemptedBy == nil {
			left.add(pod)
		}
	}
	// A cordon alone is no drain: a pod that tolerates it may simply have been scheduled there.
	const longestRetry = time.Hour
	isRecent := func(pod *corev1.Pod) bool { return passing.Within(longestRetry, pod.CreationTimestamp.Time, at) }
	if !isScaledDown && (len(left.Untouched) > 0 || !slices.ContainsFunc(left.Returned, isRecent)) {
		left.Untouched = append(left.Untouched, left.Returned...)
		left.Returned = nil
	}
	slices.SortStableFunc(left.Stuck, func(first, second *corev1.Pod) int {
		return first.DeletionTimestamp.Compare(second.DeletionTimestamp.Time)
	})
	return left
}

func (r *Remaining) add(simulated Pod) {
	pod := simulated.Pod
	if simulated.Outcome == report.DrainStays {
		return
	}
	isNew := !r.Since.IsZero() && pod.CreationTimestamp.After(r.Since)
	isReplica := controllerKind(pod) != "" && !runsOnce(pod)
	isRefused := len(simulated.PDBs) > 0 || simulated.Lift.Why != ""
	switch {
	case isStuckAt(pod, r.at):
		r.Stuck = append(r.Stuck, pod)
	case pod.DeletionTimestamp != nil:
		r.Ending = append(r.Ending, pod)
	case isNew && isReplica && tolerates(pod, r.Taint):
		r.Returned = append(r.Returned, pod)
	case isRefused:
		r.Held = append(r.Held, simulated)
	case !isNew: // a new one is not for the drain to evict, such as the Job that runs it
		r.Untouched = append(r.Untouched, pod)
	}
}

// readEvents takes from the kubelet's events the last stop of a pod, and the time of a cordon whose taint has none.
func (c *Cluster) readEvents(node string, left *Remaining) {
	var cordoned, stopped time.Time
	events, _ := c.snap.Events() // they only add to what the pods show
	for i := range events {
		event := &events[i]
		isCordon := event.Reason == "NodeNotSchedulable" && event.InvolvedObject.Name == node
		isStop := event.Reason == "Killing" && cmp.Or(event.Source.Host, event.ReportingInstance) == node && strings.HasPrefix(event.Message, "Stopping container")
		if isCordon && facts.LastSeen(*event).After(cordoned) {
			cordoned = facts.LastSeen(*event)
		}
		if isStop && facts.LastSeen(*event).After(stopped) {
			stopped = facts.LastSeen(*event)
		}
	}
	if left.Since.IsZero() {
		left.Since = cordoned
	}
	if hasClock := !c.clock(left.at).IsZero(); hasClock && stopped.After(left.Since) { // without one, the last event always looks new
		left.LastStop = stopped
	}
}

// ShowsDrain reports whether someone is emptying the node: pods are leaving, or only those are left that cannot.
func (r Remaining) ShowsDrain() bool {
	isLeaving := len(r.Stuck)+len(r.Ending)+len(r.Returned) > 0 || passing.Within(passing.Drain, r.LastStop, r.at)
	return isLeaving || (len(r.Held) > 0 && len(r.Untouched) == 0)
}

// DescribeEnding says until when the last of some terminating pods may run. pods must not be empty.
func DescribeEnding(pods []*corev1.Pod) string {
	last := slices.MaxFunc(pods, func(first, second *corev1.Pod) int {
		return first.DeletionTimestamp.Compare(second.DeletionTimestamp.Time)
	})
	ends := last.DeletionTimestamp.UTC().Format("2006-01-02 15:04")
	return "Pod " + last.Namespace + "/" + last.Name + " is terminating, and its terminationGracePeriodSeconds last until " + ends + " UTC."
}

// EndsLate reports whether a pod has been deleted, and may take longer than usual to stop.
func EndsLate(pod *corev1.Pod, at time.Time) bool {
	return pod.DeletionTimestamp != nil && pod.DeletionTimestamp.After(at.Add(passing.PodStop))
}
