package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Census requests a scan of many pods and nodes. A few pods with each set of symptoms are kept, and the others are counted.
type Census struct {
	// Pods are those of a selection, which names no workloads and no field but the namespace; nil for none.
	Pods *workload.Selection
	// Nodes asks for all nodes too.
	Nodes bool
	// NodePool restricts both to the nodes of one pool.
	NodePool string
	// MostNodes limits how many nodes have their kubelet or files read: first those with the least healthy pods, then a sample.
	MostNodes int
	// MostDebugPods, if not 0, limits how many of those nodes get a debug pod.
	MostDebugPods int
	// LimitIsDefault records that the user did not choose MostNodes.
	LimitIsDefault bool
	// Sought are the names and owners to look for, because the snapshot lacks most healthy pods.
	Sought []workload.Sought
	// Earlier is the snapshot of a previous scan. Its nodes are copied, and other nodes are read.
	Earlier *snapshot.Snapshot
}

// censusState is the state of a running scan of many pods.
type censusState struct {
	want   Census
	census workload.Census
	// unseen are the sought names and owners that no selected pod has had so far.
	unseen []workload.Sought
	names  workload.NameSet
	// nodesWithPods has the nodes that run selected pods.
	nodesWithPods map[string]bool
	// unread has those of them on which such a pod has not ended, and that no previous scan read.
	unread map[string]bool
	// sample has some of those nodes, with their pods.
	sample sampledNodes
	// scannedBefore has the nodes that a previous scan read.
	scannedBefore map[string]bool
	// poolNodes has the nodes of the selected NodePool; nil means all nodes.
	poolNodes map[string]bool
	err       error
	// chosen are the nodes to read. The first unhealthyNodes of them have unhealthy pods.
	chosen         []string
	unhealthyNodes int
	// shared is set once the scan knows that it reads many workloads.
	shared atomic.Pointer[sharedScope]

	// outlines has the result of [outlineOf] for each selected pod, if keepsOutlines is set.
	outlines      []*corev1.Pod
	keepsOutlines bool

	// keepAll says whether the scale-down rules need all pods. It may be read once keepAllKnown is closed.
	keepAll      bool
	keepAllKnown chan struct{}
	// counted is closed when the pods have been listed.
	counted chan struct{}
}

func newCensusState(want Census) *censusState {
	return &censusState{want: want, unseen: slices.Clone(want.Sought), names: workload.NewNameSet(),
		nodesWithPods: map[string]bool{}, unread: map[string]bool{}, scannedBefore: map[string]bool{}, keepAllKnown: make(chan struct{}), counted: make(chan struct{})}
}

// setKeepAll sets whether a trimmed copy of every pod is stored, and unblocks keepsAll. Call it once. It does nothing on a nil receiver.
func (c *censusState) setKeepAll(keepAll bool) {
	if c != nil {
		c.keepAll = keepAll
		close(c.keepAllKnown)
	}
}

// keepsAll waits for setKeepAll, and returns its value.
func (c *censusState) keepsAll() bool {
	<-c.keepAllKnown
	return c.keepAll
}

func (c *censusState) waitUntilCounted() { <-c.counted }

// keptPods returns the names of the example pods.
func (c *censusState) keptPods() map[types.NamespacedName]bool {
	names := map[types.NamespacedName]bool{}
	for _, pod := range c.census.Kept() {
		names[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}] = true
	}
	return names
}

// maxOwnerChains limits how many workloads have their owner chain read, unless they were killed.
const maxOwnerChains = 50

// countPods lists the pods for a scan, counts the selected pods by symptom, and stores the pods of sampled nodes.
// After setKeepAll(true), it stores a trimmed copy of every pod in the cluster, which the scale-down rules need.
func (c *collector) countPods(ctx context.Context) {
	state := c.counting
	defer close(state.counted)
	if state.want.Pods == nil && !state.keepsAll() {
		return
	}
	if state.want.NodePool != "" {
		state.err = state.readPoolNodes(ctx, c.client)
		if state.err != nil {
			return
		}
	}
	for _, name := range c.previouslyScannedNodes() {
		state.scannedBefore[name] = true
	}
	namespace, query := state.listScope()
	items := map[string]item{}
	// Leave a quarter of the time to read the kept pods' owners and nodes.
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	err := c.listPodsIn(apiclient.WithoutIdleTimeout(ctx), namespace, query, func(l apiclient.ListItem) error {
		return state.countListedPod(c.client, l, items)
	})
	if err != nil {
		if state.census.Pods == 0 {
			state.err = err
			return
		}
		state.census.Partial = true // the pods that were counted before the failure are still reported
		c.recordGap("cluster/pods.json", err, "list pods of all namespaces")
	}
	c.store.putAll("pods", items)
	if state.keepsAll() {
		c.store.setComplete("pods", err == nil)
	}
	if state.want.Pods != nil {
		state.census.Of = state.want.Pods.String()
	}
	state.census.NodesBeyondDefault = new(0)
	if state.want.LimitIsDefault {
		state.census.NodesBeyondDefault = new(max(len(state.unread)-state.want.MostNodes, 0))
	}
	state.census.Close()
	if err == nil && !query.Has("labelSelector") { // a label may select only some pods of a workload
		state.census.MarkNoneReady()
	}
}

// readPoolNodes fills c.poolNodes with the names of the nodes in the scan's NodePool.
func (c *censusState) readPoolNodes(ctx context.Context, client *Client) error {
	c.poolNodes = map[string]bool{}
	names, err := nodesWith(ctx, client, labels.SelectorFromSet(labels.Set{poolLabel: c.want.NodePool}))
	if err != nil {
		return err
	}
	for _, name := range names {
		c.poolNodes[name] = true
	}
	return nil
}

// countListedPod counts one pod of a list response if the scan selects it. It adds a trimmed copy of the pod to items if all pods are
// kept or a previous scan read its node, or else to the sample if its node is sampled. The plugin's own debug pods are ignored.
func (c *censusState) countListedPod(client *Client, l apiclient.ListItem, items map[string]item) error {
	keepAll := c.keepsAll()
	pod, err := c.decodeListedPod(l, keepAll)
	if err != nil {
		return errNoPod
	}
	if nodepod.Ours(pod) {
		return nil
	}
	pod.ManagedFields = resizeEntries(pod.ManagedFields)
	name := pod.Namespace + "/" + pod.Name
	node := pod.Spec.NodeName
	if c.census.At.IsZero() {
		c.census.At = client.api.ServerTime()
	}
	c.census.NoteReadiness(pod)
	sampled := false
	if c.selectsPod(pod) {
		c.nodesWithPods[node] = true
		c.unseen = slices.DeleteFunc(c.unseen, func(sought workload.Sought) bool { return sought.MatchesPod(&pod.ObjectMeta) })
		c.names.AddPod(&pod.ObjectMeta)
		sampled = c.trySampleNode(pod)
		if c.keepsOutlines {
			c.outlines = append(c.outlines, outlineOf(pod))
		}
		if keptByCensus := c.census.Count(pod); keptByCensus {
			pod = pod.DeepCopy() // the census keeps the original, and podBeside trims its argument
		}
	}
	var destination map[string]item
	switch {
	case keepAll || c.scannedBefore[node]:
		destination = items
	case sampled:
		destination = c.sample.pods[node]
	default:
		return nil
	}
	raw, err := podBeside(pod)
	destination[name] = item{raw, ofCluster}
	return err
}

// listScope returns the namespace and the query for the scan's list of pods. The list is narrowed to the selection, unless the scale-down
// rules need all pods.
func (c *censusState) listScope() (namespace string, query url.Values) {
	query = url.Values{}
	selection := c.want.Pods
	if selection == nil {
		return "", query
	}
	byLabel := selection.Labels != nil && !selection.Labels.Empty()
	selectsAll := selection.Namespace == "" && !byLabel && selection.Fields == nil
	// selectsAll is tested first, because keepsAll blocks until the autoscalers have been discovered.
	if selectsAll || c.keepsAll() {
		return "", query
	}
	if byLabel {
		query.Set("labelSelector", selection.Labels.String())
	}
	if selection.Fields != nil {
		query.Set("fieldSelector", selection.Fields.String())
	}
	return selection.Namespace, query
}

// decodeListedPod decodes a pod of a list response. Unless keepAll is set, it may skip the spec of a pod that is only counted.
func (c *censusState) decodeListedPod(l apiclient.ListItem, keepAll bool) (*corev1.Pod, error) {
	if !keepAll && !c.keepsOutlines {
		pod, whole, err := decodePartialPod(l)
		if err != nil || whole {
			return pod, err
		}
		if !c.needsSpec(pod) {
			return pod, nil
		}
	}
	var pod corev1.Pod
	return &pod, l.Decode(&pod)
}

// needsSpec reports whether the scan may store a pod and so needs its spec: the pod is unhealthy or terminating, or its node was
// scanned before or is sampled. It may add the pod's node to the sample.
func (c *censusState) needsSpec(pod *corev1.Pod) bool {
	if pod.DeletionTimestamp != nil || !workload.HealthOf(pod).Well() || workload.StalledResize(pod) != "" {
		return true
	}
	return c.scannedBefore[pod.Spec.NodeName] || (c.selectsPod(pod) && c.trySampleNode(pod))
}

// listPodsIn calls visit for each pod of a namespace, or of all namespaces if it is "". If RBAC denies the cluster-wide list, it lists
// the namespaces one by one, and returns the denial unless all of them could be listed.
func (c *collector) listPodsIn(ctx context.Context, namespace string, query url.Values, visit func(apiclient.ListItem) error) error {
	if namespace == "" {
		err := c.client.api.Each(ctx, "/api/v1/pods", query, apiclient.Protobuf, visit)
		wrapped := apiclient.WrapError(err, "", "list pods of all namespaces")
		if apiclient.HasStatus(err, http.StatusForbidden) && c.listPodsOfEachNamespace(ctx, query, visit) {
			apiclient.Account(err)
			return nil
		}
		return wrapped
	}
	if err := apiclient.ValidatePathSegments(namespace); err != nil {
		return err
	}
	err := c.client.api.Each(ctx, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/pods", query, apiclient.Protobuf, visit)
	return apiclient.WrapError(err, "", fmt.Sprintf("list pods in namespace %q", namespace))
}

// listPodsOfEachNamespace calls visit for the pods of each namespace in turn, and continues after a failure. It reports whether it found
// any namespace and listed the pods of all of them.
func (c *collector) listPodsOfEachNamespace(ctx context.Context, query url.Values, visit func(apiclient.ListItem) error) bool {
	names := c.client.names(ctx, "/api/v1/namespaces")
	listedCount := 0
	for _, name := range names {
		if c.listPodsIn(apiclient.WithoutObserver(ctx), name, query, visit) == nil {
			listedCount++
		}
	}
	return listedCount > 0 && listedCount == len(names)
}

// selectsPod reports whether a pod matches the scan's NodePool, namespaces and label selector.
func (c *censusState) selectsPod(pod *corev1.Pod) bool {
	sel := c.want.Pods
	if sel == nil {
		return false
	}
	inPool := c.poolNodes == nil || c.poolNodes[pod.Spec.NodeName]
	if !inPool || !sel.HasNamespace(pod.Namespace) {
		return false
	}
	return sel.Labels == nil || sel.Labels.Matches(labels.Set(pod.Labels))
}

// storeCensus stores a scan's pod counts and example pods, and reads their owners, policies and events.
// It also chooses the nodes whose usage or files should be read, and adds them to nodesToRead.
func (c *collector) storeCensus(ctx context.Context, nodesToRead map[string]bool) error {
	state := c.counting
	if state.want.Nodes {
		c.work.Go(func() { c.listScannedNodes(apiclient.WithoutIdleTimeout(ctx)) })
	}
	if state.want.Pods != nil {
		if namespace := state.want.Pods.Namespace; namespace != "" {
			c.readNamespaceConstraints(ctx, namespace)
		} else {
			c.readAllPolicies(apiclient.WithNarrowPolicy(ctx))
		}
	}
	state.waitUntilCounted()
	if state.err != nil || state.want.Pods == nil {
		return state.err
	}
	keptPods := state.keptPods()
	c.events.needs.setSelectedPods(keptPods)
	if state.want.NodePool == "" {
		c.work.Go(func() { c.readRejectedControllers(ctx, state.want.Pods.Namespace) })
	}
	listsNodes, err := c.storeExamplePods(ctx)
	if err != nil {
		return err
	}
	if c.nodes.programs.inspect {
		c.work.Go(func() { c.inspectCrashedPods(ctx, state.census.Kept()) })
	}
	state.census.Names = c.seenNames(ctx, state)
	data, err := json.Marshal(&state.census)
	if err == nil {
		err = c.builder.Add(workload.CensusFile, data)
	}
	if err != nil {
		return err
	}
	c.work.Go(func() { c.readRepeatedRemovals(ctx, state.want.Pods.Namespace) })
	if len(keptPods) > 0 {
		c.work.Go(func() { c.readScannedEvents(ctx, state.want.Pods.Namespace, keptPods) })
	}
	c.chooseScanNodes(nodesToRead)
	return c.copyPreviouslyScannedNodes(ctx, listsNodes)
}

// storeExamplePods stores the pods that a scan kept as examples, and reads their owners and the constraints of their namespaces. If one of
// them is not scheduled, it also lists all nodes. listsNodes reports whether the nodes are listed, for that or any other reason.
func (c *collector) storeExamplePods(ctx context.Context) (listsNodes bool, err error) {
	state := c.counting
	listsNodes = state.want.Nodes || state.keepsAll()
	owners := podsToReadOwnersOf(state.census.Kept())
	state.shared.Store(sharedScopeOf(slices.Collect(maps.Values(owners)), state.census.Pods))
	for _, pod := range state.census.Kept() {
		pod.TypeMeta = kinds["pods"]
		raw, err := json.Marshal(pod)
		if err == nil {
			err = c.store.redactAndPut("pods", raw)
		}
		if err != nil {
			return false, err
		}
		first, readsOwner := owners[workload.SubjectOf(&pod.ObjectMeta)]
		if first == pod {
			c.readOwnerChain(ctx, &pod.ObjectMeta)
			c.readNamespaceConstraints(ctx, pod.Namespace)
		}
		if readsOwner && hasFailingContainer(&pod.Status) {
			c.readRevisionsOfFailedPod(ctx, &pod.ObjectMeta, &pod.Status, true)
		} else if readsOwner && isUnschedulable(&pod.Status) {
			c.readSuccessors(ctx, &pod.ObjectMeta, true)
		}
		if pod.Spec.NodeName == "" && !listsNodes {
			listsNodes = true
			c.work.Go(func() { c.listWholeOnce(ctx, "nodes", "/api/v1/nodes") })
		}
	}
	return listsNodes, nil
}

// podsToReadOwnersOf returns an example pod of each workload whose owner chain a scan reads. The rollout before a kill decides the fix,
// however many workloads there are.
func podsToReadOwnersOf(examples []*corev1.Pod) map[workload.Subject]*corev1.Pod {
	pods := map[workload.Subject]*corev1.Pod{}
	for _, pod := range examples {
		if owner := workload.SubjectOf(&pod.ObjectMeta); pods[owner] == nil && (len(pods) < maxOwnerChains || hasKilledContainer(&pod.Status)) {
			pods[owner] = pod
		}
	}
	return pods
}

// listScannedNodes lists the nodes of the scan's NodePool, or all nodes, unless the scale-down rules need all of them anyway.
func (c *collector) listScannedNodes(ctx context.Context) {
	pool := c.counting.want.NodePool
	if pool == "" {
		c.listWholeOnce(ctx, "nodes", "/api/v1/nodes")
	} else if !c.counting.keepsAll() {
		_ = c.whole(ctx, "nodes", "/api/v1/nodes", poolLabel+"="+pool)
	}
}
