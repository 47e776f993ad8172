package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/nodeclass"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Object is a manifest of a kind that is compared with the cluster's object, but not simulated.
type Object struct {
	change.Object
	JSON []byte
}

// compareNodeClasses returns how each given NodeClass differs from the cluster's, and skips those that no node uses. It records incomplete
// comparisons in applied. old are the NodePools before the change.
func compareNodeClasses(s *snapshot.Snapshot, w *world, old map[string]*karpenter.NodePool, classes []Object, applied *report.PlanApplied) map[karpenter.NodeClassRef]nodeclass.Difference {
	used := map[karpenter.NodeClassRef]bool{}
	for _, n := range w.Cluster.Nodes {
		if name, _ := n.NodePool(); n.Managed() && old[name] != nil && nodeClassRefOf(old[name]) == nodeClassRefOf(w.Cluster.Pools[name]) {
			used[nodeClassRefOf(w.Cluster.Pools[name])] = true
		}
	}
	stored := map[*nodeclass.Provider]func() (map[string]*nodeclass.Class, error){}
	for _, provider := range nodeclass.Providers {
		stored[provider] = sync.OnceValues(func() (map[string]*nodeclass.Class, error) {
			list, err := s.CustomList(provider.Resource)
			if err != nil {
				return nil, errors.New("the cluster's class was not read (list " + provider.Resource + ")")
			}
			return provider.DecodeList(list)
		})
	}
	differences := map[karpenter.NodeClassRef]nodeclass.Difference{}
	for _, class := range classes {
		ref := karpenter.NodeClassRef{Kind: class.Kind, Name: class.Name}
		if !used[ref] {
			continue
		}
		var why string
		differences[ref], why = compareNodeClass(stored[nodeclass.Of(class.Kind)], class)
		if why != "" {
			applied.Unchecked = append(applied.Unchecked, report.PlanUnchecked{Object: class.String(), Why: why + ", and a change can replace every node that uses it"})
		}
	}
	return differences
}

// compareNodeClass returns how a NodeClass from a manifest differs from the cluster's. why explains a failed or incomplete comparison.
func compareNodeClass(stored func() (map[string]*nodeclass.Class, error), class Object) (d nodeclass.Difference, why string) {
	provider := nodeclass.Of(class.Kind)
	if provider == nil {
		return d, "the drift rules of its provider are not known"
	}
	classes, errOld := stored()
	old := classes[class.Name]
	next, errNext := provider.Decode(class.JSON)
	switch err := cmp.Or(errOld, errNext); {
	case err != nil:
		return d, check.Clip(err.Error())
	case old == nil:
		return d, "the cluster's class was not found"
	}
	d = nodeclass.Compare(old, next)
	switch {
	case !old.Whole():
		return d, "the bundle lacks some fields of this NodeClass"
	case len(d.Unknown) > 0:
		return d, "the effect of " + check.Clip(strings.Join(d.Unknown, ", ")) + " is not known"
	}
	return d, ""
}

// uncheckedObjects returns an "unchecked" entry for each of the objects, whose kinds are not simulated. It skips an object whose
// scheduling-related fields equal those in the cluster.
func uncheckedObjects(s *snapshot.Snapshot, objects []Object) (out []report.PlanUnchecked) {
	for _, o := range objects {
		why := "this kind is not simulated, and it is new or was not read"
		if stored, err := s.ObjectJSON(o.Object); err == nil {
			if equality.Semantic.DeepEqual(schedulingFields(stored), schedulingFields(o.JSON)) {
				continue
			}
			why = "it has changed, and this kind is not simulated"
		}
		out = append(out, report.PlanUnchecked{Object: o.String(), Why: why})
	}
	return out
}

// objectWithTemplate is any object that has a pod template.
type objectWithTemplate struct {
	Spec struct {
		Parallelism *int32
		Template    *corev1.PodTemplateSpec
		JobTemplate *objectWithTemplate
	}
}

// templateOf decodes the pod template of a JSON object, or returns nil if it has none. parallelism is that of a Job, and defaults to 1.
func templateOf(object []byte) (template *corev1.PodTemplateSpec, parallelism int32) {
	t := &objectWithTemplate{}
	if json.Unmarshal(object, t) != nil {
		return nil, 0
	}
	t = cmp.Or(t.Spec.JobTemplate, t)
	if t.Spec.Parallelism != nil {
		return t.Spec.Template, *t.Spec.Parallelism
	}
	return t.Spec.Template, 1
}

// schedulingFields extracts, for comparison, the resources and scheduling constraints of a JSON object's pods, or its whole spec if it has
// no pod template.
func schedulingFields(object []byte) any {
	template, parallelism := templateOf(object)
	if template == nil {
		var whole struct{ Spec any }
		_ = json.Unmarshal(object, &whole) // it has been parsed before
		return parseQuantities(whole.Spec)
	}
	spec := &template.Spec
	resources := map[string]corev1.ResourceRequirements{}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		resources[c.Name] = c.Resources
	}
	return []any{parallelism, resources, spec.Resources, spec.NodeSelector, spec.Affinity, spec.Tolerations, spec.TopologySpreadConstraints,
		spec.PriorityClassName, spec.RuntimeClassName, spec.ResourceClaims, autoscalerAnnotations(template.Annotations)}
}

// parseQuantities replaces in place each quantity in a decoded JSON value with a resource.Quantity, so that "1" and "1000m" compare equal.
func parseQuantities(value any) any {
	switch value := value.(type) {
	case []any:
		for i := range value {
			value[i] = parseQuantities(value[i])
		}
	case map[string]any:
		for key := range value {
			value[key] = parseQuantities(value[key])
		}
	case string, float64:
		const longest = 32
		if text := fmt.Sprint(value); len(text) <= longest && !strings.ContainsAny(text, "eE") { // an exponent can take for ever
			if q, err := resource.ParseQuantity(text); err == nil {
				return q
			}
		}
	}
	return value
}

// autoscalerAnnotations returns only the annotations of Karpenter and Cluster Autoscaler.
func autoscalerAnnotations(all map[string]string) map[string]string {
	kept := map[string]string{}
	for key, value := range all {
		if strings.HasPrefix(key, "karpenter.sh/") || strings.HasPrefix(key, "cluster-autoscaler.kubernetes.io/") {
			kept[key] = value
		}
	}
	return kept
}
