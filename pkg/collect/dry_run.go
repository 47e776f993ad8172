package collect

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
)

// Plan is what a run would make.
type Plan struct {
	// Notes are lines to be commented out: the rights that the pods take, and what is
	// special about a node. The API server may have had a say in them.
	Notes []string
	// Pods are the objects of the node pods, of which the same is true.
	Pods []map[string]any
}

// DryRun is what a run would make: the node pods, with the rights that they take, or
// which pods it would read in. With server the API server is asked what it would make
// of them, and which of the rights it grants; nothing is made either way. Without it,
// nothing is asked but on which nodes the pods are, and what these have room for.
func DryRun(ctx context.Context, client *Client, want Request, server bool) (Plan, error) {
	if want.Access == AccessExec {
		return Plan{Notes: []string{"--access=exec creates no pod.", "A read-only shell script would run in the selected containers."}}, nil
	}
	if want.Access != AccessNode {
		return Plan{Notes: []string{fmt.Sprintf("--access=%s creates no pod.", want.Access)}}, nil
	}
	there := map[string]bool{}
	for _, name := range want.Nodes {
		there[name] = true
	}
	c := newCollector(ctx, client, want)
	if want.Census != nil { // resolve waits for its pods
		c.counting.setKeepAll(false)
		c.countPods(ctx)
	}
	if _, err := c.resolve(ctx, want, there); err != nil {
		return Plan{}, err
	}
	for _, pod := range want.Pods {
		node, err := c.readNamedPod(ctx, pod)
		if err != nil {
			return Plan{}, err
		}
		if node != "" {
			there[node] = true
		}
	}
	if server { // which admits a pod for a node that is not there, too
		c.nodeObjects(ctx, there, want.Nodes)
	}
	want.Whole = true
	if err := c.missingSubjects(ctx, want); err != nil {
		return Plan{}, err
	}
	if len(there) == 0 {
		return Plan{Notes: []string{"No pod would be created: nothing selected is on a node."}}, nil
	}
	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(there)), c.counting.withholdsDebugPod)
	for _, node := range nodes {
		if err := apiclient.ValidatePathSegments(node); err != nil {
			return Plan{}, err
		}
	}
	plan, err := debugpods.DryRun(ctx, client.api, want.NodePods.config(), nodes, server)
	if len(want.Pods) > 0 || want.Select != nil {
		plan.Notes = append(plan.Notes, "If a node cannot be read this way, a read-only shell script would run in the selected containers instead.")
	}
	return Plan(plan), err
}
