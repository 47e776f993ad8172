package fix

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// withRequestsKept checks a fix again that raises only its limits, for a quota that has no room for its requests. It returns false if the
// fix raises no request with a limit, or if the QoS class would change.
func (v verdict) withRequestsKept(name corev1.ResourceName, quota string) (verdict, bool) {
	in := v.intent
	parts := eachContainer(in.want)
	kept := false
	for i, want := range parts {
		_, hasRequest := want.Own.Requests[name]
		_, hasLimit := want.Own.Limits[name]
		if hasRequest && hasLimit {
			parts[i].Own.Requests = maps.Clone(want.Own.Requests)
			delete(parts[i].Own.Requests, name)
			kept = true
		}
	}
	if !kept || in.want.OfPod() || in.newPod || sizedByRequests(in.pod) || v.result == nil {
		return v, false
	}
	in.want = joinContainers(parts)
	in.summary = check.Sentences(in.summary, fmt.Sprintf("The request stays, because %s has no room for more.", quota))
	limitOnly := raiseRequestForRatio(in.evaluate())
	return limitOnly, limitOnly.result != nil && limitOnly.result.Status.QOSClass == v.result.Status.QOSClass
}

// setsSameLimits reports whether two intents differ at most in their requests.
func (in intent) setsSameLimits(other intent, name corev1.ResourceName) bool {
	kind, _, wanted := in.resourceChange(name)
	_, _, otherWanted := other.resourceChange(name)
	return kind == "limit" && wanted == otherWanted
}
