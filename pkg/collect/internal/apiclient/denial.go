package apiclient

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// authorizerReason matches the API server's own sentence, the user in it, and the reason that an authorizer added.
var authorizerReason = lazyregexp.New(`User "([^"]*)" cannot .*? (?:at the cluster scope|in the namespace "[^"]*"): (.+)`)

// grantable are words that mark a denial as a missing permission, in messages of RBAC and of GKE's and Azure's IAM.
var grantable = []string{"rbac", "permission", "role", "opinion"}

// describeForbidden returns the reason and detail to record for a Forbidden response. Normally the detail names the missing permission.
// If an authorizer other than RBAC or IAM denied the request, it says that no role would help, because that authorizer runs first.
func describeForbidden(message, permission string) (reason, detail string) {
	m := authorizerReason().FindStringSubmatch(message)
	if m == nil {
		return snapshot.ReasonForbidden, "needs " + permission
	}
	explanation := strings.TrimSpace(m[2])
	if user := m[1]; user != "" {
		explanation = strings.ReplaceAll(explanation, user, "USER") // the text is stored in bundles
	}
	if isGrantableDenial(explanation) {
		return snapshot.ReasonForbidden, "needs " + permission
	}
	// Rules treat a list with ReasonRefused as not requested rather than missing, so it is used only for the kubelet proxy.
	reason = snapshot.ReasonForbidden
	if permission == ProxyRight {
		reason = snapshot.ReasonRefused
	}
	return reason, "the cluster's policy denies " + permission + ", whatever the role (" + explanation + ")"
}

// isGrantableDenial reports whether an authorizer's explanation of a denial points to a missing permission, which a role can grant,
// rather than to an explicit denial by a policy.
func isGrantableDenial(explanation string) bool {
	lower := strings.ToLower(explanation)
	return !strings.Contains(lower, "[denied by") && slices.ContainsFunc(grantable, func(word string) bool { return strings.Contains(lower, word) })
}
