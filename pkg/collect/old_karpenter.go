package collect

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// karpenterGroup is the discovery path, read if v1 is not served: Karpenter before 1.0 has v1beta1, and before 0.32 it has
// Provisioners instead of NodePools.
const karpenterGroup = "/apis/" + karpenterGroupName

const (
	karpenterGroupName  = "karpenter.sh"
	provisioners        = "provisioners.karpenter.sh"
	provisionersAPIPath = karpenterGroup + "/v1alpha5"
)

// readNodePools reads Karpenter's NodePools in the version that the API server serves, and returns that version's API path. Before
// Karpenter 0.32 it reads Provisioners.
func (c *collector) readNodePools(ctx context.Context) (apiPath string, err error) {
	apiPath = karpenterGroup + "/v1"
	err = c.list(ctx, NodePools, nodePoolsPath, nil, ofCluster)
	if c.isDeniedAndNotServed(ctx, karpenterGroupName, err) {
		err = &apiclient.StatusError{Code: http.StatusNotFound}
	} else if apiclient.HasStatus(err, http.StatusNotFound) {
		apiPath, err = c.readOlderNodePools(ctx, err)
	}
	c.settle(NodePools, err)
	return apiPath, err
}

// readOlderNodePools reads v1beta1 NodePools or v1alpha5 Provisioners, whichever the API server serves, and returns that version's API
// path. notFoundErr is the error of the v1 list. It is returned if there are no NodePools in any version.
func (c *collector) readOlderNodePools(ctx context.Context, notFoundErr error) (apiPath string, err error) {
	switch served, discoveryErr := karpenterVersions(ctx, c.client); {
	case discoveryErr != nil && !apiclient.Refuses(discoveryErr):
		return karpenterGroup + "/v1", discoveryErr
	case strings.Contains(served, "/v1beta1 "):
		apiPath = karpenterGroup + "/v1beta1"
		return apiPath, c.list(ctx, NodePools, apiPath+"/nodepools", nil, ofCluster)
	case strings.Contains(served, "/v1alpha5 "):
		apiPath = provisionersAPIPath
		_ = c.whole(ctx, provisioners, apiPath+"/provisioners", "")
		return apiPath, notFoundErr
	}
	return karpenterGroup + "/v1", notFoundErr
}

// karpenterVersions returns the served group versions of karpenter.sh, each followed by a space.
func karpenterVersions(ctx context.Context, client *Client) (string, error) {
	data, err := client.api.Get(ctx, karpenterGroup, nil)
	var group struct {
		Versions []struct {
			GroupVersion string `json:"groupVersion"`
		} `json:"versions"`
	}
	if err != nil || json.Unmarshal(data, &group) != nil {
		return "", err
	}
	var out strings.Builder
	for _, v := range group.Versions {
		out.WriteString(v.GroupVersion + " ")
	}
	return out.String(), nil
}
