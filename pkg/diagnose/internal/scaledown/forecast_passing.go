package scaledown

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// PassEnds returns the last of each group of times that Karpenter does not tell apart. If another timer ends while it validates a command,
// it drops a replacement that is no longer needed, and starts over.
func PassEnds(times []time.Time) (ends []time.Time) {
	var groupStart time.Time
	for _, at := range slices.SortedFunc(slices.Values(times), time.Time.Compare) {
		last := len(ends) - 1
		if last >= 0 && at.Sub(ends[last]) <= passing.DisruptionPass && at.Sub(groupStart) <= shortWait {
			ends[last] = at
			continue
		}
		groupStart = at
		ends = append(ends, at)
	}
	return ends
}

// shortWait is the longest rest of a short timer. It can start a few seconds after a snapshot's time, while it is collected.
const shortWait = passing.Timer + 5*time.Second

// forecastTimes returns the times at which a forecast lets the autoscalers act: now, and until all short timers have ended.
func forecastTimes(cluster *disruption.Cluster, now time.Time) []time.Time {
	times := []time.Time{now}
	lastShort := now
	for _, node := range cluster.Nodes {
		timer := timerOf(cluster, node, now)
		if timer.State != disruption.TimerRunning || node.MarkedForDeletion() {
			continue
		}
		times = append(times, timer.Ends.UTC())
		isShort := timer.Ends.Sub(timer.Start) <= passing.Timer && timer.Remaining(now) <= shortWait
		if isShort && timer.Ends.After(lastShort) {
			lastShort = timer.Ends
		}
	}
	times = PassEnds(times)
	last, _ := slices.BinarySearchFunc(times, lastShort, time.Time.Compare)
	if len(cluster.Nodes) > LargeCluster { // each time costs a pass over all nodes
		return times[last : last+1]
	}
	return times[:last+1]
}

// FirstTimerEnd returns when the first of the named nodes becomes consolidatable, or zero if one of them does not have to wait.
func (o *Overlay) FirstTimerEnd(names []string) (first time.Time) {
	for _, name := range names {
		node := o.origin.NodeNamed(name)
		if node == nil || HasDrifted(o.origin, name) {
			return time.Time{}
		}
		timer := timerOf(&o.Cluster, node.State, o.origin.At)
		if timer.State != disruption.TimerRunning {
			return time.Time{}
		}
		if first.IsZero() || timer.Ends.Before(first) {
			first = timer.Ends.UTC()
		}
	}
	return first
}

func timerOf(cluster *disruption.Cluster, node *disruption.Node, now time.Time) disruption.Timer {
	name, _ := node.NodePool()
	if cluster.Pools[name] == nil || !node.Managed() {
		return disruption.Timer{}
	}
	return disruption.TimerOf(cluster.Pools[name], node.NodeClaim, now)
}

// withReplacementsStarted returns the overlay's cluster once the replacements that are launching are ready. Otherwise, later steps
// could not use their room.
func withReplacementsStarted(o *Overlay) *disruption.Cluster {
	if len(o.Known.Passing.Nodes) == 0 {
		return &o.Cluster
	}
	replacements := map[*disruption.Node]bool{}
	launches := indexLaunches(o.Cluster.Nodes)
	for _, node := range o.Cluster.Nodes {
		for _, replacement := range launches.replacing(node) {
			replacements[replacement] = true
		}
	}
	cluster := o.Cluster
	cluster.Nodes = slices.Clone(cluster.Nodes)
	for i, node := range cluster.Nodes {
		if replacements[node] && o.Known.Passing.Nodes[node.Name()] && len(node.NodeClaim.Status.Allocatable) > 0 {
			cluster.Nodes[i] = startedNode(node, o.origin.At)
		}
	}
	return &cluster
}

// startedNode returns the node that a launching NodeClaim describes, under its present name.
func startedNode(launching *disruption.Node, at time.Time) *disruption.Node {
	claim := *launching.NodeClaim
	claim.Status.Conditions = []metav1.Condition{{Type: karpenter.ConditionInitialized, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(at)}}
	labels := map[string]string{}
	maps.Copy(labels, launching.Labels())
	labels[karpenter.RegisteredLabel] = "true"
	labels[karpenter.InitializedLabel] = "true"
	started := *launching
	started.NodeClaim = &claim
	started.Node = &corev1.Node{
		Name: launching.Name(), Labels: labels, Annotations: launching.Annotations(), CreationTimestamp: claim.CreationTimestamp,
		Spec: corev1.NodeSpec{Taints: claim.Spec.Taints},
		Status: corev1.NodeStatus{Capacity: claim.Status.Capacity, Allocatable: claim.Status.Allocatable,
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
	return &started
}
