package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// NodeClaims is the resource of Karpenter's NodeClaims.
const NodeClaims = "nodeclaims.karpenter.sh"

// NodeOfClaim fetches a NodeClaim and returns its status.nodeName, which is "" until its node has registered.
func NodeOfClaim(ctx context.Context, client *Client, name string) (string, error) {
	if err := apiclient.ValidatePathSegments(name); err != nil {
		return "", err
	}
	data, err := client.api.Get(ctx, "/apis/karpenter.sh/v1/nodeclaims/"+url.PathEscape(name), nil)
	if apiclient.HasStatus(err, http.StatusNotFound) {
		return "", nodeGoneError(fmt.Sprintf("%s %q not found", NodeClaims, name))
	}
	if err != nil {
		return "", apiclient.WrapError(err, "", "get "+NodeClaims)
	}
	var claim struct {
		Status struct {
			NodeName string `json:"nodeName"`
		} `json:"status"`
	}
	if err := json.Unmarshal(data, &claim); err != nil {
		return "", fmt.Errorf("%s %q: %w", NodeClaims, name, err)
	}
	return claim.Status.NodeName, nil
}
