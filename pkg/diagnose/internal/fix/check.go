package fix

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons of the check of a resource change, beside those of package policy.
const (
	LimitRangeUnreadable    report.Reason = "LimitRangeUnreadable"
	ResourceQuotaUnreadable report.Reason = "ResourceQuotaUnreadable"
	OwnerUnreadable         report.Reason = "OwnerUnreadable"
	NodeUnreadable          report.Reason = "NodeUnreadable"
	KubeletStateUnreadable  report.Reason = "KubeletStateUnreadable"
	UnknownOwner            report.Reason = "UnknownOwner"
	StaticPod               report.Reason = "StaticPod"
	EditDoesNotApply        report.Reason = "EditDoesNotApply"
	PodDiffersFromTemplate  report.Reason = "PodDiffersFromTemplate"
	NeedsAnotherNode        report.Reason = "NeedsAnotherNode"
	NodeAllocatable         report.Reason = "NodeAllocatable"
	HostPortInUse           report.Reason = "HostPortInUse"
	PodAntiAffinity         report.Reason = "PodAntiAffinity"
	RolloutUnschedulable    report.Reason = "RolloutUnschedulable"
	KubeletRejects          report.Reason = "KubeletRejects"
)

// verdict is the predicted result for the pod that a fix produces.
type verdict struct {
	intent intent
	plan   plan
	result *corev1.Pod
	// replacement is what the rollout charges to quotas.
	replacement policy.Replacement
	// rejected is a certain rejection. unplaced means only that the pod fits on none of the nodes that were read.
	rejected, unplaced *policy.Violation
	// oldPodSurvives: the old pod is not lost if the new one never starts.
	oldPodSurvives bool
	// tooLarge: the pod would not fit even if those nodes ran only their daemons.
	tooLarge bool
	// notReplayed: a kubelet's managers may still reject the pod.
	notReplayed bool
	// passed are the checks that ran on data that was read, and accepted the pod.
	passed    []report.CheckName
	unchecked *report.Check
	server    serverCheck
}

// evaluate plans the fix, predicts the resulting pod, and checks it against the local models of admission, the scheduler and the kubelet.
func (in intent) evaluate() verdict {
	pod := in.pod
	v := verdict{intent: in, plan: in.buildPlan()}
	if v.plan.delivery == unknownDelivery {
		v.unchecked = v.plan.unchecked
		return v
	}
	policies := policiesOf(pod)
	if in.policies != nil {
		policies = *in.policies
	}
	if policies.unread != nil && in.isNonResourceChange() {
		v.recordUnchecked(notChecked(report.NotSimulated, "The change leaves the pod's requests and limits as they are."))
	}
	v.recordUnchecked(policies.unread)
	v.recordUnchecked(v.plan.unchecked)
	v.result = predictPod(pod, v.plan, policies.ranges)
	if in.admitted != nil {
		copyAdmittedResources(&v.result.Spec, in.admitted)
		v.result.Status.QOSClass = "" // QOSClass would otherwise return the old class.
		v.result.Status.QOSClass = alloc.QOSClass(v.result, pod.Rules)
	}
	replacement := quotaReplacement(pod, v.plan, v.result)
	v.replacement = replacement
	unscheduled := pod.Object.Spec.NodeName == ""
	nothingToLose := unscheduled || !facts.IsActivePod(pod.Object)
	v.oldPodSurvives = replacement.Surge || replacement.InPlace || nothingToLose
	v.rejected = cmp.Or(policy.Validate(v.result), v.limitRangeViolation(policies), v.quotaViolation(policies))
	if v.rejected != nil {
		return v
	}
	v.passed = slices.Clone(policies.read)
	if pod.OnFargate() { // the new pod gets a new node
		v.rejected = fargateViolation(v.result)
		return v
	}
	copied := v.plan.delivery == asCopy
	pendingChanged := unscheduled && !v.plan.applies.Empty()
	if v.placementChanges() {
		v.checkNewPlacement()
	} else if copied || pendingChanged || facts.RequestsMore(pod.Object, v.result) {
		v.checkScheduling(replacement.Surge)
	}
	replacedChanged := v.plan.delivery != inPlace && !in.want.Empty()
	if readmitted := copied || replacedChanged; readmitted && v.rejected == nil && v.unplaced == nil {
		v.checkKubeletAdmission()
	}
	return v
}

// limitRangeViolation returns the LimitRange violation of the new or resized pod that the fix produces, or nil.
func (v verdict) limitRangeViolation(ns namespacePolicies) *policy.Violation {
	if pod := v.intent.pod; v.plan.delivery == inPlace {
		return policy.CheckLimitRangesForResize(v.result, pod.Object, ns.ranges, pod.ServerMinor())
	}
	return policy.CheckLimitRanges(v.result, ns.ranges)
}

// recordUnchecked records why a check could not run. The first reason is the one that is reported.
func (v *verdict) recordUnchecked(why *report.Check) {
	switch {
	case why == nil:
		return
	case v.unchecked == nil:
		v.unchecked = new(*why)
	default:
		v.unchecked.Unrecorded = false
	}
}

// predictPod returns the pod that the plan produces, as the API server would store it. It starts from the old pod, which has the injected
// containers and the overhead that a template lacks.
func predictPod(oldPod *facts.Pod, p plan, ranges []corev1.LimitRange) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: oldPod.Object.ObjectMeta, Spec: *oldPod.Object.Spec.DeepCopy()}
	pod.UID += "-new"
	owner := facts.WorkloadOf(oldPod)
	usesTemplate := p.delivery == fromTemplate || p.delivery == byRollout
	fromOwner := usesTemplate && owner != nil && owner.Spec != nil
	if fromOwner {
		pod.Spec.Resources = owner.Spec.Resources.DeepCopy()
		for _, container := range slices.Concat(owner.Spec.InitContainers, owner.Spec.Containers) {
			if r := facts.ResourcesIn(&pod.Spec, container.Name); r != nil {
				*r = *container.Resources.DeepCopy()
			}
		}
	}
	if fromOwner && templateChangesPlacement(oldPod, owner) {
		pod.Spec.NodeSelector = owner.Spec.NodeSelector
		pod.Spec.Affinity = owner.Spec.Affinity
		pod.Spec.Tolerations = slices.Concat(pod.Spec.Tolerations, owner.Spec.Tolerations)
	}
	applyResources(&pod.Spec, p.applies)
	policy.ApplyDefaults(pod, ranges)
	if fromOwner && oldPod.Revision(owner) != facts.OutdatedRevision {
		// Amounts that the old pod has beyond its template came from admission, which will add them again.
		for _, container := range oldPod.Containers() {
			r := facts.ResourcesIn(&pod.Spec, container.Name)
			r.Requests = facts.MergeResourceLists(container.Resources.Requests, r.Requests)
			r.Limits = facts.MergeResourceLists(container.Resources.Limits, r.Limits)
			if container.Name == p.applies.Container {
				delete(r.Limits, p.applies.NoLimit)
			}
		}
	}
	pod.Status.QOSClass = alloc.QOSClass(pod, oldPod.Rules)
	return pod
}

// quotaReplacement returns the old and the new pod, and how many of each the plan removes and creates, for the ResourceQuota check.
func quotaReplacement(pod *facts.Pod, p plan, newPod *corev1.Pod) policy.Replacement {
	old := &corev1.Pod{Spec: withoutInfeasibleResize(pod.Object).Spec, Status: corev1.PodStatus{QOSClass: alloc.QOSClass(pod.Object, pod.Rules)}}
	r := policy.Replacement{Old: old, New: newPod, Created: 1, InPlace: p.delivery == inPlace}
	switch {
	case p.delivery == byRollout:
		r.Created, r.Removed, r.Surge = rolloutCounts(facts.WorkloadOf(pod))
		if r.Surge {
			r.Removed--
			r.Recurs = true
		} else if facts.WorkloadOf(pod).Kind == "CronJob" && !facts.IsActivePod(pod.Object) {
			r.Removed = 0 // no quota counts a pod that has ended
		}
	case p.delivery == asCopy:
		r.Surge = facts.IsActivePod(pod.Object)
	case facts.IsActivePod(pod.Object):
		r.Removed = 1
	}
	return r
}

// checkKubeletAdmission records in v whether the kubelet's CPU, memory and topology managers on the pod's current node would admit the
// new pod. The scheduler does not know about NUMA nodes or cores, so it may choose that node again.
func (v *verdict) checkKubeletAdmission() {
	pod := v.intent.pod
	managersOff := pod.ConfigErr == nil && !hasStaticManager(pod)
	if v.result.Status.QOSClass != corev1.PodQOSGuaranteed || pod.Node.Name == "" || managersOff {
		return // The kubelet's resource managers allocate nothing to this pod.
	}
	deleted := pod.Object
	if v.plan.delivery == asCopy {
		deleted = nil
	}
	fit, known := pod.FitOn(pod.Node.Object, pod.Object)
	doesNotFit := known && len(facts.Filter(v.result, fit)) > 0
	unboundCopy := v.plan.delivery == asCopy && v.plan.node == ""
	if doesNotFit || unboundCopy {
		v.notReplayed = true
		v.recordUnchecked(notChecked(KubeletStateUnreadable, "The new pod goes to another node, whose kubelet was not replayed."))
		return
	}
	rejection := ""
	err := pod.ConfigErr
	if err == nil {
		rejection, err = managers.Of(pod.Node).RejectionAsReplacement(v.result, deleted)
	}
	if err != nil {
		v.notReplayed = true
		v.recordUnchecked(notChecked(KubeletStateUnreadable, "The kubelet of %s cannot be replayed without its configuration, topology, checkpoints and devices.", pod.Node.Name))
	} else if rejection != "" {
		name := corev1.ResourceCPU
		if _, cpu := facts.MergeResourceLists(v.intent.want.Own.Requests, v.intent.want.Pod.Requests)[name]; !cpu {
			name = corev1.ResourceMemory
		}
		v.rejected = &policy.Violation{Reason: KubeletRejects, Resource: name, By: "the kubelet of " + pod.Node.Name, Detail: "would reject the pod with " + rejection}
	} else {
		v.passed = append(v.passed, report.CheckKubeletManagers)
	}
}

// qosChangeText returns a sentence on how the fix changes the pod's QoS class, or "" if it does not.
func (v verdict) qosChangeText() string {
	pod := v.intent.pod
	// Both classes are computed from the spec, so that a different class in the status does not look like an effect of the fix.
	if before := alloc.QOSClass(&corev1.Pod{Spec: pod.Object.Spec}, pod.Rules); v.result != nil && v.result.Status.QOSClass != before {
		return fmt.Sprintf("The pod's QoS class changes from %s to %s.", before, v.result.Status.QOSClass)
	}
	return ""
}

func violationSentence(v *policy.Violation) string { return check.Capitalize(v.String()) + "." }

// isNonResourceChange reports whether the fix changes probes, environment variables, arguments or volumes, but no request or limit.
// LimitRanges and ResourceQuotas do not restrict such a change.
func (in intent) isNonResourceChange() bool {
	amounts := change.Resources{Own: in.want.Own, Pod: in.want.Pod, NoLimit: in.want.NoLimit}
	return amounts.Empty() && (!in.want.Empty() || len(in.program.Arguments) > 0)
}
