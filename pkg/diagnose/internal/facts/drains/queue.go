package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// This file keeps the replicas that have no node.

func (t *trial) enqueue(r *replica) {
	r.isWaiting = true
	t.queued = append(t.queued, r)
}

// addBystander queues a pod that has no node in the snapshot.
func (t *trial) addBystander(pod *corev1.Pod) *replica {
	r := t.follow(pod)
	if !r.isBystander {
		r.now = new(*pod)
		r.isBystander = true
		r.recovers = true
		t.enqueue(r)
	}
	return r
}

// addEditedReplicas queues the replicas that a fix adds. They count as healthy only once they have a node.
func (t *trial) addEditedReplicas() {
	if t.request.Edited == nil {
		return
	}
	for _, pod := range t.request.Edited.Added {
		r := t.addBystander(pod)
		r.isCreated = false // a ResourceQuota may refuse it
		r.countHealthy(-1)
	}
}

// pending returns the replicas that have found no node.
func (t *trial) pending() []*replica {
	t.failed = slices.DeleteFunc(t.failed, func(r *replica) bool {
		r.hasFailed = r.isWaiting
		return !r.isWaiting
	})
	return t.failed
}

// settle creates and schedules the queued replicas and some that have failed before, until nothing changes. It reports whether any got a
// node.
func (t *trial) settle(retried []*replica) (anyPlaced bool) {
	queue := slices.DeleteFunc(slices.Clone(retried), func(r *replica) bool { return r.hasLostVolume })
	for {
		queue = append(queue, t.queued...)
		t.queued = nil // preemption adds to it
		placed := t.scheduleOnce(queue)
		if !placed && len(t.queued) == 0 {
			return anyPlaced
		}
		anyPlaced = anyPlaced || placed
		queue = slices.DeleteFunc(queue, func(r *replica) bool { return !r.isWaiting })
	}
}

func (t *trial) scheduleOnce(queue []*replica) (anyPlaced bool) {
	type twins struct {
		demand
		group         *group
		getsNoNewNode bool
	}
	// A pod without a volume fails where its twin has just failed, so a long queue of them costs one attempt.
	misfits := map[twins]bool{}
	t.sortQueue(queue)
	for _, r := range queue {
		if !r.isWaiting { // it is in the queue twice
			continue
		}
		key := twins{r.demand, r.group, r.getsNoNewNode}
		if t.create(r) && !misfits[key] && t.schedule(r) {
			r.run()
			anyPlaced = true
			continue
		}
		if r.isCreated && r.rejection == "" && len(claimsOf(r.now)) == 0 {
			misfits[key] = true
		}
		if !r.hasFailed {
			r.hasFailed = true
			t.failed = append(t.failed, r)
		}
	}
	return anyPlaced
}

// Karpenter applies unhealthyPodEvictionPolicy only to a pod that has the condition.
var (
	readyConditions   = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	unreadyConditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}
)

// run starts the pod of a replica that has got a node.
func (r *replica) run() {
	r.isWaiting = false
	r.now.Status.Phase = corev1.PodRunning
	r.now.Status.Conditions = unreadyConditions
	if r.recovers {
		r.now.Status.Conditions = readyConditions
		r.setReady()
	}
}
