package scaledown

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// evictionFix lets Cluster Autoscaler evict one pod: with the annotation in key and value, or else with the remedy's steps.
type evictionFix struct {
	FixOption
	key, value string
}

// Release returns one fix that lets Cluster Autoscaler evict all pods in blocked, because any one of them keeps the node. blocked holds the
// pods that one rule blocks, and allBlocked those that any rule blocks on that node. PodDisruptionBudgets have separate fixes.
func (o *Overlay) Release(blocked, allBlocked []placement.Hold) FixOption {
	if wait, mustWait := o.waitForBlockedPodAdvice(blocked); mustWait {
		return FixOption{Remedy: wait}
	}
	// If the volumes of one injector block every pod, change that injector's setting instead of each pod.
	injector := o.AtInjector(blocked[0], allBlocked)
	if injector != nil && !slices.ContainsFunc(blocked, func(h placement.Hold) bool { return o.AtInjector(h, allBlocked) != injector }) {
		return o.ReleaseInjected(injector)
	}
	return o.mergeEvictionFixes(blocked, allBlocked)
}

// waitForBlockedPodAdvice returns the advice to wait if one of the pods must run to completion, or has a custom controller that Cluster
// Autoscaler cannot find. It returns false if there is no such pod. A pod that cannot start gets other advice.
func (o *Overlay) waitForBlockedPodAdvice(blocked []placement.Hold) (check.Remedy, bool) {
	for _, h := range blocked {
		if advice, ok := UnstartedAdvice(o.origin, h.Pod); ok && mustRunToCompletion(h) {
			return advice, true
		}
	}
	if i := slices.IndexFunc(blocked, mustRunToCompletion); i >= 0 {
		return check.Remedy{Action: report.ActionWait, Summary: fmt.Sprintf("Let pod %s complete. It asks not to be evicted, and would lose its work.", PodName(blocked[i].Pod)), Short: "wait for the pod to complete"}, true
	}
	for _, h := range blocked {
		if h.Reason == autoscaler.ControllerNotFound && IsCustomController(metav1.GetControllerOf(h.Pod)) {
			advice := "Let pod " + PodName(h.Pod) + " end"
			if how, ok := HowToSet(o.origin, autoscaler.FlagSkipCustomControllers, "false"); ok {
				advice += ", or " + how
			}
			return check.Remedy{Action: report.ActionWait, Summary: advice + ".", Short: "wait for the pod to complete"}, true
		}
	}
	return check.Remedy{}, false
}

// mergeEvictionFixes combines the fixes that let Cluster Autoscaler evict each pod in blocked into one, which has the highest of their
// risks and is Planned only if all of them are and every pod is replaceable. allBlocked has the node's blocked pods for every rule.
func (o *Overlay) mergeEvictionFixes(blocked, allBlocked []placement.Hold) FixOption {
	out := FixOption{Target: WorkloadName(blocked[0].Pod), Planned: true}
	var annotations []PodAnnotation
	for _, h := range blocked {
		podFix := o.evictionFixFor(h)
		// If several rules block the pod, one safe-to-evict=true overrides them all. That is not needed for a pod that is deleted.
		if rules := blockersOverriddenBySafeToEvict(h.Pod, allBlocked); len(rules) > 1 && podFix.Steps.Effect() != change.Deletes {
			podFix = allowEvictionDespite(h.Pod, rules)
		}
		if isAnnotation := podFix.key != ""; isAnnotation {
			annotations = append(annotations, PodAnnotation{Pod: h.Pod, Key: podFix.key, Value: podFix.value})
		} else if !containsSingleStep(out.Steps, podFix.Steps) {
			out.Steps = out.Steps.Then(podFix.Steps)
		}
		out.Summary = podFix.Summary
		out.Action = podFix.Action
		out.Cautions = out.Cautions.And(podFix.Cautions)
		out.Planned = out.Planned && podFix.Planned && o.isReplaceable(h.Pod)
		out.Risk = HigherRisk(out.Risk, podFix.Risk)
	}
	if len(blocked) > 1 {
		out.Summary = fmt.Sprintf("If the %d pods are safe to evict, let Cluster Autoscaler evict them.", len(blocked))
	}
	out.Remedy = o.origin.AnnotatePods(annotations, out.Remedy)
	return out
}

// allowPodEviction returns the fix that lets Cluster Autoscaler evict the block's pods.
func (f *Fixer) allowPodEviction(b Block) []FixOption {
	return []FixOption{f.Release(b.Holds, b.Group.Holds)}
}

// IsCustomController reports whether the owner is outside the built-in workload APIs, even if its kind has a built-in name, as Volcano's
// Job does. Such a controller may exist although it was not found.
func IsCustomController(controller *metav1.OwnerReference) bool {
	return !slices.Contains([]string{"v1", "apps/v1", "batch/v1"}, controller.APIVersion)
}

// mustRunToCompletion reports whether the pod is annotated against eviction and will finish by itself, as the pod of a Job does.
func mustRunToCompletion(h placement.Hold) bool {
	protectedJob := h.Pod.Annotations[autoscaler.SafeToEvict] == "false" && ControllerOf(h.Pod).Exists() && RunsToCompletion(h.Pod)
	return h.Reason == autoscaler.OnCompletion || protectedJob
}

// evictionFixFor returns the fix for one pod that a rule of Cluster Autoscaler blocks: an annotation, a new PodDisruptionBudget, or the
// pod's deletion.
func (o *Overlay) evictionFixFor(h placement.Hold) evictionFix {
	name := PodName(h.Pod)
	switch h.Reason {
	case autoscaler.NotSafeToEvict:
		return evictionFix{FixOption{Action: "remove safe-to-evict", Planned: true, Summary: fmt.Sprintf("Remove the safe-to-evict annotation from pod %s once it is safe to move.", name),
			Risk: report.Protection, Cautions: report.Warn(report.CautionPrecondition, askOwner)}, autoscaler.SafeToEvict, ""}
	case autoscaler.LocalStorage:
		// Fall back to safe-to-evict=true if the annotation for single volumes is unsupported, or an injector would overwrite it.
		if !Supports(o.origin, support.SafeLocalVolumes) || o.origin.injectedVolumes().injectorOverwritesSafeVolumes(h.Pod) {
			return allowEvictionDespite(h.Pod, []placement.Hold{h})
		}
		names := strings.FieldsFunc(h.Pod.Annotations[autoscaler.SafeLocalVolumes], func(r rune) bool { return r == ',' })
		for _, v := range h.Volumes {
			names = append(names, v.Name)
		}
		return evictionFix{FixOption{Action: "evict with emptyDir", Planned: !holdsData(h), Summary: fmt.Sprintf("If the local data of pod %s is disposable, list its volumes in safe-to-evict-local-volumes.", name),
			Risk: report.Protection, Cautions: dataLossWarning(h)}, autoscaler.SafeLocalVolumes, strings.Join(names, ",")}
	case autoscaler.UnmovableSystemPod:
		if fix, ok := o.createPDB(h.Pod); ok {
			fix.Planned = fix.Planned && h.Until.IsZero() // otherwise the blocker expires by itself
			return evictionFix{FixOption: fix}
		}
		return safeToEvictFix(h.Pod, report.Warn(report.CautionAvailability, "A single replica is unavailable until its replacement is ready."))
	case autoscaler.ControllerNotFound:
		var harm report.FixHarm // the pod still names its controller, so no edit shows this
		if h.Pod.Status.Phase == corev1.PodRunning {
			harm = report.HarmDeletesPod
		}
		return evictionFix{Summary: fmt.Sprintf("Delete pod %s if it is no longer needed: no annotation overrides a missing controller.", name),
			Steps: change.Delete(change.Pod(h.Pod.Namespace, h.Pod.Name)), Risk: report.Protection, Cautions: report.WarnOfHarm(harm, report.CautionDataLoss, "Nothing recreates the pod.")}
	}
	return safeToEvictFix(h.Pod, evictionWarning(h.Pod))
}

// holdsData reports whether the local volumes that block a pod's eviction may be more than scratch space: one is a hostPath, which is meant
// to outlive the pod, or is not known to be scratch.
func holdsData(h placement.Hold) bool {
	return slices.ContainsFunc(h.Volumes, func(v corev1.Volume) bool {
		return v.EmptyDir == nil || drains.ContentsOf(h.Pod, &v) != drains.ScratchFiles
	})
}

// Disposable reports whether evicting the blocked pod loses at most scratch files, and a controller replaces it.
func (o *Overlay) Disposable(h placement.Hold) bool { return !holdsData(h) && o.isReplaceable(h.Pod) }

// dataLossWarning warns that the pod's workload loses the data in its local volumes at each eviction.
func dataLossWarning(h placement.Hold) report.Cautions {
	var names []string
	for _, v := range h.Volumes {
		names = append(names, check.Truncate(v.Name, 70))
	}
	return report.Warn(report.CautionDataLoss, fmt.Sprintf("%s loses the data in %s at each eviction.", WorkloadName(h.Pod), check.JoinFirstFew(names)))
}

// evictionWarning warns that the pod is evicted with its node, and that it is not recreated if it has no controller.
func evictionWarning(pod *corev1.Pod) report.Cautions {
	if facts.IsBare(pod) {
		return report.Warn(report.CautionDataLoss, "The pod is evicted with the node and will not be recreated.")
	}
	return ImpliedWarning(report.CautionRestart, "The pod is evicted with the node.")
}

// blockersOverriddenBySafeToEvict returns the blockers of the pod that the annotation safe-to-evict=true would override.
func blockersOverriddenBySafeToEvict(pod *corev1.Pod, all []placement.Hold) []placement.Hold {
	return slices.DeleteFunc(slices.Clone(all), func(h placement.Hold) bool {
		return h.Pod != pod || h.Over || blockedByPDB(h)
	})
}

// allowEvictionDespite returns one safe-to-evict=true fix for all rules that block the pod, with the warnings of each.
func allowEvictionDespite(pod *corev1.Pod, rules []placement.Hold) evictionFix {
	fix := safeToEvictFix(pod, evictionWarning(pod))
	fix.Planned = !slices.ContainsFunc(rules, holdsData)
	for _, h := range rules {
		if h.Reason == autoscaler.LocalStorage {
			fix.Cautions = fix.Cautions.And(dataLossWarning(h))
		}
	}
	return fix
}

// safeToEvictFix returns the fix that annotates the pod with safe-to-evict=true.
func safeToEvictFix(pod *corev1.Pod, cautions report.Cautions) evictionFix {
	return evictionFix{FixOption{Action: "safe-to-evict=true", Summary: fmt.Sprintf("If pod %s is safe to evict, annotate it safe-to-evict=true.", PodName(pod)),
		Risk: report.Protection, Cautions: cautions}, autoscaler.SafeToEvict, "true"}
}

// createPDB returns the fix that creates a PodDisruptionBudget with maxUnavailable: 1 for a kube-system pod. If the workload's selector
// cannot be used, the budget selects by one pod label and the fix is not marked as Planned. The budget is named after the workload, so
// that replicas share it: two budgets on one pod would block its eviction.
func (o *Overlay) createPDB(pod *corev1.Pod) (option FixOption, ok bool) {
	option = FixOption{Action: "create a PDB", Summary: fmt.Sprintf("Create a PodDisruptionBudget for pod %s.", PodName(pod)), Risk: report.NewPDB}
	w, _ := o.origin.workloadOf(pod)
	key, value, labelled := AppLabel(pod.Labels)
	selector := map[string]string{key: value}
	name := w.Name
	switch {
	case supportsRollout(w) && fix.HasOnlyMatchLabels(w.Selector):
		selector = w.Selector.MatchLabels
		option.Planned = true
	case labelled:
		option.Warn(report.CautionSideEffect, "The PodDisruptionBudget selects every kube-system pod labeled "+key+"="+value+".")
	default:
		return option, false
	}
	if !supportsRollout(w) {
		name = pdbNameFromLabel(value)
	} else if len(o.origin.replicasOf(w.Object)) == 1 {
		option.Risk = report.Downtime
		option.Warn(report.CautionAvailability, w.String()+" has a single replica, which is down while it moves.")
	}
	option.Steps = fix.CreatePDB(pod.Namespace, name, selector)
	return option, true
}

// pdbNameFromLabel turns a label value into a valid name for a PodDisruptionBudget: "pdb-" and the value in lower case, with one dash for
// each run of other characters than letters and digits, cut to 60 characters.
func pdbNameFromLabel(value string) string {
	out := []byte("pdb-")
	for _, r := range []byte(value) {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			out = append(out, r)
		case r >= 'A' && r <= 'Z':
			out = append(out, r+'a'-'A')
		case out[len(out)-1] != '-':
			out = append(out, '-')
		}
	}
	for out[len(out)-1] == '-' {
		out = out[:len(out)-1]
	}
	return string(out[:min(len(out), 60)])
}

func blockedByPDB(h placement.Hold) bool { return h.PDB != nil || h.Reason == placement.SeveralPDBs }
