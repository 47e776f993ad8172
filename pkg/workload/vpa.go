package workload

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// VPAUpdates parses the vpaUpdates annotation that the VerticalPodAutoscaler's webhook sets on a pod, such as "Pod resources updated
// by web: container 0: memory request, memory limit; container 1: cpu request". The name is empty without the annotation.
func VPAUpdates(pod *metav1.ObjectMeta) (name, updates string) {
	if note, ok := strings.CutPrefix(pod.Annotations["vpaUpdates"], "Pod resources updated by "); ok {
		name, updates, _ = strings.Cut(note, ": ")
	}
	if strings.HasPrefix(name, "-") { // no object has such a name
		return "", ""
	}
	return name, updates
}
