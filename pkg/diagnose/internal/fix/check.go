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
	c := in.pod
	v := verdict{intent: in, plan: in.plan()}
	if v.plan.delivery == unknownDelivery {
		v.unchecked = v.plan.unchecked
		return v
	}
	ns := policiesOf(c)
	if in.policies != nil {
		ns = *in.policies
	}
	if ns.unread != nil && in.isNonResourceChange() {
		v.recordUnchecked(notChecked(report.NotSimulated, "The change leaves the pod's requests and limits as they are."))
	}
	v.recordUnchecked(ns.unread)
	v.recordUnchecked(v.plan.unchecked)
	v.result = predictPod(c, v.plan, ns.ranges)
	if in.admitted != nil {
		copyAdmittedResources(&v.result.Spec, in.admitted)
		v.result.Status.QOSClass = "" // it would decide
		v.result.Status.QOSClass = alloc.QOSClass(v.result, c.Rules)
	}
	r := quotaReplacement(c, v.plan, v.result)
	v.replacement = r
	unscheduled := c.Object.Spec.NodeName == ""
	nothingToLose := unscheduled || !facts.Active(c.Object)
	v.oldPodSurvives = r.Surge || r.InPlace || nothingToLose
	if v.rejected = cmp.Or(policy.Validate(v.result), v.limitRangeViolation(ns), v.quotaViolation(ns)); v.rejected != nil {
		return v
	}
	v.passed = slices.Clone(ns.read)
	if c.OnFargate() { // the new pod gets a new node
		v.rejected = fargateViolation(v.result)
		return v
	}
	copied, pendingChanged := v.plan.delivery == asCopy, unscheduled && !v.plan.applies.Empty()
	if v.placementChanges() {
		v.checkNewPlacement()
	} else if copied || pendingChanged || facts.RequestsMore(c.Object, v.result) {
		v.checkScheduling(r.Surge)
	}
	replacedChanged := v.plan.delivery != inPlace && !in.want.Empty()
	if readmitted := copied || replacedChanged; readmitted && v.rejected == nil && v.unplaced == nil {
		v.checkKubeletAdmission()
	}
	return v
}

func (v verdict) limitRangeViolation(ns namespacePolicies) *policy.Violation {
	if c := v.intent.pod; v.plan.delivery == inPlace {
		return policy.LimitRangesOfResize(v.result, c.Object, ns.ranges, c.ServerMinor())
	}
	return policy.CheckLimitRanges(v.result, ns.ranges)
}

// recordUnchecked records why a check could not run. The first reason is the one that is reported.
func (v *verdict) recordUnchecked(why *report.Check) {
	switch {
	case why == nil:
	case v.unchecked == nil:
		v.unchecked = new(*why)
	default:
		v.unchecked.Unrecorded = false
	}
}

// predictPod returns the pod that the plan produces, as the API server would store it. It starts from the old pod, which has the injected
// containers and the overhead that a template lacks.
func predictPod(c *facts.Pod, p plan, ranges []corev1.LimitRange) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: c.Object.ObjectMeta, Spec: *c.Object.Spec.DeepCopy()}
	pod.UID += "-new"
	o := facts.WorkloadOf(c)
	usesTemplate := p.delivery == fromTemplate || p.delivery == byRollout
	fromOwner := usesTemplate && o != nil && o.Spec != nil
	if fromOwner {
		pod.Spec.Resources = o.Spec.Resources.DeepCopy()
		for _, k := range slices.Concat(o.Spec.InitContainers, o.Spec.Containers) {
			if r := facts.ResourcesIn(&pod.Spec, k.Name); r != nil {
				*r = *k.Resources.DeepCopy()
			}
		}
	}
	if fromOwner && templateChangesPlacement(c, o) {
		pod.Spec.NodeSelector, pod.Spec.Affinity = o.Spec.NodeSelector, o.Spec.Affinity
		pod.Spec.Tolerations = slices.Concat(pod.Spec.Tolerations, o.Spec.Tolerations)
	}
	applyResources(&pod.Spec, p.applies)
	policy.ApplyDefaults(pod, ranges)
	if fromOwner && c.Revision(o) != facts.OutdatedRevision {
		// Amounts that the old pod has beyond its template came from admission, which will add them again.
		for _, k := range c.Containers() {
			r := facts.ResourcesIn(&pod.Spec, k.Name)
			r.Requests, r.Limits = facts.Merged(k.Resources.Requests, r.Requests), facts.Merged(k.Resources.Limits, r.Limits)
			if k.Name == p.applies.Container {
				delete(r.Limits, p.applies.NoLimit)
			}
		}
	}
	pod.Status.QOSClass = alloc.QOSClass(pod, c.Rules)
	return pod
}

// quotaReplacement returns the old and the new pod, and how many of each the plan removes and creates, for the ResourceQuota check.
func quotaReplacement(c *facts.Pod, p plan, result *corev1.Pod) policy.Replacement {
	old := &corev1.Pod{Spec: withoutInfeasibleResize(c.Object).Spec, Status: corev1.PodStatus{QOSClass: alloc.QOSClass(c.Object, c.Rules)}}
	r := policy.Replacement{Old: old, New: result, Created: 1, InPlace: p.delivery == inPlace}
	switch {
	case p.delivery == byRollout:
		if r.Created, r.Removed, r.Surge = rolloutCounts(facts.WorkloadOf(c)); r.Surge {
			r.Removed, r.Recurs = r.Removed-1, true
		} else if facts.WorkloadOf(c).Kind == "CronJob" && !facts.Active(c.Object) {
			r.Removed = 0 // no quota counts a pod that has ended
		}
	case p.delivery == asCopy:
		r.Surge = facts.Active(c.Object)
	case facts.Active(c.Object):
		r.Removed = 1
	}
	return r
}

// checkKubeletAdmission records in v whether the resource managers on the pod's current node admit the new pod. The scheduler does not know
// NUMA nodes or cores, so it may choose that node again.
func (v *verdict) checkKubeletAdmission() {
	c := v.intent.pod
	managersOff := c.ConfigErr == nil && !hasStaticManager(c)
	if v.result.Status.QOSClass != corev1.PodQOSGuaranteed || c.Node.Name == "" || managersOff {
		return // its managers allocate nothing to this pod
	}
	deleted := c.Object
	if v.plan.delivery == asCopy {
		deleted = nil
	}
	fit, known := c.FitOn(c.Node.Object, c.Object)
	misfits, unboundCopy := known && len(facts.Filter(v.result, fit)) > 0, v.plan.delivery == asCopy && v.plan.node == ""
	if misfits || unboundCopy {
		v.notReplayed = true
		v.recordUnchecked(notChecked(KubeletStateUnreadable, "The new pod goes to another node, whose kubelet was not replayed."))
		return
	}
	rejection, err := "", c.ConfigErr
	if err == nil {
		rejection, err = managers.Of(c.Node).RejectionInPlaceOf(v.result, deleted)
	}
	if err != nil {
		v.notReplayed = true
		v.recordUnchecked(notChecked(KubeletStateUnreadable, "The kubelet of %s cannot be replayed without its configuration, topology, checkpoints and devices.", c.Node.Name))
	} else if rejection != "" {
		name := corev1.ResourceCPU
		if _, cpu := facts.Merged(v.intent.want.Own.Requests, v.intent.want.Pod.Requests)[name]; !cpu {
			name = corev1.ResourceMemory
		}
		v.rejected = &policy.Violation{Reason: KubeletRejects, Resource: name, By: "the kubelet of " + c.Node.Name, Detail: "would reject the pod with " + rejection}
	} else {
		v.passed = append(v.passed, report.CheckKubeletManagers)
	}
}

// qosChangeText returns a sentence on how the fix changes the pod's QoS class, or "" if it does not.
func (v verdict) qosChangeText() string {
	c := v.intent.pod
	// By the spec, as the new class is: a class that only the status has is not changed by the fix.
	if before := alloc.QOSClass(&corev1.Pod{Spec: c.Object.Spec}, c.Rules); v.result != nil && v.result.Status.QOSClass != before {
		return fmt.Sprintf("The pod's QoS class changes from %s to %s.", before, v.result.Status.QOSClass)
	}
	return ""
}

func violationSentence(v *policy.Violation) string { return check.Capitalize(v.String()) + "." }

// isNonResourceChange reports whether the intent changes probes, variables, arguments or volumes, but no request or limit. No LimitRange or
// ResourceQuota bounds such a change.
func (in intent) isNonResourceChange() bool {
	amounts := change.Resources{Own: in.want.Own, Pod: in.want.Pod, NoLimit: in.want.NoLimit}
	return amounts.Empty() && (!in.want.Empty() || len(in.program.Arguments) > 0)
}
