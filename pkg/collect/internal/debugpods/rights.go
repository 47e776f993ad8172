package debugpods

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// deniedRights are those of the rights that the API server says it would refuse.
// Where it does not say, the right is not among them: the attempt will tell.
func deniedRights(ctx context.Context, client *apiclient.Client, namespace string, rights []nodepod.Right) []nodepod.Right {
	refused := make([]bool, len(rights))
	var all sync.WaitGroup
	for i, right := range rights {
		all.Go(func() {
			review := authorizationv1.SelfSubjectAccessReview{
				APIVersion: "authorization.k8s.io/v1", Kind: "SelfSubjectAccessReview",
				Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &authorizationv1.ResourceAttributes{
					Namespace: namespace, Verb: right.Verb, Resource: right.Resource, Subresource: right.Subresource,
				}},
			}
			data, err := client.Send(ctx, http.MethodPost, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", nil, review)
			var answer authorizationv1.SelfSubjectAccessReview
			refused[i] = err == nil && json.Unmarshal(data, &answer) == nil && answer.Kind == review.Kind && !answer.Status.Allowed
		})
	}
	all.Wait()
	var out []nodepod.Right
	for i, right := range rights {
		if refused[i] {
			out = append(out, right)
		}
	}
	return out
}

// deniedError names the rights that are missing.
type deniedError struct {
	rights    []nodepod.Right
	namespace string
}

func (e *deniedError) Error() string {
	names := make([]string, len(e.rights))
	for i, right := range e.rights {
		names[i] = right.String()
	}
	where := "in namespace " + e.namespace
	if e.namespace == "" {
		where = "of all namespaces"
	}
	return fmt.Sprintf("needs %s %s", strings.Join(names, ", "), where)
}

// CheckExec returns an error if the API server says that it would deny commands in the containers of a namespace.
func CheckExec(ctx context.Context, client *apiclient.Client, namespace string) error {
	if denied := deniedRights(ctx, client, namespace, nodepod.ExecRights); len(denied) > 0 {
		return &deniedError{denied, namespace}
	}
	return nil
}

// Permitted reports whether the user has the permissions that a debug pod needs, as far as the API server says.
func (m *Manager) Permitted() bool { return len(m.denied()) == 0 }
