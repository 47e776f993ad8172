package collect

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// maxNewNodes limits the newest Karpenter nodes whose pods a scan lists.
const maxNewNodes = 5

// startKarpenterReads starts reading the NodePools for an unschedulable pod, and then their NodeClaims and events. Karpenter writes no event
// for a pod while no pool is Ready. The pods' events must have been read.
func (c *collector) startKarpenterReads(ctx context.Context) {
	if c.readsRemoval || c.objectsOnly {
		return
	}
	ctx = c.readingFor(ctx, unread.ForScheduling)
	isReported := awaitsKarpenter(c.store)
	if isReported {
		c.work.Go(func() { c.readNodeClaimsForPods(ctx, isReported) })
	} else if !c.pending.unschedulable && !c.scansUnschedulablePod() {
		return
	}
	c.work.Go(func() {
		if c.firstTime(NodePools) {
			c.listIfAllowed(ctx, NodePools, nodePoolsPath)
		}
		if len(maps.Collect(c.store.all(NodePools))) == 0 {
			return
		}
		if !isReported {
			c.work.Go(func() { c.readNodeClaimsForPods(ctx, isReported) })
		}
		c.readLaunchEvents(ctx)
	})
}

// scansUnschedulablePod reports whether a scan keeps such a pod as an example. It may be one whose Nominated event Karpenter has dropped.
func (c *collector) scansUnschedulablePod() bool {
	return c.counting != nil && slices.ContainsFunc(c.counting.census.Kept(), func(pod *corev1.Pod) bool { return isUnschedulable(&pod.Status) })
}

func (c *collector) readNodeClaimsForPods(ctx context.Context, isReported bool) {
	c.listIfAllowed(ctx, NodeClaims, karpenterGroup+"/v1/nodeclaims")
	claims := storedNodeClaims(c.store)
	if c.counting != nil && slices.ContainsFunc(claims, isStarting) { // all pods without a node compete for its room
		c.work.Go(func() {
			_ = c.list(ctx, "pods", "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName="}}, ofCluster)
		})
	}
	if slices.ContainsFunc(claims, keepsStartupTaint) { // one of the DaemonSets should remove it
		c.listIfAllowed(ctx, "daemonsets", "/apis/apps/v1/daemonsets")
	}
	if c.counting != nil && isReported { // other questions list all pods
		c.readPodsOfNewNodes(ctx)
	}
}

func isStarting(claim karpenter.NodeClaim) bool { return !claim.IsTrue(karpenter.ConditionInitialized) }

func keepsStartupTaint(claim karpenter.NodeClaim) bool {
	return len(claim.Spec.StartupTaints) > 0 && claim.IsTrue(karpenter.ConditionRegistered) && isStarting(claim)
}

// readLaunchEvents reads the events that say why a NodePool has no instance type, or why its NodeClaims were deleted. A failure is no gap
// of the file of events, which would cast doubt on the pods' own events.
func (c *collector) readLaunchEvents(ctx context.Context) {
	events, _ := c.events.matching(ctx, metav1.NamespaceDefault, func(event *corev1.Event) bool {
		return event.InvolvedObject.Kind != "Pod" && (event.Reason == "NoCompatibleInstanceTypes" || event.Reason == "InsufficientCapacityError")
	})
	c.storeFoundEvents(metav1.NamespaceDefault, events, own, nil)
}

func awaitsKarpenter(store *objectStore) bool {
	var reported []types.NamespacedName
	for _, stored := range store.all("events") {
		var event corev1.Event
		if json.Unmarshal(stored.object, &event) == nil && event.InvolvedObject.Kind == "Pod" && trace.IsFromKarpenter(&event) {
			reported = append(reported, types.NamespacedName{Namespace: event.InvolvedObject.Namespace, Name: event.InvolvedObject.Name})
		}
	}
	return slices.ContainsFunc(reported, func(name types.NamespacedName) bool {
		var pod corev1.Pod
		return json.Unmarshal(store.fullObject("pods", name), &pod) == nil && pod.Spec.NodeName == ""
	})
}

// listIfAllowed lists a resource of Karpenter cluster-wide. A denial makes no report incomplete.
func (c *collector) listIfAllowed(ctx context.Context, resource, path string) {
	switch err := c.list(ctx, resource, path, nil, ofCluster); {
	case c.isDeniedAndNotServed(ctx, karpenterGroupName, err):
		c.settle(resource, &apiclient.StatusError{Code: http.StatusNotFound})
	case apiclient.HasStatus(err, http.StatusForbidden):
		c.markUnread(resource, err, rightToList(resource))
	default:
		c.settle(resource, err)
	}
}

// readPodsOfNewNodes reads, in the background, the pods of Karpenter's newest nodes. They show how much of a new node DaemonSets take.
func (c *collector) readPodsOfNewNodes(ctx context.Context) {
	claims := slices.DeleteFunc(storedNodeClaims(c.store), func(claim karpenter.NodeClaim) bool { return claim.Status.NodeName == "" })
	slices.SortStableFunc(claims, func(left, right karpenter.NodeClaim) int {
		return right.CreationTimestamp.Compare(left.CreationTimestamp.Time)
	})
	for _, claim := range claims[:min(len(claims), maxNewNodes)] {
		c.work.Go(func() {
			_ = c.list(ctx, "pods", "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName=" + claim.Status.NodeName}}, ofCluster)
		})
	}
}
