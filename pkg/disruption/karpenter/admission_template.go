package karpenter

import (
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
)

// TemplateViolations checks the weight, requirements and taints of a NodePool against the CRD.
func TemplateViolations(pool *NodePool) []Violation {
	var v violations
	if w := pool.Spec.Weight; w != nil && (*w < 1 || *w > 100) {
		v.add("spec.weight", "must be from 1 to 100")
	}
	spec := &pool.Spec.Template.Spec
	for i, r := range spec.Requirements {
		v.checkRequirement(r, fmt.Sprintf("spec.template.spec.requirements[%d]", i))
	}
	v.checkTaints(spec.Taints, "spec.template.spec.taints")
	v.checkTaints(spec.StartupTaints, "spec.template.spec.startupTaints")
	return v.found
}

// checkRequirement records each rule of the CRD that a NodePool requirement violates.
func (v *violations) checkRequirement(r Requirement, path string) {
	if r.Key == "" {
		v.add(path+".key", "required")
	}
	if r.MinValues != nil && (*r.MinValues < 1 || *r.MinValues > maxItems) {
		v.add(path+".minValues", "must be from 1 to %d", maxItems)
	}
	switch r.Operator {
	case corev1.NodeSelectorOpNotIn, corev1.NodeSelectorOpExists, corev1.NodeSelectorOpDoesNotExist:
	case corev1.NodeSelectorOpIn:
		if len(r.Values) == 0 {
			v.add(path+".values", "required for the operator In")
		} else if r.MinValues != nil && len(r.Values) < *r.MinValues {
			v.add(path+".values", "fewer than minValues")
		}
	case corev1.NodeSelectorOpGt, corev1.NodeSelectorOpLt, "Gte", "Lte":
		if len(r.Values) != 1 || !isNonNegativeInt(r.Values[0]) {
			v.add(path+".values", "must be one integer of at least 0 for the operator %s", r.Operator)
		}
	default:
		v.add(path+".operator", "%.80q is not one of In, NotIn, Exists, DoesNotExist, Gt, Lt, Gte, Lte", r.Operator)
	}
}

func isNonNegativeInt(text string) bool {
	n, err := strconv.ParseInt(text, 10, 64)
	return err == nil && n >= 0
}

// checkTaints records a violation for each taint without a key or with an invalid effect.
func (v *violations) checkTaints(taints []corev1.Taint, path string) {
	effects := []corev1.TaintEffect{corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}
	for i, t := range taints {
		if t.Key == "" {
			v.add(fmt.Sprintf("%s[%d].key", path, i), "required")
		}
		if !slices.Contains(effects, t.Effect) {
			v.add(fmt.Sprintf("%s[%d].effect", path, i), "%.80q is not one of NoSchedule, PreferNoSchedule, NoExecute", t.Effect)
		}
	}
}
