package fix

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// runsOnce are the owner kinds that represent a single run, such as builds and CI jobs.
var runsOnce = map[string]bool{"Build": true, "TaskRun": true, "PipelineRun": true, "Workflow": true, "EphemeralRunner": true}

// planCustomOwner plans a change of a pod whose controller is not a built-in workload. The plan has an edit only if the owner object or
// the Helm values were read, because the field to change must be looked up there.
func (in intent) planCustomOwner(controller *metav1.OwnerReference) plan {
	pod := in.pod
	where := customOwnerSource(in.pod, controller)
	p := plan{summary: in.summaryWithPlaceAndValues(where), unchecked: unknownOwnerCheck(controller)}
	sources := facts.ReadSources(pod.Snap)
	owner := sources.OriginOf(&pod.Object.ObjectMeta, nil).Generator
	// A Rollout without resources of its own may refer to a Deployment for its template.
	ownerRead := owner != nil && owner.Unread == "" && (owner.Object.Kind != values.Rollout || owner.HasResources())
	hasValues := pod.Manager().InValues && len(sources.ValuesFiles) > 0
	if !runsOnce[controller.Kind] && (ownerRead || hasValues) {
		p.summary = in.summary
		p.steps = change.SetResources(change.Pod(pod.Object.Namespace, pod.Object.Name), in.want).InSource().In(where)
	}
	return p
}

// customOwnerSource describes where the user must edit the spec of a pod whose controller is not a built-in workload.
func customOwnerSource(pod *facts.Pod, owner *metav1.OwnerReference) string {
	meta := &pod.Object.ObjectMeta
	manager := pod.Manager()
	// A tool is taken to apply the owner unless the tool is an operator. For an operator, the owner's kind must end in "Set".
	appliesOwner := !manager.Operator || strings.HasSuffix(owner.Kind, "Set")
	switch {
	case facts.ArgoRolloutOf(meta) != "":
		return "Rollout " + facts.ArgoRolloutOf(meta) + ", or the Deployment that it refers to"
	case facts.DeploymentConfigOf(meta) != "":
		return "DeploymentConfig " + facts.DeploymentConfigOf(meta)
	case runsOnce[owner.Kind]:
		return fmt.Sprintf("the definition of %s %s (it applies only to new runs)", owner.Kind, owner.Name)
	case manager.Tool != "" && manager.Tool != facts.OLM && appliesOwner:
		return fmt.Sprintf("the source from which %s applies %s %s", manager.Tool, owner.Kind, owner.Name)
	case meta.Labels["spark-role"] == "executor":
		return "the Spark application's settings: its memory is spark.executor.memory plus spark.executor.memoryOverhead"
	}
	return fmt.Sprintf("%s %s, which creates the pod", owner.Kind, owner.Name)
}

// unknownOwnerCheck returns the NotChecked result for a pod whose controller is not modelled.
func unknownOwnerCheck(o *metav1.OwnerReference) *report.Check {
	return notChecked(UnknownOwner, "How the controller of %s %s creates its pods is not known.", o.Kind, o.Name)
}

// planAddon returns advice instead of a change if the pod belongs to an add-on of the cluster's provider. Its pods can still be recreated.
func (in intent) planAddon() (plan, bool) {
	changesNothing := in.want.Empty() && len(in.program.Arguments)+len(in.program.Settings) == 0
	if changesNothing || in.pod.IsManifest() {
		return plan{}, false
	}
	manager := in.pod.Manager()
	if !manager.Provider {
		return plan{}, false
	}
	summary := manager.AddonAdvice(workloadName(in.pod)) + " If there is none, ask its support for this change."
	return plan{summary: summary, short: facts.AddonShortFix, action: report.ActionNext}, true
}

// RespectOwner returns the remedies of a pod's finding, completed with who would revert a change of the pod's spec: the cluster's provider
// or an operator. That is added to the leading advice in words, and to alternatives with edits, whose steps the screen does not show.
// Other fixes name the place in their steps. lookMayEdit is set if the advice to look at something also suggests a change.
func RespectOwner(pod *facts.Pod, f check.Finding, lookMayEdit bool) []check.Remedy {
	aboutSize := f.Code.Group() == report.GroupMemory || f.Code.Group() == report.GroupCPU
	aboutNode := !aboutSize && f.Code.Has(report.SharedByNode|report.SharedByPool|report.FollowsNodeLoss)
	if len(f.Remedies) == 0 || f.Subject.Kind != "Pod" || f.Subject.Name != pod.Object.Name || pod.IsManifest() {
		return f.Remedies
	}
	manager := pod.Manager()
	advice := ownerAdvice(pod, manager)
	if advice == "" {
		return f.Remedies
	}
	remedies := slices.Clone(f.Remedies)
	if manager.Provider { // every change of an add-on has become the same advice
		repeatsAdvice := func(r check.Remedy) bool { return r.Alternative && r.Action == report.ActionNext }
		remedies = append(remedies[:1], slices.DeleteFunc(remedies[1:], repeatsAdvice)...)
	}
	for i, r := range remedies {
		inWords := i == 0 && !aboutNode && r.Intent == nil && len(r.Settings) == 0
		isChange := inWords && len(r.Steps) == 0 && r.Does() == report.ActionFix
		isLook := inWords && lookMayEdit && r.Does() == report.ActionNext
		hidesSteps := r.Alternative && slices.ContainsFunc(r.Steps, func(step change.Step) bool { return step.InSource })
		if isChange || isLook || hidesSteps {
			remedies[i].Summary = check.Sentences(r.Summary, advice)
		}
		if isChange && aboutSize && manager.Provider {
			remedies[i].Action = report.ActionNext
			remedies[i].Short = facts.AddonShortFix
		}
	}
	return remedies
}

// ownerAdvice says where to change the spec of a pod whose workload a provider or an operator generates. It is "" for any other pod.
func ownerAdvice(pod *facts.Pod, manager facts.Manager) string {
	owner := workloadName(pod)
	switch {
	case manager.Provider:
		return fmt.Sprintf("To change the pod's spec, look for a setting of the add-on at %s, which reverts any edit of %s.", manager.Tool, owner)
	case manager.Generates():
		return fmt.Sprintf("Edits of %s are reverted, so change the pod's spec in %s.", owner, manager.EditedIn(owner))
	}
	return ""
}

func workloadName(pod *facts.Pod) string {
	owner := workload.SubjectOf(&pod.Object.ObjectMeta)
	return facts.KindAndName(owner.Kind, owner.Name)
}
