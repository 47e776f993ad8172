package facts

import (
	"encoding/json"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// LimitResizedAt returns the time of the latest in-place resize that wrote a container's limit of a resource, according to managedFields.
func LimitResizedAt(pod *corev1.Pod, container string, resource corev1.ResourceName) (at time.Time, ok bool) {
	type containers map[string]struct {
		Resources struct {
			Limits map[string]any `json:"f:limits"`
		} `json:"f:resources"`
	}
	key := `k:{"name":"` + container + `"}`
	field := "f:" + string(resource)
	for _, entry := range pod.ManagedFields {
		var fields struct {
			Spec struct {
				Containers containers `json:"f:containers"`
				Sidecars   containers `json:"f:initContainers"`
			} `json:"f:spec"`
		}
		if entry.Subresource != "resize" || entry.Time == nil || entry.FieldsV1 == nil {
			continue
		}
		if data, err := entry.FieldsV1.MarshalJSON(); err != nil || json.Unmarshal(data, &fields) != nil {
			continue
		}
		wroteLimit := fields.Spec.Containers[key].Resources.Limits[field] != nil || fields.Spec.Sidecars[key].Resources.Limits[field] != nil
		if wroteLimit && entry.Time.After(at) {
			at = entry.Time.Time
			ok = true
		}
	}
	return at, ok
}

// MayMissResize reports whether an in-place resize may leave the pod's cgroup at its old limits: the container is stopped, or may well be
// when the resize arrives, and the kubelet is not known to handle that.
func MayMissResize(pod *Pod, container Container) bool {
	if container.Status == nil || HasFixFor(pod.Node, MissesResize) {
		return false
	}
	stopped := !container.Running() || pod.KilledSinceStatus(container) || pod.ExitedInSample(container.Name)
	return stopped || keepsDying(container, pod.At)
}

// keepsDying reports whether the last run of a running container took only minutes, and the current one has not clearly outlasted it.
func keepsDying(container Container, now time.Time) bool {
	const shortRun = 10 * time.Minute // a longer one resets the kubelet's back-off
	end := container.End()
	if end == nil {
		return false
	}
	var lastRun time.Duration
	if end.StartedAt.Unix() > 0 {
		lastRun = end.FinishedAt.Sub(end.StartedAt.Time)
	}
	return lastRun < shortRun && now.Sub(container.Status.State.Running.StartedAt.Time) <= 2*lastRun+time.Minute
}
