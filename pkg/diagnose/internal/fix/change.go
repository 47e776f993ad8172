package fix

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/dryrun"
)

// MemoryRoundingUnit is the unit to which a proposed memory size is rounded.
const MemoryRoundingUnit = 16 << 20

// Change returns a fix that sets a container's requests and limits in the object that the pod's spec comes from, with any steps needed
// to roll it out. If no command can do that, the fix says where to make the edit. summary gives the reason for the values.
// [CheckChange] adds a fix with lower values if these would be rejected.
func Change(pod *facts.Pod, container, summary string, requests, limits corev1.ResourceList) check.Remedy {
	return intent{pod: pod, want: containerChange(pod, container, requests, limits), summary: summary}.buildFix()
}

// ChangePod returns a fix that sets pod-level requests and limits.
func ChangePod(pod *facts.Pod, summary string, requests, limits corev1.ResourceList) check.Remedy {
	want := change.Resources{Pod: corev1.ResourceRequirements{Requests: requestsKeepingQOS(pod, requests, limits), Limits: limits}}
	return intent{pod: pod, want: want, summary: summary}.buildFix()
}

// ChangeVolume returns a fix that sets the sizeLimit of an emptyDir volume.
func ChangeVolume(pod *facts.Pod, volume, summary string, size resource.Quantity) check.Remedy {
	return intent{pod: pod, want: change.Resources{Volume: volume, SizeLimit: size}, summary: summary}.buildFix()
}

// Configure returns a fix that applies want. Unlike [Change], it can also set environment variables, probes or an emptyDir volume.
func Configure(pod *facts.Pod, summary string, want change.Resources) check.Remedy {
	return intent{pod: pod, want: withImpliedResources(pod, want), summary: summary}.buildFix()
}

// withImpliedResources adds to want the requests and limits that must change with it, such as the requests that keep a pod Guaranteed.
func withImpliedResources(pod *facts.Pod, want change.Resources) change.Resources {
	amounts := containerChange(pod, want.Container, want.Own.Requests, want.Own.Limits)
	want.Init = amounts.Init
	want.Own = amounts.Own
	want.Pod = amounts.Pod
	return want
}

// CompleteResources returns amounts plus the requests and limits that [Change] would set with them, so that a summary can name them all.
func CompleteResources(pod *facts.Pod, container string, amounts corev1.ResourceRequirements) corev1.ResourceRequirements {
	return containerChange(pod, container, amounts.Requests, amounts.Limits).Own
}

// NotBelow returns the fix with a lower bound for the size that [CheckChange] may offer instead. used is the measured usage in bytes.
func NotBelow(r check.Remedy, used int64) check.Remedy {
	if in, ok := r.Intent.(*intent); ok {
		bounded := *in
		bounded.measured = used
		r.Intent = &bounded
	}
	return r
}

// Recreate returns a fix that sets a container's requests and limits in a new pod, for values that take effect at pod admission. Unlike
// [Change], it never resizes in place, and its values are not lowered.
func Recreate(pod *facts.Pod, container, summary string, requests, limits corev1.ResourceList) check.Remedy {
	return intent{pod: pod, want: containerChange(pod, container, requests, limits), summary: summary, needsNewPod: true}.buildFix()
}

// RecreateTogether joins fixes of [Recreate] for different containers of one pod.
func RecreateTogether(fixes []check.Remedy, summary string) check.Remedy {
	together := intent{summary: summary, needsNewPod: true}
	var parts []change.Resources
	for _, r := range fixes {
		in, ok := r.Intent.(*intent)
		if !ok {
			return check.Remedy{Summary: summary}
		}
		together.pod = in.pod
		parts = append(parts, in.want)
	}
	together.want = joinContainers(parts)
	return together.buildFix()
}

// Shrink returns a fix that recreates a healthy pod with a container's requests and limits lowered to amounts. Nothing can verify that
// the application works with less, so the fix is never reported as checked, and keeps the position that its rule gives it.
func Shrink(pod *facts.Pod, container, summary string, amounts corev1.ResourceList) check.Remedy {
	return intent{pod: pod, want: containerChange(pod, container, amounts, amounts), summary: summary, needsNewPod: true, shrinks: true}.buildFix()
}

// Restart returns a fix that recreates the pod unchanged, by a rollout restart of its whole workload where possible.
func Restart(pod *facts.Pod, summary string) check.Remedy {
	return intent{pod: pod, summary: summary, needsNewPod: true, allReplicas: true}.buildFix()
}

// RestartPod returns a fix that recreates only this pod, unchanged.
func RestartPod(pod *facts.Pod, summary string) check.Remedy {
	return intent{pod: pod, summary: summary, needsNewPod: true}.buildFix()
}

// containerChange builds the change of a container's requests and limits. It adds the values that must change with them, so that the pod
// stays valid and a Guaranteed pod stays Guaranteed.
func containerChange(pod *facts.Pod, container string, requests, limits corev1.ResourceList) change.Resources {
	current, _ := pod.ContainerNamed(container)
	// The API server rejects a request above its limit.
	limits = facts.MergeResourceLists(facts.ResourcesAbove(requests, current.Resources.Limits), limits)
	if SizedByRequests(pod) {
		requests = facts.MergeResourceLists(requests, limits)
	}
	want := change.Resources{Container: container, Init: current.Init, Own: corev1.ResourceRequirements{Requests: requests, Limits: limits}}
	if podLevel := pod.Object.Spec.Resources; podLevel != nil {
		podLimits := facts.ResourcesAbove(limits, podLevel.Limits)
		want.Pod = corev1.ResourceRequirements{Requests: requestsKeepingQOS(pod, facts.ResourcesAbove(requests, podLevel.Requests), podLimits), Limits: podLimits}
	} else {
		want.Own.Requests = requestsKeepingQOS(pod, requests, limits)
	}
	return want
}

// requestsKeepingQOS returns the requests to set. For a Guaranteed workload, it fills in missing ones from limits, so that it stays
// Guaranteed.
func requestsKeepingQOS(pod *facts.Pod, requests, limits corev1.ResourceList) corev1.ResourceList {
	if nextPodQOSClass(pod) != corev1.PodQOSGuaranteed {
		return requests
	}
	following := maps.Clone(limits)
	delete(following, corev1.ResourceEphemeralStorage) // it has no part in the QoS class
	return facts.MergeResourceLists(following, requests)
}

// nextPodQOSClass returns the QoS class that a new pod would have without a fix. The template may have changed since this pod was created.
func nextPodQOSClass(pod *facts.Pod) corev1.PodQOSClass {
	if owner := facts.WorkloadOf(pod); owner != nil && owner.Spec != nil && pod.Revision(owner) != facts.CurrentRevision {
		return predictPod(pod, plan{delivery: deliverFromTemplate}, currentLimitRanges(pod)).Status.QOSClass
	}
	return alloc.QOSClass(pod.Object, pod.Rules)
}

// intent is the change that a rule requests. It is stored in the fix, so that the check can plan the fix again with other values.
type intent struct {
	pod     *facts.Pod
	want    change.Resources // empty to recreate the pod as it is
	summary string
	short   string // the fix in a few words, if any
	// alsoCures names the further failures that the change ends. It follows the summary of any size.
	alsoCures string
	// needsNewPod rules out an in-place resize. noCopy rules out creating a second pod beside a bare pod.
	needsNewPod, noCopy  bool
	allReplicas, shrinks bool
	// inPlace is set to resize a controller's pods, and leave its template as it is.
	inPlace bool
	// corrects is set if the values replace mistyped ones.
	corrects bool
	// program is the part that changes the program's settings.
	program Program
	// restoresRevision is set if the values are those of an earlier revision, so that a request that defaulted to its limit does so again.
	restoresRevision bool
	// alreadyInTemplate is set if the workload's template already has the change.
	alreadyInTemplate bool
	// measured is the usage in bytes below which the size must not be lowered.
	measured int64
	// lowered is set if the size was reduced to satisfy a constraint, and the summary says so.
	lowered bool
	// mayReleaseRollout is set if the fix may release a held rollout, together with all other changes in the template.
	mayReleaseRollout bool
	// policies replace those of the namespace, for a fix that edits them too.
	policies *namespacePolicies
	// admitted replaces the predicted amounts of the new pod.
	admitted *dryrun.Pod
}

// delivery is how a fix gets its change into a running pod, such as an in-place resize or a rollout.
type delivery int

const (
	// unknownDelivery means that a controller that is not modelled creates the pod.
	unknownDelivery delivery = iota
	deliverInPlace
	// deliverAsCopy creates a second pod beside the first.
	deliverAsCopy
	// deliverFromPodSpec deletes the pod and creates it again from a spec that is assumed to equal its own.
	deliverFromPodSpec
	// deliverFromTemplate has the workload replace only this pod. deliverByRollout has it replace all of its pods.
	deliverFromTemplate
	deliverByRollout
)

// plan is a fix before it is checked.
type plan struct {
	summary  string
	cautions report.Cautions
	steps    change.Steps
	delivery delivery
	// overrides are the values that the new pod gets in addition to its template or spec.
	overrides change.Resources
	// node is the one that a copy is bound to.
	node string
	// unchecked is why the result cannot be predicted, if it cannot.
	unchecked *report.Check
	// alreadyInTemplate is set if the workload's template already has the change, so the plan only says why the pod does not.
	alreadyInTemplate bool
	settings          []report.Setting
	// action is set where it does not follow from the steps.
	action report.Action
	// short is the next step in a few words, if that is not the change itself.
	short string
	// avoidsRollout is set if this plan replaces the usual one, which would release a held rollout with other changes.
	avoidsRollout bool
}

// notChecked returns a check result with the outcome NotChecked, the given reason and a formatted explanation.
func notChecked(reason report.Reason, format string, args ...any) *report.Check {
	return &report.Check{Outcome: report.NotChecked, Reason: reason, Detail: fmt.Sprintf(format, args...)}
}

// buildFix plans the requested change and returns it as an unchecked fix. The fix stores the request for [CheckChange].
func (in intent) buildFix() check.Remedy {
	p := in.buildPlan()
	r := p.toRemedy()
	in.alreadyInTemplate = p.alreadyInTemplate
	r.Intent = &in
	r.Short = in.shortFix(p)
	// A fix without steps has no edits from which to list the changed fields, so they are listed here.
	describedInWords := len(p.steps) == 0 && !p.avoidsRollout && (p.delivery == unknownDelivery || !p.overrides.Empty())
	if (describedInWords || in.pod.IsManifest()) && !in.want.Empty() && in.pod.VirtualMachine() == "" { // KubeVirt derives the pod's values from the VM.
		r.Changes = in.changesOfPod()
	}
	return r
}

// shortFix describes the fix in a few words, such as "remove the CPU limit". It returns "" if the finding's default label applies.
func (in intent) shortFix(p plan) string {
	switch want := in.want; {
	case p.short != "":
		return p.short
	case !want.Empty() && p.delivery == deliverFromTemplate && p.overrides.Empty():
		return "recreate the pod"
	case want.NoLimit == corev1.ResourceCPU:
		return "remove the CPU limit"
	case want.MountPath != "":
		return "enlarge " + want.MountPath
	}
	return in.short
}

func (p plan) toRemedy() check.Remedy {
	return check.Remedy{Summary: p.summary, Steps: p.steps, Cautions: p.cautions, Settings: p.settings, Action: p.action}
}

// buildPlan returns the steps that apply the requested change where the pod's spec comes from, or a plan that explains why no
// command can do so.
func (in intent) buildPlan() plan {
	if p, ok := in.planAddon(); ok {
		return p
	}
	in.summary = check.Sentences(in.summary, in.alsoCures)
	p, ok := in.planWithoutEdit()
	if !ok {
		p = in.planAtSource()
	}
	p = in.withPendingChanges(p)
	// Only a plan that makes the change lists the program's settings.
	if !p.alreadyInTemplate && !p.avoidsRollout {
		p.settings = slices.Clone(in.program.Settings)
	}
	for i := range p.settings {
		p.settings[i].ByCommand = slices.ContainsFunc(p.steps.Edits(), func(e change.Edit) bool { return e.Opaque })
	}
	return p
}

// planAtSource plans the change in the place that the pod's spec comes from, such as a manifest, the bare pod, an injector, a VPA or a
// workload's template.
func (in intent) planAtSource() plan {
	pod := in.pod
	switch missing := in.missingInput(); {
	case pod.IsManifest() && in.want.Empty() && in.program.Restart:
		return plan{summary: in.summary}
	case pod.IsManifest():
		return in.planManifest()
	case missing != "":
		return plan{summary: in.summary, unchecked: notChecked(report.NotSimulated, "The input does not show %s.", missing),
			cautions: report.Warn(report.CautionPrecondition, "There is no command, because the input does not show "+missing+".")}
	case in.want.Empty() && len(in.program.Arguments) == 0:
		return in.planRestart()
	}
	if _, ok := pod.ContainerNamed(in.want.Container); !ok && in.want.OfContainer() {
		return plan{summary: in.summary, unchecked: notChecked(EditDoesNotApply, "The pod has no container %s.", in.want.Container)}
	}
	controller := metav1.GetControllerOfNoCopy(pod.Object)
	if machine := pod.VirtualMachine(); machine != "" && in.want.OfContainer() {
		return plan{summary: kubeVirtAdvice(machine, in.want, in.summary), unchecked: unknownOwnerCheck(controller)}
	}
	if facts.IsStatic(pod.Object) {
		return plan{summary: in.summaryWithPlaceAndValues("the pod's manifest on node " + pod.Object.Spec.NodeName),
			unchecked: notChecked(StaticPod, "The kubelet creates a static pod from a file that was not read.")}
	}
	if where := facts.CreatorConfigLocation(pod.Object); where != "" {
		return plan{summary: in.summaryWithPlaceAndValues(where + ", which creates each pod"), delivery: deliverFromPodSpec, overrides: in.want}
	}
	if controller == nil {
		if where := pod.Manager().Source("the pod"); where != "" {
			edit := change.SetResources(change.Pod(pod.Object.Namespace, pod.Object.Name), in.want)
			return plan{summary: in.summary, steps: edit.InSource().In(where), delivery: deliverFromPodSpec, overrides: in.want}
		}
		return in.planBarePod()
	}
	return planForControlledPod(in, controller)
}

// planForControlledPod plans the change for a pod that has a controller: in the injector that adds the container, in the VPA that manages
// its resources, or else in the pod's workload.
func planForControlledPod(in intent, controller *metav1.OwnerReference) plan {
	if in.inPlace {
		return in.planResizeReplicas()
	}
	pod := in.pod
	owner := facts.WorkloadOf(pod)
	if owner == nil {
		return in.planCustomOwner(controller)
	}
	if webhook, ok := injectorOf(pod.Object, in.want.Container); ok {
		return in.planInjectedContainer(webhook, owner)
	}
	if p, ok := in.planVPAChange(owner); ok {
		return p
	}
	if owner.Kind == "Job" {
		return in.withRequestsPreserved(in.templateSpec()).planJob(owner)
	}
	return in.planTemplateChange(owner)
}

// missingInput names a part of the pod that the fix's command depends on or would overwrite, but that is missing from partial input
// such as kubectl describe output. It returns "" if nothing is missing.
func (in intent) missingInput() string {
	pod := in.pod
	container := in.want.Container
	switch {
	case pod.Unseen(fragment.Owner):
		return "the pod's owner"
	case pod.Unseen(fragment.Limits(container)), pod.Unseen(fragment.Requests(container)):
		return "all of the container's resources"
	case len(in.want.Env) > 0 && pod.Unseen(fragment.Settings(container)):
		return "the container's environment"
	}
	return ""
}

// summaryWithPlaceAndValues returns the summary followed by where to make the change and which values to set, for a fix without a command.
func (in intent) summaryWithPlaceAndValues(where string) string {
	return fmt.Sprintf("%s Make this change in %s: %s.", in.summary, where, in.want)
}

// summaryWithValues appends the requested values to summary, for a fix that is shown without its list of changed fields.
func (in intent) summaryWithValues(summary string) string {
	if in.want.Empty() {
		return summary
	}
	return fmt.Sprintf("%s The values are %s.", summary, in.want)
}

// SummaryWithValues returns a fix's summary with the requested values appended, for showing the fix without its edits.
func SummaryWithValues(r check.Remedy) string {
	if in, ok := r.Intent.(*intent); ok && !r.Alternative {
		return in.summaryWithValues(r.Summary)
	}
	return r.Summary
}

// PodWithNewResources returns the pod of a fix with its new requests and limits. It returns false for a fix that sets none.
func PodWithNewResources(r check.Remedy) (*corev1.Pod, bool) {
	in, ok := r.Intent.(*intent)
	if !ok || in.want.Empty() || in.alreadyInTemplate {
		return nil, false
	}
	return changedPod(in.pod.Object, in.want), true
}

// applyResources writes the requests and limits of want to spec, and removes the limit that want.NoLimit names.
func applyResources(spec *corev1.PodSpec, want change.Resources) {
	write := func(to *corev1.ResourceRequirements, from corev1.ResourceRequirements) {
		to.Requests = facts.MergeResourceLists(to.Requests, from.Requests)
		to.Limits = facts.MergeResourceLists(to.Limits, from.Limits)
	}
	if want.OfPod() {
		if spec.Resources == nil {
			spec.Resources = &corev1.ResourceRequirements{}
		}
		write(spec.Resources, want.Pod)
	}
	if r := facts.ResourcesIn(spec, want.Container); r != nil {
		write(r, want.Own)
		delete(r.Limits, want.NoLimit)
	}
	for _, other := range want.Others {
		applyResources(spec, other)
	}
}
