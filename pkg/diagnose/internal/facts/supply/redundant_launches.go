package supply

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// RedundantLaunch is a NodeClaim that Karpenter launched for a pod whose first new node had joined, and that no pod then needed.
type RedundantLaunch struct {
	Claim string
	// Nomination is the pod's event that names the NodeClaim.
	Nomination *corev1.Event
}

// minRedundantLaunches tells a pattern from a race between Karpenter and the scheduler.
const minRedundantLaunches = 2

// RedundantLaunchesOf returns the redundant launches of a NodePool that events still show, the oldest first. It returns none unless they
// recur, and leaves out those from before the pool declared another startup taint.
func RedundantLaunchesOf(s *snapshot.Snapshot, pool *karpenter.NodePool, at time.Time) []RedundantLaunch {
	type key struct{ at time.Time }
	return s.Derived(key{at}, func() map[string][]RedundantLaunch { return launchesOf(s, at).redundantByPool() })[pool.Name]
}

func (l *launches) redundantByPool() map[string][]RedundantLaunch {
	byPool := map[string][]RedundantLaunch{}
	pods, err := l.snap.Pods()
	if err != nil || l.claims == nil {
		return byPool
	}
	history := claimHistory{launches: l, pods: map[objectName]*corev1.Pod{}}
	for i := range pods {
		history.pods[objectName{pods[i].Namespace, pods[i].Name}] = &pods[i]
	}
	for object, events := range l.events {
		if object.kind == "Pod" {
			for _, launch := range history.redundantFor(firstNominations(events)) {
				pool := l.poolOfClaim(launch.Claim)
				byPool[pool] = append(byPool[pool], launch)
			}
		}
	}
	for pool, all := range byPool {
		slices.SortFunc(all, func(left, right RedundantLaunch) int {
			return cmp.Or(facts.FirstSeen(*left.Nomination).Compare(facts.FirstSeen(*right.Nomination)), cmp.Compare(left.Nomination.Name, right.Nomination.Name))
		})
		seen := map[string]bool{}
		byPool[pool] = slices.DeleteFunc(all, func(launch RedundantLaunch) bool {
			isRepeated := seen[launch.Claim]
			seen[launch.Claim] = true
			return isRepeated
		})
		if len(seen) < minRedundantLaunches {
			delete(byPool, pool)
		}
	}
	return byPool
}

// firstNominations returns the first Nominated event for each NodeClaim, in their order. A StatefulSet reuses the name of a pod, so only
// the events of the last such pod count.
func firstNominations(events []*corev1.Event) (first []*corev1.Event) {
	uid := events[len(events)-1].InvolvedObject.UID
	events = slices.Clone(events)
	slices.SortStableFunc(events, func(left, right *corev1.Event) int { return facts.FirstSeen(*left).Compare(facts.FirstSeen(*right)) })
	seen := map[string]bool{"": true}
	for _, event := range events {
		if event.Reason != nominatedReason || event.InvolvedObject.UID != uid {
			continue
		}
		if claim := ClaimOfEvent(event); !seen[claim] {
			seen[claim] = true
			first = append(first, event)
		}
	}
	return first
}

// claimHistory is what became of NodeClaims and of the pods that were nominated for them.
type claimHistory struct {
	*launches
	pods map[objectName]*corev1.Pod
}

// redundantFor returns the redundant launches among the nominations of one pod.
func (h claimHistory) redundantFor(nominations []*corev1.Event) (redundant []RedundantLaunch) {
	if len(nominations) < 2 || !h.wasServedByEarlierNode(nominations) {
		return nil
	}
	first := ClaimOfEvent(nominations[0])
	if h.eventOf(first, noCapacityReason, "") != nil || h.precedesDeclaration(first) {
		return nil
	}
	joined := h.timeOf(first, karpenter.ConditionRegistered)
	for _, nomination := range nominations[1:] {
		claim := ClaimOfEvent(nomination)
		launched := h.timeOf(claim, karpenter.ConditionLaunched)
		// In a large scale-up, Karpenter also moves a nomination between NodeClaims that it launched together.
		wasLaunchedBefore := !launched.IsZero() && launched.Before(joined)
		followsSoon := facts.FirstSeen(*nomination).Sub(facts.FirstSeen(*nominations[0])) <= passing.Join
		if followsSoon && !wasLaunchedBefore && h.poolOfClaim(claim) == h.poolOfClaim(first) && h.stayedEmpty(claim) {
			redundant = append(redundant, RedundantLaunch{Claim: claim, Nomination: nomination})
		}
	}
	return redundant
}

// wasServedByEarlierNode reports whether the pod runs on a node that Karpenter had given up for it. For a pod that is gone, a third
// NodeClaim has to show that it did not merely lose its place to another pod.
func (h claimHistory) wasServedByEarlierNode(nominations []*corev1.Event) bool {
	object := nominations[0].InvolvedObject
	pod := h.pods[objectName{object.Namespace, object.Name}]
	if pod == nil || (object.UID != "" && object.UID != pod.UID) {
		return len(nominations) > 2
	}
	return pod.Spec.NodeName != "" && slices.ContainsFunc(nominations[:len(nominations)-1], func(nomination *corev1.Event) bool {
		claim := h.claims[ClaimOfEvent(nomination)]
		return claim != nil && claim.Status.NodeName == pod.Spec.NodeName
	})
}

// precedesDeclaration reports whether a NodeClaim may be older than one of its pool's startup taints.
func (h claimHistory) precedesDeclaration(name string) bool {
	var had []corev1.Taint
	if claim := h.claims[name]; claim != nil {
		had = claim.Spec.StartupTaints
	}
	pool := PoolsOf(h.snap)[h.poolOfClaim(name)]
	return pool == nil || len(pool.Spec.Template.Spec.StartupTaints) > len(had)
}

// stayedEmpty reports whether a NodeClaim's node has never had a workload, or was removed as Empty.
func (h claimHistory) stayedEmpty(name string) bool {
	claim := h.claims[name]
	if claim == nil {
		return h.eventOf(name, "DisruptionTerminating", string(karpenter.Empty)) != nil
	}
	host := facts.SchedulerView(h.snap).Host(claim.Status.NodeName)
	return host != nil && claim.Status.LastPodEventTime.IsZero() && !slices.ContainsFunc(host.Pods, disruption.IsReschedulable)
}

// timeOf returns when a condition of a NodeClaim became True, or zero if that is unknown.
func (h claimHistory) timeOf(name, condition string) time.Time {
	if claim := h.claims[name]; claim != nil && claim.IsTrue(condition) {
		return claim.Condition(condition).LastTransitionTime.Time
	}
	if event := h.eventOf(name, condition, "-> True"); event != nil {
		return facts.FirstSeen(*event)
	}
	return time.Time{}
}

// eventOf returns an event of a NodeClaim with a reason, and with a text in its message, or nil.
func (h claimHistory) eventOf(claim, reason, text string) *corev1.Event {
	type key struct{ reason, text string }
	return h.snap.Derived(key{reason, text}, func() map[string]*corev1.Event {
		byClaim := map[string]*corev1.Event{}
		for _, event := range h.snap.EventsFor(reason) {
			if event.InvolvedObject.Kind == "NodeClaim" && strings.Contains(event.Message, text) {
				byClaim[event.InvolvedObject.Name] = event
			}
		}
		return byClaim
	})[claim]
}
