package collect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

// TopRequest is what a table compares: pods, or nodes.
type TopRequest struct {
	// OfNodes asks for nodes, those of Names or all.
	OfNodes bool
	// OfPools asks for all nodes and pods with their prices. OfOwners asks for the selected pods with what protects them. Both only read.
	OfPools, OfOwners bool
	// WithPools adds the node groups to a table of nodes, and WithPrices the prices that Karpenter reports.
	WithPools, WithPrices bool
	// History adds what the pods of OfOwners requested in the past. It may be nil.
	History *History
	// Forwarding is that of [Request].
	Forwarding Forwarding
	// FoldReplicas saves time and memory with [snapshot.Snapshot.WithReplicas].
	FoldReplicas bool
	// OfCgroups asks for the cgroup tree of Node, or for that of the one pod in Names.
	OfCgroups bool
	// Namespace and Node keep a table of pods to those of one; "" is all.
	Namespace, Node string
	// Names are the pods, of one namespace, or the nodes.
	Names []string
	// Labels keep the table to pods or nodes that match; nil is all.
	Labels labels.Selector
	// MostNodes bounds the nodes whose kubelets or files are read.
	MostNodes int
	// Access is AccessNode to read their use in their own files, by NodePods; else
	// their kubelets are asked. AccessExec also reads the pods' containers.
	Access   Access
	NodePods NodePods
	Tool     string
	// Runs takes the samples of [Top.Record], nil if nothing is recorded. With Inspect they include reduced command lines.
	Runs    *runs.Recorder
	Inspect bool
}

// Top reads what a table shows, again and again: the API server's pods and the use
// of their nodes. What does not change while a kubelet runs is read once.
type Top struct {
	client *Client
	want   TopRequest
	// once are the answers by path that do not change.
	once map[string][]byte
	// streams are nil where no node pods are wanted.
	streams *debugpods.Streams
	begun   bool
}

// NewTop reads through a client. Close it in the end.
func NewTop(client *Client, want TopRequest) *Top {
	if want.OfPools || want.OfOwners {
		want.Access = AccessAPI
	}
	t := &Top{client: client, want: want, once: map[string][]byte{}}
	if want.Access == AccessNode {
		t.streams = debugpods.NewStreams(client.api, want.NodePods.config(), want.Runs, want.Inspect)
		t.streams.Scope = want.scope()
	}
	return t
}

// Close deletes the node pods, and returns when they are gone.
func (t *Top) Close() {
	if t.streams != nil {
		t.streams.Close()
	}
}

// TopReading is one moment of it.
type TopReading struct {
	Snapshot *snapshot.Snapshot
	// Failed are names that could not be read, by name.
	Failed map[string]error
	// NodesLeft are nodes whose use was not read, for they were too many.
	NodesLeft int
	// NoPods are the nodes whose kubelets were asked because no node pod reads their
	// files, and why.
	NoPods map[string]error
}

// Read reads once. The error is about the reading as a whole.
func (t *Top) Read(ctx context.Context, now time.Time) (TopReading, error) {
	lifetime, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newCollector(lifetime, t.client, Request{Forwarding: t.want.Forwarding})
	ctx = c.readingFor(ctx, unread.ForCause)
	asked, left, err := t.chooseNodes(ctx, c)
	if errors.Is(ctx.Err(), context.Canceled) {
		return TopReading{}, apiclient.ErrInterrupted
	}
	if err == nil && len(asked) == 0 && t.want.Namespace != "" && !t.begun && !t.want.OfOwners {
		err = t.client.checkNamespaceExists(ctx, t.want.Namespace)
	}
	if err != nil {
		return TopReading{}, err
	}
	if t.want.History != nil {
		c.readRequestHistory(ctx, Request{History: t.want.History, Now: now}, t.want.Namespace)
	}
	var names []string
	for _, n := range asked {
		names = append(names, n.name)
	}
	if t.streams != nil {
		t.streams.Follow(names)
	}
	if t.want.Access == AccessExec && !t.want.OfNodes {
		c.nodes.access, c.nodes.mark = AccessExec, t.want.NodePods.Mark
		c.nodes.options.Executing = t.want.NodePods.Executing
		c.selectExecPods(names, t.want.isRow)
	}
	var mu sync.Mutex
	used, noPods := map[string][]byte{}, map[string]error{}
	for _, n := range asked {
		c.work.Go(func() {
			once, err := t.node(ctx, c, n)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(used, once)
			if err != nil {
				noPods[n.name] = err
			}
		})
	}
	c.work.Wait()
	if len(asked) > 0 && (c.kubeletFailed.Load() || left > 0) {
		_ = t.readMetricsAPI(ctx, c) // a failure leaves a gap
	}
	t.once, t.begun = used, true // of nodes that are gone nothing is kept
	if errors.Is(ctx.Err(), context.Canceled) {
		return TopReading{}, apiclient.ErrInterrupted
	}
	s, err := c.buildSnapshot(ctx, snapshot.Manifest{Tool: t.want.Tool}, now)
	if err != nil {
		return TopReading{}, err
	}
	return TopReading{s.WithReplicas(c.shapes.replicas), c.failed.all(), left, noPods}, nil
}

// DryRun is what a reading would make on the nodes, as [DryRun] tells it.
func (t *Top) DryRun(ctx context.Context, server bool) (Plan, error) {
	asked, _, err := t.chooseNodes(ctx, newCollector(ctx, t.client, Request{}))
	if err != nil {
		return Plan{}, err
	}
	want := Request{Access: t.want.Access, NodePods: t.want.NodePods}
	for _, n := range asked[:min(len(asked), debugpods.MaxPods)] {
		want.Nodes = append(want.Nodes, n.name)
	}
	return DryRun(ctx, t.client, want, server)
}

// labelled is the query for what the table is of.
func (t *Top) labelled() url.Values {
	if t.want.Labels == nil || t.want.OfPools { // node groups are matched against all nodes
		return url.Values{}
	}
	return url.Values{"labelSelector": {t.want.Labels.String()}}
}

// eachPod reads a list of pods, in protobuf where the server can.
func eachPod(ctx context.Context, client *Client, path string, query url.Values, take func(*corev1.Pod) error) error {
	return client.api.Each(ctx, path, query, apiclient.Protobuf, func(l apiclient.ListItem) error {
		var pod corev1.Pod
		if err := l.Decode(&pod); err != nil {
			return errNoPod
		}
		return take(&pod)
	})
}

// one reads one object of a resource.
func (c *Client) one(ctx context.Context, resource, name string, object metav1.Object) ([]byte, error) {
	data, err := c.api.Get(ctx, resource+"/"+url.PathEscape(name), nil)
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(data, object) != nil || object.GetName() != name {
		return nil, fmt.Errorf("the response is not the requested object %q", name)
	}
	return data, nil
}

// nodes reads the nodes asked for, and their pods, which are counted.
func (t *Top) nodes(ctx context.Context, c *collector) ([]topNode, error) {
	var nodes []topNode
	if len(t.want.Names) == 0 {
		listed, err := listTopNodes(ctx, c, t.labelled())
		if err != nil {
			return nil, apiclient.WrapError(err, "", "list nodes")
		}
		for _, node := range listed {
			nodes = append(nodes, topNode{name: node.Name})
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(t.want.Names))) {
		err := apiclient.ValidatePathSegments(name)
		var node corev1.Node
		if err == nil {
			_, err = c.client.one(ctx, "/api/v1/nodes", name, &node)
		}
		if err == nil {
			err = keepNode(c.store, &node)
		}
		if err != nil {
			c.failed.record(name, apiclient.WrapError(err, fmt.Sprintf("nodes %q not found", name), "get nodes"))
			continue
		}
		nodes = append(nodes, topNode{name: name})
	}
	t.startPoolReads(ctx, c)
	t.listPodsOfNodes(ctx, c, nodes)
	return nodes, nil
}

// keepNode keeps what a table needs of a node: a subset of nodes in allowlist.txt.
func keepNode(store *objectStore, node *corev1.Node) error {
	info := node.Status.NodeInfo
	info.MachineID = ""
	info.SystemUUID = ""
	slim := corev1.Node{
		TypeMeta:   kinds["nodes"],
		ObjectMeta: metav1.ObjectMeta{Name: node.Name, UID: node.UID, Labels: node.Labels, Annotations: keptAnnotations(node.Annotations)},
		Spec:       corev1.NodeSpec{ProviderID: node.Spec.ProviderID, Unschedulable: node.Spec.Unschedulable, Taints: node.Spec.Taints},
		Status:     corev1.NodeStatus{Capacity: node.Status.Capacity, Allocatable: node.Status.Allocatable, NodeInfo: info},
	}
	for _, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			slim.Status.Conditions = []corev1.NodeCondition{{Type: condition.Type, Status: condition.Status}}
		}
	}
	data, err := json.Marshal(&slim)
	if err == nil {
		store.putRedacted("nodes", "/"+node.Name, data)
	}
	return err
}
