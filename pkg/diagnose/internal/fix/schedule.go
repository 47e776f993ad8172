package fix

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// checkScheduling records in e whether each new pod fits on a node that it can reach, among those that were read. With surge, the old pod
// still occupies its node.
func (e *evaluation) checkScheduling(surge bool) {
	trial := newReplicaTrial(e, surge)
	failed := trial.placeAll()
	switch {
	case failed != nil:
		e.recordMisfit(trial, failed)
	case trial.unknown != "":
		e.fitUnknown = trial.unknown
	default:
		e.passedChecks = append(e.passedChecks, report.CheckScheduler)
	}
}

// recordMisfit records in e why a replica found no node.
func (e *evaluation) recordMisfit(trial *replicaTrial, failed *replica) {
	hasClaims := len(podfit.ClaimNames(failed.pod)) > 0
	noEligibleNode := failed.closest.Host == nil || (failed.closest.Reason().ExcludesNode() && (trial.cluster.Partial || !hasClaims))
	switch {
	case noEligibleNode && hasClaims:
		e.fitUnknown = "the nodes that reach their volumes were not read"
	case noEligibleNode:
		e.recordUnchecked(notChecked(NodeUnreadable, "Free capacity on the nodes was not read."))
	case trial.pinned || trial.filter.ForReplica(failed.pod).HasLocalVolume():
		e.rejection = schedulingViolation(failed)
	default:
		e.noFit = schedulingViolation(failed)
		e.tooLarge = trial.exceedsEmptyNodes(failed.pod)
	}
}

// withFitWarning adds to the warning about a deleted pod that its replacement may find no node.
func (e evaluation) withFitWarning(warning string) string {
	switch {
	case e.fitUnknown == "" || (e.oldPodSurvives && !e.deletesOldPodsFirst()):
		return warning
	case warning == "":
		return "An old pod is deleted first, and its replacement may stay Pending: " + e.fitUnknown + "."
	}
	return warning + " New pods may stay Pending: " + e.fitUnknown + "."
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
	isEligible := func(host podfit.Host) bool { return podfit.IsNodeEligible(e.predictedPod, host.Node) }
	if slices.ContainsFunc(facts.SchedulerView(pod.Snap).Hosts, isEligible) {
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

var reasonByPredicate = map[podfit.Predicate]report.Reason{
	podfit.NodeResources: NodeAllocatable, podfit.NodePorts: HostPortInUse, podfit.PodAntiAffinity: PodAntiAffinity,
}

// schedulingViolation says why a replica does not fit on the node where it comes closest.
func schedulingViolation(failed *replica) *policy.Violation {
	misfit := failed.closest.Reason()
	violation := &policy.Violation{
		Reason: cmp.Or(reasonByPredicate[misfit.Predicate], SchedulingConstraint), Resource: misfit.Resource,
		RejectedBy: "node " + failed.closest.Host.Node.Name, Detail: misfit.String(),
	}
	if other := failed.outOfReach; other.Host != nil && other.Host != failed.closest.Host {
		violation.Detail += fmt.Sprintf(", and %s %s", other.Host.Node.Name, other.Reason())
	}
	return violation
}
