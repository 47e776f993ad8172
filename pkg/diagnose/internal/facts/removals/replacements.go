package removals

import (
	"slices"
	"time"
)

// A ReplicaSet replaces a pod that someone else deleted, and not one that it deleted itself. No event says which pod a new one replaces.

// pairReplacements assigns each new pod at most one stopped pod that it replaces, and each stopped pod at most one replacement.
func (c *controllerPods) pairReplacements() {
	replaced := map[*podInstance]bool{}
	// A stop normally precedes its replacement. Only the pods that are left over are paired with a stop that was reported late.
	for _, reportDelay := range []time.Duration{time.Second, sameActionWindow} {
		stopped := c.byStop
		for _, pod := range c.byCreation {
			earliest := pod.createdAt.Add(-sameActionWindow)
			for len(stopped) > 0 && (replaced[stopped[0]] || stopped[0].stopEvent.At.Before(earliest)) {
				stopped = stopped[1:]
			}
			if pod.replaces != nil || len(stopped) == 0 {
				continue
			}
			if next := stopped[0]; next != pod && next.stopEvent.At.Sub(pod.createdAt) <= reportDelay {
				pod.replaces = next
				replaced[next] = true
			}
		}
	}
}

// wasReplacedImmediately reports whether the pod's ReplicaSet may have replaced it at once, which suggests that something else deleted it.
// Pods that stop together cannot be told apart, so only the earlier replacement of an earlier stop is ruled out.
func (l *Log) wasReplacedImmediately(pod *podInstance) bool {
	at := pod.stopEvent.At
	justBefore := at.Add(-time.Second)
	created := l.controllers[pod.controller].createdBetween(at.Add(-sameActionWindow), at.Add(sameActionWindow))
	return slices.ContainsFunc(created, func(other *podInstance) bool {
		replacesEarlierPod := other.replaces != nil && other.createdAt.Before(justBefore) && other.replaces.stopEvent.At.Before(justBefore)
		return other != pod && !replacesEarlierPod
	})
}
