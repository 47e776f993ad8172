package main

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/noderes/kubectl-noderes/test/consolidation"
)

// candidates are the changes that the greedy search may make: every blocker but the protection of Jobs and of pods without a controller.
func (f *fleet) candidates() (out []edit) {
	add := func(applies bool, kind, namespace, name, patchType, patch string) {
		if applies {
			out = append(out, edit{kind, namespace, name, patchType, []byte(patch)})
		}
	}
	for _, pool := range all[*v1.NodePool](f.store) {
		d := pool.Spec.Disruption
		add(d.ConsolidationPolicy != v1.ConsolidationPolicyWhenEmptyOrUnderutilized, "NodePool", "", pool.Name, "merge", `{"spec":{"disruption":{"consolidationPolicy":"WhenEmptyOrUnderutilized"}}}`)
		add(len(d.Budgets) > 1 || d.Budgets[0].Nodes == "10%", "NodePool", "", pool.Name, "merge", `{"spec":{"disruption":{"budgets":[{"nodes":"50%"}]}}}`)
		add(pool.Spec.Limits != nil, "NodePool", "", pool.Name, "merge", `{"spec":{"limits":null}}`)
	}
	const unprotected = `{"metadata":{"annotations":{"` + v1.DoNotDisruptAnnotationKey + `":null}}}`
	for _, node := range all[*corev1.Node](f.store) {
		add(len(node.Annotations) > 0, "Node", "", node.Name, "merge", unprotected)
	}
	replicated := map[string]bool{}
	workload := func(kind, namespace, name string, template *corev1.PodTemplateSpec) {
		replicated[name] = true
		add(len(template.Annotations) > 0, kind, namespace, name, "merge", `{"spec":{"template":`+unprotected+`}}`)
	}
	for _, s := range all[*appsv1.StatefulSet](f.store) {
		workload("StatefulSet", s.Namespace, s.Name, &s.Spec.Template)
	}
	for _, d := range all[*appsv1.Deployment](f.store) {
		workload("Deployment", d.Namespace, d.Name, &d.Spec.Template)
		for _, e := range []corev1.EnvVar{{Name: "FEATURE_GATES", Value: "SpotToSpotConsolidation=true"}, {Name: "PREFERENCE_POLICY", Value: "Ignore"}} {
			now := consolidation.Setting([]corev1.Pod{{ObjectMeta: d.Spec.Template.ObjectMeta, Spec: d.Spec.Template.Spec}}, e.Name)
			add(now != "" && now != e.Value, "Deployment", d.Namespace, d.Name, "strategic",
				fmt.Sprintf(`{"spec":{"template":{"spec":{"containers":[{"name":"controller","env":[{"name":%q,"value":%q}]}]}}}}`, e.Name, e.Value))
		}
	}
	for _, b := range all[*policyv1.PodDisruptionBudget](f.store) {
		add(b.Spec.MaxUnavailable.IntVal == 0 && replicated[b.Name], "PodDisruptionBudget", b.Namespace, b.Name, "merge", `{"spec":{"maxUnavailable":1}}`)
	}
	return out
}

// greedy makes the change with which the real code settles cheapest, again and again. Where none saves alone, it tries all that are left
// together. The saving is that of a further run, so that the luckiest of many does not count.
func (f *fleet) greedy() (saving float64, changes []string, err error) {
	at, err := f.withBarePodsProtected()
	if err != nil {
		return 0, nil, err
	}
	left := f.candidates()
	least, err := f.settledCost()
	if err != nil {
		return 0, nil, err
	}
	for len(left) > 0 {
		var best *fleet
		var taken []edit
		for i := range len(left) + 1 {
			edits := left
			if i < len(left) {
				edits = left[i : i+1]
			} else if best != nil {
				break
			}
			edited, cost, err := at.tried(edits)
			if err != nil {
				return 0, nil, err
			}
			if cost < least-1e-6 {
				best = edited
				least = cost
				taken = slices.Clone(edits)
			}
		}
		if best == nil {
			break
		}
		for _, e := range taken {
			changes = append(changes, fmt.Sprintf("%s %s %s", e.Kind, e.Name, e.Patch))
			left = slices.DeleteFunc(left, func(edit edit) bool {
				return edit.Kind == e.Kind && edit.Name == e.Name && slices.Equal(edit.Patch, e.Patch)
			})
		}
		at = best
	}
	if len(changes) > 0 {
		saving, err = f.savedAs(at)
	}
	return max(saving, 0), changes, err
}

// withBarePodsProtected returns a copy in which no change can lose a pod without a controller, as no edit of a plan may. A pod that is
// lost without any change stays unprotected.
func (f *fleet) withBarePodsProtected() (*fleet, error) {
	unchanged, err := f.settledAfterTimers()
	if err != nil {
		return nil, err
	}
	remaining := unchanged.pods()
	protected := f.clone()
	for _, pod := range all[*corev1.Pod](protected.store) {
		remains := slices.ContainsFunc(remaining, func(other corev1.Pod) bool { return other.Name == pod.Name })
		if remains && len(pod.OwnerReferences) == 0 {
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, v1.DoNotDisruptAnnotationKey, "true")
		}
	}
	return protected, nil
}

func (f *fleet) tried(edits []edit) (edited *fleet, cost float64, err error) {
	edited = f.clone()
	for _, e := range edits {
		if err := edited.apply(e); err != nil {
			return nil, 0, err
		}
	}
	cost, err = edited.settledCost()
	return edited, cost, err
}
