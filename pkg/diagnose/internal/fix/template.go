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
	switch o := facts.WorkloadOf(in.pod); {
	case o == nil || in.pod.Snap == nil:
		return nil
	case o.Spec != nil:
		return o.Spec
	}
	spec, _ := splitLimitRangeDefaults(withoutInfeasibleResize(in.pod.Object))
	return spec
}

// planTemplateChange plans the parts of the change that the workload's template lacks. If it has them all, the plan explains why the pod
// does not.
func (in intent) planTemplateChange(o *facts.Workload) plan {
	c := in.pod
	if o.Spec == nil {
		if newer := in.fixedReplicaName(); newer != "" {
			return planDeleteOldPod(c, fmt.Sprintf("%s already has the fix, as pod %s shows.", o.Title(), newer))
		}
		in = in.withRequestsPreserved(in.templateSpec())
		return in.planRollout(o, change.SetResources(o.Object, in.want))
	}
	if in.want.OfContainer() && facts.ResourcesIn(o.Spec, in.want.Container) == nil {
		return plan{summary: in.summaryWithPlaceAndValues(fmt.Sprintf("the configuration of the admission webhook that adds container %s, which is not in the template of %s", in.want.Container, o.Title())),
			unchecked: notChecked(EditDoesNotApply, "The template of %s has no container %s.", o.Title(), in.want.Container)}
	}
	missing, has := in.diffTemplate(o)
	for _, edit := range in.program.Made {
		if !slices.Contains(has, edit) {
			has = append(has, edit)
		}
	}
	if missing.Empty() && len(in.program.Arguments) == 0 {
		return in.planAlreadyInTemplate(o, has)
	}
	if len(has) > 0 && (c.Revision(o) == facts.OutdatedRevision || len(in.program.Made) > 0) {
		in.summary += fmt.Sprintf(" The template already has %s.", check.Join(has))
	}
	in.want = missing
	in = in.withRequestsPreserved(o.Spec)
	return in.planRollout(o, in.templateEditSteps(o))
}

// templateEditSteps returns the command that makes the change in a template that was read. If arguments change, its patch is the difference
// between the template and an edited copy.
func (in intent) templateEditSteps(o *facts.Workload) change.Steps {
	if len(in.program.Arguments) == 0 {
		return change.SetResources(o.Object, in.want)
	}
	before := facts.WithArgumentsInPlace(in.pod.Snap, o.Spec)
	after := before.DeepCopy()
	applyResources(after, in.want)
	for _, a := range in.program.Arguments {
		(*facts.ArgumentList(facts.ContainerIn(after, in.want.Container), a.Field))[a.Index] = a.Text
	}
	return change.EditArguments(o.Object, before, after)
}

// planRollout returns a plan with a template edit and the steps that roll it out to the pod. If a tool would revert a command, the plan
// says where to make the edit instead.
func (in intent) planRollout(o *facts.Workload, edit change.Steps) plan {
	next := followUpOf(in.pod, o)
	p := plan{summary: check.Sentences(in.summary, next.why), cautions: next.cautions, steps: edit.Then(next.steps), delivery: byRollout, applies: in.want}
	if where := in.pod.SourceOf(o); where != "" {
		if patch := in.pod.PostRendererOf(o, in.want.Container); patch != "" && len(in.want.Own.Requests)+len(in.want.Own.Limits) > 0 {
			where = patch + ", which overrides the values"
		}
		p.summary, p.steps = in.summaryWithPlace(where), edit.InSource()
		if next.byHand != "" {
			p.steps = p.steps.Then(change.ByHand(next.byHand))
		}
		if len(next.cautionsByHand) > 0 {
			p.cautions = next.cautionsByHand
		}
	}
	if o.Spec == nil {
		p.unchecked = notChecked(OwnerUnreadable, "%s was not read, so its template and update strategy are not known.", o.Title())
		if o.Kind == "CronJob" { // only the Job's name says that there is one
			p.summary, p.steps = in.summaryWithPlaceAndValues(o.Title()+", which by its name created the Job"), edit.Manual()
		}
	}
	return p
}

// diffTemplate splits the change into the parts that the template lacks and those that it already has. A value beyond the requested one
// counts as present, so that a fix never reverts an earlier one.
func (in intent) diffTemplate(o *facts.Workload) (missing change.Resources, has []string) {
	c := in.pod
	split := func(want, now, template corev1.ResourceList, kind string) corev1.ResourceList {
		lacks := corev1.ResourceList{}
		for _, name := range slices.Sorted(maps.Keys(want)) {
			q := want[name]
			current, set := now[name]
			direction := 1
			if set && q.Cmp(current) < 0 {
				direction = -1
			}
			raisesLimit := set && kind == "limit" && direction > 0
			switch written, ok := template[name]; {
			case ok && written.Cmp(q)*direction >= 0:
				has = append(has, fmt.Sprintf("a %s %s of %s", name, kind, &written))
			case !ok && raisesLimit && in.limitDropped(o, name):
				has = append(has, fmt.Sprintf("no %s limit", name))
			default:
				lacks[name] = q
			}
		}
		return lacks
	}
	both := func(want, now, template, defaults corev1.ResourceRequirements) corev1.ResourceRequirements {
		requests := facts.Merged(template.Limits, template.Requests) // a missing request defaults to the limit
		return corev1.ResourceRequirements{Requests: split(want.Requests, now.Requests, facts.Merged(defaults.Requests, requests), "request"),
			Limits: split(want.Limits, now.Limits, facts.Merged(defaults.Limits, template.Limits), "limit")}
	}
	missing = in.want
	missing.Pod = both(in.want.Pod, facts.PodLevelResources(&c.Object.Spec), facts.PodLevelResources(o.Spec), corev1.ResourceRequirements{})
	if in.want.OfContainer() {
		running, _ := c.ContainerNamed(in.want.Container)
		missing.Own = both(in.want.Own, EffectiveResources(c, running), *facts.ResourcesIn(o.Spec, in.want.Container), in.changedDefaults())
		missing.Env = slices.DeleteFunc(slices.Clone(in.want.Env), func(e corev1.EnvVar) bool {
			set := slices.Contains(facts.ContainerIn(o.Spec, in.want.Container).Env, e)
			if set {
				has = append(has, e.Name+"="+change.Quote(e.Value))
			}
			return set
		})
		k := facts.ContainerIn(o.Spec, in.want.Container)
		if probe := in.want.LivenessProbe; probe != nil && probe.TimeoutSeconds > 0 {
			switch {
			case k.LivenessProbe == nil:
				missing.LivenessProbe, has = nil, append(has, "no liveness probe")
			case k.LivenessProbe.TimeoutSeconds >= probe.TimeoutSeconds:
				missing.LivenessProbe, has = nil, append(has, fmt.Sprintf("a probe timeout of %ds", k.LivenessProbe.TimeoutSeconds))
			}
		} else if in.want.OfProbes() && facts.StartAllowance(k) >= facts.StartAllowance(&corev1.Container{StartupProbe: in.want.StartupProbe, LivenessProbe: in.want.LivenessProbe}) {
			missing.StartupProbe, missing.LivenessProbe, has = nil, nil, append(has, "probes that allow "+check.Duration(facts.StartAllowance(k))+" to start")
		}
	}
	for _, v := range o.Spec.Volumes {
		switch {
		case v.Name != in.want.Volume || v.EmptyDir == nil:
		case in.want.OnDisk:
			if v.EmptyDir.Medium == corev1.StorageMediumDefault {
				missing.Volume, missing.OnDisk, has = "", false, append(has, "volume "+v.Name+" on disk")
			}
		case v.EmptyDir.SizeLimit != nil && v.EmptyDir.SizeLimit.Cmp(in.want.SizeLimit) >= 0:
			missing.Volume, missing.MountPath, has = "", "", append(has, "a sizeLimit of "+v.EmptyDir.SizeLimit.String())
		}
	}
	return missing, has
}

// planAlreadyInTemplate plans the next step if the template already has the change: it recreates the pod, or explains why the change has
// not reached it. The parameter has lists the values found.
func (in intent) planAlreadyInTemplate(o *facts.Workload, has []string) plan {
	if len(in.program.Made) == 0 && in.podHasValues() {
		return intent{pod: in.pod, summary: in.summary, newPod: true}.planRestart()
	}
	c, alreadyFixed := in.pod, fmt.Sprintf("%s already has %s.", o.Title(), check.Join(has))
	p, made := planNotRolledOut(c, o, alreadyFixed), c.Revision(o) != facts.CurrentRevision
	if noRollout := c.Revision(o) != facts.OutdatedRevision && !isEndedOrJobPod(c); noRollout && in.metByNewDefault() {
		summary := fmt.Sprintf("Recreate the pod. The LimitRange's defaults have changed, so a new pod gets %s.", check.Join(has))
		p, made = intent{pod: c, summary: summary, allReplicas: true}.planRestart(), true
		if p.short = "recreate the pod"; p.delivery == fromPodSpec {
			p.delivery = fromTemplate
		}
	}
	// A setting that is left to the user is still to be made.
	p.made = len(in.program.Settings) == 0 && made
	return p
}

// metByNewDefault reports whether a request or limit that the fix sets has a LimitRange default that changed after the pod was created.
func (in intent) metByNewDefault() bool {
	overlap := func(want, defaults corev1.ResourceList) bool {
		return len(facts.Merged(want, defaults)) < len(want)+len(defaults)
	}
	defaults := in.changedDefaults()
	return overlap(in.want.Own.Limits, defaults.Limits) || overlap(in.want.Own.Requests, defaults.Requests)
}

// planNotRolledOut explains why a pod lacks a fix that its template has, and plans the next step, such as finishing the rollout.
// alreadyFixed is the first sentence of the summary.
func planNotRolledOut(c *facts.Pod, o *facts.Workload, alreadyFixed string) plan {
	switch {
	case o.Kind == "CronJob":
		if next := followUpOf(c, o); len(next.steps) > 0 {
			return plan{summary: check.Sentences(alreadyFixed, next.why), short: "delete the failing Job", cautions: next.cautions, steps: next.steps, delivery: fromTemplate}
		}
		return plan{summary: alreadyFixed + " Its next Job gets that.", short: "wait for the next Job", delivery: fromTemplate}
	case c.Ended():
		return planDeleteOldPod(c, alreadyFixed)
	case c.Revision(o) == facts.CurrentRevision:
		return plan{summary: alreadyFixed + " The pod is of that revision, so an admission webhook or an in-place resize changed it: correct the value there.",
			short: "check the webhook or resize",
			steps: change.Get(change.Pod(c.Object.Namespace, c.Object.Name)).Flags("--show-managed-fields"), unchecked: notChecked(PodDiffersFromTemplate, "Something changes the pods of %s after the template.", o.Title())}
	}
	next := followUpOf(c, o)
	if len(next.steps) > 0 {
		return plan{summary: check.Sentences(alreadyFixed, next.why), short: "finish the rollout", cautions: next.cautions, steps: next.steps, delivery: byRollout}
	}
	p := planStalledRollout(c, o)
	p.summary = check.Sentences(alreadyFixed, p.summary)
	return p
}

// podHasValues reports whether the pod's spec has the values already, so that only a new pod is wanted.
func (in intent) podHasValues() bool {
	spec := in.pod.Object.Spec.DeepCopy()
	applyResources(spec, in.want)
	onlyAmounts := in.want.Volume == "" && len(in.want.Env) == 0 && !in.want.OfProbes()
	return onlyAmounts && equality.Semantic.DeepEqual(*spec, in.pod.Object.Spec)
}

// planDeleteOldPod plans to delete a terminated pod from before the fix. alreadyFixed is the first sentence of the summary.
func planDeleteOldPod(c *facts.Pod, alreadyFixed string) plan {
	return plan{summary: alreadyFixed + " This pod is left over from before: delete it.", short: "delete the old pod",
		cautions: report.Warn(report.CautionDataLoss, "Its logs are deleted with it."), steps: change.Delete(change.Pod(c.Object.Namespace, c.Object.Name))}
}

// fixedReplicaName names the workload's newest pod if it is of another revision and has the fix that this terminated pod lacks.
func (in intent) fixedReplicaName() string {
	c := in.pod
	has := func(pod *corev1.Pod) bool {
		r := facts.ResourcesIn(&pod.Spec, in.want.Container)
		return r != nil && facts.Covers(r.Requests, in.want.Own.Requests) && facts.Covers(r.Limits, in.want.Own.Limits)
	}
	if !c.Ended() || has(c.Object) {
		return ""
	}
	if newest := c.NewestReplica(); revisionHash(newest) != revisionHash(c.Object) && has(newest) {
		return newest.Name
	}
	return ""
}

// revisionHash returns the pod's labels pod-template-hash and controller-revision-hash, concatenated.
func revisionHash(p *corev1.Pod) string {
	return p.Labels[appsv1.DefaultDeploymentUniqueLabelKey] + p.Labels[appsv1.ControllerRevisionHashLabelKey]
}

// limitDropped reports whether a limit that the template lacks was removed by a newer revision, and not set by a LimitRange.
func (in intent) limitDropped(o *facts.Workload, name corev1.ResourceName) bool {
	return in.pod.Revision(o) == facts.OutdatedRevision && !in.pod.DefaultLimit(in.want.Container, name)
}
