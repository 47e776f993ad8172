package collect

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ReviewedPods is the subject of the error if the pods of a review cannot be listed.
const ReviewedPods = "pods"

// Review asks for the workloads of a namespace, with their usage history and with what their edits are checked against.
type Review struct {
	// Namespace is "" for all.
	Namespace string
	// Names limit the history to the workloads with these names, which may follow a kind and a slash. None means all.
	Names []string
}

func (r *Review) includes(subject workload.Subject) bool {
	hasName := func(name string) bool { return name[strings.LastIndexByte(name, '/')+1:] == subject.Name }
	return (r.Namespace == "" || r.Namespace == subject.Namespace) && (len(r.Names) == 0 || slices.ContainsFunc(r.Names, hasName))
}

// readForReview reads the workloads of a review and starts on their history. If the user may read the whole cluster, it then reads what a
// plan does, which shows whether a rollout has room and which nodes go.
func (c *collector) readForReview(ctx context.Context, want Request) {
	ctx = apiclient.WithIdleTimeout(ctx, removalShare, nil)
	scope := want.Review
	var part sync.WaitGroup
	var podsErr error
	part.Go(func() { podsErr = c.listReviewedPods(ctx, scope.Namespace) })
	for _, kind := range sizedKinds {
		part.Go(func() { c.listReviewedKind(ctx, kind, scope.Namespace) })
	}
	if scope.Namespace == "" {
		part.Go(func() { c.readAllReviewPolicies(ctx) })
	} else {
		c.readNamespaceConstraints(ctx, scope.Namespace)
		c.listVPAs(ctx, scope.Namespace, "", false)
	}
	part.Wait()
	if podsErr != nil {
		c.failed.record(ReviewedPods, podsErr)
		return
	}
	if h := want.History; h != nil {
		now := want.Now
		c.work.Go(func() { c.collectUsage(ctx, h, now, scope.includes) })
		c.work.Go(func() { c.readRequestHistory(ctx, Request{History: h, Now: now}, scope.Namespace) })
	}
	c.readSourcesOfTemplates(ctx, scope, true)
	defer c.readPresentUsage(ctx, scope.Namespace)
	for _, list := range nodesAndPods {
		if _, err := c.client.api.Get(ctx, list.path, url.Values{"limit": {"1"}}); apiclient.HasStatus(err, http.StatusForbidden) {
			return // the review then has no forecast
		}
	}
	for _, list := range nodesAndPods {
		part.Go(func() { c.listWholeOnce(ctx, list.resource, list.path) })
	}
	want.History = nil // the autoscalers' history is not needed
	c.removal(ctx, want)
	part.Wait()
}

// readPresentUsage lists what the pods of a namespace, or of all, use now, unless that is known. It only checks their history, so a
// failure is no gap.
func (c *collector) readPresentUsage(ctx context.Context, namespace string) {
	if c.store.isComplete(kubeletstats.PodMetrics) {
		return
	}
	path := "/pods"
	if namespace != "" {
		path, _ = podMetricsRequest(namespace, nil)
	}
	ctx, cancel := withKubeletTimeout(apiclient.WithoutObserver(ctx))
	defer cancel()
	_ = c.list(ctx, kubeletstats.PodMetrics, metricsAPI+path, nil, own)
}

func (c *collector) listReviewedPods(ctx context.Context, namespace string) error {
	if namespace == "" {
		if err := c.wholeOnce(ctx, "pods", "/api/v1/pods"); err != nil {
			return apiclient.WrapError(err, "", rightToList("pods"))
		}
		return nil
	}
	if err := apiclient.ValidatePathSegments(namespace); err != nil {
		return err
	}
	if err := c.list(ctx, "pods", "/api/v1/namespaces/"+url.PathEscape(namespace)+"/pods", url.Values{}, ofCluster); err != nil {
		return apiclient.WrapError(err, "", "list pods in namespace "+namespace)
	}
	c.recordListedScopes(podscope.OfSelectors(workload.Selection{Namespace: namespace}))
	if len(c.store.inNamespace("pods", namespace)) == 0 {
		return c.client.checkNamespaceExists(ctx, namespace)
	}
	return nil
}

// listReviewedKind stores the workloads of a kind with their templates. A failure leaves a gap.
func (c *collector) listReviewedKind(ctx context.Context, kind workload.Kind, namespace string) {
	if namespace == "" {
		c.settle(kind.Resource, c.list(ctx, kind.Resource, "/apis/"+kind.APIVersion()+"/"+kind.Resource, url.Values{}, ofNode))
		return
	}
	if apiclient.ValidatePathSegments(namespace) != nil {
		return
	}
	if err := c.list(ctx, kind.Resource, resourcePath(kind, namespace), url.Values{}, ofNode); err != nil {
		c.recordGap("cluster/"+kind.Resource+".json", err, "list "+kind.Resource+"."+kind.Group+" in namespace "+namespace)
	}
}

// readAllReviewPolicies lists the policies and VerticalPodAutoscalers of all namespaces.
func (c *collector) readAllReviewPolicies(ctx context.Context) {
	var part sync.WaitGroup
	defer part.Wait()
	for _, resource := range policyResources {
		part.Go(func() { _ = c.whole(ctx, resource, policyAPIPath(resource)+resource, "") }) // a failure leaves a gap
	}
	c.listAllVPAs(ctx)
}

// listAllVPAs lists the VerticalPodAutoscalers of all namespaces. Without VPA installed, RBAC denies most users that list, so a denial is
// no failed read. A pod's annotation also shows its VPA.
func (c *collector) listAllVPAs(ctx context.Context) {
	err := c.list(ctx, vpas, "/apis/autoscaling.k8s.io/v1/"+vpas, nil, own)
	if !apiclient.Refuses(err) {
		c.settle(vpas, err)
	} else if !apiclient.HasStatus(err, http.StatusNotFound) && !c.isDeniedAndNotServed(ctx, "autoscaling.k8s.io", err) {
		c.markUnread(vpas, err, "list "+vpas+".autoscaling.k8s.io of all namespaces")
	}
}

// readSourcesOfTemplates reads, in the background, the ConfigMaps that can set the heap of the workloads, and optionally their managers.
func (c *collector) readSourcesOfTemplates(ctx context.Context, scope *Review, withManagers bool) {
	type withTemplate struct{ Template corev1.PodTemplateSpec }
	for _, kind := range sizedKinds {
		var objects []json.RawMessage
		for _, stored := range c.store.all(kind.Resource) {
			objects = append(objects, stored.object)
		}
		for _, data := range objects {
			var object struct {
				Metadata metav1.ObjectMeta
				Spec     struct {
					withTemplate
					JobTemplate struct{ Spec withTemplate }
				}
			}
			if json.Unmarshal(data, &object) != nil || !scope.includes(workload.Subject{Namespace: object.Metadata.Namespace, Name: object.Metadata.Name}) {
				continue
			}
			if withManagers {
				c.readManagers(ctx, &object.Metadata)
			}
			for _, template := range []corev1.PodTemplateSpec{object.Spec.Template, object.Spec.JobTemplate.Spec.Template} {
				pod := &corev1.Pod{Namespace: object.Metadata.Namespace, Spec: template.Spec}
				c.readConfigMapsOf(ctx, pod, func(string) bool { return true })
			}
		}
	}
}
