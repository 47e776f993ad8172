package facts

import (
	"encoding/json"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// MemoryResizedAt returns the time of the latest in-place resize that wrote a container's memory limit, according to managedFields.
func MemoryResizedAt(pod *corev1.Pod, container string) (at time.Time, ok bool) {
	type containers map[string]struct {
		Resources struct {
			Limits map[string]any `json:"f:limits"`
		} `json:"f:resources"`
	}
	key := `k:{"name":"` + container + `"}`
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
		wroteLimit := fields.Spec.Containers[key].Resources.Limits["f:memory"] != nil || fields.Spec.Sidecars[key].Resources.Limits["f:memory"] != nil
		if wroteLimit && entry.Time.After(at) {
			at = entry.Time.Time
			ok = true
		}
	}
	return at, ok
}
