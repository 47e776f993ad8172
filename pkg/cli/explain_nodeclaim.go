package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

const claimPrefix = "nodeclaim/"

// missingClaimError says that a bundle lacks a NodeClaim.
type missingClaimError struct{ error }

func isNodeClaimType(resource string) bool {
	return slices.Contains([]string{"nodeclaim", "nodeclaims"}, strings.TrimSuffix(strings.ToLower(resource), ".karpenter.sh"))
}

// nodeOfClaim returns the name of a NodeClaim's node, from the --from input or the cluster. It fails if the claim has no node yet.
func (o *sourceOptions) nodeOfClaim(ctx context.Context, name string) (string, error) {
	lookUp := o.nodeOfClaimInBundle
	if o.from == "" {
		lookUp = func(name string) (string, error) { return o.cluster.nodeOfClaim(ctx, name) }
	}
	node, err := lookUp(name)
	if err == nil && node == "" {
		err = fmt.Errorf("NodeClaim %q has no node yet (status.nodeName is empty); to see its conditions, run: %s", name, o.cluster.formatCommand(change.InspectNamed("", "describe", []string{"nodeclaim", name})))
	}
	return node, err
}

// nodeOfClaim fetches a NodeClaim from the cluster and returns the name of its node, or "" if it has none yet.
func (o *clusterOptions) nodeOfClaim(ctx context.Context, name string) (string, error) {
	client, err := o.client()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	return collect.NodeOfClaim(ctx, client, name)
}

// nodeOfClaimInBundle returns the status.nodeName of a NodeClaim in the input of --from.
func (o *sourceOptions) nodeOfClaimInBundle(name string) (string, error) {
	s, err := o.open()
	if err != nil {
		return "", err
	}
	data, err := s.CustomList(collect.NodeClaims)
	if err != nil {
		return "", missingClaimError{fmt.Errorf("the bundle has no NodeClaims: %w", err)}
	}
	claims, err := karpenter.DecodeNodeClaims(data)
	for i := range claims {
		if claims[i].Name == name {
			return claims[i].Status.NodeName, nil
		}
	}
	if err != nil {
		return "", err
	}
	return "", missingClaimError{fmt.Errorf("%s %q not found in the bundle", collect.NodeClaims, name)}
}
