package collect

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file has the steps of Collect, in their order. A function whose name begins with start only starts reads in the background.

// startClusterReads starts the background reads that depend on no other read: the inputs of the scale-down rules, the pods of a scan, and
// the shared event lists.
func (c *collector) startClusterReads(ctx context.Context, want Request) {
	c.work.Go(func() {
		defer close(c.removed)
		if want.Review != nil {
			c.readForReview(ctx, want)
		} else if want.Removal != NoRemoval {
			c.removal(ctx, want)
		} else {
			c.counting.setKeepAll(false)
		}
	})
	if want.Census != nil {
		c.work.Go(func() { c.countPods(ctx) })
	}
	if want.Census != nil || want.Select != nil {
		c.startEventLists(ctx)
	}
}

// foundSubjects is what a request's selectors lead to.
type foundSubjects struct {
	// nodes has the names of the nodes to read.
	nodes map[string]bool
	// selected are the pods of a selection that are explained in full.
	selected []selectedPod
	// withHistory are those pods, or the pods of a watched workload.
	withHistory []selectedPod
}

// findSubjects resolves the selection, scan or watched workload of a request to the pods and nodes to read.
func (c *collector) findSubjects(ctx context.Context, want Request) (foundSubjects, error) {
	found := foundSubjects{nodes: map[string]bool{}}
	for _, name := range want.Nodes {
		found.nodes[name] = true
	}
	var err error
	found.selected, err = c.resolve(ctx, want, found.nodes)
	c.events.needs.setSelectedPods(nil) // no effect if resolve has already set them
	found.withHistory = found.selected
	if err != nil || want.Watched == nil {
		return found, err
	}
	found.withHistory, err = c.readWatchedObjects(ctx, *want.Watched)
	if err == nil && want.EarlierFailures {
		c.readRestartEvents(ctx, *want.Watched)
		c.readWatchedManagers(ctx, *want.Watched)
	}
	return found, err
}

// startSubjectReads starts reading the events, owners and policies of the selected pods, and the permissions for fixes of nodes.
func (c *collector) startSubjectReads(ctx context.Context, want Request, selected []selectedPod) {
	if len(want.Nodes) > 0 || want.NodeLabels != nil || want.Removal != NoRemoval {
		c.readPermissions(ctx, metav1.NamespaceDefault)
	}
	for _, pod := range selected {
		c.work.Go(func() { c.readPodEvents(ctx, pod.name) })
		c.work.Go(func() { c.readPeerRemovals(ctx, &pod.pod.ObjectMeta, len(want.Select.Workloads) > 0) })
		c.readOwnerChain(ctx, &pod.pod.ObjectMeta)
		c.readRevisionsOfFailedPod(ctx, &pod.pod.ObjectMeta, &pod.pod.Status, c.readsReplicas && len(want.Select.Workloads) == 0) // a selector may omit the older pods
		c.readNamespaceConstraints(ctx, pod.name.Namespace)
		c.pending.record(pod.name.Namespace, &pod.pod.Spec, &pod.pod.Status)
		if pod.node != "" {
			c.nodes.subjects.add(pod.node, pod.name)
		}
	}
}

// readNamedPods reads the pods and templates that a request names, and adds the nodes of the pods to nodes.
func (c *collector) readNamedPods(ctx context.Context, want Request, nodes map[string]bool) {
	byName := func(left, right types.NamespacedName) int { return strings.Compare(left.String(), right.String()) }
	pods := slices.Compact(slices.SortedFunc(slices.Values(want.Pods), byName))
	nodeOfPod := make([]string, len(pods))
	var reads sync.WaitGroup
	for i, pod := range pods {
		reads.Go(func() { nodeOfPod[i] = c.readPodWithEvents(ctx, want, pod) })
	}
	for _, pod := range want.Templates {
		reads.Go(func() {
			if _, err := c.readNamedPod(ctx, pod); err != nil {
				c.failed.record(pod.String(), err)
			}
		})
	}
	reads.Wait()
	for i, node := range nodeOfPod {
		if node != "" {
			nodes[node] = true
			c.nodes.subjects.add(node, pods[i])
		}
	}
}

// readPodWithEvents reads a named pod, starts reading its events, and returns its node. That is "" if the pod has none or was not read.
func (c *collector) readPodWithEvents(ctx context.Context, want Request, pod types.NamespacedName) (node string) {
	c.work.Go(func() { c.readPodEventsOnce(ctx, pod) })
	node, err := c.readNamedPod(ctx, pod)
	if err != nil {
		c.failed.record(pod.String(), err)
		if IsGone(err) && !want.Whole {
			withHistory := want.History != nil && want.History.Since > 0
			c.work.Go(func() { c.readDeletedPod(ctx, pod, withHistory) })
		}
		return ""
	}
	c.work.Go(func() {
		c.readPodEventsOnce(ctx, pod) // waits for the read above
		c.readAttachConflicts(ctx, pod)
	})
	return node
}

// startPendingPodReads starts reading what explains why a pod has no node or waits for a volume.
func (c *collector) startPendingPodReads(ctx context.Context, want Request) {
	clusterIsListed := want.Removal == WholeCluster
	if c.pending.unschedulable && !want.ObjectsOnly && !clusterIsListed {
		for _, list := range nodesAndPods {
			c.work.Go(func() { _ = c.whole(ctx, list.resource, list.path, "") })
		}
	}
	c.readVolumeClaims(ctx, clusterIsListed)
}

// startHistoryReads starts reading, in the background, who removed the requested nodes, and the Prometheus history of the pods.
func (c *collector) startHistoryReads(ctx context.Context, want Request, pods []selectedPod) {
	if want.Removals {
		c.work.Go(func() { c.readDeletedNodes(ctx, want) })
	}
	if want.History == nil {
		return
	}
	if want.Census != nil && want.History.Since > 0 {
		c.work.Go(func() { c.collectIncidents(ctx, want) })
		return
	}
	c.work.Go(func() { c.collectHistory(ctx, want, pods) })
	if want.History.Usage {
		c.work.Go(func() {
			<-c.removed                                           // the cluster's workloads are the targets
			if c.collectUsage(ctx, want.History, want.Now, nil) { // a size also depends on these
				c.readSourcesOfTemplates(ctx, &Review{}, false)
				c.work.Go(func() { c.readAllQuotas(ctx) })
				c.listAllVPAs(ctx)
			}
		})
	}
	if want.History.Growth && want.History.Since > 0 {
		c.work.Go(func() {
			<-c.removed // the pods show which cluster is ours
			c.readRequestHistory(ctx, want, "")
		})
	}
}

// readNodesAndWait reads the nodes, and then the usage, events and DRA objects that depend on their pods. It returns when all reads of the
// collection have finished.
func (c *collector) readNodesAndWait(ctx context.Context, want Request, nodes map[string]nodeObject) {
	if c.nodes.pods != nil {
		defer c.nodes.pods.AwaitDeletions()
	}
	cancelEarlyUsage := c.requestUsageEarly(ctx, nodes)
	defer cancelEarlyUsage()
	c.readNodes(ctx, nodes, want.Progress)

	var usageRead sync.WaitGroup
	defer usageRead.Wait()
	usageRead.Go(func() { c.usage.readFallback(ctx, &c.nodes.subjects, c.counting) })
	c.work.Wait()
	c.wholePods.Wait()

	c.work.Go(func() { c.readFailedPodEvents(ctx, want.Nodes) })
	if !want.Placement && !want.ObjectsOnly && want.Removal != WholeCluster {
		c.work.Go(func() { c.readEvictionsOfNeighbors(ctx, want.Nodes) })
	}
	if !want.Placement {
		c.work.Go(func() { c.readDiagnosisEvents(ctx, want.Nodes) })
		c.startNodeUsageReads(ctx, want.Nodes)
	}
	c.startKarpenterReads(ctx)
	c.readUsageOfFullPool(ctx, want)
	c.readManagersOfBlockers(ctx, want)
	c.readDRAObjects(ctx, nodes)
	c.work.Wait()
}

// readNodes reads the nodes concurrently, and calls progress after each one. progress may be nil.
func (c *collector) readNodes(ctx context.Context, nodes map[string]nodeObject, progress func(read, of int)) {
	if progress == nil {
		progress = func(int, int) {}
	}
	progress(0, len(nodes))
	var done atomic.Int32
	var reads sync.WaitGroup
	// The time limit of a kubelet's request includes its wait for a connection, so a scan of all nodes must not start them at once.
	slots := make(chan struct{}, len(nodes))
	if c.counting != nil {
		slots = make(chan struct{}, workload.DefaultMaxNodes)
	}
	for name, object := range nodes {
		slots <- struct{}{}
		reads.Go(func() {
			defer func() { <-slots }()
			c.node(ctx, name, object)
			progress(int(done.Add(1)), len(nodes))
		})
	}
	reads.Wait()
}
