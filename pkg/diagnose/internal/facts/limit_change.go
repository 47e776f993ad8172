package facts

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ResizeSign is how clearly the data show an in-place resize. A higher value is clearer.
type ResizeSign int

const (
	NotResized ResizeSign = iota
	// SpecEdited: metadata.generation has grown, as it also does for a new image or a removed scheduling gate.
	SpecEdited
	// PodResized: a condition or an event shows a resize, but not of what.
	PodResized
	// LimitResized: managedFields or the container's status show a resize of this limit.
	LimitResized
)

// LimitChange is the last change of the limit that bounds a container. What is not known is zero.
type LimitChange struct {
	// From is the limit before the change, and At the time at which the new one was written.
	From resource.Quantity
	At   time.Time
	// Resize is NotResized if the change came with a new pod.
	Resize ResizeSign
	// Pending is set while the container still runs with From. Applied is the time of the kubelet's last event about a resize.
	Pending bool
	Applied time.Time
}

// AppliedAfter reports whether a resize may have reached the container's cgroup after the given time.
func (c LimitChange) AppliedAfter(since time.Time) bool {
	return c.Resize >= PodResized && (c.Applied.After(since) || (!c.Pending && c.At.After(since)))
}

// EffectiveLimits returns a container's own limits, and the pod-level ones for the resources that it does not limit.
func EffectiveLimits(spec *corev1.PodSpec, container string) corev1.ResourceList {
	own := cmp.Or(ResourcesIn(spec, container), &corev1.ResourceRequirements{})
	return MergeResourceLists(PodLevelResources(spec).Limits, own.Limits)
}

// Resize is [ResizeOf] with the pod's events, and with the template from which the pod got its first limit.
func (p *Pod) Resize(container string, name corev1.ResourceName) LimitChange {
	change := ResizeOf(p.Object, container, name, p.resizeEvents()...)
	if change.Resize < PodResized || change.Pending {
		return change
	}
	owner := WorkloadOf(p)
	if owner == nil || owner.Spec == nil || p.Revision(owner) != CurrentRevision {
		return change
	}
	if first := EffectiveLimits(owner.Spec, container)[name]; !first.Equal(EffectiveLimits(&p.Object.Spec, container)[name]) {
		change.From = first
	} else if change.Resize == PodResized { // the resize was of something else
		return LimitChange{}
	}
	return change
}

// MayBeResized reports whether any request or limit may differ from the one with which the pod started.
func (p *Pod) MayBeResized() bool { return AnyResize(p.Object, p.resizeEvents()...) != NotResized }

func (p *Pod) resizeEvents() []corev1.Event { return p.PodEvents("ResizeStarted", "ResizeCompleted") }

// AnyResize returns the sign of a resize of any request or limit, which is at most PodResized.
func AnyResize(pod *corev1.Pod, events ...corev1.Event) ResizeSign {
	hasCondition := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodResizePending || c.Type == corev1.PodResizeInProgress
	})
	if hasCondition || len(events) > 0 || slices.ContainsFunc(pod.ManagedFields, isResizeEntry) || hasLimitsNotYetRaised(pod) {
		return PodResized
	}
	generationIfUnchanged := int64(1 + len(pod.Spec.EphemeralContainers))
	if pod.DeletionTimestamp != nil {
		generationIfUnchanged++
	}
	if pod.Generation > generationIfUnchanged {
		return SpecEdited
	}
	return NotResized
}

// ResizeOf returns the last in-place resize of a container's effective limit. events are the kubelet's about resizes, oldest first.
func ResizeOf(pod *corev1.Pod, container string, name corev1.ResourceName, events ...corev1.Event) LimitChange {
	change := LimitChange{Resize: AnyResize(pod, events...)}
	resources := ResourcesIn(&pod.Spec, container)
	if change.Resize == NotResized || resources == nil {
		return LimitChange{}
	}
	limit, hasOwnLimit := resources.Limits[name]
	for _, entry := range pod.ManagedFields {
		if isResizeEntry(entry) && entry.Time.After(change.At) && wroteLimit(entry.FieldsV1, container, name, hasOwnLimit) {
			change.At = entry.Time.Time
		}
	}
	status := cmp.Or(StatusOf(pod.Status.ContainerStatuses, container), StatusOf(pod.Status.InitContainerStatuses, container))
	if hasOwnLimit && status != nil && status.Resources != nil && !limit.Equal(status.Resources.Limits[name]) {
		change.From = status.Resources.Limits[name]
		change.Pending = true
	}
	if change.Pending || !change.At.IsZero() {
		change.Resize = LimitResized
	} else if slices.ContainsFunc(pod.ManagedFields, isResizeEntry) { // they list all that was resized
		return LimitChange{}
	}
	if len(events) > 0 {
		change.Applied = LastSeen(events[len(events)-1])
	}
	return change
}

func isResizeEntry(entry metav1.ManagedFieldsEntry) bool {
	return entry.Subresource == "resize" && entry.Time != nil && entry.FieldsV1 != nil
}

// wroteLimit reports whether a field set has the container's own limit, or else the pod-level one.
func wroteLimit(set *metav1.FieldsV1, container string, name corev1.ResourceName, own bool) bool {
	type limited struct {
		Resources struct {
			Limits map[corev1.ResourceName]any `json:"f:limits"`
		} `json:"f:resources"`
	}
	var fields struct {
		Spec struct {
			limited
			Containers map[string]limited `json:"f:containers"`
			Sidecars   map[string]limited `json:"f:initContainers"`
		} `json:"f:spec"`
	}
	if data, err := set.MarshalJSON(); err != nil || json.Unmarshal(data, &fields) != nil {
		return false
	}
	has := func(l limited) bool { return l.Resources.Limits["f:"+name] != nil }
	key := `k:{"name":"` + container + `"}`
	return has(fields.Spec.Containers[key]) || has(fields.Spec.Sidecars[key]) || (!own && has(fields.Spec.limited))
}
