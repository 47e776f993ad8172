package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// LacksPod reports whether the API server returns 404 for a pod. Any other failure yields false.
func LacksPod(ctx context.Context, client *Client, namespace, name string) bool {
	if apiclient.ValidatePathSegments(namespace, name) != nil {
		return false
	}
	_, err := client.api.Get(ctx, apiclient.PodPath(namespace, name), nil)
	return apiclient.HasStatus(err, http.StatusNotFound)
}

// ExistingWorkloads returns the candidates that exist and that the user can read. A candidate without a namespace is searched for in
// all namespaces.
func ExistingWorkloads(ctx context.Context, client *Client, candidates []workload.Ref) (existing []workload.Ref) {
	exists := make([]bool, len(candidates))
	var all sync.WaitGroup
	for i, ref := range candidates {
		all.Go(func() { exists[i] = client.hasWorkload(ctx, ref) })
	}
	all.Wait()
	for i, ref := range candidates {
		if exists[i] {
			existing = append(existing, ref)
		}
	}
	return existing
}

// hasWorkload reports whether the workload exists and the user can read it. A custom kind counts as existing if it controls a pod.
func (c *Client) hasWorkload(ctx context.Context, ref workload.Ref) bool {
	switch {
	case ref.Kind.IsCustom():
		found, _ := ControlsPods(ctx, c, ref)
		return found
	case ref.Namespace == "":
		namespaces, _ := NamespacesOf(ctx, c, ref)
		return len(namespaces) > 0
	}
	return apiclient.ValidatePathSegments(ref.Namespace) == nil && c.objectExists(ctx, resourcePath(ref.Kind, ref.Namespace), ref.Name)
}

// ServiceSelector returns the labels by which a Service selects its pods.
func ServiceSelector(ctx context.Context, client *Client, namespace, name string) (map[string]string, error) {
	if err := apiclient.ValidatePathSegments(namespace, name); err != nil {
		return nil, err
	}
	data, err := client.api.Get(ctx, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/services/"+url.PathEscape(name), nil)
	if err != nil {
		return nil, apiclient.WrapError(err, fmt.Sprintf("services %q not found in namespace %q", name, namespace), fmt.Sprintf("get services in namespace %q", namespace))
	}
	var service struct {
		Spec struct {
			Selector map[string]string `json:"selector"`
		} `json:"spec"`
	}
	if json.Unmarshal(data, &service) != nil {
		return nil, fmt.Errorf("service %s/%s: the response is not a Service", namespace, name)
	}
	return service.Spec.Selector, nil
}
