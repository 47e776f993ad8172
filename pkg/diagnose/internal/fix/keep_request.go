package fix

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// withRequestsKept evaluates a variant of the fix that raises only the limits, for a quota that has no room for higher requests. It returns
// false if the fix does not raise both a request and a limit, or if the QoS class would change.
func (e evaluation) withRequestsKept(name corev1.ResourceName, quota string) (evaluation, bool) {
	in := e.intent
	parts := splitByContainer(in.want)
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
	// A higher limit alone has no effect on a platform that sizes pods by their requests.
	if !kept || in.want.OfPod() || in.needsNewPod || SizedByRequests(in.pod) || e.predictedPod == nil {
		return e, false
	}
	in.want = joinContainers(parts)
	in.summary = check.Sentences(in.summary, fmt.Sprintf("The request stays, because %s has no room for more.", quota))
	limitOnly := raiseRequestForRatio(in.evaluate())
	return limitOnly, limitOnly.predictedPod != nil && limitOnly.predictedPod.Status.QOSClass == e.predictedPod.Status.QOSClass
}

// setsSameLimits reports whether both intents set the limit of the named resource to the same value.
func (in intent) setsSameLimits(other intent, name corev1.ResourceName) bool {
	kind, _, wanted := in.resourceChange(name)
	_, _, otherWanted := other.resourceChange(name)
	return kind == "limit" && wanted == otherWanted
}
