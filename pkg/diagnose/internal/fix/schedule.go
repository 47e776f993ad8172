package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// checkScheduling records in v whether the new pods fit on the nodes that were read. With surge, the old pod still occupies its node.
func (v *verdict) checkScheduling(surge bool) {
	pod := v.intent.pod
	owner := facts.WorkloadOf(v.intent.pod)
	isDaemonSet := owner != nil && owner.Kind == "DaemonSet"
	bound := v.plan.delivery == inPlace || v.plan.node != "" || pod.NamedNode() != ""
	oneNodeOnly := bound || isDaemonSet || v.result.Spec.NodeSelector[corev1.LabelHostname] != ""
	pinned := pod.Node.Name != "" && oneNodeOnly && !v.placementChanges()
	replaced := []*corev1.Pod{pod.Object}
	if v.plan.delivery == byRollout && !isDaemonSet {
		replaced = facts.ReplicasOf(pod)
	}
	leaving := replaced
	if surge || v.plan.delivery == asCopy {
		leaving = slices.DeleteFunc(slices.Clone(replaced), func(p *corev1.Pod) bool { return p == pod.Object })
	}
	var slots, needed int64
	var nearest facts.Misfit
	var nearestNode string
	tooLarge := true
	for _, node := range pod.CandidateNodes(v.result, pinned) {
		fit, known := pod.FitOn(node, leaving...)
		if !known {
			continue
		}
		n, misfit := facts.ReplicasThatFit(v.result, fit)
		if affinityIgnored := bound && misfit.Predicate == facts.InterPodAffinity; misfit.ExcludesNode() || affinityIgnored {
			// Only capacity counts: the pod already runs here despite this constraint, or its replacement bypasses the scheduler.
			misfit = facts.Misfit{Predicate: facts.NodeResources}
			n, misfit.Insufficient = fit.CapacityFor(v.result)
		}
		slots += n
		if slots >= int64(max(len(replaced), 1)) {
			v.passed = append(v.passed, report.CheckScheduler)
			return
		}
		tooLarge = tooLarge && len(fit.Emptied().Insufficient(v.result)) > 0
		for _, p := range replaced {
			if p.Spec.NodeName == node.Name {
				needed++
			}
		}
		if nearestNode == "" || misfit.CloserToFitThan(nearest) {
			nearest = misfit
			nearestNode = node.Name
		}
	}
	switch {
	case nearestNode == "":
		v.recordUnchecked(notChecked(NodeUnreadable, "Free capacity on the nodes was not read."))
	case slots >= max(needed, 1):
		v.passed = append(v.passed, report.CheckScheduler)
	case pinned:
		v.rejected = schedulingViolation(nearest, nearestNode)
	default:
		v.unplaced = schedulingViolation(nearest, nearestNode)
		v.tooLarge = tooLarge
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
func (v *verdict) placementChanges() bool {
	pod := v.intent.pod
	usesTemplate := v.plan.delivery == fromTemplate || v.plan.delivery == byRollout
	return usesTemplate && facts.WorkloadOf(pod) != nil && templateChangesPlacement(pod, facts.WorkloadOf(pod))
}

// checkNewPlacement records in v whether the new pods can be scheduled, when the template's nodeSelector or affinity has changed.
func (v *verdict) checkNewPlacement() {
	pod := v.intent.pod
	owner := facts.WorkloadOf(v.intent.pod)
	if len(pod.CandidateNodes(v.result, false)) > 0 {
		v.checkScheduling(v.replacement.Surge)
		return
	}
	for _, p := range facts.ReplicasOf(pod) {
		if isUnschedulable(p) && len(pod.PendingFor(p, owner).Fields) == 0 && !canProvisionNode(pod, v.result) {
			v.rejected = &policy.Violation{Reason: RolloutUnschedulable, By: "the rollout of " + owner.Title(),
				Detail: "is stuck: pod " + p.Name + " of the present template is Unschedulable"}
			return
		}
	}
	v.unplaced = &policy.Violation{Reason: NeedsAnotherNode, By: "the present template", Detail: "selects none of the nodes that were read"}
}

func isUnschedulable(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonUnschedulable
	})
}

// schedulingViolation converts the reason why a pod does not fit on a node to a violation: a host port in use, anti-affinity or
// insufficient resources.
func schedulingViolation(m facts.Misfit, node string) *policy.Violation {
	v := &policy.Violation{Reason: NodeAllocatable, Resource: m.Resource, By: "node " + node}
	switch m.Predicate {
	case facts.NodePorts:
		v.Reason = HostPortInUse
		v.Detail = fmt.Sprintf("has host port %s in use by pod %s/%s", m.Port, m.Holder.Namespace, m.Holder.Name)
	case facts.InterPodAffinity:
		v.Reason = PodAntiAffinity
		v.Detail = fmt.Sprintf("is excluded by anti-affinity with pod %s/%s", m.Holder.Namespace, m.Holder.Name)
	default:
		free := facts.Quantity(m.Resource, m.Free()/facts.RoundingUnit(m.Resource)*facts.RoundingUnit(m.Resource))
		v.Detail = fmt.Sprintf("has too little unrequested %s (%s)", m.Resource, &free)
	}
	return v
}
