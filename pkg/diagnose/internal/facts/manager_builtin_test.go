package facts

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestBuiltInNodePoolIsEditedInACopy(t *testing.T) {
	for name, builtIn := range map[string]bool{"general-purpose": true, "system": true, "batch": false} {
		m := ManagerOf(&metav1.ObjectMeta{Name: name, Labels: map[string]string{"app.kubernetes.io/managed-by": "eks"}}, nil)
		if place := m.EditedIn(name); strings.Contains(place, name) != builtIn {
			t.Errorf("%s is edited in %q", name, place)
		}
	}
}
