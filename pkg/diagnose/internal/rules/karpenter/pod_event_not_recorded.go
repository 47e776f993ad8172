package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload/debugpod"
)

func init() { nodeRule(podEventNotRecorded, report.PodEventNotRecorded) }

// podEventNotRecorded reports a pod event that came after status.lastPodEventTime, and so did not reset the consolidateAfter timer.
// Karpenter deliberately skips events within 10s of the recorded one (Karpenter 1.14, pkg/controllers/nodeclaim/podevents). The event is
// reported only until consolidateAfter has elapsed since it, because the node is consolidatable too early until then.
func podEventNotRecorded(n *nodeCase) []check.Finding {
	if n.pool == nil || !n.State.Managed() || n.PodsErr != nil {
		return nil
	}
	claim := n.State.NodeClaim
	recorded := claim.Status.LastPodEventTime.Time
	// For a node that is being deleted, evaluate at the time of deletion, to explain why that came so early.
	at := n.At
	verb := "becomes"
	if n.isLeaving() {
		if claim.DeletionTimestamp == nil || claim.DeletionTimestamp.After(n.At) {
			return nil
		}
		at = claim.DeletionTimestamp.Time
		verb = "became"
	}
	timer := disruption.TimerOf(n.pool.Object, claim, at)
	events := slices.DeleteFunc(append(n.podEvents(), stoppedSince(n.Node, n.indexPodEvents(), recorded)...), func(e scaledown.PodEvent) bool { return e.At.After(at) })
	slices.SortStableFunc(events, func(left, right scaledown.PodEvent) int { return left.At.Compare(right.At) })
	if recorded.IsZero() || len(events) == 0 || (timer.State != disruption.TimerRunning && timer.State != disruption.TimerElapsed) {
		return nil
	}
	last := events[len(events)-1]
	consolidateAfter := n.pool.Object.Disruption().ConsolidateAfter.Duration
	lag := last.At.Sub(recorded)
	// Both timestamps are truncated to seconds, so a difference of one second proves nothing.
	if lag <= time.Second || consolidateAfter <= 0 || at.Sub(last.At) >= consolidateAfter {
		return nil
	}
	why := "Karpenter records at most one pod event every 10s"
	if !disruption.Unrecorded(recorded, last.At) {
		why = "the gap exceeds Karpenter's 10s deduplication, so the controller was not running or missed the event"
	}
	e := scaledown.PodFieldEvidence(last.Pod, "status", last.What+" at "+check.UTC(last.At), "did not reset the consolidateAfter timer")
	e.At = metav1.NewTime(last.At)
	f := check.NewFinding(report.PodEventNotRecorded, report.Likely, n.Subject(),
		fmt.Sprintf("%s %s consolidatable %s too early: pod %s/%s %s at %s, later than the recorded %s (%s).", n.Title(), verb, check.FormatDuration(lag), last.Pod.Namespace, last.Pod.Name, last.What, check.UTC(last.At), check.UTC(recorded), why),
		n.claimField("status.lastPodEventTime", check.UTC(recorded), "what consolidateAfter counts from"), e)
	f.Arithmetic = fmt.Sprintf("%s - %s = %s; consolidatable from %s instead of %s", check.UTC(last.At), check.UTC(recorded), check.FormatDuration(lag), check.UTC(timer.Ends), check.UTC(last.At.Add(consolidateAfter)))
	f.Headline = "Karpenter missed a pod event, so the consolidateAfter timer started " + check.FormatDuration(lag) + " too early"
	return []check.Finding{f}
}

// stoppedSince returns an event for each deleted pod that was bound within 2s of the recorded pod event, and that the kubelet then
// stopped. Karpenter records no events of DaemonSet pods, so only a pod that was bound at that time is certain not to be one.
func stoppedSince(node *scaledown.Node, index *podEventIndex, recorded time.Time) []scaledown.PodEvent {
	if node.State.Node == nil {
		return nil
	}
	var out []scaledown.PodEvent
	for _, e := range index.killed[node.State.Node.Name] {
		name := eventPod(e)
		boundAtRecorded := slices.ContainsFunc(index.bound[name], func(at time.Time) bool { return at.Sub(recorded).Abs() <= 2*time.Second })
		if !boundAtRecorded || node.PodNamed(name.Namespace, name.Name) != nil {
			continue
		}
		pod := &corev1.Pod{Namespace: name.Namespace, Name: name.Name}
		out = append(out, scaledown.PodEvent{At: facts.LastSeen(e), Pod: pod, What: "was stopped"})
	}
	return out
}

// podEventIndex has the events in which a kubelet stopped a pod, by node, and the times at which pods were bound, in order.
type podEventIndex struct {
	killed   map[string][]corev1.Event
	debugged map[string][]corev1.Event // of the plugin's debug pods, by node
	bound    map[types.NamespacedName][]time.Time
}

func eventPod(e corev1.Event) types.NamespacedName {
	return types.NamespacedName{Namespace: e.InvolvedObject.Namespace, Name: e.InvolvedObject.Name}
}

// indexPodEvents returns the index of pod events for all nodes, and builds it on first use.
func (c *Cluster) indexPodEvents() *podEventIndex {
	if c.podEventCache == nil {
		c.podEventCache = &podEventIndex{
			killed:   map[string][]corev1.Event{},
			debugged: map[string][]corev1.Event{},
			bound:    map[types.NamespacedName][]time.Time{},
		}
		for _, e := range c.Events {
			if strings.HasPrefix(e.InvolvedObject.Name, debugpod.NamePrefix) && e.InvolvedObject.FieldPath == "spec.containers{reader}" {
				c.podEventCache.debugged[e.Source.Host] = append(c.podEventCache.debugged[e.Source.Host], e)
			}
			switch e.Reason {
			case "Killing":
				c.podEventCache.killed[e.Source.Host] = append(c.podEventCache.killed[e.Source.Host], e)
			case "Scheduled":
				c.podEventCache.bound[eventPod(e)] = append(c.podEventCache.bound[eventPod(e)], facts.LastSeen(e))
			}
		}
	}
	return c.podEventCache
}
