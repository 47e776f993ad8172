package facts_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestBuiltInNodePoolIsEditedInACopy(t *testing.T) {
	for name, builtIn := range map[string]bool{"general-purpose": true, "system": true, "batch": false} {
		m := facts.ManagerOf(&metav1.ObjectMeta{Name: name, Labels: map[string]string{"app.kubernetes.io/managed-by": "eks"}}, nil)
		if place := m.EditedIn(name); strings.Contains(place, name) != builtIn {
			t.Errorf("%s is edited in %q", name, place)
		}
	}
}

func TestDefaultNodePoolOfAKSIsTheUsers(t *testing.T) {
	pool := &metav1.ObjectMeta{Name: "default", Labels: map[string]string{"helm.toolkit.fluxcd.io/name": "karpenter-overlay"},
		Annotations: map[string]string{"meta.helm.sh/release-name": "aks-managed-karpenter-overlay"}}
	if m := facts.ManagerOf(pool, nil); m.Known() {
		t.Errorf("got %+v, want no manager", m)
	}
}
