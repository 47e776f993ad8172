package fix_test

import (
	"slices"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
)

func TestForbiddenNamesWhatIsKnownToBeDenied(t *testing.T) {
	review := authorizationv1.SelfSubjectRulesReview{Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: "shop"}}
	review.Status.ResourceRules = []authorizationv1.ResourceRule{
		{Verbs: []string{"*"}, APIGroups: []string{""}, Resources: []string{"pods"}},
		{Verbs: []string{"patch"}, APIGroups: []string{"apps"}, Resources: []string{"*/scale"}, ResourceNames: []string{"web"}},
	}
	deployment := func(name string) change.Object {
		return change.Object{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: name}
	}
	pod := change.Pod("shop", "p")
	resize := change.Delete(pod).Making(change.Modifies, change.Edit{Object: pod, Subresource: "resize", Type: change.TypeStrategic})
	for _, c := range []struct {
		steps change.Steps
		want  []string
	}{
		{change.Delete(pod).Then(change.Scale(deployment("web"), 2)), nil},
		{change.Scale(deployment("api"), 2), []string{"patch deployments/scale"}},
		{resize, []string{"patch pods/resize"}},
		{change.Cordon("n1").Then(change.Cordon("n2")), []string{"patch nodes"}},
		{change.Cordon("n1").Manual(), nil},
		{change.Delete(change.Pod("unreviewed", "p")), nil},
	} {
		if got := fix.MissingPermissions((facts.Access{review}), c.steps); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.steps, got, c.want)
		}
	}
	review.Status.Incomplete = true
	if got := fix.MissingPermissions((facts.Access{review}), resize); got != nil {
		t.Errorf("an incomplete review forbids %q", got)
	}
}
