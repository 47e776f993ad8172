package fix

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file finds the other template changes, made since the running pods started, that a fix would roll out too.

// pendingOf is how the pod differs from the current template.
var pendingOf = facts.OfPod(func(c *facts.Pod) facts.Pending {
	o := facts.WorkloadOf(c)
	if o == nil || !facts.Active(c.Object) {
		return facts.Pending{}
	}
	return c.PendingFor(c.Object, o)
})

// pendingInRollout is pendingOf for all replicas that the fix replaces.
var pendingInRollout = facts.OfPod(func(c *facts.Pod) facts.Pending {
	all, o := pendingOf(c), facts.WorkloadOf(c)
	compared := map[string]bool{revisionHash(c.Object): facts.Active(c.Object)}
	for _, p := range replacedReplicas(c, o) {
		if compared[revisionHash(p)] {
			continue
		}
		compared[revisionHash(p)] = true
		its := c.PendingFor(p, o)
		all.Unseen = all.Unseen || its.Unseen
		for _, d := range its.Fields {
			if !slices.Contains(all.Fields, d) {
				all.Fields = append(slices.Clip(all.Fields), d)
			}
		}
	}
	return all
})

// replacedReplicas returns the pods that a fix of the template replaces: all replicas in a rollout, and otherwise those that fail like this
// pod.
func replacedReplicas(c *facts.Pod, o *facts.Workload) []*corev1.Pod {
	if o.ReplacesAllPods() || o.Deployment != nil {
		return facts.ReplicasOf(c)
	}
	return failingAlike(c)
}

// withPendingChanges adds a warning about other template changes that the plan would roll out too. If a blocked rollout holds those back,
// it may instead return a plan that leaves the rollout blocked.
func (in intent) withPendingChanges(p plan) plan {
	c, o := in.pod, facts.WorkloadOf(in.pod)
	if o == nil || len(p.steps) == 0 {
		return p
	}
	var pending facts.Pending
	var held string
	switch {
	case p.delivery == byRollout:
		pending, held = pendingInRollout(c), followUpOf(c, o).releases
	case (p.delivery == fromPodSpec || p.delivery == fromTemplate) && p.steps.Effect() == change.Deletes && manualRolloutCause(o) != "":
		pending, held = pendingOf(c), manualRolloutCause(o)
	}
	others := slices.DeleteFunc(slices.Clone(pending.Fields), in.changesField)
	if len(others) == 0 && !pending.Unseen {
		return p
	}
	list := describePending(others, pending.Unseen, len(o.Spec.InitContainers)+len(o.Spec.Containers) > 1)
	onlyTheSize := !pending.Unseen && !slices.ContainsFunc(others, func(d facts.Difference) bool { return !in.isSizingDifference(d) })
	switch {
	case held != "" && !onlyTheSize && !in.releases:
		return in.planWithoutRollout(fmt.Sprintf("%s holds back %s.", held, list), p.made)
	case held != "":
		p.cautions = p.cautions.Warn(report.CautionSideEffect, "This also rolls out "+list+".")
	case len(others) > 0:
		p.cautions = p.cautions.Warn(report.CautionRollout, "The new pods also get what the template already has: "+list+".")
	}
	return p
}

// changesField reports whether the fix itself sets the field of d, so that the answer names its value anyway.
func (in intent) changesField(d facts.Difference) bool {
	want := in.want
	switch {
	case d.Container == "":
		return (d.Field == "volumes" && want.Volume != "") || (d.Field == "resources" && want.OfPod())
	case d.Container != want.Container:
		return false
	case d.Kind == facts.OfResources:
		_, request := want.Own.Requests[d.Resource]
		_, limit := want.Own.Limits[d.Resource]
		return (d.Limit && (limit || want.NoLimit == d.Resource)) || (!d.Limit && request)
	case d.Field == "livenessProbe", d.Field == "startupProbe":
		return want.OfProbes()
	case d.Field == "args", d.Field == "command":
		return len(in.program.Arguments)+len(in.program.Made) > 0
	}
	return (len(in.program.Made) > 0 && in.isSettingDifference(d)) || slices.ContainsFunc(want.Env, func(e corev1.EnvVar) bool { return d.Field == "env "+e.Name })
}

// isSizingDifference reports whether d is in the container's resources or in a setting that sizes its program. The rules have built the fix
// on these values.
func (in intent) isSizingDifference(d facts.Difference) bool {
	return (d.Kind == facts.OfResources && d.Container == in.want.Container) || in.isSettingDifference(d)
}

// isSettingDifference reports whether a difference is in a variable or an argument that sizes the container's program.
func (in intent) isSettingDifference(d facts.Difference) bool {
	c := in.pod
	template, running := c.Template(d.Container), facts.ContainerIn(&c.Object.Spec, d.Container)
	if d.Container != in.want.Container || template == nil || running == nil {
		return false
	}
	if d.Field == "args" || d.Field == "command" {
		return !slices.EqualFunc(facts.ArgumentsOf(c.Snap, template), facts.ArgumentsOf(c.Snap, running), func(a, b facts.Argument) bool { return a.Text == b.Text })
	}
	return slices.ContainsFunc(template.Env, func(e corev1.EnvVar) bool {
		return d.Field == "env "+e.Name && len(values.SettingsOf(e.Name, e.Value)) > 0
	})
}

// describePending lists in words the template changes that are not rolled out yet. unseen adds a mention of changes that were not read.
func describePending(fields []facts.Difference, unseen, nameContainers bool) string {
	const maxName = 200
	var texts []string
	for _, d := range fields {
		text := check.Truncate(d.Field, maxName)
		if d.Kind == facts.OfResources || d.Kind == facts.OfImage {
			text += fmt.Sprintf(" %s instead of %s", check.Truncate(cmp.Or(d.New, change.None), maxName), check.Truncate(cmp.Or(d.Old, change.None), maxName))
		} else {
			text = "a change of " + text
		}
		if d.Container != "" && nameContainers {
			text += " in container " + d.Container
		}
		texts = append(texts, text)
	}
	if unseen {
		texts = append(texts, "a change that the plugin does not read, such as a variable's value or an annotation")
	}
	return check.Join(texts)
}

// planWithoutRollout plans a fix that leaves a blocked rollout alone: an in-place resize of the failing pods if possible, or else only
// advice. holds is the sentence that says what blocks it.
func (in intent) planWithoutRollout(holds string, made bool) plan {
	c := in.pod
	// A size that was computed for the template's settings does not suit a pod with others.
	needsSettings := len(in.program.Arguments)+len(in.program.Settings) > 0 || slices.ContainsFunc(pendingOf(c).Fields, in.isSettingDifference)
	if in.newPod || in.want.Empty() || needsSettings || in.resizeBlocker() != "" {
		return plan{summary: check.Sentences(holds, "A fix of this pod would roll that out too, so first finish that rollout or revert the template."),
			short: "finish the held rollout", avoidsRelease: true, made: made}
	}
	p, pods := in.planResize(), 1
	own := facts.ResourcesIn(&c.Object.Spec, in.want.Container)
	for _, other := range resizablePeers(c) {
		peer := in
		peer.pod = other
		if sameSize := equality.Semantic.DeepEqual(facts.ResourcesIn(&other.Object.Spec, in.want.Container), own); sameSize && peer.resizeBlocker() == "" {
			p.steps, pods = p.steps.Then(peer.planResize().steps), pods+1
		}
	}
	p.summary = check.Sentences(p.summary, holds, fmt.Sprintf("So this resizes %s in place, which lasts until the rollout goes on.", check.Plural(pods, "pod")))
	p.short, p.avoidsRelease, p.made = "resize in place", true, made
	return p
}

// resizablePeers are up to nine other pods that fail in the same way, each with its node.
var resizablePeers = facts.OfPod(func(c *facts.Pod) (peers []*facts.Pod) {
	const maxPeers = 9
	for _, p := range failingAlike(c) {
		if p != c.Object && p.Spec.NodeName != "" && len(peers) < maxPeers {
			peers = append(peers, facts.NewUnreadPod(facts.NewNode(c.Snap, p.Spec.NodeName, c.At), p))
		}
	}
	return peers
})

// rolloutAlternatives returns the usual fix, which unblocks a rollout, as an alternative to a fix that leaves the rollout blocked. It
// returns nil for any other fix.
func (v verdict) rolloutAlternatives() []check.Remedy {
	if !v.plan.avoidsRelease {
		return nil
	}
	in := v.intent
	in.releases, in.summary = true, "" // the leading fix has the summary
	r := in.remedy()
	r.Intent = nil
	remedies := checkedRemedies(r, in.evaluate())
	for i := range remedies {
		remedies[i].Alternative = true
		remedies[i].Summary = check.Sentences("If the held changes are ready, roll them out with the fix (-o wide has the steps).", remedies[i].Summary)
	}
	return remedies
}
