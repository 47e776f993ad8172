package collect

import (
	"context"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Resources of which Names has names, besides [NodePools] and those of workloads.
const (
	Pods       = "pods"
	Nodes      = "nodes"
	Namespaces = "namespaces"
	// Agents are the DaemonSets that --via may name, as it names them.
	Agents = "agents"
)

// Names are those of up to 500 objects of a resource, for the completion of a word:
// what cannot be had is left out. Namespace is that of pods and workloads.
func Names(ctx context.Context, client *Client, resource, namespace string) []string {
	switch resource {
	case Pods:
		if apiclient.ValidatePathSegments(namespace) != nil {
			return nil
		}
		return client.names(ctx, apiclient.PodsPath(namespace))
	case Namespaces, Nodes:
		return client.names(ctx, "/api/v1/"+resource)
	case NodePools:
		return client.names(ctx, nodePoolsPath)
	case Agents:
		return debugpods.ListViaCandidates(ctx, client.api)
	}
	if kind, ok := workload.Selectable(resource); ok && apiclient.ValidatePathSegments(namespace) == nil {
		return client.names(ctx, resourcePath(kind, namespace))
	}
	return nil
}

func (c *Client) names(ctx context.Context, path string) []string {
	var names []string
	c.metadata(ctx, path, func(o *metav1.ObjectMeta) { names = append(names, o.Name) })
	return names
}

// metadata reads the first page of a list, and of it only what every object has.
func (c *Client) metadata(ctx context.Context, path string, each func(*metav1.ObjectMeta)) {
	data, err := c.api.GetAs(apiclient.WithoutObserver(ctx), path, url.Values{"limit": {"500"}}, apiclient.MetadataOnly, nil)
	if err != nil {
		return
	}
	most := 500
	_, _ = apiclient.EachItem(data, func(l apiclient.ListItem) error {
		var object metav1.PartialObjectMetadata
		if most--; most < 0 || len(l.Data) > apiclient.MaxObject || apiclient.Sparse(l.Data) != nil || l.Decode(&object) != nil {
			return apiclient.ErrNoList
		}
		each(&object.ObjectMeta)
		return nil
	})
}
