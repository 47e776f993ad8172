package collect

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// rulesReviews is the list of what the user may do, with one item per namespace.
const rulesReviews = "selfsubjectrulesreviews.authorization.k8s.io"

const (
	hpas = "horizontalpodautoscalers"
	pdbs = "poddisruptionbudgets"
)

// policyResources are the resources that limit a pod's requests and limits, or react to a change of them.
var policyResources = []string{"limitranges", "resourcequotas", hpas}

// policyAPIPath returns the API path prefix for LimitRanges, ResourceQuotas, HPAs or PodDisruptionBudgets.
func policyAPIPath(resource string) string {
	switch resource {
	case hpas:
		return "/apis/autoscaling/v2/"
	case pdbs:
		return "/apis/policy/v1/"
	}
	return "/api/v1/"
}

// readNamespaceConstraints reads, in the background, the RBAC permissions and policies that a fix in the namespace is checked against.
func (c *collector) readNamespaceConstraints(ctx context.Context, name string) {
	if c.objectsOnly {
		return
	}
	c.readPermissions(ctx, name)
	for _, resource := range policyResources {
		c.readNamespacePolicy(ctx, resource, name)
	}
}

// readNamespacePolicy lists a namespace's LimitRanges, ResourceQuotas or HPAs in the background, unless they were already listed.
func (c *collector) readNamespacePolicy(ctx context.Context, resource, namespace string) {
	path := policyAPIPath(resource) + "namespaces/" + url.PathEscape(namespace) + "/" + resource
	// Only a successful cluster-wide list counts: RBAC may deny that list but allow this one.
	_, listedClusterWide := c.asked.Load(policyAPIPath(resource) + resource)
	if listedClusterWide || apiclient.ValidatePathSegments(namespace) != nil || !c.firstTime(path) {
		return
	}
	c.work.Go(func() {
		if err := c.list(ctx, resource, path, nil, own); err != nil {
			c.recordGap("cluster/"+resource+".json", err, "list "+resource+" in namespace "+namespace)
		} else if len(c.store.inNamespace(resource, namespace)) == 0 {
			// Record the empty result. Otherwise the namespace would look like one that was not listed.
			c.builder.Gap(snapshot.Gap{Path: "cluster/" + resource + "/" + namespace, Reason: snapshot.ReasonNotFound, Detail: "the namespace has none"})
		}
	})
}

// readAllPolicies lists LimitRanges, ResourceQuotas and HPAs cluster-wide. If that fails, readNamespacePolicy lists them in each relevant
// namespace.
func (c *collector) readAllPolicies(ctx context.Context) {
	var reading sync.WaitGroup
	for _, resource := range policyResources {
		reading.Go(func() {
			if c.list(apiclient.WithoutObserver(ctx), resource, policyAPIPath(resource)+resource, nil, own) == nil {
				c.settle(resource, nil)
				c.asked.Store(policyAPIPath(resource)+resource, true)
			}
		})
	}
	reading.Wait()
}

// readPermissions stores, in the background, the user's RBAC rules in a namespace, using a SelfSubjectRulesReview, which the API server
// does not persist. A failure is ignored: it only means that no fix is marked as forbidden.
func (c *collector) readPermissions(ctx context.Context, namespace string) {
	if apiclient.ValidatePathSegments(namespace) != nil || !c.firstTime(rulesReviews+"/"+namespace) {
		return
	}
	c.work.Go(func() {
		spec := authorizationv1.SelfSubjectRulesReviewSpec{Namespace: namespace}
		review := map[string]any{"apiVersion": kinds[rulesReviews].APIVersion, "kind": kinds[rulesReviews].Kind, "spec": spec}
		data, err := c.client.api.Send(ctx, http.MethodPost, "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews", nil, review)
		var answer authorizationv1.SelfSubjectRulesReview
		if err != nil || json.Unmarshal(data, &answer) != nil || answer.TypeMeta != kinds[rulesReviews] {
			return
		}
		review["metadata"] = map[string]any{"name": namespace}
		review["status"] = map[string]any{"resourceRules": sortedRules(answer.Status.ResourceRules), "incomplete": answer.Status.Incomplete}
		data, err = json.Marshal(review)
		if err == nil {
			_ = c.store.redactAndPut(rulesReviews, data)
		}
	})
}

// sortedRules deduplicates and sorts the rules, because the API server returns them in cache order.
func sortedRules(rules []authorizationv1.ResourceRule) []authorizationv1.ResourceRule {
	byText := make(map[string]authorizationv1.ResourceRule, len(rules))
	for _, rule := range rules {
		byText[rule.String()] = rule
	}
	sorted := make([]authorizationv1.ResourceRule, 0, len(byText))
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		sorted = append(sorted, byText[text])
	}
	return sorted
}
