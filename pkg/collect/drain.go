package collect

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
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
	part.Go(func() { c.readPriorityClasses(ctx) })
	if err := c.readReplicaSetsInUse(ctx); err != nil {
		c.recordGap("cluster/replicasets.json", err, rightToList("replicasets"))
	}
}

// readReplicaSetsInUse keeps the ReplicaSets that have or want pods, with their templates. The old ones are many, and the API server has
// no field selector that leaves them out.
func (c *collector) readReplicaSetsInUse(ctx context.Context) error {
	const resource = "replicasets"
	items := map[string]item{}
	err := c.client.api.Each(ctx, "/apis/apps/v1/replicasets", url.Values{}, apiclient.Protobuf, func(listed apiclient.ListItem) error {
		var set appsv1.ReplicaSet
		if err := listed.Decode(&set); err != nil {
			return err
		}
		if set.Status.Replicas == 0 && ptr.Deref(set.Spec.Replicas, 1) == 0 {
			return nil
		}
		set.ManagedFields = nil
		data, err := json.Marshal(set)
		if err != nil {
			return err
		}
		object, key, err := redact(data, resource, ofNode)
		items[key] = item{object, ofNode}
		return err
	})
	if err == nil {
		c.store.putAll(resource, items)
	}
	return err
}

// readWhereDrainedPodsGo reads what a drain needs in a cluster without an autoscaler, for the advice about a node.
func (c *collector) readWhereDrainedPodsGo(ctx context.Context) {
	ctx = c.readingFor(ctx, unread.ForFix)
	var part sync.WaitGroup
	defer part.Wait()
	for _, list := range slices.Concat(cluster, forDrain, []listPath{statefulSetList}) {
		if list.resource == pdbs { // the caller reads them, and records a failure
			continue
		}
		as := ofCluster
		if list.resource == "deployments" { // untrimmed: a replacement pod comes from the template
			as = ofNode
		}
		part.Go(func() {
			if c.list(ctx, list.resource, list.path, url.Values{}, as) == nil {
				c.store.setComplete(list.resource, true)
			}
		})
	}
}

// readVirtualMachines lists KubeVirt's VMs, if a pod runs one. The outcome of such a pod says what it lacks.
func (c *collector) readVirtualMachines(ctx context.Context) {
	if !c.store.anyContains("pods", `"VirtualMachineInstance"`) {
		return
	}
	if c.list(c.readingFor(ctx, unread.ForCheck), platform.VirtualMachines, "/apis/kubevirt.io/v1/virtualmachineinstances", url.Values{}, ofCluster) == nil {
		c.store.setComplete(platform.VirtualMachines, true)
	}
}
