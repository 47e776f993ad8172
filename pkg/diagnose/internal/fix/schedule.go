package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// needsMoreRoom reports whether the fix itself asks something new of the nodes. A copy needs room beside the old pod, and a pod that was
// never scheduled has no room yet for its new values.
func (e evaluation) needsMoreRoom() bool {
	oldPod := e.intent.pod.Object
	changesUnscheduledPod := oldPod.Spec.NodeName == "" && !e.plan.overrides.Empty()
	return e.plan.delivery == deliverAsCopy || changesUnscheduledPod || e.placementChanges() || facts.RequestsMore(oldPod, e.predictedPod)
}

// pinsPods reports whether the fix gives pods exclusive CPUs, or makes them Guaranteed for the sake of those. Few nodes may have such
// CPUs, so a node that was not read is not assumed to have room.
func (e evaluation) pinsPods() bool {
	pod := e.intent.pod
	if !e.intent.needsNewPod || e.predictedPod.Status.QOSClass != corev1.PodQOSGuaranteed {
		return false
	}
	gainsCPUs := func(container facts.Container) bool {
		before, _ := alloc.GuaranteedCPUs(pod.Object, container.Name, pod.Rules)
		after, _ := alloc.GuaranteedCPUs(e.predictedPod, container.Name, pod.Rules)
		return after > before
	}
	return nextPodQOSClass(pod) != corev1.PodQOSGuaranteed || slices.ContainsFunc(pod.Containers(), gainsCPUs)
}

// replacesScheduledPods reports whether the fix makes pods give up their nodes.
func (e evaluation) replacesScheduledPods() bool {
	pod := e.intent.pod
	hasNode := func(old *corev1.Pod) bool { return old.Spec.NodeName != "" && facts.IsActivePod(old) }
	if e.plan.delivery == deliverByRollout {
		return facts.WorkloadOf(pod).Kind != "CronJob" && slices.ContainsFunc(facts.ReplicasOf(pod), hasNode)
	}
	return e.plan.delivery != deliverInPlace && len(e.plan.steps) > 0 && hasNode(pod.Object)
}

// parallelJob returns the replicas of a Job whose pods the fix sizes for their placement. A Job that needs more memory or CPU time still
// finishes with fewer pods at once, so the room for its other pods does not limit such a fix.
func (in intent) parallelJob() (rollout.Strategy, bool) {
	if !in.needsNewPod || in.want.Empty() {
		return rollout.Strategy{}, false
	}
	return rollout.ParallelJob(in.pod)
}

// strategy returns how the pods are replaced. It is the zero value if the fix replaces only one.
func (e evaluation) strategy() rollout.Strategy {
	if ofJob, isParallel := e.intent.parallelJob(); isParallel {
		return ofJob
	}
	if e.plan.delivery != deliverByRollout {
		return rollout.Strategy{}
	}
	strategy := rollout.StrategyFor(e.intent.pod)
	strategy.Surges = strategy.Surges && e.avoided == nil
	return strategy
}

// asRollout describes the pods that the fix replaces and creates.
func (e evaluation) asRollout() rollout.Rollout {
	pod := e.intent.pod
	_, isParallelJob := e.intent.parallelJob()
	r := rollout.Rollout{
		Cluster: facts.TrialCluster(pod), Strategy: e.strategy(), Old: []*corev1.Pod{pod.Object}, New: e.predictedPod,
		NewRevision: e.plan.delivery == deliverByRollout || isParallelJob, KeepsOld: e.plan.delivery == deliverAsCopy,
		Bound:  e.plan.delivery == deliverInPlace || e.plan.node != "" || pod.NamedNode() != "",
		Growth: supply.GrowthFor(pod),
	}
	isDaemon := podfit.IsDaemon(pod.Object)
	oneNodeOnly := r.Bound || isDaemon || e.predictedPod.Spec.NodeSelector[corev1.LabelHostname] != ""
	r.Pinned = pod.Node.Name != "" && oneNodeOnly && !e.placementChanges()
	if r.NewRevision && (!isDaemon || r.Pinned) {
		r.Old = facts.ReplicasOf(pod)
	}
	return r
}

// checkRollout records in e whether the new pods can start. A fix that needs no more room records only an obstacle that is known.
func (e *evaluation) checkRollout() {
	question := e.asRollout()
	outcome := question.Check()
	obstacle := outcome.Obstacle()
	matters := obstacle != nil && (obstacle.Known || obstacle.WhileRejected)
	e.needsAllNodes = outcome.NeedsAllNodes
	switch {
	case outcome == rollout.Outcome{}:
		e.passedChecks = append(e.passedChecks, report.CheckScheduler)
	case !matters && !e.needsMoreRoom():
		e.needsAllNodes = e.needsAllNodes && !question.Growth.MayAdd(e.predictedPod)
		if obstacle != nil && (obstacle.NeedsNewZone || (e.needsAllNodes && e.pinsPods())) {
			e.obstacle = obstacle
		}
		if unknown := obstacle.UnknownCapacityText(); unknown != "" {
			e.recordUnchecked(notChecked(FitUnknown, "A new pod fits no present node. %s", unknown))
		}
		if outcome.Disk != nil {
			e.recordUnchecked(notChecked(FitUnknown, "The rollout can hang, because %s.", outcome.Disk))
		}
	case obstacle != nil:
		e.recordObstacle(obstacle)
	case outcome.NodesUnread:
		e.recordUnchecked(notChecked(NodeUnreadable, "Free capacity on the nodes was not read."))
	default:
		e.fitUnknown = outcome.Unknown
	}
}

func (e *evaluation) recordObstacle(obstacle *rollout.Obstacle) {
	e.obstacle = obstacle
	if obstacle.Reason == rollout.VolumeInUse || (obstacle.OfSurge && !obstacle.Known && e.pinsPods()) {
		return // the warning about the obstacle names the way out
	}
	// After a cordon ends, the edit is right as it is.
	if obstacle.OnOneNode && e.needsMoreRoom() && obstacle.Reason != rollout.SchedulingConstraint && !obstacle.OfAdded {
		e.rejection = &obstacle.Violation
		return
	}
	e.noFit = &obstacle.Violation
	e.tooLarge = obstacle.TooLarge
}

// withRolloutOutcome returns r with the step that lets its rollout finish, or without a command if none does. It records in e what was
// not checked.
func (e *evaluation) withRolloutOutcome(r check.Remedy) check.Remedy {
	pod := e.intent.pod
	withheld := e.obstacle.StopsReplacement()
	switch {
	case e.noFit != nil:
		nodeKind := "another"
		if e.tooLarge {
			nodeKind = "a larger"
		}
		ofAdded := e.obstacle != nil && e.obstacle.OfAdded
		waiting := "The new pod"
		if ofAdded {
			waiting = "A further replica"
		}
		need := check.Sentences(fmt.Sprintf("%s needs %s node: %s.", waiting, nodeKind, e.noFit), e.obstacle.UnknownCapacityText())
		e.unchecked = notChecked(NeedsAnotherNode, "The new pod fits on none of the nodes that were read.")
		harmful := (!e.oldPodSurvives && !ofAdded) || e.tooLarge || (ofAdded && e.presentSizeFits())
		withheld = withheld || (harmful && !canProvisionNode(pod, e.predictedPod))
		if withheld {
			r.Cautions = r.Cautions.And(report.WarnOfHarm(report.HarmReplacesWorkingPods, report.CautionAvailability, "Until then, the new pod stays Pending."))
			r.Decision = check.Sentences("Make room before the change.", need)
			if e.needsAllNodes {
				r.Decision = check.Sentences("First check that a node has room: the other nodes were not read.", need)
			}
			need = "Do that only once a node has room."
			if !e.intent.want.Empty() {
				need = fmt.Sprintf("Once a node has room, set %s.", e.intent.want)
			}
		}
		r.Summary = check.Sentences(r.Summary, need)
	case e.obstacle != nil:
		r = withHangWarning(r, workloadName(pod), e.obstacle)
		e.unchecked = notChecked(FitUnknown, "The rollout can hang, because %s.", e.obstacle)
	case e.fitUnknown != "":
		e.unchecked = notChecked(FitUnknown, "The fit of the new pods was not checked: %s.", e.fitUnknown)
	}
	if withheld {
		r.Steps = r.Steps.Manual()
	}
	if e.avoided != nil && len(r.Steps) > 0 {
		r = withOldPodsFirst(r, 0, r.Steps, facts.WorkloadOf(pod), e.avoided)
	} else if e.admission.RejectsMeanwhile && len(r.Steps) > 0 {
		r.Warn(report.CautionSideEffect, rejectedMeanwhile)
	} else if e.admission.SplitsOn != "" && len(r.Steps) > 0 {
		r.Warn(report.CautionSideEffect, "Beside the old pod, "+e.admission.SplitsOn+" splits the new one across NUMA nodes. To keep it aligned, stop the old pod first, as strategy Recreate does.")
	}
	r.RolloutChecked = true
	return r
}

// withHangWarning warns of an obstacle to the rollout of a fix. If a pod that runs now would get no successor, the fix may not lead.
func withHangWarning(r check.Remedy, workload string, obstacle *rollout.Obstacle) check.Remedy {
	var harm report.FixHarm
	if obstacle.StopsReplacement() {
		harm = report.HarmReplacesWorkingPods
		r.Decision = fmt.Sprintf("First clear the way for new pods of %s: %s.", workload, obstacle)
	}
	r.Cautions = r.Cautions.And(report.WarnOfHarm(harm, report.CautionAvailability, hangWarning(workload, obstacle)))
	return r
}

// presentSizeFits reports whether all wanted replicas have room without the fix.
func (e evaluation) presentSizeFits() bool {
	question := e.asRollout()
	question.New = predictPod(e.intent.pod, plan{delivery: deliverFromTemplate}, currentLimitRanges(e.intent.pod))
	question.Strategy.Surges = false
	return question.Check().Room == nil
}

// RoomForReplicas answers whether all replicas of a workload with several start after a fix that sizes its pods. why explains any other
// answer than Yes. A fix that needs no such check gets Yes.
func RoomForReplicas(r check.Remedy) (answer facts.Answer, why string) {
	in, ok := r.Intent.(*intent)
	if !ok || in.pod.Snap == nil || in.want.Empty() {
		return facts.Yes, ""
	}
	_, isParallelJob := in.parallelJob()
	if wanted, _ := in.pod.Replicas(); wanted < 2 && !isParallelJob {
		return facts.Yes, ""
	}
	e := in.evaluate()
	if e.avoided == nil && e.obstacle != nil && e.obstacle.OfSurge { // a surge that lacks room changes the strategy, and not the size
		e = in.evaluateAvoiding(e.obstacle)
	}
	switch {
	case e.rejection != nil && (e.rejection.Reason == KubeletRejects || e.rejection.Reason == rollout.NodeAllocatable):
		return facts.No, e.rejection.String()
	case e.obstacle != nil && e.obstacle.Elsewhere:
		return facts.Unknown, e.obstacle.String()
	case e.noFit == nil || canProvisionNode(in.pod, e.predictedPod):
		return facts.Yes, ""
	case e.obstacle != nil && e.obstacle.Known:
		return facts.No, e.noFit.String()
	default:
		return facts.Unknown, e.noFit.String()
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
		e.checkRollout()
		return
	}
	// No node that was read matches. A replica that already has the current template and is Unschedulable shows that the rollout is stuck.
	for _, p := range facts.ReplicasOf(pod) {
		if rollout.IsUnschedulable(p) && len(changed.PendingFor(pod, p).Fields) == 0 && !canProvisionNode(pod, e.predictedPod) {
			e.rejection = &policy.Violation{Reason: RolloutUnschedulable, RejectedBy: "the rollout of " + owner.Title(),
				Detail: "is stuck: pod " + p.Name + " of the present template is Unschedulable"}
			return
		}
	}
	e.needsAllNodes = facts.SchedulerView(pod.Snap).Partial
	e.noFit = &policy.Violation{Reason: NeedsAnotherNode, RejectedBy: "the present template", Detail: "selects none of the nodes that were read"}
}
