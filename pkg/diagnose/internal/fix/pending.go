package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// This file finds the other template changes, made since the running pods started, that a fix would roll out too.

// pendingOf returns the changes in the workload's current template that an active pod does not have yet.
var pendingOf = facts.MemoizePerPod(func(pod *facts.Pod) changed.Pending {
	if !facts.IsActivePod(pod.Object) {
		return changed.Pending{}
	}
	return changed.PendingFor(pod, pod.Object)
})

// pendingInRollout returns the template changes that this pod, or any other replica that the fix replaces, does not have yet.
var pendingInRollout = facts.MemoizePerPod(func(pod *facts.Pod) changed.Pending {
	all := pendingOf(pod)
	owner := facts.WorkloadOf(pod)
	compared := map[string]bool{facts.RevisionHash(pod.Object): facts.IsActivePod(pod.Object)}
	for _, p := range replacedReplicas(pod, owner) {
		if compared[facts.RevisionHash(p)] {
			continue
		}
		compared[facts.RevisionHash(p)] = true
		pending := changed.PendingFor(pod, p)
		all.Unseen = all.Unseen || pending.Unseen
		for _, d := range pending.Fields {
			if !slices.Contains(all.Fields, d) {
				all.Fields = append(slices.Clip(all.Fields), d)
			}
		}
	}
	return all
})

// replacedReplicas returns the pods that a template change replaces: all replicas if the workload rolls it out, and otherwise this pod
// and the replicas that fail in the same way.
func replacedReplicas(pod *facts.Pod, w *facts.Workload) []*corev1.Pod {
	if w.ReplacesAllPods() || w.Deployment != nil {
		return facts.ReplicasOf(pod)
	}
	return replicasWithSameFailure(pod)
}

// withPendingChanges adds a warning about other template changes that the plan would also roll out. If a pause, a partition or
// OnDelete holds those changes back, it may instead return a plan that does not trigger the rollout.
func (in intent) withPendingChanges(p plan) plan {
	pod := in.pod
	owner := facts.WorkloadOf(in.pod)
	if owner == nil || len(p.steps) == 0 {
		return p
	}
	// Earlier template changes reach the pods through a rollout, or when a pod is deleted from a workload that has no automatic rollout.
	var pending changed.Pending
	var heldBy string
	createsNewPod := p.delivery == deliverFromPodSpec || p.delivery == deliverFromTemplate
	switch {
	case p.delivery == deliverByRollout:
		pending = pendingInRollout(pod)
		heldBy = followUpOf(pod, owner).heldBy
	case createsNewPod && p.steps.Effect() == change.Deletes && manualRolloutCause(owner) != "":
		pending = pendingOf(pod)
		heldBy = manualRolloutCause(owner)
	}
	others := slices.DeleteFunc(slices.Clone(pending.Fields), in.changesField)
	if len(others) == 0 && !pending.Unseen {
		return p
	}
	severalContainers := len(owner.Spec.InitContainers)+len(owner.Spec.Containers) > 1
	list := changed.Pending{Fields: others, Unseen: pending.Unseen}.Describe(severalContainers)
	onlySizingChanges := !pending.Unseen && !slices.ContainsFunc(others, func(d facts.Difference) bool { return !in.isSizingDifference(d) })
	switch {
	case heldBy != "" && !onlySizingChanges && !in.mayReleaseRollout:
		return in.planWithoutRollout(fmt.Sprintf("%s holds back an update: %s.", heldBy, list), p.alreadyInTemplate)
	case heldBy != "":
		p.cautions = p.cautions.Warn(report.CautionSideEffect, "This also rolls out "+list+".")
	case len(others) > 0:
		p.cautions = p.cautions.Warn(report.CautionRollout, "The new pods also get what the template already has: "+list+".")
	}
	return p
}

// changesField reports whether the fix itself sets the field in which the template and the pod differ, so that d needs no warning.
func (in intent) changesField(d facts.Difference) bool {
	want := in.want
	switch {
	case slices.ContainsFunc(want.Others, func(other change.Resources) bool { return in.forContainer(other).changesField(d) }):
		return true
	case d.Container == "": // a field of the pod
		return (d.Field == "volumes" && want.Volume != "") || (d.Field == "resources" && want.OfPod())
	case d.Container != want.Container:
		return false
	case d.Kind == facts.ResourcesDifference:
		if d.Limit {
			_, setsLimit := want.Own.Limits[d.Resource]
			return setsLimit || want.NoLimit == d.Resource
		}
		_, setsRequest := want.Own.Requests[d.Resource]
		return setsRequest
	case d.Field == "livenessProbe", d.Field == "startupProbe":
		return want.OfProbes()
	case d.Field == "args", d.Field == "command":
		return len(in.program.Arguments)+len(in.program.AlreadySet) > 0
	}
	if len(in.program.AlreadySet) > 0 && in.isSettingDifference(d) {
		return true // The fix relies on a setting that the template already has.
	}
	return slices.ContainsFunc(want.Env, func(e corev1.EnvVar) bool { return d.Field == "env "+e.Name })
}

// isSizingDifference reports whether d is in the container's resources or in a setting that sizes its program.
// The fix was computed from those template values, so rolling them out with it is expected.
func (in intent) isSizingDifference(d facts.Difference) bool {
	return (d.Kind == facts.ResourcesDifference && d.Container == in.want.Container) || in.isSettingDifference(d)
}

// isSettingDifference reports whether a difference is in a variable or an argument that sizes the container's program.
func (in intent) isSettingDifference(d facts.Difference) bool {
	pod := in.pod
	template := pod.Template(d.Container)
	running := facts.ContainerIn(&pod.Object.Spec, d.Container)
	if d.Container != in.want.Container || template == nil || running == nil {
		return false
	}
	if d.Field == "args" || d.Field == "command" {
		return !slices.EqualFunc(facts.ArgumentsOf(pod.Snap, template), facts.ArgumentsOf(pod.Snap, running), func(left, right facts.Argument) bool { return left.Text == right.Text })
	}
	return slices.ContainsFunc(template.Env, func(e corev1.EnvVar) bool {
		return d.Field == "env "+e.Name && len(values.SettingsOf(e.Name, e.Value)) > 0
	})
}

// planWithoutRollout plans a fix that does not trigger a held rollout: an in-place resize of the failing pods if possible, else advice.
// heldReason is a sentence that says what holds the rollout. alreadyInTemplate is set if the template already has the fix.
func (in intent) planWithoutRollout(heldReason string, alreadyInTemplate bool) plan {
	if !in.resizeSuffices() || in.resizeBlocker() != "" {
		return plan{summary: check.Sentences(heldReason, "A fix of this pod would roll that out too, so first finish that rollout or revert the template."),
			short: "finish the held rollout", avoidsRollout: true, alreadyInTemplate: alreadyInTemplate}
	}
	p := in.planResizeWithPeers()
	p.summary = check.Sentences(p.summary, heldReason, fmt.Sprintf("This fix therefore resizes %s in place, which lasts until the rollout continues.", check.Plural(len(p.steps), "pod")))
	p.avoidsRollout = true
	p.alreadyInTemplate = alreadyInTemplate
	return p
}

// planResizeWithPeers resizes the pod, and the replicas of the same size that have failed like it, each in one step.
func (in intent) planResizeWithPeers() plan {
	pod := in.pod
	p := in.planResize()
	p.short = "resize in place"
	resources := facts.ResourcesIn(&pod.Object.Spec, in.want.Container)
	for _, other := range resizablePeers(pod) {
		peer := in
		peer.pod = other
		if sameSize := equality.Semantic.DeepEqual(facts.ResourcesIn(&other.Object.Spec, in.want.Container), resources); sameSize && peer.resizeBlocker() == "" {
			p.steps = p.steps.Then(peer.planResize().steps)
		}
	}
	return p
}

// resizeSuffices reports whether an in-place resize can apply the whole fix, because it needs neither a new pod nor a program setting. That
// is also false if the pod lacks settings of the template, because the size was computed for those.
func (in intent) resizeSuffices() bool {
	needsSettings := len(in.program.Arguments)+len(in.program.Settings) > 0 || slices.ContainsFunc(pendingOf(in.pod).Fields, in.isSettingDifference)
	return !in.needsNewPod && !in.want.Empty() && !needsSettings
}

// resizablePeers returns up to nine other pods that fail in the same way, each with the facts of its node.
var resizablePeers = facts.MemoizePerPod(func(pod *facts.Pod) (peers []*facts.Pod) {
	const maxPeers = 9
	for _, p := range replicasWithSameFailure(pod) {
		if p != pod.Object && p.Spec.NodeName != "" && len(peers) < maxPeers {
			peers = append(peers, facts.NewPodWithoutCgroups(facts.NewNode(pod.Snap, p.Spec.NodeName, pod.At), p))
		}
	}
	return peers
})

// rolloutAlternatives returns, for a fix that avoids triggering a held rollout, the alternative fixes that do roll out the template.
// It returns nil for any other fix.
func (e evaluation) rolloutAlternatives() []check.Remedy {
	if !e.plan.avoidsRollout {
		return nil
	}
	in := e.intent
	in.mayReleaseRollout = true
	in.summary = "" // The leading fix already has the summary.
	r := in.buildFix()
	r.Intent = nil
	remedies := checkedFixes(r, in.evaluate())
	for i := range remedies {
		remedies[i].Alternative = true
		remedies[i].Summary = check.Sentences("If the pending template changes are ready, roll them out with the fix (-o wide has the steps).", remedies[i].Summary)
	}
	return remedies
}
