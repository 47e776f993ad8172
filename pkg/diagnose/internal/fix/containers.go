package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RaiseTogether extends the fix of each OOMKilled container of a pod with the new limits of the others, so that one rollout cures them
// all. It updates findings in place, before their fixes are checked.
func RaiseTogether(findings []check.Finding) {
	var raises []intent
	for _, f := range findings {
		raise, ok := memoryRaiseOf(f)
		if ok && !slices.ContainsFunc(raises, raise.sharesContainer) {
			raises = append(raises, raise)
		}
	}
	for i, f := range findings {
		if !isKill(f) {
			continue
		}
		findings[i].Remedies = slices.Clone(f.Remedies) // findings can share them
		for j, r := range f.Remedies {
			findings[i].Remedies[j] = withOtherRaises(r, raises)
		}
	}
}

func isKill(f check.Finding) bool {
	return f.Category() == report.CategoryOOMKill && f.Severity != report.Info
}

// memoryRaiseOf returns the first fix of a kill that raises the container's memory limit.
func memoryRaiseOf(f check.Finding) (intent, bool) {
	if !isKill(f) {
		return intent{}, false
	}
	for _, r := range f.Remedies {
		in, ok := r.Intent.(*intent)
		if !ok || in.alreadyInTemplate || !in.isPlainContainerChange() {
			continue
		}
		if kind, current, wanted := in.resourceChange(corev1.ResourceMemory); kind == "limit" && wanted > current {
			return *in, true
		}
	}
	return intent{}, false
}

func (in intent) sharesContainer(other intent) bool {
	return in.pod.Object == other.pod.Object && in.want.Container == other.want.Container
}

// isPlainContainerChange reports whether the change goes to a container in a pod spec, and not to an injector, a VPA or pod-level resources.
func (in intent) isPlainContainerChange() bool {
	container := in.want.Container
	_, injected := injectorOf(in.pod.Object, container)
	if container == "" || injected || in.want.OfPod() || in.pod.Snap == nil {
		return false
	}
	owner := facts.WorkloadOf(in.pod)
	if owner == nil {
		return true
	}
	_, ofVPA := in.planVPAChange(owner)
	return !ofVPA && (owner.Spec == nil || facts.ContainerIn(owner.Spec, container) != nil)
}

// withOtherRaises adds the amounts of the other containers to a fix. Their program settings stay, which is safe under a higher limit.
func withOtherRaises(r check.Remedy, raises []intent) check.Remedy {
	own, ok := r.Intent.(*intent)
	if !ok || r.Alternative || !own.isPlainContainerChange() {
		return r
	}
	in := *own
	for _, raise := range raises {
		if raise.pod.Object == in.pod.Object && !raise.sharesContainer(in) {
			in.want.Others = append(slices.Clip(in.want.Others), change.Resources{Container: raise.want.Container, Init: raise.want.Init, Own: raise.want.Own})
		}
	}
	if len(in.want.Others) == 0 {
		return r
	}
	// Keep the warnings that the rule added to the original fix.
	before := own.buildPlan()
	joint := in.buildFix()
	ofRule := slices.DeleteFunc(slices.Clone(r.Cautions), func(c report.Caution) bool { return slices.Contains(before.cautions, c) })
	r.Summary = joint.Summary
	r.Steps = joint.Steps
	r.Cautions = ofRule.And(joint.Cautions)
	r.Settings = joint.Settings
	r.Changes = joint.Changes
	r.Intent = joint.Intent
	return r
}

// othersText is the sentence on the further containers that a change raises, or "".
func othersText(want change.Resources) string {
	var names []string
	for _, other := range want.Others {
		names = append(names, other.Container)
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("This also raises %s, which %s killed too.", check.Join(names), check.Verb(len(names), "was", "were"))
}

// eachContainer splits a change into one for each container.
func eachContainer(want change.Resources) []change.Resources {
	others := want.Others
	want.Others = nil
	return append([]change.Resources{want}, others...)
}

// joinContainers reverses [eachContainer].
func joinContainers(parts []change.Resources) change.Resources {
	want := parts[0]
	want.Others = slices.DeleteFunc(slices.Clone(parts[1:]), change.Resources.Empty)
	if len(want.Others) == 0 {
		want.Others = nil
	}
	return want
}

// forOther returns the intent that changes only one of the further containers.
func (in intent) forOther(other change.Resources) intent {
	in.want = other
	in.program = Program{}
	return in
}

// withOthersScaled lowers the raises of the further containers to a share of what they ask for, but to no less than a tenth of their limit.
func (in intent) withOthersScaled(name corev1.ResourceName, share float64) intent {
	in.want.Others = slices.Clone(in.want.Others)
	unit := facts.RoundingUnit(name)
	for i, other := range in.want.Others {
		if _, current, wanted := in.forOther(other).resourceChange(name); wanted > current {
			amount := current + max(current/10, int64(share*float64(wanted-current)), 1)
			rounded := (amount + unit - 1) / unit * unit
			in.want.Others[i] = capResources(other, corev1.ResourceList{name: facts.Quantity(name, rounded)})
		}
	}
	return in
}
