package fix

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file plans the change of a workload that a tool applies. The commands around the edit are shown only as part of manual steps, so
// that a script that runs a fix's commands cannot delete a pod before the change is committed.

// planInSource plans an edit that the user makes where the workload comes from.
func (in intent) planInSource(w *facts.Workload, edit change.Steps, where string) plan {
	origin := in.pod.OriginOf(w)
	if merged, ok := in.withMergedLimits(w, origin); ok {
		return merged.planMerged(w, origin)
	}
	p := plan{summary: in.summary, steps: edit.InSource().In(where), delivery: byRollout, applies: in.want}
	if resize, ok := in.resizeAgainstRollback(w, origin); ok {
		p.steps = change.ByHand("Resize the pod and wait until it is Ready, or Flux rolls back:").Showing(resize).Then(p.steps)
		return p
	}
	after, cautions := in.stepsAfterSource(w, origin)
	p.steps = p.steps.Then(after)
	p.cautions = cautions
	return p
}

// stepsAfterSource returns the manual steps that bring the change from the template to the pod, with their warnings.
func (in intent) stepsAfterSource(w *facts.Workload, origin facts.Origin) (change.Steps, report.Cautions) {
	followUp := followUpOf(in.pod, w)
	cautions := followUp.cautions
	if len(followUp.cautionsByHand) > 0 {
		cautions = followUp.cautionsByHand
	}
	cautions = cautions.And(failedUpgradeCaution(w, origin, followUp))
	if followUp.byHand == "" {
		return nil, cautions
	}
	if !origin.Manager.SyncsManifests() {
		return change.ByHand(followUp.byHand), cautions
	}
	wait := in.awaitSync(w, origin)
	if len(wait) == 0 || len(followUp.deletion) == 0 {
		return change.ByHand(check.Sentences("Wait until the sync has changed "+w.Title()+".", followUp.byHand)), cautions
	}
	var steps change.Steps
	if followUp.beforeDeletion != "" {
		steps = change.ByHand(followUp.beforeDeletion)
	}
	steps = steps.Then(change.ByHand(followUp.whyDelete).Showing(wait.Then(followUp.deletion)))
	if followUp.afterDeletion != "" {
		steps = steps.Then(change.ByHand(followUp.afterDeletion))
	}
	return steps, cautions
}

// awaitSync returns the command that waits until the template has one of the new amounts, and that gates the next one. It is nil for a
// change without amounts.
func (in intent) awaitSync(w *facts.Workload, origin facts.Origin) change.Steps {
	side := "limits"
	amounts := in.want.Own.Limits
	if len(amounts) == 0 {
		side = "requests"
		amounts = in.want.Own.Requests
	}
	if len(amounts) == 0 || w.Spec == nil {
		return nil
	}
	list := "containers"
	containers := w.Spec.Containers
	if in.want.Init {
		list = "initContainers"
		containers = w.Spec.InitContainers
	}
	index := slices.IndexFunc(containers, func(container corev1.Container) bool { return container.Name == in.want.Container })
	if index < 0 {
		return nil
	}
	template := ".spec.template"
	if w.Kind == "CronJob" {
		template = ".spec.jobTemplate" + template
	}
	name := slices.Sorted(maps.Keys(amounts))[0]
	amount := amounts[name]
	field := fmt.Sprintf("%s.spec.%s[%d].resources.%s.%s", template, list, index, side, strings.ReplaceAll(string(name), ".", `\.`))
	wait := change.Inspect(w.Namespace, "wait", strings.ToLower(w.Kind)+"/"+w.Name, fmt.Sprintf("--timeout=%.0fm", origin.SyncTimeout().Minutes()),
		fmt.Sprintf("--for=jsonpath={%s}=%s", field, &amount))
	wait[0].Gate = true
	return wait
}

// failsUpgrade reports whether helm-controller will fail an upgrade because of the old pods. It gives up at once on a StatefulSet with a
// failing pod, which the StatefulSet does not replace.
func failsUpgrade(w *facts.Workload, origin facts.Origin, followUp rolloutFollowUp) bool {
	unready := slices.ContainsFunc(followUp.deleted, func(pod *corev1.Pod) bool { return !facts.PodReady(pod) })
	return unready && w.StatefulSet != nil && manualRolloutCause(w) == "" && origin.Sync().AwaitsPods && origin.Generator == nil
}

func failedUpgradeCaution(w *facts.Workload, origin facts.Origin, followUp rolloutFollowUp) report.Cautions {
	const avoid = " To avoid that, set spec.upgrade.disableWait: true until the pods are Ready."
	switch {
	case !failsUpgrade(w, origin, followUp):
		return nil
	case origin.Sync().Remediation == values.Uninstall:
		return report.Warn(report.CautionDataLoss, "The failing pod fails the upgrade, and Flux then uninstalls the release."+avoid)
	case origin.Sync().Remediation == values.Rollback:
		return report.Warn(report.CautionReverted, "The failing pod fails the upgrade, and Flux then rolls it back."+avoid)
	}
	return report.Warn(report.CautionSideEffect, "The failing pod leaves the HelmRelease failed until its next change."+avoid)
}

// resizeAgainstRollback returns the commands that cure the pods which would make Flux revert the fix. It returns false if Flux would not,
// or if a resize cannot cure them all.
func (in intent) resizeAgainstRollback(w *facts.Workload, origin facts.Origin) (change.Steps, bool) {
	followUp := followUpOf(in.pod, w)
	if !failsUpgrade(w, origin, followUp) || origin.Sync().Remediation == "" || followUp.releases != "" || !in.resizeIsWholeFix() {
		return nil, false
	}
	alike := append([]*facts.Pod{in.pod}, resizablePeers(in.pod)...)
	var steps change.Steps
	for _, blocking := range followUp.deleted {
		i := slices.IndexFunc(alike, func(pod *facts.Pod) bool { return pod.Object == blocking })
		if i < 0 {
			return nil, false
		}
		peer := in
		peer.pod = alike[i]
		if peer.resizeBlocker() != "" {
			return nil, false
		}
		steps = steps.Then(peer.planResize().steps)
	}
	return steps, true
}

// withMergedLimits returns the intent with the limits that the deployer already has for it, and has not applied. It returns false if one
// is missing. A limit that someone has raised by half counts, so that a fix does not replace another that was never tried.
func (in intent) withMergedLimits(w *facts.Workload, origin facts.Origin) (intent, bool) {
	var merged []change.Resources
	for _, want := range eachContainer(in.want) {
		if len(want.Own.Limits) == 0 || w.Spec == nil {
			return in, false
		}
		unapplied := origin.UnappliedTo(w, want.Container).Limits
		limits := corev1.ResourceList{}
		for name, wanted := range want.Own.Limits {
			limit, differs := unapplied[name]
			if !differs {
				return in, false
			}
			current := check.CountedAmount(name, facts.ResourcesIn(w.Spec, want.Container).Limits[name])
			enough := min(check.CountedAmount(name, wanted), current/2*3)
			if amount := check.CountedAmount(name, limit); amount <= current || amount < enough {
				return in, false
			}
			limits[name] = limit
		}
		merged = append(merged, containerChange(in.pod, want.Container, nil, limits))
	}
	in.want = joinContainers(merged)
	return in, true
}

// planMerged says why a fix that the deployer already has is not in the workload, and what brings it there.
func (in intent) planMerged(w *facts.Workload, origin facts.Origin) plan {
	unapplied := origin.UnappliedTo(w, in.want.Container)
	trouble, _ := SyncTroubleOf(in.pod.Snap, origin, w, in.want.Container)
	merged := fmt.Sprintf("Its %s already has %s, which is not applied yet.", unapplied.Key, describeLimits(unapplied))
	if troubled, _ := origin.Troubled(); troubled.Deployer != origin.Deployer {
		merged = fmt.Sprintf("%s already has %s, which is not applied yet.", origin.Manager.Release(), describeLimits(unapplied))
	}
	p := plan{alreadyInTemplate: true, cautions: report.Warn(report.CautionSideEffect, trouble.RollsOut), short: trouble.Short}
	resize, resizable := in.resizeAgainstRollback(w, origin)
	switch sync := origin.Sync(); {
	case resizable && sync.State != values.Suspended && sync.State != values.Blocked:
		p.summary = check.Sentences(trouble.State, merged, "The failing pod fails each upgrade, so resize it in place.")
		p.steps = resize
		p.short = "resize in place"
		p.delivery = inPlace
		p.applies = in.want
	case trouble.Stops:
		p.summary = check.Sentences(trouble.State, merged, trouble.Advice)
		p.steps = trouble.Look
	default:
		after, cautions := in.stepsAfterSource(w, origin)
		p.summary = fmt.Sprintf("%s already has %s in %s, but has not applied it yet.", origin.Manager.Release(), describeLimits(unapplied), unapplied.Key)
		p.steps = ManualSync(origin).Then(after)
		p.cautions = p.cautions.And(cautions)
		p.short = "wait for the sync"
		if len(p.steps) == 0 {
			p.action = report.ActionWait
		}
	}
	return p
}

// ManualSync returns a step for each Argo CD Application on the route that does not sync by itself, the one that reads Git first.
func ManualSync(origin facts.Origin) (steps change.Steps) {
	for _, step := range slices.Backward(origin.Route()) {
		if step.Sync().Manual {
			steps = steps.Then(change.ByHand("Sync " + step.Manager.Release() + " as you usually do. It has no automated sync."))
		}
	}
	return steps
}
