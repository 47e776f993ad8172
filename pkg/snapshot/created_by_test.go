package snapshot

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOwnedPods(t *testing.T) {
	own := []metav1.OwnerReference{{Kind: "Job", Name: "own"}}
	for _, c := range []struct {
		name, annotation string
		owners           []metav1.OwnerReference
		want             string // version, kind and name of the owner
	}{
		{"a controller of the core group", `{"kind":"SerializedReference","apiVersion":"v1","reference":{"kind":"ReplicationController","name":"web","uid":"1","apiVersion":"v1"}}`, nil, "v1 ReplicationController web"},
		{"a controller of another group", `{"reference":{"kind":"ReplicaSet","name":"web-1","apiVersion":"extensions"}}`, nil, "extensions/v1beta1 ReplicaSet web-1"},
		{"an owner by name", `{"reference":{"kind":"ReplicaSet","name":"web-1","apiVersion":"extensions"}}`, own, " Job own"},
		{"no JSON", `{"reference":`, nil, ""},
		{"no reference", `{}`, nil, ""},
	} {
		pod := corev1.Pod{Annotations: map[string]string{createdByAnnotation: c.annotation}, OwnerReferences: c.owners}
		setDefaults(&pod)
		got := ""
		for _, o := range pod.OwnerReferences {
			got += o.APIVersion + " " + o.Kind + " " + o.Name
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
