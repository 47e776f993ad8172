package fix

import (
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// templateSpec returns the pod spec of the workload's template, or nil without a workload. If the template was not read, it returns the
// pod's own spec without LimitRange defaults.
func (in intent) templateSpec() *corev1.PodSpec {
	switch owner := facts.WorkloadOf(in.pod); {
	case owner == nil || in.pod.Snap == nil:
		return nil
	case owner.Spec != nil:
		return owner.Spec
	}
	spec, _ := splitLimitRangeDefaults(withoutInfeasibleResize(in.pod.Object))
	return spec
}

// planTemplateChange plans an edit of the workload's template with the parts of the change that it lacks. If the template already has
// the whole change, the plan explains why the pod does not.
func (in intent) planTemplateChange(w *facts.Workload) plan {
	pod := in.pod
	if w.Spec == nil {
		if newer := in.fixedReplicaName(); newer != "" {
			return planDeleteOldPod(pod, fmt.Sprintf("%s already has the fix, as pod %s shows.", w.Title(), newer))
		}
		in = in.withRequestsPreserved(in.templateSpec())
		return in.planRollout(w, change.SetResources(w.Object, in.want))
	}
	if in.want.OfContainer() && facts.ResourcesIn(w.Spec, in.want.Container) == nil {
		return plan{summary: in.summaryWithPlaceAndValues(fmt.Sprintf("the configuration of the admission webhook that adds container %s, which is not in the template of %s", in.want.Container, w.Title())),
			unchecked: notChecked(EditDoesNotApply, "The template of %s has no container %s.", w.Title(), in.want.Container)}
	}
	missing, alreadySet := in.diffTemplate(w)
	parts := splitByContainer(missing)
	for i, other := range in.want.Others {
		parts[i+1], _ = in.forContainer(other).diffTemplate(w)
	}
	missing = joinContainers(parts)
	for _, edit := range in.program.AlreadySet {
		if !slices.Contains(alreadySet, edit) {
			alreadySet = append(alreadySet, edit)
		}
	}
	if missing.Empty() && len(in.program.Arguments) == 0 {
		return in.planAlreadyInTemplate(w, alreadySet)
	}
	if len(alreadySet) > 0 && (pod.Revision(w) == facts.OutdatedRevision || len(in.program.AlreadySet) > 0) {
		in.summary += fmt.Sprintf(" The template already has %s.", check.Join(alreadySet))
	}
	in.want = missing
	in = in.withRequestsPreserved(w.Spec)
	return in.planRollout(w, in.templateEditSteps(w))
}

// templateEditSteps returns the command that makes the change in a template that was read. If arguments change, its patch is the difference
// between the template and an edited copy.
func (in intent) templateEditSteps(owner *facts.Workload) change.Steps {
	if len(in.program.Arguments) == 0 {
		return change.SetResources(owner.Object, in.want)
	}
	before := facts.WithArgumentsInPlace(in.pod.Snap, owner.Spec)
	after := before.DeepCopy()
	applyResources(after, in.want)
	for _, a := range in.program.Arguments {
		(*facts.ArgumentList(facts.ContainerIn(after, in.want.Container), a.Field))[a.Index] = a.Text
	}
	return change.EditArguments(owner.Object, before, after)
}

// planRollout returns a plan with a template edit and the steps that roll it out to the pod. If a tool would revert a command, the plan
// says where to make the edit instead.
func (in intent) planRollout(w *facts.Workload, edit change.Steps) plan {
	followUp := followUpOf(in.pod, w)
	p := plan{summary: check.Sentences(in.summary, followUp.explanation), cautions: followUp.cautions, steps: edit.Then(followUp.steps), delivery: deliverByRollout, overrides: in.want}
	if where := in.pod.SourceOf(w); where != "" {
		p = in.planInSource(w, edit, where)
	}
	if w.Spec == nil {
		p.unchecked = notChecked(OwnerUnreadable, "%s was not read, so its template and update strategy are not known.", w.Title())
		if w.Kind == "CronJob" { // The CronJob is only inferred from the Job's name.
			p.summary = in.summaryWithPlaceAndValues(w.Title() + ", which by its name created the Job")
			p.steps = edit.Manual()
		}
	}
	return p
}

// diffTemplate compares the requested change with the workload's template. It returns the parts that the template lacks, and describes
// those that it already has. A value beyond the requested one counts as already set, so that a fix never reverts an earlier fix.
func (in intent) diffTemplate(w *facts.Workload) (missing change.Resources, alreadySet []string) {
	pod := in.pod
	missingAmounts := func(want, inPod, template corev1.ResourceList, kind string) corev1.ResourceList {
		missingValues := corev1.ResourceList{}
		for _, name := range slices.Sorted(maps.Keys(want)) {
			q := want[name]
			current, set := inPod[name]
			direction := 1
			if set && q.Cmp(current) < 0 {
				direction = -1
			}
			raisesLimit := set && kind == "limit" && direction > 0
			switch inTemplate, ok := template[name]; {
			case ok && inTemplate.Cmp(q)*direction >= 0:
				alreadySet = append(alreadySet, fmt.Sprintf("a %s %s of %s", name, kind, &inTemplate))
			case !ok && raisesLimit && in.limitDropped(w, name):
				alreadySet = append(alreadySet, fmt.Sprintf("no %s limit", name))
			default:
				missingValues[name] = q
			}
		}
		return missingValues
	}
	missingResources := func(want, inPod, template, defaults corev1.ResourceRequirements) corev1.ResourceRequirements {
		requests := facts.MergeResourceLists(template.Limits, template.Requests) // a missing request defaults to the limit
		return corev1.ResourceRequirements{Requests: missingAmounts(want.Requests, inPod.Requests, facts.MergeResourceLists(defaults.Requests, requests), "request"),
			Limits: missingAmounts(want.Limits, inPod.Limits, facts.MergeResourceLists(defaults.Limits, template.Limits), "limit")}
	}
	missing = in.want
	missing.Pod = missingResources(in.want.Pod, facts.PodLevelResources(&pod.Object.Spec), facts.PodLevelResources(w.Spec), corev1.ResourceRequirements{})
	if in.want.OfContainer() {
		running, _ := pod.ContainerNamed(in.want.Container)
		missing.Own = missingResources(in.want.Own, EffectiveResources(pod, running), *facts.ResourcesIn(w.Spec, in.want.Container), in.changedDefaults())
		missing.Env = slices.DeleteFunc(slices.Clone(in.want.Env), func(e corev1.EnvVar) bool {
			set := slices.Contains(facts.ContainerIn(w.Spec, in.want.Container).Env, e)
			if set {
				alreadySet = append(alreadySet, e.Name+"="+change.Quote(e.Value))
			}
			return set
		})
		templateContainer := facts.ContainerIn(w.Spec, in.want.Container)
		if probe := in.want.LivenessProbe; probe != nil && probe.TimeoutSeconds > 0 {
			switch {
			case templateContainer.LivenessProbe == nil:
				missing.LivenessProbe = nil
				alreadySet = append(alreadySet, "no liveness probe")
			case templateContainer.LivenessProbe.TimeoutSeconds >= probe.TimeoutSeconds:
				missing.LivenessProbe = nil
				alreadySet = append(alreadySet, fmt.Sprintf("a probe timeout of %ds", templateContainer.LivenessProbe.TimeoutSeconds))
			}
		} else if in.want.OfProbes() && facts.StartupProbeBudget(templateContainer) >= facts.StartupProbeBudget(&corev1.Container{StartupProbe: in.want.StartupProbe, LivenessProbe: in.want.LivenessProbe}) {
			missing.StartupProbe = nil
			missing.LivenessProbe = nil
			alreadySet = append(alreadySet, "probes that allow "+check.Duration(facts.StartupProbeBudget(templateContainer))+" to start")
		}
	}
	for _, v := range w.Spec.Volumes {
		switch {
		case v.Name != in.want.Volume || v.EmptyDir == nil:
			continue
		case in.want.OnDisk:
			if v.EmptyDir.Medium == corev1.StorageMediumDefault {
				missing.Volume = ""
				missing.OnDisk = false
				alreadySet = append(alreadySet, "volume "+v.Name+" on disk")
			}
		case v.EmptyDir.SizeLimit != nil && v.EmptyDir.SizeLimit.Cmp(in.want.SizeLimit) >= 0:
			missing.Volume = ""
			missing.MountPath = ""
			alreadySet = append(alreadySet, "a sizeLimit of "+v.EmptyDir.SizeLimit.String())
		}
	}
	return missing, alreadySet
}

// planAlreadyInTemplate plans the next step if the template already has the change: it recreates the pod, or explains why the change
// has not reached the pod. alreadySet describes the values found in the template.
func (in intent) planAlreadyInTemplate(w *facts.Workload, alreadySet []string) plan {
	if len(in.program.AlreadySet) == 0 && in.podHasValues() {
		return intent{pod: in.pod, summary: in.summary, needsNewPod: true}.planRestart()
	}
	pod := in.pod
	alreadyFixed := fmt.Sprintf("%s already has %s.", w.Title(), check.Join(alreadySet))
	p := planNotRolledOut(pod, w, alreadyFixed)
	alreadyApplied := pod.Revision(w) != facts.CurrentRevision
	if noRollout := pod.Revision(w) != facts.OutdatedRevision && !isEndedOrJobPod(pod); noRollout && in.overlapsChangedDefault() {
		summary := fmt.Sprintf("Recreate the pod. The LimitRange's defaults have changed, so a new pod gets %s.", check.Join(alreadySet))
		p = intent{pod: pod, summary: summary, allReplicas: true}.planRestart()
		alreadyApplied = true
		p.short = "recreate the pod"
		if p.delivery == deliverFromPodSpec {
			p.delivery = deliverFromTemplate
		}
	}
	// The fix is not complete while the user still has to change a program setting.
	p.alreadyInTemplate = len(in.program.Settings) == 0 && alreadyApplied
	return p
}

// overlapsChangedDefault reports whether a request or limit that the fix sets has a LimitRange default that changed after the pod was created.
func (in intent) overlapsChangedDefault() bool {
	overlap := func(want, defaults corev1.ResourceList) bool {
		return len(facts.MergeResourceLists(want, defaults)) < len(want)+len(defaults)
	}
	defaults := in.changedDefaults()
	return overlap(in.want.Own.Limits, defaults.Limits) || overlap(in.want.Own.Requests, defaults.Requests)
}

// planNotRolledOut explains why a pod lacks a fix that its template has, and plans the next step, such as finishing the rollout.
// alreadyFixed is the first sentence of the summary.
func planNotRolledOut(pod *facts.Pod, w *facts.Workload, alreadyFixed string) plan {
	switch {
	case w.Kind == "CronJob":
		if followUp := followUpOf(pod, w); len(followUp.steps) > 0 {
			return plan{summary: check.Sentences(alreadyFixed, followUp.explanation), short: "delete the failing Job", cautions: followUp.cautions, steps: followUp.steps, delivery: deliverFromTemplate}
		}
		return plan{summary: alreadyFixed + " Its next Job gets that.", short: "wait for the next Job", delivery: deliverFromTemplate}
	case pod.Ended():
		return planDeleteOldPod(pod, alreadyFixed)
	case pod.Revision(w) == facts.CurrentRevision:
		return plan{summary: alreadyFixed + " The pod is of that revision, so an admission webhook or an in-place resize changed it: correct the value there.",
			short: "check the webhook or resize",
			steps: change.Get(change.Pod(pod.Object.Namespace, pod.Object.Name)).Flags("--show-managed-fields"), unchecked: notChecked(PodDiffersFromTemplate, "Something changes the pods of %s after the template.", w.Title())}
	}
	followUp := followUpOf(pod, w)
	if len(followUp.steps) > 0 {
		return plan{summary: check.Sentences(alreadyFixed, followUp.explanation), short: "finish the rollout", cautions: followUp.cautions, steps: followUp.steps, delivery: deliverByRollout}
	}
	p := planStalledRollout(pod, w)
	p.summary = check.Sentences(alreadyFixed, p.summary)
	return p
}

// podHasValues reports whether the fix changes only requests and limits, and the pod's spec already has those values.
func (in intent) podHasValues() bool {
	spec := in.pod.Object.Spec.DeepCopy()
	applyResources(spec, in.want)
	onlyAmounts := in.want.Volume == "" && len(in.want.Env) == 0 && !in.want.OfProbes()
	return onlyAmounts && equality.Semantic.DeepEqual(*spec, in.pod.Object.Spec)
}

// planDeleteOldPod plans to delete a terminated pod from before the fix. alreadyFixed is the first sentence of the summary.
func planDeleteOldPod(pod *facts.Pod, alreadyFixed string) plan {
	return plan{summary: alreadyFixed + " This pod is left over from before: delete it.", short: "delete the old pod",
		cautions: report.Warn(report.CautionDataLoss, "Its logs are deleted with it."), steps: change.Delete(change.Pod(pod.Object.Namespace, pod.Object.Name))}
}

// fixedReplicaName returns the name of the workload's newest pod, if it is of another revision and has the requests and limits that
// this terminated pod lacks. Otherwise it returns "".
func (in intent) fixedReplicaName() string {
	podFacts := in.pod
	hasFix := func(pod *corev1.Pod) bool {
		r := facts.ResourcesIn(&pod.Spec, in.want.Container)
		return r != nil && facts.CoversResources(r.Requests, in.want.Own.Requests) && facts.CoversResources(r.Limits, in.want.Own.Limits)
	}
	if !podFacts.Ended() || hasFix(podFacts.Object) {
		return ""
	}
	if newest := podFacts.NewestReplica(); revisionHash(newest) != revisionHash(podFacts.Object) && hasFix(newest) {
		return newest.Name
	}
	return ""
}

// revisionHash returns the pod's labels pod-template-hash and controller-revision-hash, concatenated.
func revisionHash(p *corev1.Pod) string {
	return p.Labels[appsv1.DefaultDeploymentUniqueLabelKey] + p.Labels[appsv1.ControllerRevisionHashLabelKey]
}

// limitDropped reports whether a newer revision removed a limit that the pod has and the template lacks.
// It is false if the pod got that limit from a LimitRange.
func (in intent) limitDropped(owner *facts.Workload, name corev1.ResourceName) bool {
	return in.pod.Revision(owner) == facts.OutdatedRevision && !in.pod.DefaultLimit(in.want.Container, name)
}
