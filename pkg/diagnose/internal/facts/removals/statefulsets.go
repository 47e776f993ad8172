package removals

import (
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A StatefulSet deletes a pod for one of three reasons, with the same event: the pod is beyond its replicas, is of an old revision, or
// has terminated.

// attributeStatefulSetDeletion records why a StatefulSet deleted a pod. It records nothing for a pod that had already terminated with its
// node, because the node's events explain that removal.
func (l *Log) attributeStatefulSetDeletion(pod *podInstance, at time.Time, removal attribution) {
	if scaleIn, ok := l.explainStatefulSetScaleIn(pod, at, removal); ok {
		l.setRecord(pod, at, scaleIn)
		return
	}
	// The pod had already failed, so that event explains its removal.
	if rejected, ok := pod.events.last(trace.Ends, distantPast, at); ok {
		rejected.Detail = rejected.Event.Reason
		l.attributeFromTrace(pod, rejected)
		return
	}
	if terminatedWithNode(pod, l.nodes[pod.node], at) {
		return
	}
	const clockError = time.Second
	wasRunning := pod.stopEvent != nil && !pod.stopEvent.At.Before(at.Add(-clockError))
	// The pod of a deleted node is stopped, deleted and recreated at one moment.
	mayBeCleanup := pod.successor != nil && (pod.successor.createdAt.Sub(at) <= sameActionWindow || l.unreadByNode[pod.node] != "")
	change := l.outdatedBy(pod, at)
	wasCurrent := change == nil && knowsAllRevisions(l.revisions[pod.controller])
	mayBeLostWithNode := wasCurrent && mayBeCleanup // no rollout replaces a current pod
	switch {
	case change != nil && l.isRecreatedAtOnce(pod, at):
		removal = change.attributeToRollout(removal.capConfidence(report.Likely))
	case wasRunning && !mayBeLostWithNode && l.isRollingUpdate(pod, at):
		removal = removal.capConfidence(report.Likely)
		removal.cause = trace.Rollout
	case wasRunning && wasCurrent && !mayBeCleanup:
		// The pod was neither outdated nor terminated, which leaves only a scale-in.
		removal = removal.capConfidence(report.Likely)
		removal.cause = trace.ScaledIn
	}
	l.setRecord(pod, at, removal)
}

// terminatedWithNode reports whether a shutdown or deletion of the pod's node had terminated the pod by the given time. node may be nil.
func terminatedWithNode(pod *podInstance, node *nodeTimeline, at time.Time) bool {
	period, ok := node.periodAt(at)
	if !ok {
		return false
	}
	wasDeleted := !node.deletedAt.IsZero() && at.After(node.deletedAt)
	return wasDeleted || (period.cause == trace.Shutdown && pod.stopEvent != nil)
}

// explainStatefulSetStop attributes a stopped StatefulSet pod without a deletion event to a scale-in or a rollout. The event may have been
// dropped, or merged into that of an earlier pod with the same name.
func (l *Log) explainStatefulSetStop(pod *podInstance, removal attribution) (attribution, bool) {
	at := pod.stopEvent.At
	if period, inPeriod := l.nodes[pod.node].periodAt(at); inPeriod && !pod.wasReplacedBeforeCordon(period) {
		return removal, false
	}
	if scaleIn, ok := l.explainStatefulSetScaleIn(pod, at, removal); ok {
		return scaleIn, true
	}
	// An event records only its first and last time, so a count above 2 hides a deletion in between.
	hidesDeletion := func(event TraceEvent) bool { return event.Role == trace.Deletes && event.Event.Count > 2 }
	mayBeMerged := slices.ContainsFunc(l.events[pod.name].between(at, forever), hidesDeletion)
	mayLackEvent := mayBeMerged || l.mayHaveDroppedEvents(pod.controller)
	if change := l.outdatedBy(pod, at); change != nil && mayLackEvent && l.isRecreatedAtOnce(pod, at) && l.rolloutHadReached(pod, change.at) {
		return change.attributeToRollout(removal), true
	}
	return removal, false
}

// rolloutHadReached reports whether a rolling update can have reached a pod when it stopped. It goes down from the highest ordinal, and
// waits for the replacements.
func (l *Log) rolloutHadReached(pod *podInstance, began time.Time) bool {
	own, _ := ordinalOf(pod.name.Name)
	at := pod.stopEvent.At
	awaited := 0
	for _, other := range l.controllers[pod.controller].createdBetween(distantPast, at) {
		if ordinal, _ := ordinalOf(other.name.Name); ordinal > own && other.holdsUpRollout(began, at) {
			awaited++
		}
	}
	return awaited < maxUnavailable(l.workloads[pod.controller].StatefulSet)
}

// holdsUpRollout reports whether a StatefulSet's pod was still outdated at the given time, or had stopped and was not yet replaced.
func (p *podInstance) holdsUpRollout(began, at time.Time) bool {
	justAfter := at.Add(time.Second)
	outdated := p.createdAt.Before(began)
	replacedLater := p.successor != nil && p.successor.createdAt.After(justAfter)
	switch {
	case p.stopEvent == nil:
		return outdated && (p.isRunning() || replacedLater)
	case p.stopEvent.At.After(justAfter):
		return outdated
	}
	// A pod that stopped before the rollout may have been scaled in.
	return replacedLater && !p.stopEvent.At.Before(began)
}

// maxUnavailable returns how many pods a StatefulSet updates at once, at most. set may be nil.
func maxUnavailable(set *appsv1.StatefulSet) int {
	if set == nil || set.Spec.UpdateStrategy.RollingUpdate == nil {
		return 1
	}
	limit := set.Spec.UpdateStrategy.RollingUpdate.MaxUnavailable
	count, _ := intstr.GetScaledValueFromIntOrPercent(limit, int(ptr.Deref(set.Spec.Replicas, 1)), true) // 0 if it is unset or invalid
	return max(1, count)
}

// explainStatefulSetScaleIn attributes a removal to a scale-in if the pod's ordinal is beyond the replica count that an autoscaler had set,
// or beyond the current count.
func (l *Log) explainStatefulSetScaleIn(pod *podInstance, at time.Time, removal attribution) (attribution, bool) {
	ordinal, ok := ordinalOf(pod.name.Name)
	if !ok {
		return removal, false
	}
	set := l.workloads[pod.controller].StatefulSet
	if set != nil && set.Spec.Ordinals != nil {
		ordinal -= int(set.Spec.Ordinals.Start)
	}
	// The pods stop one after another, so the autoscaler's event can be minutes earlier.
	if rescale, confidence, ok := l.lastRescale(pod.controller, at.Add(-typicalDrainTime), at.Add(time.Second)); ok && rescale.At.After(pod.createdAt) {
		if size, err := strconv.Atoi(rescale.Size); err == nil && ordinal >= size {
			return removal.withRescale(rescale).capConfidence(confidence), true
		}
	}
	if set == nil || pod.successor != nil || ordinal < int(ptr.Deref(set.Spec.Replicas, 1)) {
		return removal, false
	}
	removal.cause = trace.ScaledIn
	return removal, true
}

func ordinalOf(pod string) (int, bool) {
	ordinal, err := strconv.Atoi(pod[strings.LastIndexByte(pod, '-')+1:])
	return ordinal, err == nil
}

// isRecreatedAtOnce reports whether the pod's replacement was created as soon as the pod could have terminated. It is also true if there is
// no replacement yet.
func (l *Log) isRecreatedAtOnce(pod *podInstance, at time.Time) bool {
	return pod.successor == nil || pod.successor.createdAt.Sub(at) <= maxTerminationTime(l.workloads[pod.controller])
}

// mayHaveWaitedForLowerOrdinal reports whether the order of a StatefulSet's pods can explain why a stopped pod was replaced late, or not
// yet. Unless they start in parallel, a pod is created only when all those with a lower ordinal are ready.
func (l *Log) mayHaveWaitedForLowerOrdinal(pod *podInstance) bool {
	set := l.workloads[pod.controller].StatefulSet
	if set != nil && set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
		return false
	}
	if pod.successor == nil {
		return set != nil // The set still wants this ordinal, or explainStatefulSetScaleIn would have explained the removal.
	}
	from := pod.stopEvent.At.Add(-sameActionWindow)
	own, _ := ordinalOf(pod.name.Name)
	return slices.ContainsFunc(l.controllers[pod.controller].createdBetween(from, pod.successor.createdAt), func(other *podInstance) bool {
		ordinal, _ := ordinalOf(other.name.Name)
		return ordinal < own && !l.followsScaleIn(other, from)
	})
}

// followsScaleIn reports whether a pod is the late replacement of one that stopped after the given time, as after a scale-in and a scale-out.
func (l *Log) followsScaleIn(pod *podInstance, after time.Time) bool {
	return slices.ContainsFunc(l.instances[pod.name], func(earlier *podInstance) bool {
		stopped := earlier.successor == pod && earlier.stopEvent != nil && !earlier.stopEvent.At.Before(after)
		return stopped && !l.isRecreatedAtOnce(earlier, earlier.stopEvent.At)
	})
}

// isRollingUpdate reports whether a StatefulSet deleted the pod in a rolling update. That is the case if the pod with the next higher
// ordinal kept running, which rules out a scale-in, or if the next lower pod was deleted soon after this one was replaced.
func (l *Log) isRollingUpdate(pod *podInstance, at time.Time) bool {
	if set := l.workloads[pod.controller].StatefulSet; set != nil && set.Generation == 1 {
		return false // The spec has never changed.
	}
	if slices.ContainsFunc(l.neighbors(pod, 1), func(higher *podInstance) bool { return higher.ranWellPast(at) }) {
		return true
	}
	if pod.successor == nil || !l.isRecreatedAtOnce(pod, at) {
		return false
	}
	return slices.ContainsFunc(l.neighbors(pod, -1), func(lower *podInstance) bool {
		deleted, ok := lower.events.first(trace.Deletes, pod.successor.createdAt, pod.successor.createdAt.Add(typicalDrainTime))
		return ok && pod.successor.ranWellPast(deleted.At)
	})
}

// neighbors returns the instances of the StatefulSet pod whose ordinal is this pod's ordinal plus offset.
func (l *Log) neighbors(pod *podInstance, offset int) []*podInstance {
	ordinal, _ := ordinalOf(pod.name.Name)
	return l.instances[workload.Subject{Kind: "Pod", Namespace: pod.name.Namespace, Name: pod.controller.Name + "-" + strconv.Itoa(ordinal+offset)}]
}

// ranWellPast reports whether the pod existed at the given time and kept running for some time afterwards.
func (p *podInstance) ranWellPast(at time.Time) bool {
	if p.createdAt.After(at) {
		return false
	}
	if p.stopEvent != nil {
		return p.stopEvent.At.Sub(at) > maxClockSkew
	}
	return p.isRunning()
}
