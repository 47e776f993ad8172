package collect

import (
	"context"
	"net/url"
	"slices"
	"sync"
)

// listPath is a list of the whole cluster.
type listPath = struct{ resource, path string }

var statefulSetList = listPath{"statefulsets", "/apis/apps/v1/statefulsets"}

// forDrain are the lists that say whether a pod is recreated, beside those of a plan.
var forDrain = []listPath{
	{"jobs", "/apis/batch/v1/jobs"},
	{"resourcequotas", "/api/v1/resourcequotas"},
}

// readDrainInputs adds to the lists of a plan what a simulated drain needs.
func (c *collector) readDrainInputs(ctx context.Context) {
	var part sync.WaitGroup
	defer part.Wait()
	for _, list := range forDrain {
		part.Go(func() { c.listWholeOnce(ctx, list.resource, list.path) })
	}
	// Only a ReplicaSet with pods needs its template. The old ones are many.
	if err := c.list(ctx, "replicasets", "/apis/apps/v1/replicasets", url.Values{"fieldSelector": {"status.replicas!=0"}}, ofNode); err != nil {
		c.recordGap("cluster/replicasets.json", err, rightToList("replicasets"))
	}
}

// readWhereDrainedPodsGo reads what a drain needs in a cluster without an autoscaler, for the advice about a node. That advice says what it
// lacks, so a failed read is not recorded.
func (c *collector) readWhereDrainedPodsGo(ctx context.Context) {
	const placementLists = 4 // nodes, pods, volumes and claims
	var part sync.WaitGroup
	defer part.Wait()
	for _, list := range slices.Concat(cluster[:placementLists], forDrain, []listPath{statefulSetList}) {
		part.Go(func() {
			if c.list(ctx, list.resource, list.path, url.Values{}, ofCluster) == nil {
				c.store.setComplete(list.resource, true)
			}
		})
	}
}
