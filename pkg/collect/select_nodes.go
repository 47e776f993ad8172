package collect

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// resolve adds the nodes of a request's selectors to nodes, and gives the pods
// that its selection chose, see choose.
func (c *collector) resolve(ctx context.Context, want Request, nodes map[string]bool) ([]selectedPod, error) {
	if want.NodeLabels != nil {
		names, err := nodesWith(ctx, c.client, want.NodeLabels)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			nodes[name] = true
		}
	}
	if want.Census != nil {
		return nil, c.storeCensus(ctx, nodes)
	}
	if want.Select == nil {
		return nil, nil
	}
	chosen, err := c.choose(ctx, *want.Select)
	for _, pod := range chosen {
		if pod.node != "" {
			nodes[pod.node] = true
		}
	}
	return chosen, err
}

// maxNodes bounds the nodes of one run: as many as a cluster is made for.
const maxNodes = 5000

// nodesWith are the names of the nodes that a selector matches. It is an error if
// there are none.
func nodesWith(ctx context.Context, client *Client, selector labels.Selector) ([]string, error) {
	var names []string
	query := url.Values{"labelSelector": {selector.String()}, "resourceVersion": {"0"}}
	err := client.api.Each(apiclient.WithoutIdleTimeout(ctx), "/api/v1/nodes", query, apiclient.MetadataOnly, func(l apiclient.ListItem) error {
		var node metav1.PartialObjectMetadata
		if err := l.Decode(&node); err != nil {
			return errors.New("a list item is not a node")
		}
		if names = append(names, node.Name); len(names) > maxNodes {
			return fmt.Errorf("more than %d nodes have labels that match %q: select fewer", maxNodes, selector)
		}
		return apiclient.ValidatePathSegments(node.Name)
	})
	if err != nil || len(names) > 0 {
		return names, apiclient.WrapError(err, "", "list nodes")
	}
	var there []labels.Set
	client.metadata(ctx, "/api/v1/nodes", func(o *metav1.ObjectMeta) { there = append(there, o.Labels) })
	text := fmt.Sprintf("no node has labels that match %q", selector)
	if values := workload.OtherValues(selector, there); values != "" {
		text += "; " + values
	}
	return nil, errors.New(text)
}
