package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// checkScheduling records in e whether the new pods fit on the nodes that were read. With surge, the old pod still occupies its node.
func (e *evaluation) checkScheduling(surge bool) {
	pod := e.intent.pod
	owner := facts.WorkloadOf(e.intent.pod)
	isDaemonSet := owner != nil && owner.Kind == "DaemonSet"
	// A bound pod bypasses the scheduler. A pinned pod can run only on its current node.
	bound := e.plan.delivery == deliverInPlace || e.plan.node != "" || pod.NamedNode() != ""
	oneNodeOnly := bound || isDaemonSet || e.predictedPod.Spec.NodeSelector[corev1.LabelHostname] != ""
	pinned := pod.Node.Name != "" && oneNodeOnly && !e.placementChanges()
	replaced, leaving := podsReplacedBy(e.plan.delivery, pod, isDaemonSet, surge)
	var podsThatFit, replacedOnReadNodes int64
	var nearest facts.Misfit // why the pod does not fit on nearestNode, the node where it comes closest
	var nearestNode string
	tooLarge := true // whether the pod is too large for every node, even when emptied
	for _, node := range pod.CandidateNodes(e.predictedPod, pinned) {
		fit, known := pod.FitOn(node, leaving...)
		if !known {
			continue
		}
		n, misfit := facts.ReplicasThatFit(e.predictedPod, fit)
		if affinityIgnored := bound && misfit.Predicate == facts.InterPodAffinity; misfit.ExcludesNode() || affinityIgnored {
			// Only capacity counts: the pod already runs here despite this constraint, or its replacement bypasses the scheduler.
			misfit = facts.Misfit{Predicate: facts.NodeResources}
			n, misfit.Insufficient = fit.CapacityFor(e.predictedPod)
		}
		podsThatFit += n
		if podsThatFit >= int64(max(len(replaced), 1)) {
			e.passedChecks = append(e.passedChecks, report.CheckScheduler)
			return
		}
		tooLarge = tooLarge && len(fit.Emptied().Insufficient(e.predictedPod)) > 0
		for _, p := range replaced {
			if p.Spec.NodeName == node.Name {
				replacedOnReadNodes++
			}
		}
		if nearestNode == "" || misfit.CloserToFitThan(nearest) {
			nearest = misfit
			nearestNode = node.Name
		}
	}
	switch {
	case nearestNode == "":
		e.recordUnchecked(notChecked(NodeUnreadable, "Free capacity on the nodes was not read."))
	case podsThatFit >= max(replacedOnReadNodes, 1): // Replicas on the other nodes are not checked.
		e.passedChecks = append(e.passedChecks, report.CheckScheduler)
	case pinned:
		e.rejection = schedulingViolation(nearest, nearestNode)
	default:
		e.noFit = schedulingViolation(nearest, nearestNode)
		e.tooLarge = tooLarge
	}
}

// templateChangesPlacement reports whether the template's nodeSelector or affinity differs from the pod's. It is false for a DaemonSet,
// whose pod is either replaced on the same node or not replaced at all.
func templateChangesPlacement(pod *facts.Pod, owner *facts.Workload) bool {
	return owner.Kind != "DaemonSet" && slices.ContainsFunc(pendingOf(pod).Fields, func(d facts.Difference) bool {
		return d.Field == "nodeSelector" || d.Field == "affinity"
	})
}

// placementChanges reports whether the new pod comes from a template whose nodeSelector or affinity differs from the old pod's.
func (e *evaluation) placementChanges() bool {
	pod := e.intent.pod
	usesTemplate := e.plan.delivery == deliverFromTemplate || e.plan.delivery == deliverByRollout
	return usesTemplate && facts.WorkloadOf(pod) != nil && templateChangesPlacement(pod, facts.WorkloadOf(pod))
}

// checkNewPlacement records in e whether the new pods can be scheduled, when the template's nodeSelector or affinity has changed.
func (e *evaluation) checkNewPlacement() {
	pod := e.intent.pod
	owner := facts.WorkloadOf(e.intent.pod)
	if len(pod.CandidateNodes(e.predictedPod, false)) > 0 {
		e.checkScheduling(e.replacement.Surge)
		return
	}
	// No node that was read matches. A replica that already has the current template and is Unschedulable shows that the rollout is stuck.
	for _, p := range facts.ReplicasOf(pod) {
		if isUnschedulable(p) && len(pod.PendingFor(p, owner).Fields) == 0 && !canProvisionNode(pod, e.predictedPod) {
			e.rejection = &policy.Violation{Reason: RolloutUnschedulable, RejectedBy: "the rollout of " + owner.Title(),
				Detail: "is stuck: pod " + p.Name + " of the present template is Unschedulable"}
			return
		}
	}
	e.noFit = &policy.Violation{Reason: NeedsAnotherNode, RejectedBy: "the present template", Detail: "selects none of the nodes that were read"}
}

func isUnschedulable(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonUnschedulable
	})
}

// schedulingViolation converts the reason why a pod does not fit on a node to a violation: a host port in use, anti-affinity or
// insufficient resources.
func schedulingViolation(m facts.Misfit, node string) *policy.Violation {
	v := &policy.Violation{Reason: NodeAllocatable, Resource: m.Resource, RejectedBy: "node " + node}
	switch m.Predicate {
	case facts.NodePorts:
		v.Reason = HostPortInUse
		v.Detail = fmt.Sprintf("has host port %s in use by pod %s/%s", m.Port, m.ConflictingPod.Namespace, m.ConflictingPod.Name)
	case facts.InterPodAffinity:
		v.Reason = PodAntiAffinity
		v.Detail = fmt.Sprintf("is excluded by anti-affinity with pod %s/%s", m.ConflictingPod.Namespace, m.ConflictingPod.Name)
	default:
		unit := facts.RoundingUnit(m.Resource)
		free := facts.Quantity(m.Resource, m.Free()/unit*unit) // rounded down
		v.Detail = fmt.Sprintf("has too little unrequested %s (%s)", m.Resource, &free)
	}
	return v
}

// podsReplacedBy returns the pods that a fix replaces, and those of them that free their capacity before a new pod is scheduled.
// A DaemonSet's pod is considered alone. With surge, or if the fix creates a copy, the pod itself keeps running.
func podsReplacedBy(how delivery, pod *facts.Pod, isDaemonSet, surge bool) (replaced, leaving []*corev1.Pod) {
	replaced = []*corev1.Pod{pod.Object}
	if how == deliverByRollout && !isDaemonSet {
		replaced = facts.ReplicasOf(pod)
	}
	leaving = replaced
	if surge || how == deliverAsCopy {
		leaving = slices.DeleteFunc(slices.Clone(replaced), func(p *corev1.Pod) bool { return p == pod.Object })
	}
	return replaced, leaving
}
