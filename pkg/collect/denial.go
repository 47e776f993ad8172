package collect

import (
	"regexp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// authorizerReason matches the API server's own sentence, the user in it, and the reason that an authorizer added.
var authorizerReason = regexp.MustCompile(`User "([^"]*)" cannot .*? (?:at the cluster scope|in the namespace "[^"]*"): (.+)`)

// grantable are words of the authorizers that ask for a permission: RBAC, and the IAM of GKE and Azure.
var grantable = []string{"rbac", "permission", "role", "opinion"}

// denial is the gap of a request that was not authorized. Any other authorizer with a reason of its own stands ahead of RBAC,
// so no role helps.
func denial(message, right string) (reason, detail string) {
	m := authorizerReason.FindStringSubmatch(message)
	if m == nil {
		return snapshot.ReasonForbidden, "needs " + right
	}
	explanation := strings.TrimSpace(m[2])
	if m[1] != "" {
		explanation = strings.ReplaceAll(explanation, m[1], "USER") // bundles keep the gap
	}
	lower := strings.ToLower(explanation)
	if !strings.Contains(lower, "[denied by") && slices.ContainsFunc(grantable, func(word string) bool { return strings.Contains(lower, word) }) {
		return snapshot.ReasonForbidden, "needs " + right
	}
	// To rules, a list that is Refused was not requested, and is no gap.
	reason = snapshot.ReasonForbidden
	if right == proxyRight {
		reason = snapshot.ReasonRefused
	}
	return reason, "the cluster's policy denies " + right + ", whatever the role (" + explanation + ")"
}
