package conformance

import corev1 "k8s.io/api/core/v1"

// This file models a running ReplicaSet, which replaces each rejected pod at once.

// rejectedReplicas returns the replicas of the subject's Deployment whose last pod was rejected.
func (c *cluster) rejectedReplicas() (rejected []*app) {
	for _, replica := range c.replicas() {
		if replica.kind == deployment && replica.pod != nil && !replica.isRunning() {
			rejected = append(rejected, replica)
		}
	}
	return rejected
}

// listedRetries returns the replacements that a client sees bound to a node, and not admitted. Two lists can show two for one replica.
func (c *cluster) listedRetries() (retries []*corev1.Pod) {
	for _, replica := range c.rejectedReplicas() {
		for range pick(c.random, 0, 1, 1, 1, 2) {
			retry := c.newPodOf(replica)
			retry.Spec.NodeName = replica.pod.Spec.NodeName
			retry.Status = corev1.PodStatus{Phase: corev1.PodPending, QOSClass: replica.pod.Status.QOSClass}
			retries = append(retries, retry)
		}
	}
	return retries
}

// scheduleBesideRetries schedules a pod of the new template, which loses every race for room against the old ReplicaSet.
func (c *cluster) scheduleBesideRetries(a *app) *corev1.Pod {
	for _, replica := range c.rejectedReplicas() {
		if w := c.workerNamed(replica.pod.Spec.NodeName); w.hasRoom(replica.pod.Spec) {
			w.retries = append(w.retries, replica.pod)
		}
	}
	pod := c.schedule(a)
	for _, w := range c.workers {
		w.retries = nil
	}
	return pod
}
