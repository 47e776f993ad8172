package collect

import (
	"context"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// seenNames returns the names and owners of the counted pods, and those of the sought ones that exist.
func (c *collector) seenNames(ctx context.Context, state *censusState) workload.Names {
	for _, sought := range state.want.Sought {
		if hasPod := !slices.Contains(state.unseen, sought); hasPod || c.existsWithoutPod(ctx, sought, state.want.Pods.Namespace) {
			state.names.Add("", sought)
		}
	}
	return state.names.Sorted()
}

// existsWithoutPod reports whether another object has a name. A workload may be scaled to zero.
func (c *collector) existsWithoutPod(ctx context.Context, sought workload.Sought, namespace string) bool {
	budgets := workload.Kind{Kind: "PodDisruptionBudget", Group: "policy", Resource: "poddisruptionbudgets"}
	var exists atomic.Bool
	var requests sync.WaitGroup
	for _, kind := range slices.Concat(workload.Kinds(), []workload.Kind{workload.CronJob, budgets}) {
		if sought.MayBe(kind.Kind) {
			requests.Go(func() { exists.CompareAndSwap(false, c.client.hasObject(ctx, kind, namespace, sought.Name)) })
		}
	}
	requests.Wait()
	return exists.Load()
}

// hasObject reports whether an object is known to exist in a namespace, or in any if that is "". A failed request leaves no gap, because
// the scan then says that it did not find the name.
func (c *Client) hasObject(ctx context.Context, kind workload.Kind, namespace, name string) bool {
	if apiclient.ValidatePathSegments(name) != nil {
		return false
	}
	ctx = apiclient.WithoutObserver(ctx)
	if namespace != "" {
		_, err := c.api.Get(ctx, resourcePath(kind, namespace)+"/"+url.PathEscape(name), nil)
		return err == nil
	}
	exists := false
	query := url.Values{"fieldSelector": {"metadata.name=" + name}}
	_ = c.api.Each(ctx, apiPath(kind.APIVersion())+"/"+kind.Resource, query, apiclient.MetadataOnly, func(item apiclient.ListItem) error {
		var object metav1.PartialObjectMetadata
		exists = exists || (item.Decode(&object) == nil && object.Name == name)
		return nil
	})
	return exists
}
