package policy

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// Bound is a maximum in a LimitRange or ResourceQuota that rejects a pod, with the value that would admit it.
type Bound struct {
	Kind        string
	Meta        *metav1.ObjectMeta
	Key         corev1.ResourceName
	Now, Needed resource.Quantity

	// item and itemType locate the maximum in a LimitRange.
	item     int
	itemType corev1.LimitType
}

const limitRangeKind, quotaKind = "LimitRange", "ResourceQuota"

// Object is the LimitRange or ResourceQuota.
func (b Bound) Object() change.Object {
	return change.Object{APIVersion: "v1", Kind: b.Kind, Namespace: b.Meta.Namespace, Name: b.Meta.Name}
}

// Same reports whether both are about one field of one object.
func (b Bound) Same(other Bound) bool {
	return b.Object() == other.Object() && b.Key == other.Key && b.item == other.item
}

// Change is "the memory maximum of LimitRange caps from 1Gi to 2Gi".
func (b Bound) Change() string {
	field := string(b.Key) + " of"
	if b.Kind == limitRangeKind {
		field = "the " + string(b.Key) + " maximum of"
	}
	return fmt.Sprintf("%s %s %s from %s to %s", field, b.Kind, b.Meta.Name, &b.Now, &b.Needed)
}

// Raise is the edit that sets the needed value.
func (b Bound) Raise() change.Steps {
	if b.Kind == quotaKind {
		return change.MergePatch(b.Object(), change.Field(b.Needed.String(), "spec", "hard", string(b.Key)))
	}
	item := fmt.Sprintf("/spec/limits/%d/", b.item)
	return change.JSONPatch(b.Object(), change.Op{Op: "test", Path: item + "type", Value: b.itemType},
		change.Op{Op: "replace", Path: item + "max/" + strings.ReplaceAll(string(b.Key), "/", "~1"), Value: b.Needed.String()})
}

// Await waits until admission uses the raised value: it reads a quota's status, which a controller updates.
func (b Bound) Await() change.Steps {
	if b.Kind != quotaKind {
		return nil
	}
	condition := fmt.Sprintf("--for=jsonpath={.status.hard.%s}=%s", strings.ReplaceAll(string(b.Key), ".", `\.`), &b.Needed)
	return change.Inspect(b.Meta.Namespace, "wait", "resourcequota/"+b.Meta.Name, condition)
}

// Raised returns copies of a namespace's policies that have the needed value.
func (b Bound) Raised(ranges []corev1.LimitRange, quotas []corev1.ResourceQuota) ([]corev1.LimitRange, []corev1.ResourceQuota) {
	ranges, quotas = slices.Clone(ranges), slices.Clone(quotas)
	for i := range ranges {
		if b.Kind == limitRangeKind && ranges[i].Name == b.Meta.Name && b.item < len(ranges[i].Spec.Limits) {
			ranges[i] = *ranges[i].DeepCopy()
			replace(ranges[i].Spec.Limits[b.item].Max, b.Key, b.Needed)
		}
	}
	for i := range quotas {
		if b.Kind == quotaKind && quotas[i].Name == b.Meta.Name {
			quotas[i] = *quotas[i].DeepCopy()
			replace(quotas[i].Spec.Hard, b.Key, b.Needed)
			replace(quotas[i].Status.Hard, b.Key, b.Needed)
		}
	}
	return ranges, quotas
}

func replace(list corev1.ResourceList, key corev1.ResourceName, value resource.Quantity) {
	if _, ok := list[key]; ok {
		list[key] = value
	}
}
