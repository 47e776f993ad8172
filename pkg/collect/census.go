package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Census requests a scan of many pods and nodes. A few pods with each set of symptoms are kept, and the others are counted.
type Census struct {
	// Pods are those of a selection, which names no workloads; nil for none.
	Pods *workload.Selection
	// Nodes asks for all nodes too.
	Nodes bool
	// NodePool restricts both to the nodes of one pool.
	NodePool string
	// MostNodes limits how many nodes have their kubelet or files read: first those with the least healthy pods, then a sample.
	MostNodes int
	// Earlier is the snapshot of a previous scan. Its nodes are copied, and other nodes are read.
	Earlier *snapshot.Snapshot
}

// censusState is the state of a running scan of many pods.
type censusState struct {
	want   Census
	census workload.Census
	// on has the nodes that run selected pods.
	on map[string]bool
	// sample has some of those nodes, with their pods.
	sample sampledNodes
	// known has the nodes that a previous scan read.
	known map[string]bool
	// only has the nodes of the selected NodePool; nil means all nodes.
	only map[string]bool
	err  error
	// chosen are the nodes to read. The first unhealthyNodes of them have unhealthy pods.
	chosen         []string
	unhealthyNodes int
}

// maxOwnerChains limits how many workloads have their owner chain read.
const maxOwnerChains = 50

// countPods lists the selected pods once, and counts them by symptoms for a scan. With all, it keeps every pod of the cluster, trimmed, for
// the scale-down rules.
func (c *collector) countPods(ctx context.Context, all bool) {
	n := c.counting
	if n.want.Pods == nil && !all {
		return
	}
	if n.want.NodePool != "" {
		n.only = map[string]bool{}
		names, err := c.nodesWith(ctx, labels.SelectorFromSet(labels.Set{poolLabel: n.want.NodePool}))
		if n.err = err; err != nil {
			return
		}
		for _, name := range names {
			n.only[name] = true
		}
	}
	for _, name := range c.previouslyScannedNodes() {
		n.known[name] = true
	}
	namespace, query := "", url.Values{}
	if sel := n.want.Pods; sel != nil && !all {
		namespace = sel.Namespace
		if sel.Labels != nil && !sel.Labels.Empty() {
			query.Set("labelSelector", sel.Labels.String())
		}
	}
	items := map[string]item{}
	// Leave a quarter of the time to read the kept pods' owners and nodes.
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	err := c.listPodsIn(withoutIdleTimeout(ctx), namespace, query, func(l listed) error {
		pod, err := n.decodeListedPod(l, all)
		if err != nil {
			return errNoPod
		}
		if nodepod.Ours(pod) {
			return nil
		}
		pod.ManagedFields = onlyResizes(pod.ManagedFields)
		name, node, sampled := pod.Namespace+"/"+pod.Name, pod.Spec.NodeName, false
		if n.census.At.IsZero() {
			n.census.At = c.client.serverTime()
		}
		if n.selectsPod(pod) {
			n.on[node] = true
			sampled = n.offerToSample(pod)
			if n.census.Count(pod) {
				pod = pod.DeepCopy() // the census keeps the original, and podBeside trims its argument
			}
		}
		if !all && !sampled && !n.known[node] {
			return nil
		}
		raw, err := podBeside(pod)
		if all || n.known[node] {
			items[name] = item{raw, ofCluster}
		} else {
			n.sample.pods[node][name] = item{raw, ofCluster}
		}
		return err
	})
	if err != nil {
		if n.census.Pods == 0 {
			n.err = err
			return
		}
		n.census.Partial = true
		c.recordGap("cluster/pods.json", err, "list pods of all namespaces")
	}
	c.putAll("pods", items)
	if all {
		c.mu.Lock()
		c.complete["pods"] = err == nil
		c.mu.Unlock()
	}
	if n.want.Pods != nil {
		n.census.Of = n.want.Pods.String()
	}
	n.census.Close()
}

// decodeListedPod decodes a listed pod. Unless all is set, it may skip the spec of a pod that is only counted.
func (n *censusState) decodeListedPod(l listed, all bool) (*corev1.Pod, error) {
	if !all {
		pod, whole, err := l.decodePodOutline()
		if err != nil || whole {
			return pod, err
		}
		if !n.needsSpec(pod) {
			return pod, nil
		}
	}
	var pod corev1.Pod
	return &pod, l.decode(&pod)
}

// needsSpec reports whether a pod may be kept: it is unhealthy, or its node was or will be read.
func (n *censusState) needsSpec(pod *corev1.Pod) bool {
	if pod.DeletionTimestamp != nil || !workload.HealthOf(pod).Well() {
		return true
	}
	return n.known[pod.Spec.NodeName] || (n.selectsPod(pod) && n.offerToSample(pod))
}

// offerToSample tries to add a pod's node to the sample, and reports whether the pod is kept as part of it. It skips terminated pods, and
// nodes that a previous scan read.
func (n *censusState) offerToSample(pod *corev1.Pod) bool {
	return !n.known[pod.Spec.NodeName] && !isTerminalPhase(pod.Status.Phase) && n.sample.tryAdd(pod.Spec.NodeName, n.want.MostNodes)
}

// listPodsIn lists the pods of a namespace, or of all if it is "". If RBAC denies the cluster-wide list, it tries each namespace.
func (c *collector) listPodsIn(ctx context.Context, namespace string, query url.Values, take func(listed) error) error {
	if namespace == "" {
		err := c.client.each(ctx, "/api/v1/pods", query, protobuf, take)
		if !hasStatus(err, http.StatusForbidden) {
			return wrapRequestError(err, "", "list pods of all namespaces")
		}
		forbidden := wrapRequestError(err, "", "list pods of all namespaces")
		names := c.client.names(ctx, "/api/v1/namespaces")
		read := 0
		for _, name := range names {
			if err = c.listPodsIn(ctx, name, query, take); err == nil {
				read++
			}
		}
		if read == 0 || read < len(names) {
			return forbidden // the pods that were listed still count
		}
		return nil
	}
	if err := validatePathSegments(namespace); err != nil {
		return err
	}
	err := c.client.each(ctx, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/pods", query, protobuf, take)
	return wrapRequestError(err, "", fmt.Sprintf("list pods in namespace %q", namespace))
}

// previouslyScannedNodes returns the nodes that were read by the scan that is being resumed, if any.
func (c *collector) previouslyScannedNodes() []string {
	if c.counting.want.Earlier == nil {
		return nil
	}
	return c.counting.want.Earlier.ReadNodes()
}

// selectsPod reports whether a pod matches the scan's NodePool, namespace and label selector.
func (n *censusState) selectsPod(pod *corev1.Pod) bool {
	sel := n.want.Pods
	if sel == nil {
		return false
	}
	inPool := n.only == nil || n.only[pod.Spec.NodeName]
	inNamespace := sel.Namespace == "" || sel.Namespace == pod.Namespace
	if !inPool || !inNamespace {
		return false
	}
	return sel.Labels == nil || sel.Labels.Matches(labels.Set(pod.Labels))
}

// storeCensus stores a scan's pod counts and example pods, and reads their owners, policies and events. It adds the nodes that should be
// read to nodes.
func (c *collector) storeCensus(ctx context.Context, nodes map[string]bool) error {
	<-c.removed
	n := c.counting
	if n.err != nil {
		return n.err
	}
	if n.want.Nodes && !c.wasListed("nodes") {
		selector := ""
		if n.want.NodePool != "" {
			selector = poolLabel + "=" + n.want.NodePool
		}
		_ = c.whole(withoutIdleTimeout(ctx), "nodes", "/api/v1/nodes", selector)
	}
	if n.want.Pods == nil {
		return nil
	}
	if namespace := n.want.Pods.Namespace; namespace != "" {
		c.readNamespaceConstraints(ctx, namespace)
	} else {
		c.readAllPolicies(ctx)
	}
	if n.want.NodePool == "" {
		c.work.Go(func() { c.readRejectedControllers(ctx, n.want.Pods.Namespace) })
	}
	keptPods := map[string]bool{}
	owners := map[workload.Subject]bool{}
	for _, pod := range n.census.Kept() {
		keptPods[pod.Namespace+"/"+pod.Name] = true
		pod.TypeMeta = kinds["pods"]
		raw, err := json.Marshal(pod)
		if err == nil {
			err = c.keep("pods", raw)
		}
		if err != nil {
			return err
		}
		if of := workload.SubjectOf(&pod.ObjectMeta); !owners[of] && len(owners) < maxOwnerChains {
			owners[of] = true
			c.readOwnerChain(ctx, &pod.ObjectMeta)
			c.readNamespaceConstraints(ctx, pod.Namespace)
		}
		if pod.Spec.NodeName == "" && !c.wasListed("nodes") {
			_ = c.whole(ctx, "nodes", "/api/v1/nodes", "")
		}
	}
	data, err := json.Marshal(&n.census)
	if err == nil {
		err = c.builder.Add(workload.CensusFile, data)
	}
	if err != nil {
		return err
	}
	if len(keptPods) > 0 {
		c.work.Go(func() { c.readPodAndNodeEvents(ctx, n.want.Pods.Namespace, keptPods) })
	}
	n.chosen = n.chooseNodes()
	for _, name := range n.chosen {
		nodes[name] = true
		c.putAll("pods", n.sample.pods[name])
	}
	if c.nodes.access == AccessExec {
		c.selectExecPods(n.chosen, n.selectsPod)
	}
	for _, name := range c.previouslyScannedNodes() {
		if !n.on[name] { // it no longer runs selected pods
			continue
		}
		if err := n.want.Earlier.CopyNode(name, c.builder); err != nil {
			return fmt.Errorf("earlier data of node %s: %w", name, err)
		}
		if !c.wasListed("nodes") && validatePathSegments(name) == nil {
			c.work.Go(func() { // without the Node object, fixes for its pods are marked unchecked
				if data, err := c.client.get(ctx, nodePath(name), nil); err == nil {
					_ = c.keepAsked("nodes", types.NamespacedName{Name: name}, data)
				}
			})
		}
	}
	return nil
}

// wasListed reports whether a cluster-wide list of the resource has been attempted, even if it failed.
func (c *collector) wasListed(resource string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, known := c.complete[resource]
	return known
}

// chooseNodes returns up to MostNodes nodes to read: those of the least healthy pods, taking each set of symptoms in turn, and then those
// of the sample.
func (n *censusState) chooseNodes() []string {
	var names []string
	add := func(name string) {
		isNew := !n.known[name] && !slices.Contains(names, name)
		if isNew && len(names) < n.want.MostNodes && validatePathSegments(name) == nil {
			names = append(names, name)
		}
	}
	for _, pod := range n.census.Kept() {
		if !isTerminalPhase(pod.Status.Phase) {
			add(pod.Spec.NodeName)
		}
	}
	n.unhealthyNodes = len(names)
	for _, name := range slices.SortedFunc(maps.Keys(n.sample.pods), compareHashes) {
		add(name)
	}
	return names
}

// sampledNodes holds the pods of a stable subset of the nodes.
type sampledNodes struct {
	pods map[string]map[string]item // by node and name
	last string                     // the node with the largest hash, once the sample is full
}

// tryAdd adds a node if its name is among the limit names with the smallest hashes, and reports whether it is in the sample. A displaced
// node never returns, so the sample has every pod of its nodes.
func (s *sampledNodes) tryAdd(node string, limit int) bool {
	switch {
	case node == "" || limit <= 0:
		return false
	case s.pods[node] != nil:
		return true
	case len(s.pods) >= limit && compareHashes(node, s.last) > 0:
		return false
	case len(s.pods) >= limit:
		delete(s.pods, s.last)
	case s.pods == nil:
		s.pods = map[string]map[string]item{}
	}
	s.pods[node] = map[string]item{}
	if len(s.pods) == limit {
		s.last = slices.MaxFunc(slices.Collect(maps.Keys(s.pods)), compareHashes)
	}
	return true
}

// compareHashes orders strings by their hashes, which gives a stable pseudo-random order.
func compareHashes(a, b string) int { return cmp.Or(cmp.Compare(hash(a), hash(b)), cmp.Compare(a, b)) }

func hash(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	return h.Sum64()
}

// needsOnlyUsage reports whether a node has no unhealthy pod, so that only its CPU and memory usage is needed.
func (n *censusState) needsOnlyUsage(node string) bool {
	return n != nil && !slices.Contains(n.chosen[:min(n.unhealthyNodes, len(n.chosen))], node)
}

// readPodAndNodeEvents lists the events of a namespace, or of all, and keeps those of nodes and of the given pods. With a request for each
// pod, the API server would read all events each time.
func (c *collector) readPodAndNodeEvents(ctx context.Context, namespace string, pods map[string]bool) {
	path, right := "/api/v1/events", "list events of all namespaces"
	if namespace != "" {
		path, right = "/api/v1/namespaces/"+url.PathEscape(namespace)+"/events", "list events in namespace "+namespace
	}
	err := c.client.each(ctx, path, nil, protobuf, func(l listed) error {
		var event corev1.Event
		if err := l.decode(&event); err != nil {
			return fmt.Errorf("a list item is not an event: %w", err)
		}
		of := event.InvolvedObject
		aboutKeptPod := of.Kind == "Pod" && pods[of.Namespace+"/"+of.Name]
		if of.Kind != "Node" && !aboutKeptPod {
			return nil
		}
		event.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Event"}
		raw, err := json.Marshal(event)
		if err != nil {
			return err
		}
		return c.keep("events", raw)
	})
	if err != nil {
		c.recordGap("cluster/events.json", err, right)
	}
}
