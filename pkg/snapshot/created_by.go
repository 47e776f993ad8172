package snapshot

import (
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// createdByAnnotation names a pod's controller in Kubernetes before 1.4.
const createdByAnnotation = "kubernetes.io/created-by"

// setOwnerFromCreatedBy converts the created-by annotation of a pod without ownerReferences into an owner reference.
func setOwnerFromCreatedBy(pod *corev1.Pod) {
	text, ok := pod.Annotations[createdByAnnotation]
	if !ok || len(pod.OwnerReferences) > 0 {
		return
	}
	var by struct {
		Reference struct {
			Kind, Name, APIVersion string
			UID                    types.UID
		}
	}
	if json.Unmarshal([]byte(text), &by) != nil || by.Reference.Kind == "" || by.Reference.Name == "" {
		return
	}
	version := by.Reference.APIVersion
	if version != "v1" && !strings.Contains(version, "/") {
		version += "/v1beta1" // the annotation has only the group
	}
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: version, Kind: by.Reference.Kind, Name: by.Reference.Name, UID: by.Reference.UID, Controller: new(true)}}
}
