package drains

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file says who would be harmed if an upgrade differed from its simulation.

// UnguardedReplicas returns the Ready pods of a workload that has several, if no PodDisruptionBudget keeps one of them.
func (c *Cluster) UnguardedReplicas(owner workload.Subject) []*corev1.Pod {
	if c.serving[owner] < 2 || c.pdbsErr != nil || c.scheduling().view.Partial {
		return nil
	}
	keepsOne := func(pdb *policyv1.PodDisruptionBudget) bool {
		return pdb.Status.DesiredHealthy > 0 || pdb.Status.ExpectedPods == 0
	}
	ready := slices.DeleteFunc(slices.Clone(c.podsOf[owner]), func(pod *corev1.Pod) bool { return !facts.IsServing(pod) })
	for _, pod := range ready {
		if supply.BelongsToNode(pod) || runsOnce(pod) || slices.ContainsFunc(c.pdbs.Matching(pod), keepsOne) {
			return nil
		}
	}
	return ready
}

// LocalVolumesOn returns the workloads with a persistent volume on a node's disks. A claim that no pod uses stands for itself.
func (c *Cluster) LocalVolumesOn(node string) (users []Pod) {
	for _, claim := range c.volumes().claimsOn[node] {
		if len(c.usersOf[claim]) == 0 {
			users = append(users, unusedClaim(claim))
		}
		for _, pod := range c.usersOf[claim] {
			users = append(users, Pod{Pod: pod, Workload: workload.SubjectOf(&pod.ObjectMeta)})
		}
	}
	return users
}

func unusedClaim(claim types.NamespacedName) Pod {
	return Pod{Workload: workload.Subject{Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name}}
}

// SlowerThan returns the pods that a node's drain evicts, and whose grace period exceeds a deadline.
func (c *Cluster) SlowerThan(node string, deadline time.Duration) []Pod {
	return c.evictedFrom(node, func(pod *corev1.Pod) bool {
		return ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0) > int64(deadline.Seconds())
	})
}

// BoundToZone returns the pods of a node with a disk that a node of another zone cannot attach.
func (c *Cluster) BoundToZone(node string, elsewhere *corev1.Node) []Pod {
	isOutOfReach := func(claim types.NamespacedName) bool {
		_, volume := c.scheduling().view.Storage.Claim(claim.Namespace, claim.Name)
		return volume != nil && !podfit.Reaches(elsewhere, volume)
	}
	return c.evictedFrom(node, func(pod *corev1.Pod) bool {
		return !c.hasLocalVolume(pod) && slices.ContainsFunc(claimsOf(pod), isOutOfReach)
	})
}

func (c *Cluster) evictedFrom(node string, keep func(*corev1.Pod) bool) (pods []Pod) {
	for _, pod := range c.podsByNode[node] {
		if facts.IsActivePod(pod) && !podfit.IsDaemon(pod) && keep(pod) {
			pods = append(pods, Pod{Pod: pod, Workload: workload.SubjectOf(&pod.ObjectMeta)})
		}
	}
	return pods
}
