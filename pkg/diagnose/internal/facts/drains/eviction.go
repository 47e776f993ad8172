package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// budget is a PodDisruptionBudget whose status follows a trial.
type budget struct {
	policyv1.PodDisruptionBudget
	// isFrozen is set if the disruption controller cannot count its pods, so that it never allows an eviction.
	isFrozen bool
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

// budgetOf starts from the status that the disruption controller wrote, and adds the pods that are about to be Ready.
func (t *trial) budgetOf(pdb *policyv1.PodDisruptionBudget) *budget {
	if known := t.budgets[pdb]; known != nil {
		return known
	}
	b := &budget{PodDisruptionBudget: *pdb}
	t.budgets[pdb] = b
	b.Status = t.presentStatus(pdb)
	status := &b.Status
	b.isFrozen = status.DisruptionsAllowed <= 0 && (status.ExpectedPods <= 0 || facts.SyncFailedCondition(pdb) != nil)
	// The API server lowers disruptionsAllowed before the controller counts again.
	if status.DisruptionsAllowed > 0 || status.CurrentHealthy > status.DesiredHealthy {
		status.CurrentHealthy = status.DesiredHealthy + status.DisruptionsAllowed
	}
	for _, pod := range t.notServing[pdb.Namespace] {
		if slices.Contains(t.pdbsOf(pod), pdb) {
			t.awaitPod(b, pod)
		}
	}
	return b
}

// presentStatus counts the pods itself if the status is missing, as in a manifest, or is older than the spec.
func (t *trial) presentStatus(pdb *policyv1.PodDisruptionBudget) policyv1.PodDisruptionBudgetStatus {
	status := pdb.Status
	if status.ExpectedPods > 0 && status.ObservedGeneration > 0 && status.ObservedGeneration < pdb.Generation {
		return facts.PDBStatus(pdb, status.ExpectedPods, status.CurrentHealthy, true)
	}
	isMissing := status.ObservedGeneration == 0 && status.ExpectedPods == 0 && status.DesiredHealthy == 0 && status.DisruptionsAllowed == 0
	isStale := t.request.Edited != nil && t.request.Edited.Recount
	if !(isMissing || isStale) || t.cluster.Partial {
		return status
	}
	var expected, healthy int32
	isScalable := true
	pods, _ := t.snap.Pods()
	for i := range pods {
		pod := &pods[i]
		if pod.Namespace != pdb.Namespace || !facts.IsActivePod(pod) || !slices.Contains(t.pdbsOf(pod), pdb) {
			continue
		}
		expected++
		isScalable = isScalable && facts.HasScalableController(pod)
		if isServing(pod) {
			healthy++
		}
	}
	return facts.PDBStatus(pdb, expected, healthy, isScalable)
}

// awaitPod lets a budget count a pod that is not Ready, if it is only being started or replaced.
func (t *trial) awaitPod(b *budget, pod *corev1.Pod) {
	isRestarting := pod.DeletionTimestamp != nil && controllerKind(pod) == workload.StatefulSet.Kind && !t.drained[pod.Spec.NodeName] &&
		t.at.Before(pod.DeletionTimestamp.Add(passing.PodStop)) && !t.at.IsZero()
	if t.isStarting(pod) || isRestarting {
		b.count(1)
		return
	}
	awaitsNode := pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil && passing.Within(passing.NewNode, pod.CreationTimestamp.Time, t.at)
	if awaitsNode && t.followed[pod] == nil {
		t.addBystander(pod)
	}
}

// isStarting reports whether a pod has a node, and is not Ready only because it is new.
func (t *trial) isStarting(pod *corev1.Pod) bool {
	isNew := pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil && passing.Within(passing.Rollout, pod.CreationTimestamp.Time, t.at)
	return isNew && !facts.PodReady(pod) && !facts.HasFailingContainer(pod) && !t.isSilent(pod.Spec.NodeName)
}

// addBystander queues a pod that has no node.
func (t *trial) addBystander(pod *corev1.Pod) *replica {
	r := t.follow(pod)
	r.now = new(*pod)
	r.isBystander = true
	r.recovers = true
	t.waiting = append(t.waiting, r)
	return r
}

// addEditedReplicas queues the replicas that a fix adds. They count as healthy only once they have a node.
func (t *trial) addEditedReplicas() {
	if t.request.Edited == nil {
		return
	}
	for _, pod := range t.request.Edited.Added {
		t.countHealthy(t.addBystander(pod).now, -1)
	}
}

func (t *trial) countHealthy(pod *corev1.Pod, delta int32) {
	for _, pdb := range t.pdbsOf(pod) {
		t.budgetOf(pdb).count(delta)
	}
}

// refusingPDBs returns the PodDisruptionBudgets for which the eviction API refuses a pod now.
func (t *trial) refusingPDBs(pod *corev1.Pod) []*policyv1.PodDisruptionBudget {
	pdbs := t.pdbsOf(pod)
	var counted []*policyv1.PodDisruptionBudget
	for _, pdb := range pdbs {
		counted = append(counted, &t.budgetOf(pdb).PodDisruptionBudget)
	}
	lookup := t.lookup
	lookup.PDBs = func(*corev1.Pod) []*policyv1.PodDisruptionBudget { return counted }
	if len(pdbs) == 0 || len(drain.PlanOf([]*corev1.Pod{pod}, lookup).Held) == 0 {
		return nil
	}
	return pdbs
}

// isGuarded reports whether a pod's eviction waits until a replica that is starting is Ready.
func (t *trial) isGuarded(pod *corev1.Pod) bool {
	isPeer := func(other *corev1.Pod) bool {
		return t.isStarting(other) && workload.SubjectOf(&other.ObjectMeta) == workload.SubjectOf(&pod.ObjectMeta)
	}
	keepsOne := func(pdb *policyv1.PodDisruptionBudget) bool { return t.budgetOf(pdb).Status.DesiredHealthy > 0 }
	return slices.ContainsFunc(t.pdbsOf(pod), keepsOne) && slices.ContainsFunc(t.notServing[pod.Namespace], isPeer)
}

// sharesBudget reports whether a PodDisruptionBudget selects both a replica and one of the others.
func (t *trial) sharesBudget(r *replica, others []*replica) bool {
	own := t.pdbsOf(r.now)
	isOwn := func(pdb *policyv1.PodDisruptionBudget) bool { return slices.Contains(own, pdb) }
	return len(own) > 0 && slices.ContainsFunc(others, func(other *replica) bool { return slices.ContainsFunc(t.pdbsOf(other.now), isOwn) })
}

// explainRefusal marks a replica as blocked, once nothing else can change.
func (t *trial) explainRefusal(r *replica) {
	r.PDBs = t.pdbsOf(r.now)
	var names []string
	for _, pdb := range r.PDBs {
		names = append(names, pdb.Namespace+"/"+pdb.Name)
	}
	if len(names) > 1 {
		r.end(report.DrainBlocked, SeveralPDBs, "PDBs "+screen.FirstNames(names)+" select the same pod")
		return
	}
	pdb := "PDB " + screen.FirstNames(names)
	isAwaited := func(other *replica) bool { return t.sharesBudget(other, []*replica{r}) }
	isUnready := func(other *replica) bool { return other.now != other.Pod.Pod && !other.isHealthy && isAwaited(other) }
	switch {
	case slices.ContainsFunc(t.waiting, isAwaited):
		r.end(report.DrainBlocked, ReplacementPending, pdb+" waits for a replacement that does not start")
	case slices.ContainsFunc(t.replicas, isUnready):
		r.end(report.DrainBlocked, ReplacementUnready, pdb+" waits for the replacement of a pod that is not Ready")
	default:
		r.end(report.DrainBlocked, PDBAllowsNone, pdb+" allows no eviction")
	}
}

// whyNeverGone says why kubectl would wait for ever for a pod that it has evicted. Karpenter stops waiting after a minute.
func (t *trial) whyNeverGone(pod *corev1.Pod) (reason report.Reason, why string) {
	if t.request.Karpenter != nil {
		return "", ""
	}
	if t.isSilent(pod.Spec.NodeName) {
		return NodeSilent, "its kubelet does not answer, so it stays Terminating"
	}
	if deleted := pod.DeletionTimestamp; deleted != nil && t.at.After(deleted.Add(passing.PodStop)) {
		return StuckTerminating, "it is stuck in Terminating"
	}
	return "", ""
}

// isSilent reports whether no kubelet confirms the end of a node's pods, and the control plane does not delete them either.
func (t *trial) isSilent(name string) bool {
	host := t.cluster.Host(name)
	if host == nil || slices.ContainsFunc(host.Node.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == corev1.TaintNodeOutOfService }) {
		return false
	}
	return slices.ContainsFunc(host.Node.Status.Conditions, func(condition corev1.NodeCondition) bool {
		return condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionUnknown
	})
}

// isBare reports whether kubectl needs --force for a pod.
func (t *trial) isBare(pod *corev1.Pod) bool {
	return len(drain.PlanOf([]*corev1.Pod{pod}, t.lookup).Lost) > 0
}
