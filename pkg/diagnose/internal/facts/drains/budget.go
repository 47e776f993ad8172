package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// budget is a PodDisruptionBudget whose status follows a trial.
type budget struct {
	policyv1.PodDisruptionBudget
	stored *policyv1.PodDisruptionBudget
	// members are the followed replicas that it selects.
	members []*replica
	// isFrozen is set while the disruption controller cannot count its pods, so that it allows no eviction.
	isFrozen bool
	// uncountable are the finished pods that alone cause that.
	uncountable []*corev1.Pod
}

func (b *budget) count(delta int32) {
	b.Status.CurrentHealthy += delta
	if !b.isFrozen {
		b.Status.DisruptionsAllowed = max(0, b.Status.CurrentHealthy-b.Status.DesiredHealthy)
	}
}

func (t *trial) pdbsOf(pod *corev1.Pod) []*policyv1.PodDisruptionBudget {
	if edited := t.request.Edited; edited != nil {
		return edited.PDBs.Matching(pod)
	}
	return t.pdbs.Matching(pod)
}

func (t *trial) budgetsOf(pod *corev1.Pod) (budgets []*budget) {
	for _, pdb := range t.pdbsOf(pod) {
		budgets = append(budgets, t.budgetOf(pdb))
	}
	return budgets
}

// join puts a replica under these budgets, and no others.
func (r *replica) join(budgets []*budget) {
	for _, b := range r.budgets {
		b.members = slices.DeleteFunc(b.members, func(member *replica) bool { return member == r })
	}
	r.budgets = budgets
	for _, b := range budgets {
		b.members = append(b.members, r)
	}
}

func (r *replica) countHealthy(delta int32) {
	for _, b := range r.budgets {
		b.count(delta)
	}
}

// awaitedBy returns the replicas without a node that share a budget with one of these.
func awaitedBy(asked ...*replica) (awaited []*replica) {
	var seen []*budget
	for _, r := range asked {
		for _, b := range r.budgets {
			if slices.Contains(seen, b) {
				continue
			}
			seen = append(seen, b)
			for _, member := range b.members {
				if member.isWaiting && member.hasFailed {
					awaited = append(awaited, member)
				}
			}
		}
	}
	return awaited
}

// budgetOf starts from the status that the disruption controller wrote, and adds the pods that are about to be Ready.
func (t *trial) budgetOf(pdb *policyv1.PodDisruptionBudget) *budget {
	if known := t.budgets[pdb]; known != nil {
		return known
	}
	b := &budget{PodDisruptionBudget: *pdb, stored: pdb}
	t.budgets[pdb] = b
	t.refreshStatus(b)
	status := &b.Status
	// The API server lowers disruptionsAllowed before the controller counts again.
	if status.DisruptionsAllowed > 0 || status.CurrentHealthy > status.DesiredHealthy {
		status.CurrentHealthy = status.DesiredHealthy + status.DisruptionsAllowed
	}
	if b.isFrozen {
		status.DisruptionsAllowed = 0
	}
	for _, pod := range t.notServing[pdb.Namespace] {
		if slices.Contains(t.pdbsOf(pod), pdb) {
			t.awaitPod(b, pod)
		}
	}
	return b
}

// refreshStatus counts the pods itself if the status is missing, as in a manifest, is older than the spec, or has failed to sync.
func (t *trial) refreshStatus(b *budget) {
	status := b.Status
	hasFailed := facts.SyncFailedCondition(b.stored) != nil
	isOutdated := status.ExpectedPods > 0 && status.ObservedGeneration > 0 && status.ObservedGeneration < b.Generation
	isMissing := status.ObservedGeneration == 0 && status.ExpectedPods == 0 && status.DesiredHealthy == 0 && status.DisruptionsAllowed == 0
	isStale := t.request.Edited != nil && slices.Contains(t.request.Edited.Recount, types.NamespacedName{Namespace: b.Namespace, Name: b.Name})
	if isOutdated && !hasFailed {
		b.Status = facts.PDBStatus(b.stored, status.ExpectedPods, status.CurrentHealthy, true)
	} else if (hasFailed || isMissing || isStale) && !t.cluster.Partial {
		t.recount(b)
	}
	b.isFrozen = hasFailed || len(b.uncountable) > 0 || (b.Status.DisruptionsAllowed <= 0 && b.Status.ExpectedPods <= 0)
}

// recount sets the status that a budget has once its finished pods are gone.
func (t *trial) recount(b *budget) {
	var expected, healthy int32
	var finished []*corev1.Pod
	isScalable := true
	for _, pod := range t.podsByNamespace[b.Namespace] {
		if !slices.Contains(t.pdbsOf(pod), b.stored) {
			continue
		}
		if facts.IsActivePod(pod) {
			expected++
			isScalable = isScalable && facts.HasScalableController(pod)
		} else if controllerKind(pod) == workload.Job.Kind {
			finished = append(finished, pod)
		}
		if facts.IsServing(pod) {
			healthy++
		}
	}
	b.Status = facts.PDBStatus(b.stored, expected, healthy, isScalable)
	needsScale := b.Spec.MinAvailable == nil || b.Spec.MinAvailable.StrVal != ""
	if needsScale && isScalable {
		b.uncountable = finished
	}
}

// deleteFinished evicts a finished pod, for which the API server asks no budget.
func (t *trial) deleteFinished(pod *corev1.Pod) {
	for _, b := range t.budgetsOf(pod) {
		i := slices.Index(b.uncountable, pod)
		if i < 0 {
			continue
		}
		b.uncountable = slices.Delete(b.uncountable, i, i+1)
		b.isFrozen = len(b.uncountable) > 0
		b.count(0)
		t.hasThawed = true
	}
}

// awaitPod lets a budget count a pod that is not Ready, if it is only being started or replaced.
func (t *trial) awaitPod(b *budget, pod *corev1.Pod) {
	isRestarting := pod.DeletionTimestamp != nil && controllerKind(pod) == workload.StatefulSet.Kind && !t.isDrained(pod.Spec.NodeName) &&
		t.at.Before(pod.DeletionTimestamp.Add(passing.PodStop)) && !t.at.IsZero()
	if t.isStarting(pod) || isRestarting {
		b.count(1)
		t.follow(pod).isHealthy = true
		return
	}
	awaitsNode := pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil && passing.Within(passing.NewNode, pod.CreationTimestamp.Time, t.at)
	if awaitsNode {
		t.addBystander(pod)
	}
}

// isStarting reports whether a pod has a node, and is not Ready only because it is new.
func (t *trial) isStarting(pod *corev1.Pod) bool {
	isNew := pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil && passing.Within(passing.Rollout, pod.CreationTimestamp.Time, t.at)
	return isNew && facts.IsActivePod(pod) && !facts.PodReady(pod) && !facts.HasFailingContainer(pod) && !t.isSilent(pod.Spec.NodeName)
}

// isGuarded reports whether a replica's eviction waits until another that is starting is Ready.
func (t *trial) isGuarded(r *replica) bool {
	keepsOne := func(b *budget) bool { return b.Status.DesiredHealthy > 0 }
	return slices.ContainsFunc(r.budgets, keepsOne) && slices.ContainsFunc(t.podsOf[r.Workload], t.isStarting)
}
