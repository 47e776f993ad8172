package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// topNode is a node whose usage is read, with the UIDs of its pods in the table.
type topNode struct {
	name    string
	podUIDs []string
	listed  []listedPod
}

// chooseNodes lists and stores the pods or nodes of the top table. It returns the nodes to read usage from, at most maxNodes and those with
// the most pods first, and the number of nodes that were skipped.
func (t *Top) chooseNodes(ctx context.Context, c *collector) (chosen []topNode, skipped int, err error) {
	c.shapes = newPodShapes(t.want)
	if t.want.OfPools || t.want.OfOwners {
		skipped, err = t.readAccount(ctx, c)
		return nil, skipped, err
	}
	if t.want.OfCgroups {
		chosen, err = t.cgroupsNodes(ctx, c)
		return chosen, 0, err
	}
	nodes, err := t.listByNode(ctx, c)
	slices.SortFunc(nodes, func(left, right topNode) int {
		return cmp.Or(cmp.Compare(len(right.listed), len(left.listed)), cmp.Compare(left.name, right.name))
	})
	nodeLimit := min(len(nodes), t.maxNodes())
	for i := range nodes {
		// A chosen node needs its full pods, so list them again if they were dropped.
		if wereDropped := len(nodes[i].listed) > 0 && nodes[i].listed[0].received.Data == nil; wereDropped && i < nodeLimit {
			nodes[i].listed = nil
			if err := t.relistPods(ctx, c, &nodes[i]); err != nil {
				return nil, 0, err
			}
		}
		for _, pod := range nodes[i].listed {
			if i >= nodeLimit {
				pod.received = apiclient.ListItem{}
			}
			if err := nodes[i].addListedPod(c, pod); err != nil {
				return nil, 0, err
			}
		}
		nodes[i].listed = nil
	}
	return nodes[:nodeLimit], len(nodes) - nodeLimit, err
}

func (t *Top) maxNodes() int { return max(t.want.MostNodes, 1) }

// addListedPod decodes a pod from a list response and passes it to addPod. If the full pod was dropped, it stores its shape.
func (n *topNode) addListedPod(c *collector, listed listedPod) error {
	if listed.received.Data == nil {
		return c.shapes.store(c.store, listed)
	}
	var pod corev1.Pod
	if err := listed.received.Decode(&pod); err != nil {
		return errNoPod
	}
	return n.addPod(c, &pod)
}

// addPod adds a pod's UID to the node, and stores a copy of the pod with only the fields that the top table needs.
func (n *topNode) addPod(c *collector, pod *corev1.Pod) error {
	object, err := json.Marshal(slimPod(pod))
	if err != nil {
		return err
	}
	n.podUIDs = append(n.podUIDs, cgroup.PodUID(pod))
	c.store.putRedacted("pods", pod.Namespace+"/"+pod.Name, object)
	return nil
}

// relistPods lists the selected pods on one node again as full objects, and adds them to n. It skips debug pods and terminated pods.
func (t *Top) relistPods(ctx context.Context, c *collector, n *topNode) error {
	path, where, err := t.podListPath()
	if err != nil {
		return err
	}
	query := t.labelled()
	query.Set("fieldSelector", fields.OneTermEqualSelector("spec.nodeName", n.name).String())
	query.Set("resourceVersion", "0")
	return apiclient.WrapError(eachPod(ctx, c.client, path, query, func(pod *corev1.Pod) error {
		if nodepod.Ours(pod) || isTerminalPhase(pod.Status.Phase) {
			return nil
		}
		return n.addPod(c, pod)
	}), "", "list pods "+where)
}

// podListPath returns the API path that lists the requested pods, and a phrase for error messages such as "of all namespaces".
func (t *Top) podListPath() (path, where string, err error) {
	if t.want.Namespace == "" {
		return "/api/v1/pods", "of all namespaces", nil
	}
	return "/api/v1/namespaces/" + url.PathEscape(t.want.Namespace) + "/pods", fmt.Sprintf("in namespace %q", t.want.Namespace), apiclient.ValidatePathSegments(t.want.Namespace)
}

func isTerminalPhase(phase corev1.PodPhase) bool {
	return phase == corev1.PodSucceeded || phase == corev1.PodFailed
}

// listByNode lists the requested pods and returns them grouped by node. For top nodes, it returns the requested nodes instead.
func (t *Top) listByNode(ctx context.Context, c *collector) ([]topNode, error) {
	if t.want.OfNodes {
		return t.nodes(ctx, c)
	}
	path, where, err := t.podListPath()
	if err != nil {
		return nil, err
	}
	table := podTable{nodeLimit: t.maxNodes(), shapes: c.shapes, named: len(t.want.Names) > 0, nodes: map[string]*topNode{}}
	if len(t.want.Names) > 0 {
		table.nodeLimit = len(t.want.Names)
		err = t.getNamedPods(ctx, c, path, table.add)
	} else {
		query := t.labelled()
		if t.want.Node != "" {
			query.Set("fieldSelector", fields.OneTermEqualSelector("spec.nodeName", t.want.Node).String())
		}
		err = apiclient.WrapError(c.client.api.Each(ctx, path, query, apiclient.Protobuf, table.add), "", "list pods "+where)
	}
	if err != nil {
		return nil, err
	}
	if t.want.Node != "" && len(table.nodes) == 0 {
		if err := checkTopNodeExists(ctx, c.client, t.want.Node); err != nil {
			return nil, err
		}
	}
	c.store.markRead("pods")
	return table.readableNodes(c)
}

// readableNodes returns the table's nodes that have a valid name. The pods of the others are stored at once, because no usage will be read
// for them.
func (t *podTable) readableNodes(c *collector) ([]topNode, error) {
	var nodes []topNode
	for name, n := range t.nodes {
		if name != "" && apiclient.ValidatePathSegments(name) == nil {
			nodes = append(nodes, *n)
			continue
		}
		for _, pod := range n.listed {
			if err := n.addListedPod(c, pod); err != nil {
				return nil, err
			}
		}
	}
	return nodes, nil
}

// checkTopNodeExists returns an error if a node's name is invalid, the node does not exist, or the API server does not respond. It ignores
// other error responses, such as a denial.
func checkTopNodeExists(ctx context.Context, client *Client, node string) error {
	err := apiclient.ValidatePathSegments(node)
	if err == nil {
		_, err = client.api.Get(ctx, apiclient.NodePath(node), nil)
	}
	noResponse := err != nil && !apiclient.IsStatusError(err)
	if apiclient.HasStatus(err, http.StatusNotFound) || noResponse {
		return apiclient.WrapError(err, fmt.Sprintf("nodes %q not found", node), "get nodes")
	}
	return nil
}

// getNamedPods fetches each pod that the request names and passes it to add. A failed request is recorded, not returned.
func (t *Top) getNamedPods(ctx context.Context, c *collector, path string, add func(apiclient.ListItem) error) error {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(t.want.Names))) {
		err := apiclient.ValidatePathSegments(name)
		var data []byte
		if err == nil {
			var pod corev1.Pod
			data, err = c.client.one(ctx, path, name, &pod)
			if err != nil {
				err = apiclient.WrapError(err, fmt.Sprintf("pods %q not found in namespace %q", name, t.want.Namespace), fmt.Sprintf("get pods in namespace %q", t.want.Namespace))
			}
		}
		if err != nil {
			c.failed.record(name, err)
			continue
		}
		if err := add(apiclient.ListItem{Data: data}); err != nil {
			return err
		}
	}
	return nil
}

// podTable groups pods by node. It keeps whole pods only until there are more nodes than will be read, to save memory.
type podTable struct {
	nodeLimit int
	shapes    *podShapes
	// named keeps unscheduled and finished pods too.
	named      bool
	nodes      map[string]*topNode
	shapesOnly bool
	size       int
}

// add appends a pod to its node's group, unless it is a debug pod. Once there are more than nodeLimit nodes, it drops all full pod objects
// to save memory. It fails if the table exceeds the size limit.
func (t *podTable) add(received apiclient.ListItem) error {
	pod, err := t.shapes.read(received)
	if err != nil || pod.shape == nil {
		return err
	}
	if !t.named && (pod.Node == "" || pod.shape.finished) {
		return nil
	}
	n := t.nodes[pod.Node]
	if n == nil {
		n = &topNode{name: pod.Node}
		t.nodes[n.name] = n
		if !t.shapesOnly && len(t.nodes) > t.nodeLimit {
			t.dropFullPods()
		}
	}
	if !t.shapesOnly {
		pod.received = apiclient.ListItem{Data: slices.Clone(received.Data), Protobuf: received.Protobuf}
	}
	t.size += len(pod.received.Data)
	if t.size > snapshot.MaxFileBytes {
		return errTooManyPods
	}
	n.listed = append(n.listed, pod)
	return nil
}

// dropFullPods discards the full objects of all pods in the table, and makes it keep only the shapes of later pods.
func (t *podTable) dropFullPods() {
	t.shapesOnly = true
	t.size = 0
	for _, n := range t.nodes {
		for i := range n.listed {
			n.listed[i].received = apiclient.ListItem{}
		}
	}
}

// slimPod returns a copy of a pod with only the fields that a usage table needs.
func slimPod(pod *corev1.Pod) *corev1.Pod {
	slim := &corev1.Pod{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}
	for _, key := range []string{corev1.MirrorPodAnnotationKey, "kubernetes.io/config.hash"} {
		if v, ok := pod.Annotations[key]; ok {
			metav1.SetMetaDataAnnotation(&slim.ObjectMeta, key, v)
		}
	}
	slim.Spec.NodeName = pod.Spec.NodeName
	slim.Spec.Resources = pod.Spec.Resources
	slimContainers := func(all []corev1.Container) (out []corev1.Container) {
		for _, container := range all {
			out = append(out, corev1.Container{Name: container.Name, Resources: container.Resources, RestartPolicy: container.RestartPolicy})
		}
		return out
	}
	slim.Spec.InitContainers = slimContainers(pod.Spec.InitContainers)
	slim.Spec.Containers = slimContainers(pod.Spec.Containers)
	slim.Spec.Overhead = pod.Spec.Overhead
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodResizePending { // a refused resize does not count as a request
			slim.Status.Conditions = []corev1.PodCondition{{Type: condition.Type, Status: condition.Status, Reason: condition.Reason}}
		}
	}
	slim.Status.Phase = pod.Status.Phase
	slim.Status.QOSClass = pod.Status.QOSClass
	slim.Status.Reason = pod.Status.Reason
	slim.Status.InitContainerStatuses = pod.Status.InitContainerStatuses
	slim.Status.ContainerStatuses = pod.Status.ContainerStatuses
	return slim
}
