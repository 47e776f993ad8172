package collect

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// maxNewNodes limits the newest Karpenter nodes whose pods a scan lists.
const maxNewNodes = 5

// startKarpenterReads starts reading the NodePools and NodeClaims, if Karpenter has reported on a pod that still has no node. The pods'
// events must have been read.
func (c *collector) startKarpenterReads(ctx context.Context) {
	if c.readsRemoval || c.objectsOnly || !awaitsKarpenter(c.store) {
		return
	}
	if c.firstTime(NodePools) {
		c.work.Go(func() { c.listIfAllowed(ctx, NodePools, nodePoolsPath) })
	}
	c.work.Go(func() {
		c.listIfAllowed(ctx, NodeClaims, karpenterGroup+"/v1/nodeclaims")
		if c.counting != nil { // other questions list all pods
			c.readPodsOfNewNodes(ctx)
		}
	})
}

func awaitsKarpenter(store *objectStore) bool {
	var reported []types.NamespacedName
	for _, stored := range store.all("events") {
		var event corev1.Event
		if json.Unmarshal(stored.object, &event) == nil && event.InvolvedObject.Kind == "Pod" && eventSource(&event) == karpenterSource {
			reported = append(reported, types.NamespacedName{Namespace: event.InvolvedObject.Namespace, Name: event.InvolvedObject.Name})
		}
	}
	return slices.ContainsFunc(reported, func(name types.NamespacedName) bool {
		var pod corev1.Pod
		return json.Unmarshal(store.fullObject("pods", name), &pod) == nil && pod.Spec.NodeName == ""
	})
}

// listIfAllowed lists a resource cluster-wide. A refusal leaves a gap that makes no report incomplete.
func (c *collector) listIfAllowed(ctx context.Context, resource, path string) {
	err := c.list(ctx, resource, path, nil, ofCluster)
	if !apiclient.Refuses(err) {
		c.settle(resource, err)
		return
	}
	_, detail := apiclient.ReasonOf(err, rightToList(resource))
	c.builder.Gap(snapshot.Gap{Path: "cluster/" + resource + ".json", Reason: snapshot.ReasonRefused, Detail: detail})
}

// readPodsOfNewNodes reads, in the background, the pods of Karpenter's newest nodes. They show how much of a new node DaemonSets take.
func (c *collector) readPodsOfNewNodes(ctx context.Context) {
	claims := slices.DeleteFunc(storedNodeClaims(c.store), func(claim karpenter.NodeClaim) bool { return claim.Status.NodeName == "" })
	slices.SortStableFunc(claims, func(left, right karpenter.NodeClaim) int {
		return right.CreationTimestamp.Compare(left.CreationTimestamp.Time)
	})
	for _, claim := range claims[:min(len(claims), maxNewNodes)] {
		c.work.Go(func() {
			err := c.list(ctx, "pods", "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName=" + claim.Status.NodeName}}, ofCluster)
			c.recordGapUnlessDenied("cluster/pods.json", err, rightToList("pods"))
		})
	}
}
