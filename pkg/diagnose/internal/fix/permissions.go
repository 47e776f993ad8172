package fix

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// MissingPermissions lists the permissions that the user is known to lack for the commands of a fix, such as "patch pods/resize".
func MissingPermissions(a facts.Access, steps change.Steps) []string {
	var out []string
	for _, step := range steps {
		if len(step.Pipeline) == 0 {
			continue // made in Git or on the node
		}
		for _, e := range step.Edits {
			verb := "patch"
			if e.Type == change.TypeCreate || e.Type == change.TypeDelete {
				verb = string(e.Type)
			}
			permission := verb + " " + e.Resource()
			if e.Subresource != "" {
				permission += "/" + e.Subresource
			}
			if e.Kind != change.KubeletKind && a.Allowed(verb, e.Object, e.Subresource) == facts.No && !slices.Contains(out, permission) {
				out = append(out, permission)
			}
		}
	}
	return out
}
